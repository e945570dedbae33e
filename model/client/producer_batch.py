"""A batch of a producer: it collects records, is encoded once when it is first sent, and ends with one outcome for all.

Source: org.apache.kafka.clients.producer.internals.ProducerBatch, and DefaultRecord.recordSizeUpperBound for sizes.
Left out: compression, headers of records, batches that are split because a broker finds them too large.
"""

from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Final, NamedTuple

from msgspec import Struct

from logproof.model.declarations.interface import interface
from logproof.model.log.records.batch import Batch, Producer, encode, set_producer
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.log.records.header import HEADER_BYTES, NO_PRODUCER_EPOCH, read_header
from logproof.model.log.records.record import Record
from logproof.model.protocol import NO_OFFSET, Error

__all__ = ["BatchState", "Delivery", "ProducerBatch", "SendOutcome", "size_of"]

RECORD_OVERHEAD: Final = 21
"""The most bytes that a record takes besides its key and its value."""
NO_SEQUENCE: Final = -1


class SendOutcome(Enum):
    """How a record ends. UNKNOWN means that it may have been written, or may still be."""

    ACKNOWLEDGED = auto()
    FAILED = auto()
    UNKNOWN = auto()


class Delivery(NamedTuple):
    """The outcome of some records. `tickets` are the numbers that the application gave them.

    Their offsets are consecutive from `base_offset` on, if it is known.
    """

    tickets: tuple[int, ...]
    partition: int
    outcome: SendOutcome
    base_offset: int = NO_OFFSET
    error: Error = Error.NONE


def size_of(key: bytes | None, value: bytes | None) -> int:
    """An upper bound for the size of a record in bytes."""
    return RECORD_OVERHEAD + len(key or b"") + len(value or b"")


class BatchState(Struct, frozen=True):
    """What judges see of a batch. The fields are described in `ProducerBatch`."""

    tickets: tuple[int, ...]
    """One for each record."""
    producer_epoch: int
    base_sequence: int
    order: int
    encoded: EncodedBatch | None
    failures: int
    retry_ms: int
    request: int | None
    is_doubtful: bool
    is_resequenced: bool


@interface(parts="partition created_ms")
@dataclass(slots=True, eq=False)
class ProducerBatch:
    """Records for one partition. Two batches are never equal."""

    partition: int
    created_ms: int
    limit_bytes: int
    """The memory that the batch holds. Only a single record that needs more makes it larger than batch.size."""
    records: list[Record] = field(default_factory=list)
    tickets: list[int] = field(default_factory=list)
    size_bytes: int = HEADER_BYTES
    is_closed: bool = False
    """Whether the batch takes no more records, because it is full or was sent."""
    producer_epoch: int = NO_PRODUCER_EPOCH
    base_sequence: int = NO_SEQUENCE
    order: int = 0
    """The place among all batches of the partition that ever got a sequence number."""
    encoded: EncodedBatch | None = None
    failures: int = 0
    retry_ms: int = 0
    """When the batch may be sent again."""
    request: int | None = None
    """The number of the request that is in flight."""
    is_doubtful: bool = False
    """Whether the batch may have been appended by a request that has no clear response."""
    is_resequenced: bool = False
    """Whether the batch got a new sequence number since it was last sent."""

    def state(self) -> BatchState:
        return BatchState(
            tickets=tuple(self.tickets),
            producer_epoch=self.producer_epoch,
            base_sequence=self.base_sequence,
            order=self.order,
            encoded=self.encoded,
            failures=self.failures,
            retry_ms=self.retry_ms,
            request=self.request,
            is_doubtful=self.is_doubtful,
            is_resequenced=self.is_resequenced,
        )

    @property
    def has_sequence(self) -> bool:
        return self.base_sequence != NO_SEQUENCE

    def has_room(self, size: int) -> bool:
        """Whether another record of this size fits."""
        return not self.is_closed and self.size_bytes + size <= self.limit_bytes

    def append(self, ticket: int, record: Record, size: int) -> None:
        """Add a record. The caller has checked that there is room."""
        self.records.append(record)
        self.tickets.append(ticket)
        self.size_bytes += size
        self.is_closed = self.size_bytes >= self.limit_bytes

    def copy_for(self, partition: int) -> ProducerBatch:
        """A batch of the same records and age that has never been sent."""
        copy = ProducerBatch(partition, self.created_ms, self.limit_bytes, self.records, self.tickets)
        copy.size_bytes = self.size_bytes
        copy.is_closed = True
        return copy

    def set_sequence(self, epoch: int, sequence: int) -> None:
        """Give the batch a sequence number in an epoch of its producer."""
        self.is_resequenced = self.has_sequence
        self.producer_epoch = epoch
        self.base_sequence = sequence

    def encode(self, producer_id: int, *, is_transactional: bool = False) -> EncodedBatch:
        """The batch as bytes. After the first time, only the fields of the producer are written again."""
        self.is_closed = True
        self.is_resequenced = False
        producer = Producer(producer_id, self.producer_epoch, self.base_sequence)
        if self.encoded is None:
            data = encode(Batch(0, self.records, producer=producer, is_transactional=is_transactional))
        else:
            header = self.encoded.header
            if (header.producer_epoch, header.base_sequence) == (producer.epoch, producer.base_sequence):
                return self.encoded
            data = set_producer(self.encoded.data, producer)
        self.encoded = EncodedBatch(read_header(data), data)
        return self.encoded

    def end(self, outcome: SendOutcome, error: Error = Error.NONE, base_offset: int = NO_OFFSET) -> Delivery:
        """The outcome for all of its records."""
        return Delivery(tuple(self.tickets), self.partition, outcome, base_offset, error)
