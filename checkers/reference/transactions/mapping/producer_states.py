"""What a producer does, as a journal of steps and writes in the state of `specs.transactions.producer`."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sized
from functools import cache
from typing import Final

from logproof.checkers.oracle.oracle import Array, Oracle
from logproof.checkers.oracle.spec_checker import Journal
from logproof.model.client.producer import Producer, ProducerObserver
from logproof.model.client.producer_batch import ProducerBatch, SendOutcome
from logproof.model.declarations.hooks import listener
from logproof.model.protocol import Error
from logproof.specs.language import NONE
from logproof.specs.transactions import producer as spec

PARTITIONS: Final = 24
"""How many partitions a producer may write to."""
ERRORS: Final = {
    Error.OUT_OF_ORDER_SEQUENCE_NUMBER: spec.OUT_OF_ORDER,
    Error.NOT_ENOUGH_REPLICAS: spec.NOT_WRITTEN,
    Error.INVALID_PRODUCER_EPOCH: spec.NOT_WRITTEN,
    Error.MESSAGE_TOO_LARGE: spec.NOT_WRITTEN,
}
"""After all other errors, a batch may be in the log."""
BATCH_FIELDS: Final = 5
EPOCH_COLUMN: Final = 0
UNUSED_PARTITION: Final = 0, 0, NONE, NONE, 0, 0, *(0,) * (BATCH_FIELDS * spec.IN_FLIGHT)
"""The values of a partition to which nothing was sent, in the order of `ProducerStates.part`."""


@cache
def producer_oracle() -> Oracle:
    """The spec, which all producers share."""
    return Oracle(spec.SPEC, {"partitions": PARTITIONS})


class ProducerStates(ProducerObserver, Journal):
    """Writes the journal of a producer, and of those that take its place."""

    def __init__(self, producer: Producer, events: Sized = ()) -> None:
        """Observe a producer that has sent nothing."""
        Journal.__init__(self, producer_oracle(), events)
        self.producer = producer
        producer.observer = self
        self.columns = [self.oracle.column_of["partitions", partition, "epoch"] for partition in range(PARTITIONS)]
        self.numbers: dict[int, int] = {}
        """The number that each partition has in the spec."""
        self.in_flight = defaultdict[int, list[ProducerBatch]](list)
        """The batches of each partition that were unfinished after the last step."""

    def part(self, partition: int) -> list[int]:
        """The write for a partition: its first column, the number of values, and the values.

        A batch's sequence number is read from its encoded header, since that is what the broker gets.
        """
        sequences = self.producer.sequences[partition]
        batches = list[int]()
        unfinished = sequences.unfinished[: spec.IN_FLIGHT]
        self.in_flight[partition] = unfinished
        for batch in unfinished:
            numbered = batch if batch.is_resequenced or batch.encoded is None else batch.encoded.header
            sequence = numbered.base_sequence if numbered.producer_epoch == sequences.epoch else NONE
            batches += sequence, len(batch.records), batch.request is not None, batch.is_doubtful, batch.is_resequenced
        unresolved = NONE if sequences.unresolved_sequence is None else sequences.unresolved_sequence
        unused_batches = [0] * (BATCH_FIELDS * (spec.IN_FLIGHT - len(unfinished)))
        values = [
            sequences.epoch,
            sequences.next_sequence,
            sequences.last_acked_sequence,
            unresolved,
            partition in self.producer.restarting,
            len(sequences.unfinished),
            *batches,
            *unused_batches,
        ]
        return [self.columns[self.numbers[partition]], len(values), *values]

    def write(self, action: str, arguments: tuple[int, ...], partitions: Iterable[int], *others: list[int]) -> None:
        """Append a step that changes some partitions and other parts, and maybe the epoch."""
        epoch = [max(self.producer.epoch, 0)]
        parts = [[EPOCH_COLUMN, len(epoch), *epoch], *map(self.part, partitions), *others]
        step = [self.oracle.numbers[action], *arguments, len(parts)]
        for part in parts:
            step += part
        self.add(step)

    def write_batch(self, action: str, batch: ProducerBatch, *arguments: int) -> None:
        """Append a step of a batch that has a sequence number."""
        in_flight = self.in_flight[batch.partition]
        index = in_flight.index(batch) if batch in in_flight else spec.IN_FLIGHT - 1
        self.write(action, (self.numbers[batch.partition], index, *arguments), (batch.partition,))

    @listener
    def reopen(self, producer: Producer) -> None:
        """Another producer takes the place."""
        self.write("reopen", (), (), *self.follow(producer))

    @listener
    def take_epoch(self, producer: Producer) -> None:
        """A transactional producer has another sender of records."""
        given = producer.producer_id, producer.epoch
        given_part = [self.oracle.column_of["given_id",], len(given), *given]
        self.write("take_epoch", given, (), given_part, *self.follow(producer))

    def follow(self, producer: Producer) -> list[list[int]]:
        """Go on with a producer that has sent nothing. Returns the parts that say so."""
        self.producer = producer
        used = self.columns[: len(self.numbers)]
        self.numbers.clear()
        self.in_flight.clear()
        return [[column, len(UNUSED_PARTITION), *UNUSED_PARTITION] for column in used]

    @listener
    def send(self, batch: ProducerBatch) -> None:
        """A batch is sent, for the first time or again."""
        is_first = batch.partition not in self.numbers
        first = self.producer.settings.first_sequence
        if batch in self.in_flight[batch.partition]:
            self.write_batch("send_again", batch)
        elif (number := self.numbers.setdefault(batch.partition, len(self.numbers))) < PARTITIONS:
            if is_first and first != 0 and self.producer.epoch == 0:
                sequences = first, first - 1  # the next one and the last acknowledged one, which follow the epoch
                self.write("skip_to", (number, first), (), [self.columns[number] + 1, len(sequences), *sequences])
            self.write("send", (number, len(batch.records)), (batch.partition,))
        else:
            self.stopped = "a producer writes to more partitions than its spec"
            self.producer.observer = ProducerObserver()

    @listener
    def acknowledge(self, batch: ProducerBatch) -> None:
        """A batch is written."""
        self.write_batch("acknowledge", batch)

    @listener
    def retry(self, batch: ProducerBatch, error: Error) -> None:
        """A batch waits to be sent again."""
        self.write_batch("retry", batch, ERRORS.get(error, spec.UNCLEAR))

    @listener
    def give_up(self, batch: ProducerBatch, error: Error) -> None:
        """A batch has ended without success."""
        if batch in self.in_flight[batch.partition]:
            deliveries = self.producer.deliveries  # a faulty producer may have told its application nothing
            has_failed = deliveries[-1].outcome is SendOutcome.FAILED if deliveries else not batch.is_doubtful
            self.write_batch("give_up", batch, ERRORS.get(error, spec.UNCLEAR), has_failed)

    @listener
    def resolve(self) -> None:
        """The producer has dealt with its gaps."""
        self.write("resolve", (), self.numbers)

    def full_row(self, reported: Array) -> Array:
        """The state, read again."""
        row = reported.copy()
        for column, count, *values in map(self.part, self.numbers):
            row[column : column + count] = values
        return row
