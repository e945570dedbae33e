"""A finding names only the offsets and transactions that its cause has hit, and a story has their markers."""

import pytest

from logproof.model.log.records.batch import Batch, Producer, encode
from logproof.model.log.records.control import ControlType, EndTransaction, encode_control
from logproof.model.log.records.record import Record
from logproof.systems.apache_kafka.scenarios.layout import ScenarioProgram
from logproof.systems.apache_kafka.servers.markers import Marker, markers_in
from logproof.systems.apache_kafka.servers.record import Stored
from logproof.systems.apache_kafka.servers.recovery import STABLE, WRITE
from logproof.systems.apache_kafka.servers.script import Program
from logproof.systems.apache_kafka.servers.story import tell
from logproof.systems.apache_kafka.servers.transaction_faults import aborted_last_offsets
from logproof.systems.jvm.world import EPOCH_MS
from tests.systems.apache_kafka.clients.test_checks import wrong_and_right
from tests.systems.apache_kafka.servers.test_judge import COMMITTED, LOST, PROGRAMS, SKIPPED, causes, record_of


def leads(host, epoch, end, high_watermark, partition="a-0"):
    start = f"starts at leader epoch {epoch} from offset {end} with high watermark {high_watermark}"
    return f"{host} output Leader {partition} {start}"


def lost_at(offset, value="p0.0"):
    return f"p0 sends {value} a-0; p0 acknowledged {value} {offset}"


def loaded(name="p1", high_watermark=3, sender="n1", next_end=3):
    states = "__transaction_state-0"
    sends = f"{sender} output Sending txn markers for result=ABORT, transactionalId={name}, producerId=0"
    return f"{leads('n1', 2, 4, high_watermark, states)}; {sends}; {leads('n2', 3, next_end, 3, states)}"


RETURNS = f"{leads('n1', 0, 0, 0)}; state 2 123 123 -; {leads('n1', 2, 6, 4)}"
SUCCEEDS = leads("n3", 3, 4, 4)
ELECTED_FROM_ELR = f"state 1 12 1 3; state 3 13 3 1; {SUCCEEDS}"
DIVERGES = f"state 1 123 123 -; state 3 123 23 -; {SUCCEEDS}; operator delete~records a-0=6"
FORGETS = "state 1 123 12 -; n1 request AlterPartition to n7; n1 output Skipped the become-leader for a-0"
NEXT_TRANSACTION = "p1 begins; p1 sends p1.1 b-0; p1 acknowledged p1.1 0; p1 aborted"
LATE_MARKER = "state 1 123 123 -; n3 abandoned WriteTxnMarkers to n1"


def findings_of(record):
    return {finding for _, finding in causes(record)}


@pytest.mark.parametrize(
    ("finding", "lines"),
    [
        ("returning-leader", f"{RETURNS}; {lost_at('[4|3]')}; {SUCCEEDS}"),
        ("returning-leader", f"{RETURNS}; {lost_at('[5|6]')}; {SUCCEEDS}"),
        ("returning-leader", f"{RETURNS}; {lost_at(5)}; [{SUCCEEDS}|]"),
        ("removed-replica", f"{lost_at('[4|3]')}; {ELECTED_FROM_ELR}"),
        ("deleted-divergence", f"{lost_at('[4|3]')}; {DIVERGES}"),
        ("deleted-divergence", f"{lost_at('[5|6]')}; {DIVERGES}"),
        ("skipped-marker", f"{COMMITTED}; {SKIPPED.replace('p1', '[p1|p4]')}"),
        ("skipped-marker", f"[{COMMITTED}; {SKIPPED}|{SKIPPED}; {COMMITTED}]"),
        ("skipped-marker", f"{COMMITTED}; [|{NEXT_TRANSACTION}]; {SKIPPED}"),
        ("delayed-marker", f"{COMMITTED}; [|{NEXT_TRANSACTION}]; {LATE_MARKER}"),
        ("uncommitted-decision", f"{COMMITTED}; {loaded(name='[p1|p4]')}"),
        ("uncommitted-decision", f"{COMMITTED}; {loaded(high_watermark='[3|4]')}"),
        ("uncommitted-decision", f"{COMMITTED}; {loaded(sender='[n1|n3]')}"),
        ("uncommitted-decision", f"{COMMITTED}; {loaded(next_end='[3|4]')}"),
        ("uncommitted-decision", f"{COMMITTED}; [|{NEXT_TRANSACTION}]; {loaded()}"),
    ],
)
def test_a_cause_explains_no_other_offset_or_transaction(finding, lines):
    assert [findings_of(record_of(f"p0 opens; {twin}")) for twin in wrong_and_right(lines)] == [{finding}, {None}]


@pytest.mark.parametrize(
    ("finding", "lines"),
    [
        ("returning-leader", f"{RETURNS}; {lost_at(4)}; {SUCCEEDS}"),
        ("removed-replica", f"{lost_at(4)}; {ELECTED_FROM_ELR}"),
        ("forgotten-expansion", f"{FORGETS}; {lost_at(4)}; state 1 123 123 -; state 3 123 123 -; {SUCCEEDS}"),
    ],
)
def test_a_finding_hides_no_later_loss_in_its_partition(finding, lines):
    later = f"p0 sends p0.1 a-0; p0 acknowledged p0.1 4; {lost_at(5, 'p0.2')}"
    record = record_of(f"p0 opens; {lines}; {later}", stored={"a-0": [Stored(4, "", "p0.1")]})
    assert causes(record) == {(LOST, finding), (LOST, None)}


@pytest.mark.parametrize(("offset", "finding"), [(0, "skipped-marker"), (2, None)])
def test_a_hanging_transaction_is_known_by_its_offset(offset, finding):
    record = record_of(
        f"{COMMITTED}; {SKIPPED}; p1 begins; p1 sends p1.1 a-0; p1 acknowledged p1.1 2", stored={"b-0": []}
    )
    record.require(STABLE, holds=False, found=f"consumers can't pass offset {offset} of a-0, which ends at 3")
    assert findings_of(record) == {finding}


@pytest.mark.parametrize(("name", "finding"), [("p1", "uncommitted-decision"), ("p4", None)])
def test_a_decision_blocks_only_its_own_producer(name, finding):
    record = record_of(loaded(name))
    record.require(WRITE, holds=False, found="no write succeeds for p1")
    assert findings_of(record) == {finding}


def batch_of(offset, producer, marker=None):
    key, value = (None, b"") if marker is None else encode_control(EndTransaction(marker, coordinator_epoch=2))
    records = [Record(offset=offset, timestamp=EPOCH_MS + 100_000, key=key, value=value)]
    sender = Producer(producer, 0, 0 if marker is None else -1)
    return encode(Batch(offset, records, producer=sender, is_transactional=True, is_control=marker is not None))


def test_a_story_has_the_loaded_decision_and_the_marker_that_ends_the_harmed_record():
    record = record_of(f"{COMMITTED}; {loaded()}; {loaded('p4')}; {NEXT_TRANSACTION}")
    batches = batch_of(0, 7), batch_of(1, 8), batch_of(2, 8, ControlType.COMMIT), batch_of(3, 7, ControlType.ABORT)
    record.markers = list(markers_in("a-0", batches))
    assert [step.partition(" s  ")[2] for step in tell(record, *record.symptoms) if "marker" in step] == [
        "n1 loads the decision ABORT for p1, and sends its markers",
        "a-0 stores the marker ABORT of coordinator epoch 2 at offset 3, for the offsets [0]",
    ]


@pytest.mark.parametrize(
    ("steps", "transactional_id", "version", "finding"),
    [
        ("p1 begins; p4 request InitProducerId to n1", "p1", 2, "fatal-late-commit"),
        ("p1 begins; p4 request InitProducerId to n1", "p4", 2, None),
        ("p1 begins; p4 request InitProducerId to n1", "p1", 1, None),
        ("p4 request InitProducerId to n1; p1 begins", "p1", 2, None),
        ("p1 begins; p1 request InitProducerId to n1", "p1", 2, None),
    ],
)
def test_only_a_takeover_of_the_open_transaction_explains_its_fatal_commit(steps, transactional_id, version, finding):
    successor = ScenarioProgram("p4", "transactions", {"transactional.id": transactional_id})
    refusal = "n1 output TransactionalId: p1's state is COMPLETE_ABORT, but"
    lines = f"p1 opens; {steps}; p1 commits; {refusal}; p1 error commitTransaction InvalidTxnStateException:"
    assert findings_of(record_of(lines, programs=(*PROGRAMS, successor), transaction_version=version)) == {finding}


@pytest.mark.parametrize(
    ("edit", "marker_fields", "count"),
    [
        (("", ""), {}, 1),
        (("to n1", "to n2"), {}, 0),
        (("p4 committed", "p4 aborted"), {}, 0),
        (("p4 committed", "p4 committed; p4 begins"), {}, 0),
        (("", ""), {"seconds": 5.5}, 0),
        (("", ""), {"result": "COMMIT"}, 0),
        (("", ""), {"ended_offsets": ()}, 0),
    ],
)
def test_a_delayed_marker_keeps_a_group_behind_only_if_it_aborts_the_last_offsets(edit, marker_fields, count):
    lines = "p4 opens; offsets 1 123 123 -; n3 abandoned WriteTxnMarkers to n1; p4 begins; p4 commits; p4 committed"
    record = record_of(lines.replace(*edit), programs=(*PROGRAMS, Program("p4", "pipeline")), stored={"out-0": []})
    record.markers = [Marker("__consumer_offsets-0", 1, 6.5, "ABORT", 0, (0,))._replace(**marker_fields)]
    assert len(list(aborted_last_offsets(record))) == count
