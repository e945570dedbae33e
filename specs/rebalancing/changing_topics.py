"""The specs of both protocols of groups, for groups whose topics are created, grow and are deleted.

Their partitions are all that a cluster may ever have. An assignor omits those that it does not know as subscribed.
Runs that were saved before release 0.8 have followed these specs.

Source: GroupMetadataManager (onNewMetadataImage) and ConsumerCoordinator (rejoinNeededOrPending) of Apache Kafka.
"""

from __future__ import annotations

from dataclasses import replace

from logproof.specs.rebalancing.classic_group_offsets import protocol as classic
from logproof.specs.rebalancing.classic_group_offsets.coordinator import leader_omit
from logproof.specs.rebalancing.consumer_group_offsets import protocol as consumer
from logproof.specs.rebalancing.consumer_group_offsets.coordinator import coordinator_notice_topics, coordinator_omit

CONSUMER = replace(consumer.SPEC, actions=(*consumer.SPEC.actions, coordinator_notice_topics, coordinator_omit))
CLASSIC = replace(classic.SPEC, actions=(*classic.SPEC.actions, leader_omit))
