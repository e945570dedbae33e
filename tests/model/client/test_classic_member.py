"""Consumers of classic groups lose their partitions when they are expelled, and leaders look at what members had."""

from __future__ import annotations

import pytest

from logproof.model.client.classic_member import ClassicMember
from logproof.model.client.group_member import Identity
from logproof.model.cluster.observer import GroupObserver
from logproof.model.group.settings import Protocol, Settings
from logproof.model.group.switches import Switches
from logproof.model.protocol import (
    NO_GENERATION,
    ClaimingMember,
    Error,
    HeartbeatRequest,
    HeartbeatResponse,
    JoinGroupRequest,
    JoinGroupResponse,
    LeaveGroupRequest,
    OffsetCommitRequest,
    OffsetCommitResponse,
    PartitionOffset,
    Request,
    Response,
    SyncGroupRequest,
    SyncGroupResponse,
    UserData,
)
from tests.model.client.responses import new_fetcher, respond_to_all

pytestmark = pytest.mark.guarantees("GRP-1")


@pytest.mark.parametrize(
    ("switches", "assignment"),
    [(Switches(), {0: 0b01, 1: 0b10}), (Switches(generation_of_user_data_ignored=True), {0: 0b11, 1: 0b10})],
)
def test_a_member_that_has_missed_a_generation_names_partitions_in_vain(
    switches: Switches, assignment: dict[int, int]
) -> None:
    """Member 0 had both partitions in generation 1, and member 1 has got one of them in generation 2."""
    leader = ClassicMember(
        Identity(0, range(99), None), Settings(assignor="sticky", switches=switches), GroupObserver(), new_fetcher()
    )
    named = {0: UserData(1, 0b11), 1: UserData(2, 0b10)}
    members = tuple(ClaimingMember(number, None, NO_GENERATION, 0, data) for number, data in named.items())
    assert leader.assign(members) == assignment


def admit(request: Request) -> Response:
    """The response of a coordinator that gives member 0 two partitions in generation 1."""
    if isinstance(request, JoinGroupRequest):
        return JoinGroupResponse(Error.NONE, 0, 1)
    return (
        SyncGroupResponse(Error.NONE, 0b11) if isinstance(request, SyncGroupRequest) else HeartbeatResponse(Error.NONE)
    )


def consumer_with_partitions(instance: int | None = None, protocol: Protocol = Protocol.EAGER) -> ClassicMember:
    """A consumer that has got and read two partitions."""
    consumer = ClassicMember(Identity(0, range(9), instance), Settings(protocol), GroupObserver(), new_fetcher())
    for now in range(4):
        consumer.poll(now)
        respond_to_all(consumer, admit, now)
    assert (0b11, []) == (consumer.owned, consumer.requests)
    return consumer


def test_a_consumer_gives_up_its_partitions_after_committing_their_positions() -> None:
    consumer = consumer_with_partitions()
    consumer.heartbeat(5)
    respond_to_all(consumer, lambda _: HeartbeatResponse(Error.REBALANCE_IN_PROGRESS), 5)
    consumer.poll(6)
    assert [OffsetCommitRequest(0, None, 1, (PartitionOffset(0, 5), PartitionOffset(1, 5)))] == consumer.requests
    assert consumer.owned == 0b11
    (join,) = respond_to_all(consumer, admit, 6)
    assert isinstance(join, JoinGroupRequest)
    assert consumer.owned == 0


def test_a_consumer_gives_up_its_partitions_in_time_even_if_it_cannot_commit() -> None:
    consumer = consumer_with_partitions()
    consumer.heartbeat(5)
    respond_to_all(consumer, lambda _: HeartbeatResponse(Error.REBALANCE_IN_PROGRESS), 5)
    limit_ms = 6 + consumer.settings.max_poll_interval_ms
    for now in (6, limit_ms - 1):
        consumer.poll(now)
        assert [OffsetCommitRequest(0, None, 1, (PartitionOffset(0, 5), PartitionOffset(1, 5)))] == consumer.requests
        consumer.awaited[now] = consumer.requests.pop()
        consumer.give_up(now, now)
        assert consumer.owned == 0b11
    consumer.poll(limit_ms)
    assert consumer.owned == 0


def test_a_consumer_gives_up_its_partitions_when_no_commit_is_under_way() -> None:
    """It has sent a commit before it hears of the rebalance, and then sends the last one."""
    consumer = consumer_with_partitions()
    consumer.poll(consumer.commit_ms)
    consumer.awaited = {1: consumer.requests.pop()}
    consumer.must_rejoin = True
    consumer.poll(consumer.now + 1)
    consumer.awaited[2] = consumer.requests.pop()
    for number, owned in ((1, 0b11), (2, 0)):
        assert isinstance(consumer.awaited[number], OffsetCommitRequest)
        consumer.handle_response(number, OffsetCommitResponse(Error.NONE), consumer.now)
        assert consumer.owned == owned


def consumer_without_assignment() -> ClassicMember:
    """A consumer that is in generation 1, and has asked for its assignment."""
    consumer = ClassicMember(Identity(0, range(9), None), Settings(), GroupObserver(), new_fetcher())
    consumer.poll(0)
    assert [SyncGroupRequest(0, None, 1)] == respond_to_all(consumer, admit, 0)
    consumer.awaited = {1: consumer.requests.pop()}
    return consumer


def test_a_consumer_that_joins_again_does_not_wait_for_its_last_assignment() -> None:
    """It would take it for the next one."""
    consumer = consumer_without_assignment()
    consumer.must_rejoin = True
    consumer.poll(1)
    assert [JoinGroupRequest(0, 1, None, 1, 0)] == consumer.requests
    assert consumer.awaited == {}


@pytest.mark.parametrize(
    ("error", "generation"),
    [(None, 1), (Error.REBALANCE_IN_PROGRESS, 1), (Error.ILLEGAL_GENERATION, NO_GENERATION)],
)
def test_a_consumer_that_gets_no_assignment_joins_again(error: Error | None, generation: int) -> None:
    consumer = consumer_without_assignment()
    if error is None:
        consumer.give_up(1, 1)
    else:
        consumer.handle_response(1, SyncGroupResponse(error), 1)
    consumer.poll(2)
    assert [JoinGroupRequest(0, 1, None, generation, 0)] == consumer.requests


def cooperative_consumer_that_rejoins(response: JoinGroupResponse) -> ClassicMember:
    """A consumer that keeps two partitions of generation 1 while it rejoins, and gets a response."""
    consumer = consumer_with_partitions(protocol=Protocol.COOPERATIVE)
    consumer.heartbeat(5)
    respond_to_all(consumer, lambda _: HeartbeatResponse(Error.REBALANCE_IN_PROGRESS), 5)
    consumer.poll(6)
    assert [JoinGroupRequest(0, 1, None, 1, 0b11)] == consumer.requests
    assert consumer.owned == 0b11
    respond_to_all(consumer, lambda _: response, 6)
    return consumer


def test_a_cooperative_consumer_gives_up_what_its_new_assignment_lacks_and_joins_again() -> None:
    consumer = cooperative_consumer_that_rejoins(JoinGroupResponse(Error.NONE, 0, 2))
    respond_to_all(consumer, lambda _: SyncGroupResponse(Error.NONE, 0b01), 7)
    consumer.poll(8)
    assert [OffsetCommitRequest(0, None, 2, (PartitionOffset(1, 5),))] == consumer.requests
    assert consumer.owned == 0b11
    respond_to_all(consumer, admit, 8)
    assert consumer.owned == 0b01
    consumer.poll(9)
    assert JoinGroupRequest(0, 1, None, 2, 0b01) in consumer.requests


def test_a_cooperative_consumer_that_has_missed_a_generation_has_lost_its_partitions() -> None:
    """It joins once more after this rebalance."""
    consumer = cooperative_consumer_that_rejoins(JoinGroupResponse(Error.NONE, 0, 3))
    assert (0, True) == (consumer.owned, consumer.rejoin_needed)


@pytest.mark.parametrize("error", [Error.UNKNOWN_MEMBER_ID, Error.ILLEGAL_GENERATION])
def test_a_cooperative_consumer_that_is_expelled_while_it_joins_has_lost_its_partitions(error: Error) -> None:
    consumer = cooperative_consumer_that_rejoins(JoinGroupResponse(error))
    consumer.poll(7)
    assert consumer.owned == 0


def test_a_consumer_whose_application_stops_polling_leaves_the_group() -> None:
    consumer = consumer_with_partitions()
    limit_ms = consumer.polled_ms + consumer.settings.max_poll_interval_ms
    consumer.heartbeat(limit_ms)
    assert [HeartbeatRequest(0, None, 1)] == consumer.requests
    respond_to_all(consumer, admit, limit_ms)
    consumer.heartbeat(limit_ms + 1)
    assert [LeaveGroupRequest(0)] == consumer.requests
    consumer.poll(limit_ms + 2)
    assert consumer.owned == 0


def test_a_cooperative_consumer_that_closes_during_a_revocation_commits_all_its_positions() -> None:
    consumer = cooperative_consumer_that_rejoins(JoinGroupResponse(Error.NONE, 0, 2))
    respond_to_all(consumer, lambda _: SyncGroupResponse(Error.NONE, 0b01), 7)
    consumer.poll(8)
    consumer.is_closing = True
    respond_to_all(consumer, admit, 8)
    assert not consumer.is_closed
    consumer.poll(9)
    assert [OffsetCommitRequest(0, None, 2, (PartitionOffset(0, 5),))] == consumer.requests
    respond_to_all(consumer, admit, 9)
    assert consumer.is_closed
