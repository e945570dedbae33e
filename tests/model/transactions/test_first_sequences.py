"""With `any_first_sequence`, a leader accepts the first batches that Apache Kafka accepts, and no others."""

import pytest

from logproof.model.cluster.producer_state import MemoryProducers, ProducerStateSwitches
from logproof.model.log.records import batch
from logproof.model.log.records.header import read_header
from logproof.model.log.records.record import Record
from logproof.model.protocol import Error

pytestmark = pytest.mark.guarantees("TXN-1")


def header_of(epoch, sequence):
    producer = batch.Producer(7, epoch, sequence)
    records = [Record(0, 0, None, b"value")]
    return read_header(batch.encode(batch.Batch(0, records, producer=producer, is_transactional=True)))


@pytest.mark.parametrize(
    ("version", "attempts", "is_accepted"),
    [
        (1, [(0, 5)], True),
        (2, [(0, 5)], False),
        (2, [(0, 0)], True),
        (1, [(0, 4), (0, 5)], False),
        (1, [(0, 5), (0, 4)], True),
        (1, [(0, 4), (1, 5)], True),
    ],
)
def test_the_last_attempt_is_limited_by_the_version_and_by_earlier_attempts(version, attempts, is_accepted):
    producers = MemoryProducers(ProducerStateSwitches(any_first_sequence=True))
    headers = [header_of(epoch, sequence) for epoch, sequence in attempts]
    for header in headers:
        producers.note_attempt(header, version)
    assert producers.check(headers[-1]) is (Error.NONE if is_accepted else Error.OUT_OF_ORDER_SEQUENCE_NUMBER)


def test_an_append_ends_the_limit():
    producers = MemoryProducers(ProducerStateSwitches(any_first_sequence=True))
    producers.note_attempt(header_of(epoch=0, sequence=0), version=2)
    producers.append(header_of(epoch=0, sequence=0))
    assert producers.check(header_of(epoch=0, sequence=1)) is Error.NONE
