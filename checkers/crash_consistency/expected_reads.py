"""What readers must get from a log, worked out from its plain model. Each function raises Mismatch.

Source: LOG-5 and TXN-3 of `specs.guarantees`; KIP-98, KIP-279.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import partial

from logproof.checkers.crash_consistency.expected_log import aborted_transactions
from logproof.checkers.crash_consistency.failing_log import FailingLog, Mismatch, require_equal, require_refusal
from logproof.checkers.crash_consistency.recovered_log import contents, readable_aborted_transactions
from logproof.model.log.indexes.time_index import TimestampOffset
from logproof.model.log.partition_log import Isolation, OffsetOutOfRange
from logproof.model.log.records.batch import peek_header, records


def transactions(batches: Iterable[bytes]) -> Iterator[tuple[int, int | None]]:
    """The first offset of each transaction, and the offset of its marker, if there is one."""
    open_since = dict[int, int]()
    for header in map(peek_header, batches):
        if header.is_control and header.producer_id in open_since:
            yield open_since.pop(header.producer_id), header.last_offset
        elif header.is_transactional and not header.is_control:
            open_since.setdefault(header.producer_id, header.base_offset)
    yield from ((start, None) for start in open_since.values())


def compare_offsets(subject: FailingLog) -> None:
    """The high watermark, and the start of the first transaction that is open or not replicated.

    As in Apache Kafka, a log that is opened need not know which of its markers are not replicated yet.
    """
    high_watermark = subject.writer.high_watermark
    first = high_watermark
    first_known = high_watermark
    require_equal("the high watermark", subject.log.high_watermark, high_watermark)
    for start, end in transactions(subject.expected.appended_batches):
        if end is None or end >= high_watermark:
            first = min(first, start)
        if end is None or end >= max(high_watermark, subject.writer.opened_at):
            first_known = min(first_known, start)
    low = max(first, subject.expected.start)
    high = max(first_known, subject.expected.start)
    if not low <= subject.log.last_stable_offset <= high:
        require_equal("the last stable offset", subject.log.last_stable_offset, high)


def generate_isolation(subject: FailingLog) -> tuple[Isolation, int]:
    """An isolation level, and where its readers stop."""
    ends = {
        Isolation.LOG_END: subject.expected.end,
        Isolation.HIGH_WATERMARK: subject.writer.high_watermark,
        Isolation.TRANSACTIONS_COMMITTED: subject.log.last_stable_offset,
    }
    return subject.choices.pick(tuple(ends.items()), "isolation")


def read_by_offset(subject: FailingLog) -> None:
    """Read from every offset, as many bytes as some batches have, or one less."""
    log = subject.log
    expected = subject.expected
    for offset in (expected.start - 1, expected.end + 1):
        require_refusal(f"a read at offset {offset}", OffsetOutOfRange, partial(log.read, offset, bytes_max=1))
    isolation, end = generate_isolation(subject)
    count = subject.choices.between(1, 4, "batches")
    spare = subject.choices.between(-1, 0, "spare bytes")
    headers = [peek_header(data) for data in expected.batches]
    for offset in range(expected.start, expected.end + 1):
        due = [
            data for data, header in zip(expected.batches, headers, strict=True) if offset <= header.last_offset < end
        ]
        bytes_max = max(1, sum(map(len, due[:count])) + spare)
        fitting = len(due[:count]) + spare  # with one byte less, one batch less fits
        actual = log.read(offset, bytes_max, isolation)
        wanted = due[: max(fitting, 1)]  # the first batch is returned even if it is too large
        if actual != wanted:
            actual_bases = [peek_header(data).base_offset for data in actual]
            wanted_bases = [peek_header(data).base_offset for data in wanted]
            raise Mismatch(f"a read of {bytes_max} bytes at offset {offset} returns {actual_bases}, not {wanted_bases}")


def read_by_time(subject: FailingLog) -> None:
    """Look up the time of every record, and the ms after it."""
    isolation, end = generate_isolation(subject)
    stored = [
        record
        for data in subject.expected.batches
        for record in records(data)
        if record.offset >= subject.expected.start
    ]
    for time in sorted({record.timestamp + later for record in stored for later in (0, 1)}):
        first = next(
            (TimestampOffset(record.timestamp, record.offset) for record in stored if record.timestamp >= time), None
        )
        expected = first if first is not None and first.offset < end else None
        require_equal(f"the first record from time {time} on", subject.log.offset_for_time(time, isolation), expected)


def read_epochs(subject: FailingLog) -> None:
    """Query where each leader epoch ends, and which one each offset has.

    The starts of epochs are compared elsewhere.
    """
    log = subject.log
    end = subject.expected.end
    starts = {entry.epoch: entry.start_offset for entry in log.epochs.entries}
    for epoch in range(-1, subject.writer.epoch + 2):
        floor = max((known for known in starts if known <= epoch), default=epoch)
        expected = floor, min((start for known, start in starts.items() if known > epoch), default=end)
        actual = log.end_offset_for_epoch(epoch)
        is_known = 0 <= epoch <= max(starts, default=-1)
        found = None if actual is None else (actual.epoch, actual.end_offset)
        require_equal(f"the end of epoch {epoch}", found, expected if is_known else None)
    for offset in range(end + 1):
        latest = max((known for known, start in starts.items() if start <= offset), default=None)
        require_equal(f"the epoch of offset {offset}", log.epochs.epoch_of(offset), latest)


def read_aborted_transactions(subject: FailingLog) -> None:
    """Query the aborted transactions of a range.

    Each that has a record left in it must be named, and none that is not aborted.
    """
    actual = contents(subject.log)
    stable = subject.log.last_stable_offset
    start = subject.expected.start
    aborted = aborted_transactions(subject.expected.appended_batches)
    offset_ranges = ((offset, end) for offset in range(start, stable) for end in (offset + 1, stable))
    for low, high in offset_ranges:
        reported = {(entry.producer_id, entry.last_offset) for entry in subject.log.aborted_transactions(low, high)}
        for producer, first, last in readable_aborted_transactions(aborted, actual):
            if first < high and last >= low and (producer, last) not in reported:
                raise Mismatch(f"the transaction from {first} to {last} is not named as aborted in {low} to {high}")
        overlapping = {(producer, last) for producer, first, last in aborted if first < high and last >= low}
        if unexpected := reported - overlapping:
            _, marker_offset = min(unexpected)
            raise Mismatch(f"the transaction that ends at {marker_offset} is named as aborted in {low} to {high}")
