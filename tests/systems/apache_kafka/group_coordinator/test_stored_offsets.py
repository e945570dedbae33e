"""The main spec of offsets judges what OffsetFetch returns, and when an offset is gone."""

from contextlib import nullcontext

import pytest

from logproof.checkers.reference.offsets.mapping.offset_states import Offset
from logproof.checkers.results.violation import PropertyViolated
from logproof.systems.apache_kafka.group_coordinator.stored_offsets import StoredOffsets

KEY = "g", "t", 0


def commit(offsets, offset, error=0, *, is_to_empty_group=False, **request):
    partition = {"partitionIndex": 0, "committedOffset": offset, "committedMetadata": "", "errorCode": error}
    topics = {"topics": [{"name": "t", "partitions": [partition]}]}
    offsets.note_commit({"groupId": "g", **request} | topics, topics, is_to_empty_group=is_to_empty_group)


def verdict(*, is_right):
    return nullcontext() if is_right else pytest.raises(PropertyViolated)


@pytest.mark.parametrize(
    "fetched", [Offset(), Offset(1), Offset(2), Offset(3), Offset(4), Offset(3, 1), Offset(3, metadata="x")]
)
def test_a_fetch_returns_the_last_accepted_commit(fetched):
    offsets = StoredOffsets(retention_ms=100)
    commit(offsets, 1)
    commit(offsets, 2, producerId=7)
    commit(offsets, 3)
    commit(offsets, 4, error=22)
    offsets.end_transaction(7, commits=True)
    offsets.fail_over()
    with verdict(is_right=fetched == Offset(3)):
        offsets.check_offset(KEY, 0, fetched, requires_stable=True)


@pytest.mark.parametrize(
    ("used_ms", "now_ms", "has_readers", "is_right"),
    [
        (0, 99, False, False),
        (0, 100, False, True),
        (0, 500, True, False),
        (50, 149, False, False),
        (50, 150, False, True),
    ],
)
def test_an_offset_expires_only_as_the_spec_allows(used_ms, now_ms, has_readers, is_right):
    offsets = StoredOffsets(retention_ms=100)
    commit(offsets, 1)
    offsets.now_ms = used_ms
    offsets.note_use("g", "t")
    offsets.now_ms = now_ms
    with verdict(is_right=is_right):
        offsets.expire(KEY, has_readers=has_readers)


def test_the_early_expiry_of_a_commit_to_an_empty_group_is_excused():
    offsets = StoredOffsets(retention_ms=100)
    commit(offsets, 1, is_to_empty_group=True)
    offsets.expire(KEY)
    with verdict(is_right=False):
        offsets.check_offset(KEY, 0, Offset(1), requires_stable=True)


@pytest.mark.parametrize(
    "change", [lambda offsets: offsets.delete(KEY.__eq__), lambda offsets: offsets.end_transaction(7, commits=True)]
)
def test_a_deletion_or_a_marker_counts_at_once(change):
    offsets = StoredOffsets(retention_ms=100)
    commit(offsets, 1)
    commit(offsets, 2, producerId=7)
    change(offsets)
    with verdict(is_right=False):
        offsets.check_offset(KEY, 0, Offset(1), requires_stable=True)
