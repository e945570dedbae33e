"""What compaction leaves of a log, and how problems with it are told."""

from __future__ import annotations

from logproof.systems.apache_kafka.group_coordinator.compaction import Compaction, compact, compactions
from logproof.systems.apache_kafka.group_coordinator.consumers import STEPS
from logproof.systems.apache_kafka.group_coordinator.search import CoordinatorViolation, GroupPlan

LOG = [[(b"a", b"1"), (b"b", b"1")], [(b"a", None)], [(b"c", b"1"), (b"a", b"2")], [(b"b", None)]]
"""Four batches. Keys are letters."""


def test_a_stretch_keeps_the_last_record_of_each_key() -> None:
    assert compact(LOG, Compaction(0, 4, removes_tombstones=False)) == [[], [], [(b"c", b"1"), (b"a", b"2")], LOG[3]]


def test_what_is_outside_of_a_stretch_stays_and_replaces_nothing_in_it() -> None:
    assert compact(LOG, Compaction(0, 2, removes_tombstones=False)) == [[(b"b", b"1")], *LOG[1:]]
    assert compact(LOG, Compaction(1, 3, removes_tombstones=False)) == [LOG[0], [], *LOG[2:]]


def test_a_removed_tombstone_leaves_an_older_value_in_front() -> None:
    assert compact(LOG, Compaction(3, 4, removes_tombstones=True)) == [*LOG[:3], []]


def test_there_is_a_compaction_for_each_stretch() -> None:
    found = [(start, end) for start, end, _ in compactions(3, removes_tombstones=False)]
    assert found == [(0, 3), (0, 2), (1, 3), (0, 1), (1, 2), (2, 3)]


def test_a_problem_is_told_in_steps() -> None:
    steps = (("heartbeat", 1), ("upgrade", 0), ("leave", 0), ("wait", 50_000), ("fail over", 0))
    plan = GroupPlan((True, False, False), (False, True, True), steps)
    problem = CoordinatorViolation("Group g-7 is not a consumer group", plan, Compaction(1, 3, removes_tombstones=True))
    assert problem.kind == "Group N is not a consumer group (tombstones removed)"
    assert problem.finding == "missed-upgrade"
    assert list(problem.describe()) == [
        "consumer 1 (group.protocol=consumer) sends its next request",
        "consumer 0 (group.protocol=classic, static) is restarted with the other protocol",
        "consumer 0 (group.protocol=consumer, static) leaves the group",
        "50 s pass",
        "another broker becomes the coordinator",
        "batches 1 to 2 are compacted, and tombstones removed",
        "a new coordinator reads the log",
    ]


def test_each_step_is_told_in_other_words() -> None:
    reported = list(GroupPlan((False,) * 3, (False,) * 3, tuple(STEPS)).describe())
    assert len(set(reported)) == len(STEPS)
