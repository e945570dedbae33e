"""Each member has its own timeouts, offsets have their metadata, and empty groups go: also for the next coordinator."""

from itertools import count

import pytest

from logproof.model import protocol
from logproof.model.group.settings import Settings
from logproof.model.protocol import NO_MEMBER, Error, PartitionOffset, RequestId
from tests.model.group.coordinator.memory_log import MemoryLog, new_coordinator

pytestmark = pytest.mark.guarantees("GRP-4")

CHECK_MS = Settings().offsets_retention_check_interval_ms


class Groups:
    """A coordinator on a log. The group "g" is not configured."""

    def __init__(self):
        self.log, self.numbers, self.now = MemoryLog(group_id="g"), count(), 0
        self.fail_over()

    def fail_over(self):
        self.coordinator = new_coordinator(self.log, Settings())
        self.coordinator.load(1000, self.now)

    def send_request(self, kind, *fields, **named):
        self.coordinator.handle(RequestId(0, next(self.numbers)), kind(*fields, group_id="g", **named), self.now)
        self.coordinator.commit(self.now)
        return next((response for _, response in self.coordinator.take_responses()[::-1]), None)

    def wait(self, duration_ms):
        self.now += duration_ms
        self.coordinator.check_time(self.now)
        self.coordinator.commit(self.now)

    def join(self, member, timeouts_ms=None):
        for member_id in (NO_MEMBER, member):
            self.send_request(protocol.JoinGroupRequest, member_id, member, None, -1, 0, timeouts_ms=timeouts_ms)

    def commit(self, text=""):
        self.send_request(protocol.OffsetCommitRequest, NO_MEMBER, None, -1, (PartitionOffset(0, 3),), metadata=(text,))

    @property
    def members(self):
        return set(self.coordinator.groups["g"].group.members)


@pytest.mark.parametrize("fails_over", [False, True])
def test_each_member_of_a_classic_group_has_its_own_session(fails_over):
    groups = Groups()
    groups.join(1, (6_000, 20_000))
    groups.join(2, (60_000, 10_000))
    groups.wait(3_000)
    groups.send_request(protocol.SyncGroupRequest, 1, None, 1, {1: 1, 2: 2})
    groups.send_request(protocol.SyncGroupRequest, 2, None, 1)
    if fails_over:
        groups.fail_over()
    assert groups.coordinator.groups["g"].group.rebalance_timeout_ms == 20_000
    groups.wait(6_000)
    assert groups.members == {2}


@pytest.mark.parametrize("fails_over", [False, True])
def test_a_member_that_keeps_its_partitions_is_removed_after_its_own_rebalance_timeout(fails_over):
    groups, heartbeat = Groups(), protocol.ConsumerGroupHeartbeatRequest
    epoch = groups.send_request(heartbeat, 1, None, 0, 0, rebalance_timeout_ms=1_000).member_epoch
    groups.send_request(heartbeat, 2, None, 0, 0)
    groups.send_request(heartbeat, 1, None, epoch, 0b11)
    if fails_over:
        groups.fail_over()
    groups.wait(999)
    assert groups.members == {1, 2}
    groups.wait(1)
    assert groups.members == {2}


def test_the_metadata_of_an_offset_is_in_the_log():
    groups = Groups()
    groups.commit("first")
    groups.commit("zwölf")
    groups.fail_over()
    assert groups.send_request(protocol.OffsetFetchRequest, NO_MEMBER, -1, 0b11).metadata == ("zwölf", "")


@pytest.mark.parametrize("has_offset", [False, True])
@pytest.mark.parametrize("is_classic", [False, True])
def test_an_empty_group_is_removed_unless_it_has_offsets(is_classic, has_offset):
    groups = Groups()
    if has_offset:
        groups.commit()
    if is_classic:
        groups.join(1)
        groups.wait(3_000)
        groups.send_request(protocol.LeaveGroupRequest, 1)
    else:
        for epoch in (protocol.JOINS, protocol.LEAVES):
            groups.send_request(protocol.ConsumerGroupHeartbeatRequest, 1, None, epoch, 0)
    groups.wait(CHECK_MS - 1)
    assert "g" in groups.coordinator.groups
    groups.wait(CHECK_MS)
    assert ("g" in groups.coordinator.groups) == has_offset
    groups.fail_over()
    assert groups.send_request(protocol.DeleteGroupRequest).error is (
        Error.NONE if has_offset else Error.GROUP_ID_NOT_FOUND
    )


def test_a_group_is_deleted_only_without_members_and_only_once():
    groups = Groups()
    groups.commit()
    groups.send_request(protocol.ConsumerGroupHeartbeatRequest, 1, None, protocol.JOINS, 0)
    assert groups.send_request(protocol.DeleteGroupRequest).error is Error.NON_EMPTY_GROUP
    groups.send_request(protocol.ConsumerGroupHeartbeatRequest, 1, None, protocol.LEAVES, 0)
    assert [groups.send_request(protocol.DeleteGroupRequest).error for _ in range(2)] == [
        Error.NONE,
        Error.GROUP_ID_NOT_FOUND,
    ]
    groups.log.compact(0, len(groups.log.batches))
    assert [record for batch in groups.log.batches for record in batch if record.value is not None] == []
