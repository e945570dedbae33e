"""What the oracle allows, for the cases that no known bug of the served cluster shows."""

from dataclasses import replace

import pytest

from logproof.model.log.records.record import Record
from logproof.systems.blackbox.oracle import Fetched, Oracle, Violated, Write


def oracle_with(kinds, *, is_cluster=False, cleanup=""):
    """Acknowledged records r0, r1 and so on: (p)lain, (i)dempotent, (o)pen, (c)ommitted, (a)borted, (u)nknown."""
    oracle, states = Oracle(is_cluster=is_cluster, cleanup=cleanup), {}
    for offset, kind in enumerate(kinds):
        transaction = None if kind in "pi" else states.get(kind) or states.setdefault(kind, oracle.begin())
        record = Record(0, 0, b"k%d" % (offset % 2), b"r%d" % offset, ())
        oracle.writes[f"r{offset}"] = write = Write(f"r{offset}", 0, record, transaction, kind != "p", 0)
        oracle.acknowledge([write], offset)
    for kind, transaction in states.items():
        transaction.state = {"o": "open", "c": "committed", "a": "aborted", "u": "unknown"}[kind]
    return oracle


def fetched(oracle, log):
    """`log` has at each offset the number of a record, or a dash."""
    records = [replace(oracle.writes[f"r{it}"].record, offset=n) for n, it in enumerate(log) if it != "-"]
    return Fetched(0, len(log), records)


def broken(check, *arguments, **options):
    try:
        check(*arguments, **options)
    except Violated as violated:
        return violated.violation.property + "?" * violated.may_pass
    return None


@pytest.mark.parametrize(
    ("kinds", "options", "fault", "log", "expected"),
    [
        ("ppp", {}, "", "012", None),
        ("ppp", {}, "", "0-2", "lost_write"),
        ("ppp", {}, "", "01", "lost_write?"),
        ("ppp", {}, "", "021", "lost_write"),
        ("ppp", {}, "pause", "0-2", "lost_write"),
        ("ppp", {}, "kill", "0-2", "lost_in_restart"),
        ("ppp", {"is_cluster": True}, "pause", "0-2", "lost_in_failover"),
        ("pp", {}, "", "011", "phantom_read"),
        ("ii", {}, "", "011", "duplicate"),
        ("pap", {}, "", "0-2", None),
        ("ppp", {"cleanup": "compact"}, "", "-12", None),
        ("ppp", {"cleanup": "compact"}, "", "0-2", "lost_in_compaction"),
        ("ppa", {"cleanup": "compact"}, "", "-12", "lost_in_compaction"),
        ("ppp", {"cleanup": "expire"}, "", "-12", "lost_in_retention"),
    ],
)
def test_the_log(kinds, options, fault, log, expected):
    oracle = oracle_with(kinds, **options)
    oracle.faults += [fault] * bool(fault)
    assert broken(oracle.check_log, 0, fetched(oracle, log), is_whole=True) == expected


@pytest.mark.parametrize(
    ("kinds", "log", "expected"),
    [
        ("cap", "0-2", None),
        ("cap", "012", "aborted_read"),
        ("cap", "--2", "committed_unseen"),
        ("cap", "0", "hanging_transaction?"),
        ("pop", "0", None),
        ("pop", "01", "precommitted_read"),
        ("pop", "0-2", None),
        ("uu", "01", None),
        ("uu", "--", None),
        ("uu", "0-", "committed_unseen"),
        ("uu", "-1", "aborted_read"),
    ],
)
def test_read_committed(kinds, log, expected):
    oracle = oracle_with(kinds)
    assert broken(oracle.check_committed, 0, fetched(oracle, log)) == expected


def test_a_transaction_that_readers_went_past_must_not_commit():
    oracle = oracle_with("op")
    oracle.check_committed(0, fetched(oracle, "-1"))
    assert broken(oracle.end, oracle.transactions[0], "committed") == "committed_unseen"


@pytest.mark.parametrize(
    ("state", "partition", "reported", "expected"),
    [
        ("open", 0, None, None),
        ("open", 1, None, None),  # kfake calls all partitions of the group unstable, which does no harm
        ("open", 0, 1, "unstable_offset_told"),
        ("open", 0, 2, "uncommitted_offset_told"),
        ("aborted", 0, 1, None),
        ("aborted", 0, 2, "uncommitted_offset_told"),
        ("aborted", 0, -1, "wrong_offset"),
        ("committed", 0, 2, None),
        ("committed", 0, 1, "committed_offset_untold"),
        ("committed", 0, None, "hanging_transaction?"),
        ("unknown", 0, 1, None),
        ("unknown", 0, 2, None),
    ],
)
def test_offsets_after_a_commit_of_1_and_a_transaction_with_2(state, partition, reported, expected):
    oracle = oracle_with("")
    oracle.commit(0, 1, is_certain=True)
    (transaction := oracle.begin()).offsets[0] = 2, 1
    if state != "open":
        oracle.end(transaction, state)
    assert broken(oracle.check_offset, partition, reported, is_stable=True) == expected
