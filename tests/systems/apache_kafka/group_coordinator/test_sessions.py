"""A member that the coordinator does not know is a violation only while its timeouts can't have passed."""

import pytest

from logproof.model.protocol import Error
from logproof.systems.apache_kafka.group_coordinator.consumers import SESSION_MS
from logproof.systems.apache_kafka.group_coordinator.sessions import EARLY_CLASSIC_REMOVAL, Sessions


@pytest.fixture
def sessions():
    with_member = Sessions()
    with_member.renew({"memberId": "a", "groupInstanceId": "i"}, is_in_classic_group=True)
    return with_member


@pytest.mark.parametrize(("silent_ms", "problem"), [(SESSION_MS - 1, EARLY_CLASSIC_REMOVAL), (SESSION_MS, None)])
def test_a_member_may_be_removed_only_after_its_timeout(sessions, silent_ms, problem):
    sessions.now_ms += silent_ms
    assert sessions.problem_of("a", Error.UNKNOWN_MEMBER_ID) == problem
    assert sessions.problem_of("a", Error.NONE) is None


@pytest.mark.parametrize(
    ("api", "data", "stays"),
    [
        ("LeaveGroup", {"members": [{"memberId": "a", "groupInstanceId": None}]}, False),
        ("JoinGroup", {"memberId": "", "groupInstanceId": "i"}, False),
        ("JoinGroup", {"memberId": "", "groupInstanceId": None}, True),
        ("ConsumerGroupHeartbeat", {"memberId": "b", "instanceId": "i", "memberEpoch": 0}, False),
        ("ConsumerGroupHeartbeat", {"memberId": "b", "instanceId": "i", "memberEpoch": 3}, True),
    ],
)
def test_a_member_that_leaves_or_is_replaced_may_be_removed_at_once(sessions, api, data, stays):
    sessions.note_request(api, data)
    assert sessions.is_running("a") == stays
