"""Notices a retry that comes after retention or compaction has removed its batch.

A replica learns the sequence numbers of a producer only from the batches that it copies. If it copies a log that has
lost a batch, and then leads, it takes the retry of that batch for a new one, or for one that is out of order. Either
way, the records are written again.

Source: ProducerAppendInfo.checkSequence and TransactionManager.canRetry of Apache Kafka.
"""

from collections import defaultdict, deque
from functools import partial
from typing import Final

from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.violation import Place
from logproof.model.cluster.replica import Replica
from logproof.model.log.records.batch import BatchHeader, CorruptBatch, read_header
from logproof.specs.catalogue.assumptions import RETRIES_PRECEDE_CLEANING

IN_FLIGHT_MAX: Final = 5
"""A producer no longer waits for a batch that so many others have followed."""


class LateRetries:
    """It gets the batches of the partitions that may lose records."""

    def __init__(self) -> None:
        self.partitions = set[int]()
        """The partitions whose leader has got the retry of a removed batch."""
        self._latest = defaultdict[tuple[int, int], deque[BatchHeader]](partial(deque, maxlen=IN_FLIGHT_MAX))
        """The last committed batches, by partition and producer id."""

    def note_commit(self, partition: int, header: BatchHeader) -> None:
        if header.producer_id >= 0 and not header.is_transactional:
            self._latest[partition, header.producer_id].append(header)

    def note_request(self, leader: Replica, batch: bytes) -> None:
        """A leader is asked to append a batch."""
        try:
            sent = read_header(batch)
        except CorruptBatch:
            return
        for first in self._latest.get((leader.partition, sent.producer_id), ()):
            is_retry = (first.producer_epoch, first.base_sequence) == (sent.producer_epoch, sent.base_sequence)
            if is_retry and has_no_trace_of(leader, first):
                self.partitions.add(leader.partition)


def duplicates_unchecked_in(place: Place) -> NotExamined:
    """What the verdict says about a partition whose leader has got the retry of a removed batch."""
    return NotExamined(
        f"that {place} has each record once",
        "a batch was retried after retention or compaction had removed it",
        f"the guarantees assume {RETRIES_PRECEDE_CLEANING.name}",
        hides="duplicates in that partition, and the order of its records",
    )


def has_no_trace_of(leader: Replica, committed: BatchHeader) -> bool:
    """Whether the leader does not remember a batch, and its log goes on after the place where the batch is missing."""
    offset = committed.base_offset
    entry = leader.producers.states.state().entries.get(committed.producer_id)
    if entry and (entry.epoch > committed.producer_epoch or any(one.first_offset == offset for one in entry.batches)):
        return False
    is_stored = any(batch.header.base_offset == offset for batch in leader.log.all_batches())
    return offset < leader.log.state().end_offset and not is_stored
