"""Whom a rebalance of a classic group waits for, and what members hear that wait themselves, or come too late."""

from __future__ import annotations

from dataclasses import replace

import pytest
from msgspec import structs

from logproof.model.group.coordinator.coordinator import Coordinator
from logproof.model.group.settings import Protocol
from logproof.model.protocol import (
    NO_GENERATION,
    NO_MEMBER,
    Error,
    HeartbeatRequest,
    JoinGroupRequest,
    LeaveGroupRequest,
    OffsetCommitRequest,
    PartitionOffset,
    Request,
    RequestId,
    SyncGroupRequest,
)
from tests.model.group.coordinator.memory_log import MemoryLog
from tests.model.group.test_coordinator import CLASSIC, REBALANCE_MS, coordinator_of, time_of_removal

pytestmark = pytest.mark.guarantees("GRP-5")

SESSION_MS = 5000
OK, REBALANCE = Error.NONE, Error.REBALANCE_IN_PROGRESS
ASSIGNMENT = SyncGroupRequest(0, 0, 1, {0: 0b01, 1: 0b10})
"""The leader assigns the partitions of the first generation."""
REJOINING = JoinGroupRequest(0, 0, 0, 1, 0), JoinGroupRequest(1, 1, 1, 1, 0)
STRANGER = JoinGroupRequest(NO_MEMBER, 2, None, NO_GENERATION, 0)


def hear(coordinator: Coordinator, now: int, *requests: Request) -> dict[int, Error]:
    """Let members send requests at the same time, and the coordinator do what is due. Returns who hears what then."""
    for request in requests:
        client = request.spare if isinstance(request, JoinGroupRequest) else request.member_id
        coordinator.handle(RequestId(client, now), request, now)
    coordinator.check_time(now)
    coordinator.commit(now)
    responses = {request_id.client: response.error for request_id, response in coordinator.ready}
    coordinator.ready.clear()
    return responses


def newcomer(number: int) -> JoinGroupRequest:
    """A static member joins for the first time."""
    return JoinGroupRequest(NO_MEMBER, number, number, NO_GENERATION, 0)


def group_of_two() -> Coordinator:
    """Two static members are in the first generation, and have no partitions yet. Member 0 is the leader."""
    coordinator = coordinator_of(MemoryLog(), replace(CLASSIC, session_timeout_ms=SESSION_MS), 0)
    assert hear(coordinator, 0, newcomer(0), newcomer(1)) == {0: OK, 1: OK}
    return coordinator


def test_a_rebalance_ends_as_soon_as_all_have_joined() -> None:
    coordinator = group_of_two()
    assert hear(coordinator, 0, ASSIGNMENT) == {0: OK}
    assert hear(coordinator, 1000, STRANGER) == {2: Error.MEMBER_ID_REQUIRED}
    assert hear(coordinator, 2000, structs.replace(STRANGER, member_id=2)) == {}
    assert hear(coordinator, 3000, REJOINING[0]) == {}
    assert hear(coordinator, 4000, REJOINING[1]) == {0: OK, 1: OK, 2: OK}


def test_a_rebalance_does_not_wait_for_a_consumer_that_never_uses_its_member_id() -> None:
    coordinator = group_of_two()
    assert hear(coordinator, 0, ASSIGNMENT) == {0: OK}
    assert hear(coordinator, 1000, STRANGER) == {2: Error.MEMBER_ID_REQUIRED}
    assert hear(coordinator, 2000, *REJOINING) == {}
    assert coordinator.next_deadline() == 1000 + SESSION_MS
    assert hear(coordinator, 1000 + SESSION_MS) == {0: OK, 1: OK}


def test_a_rebalance_does_not_wait_for_a_member_that_only_sends_heartbeats() -> None:
    """It does not last longer either when the session of another member ends meanwhile."""
    coordinator = group_of_two()
    assert hear(coordinator, 1000, newcomer(2)) == {}
    for now in (4000, 8000):
        assert hear(coordinator, now, HeartbeatRequest(0, 0, 1)) == {0: REBALANCE}
    assert [0, 2] == list(coordinator.groups[""].group.members)
    assert coordinator.next_deadline() == 1000 + REBALANCE_MS
    assert hear(coordinator, 1000 + REBALANCE_MS) == {2: OK}


def test_a_member_that_waits_for_its_assignment_hears_of_another_rebalance() -> None:
    coordinator = group_of_two()
    assert hear(coordinator, 1000, SyncGroupRequest(1, 1, 1)) == {}
    assert hear(coordinator, 2000, newcomer(2)) == {1: REBALANCE}


def test_a_member_that_waits_for_its_assignment_needs_no_heartbeats() -> None:
    coordinator = group_of_two()
    assert hear(coordinator, 1000, SyncGroupRequest(1, 1, 1)) == {}
    assert hear(coordinator, 4000, HeartbeatRequest(0, 0, 1)) == {0: OK}
    assert hear(coordinator, 1000 + SESSION_MS) == {}
    assert hear(coordinator, 8000, ASSIGNMENT) == {0: OK, 1: OK}


def test_a_rebalance_that_begins_before_the_assignment_is_committed_goes_on() -> None:
    coordinator = group_of_two()
    assert hear(coordinator, 1000, ASSIGNMENT, newcomer(2)) == {0: REBALANCE}
    assert hear(coordinator, 2000, HeartbeatRequest(1, 1, 1)) == {1: REBALANCE}


def test_the_assignment_of_the_last_generation_is_not_taken_for_the_present_one() -> None:
    coordinator = group_of_two()
    assert hear(coordinator, 1000, ASSIGNMENT, *REJOINING) == {0: OK, 1: OK}
    assert hear(coordinator, 2000, SyncGroupRequest(1, 1, 2)) == {}


def test_a_member_that_has_waited_for_others_has_a_whole_session_left() -> None:
    """The others are silent, and removed when their sessions end."""
    coordinator = group_of_two()
    hear(coordinator, 1000, newcomer(2))
    assert time_of_removal(coordinator, 2) == 2 * SESSION_MS


def test_a_member_that_never_asks_for_its_assignment_is_removed() -> None:
    coordinator = group_of_two()
    assert hear(coordinator, 0, ASSIGNMENT) == {0: OK}
    for now in (4000, 8000):
        assert hear(coordinator, now, HeartbeatRequest(0, 0, 1), HeartbeatRequest(1, 1, 1)) == {0: OK, 1: OK}
    assert hear(coordinator, REBALANCE_MS) == {}
    assert hear(coordinator, REBALANCE_MS + 1, HeartbeatRequest(1, 1, 1)) == {1: Error.UNKNOWN_MEMBER_ID}


def test_a_waiting_process_hears_that_another_one_has_taken_its_place() -> None:
    coordinator = group_of_two()
    assert hear(coordinator, 1000, SyncGroupRequest(1, 1, 1)) == {}
    assert hear(coordinator, 2000, structs.replace(newcomer(3), instance_id=1)) == {1: Error.FENCED_INSTANCE_ID}
    assert hear(coordinator, 3000, REJOINING[0]) == {0: OK, 3: OK}


def test_a_member_that_has_missed_a_response_gets_it_again() -> None:
    coordinator = group_of_two()
    for now, member in ((1000, NO_MEMBER), (1500, 1)):
        assert hear(coordinator, now, structs.replace(newcomer(1), member_id=member)) == {1: OK}
    assert hear(coordinator, 2000, ASSIGNMENT) == {0: OK}
    for now in (3000, 4000):
        assert hear(coordinator, now, SyncGroupRequest(1, 1, 1)) == {1: OK}


def test_nobody_joins_with_a_member_id_that_was_not_given_out() -> None:
    coordinator = group_of_two()
    assert hear(coordinator, 1000, structs.replace(STRANGER, member_id=2)) == {2: Error.UNKNOWN_MEMBER_ID}
    assert {0, 1} == set(coordinator.groups[""].group.members)


@pytest.mark.parametrize(
    "late",
    [SyncGroupRequest(1, 1, 1), HeartbeatRequest(1, 1, 1), OffsetCommitRequest(1, 1, 1, (PartitionOffset(0, 7),))],
    ids=lambda r: type(r).__name__,
)
def test_requests_of_an_earlier_generation_are_refused(late: Request) -> None:
    coordinator = group_of_two()
    assert hear(coordinator, 0, ASSIGNMENT) == {0: OK}
    assert hear(coordinator, 1000, *REJOINING) == {0: OK, 1: OK}
    assert hear(coordinator, 2000, late) == {1: Error.ILLEGAL_GENERATION}


def test_only_members_may_commit_unless_the_group_is_empty() -> None:
    coordinator = coordinator_of(MemoryLog(), CLASSIC, 0)
    commit = OffsetCommitRequest(NO_MEMBER, None, NO_GENERATION, (PartitionOffset(0, 7),))
    assert hear(coordinator, 0, commit) == {NO_MEMBER: OK}
    assert hear(coordinator, 1000, newcomer(0)) == {0: OK}
    assert hear(coordinator, 2000, commit) == {NO_MEMBER: Error.UNKNOWN_MEMBER_ID}


def test_nobody_commits_in_a_generation_whose_partitions_are_not_assigned_yet() -> None:
    assert hear(group_of_two(), 0, OffsetCommitRequest(1, 1, 1, (PartitionOffset(0, 5),))) == {1: REBALANCE}


def test_another_member_leads_when_the_leader_is_gone() -> None:
    coordinator = group_of_two()
    assert hear(coordinator, 0, LeaveGroupRequest(0), REJOINING[1]) == {0: OK, 1: OK}
    assert hear(coordinator, 1000, SyncGroupRequest(1, 1, 2, {1: 0b11})) == {1: OK}


def test_a_cooperative_member_that_has_given_up_partitions_begins_a_rebalance() -> None:
    coordinator = coordinator_of(MemoryLog(), replace(CLASSIC, protocol=Protocol.COOPERATIVE), 0)
    hear(coordinator, 0, newcomer(0), newcomer(1))
    hear(coordinator, 0, ASSIGNMENT)
    assert hear(coordinator, 1000, REJOINING[1], HeartbeatRequest(0, 0, 1)) == {0: REBALANCE}
