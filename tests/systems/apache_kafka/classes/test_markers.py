"""A finding explains the wrong outcome of a record only if its cause has struck the transaction of that record."""

import pytest
from msgspec.structs import replace

from logproof.systems.apache_kafka.classes.brokers.markers import MARKER_REQUEST, MarkerFaults
from logproof.systems.apache_kafka.classes.brokers.producers import TransactionalProducer
from logproof.systems.apache_kafka.classes.brokers.runs import explain_outcomes
from logproof.systems.apache_kafka.classes.brokers.state import Entry, Message, Replica, Response, State

PRODUCER_ID = 7


def entry(value, producer_epoch=0, coordinator_epoch=0):
    return Entry(value, 0, PRODUCER_ID, producer_epoch, coordinator_epoch)


class Run:
    """The states of a run with one replica."""

    def __init__(self):
        self.markers = MarkerFaults()
        self.log = ()
        self.state = State(
            {}, (Replica(leads=True, high_watermark=0, log=()),), messages=(), responses=(), metadata_offset=0
        )

    def event(self, *entries, delivered_id=None, skips_marker=False, **changes):
        self.log += entries
        before = self.state
        leader = Replica(leads=True, high_watermark=0, log=self.log)
        self.state = replace(before, replicas=(leader,), skips_marker=skips_marker, **changes)
        self.markers.follow(before, self.state, delivered_id)

    def send_marker(self, *, is_awaited=False):
        self.event(messages=(Message(1, MARKER_REQUEST, 0, 0, is_awaited),))

    def explain(self, version, committed, aborted_offsets):
        producer = TransactionalProducer(version, choices=None)
        producer.committed = committed
        producer.may_be_visible = set(committed)
        aborted = tuple((PRODUCER_ID, offset) for offset in aborted_offsets)
        fetched = Response(0, "NONE", offset=len(self.log), aborted=aborted)
        return explain_outcomes(producer, self.log, fetched, self.markers)


@pytest.mark.parametrize(
    ("version", "is_awaited", "retry", "record", "finding"),
    [
        (1, False, entry("ABORT"), entry("r2"), "delayed-marker"),
        (2, False, entry("ABORT"), entry("r2"), None),
        (1, True, entry("ABORT"), entry("r2"), None),
        (1, False, entry("ABORT", coordinator_epoch=1), entry("r2"), None),
        (1, False, entry("ABORT"), entry("r2", producer_epoch=1), None),
    ],
)
def test_a_late_marker_is_known_only_if_no_epoch_can_tell_it(version, is_awaited, retry, record, finding):
    run = Run()
    run.event(entry("r1"))
    run.send_marker(is_awaited=is_awaited)
    run.event(retry, record)
    run.event(entry("ABORT"), delivered_id=1)
    assert run.explain(version, committed=["r2"], aborted_offsets=[0, 2]) == finding


def test_the_late_marker_of_a_records_own_transaction_explains_nothing():
    run = Run()
    run.event(entry("r1"))
    run.send_marker()
    run.event(entry("ABORT"), delivered_id=1)
    assert run.explain(1, committed=["r1"], aborted_offsets=[0]) is None


@pytest.mark.parametrize(
    ("committed", "finding"), [(["r1"], "skipped-marker"), (["r1", "r2"], None), (["r2"], None), (["r1", "r9"], None)]
)
def test_a_skipped_marker_hides_no_other_wrong_outcome(committed, finding):
    run = Run()
    run.event(entry("r1"))
    run.event(skips_marker=True)
    run.event(entry("r2"), entry("ABORT"))
    assert run.explain(2, committed, aborted_offsets=[0]) == finding


def test_a_skip_explains_no_record_that_had_its_marker_already():
    run = Run()
    run.event(entry("r1"), entry("ABORT"))
    run.event(skips_marker=True)
    assert run.explain(2, committed=["r1"], aborted_offsets=[0]) is None
