"""What replicas hold and serve is checked, and a known finding explains only the record that it has hit."""

from contextlib import nullcontext

import pytest
from msgspec.structs import replace

from logproof.checkers.results.violation import PropertyViolated
from logproof.systems.apache_kafka.classes.brokers.logs import LogChecker
from logproof.systems.apache_kafka.classes.brokers.state import Entry, Lookup, Replica


def replica(values, high_watermark=0, *, leads=False, start=0, served=None):
    """Each letter is a record. A capital letter has leader epoch 1."""
    log = tuple(Entry(value, int(value.isupper()), -1) for value in values)
    served = values[start:high_watermark] if served is None else served
    return Replica(leads, high_watermark, log, start, tuple(enumerate(served, start)))


@pytest.mark.parametrize(
    ("replicas", "clause"),
    [
        ([replica("ab", 2, leads=True, served="")], "LOG-1.read"),
        ([replica("ab", 1, leads=True, served="ab")], "REP-2.safe"),
        ([replica("abc", 3, leads=True, served="acb")], "LOG-1.final"),
        ([replica("ab", 2, leads=True), replica("aB", 2, leads=True)], "LOG-1.final"),
        ([replace(replica("ab", 2, leads=True), served=((1, "b"),))], "LOG-1.read"),
        ([replica("ab", 2, leads=True, start=2)], "LOG-1.final"),
        ([replica("ab", 1, start=2)], "LOG-7.bound"),
        ([replica("aB", 2, leads=True), replica("ab", 2)], "LOG-9.prefix"),
        ([replica("aB"), replica("AB")], "LOG-3.epoch"),
    ],
)
def test_a_wrong_replica_violates_its_clause(replicas, clause):
    with pytest.raises(PropertyViolated) as raised:
        LogChecker().check(dict(enumerate(replicas)))
    assert raised.value.violation.clause == clause


@pytest.mark.parametrize(
    ("copied", "left", "finding"), [("ab", "a", "returning-leader"), ("a", "a", None), ("ab", "", None)]
)
def test_a_returning_leader_explains_only_an_uncommitted_record_that_a_follower_had(copied, left, finding):
    checker = LogChecker()
    leader = replica("ab", 1, leads=True)
    checker.check({0: leader, 1: replica(copied)})
    checker.losses.note_returning_leader(0, leader)
    checker.commit([replace(leader, high_watermark=2)])
    checker.acknowledge(0, "a")
    checker.acknowledge(1, "b")
    with pytest.raises(PropertyViolated):
        checker.check_elected(1, replica(left))
    assert checker.finding == finding


@pytest.mark.parametrize(("start", "finding"), [(1, None), (2, "deleted-divergence"), (3, None)])
def test_a_deletion_explains_only_a_divergence_that_it_hides(start, finding):
    checker = LogChecker()
    checker.deletable_end = start
    checker.check({0: replica("aBC", 3, leads=True)})
    checker.check({0: replica("aBC", 3, leads=True, start=start), 1: replica("ab")})
    with pytest.raises(PropertyViolated):
        checker.acknowledge(1, "b")
    assert checker.finding == finding


@pytest.mark.parametrize(
    ("log_ends", "finding"), [({1: 2}, "deleted-divergence"), ({1: 3}, None), ({1: 2, 2: 2}, None), ({}, None)]
)
def test_a_deletion_explains_only_a_follower_that_is_stuck_where_its_divergence_is_hidden(log_ends, finding):
    checker = LogChecker()
    checker.deletable_end = 2
    checker.check({0: replica("aBC", 3, leads=True)})
    checker.check({0: replica("aBC", 3, leads=True, start=2), 1: replica("ab"), 2: replica("aB")})
    assert checker.losses.explain_stuck_followers(log_ends) == finding


@pytest.mark.parametrize(
    ("high_watermark", "leads", "is_excused"), [(1, False, True), (0, False, False), (1, True, False)]
)
def test_only_a_followers_high_watermark_may_go_back_to_the_start_of_its_first_batch(high_watermark, leads, is_excused):
    checker = LogChecker()
    checker.deletable_end = 2
    checker.check({0: replica("abc", 3, leads=True)})
    late = replace(replica("abc", high_watermark, leads=leads, start=2), first_batch_offset=1)
    with nullcontext() if is_excused else pytest.raises(PropertyViolated, match="after its high watermark"):
        checker.check_log_start(1, None, late)


def test_a_record_is_acknowledged_only_when_it_is_committed():
    checker = LogChecker()
    checker.check({0: replica("ab", 1, leads=True)})
    checker.acknowledge(0, "a")
    with pytest.raises(PropertyViolated, match="at the offset of no committed record"):
        checker.acknowledge(1, "b")


def test_a_log_start_does_not_go_back():
    checker = LogChecker()
    checker.deletable_end = 2
    checker.check({0: replica("abc", 3, leads=True, start=2)})
    with pytest.raises(PropertyViolated, match="log_starts_follow_the_spec"):
        checker.check({0: replica("abc", 3, leads=True, start=1)})


def test_an_elected_leader_must_have_what_consumers_could_read():
    checker = LogChecker()
    checker.check({0: replica("ab", 2, leads=True)})
    with pytest.raises(PropertyViolated, match=r"without the committed records at the offsets \[1\]"):
        checker.check_elected(1, replica("a"))


def judge_lookup(timestamp, offset, *, is_read_committed=False, start=0, **fields):
    """The records have the timestamps 10, 20 and 30. Two are committed, and one is stable."""
    leader = replica("abc", 2, leads=True, start=start)
    log = tuple(replace(entry, timestamp=10 * number) for number, entry in enumerate(leader.log, 1))
    lookup = Lookup(timestamp, is_read_committed, "NONE", offset)
    checker = LogChecker()
    checker.deletable_end = start
    checker.truncations[0] = fields.pop("truncations", set())
    try:
        checker.check({0: replace(leader, log=log, stable_offset=1, lookups=(lookup,), **fields)})
        checker.raise_passed_over()
    except PropertyViolated:
        return checker.finding or "new"
    return "right"


@pytest.mark.parametrize(
    ("timestamp", "offset", "circumstances", "verdict"),
    [
        (15, 1, {}, "right"),
        (15, 1, {"is_read_committed": True}, "new"),
        (30, 2, {}, "new"),
        (30, -1, {}, "right"),
        (-1, 2, {"leader_epoch": 0}, "right"),
        (-1, 2, {"leader_epoch": 1}, "new"),
        (-2, 0, {"start": 1}, "new"),
        (10, -1, {"start": 1, "segments": ((0, 10), (1, 30))}, "unsearched-segments"),
        (20, -1, {"start": 1, "segments": ((0, 10), (1, 30))}, "new"),
        (10, -1, {"start": 1, "segments": ((0, 20), (2, 30))}, "new"),
        (20, -1, {"segments": ((0, -1), (1, 30)), "truncations": {1}}, "unsearched-segments"),
        (20, -1, {"segments": ((0, -1), (1, 30))}, "new"),
    ],
)
def test_a_lookup_is_compared_with_a_scan(timestamp, offset, circumstances, verdict):
    assert judge_lookup(timestamp, offset, **circumstances) == verdict
