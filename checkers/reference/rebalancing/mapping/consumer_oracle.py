"""The spec `consumer_group_offsets` as the checker of groups of KIP-848, at bounds that no run reaches."""

from functools import cache
from typing import Final

from logproof.checkers.oracle.oracle import Oracle
from logproof.checkers.reference.offsets.mapping.offset_states import FEW_COMMITS, MANY_COMMITS, UNLIMITED
from logproof.model.group.coordinator.consumer_group import FIRST_EPOCH
from logproof.specs.language.placement import spec_only_fields
lazy from logproof.specs.rebalancing.consumer_group_offsets import spec as consumer_group_offsets

MEMBERS: Final = 60
"""How many member ids there may be."""
PARTITIONS: Final = 4
"""How many partitions a simulated group has."""
EPOCHS: Final = 2000
INSTANCES: Final = 8
"""How many instance ids there may be."""


def bounds_of_offsets(*, is_large: bool) -> dict[str, int]:
    """The bounds for the offsets that a spec of groups includes. They match those of the journal of offsets."""
    return {"reading": 1} | UNLIMITED | (MANY_COMMITS if is_large else FEW_COMMITS)


@cache
def consumer_oracle(max_size: int = 0, partitions: int = PARTITIONS, *, is_large: bool = False) -> Oracle:
    """The spec at bounds that are large enough for runs, for groups that may have this many members; 0: no limit."""
    spec = consumer_group_offsets.SPEC
    bounds = {
        **spec.bounds_in_runs,
        "members": MEMBERS,
        "partitions": partitions,
        "max_epoch": EPOCHS,
        "first_epoch": FIRST_EPOCH,
        "instances": INSTANCES,
        "max_size": max_size,
        **bounds_of_offsets(is_large=is_large),
    }
    return Oracle(spec, bounds, spec_only_fields(spec.state), checks_properties=True, run_time_bounds=("max_size",))
