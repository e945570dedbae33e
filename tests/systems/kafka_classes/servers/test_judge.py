"""The judge of whole servers, on short runs that are written by hand. This needs no Java."""

import pytest

from logproof.checkers.results.excuses import collect_excuses
from logproof.systems.kafka_classes.clients.record import Event
from logproof.systems.kafka_classes.servers.files import PartitionState
from logproof.systems.kafka_classes.servers.judge import judge
from logproof.systems.kafka_classes.servers.known_faults import explain
from logproof.systems.kafka_classes.servers.record import ServersRecord, Stored
from logproof.systems.kafka_classes.servers.script import Program, Script
from logproof.systems.kafka_classes.servers.story import tell
from tests.systems.kafka_classes.clients.test_checks import wrong_and_right

PROGRAMS = Program("p0", "producer"), Program("p1", "transactions"), Program("p2", "reader"), Program("p3", "updates")
LOST = "leaders_have_acknowledged_records"
ACKNOWLEDGED = "p0 opens; p0 sends p0.0 a-0; p0 acknowledged p0.0 0"
COMMITTED = "p1 opens; p1 begins; p1 sends p1.0 a-0; p1 acknowledged p1.0 0; p1 commits; p1 committed"
LEADS = "n1 output Leader a-0 starts at leader epoch"


def record_of(lines, log_start=0):
    """Each line takes a second. `state LEADER REPLICAS ISR ELR` is a change of a-0, with a digit for each broker."""
    topics = dict.fromkeys(("a", "b", "out"), ((1, 2, 3),))
    record = ServersRecord(Script(topics=topics, programs=PROGRAMS, transaction_version=1), (4, 4), [], [])
    record.stored = {"a-0": [Stored(7, "key-0", "update-1")]}
    record.log_starts = {"a-0": log_start}
    record.has_final_logs = True
    for second, line in enumerate(filter(str.strip, f"p0 starts; p1 starts; p2 assigned -1 a-0; {lines}".split(";"))):
        process, kind, *words = (word.replace("~", " ") for word in line.split())
        if process == "state":
            replicas, isr, elr = (tuple(map(int, word.strip("-"))) for word in words)
            record.changes.append(PartitionState("a-0", 1000 * second, int(kind), replicas, isr, elr=elr))
        else:
            record.events.append(Event(second, process, kind, [" ".join(words)] if kind == "output" else words))
    judge(record)
    return record


def findings(lines, log_start=0):
    return {symptom.violation.property: symptom.finding for symptom in explain(record_of(lines, log_start))}


@pytest.mark.parametrize(
    ("lines", "log_start", "name"),
    [
        ("n1 fault: stop; [n1 starts|]; n1 exit 1", 0, "no_server_exits"),
        ("[n2|n1] fault: fail~disk; n1 uncaught IOException", 0, "no_thread_dies"),
        ("n1 output logs [error|info] fetcher: Error due to", 0, "no_thread_dies"),
        ("p3 updated a-0 [8 key-0 null|7 key-0 update-1]", 0, "keys_keep_their_last_values"),
        ("p3 updated a-0 6 [key-1|key-0] update-0", 0, "keys_keep_their_last_values"),
        ("operator delete~records a-0=[1|2]", 2, "only_deleted_records_are_gone"),
        (f"{ACKNOWLEDGED}; [|p2 gets a-0 0 p0.0]; operator delete~records a-0=1", 1, LOST),
    ],
)
def test_a_run_violates_a_property_and_its_twin_does_not(lines, log_start, name):
    assert [findings(twin, log_start) for twin in wrong_and_right(lines)] == [{name: None}, {}]


@pytest.mark.parametrize(
    ("finding", "lines"),
    [
        ("skipped-marker", f"{COMMITTED}; n1 output Couldn't find leader endpoint for partitions Set([a-0|a-1])"),
        ("delayed-marker", f"state 1 123 123 -; n3 abandoned WriteTxnMarkers to [n1|n2]; {COMMITTED}"),
        ("returning-leader", f"{LEADS}; state 2 123 123 -; [|n1 starts]; {LEADS}; {ACKNOWLEDGED}"),
        ("removed-replica", f"{ACKNOWLEDGED}; state 1 [12|13] 1 3; state 1 13 1 3; state 3 13 3 1"),
        (
            "deleted-divergence",
            f"state 1 123 123 -; state 2 123 [23|123] -; operator delete~records a-0=1; {ACKNOWLEDGED}",
        ),
        (
            "forgotten-expansion",
            (
                "state 1 123 12 -; n1 request AlterPartition to n7; n1 output Skipped the become-leader for a-0; "
                f"{ACKNOWLEDGED}; state 1 123 123 -; state 3 123 123 -; n3 output Leader a-0 from offset [0|1]"
            ),
        ),
    ],
)
def test_a_finding_explains_a_violation_only_with_its_cause(finding, lines):
    assert [list(findings(twin).values()) for twin in wrong_and_right(lines)] == [[finding], [None]]


@pytest.mark.parametrize(
    ("assumption", "lines"),
    [
        ("another_replica_survives", f"{ACKNOWLEDGED}; state 1 123 [12|1] -; n1 fault: cut~power"),
        ("old_transactions_end_in_time", f"p1 abandoned [Produce|EndTxn] to n1; {COMMITTED}"),
    ],
)
def test_an_excused_violation_is_counted(assumption, lines):
    for twin, is_excused in zip(wrong_and_right(lines), (False, True), strict=True):
        with collect_excuses() as excused:
            assert (not findings(twin), excused[assumption]) == (is_excused, is_excused)


def test_a_story_has_the_record_the_faults_and_the_lines_of_its_partition():
    record = record_of(f"{ACKNOWLEDGED}; n1 fault: kill; {LEADS}; {LEADS.replace('a-0', 'b-0')}; state 2 123 23 -")
    _, *steps, _ = tell(record, *record.symptoms)
    assert [step.partition(" s  ")[2] for step in steps] == [
        "p0 sends p0.0 a-0",
        "p0 acknowledged p0.0 0",
        "n1 fault: kill",
        "n1 Leader a-0 starts at leader epoch",
        "controller: a-0 has leader 2, replicas [1, 2, 3], ISR [2, 3]",
    ]
