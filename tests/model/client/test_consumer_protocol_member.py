"""A consumer of a KIP-848 group commits its positions, gives up partitions, and tells the coordinator at once.

Random runs hardly notice if it does not: the coordinator expels it in time, and others go on.
"""

from __future__ import annotations

from collections.abc import Callable

import pytest

from logproof.model.client.consumer_protocol_member import ConsumerProtocolMember
from logproof.model.client.group_member import Identity
from logproof.model.cluster.observer import GroupObserver
from logproof.model.group.partitions import PartitionSet
from logproof.model.group.settings import Protocol, Settings
from logproof.model.protocol import (
    LEAVES,
    LEAVES_FOR_A_WHILE,
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse,
    Error,
    OffsetCommitRequest,
    PartitionOffset,
    Request,
    Response,
)
from tests.model.client.responses import new_fetcher, respond_to_all

pytestmark = pytest.mark.guarantees("GRP-2")


def assign(partitions: PartitionSet) -> Callable[[Request], Response]:
    """The responses of a coordinator that gives a member these partitions."""
    return lambda _: ConsumerGroupHeartbeatResponse(Error.NONE, 1, partitions)


def consumer_with(assignment: PartitionSet) -> ConsumerProtocolMember:
    """A consumer that has got and read some partitions."""
    settings = Settings(Protocol.CONSUMER, "server-uniform")
    consumer = ConsumerProtocolMember(Identity(0, range(99), None), settings, GroupObserver(), new_fetcher())
    for now in range(3):
        consumer.poll(now)
        respond_to_all(consumer, assign(assignment), now)
    assert (assignment, []) == (consumer.owned, consumer.requests)
    return consumer


def test_a_consumer_gives_up_a_partition_after_committing_its_position() -> None:
    consumer = consumer_with(0b11)
    consumer.heartbeat(3)
    respond_to_all(consumer, assign(0b01), 3)
    consumer.poll(4)
    assert [OffsetCommitRequest(0, None, 1, (PartitionOffset(1, 5),))] == consumer.requests
    assert consumer.owned == 0b11
    assert [ConsumerGroupHeartbeatRequest(0, None, 1, 0b01)] == respond_to_all(consumer, assign(0b01), 4)
    assert consumer.owned == 0b01


def test_a_consumer_gives_up_a_partition_in_time_even_if_it_cannot_commit() -> None:
    consumer = consumer_with(0b11)
    consumer.heartbeat(3)
    respond_to_all(consumer, assign(0b01), 3)
    limit_ms = 4 + consumer.settings.max_poll_interval_ms
    for now in (4, limit_ms - 1):
        consumer.poll(now)
        assert [OffsetCommitRequest(0, None, 1, (PartitionOffset(1, 5),))] == consumer.requests
        consumer.awaited[now] = consumer.requests.pop()
        consumer.give_up(now, now)
        assert consumer.owned == 0b11
    consumer.poll(limit_ms)
    assert consumer.owned == 0b01


def test_a_static_member_that_is_closed_is_only_away_for_a_while() -> None:
    consumer = ConsumerProtocolMember(
        Identity(0, range(99), 0), Settings(Protocol.CONSUMER, "server-uniform"), GroupObserver(), new_fetcher()
    )
    consumer.is_closing = True
    consumer.poll(0)
    assert [ConsumerGroupHeartbeatRequest(0, 0, LEAVES_FOR_A_WHILE, 0)] == consumer.requests


def test_a_consumer_whose_application_stops_polling_leaves_the_group() -> None:
    consumer = consumer_with(0b11)
    limit_ms = consumer.polled_ms + consumer.settings.max_poll_interval_ms
    consumer.heartbeat(limit_ms)
    assert [ConsumerGroupHeartbeatRequest(0, None, 1, 0b11)] == consumer.requests
    respond_to_all(consumer, assign(0b11), limit_ms)
    consumer.heartbeat(limit_ms + 1)
    assert [ConsumerGroupHeartbeatRequest(0, None, LEAVES, 0)] == consumer.requests
    assert consumer.owned == 0
