"""The specs that check each step of a run of the reference. Each of their actions names its clauses."""

from collections.abc import Mapping
from typing import Final

from logproof.specs.end_to_end import spec as end_to_end
from logproof.specs.end_to_end.transactions import spec as exactly_once
from logproof.specs.language import Spec
from logproof.specs.log import partition_log
from logproof.specs.offsets import consumer
from logproof.specs.offsets.group_offsets import protocol as group_offsets
from logproof.specs.quorum import protocol as quorum
from logproof.specs.rebalancing import share_partition
from logproof.specs.rebalancing.classic_group_offsets import spec as classic_group_offsets
from logproof.specs.rebalancing.consumer_group_offsets import spec as consumer_group_offsets
from logproof.specs.replication.whole_replication import spec as whole_protocol
from logproof.specs.transactions import producer

FOLLOWED_SPECS: Final[Mapping[str, Spec]] = {
    spec.name: spec
    for spec in (
        whole_protocol.SPEC,
        quorum.SPEC,
        classic_group_offsets.SPEC,
        consumer_group_offsets.SPEC,
        share_partition.SPEC,
        producer.SPEC,
        consumer.SPEC,
        partition_log.SPEC,
        group_offsets.SPEC,
        end_to_end.SPEC,
        exactly_once.SPEC,
    )
}
MAIN_SPECS: Final = tuple(
    spec.name
    for spec in (
        partition_log.SPEC,
        whole_protocol.SPEC,
        group_offsets.SPEC,
        classic_group_offsets.SPEC,
        consumer_group_offsets.SPEC,
        end_to_end.SPEC,
        exactly_once.SPEC,
    )
)
"""The specs that are explored, proved and followed, and whose properties are evaluated after each step of a run."""
