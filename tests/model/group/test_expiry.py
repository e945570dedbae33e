"""A new coordinator knows since when its group is empty, so it keeps the offsets for as long as the old one would."""

from __future__ import annotations

import pytest

from logproof.model.group.coordinator.offsets import commit_records
from logproof.model.group.coordinator.records import ClassicGroupMetadata, ClassicMemberMetadata, Key, Kind, Record
from logproof.model.group.settings import Settings
from logproof.model.group.switches import Switches
from logproof.model.protocol import OffsetCommitRequest, PartitionOffset
from tests.model.group.coordinator.memory_log import MemoryLog, new_coordinator

pytestmark = pytest.mark.guarantees("OFF-3")

COMMITTED_MS, EMPTY_MS, RETENTION_MS = 0, 5000, 1000


@pytest.mark.parametrize(
    ("switches", "now", "is_kept"),
    [
        (Switches(), EMPTY_MS + RETENTION_MS, True),
        (Switches(), EMPTY_MS + RETENTION_MS + 1, False),
        (Switches(empty_since_lost_on_load=True), EMPTY_MS + 200, False),
    ],
)
def test_offsets_expire_when_the_group_has_been_empty_for_long(switches: Switches, now: int, *, is_kept: bool) -> None:
    """The offset of partition 1 stays: it was committed when the group was already empty."""
    settings = Settings(offsets_retention_ms=RETENTION_MS, offsets_retention_check_interval_ms=100, switches=switches)
    group = Record(Key(Kind.CLASSIC_GROUP), ClassicGroupMetadata(3, None, (), EMPTY_MS))
    old, new = (
        tuple(commit_records(OffsetCommitRequest(-1, None, -1, (PartitionOffset(p, 7),)), ms))
        for p, ms in ((0, COMMITTED_MS), (1, EMPTY_MS + 50))
    )
    log = MemoryLog([old, (group,), new])
    coordinator = new_coordinator(log, settings)
    coordinator.load(1000, EMPTY_MS + 100)
    coordinator.check_time(now)
    assert [0] * is_kept + [1] == list(coordinator.groups[""].offsets.latest)


@pytest.mark.parametrize(
    ("topics", "now", "is_kept"),
    [
        (("another",), RETENTION_MS, True),
        (("another",), RETENTION_MS + 1, False),
        (("another", "t"), RETENTION_MS + 1, True),
        ((), RETENTION_MS + 1, True),  # the member is no consumer
    ],
)
def test_a_stable_group_loses_the_old_offsets_of_topics_without_subscribers(topics, now, is_kept):
    settings = Settings(offsets_retention_ms=RETENTION_MS, offsets_retention_check_interval_ms=100)
    member = ClassicMemberMetadata(7, instance=None, generation=3, owned=0, assignment=0, topics=topics)
    group = Record(Key(Kind.CLASSIC_GROUP), ClassicGroupMetadata(3, 7, (member,), empty_ms=0))
    commit = commit_records(OffsetCommitRequest(7, None, 3, (PartitionOffset(0, 7),)), COMMITTED_MS)
    coordinator = new_coordinator(MemoryLog([(group,), tuple(commit)]), settings)
    coordinator.load(1000, now=1)
    coordinator.check_time(now)
    assert bool(coordinator.groups[""].offsets.latest) == is_kept
