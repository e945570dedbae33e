"""The reference log as evidence: crashes, indexes, compaction, the start of the log, the format, and entropy."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import google_crc32c
import numpy as np

from logproof.checkers.reference.log.crash_consistency.batches import CRC_AT, CRC_BYTES, accepted_flip, wrong_round_trip
from logproof.checkers.reference.log.crash_consistency.crash_points import (
    LARGE_SECTORS,
    SMALL_SECTORS,
    CrashBounds,
    crash_points,
)
from logproof.checkers.reference.log.crash_consistency.indexes import check_indexes
from logproof.checkers.reference.log.crash_consistency.io_errors import DiskFault, ErrorBounds, error_points
from logproof.checkers.reference.log.crash_consistency.log_start import wrong_log_start
from logproof.checkers.reference.log.crash_consistency.misdirected_writes import BATCH_BYTES, misdirected_writes
from logproof.checkers.reference.log.crash_consistency.operations import CONFIG, Operation
from logproof.checkers.reference.log.crash_consistency.plain_batches import compare_readers
from logproof.checkers.reference.log.crash_consistency.random_damage import wrong_recovery
from logproof.checkers.reference.log.fuzzers.in_step.compaction import wrong_cleaning, wrong_cleaning_of_transactions
from logproof.checkers.results.violation import Property
from logproof.checkers.search.property_tests import SeededRun, SeededTest
from logproof.checkers.verify.check import GuaranteeCheck
from logproof.checkers.verify.property_tests import PropertyTestResult, property_test_checks, tries
from logproof.checkers.verify.seeded_tests import seeded_checks
from logproof.model.log.config import LogConfig, LogSwitches
from logproof.model.log.partition_log import PartitionLog
from logproof.model.log.records.batch import Batch, decode
from logproof.model.log.records.record import Record
from logproof.model.theory.entropy import refutations

SUBJECT = "reference_log"
APPEND = Operation.APPEND
ROLL = Operation.ROLL
DELETE_ALL = Operation.DELETE_ALL
RETENTION = Operation.RETENTION
CRASHES = (
    # all operations
    CrashBounds(2, medium=LARGE_SECTORS),
    # a flush of records in a new segment
    CrashBounds(4, (APPEND, ROLL, Operation.FLUSH), LARGE_SECTORS),
    # compaction and truncation of a part
    CrashBounds(3, (APPEND, ROLL, Operation.TRUNCATE, Operation.COMPACT), LARGE_SECTORS),
    # retention: by size, of the whole log, and of several segments
    CrashBounds(2, (RETENTION, Operation.RESTART), LARGE_SECTORS, prepared=(APPEND, ROLL, APPEND, APPEND)),
    CrashBounds(2, (RETENTION, Operation.RESTART), LARGE_SECTORS, prepared=(APPEND, ROLL, DELETE_ALL)),
    CrashBounds(1, (RETENTION,), LARGE_SECTORS, prepared=(APPEND, ROLL, APPEND, ROLL, APPEND, APPEND)),
    # compaction of several segments, and truncation at the gap that it leaves
    CrashBounds(
        3,
        (Operation.COMPACT, Operation.FETCH, Operation.TRUNCATE),
        LARGE_SECTORS,
        prepared=(APPEND, ROLL, APPEND, ROLL),
    ),
    # truncation of all segments, and of fetched batches
    CrashBounds(1, (Operation.TRUNCATE_FULLY,), LARGE_SECTORS, prepared=(APPEND, ROLL)),
    CrashBounds(3, (APPEND, Operation.FETCH, Operation.TRUNCATE), LARGE_SECTORS),
    # a second crash after the recovery
    CrashBounds(2, (APPEND,), SMALL_SECTORS, afterwards=CrashBounds(1, (APPEND, Operation.ELECT, Operation.FLUSH))),
)
"""The first number is the length of the programs. `verify --deep` has longer ones."""
ERRORS = (
    ErrorBounds(1, DiskFault.ERROR, prepared=(APPEND,)),
    ErrorBounds(1, DiskFault.FULL, prepared=(APPEND,)),
    ErrorBounds(1, DiskFault.DROPPED, prepared=(APPEND,), system_restarts=True),
)
"""All operations, on a disk of which one operation fails, which is full, or which drops what it could not flush."""
ERRORS_AT_FLUSH = ErrorBounds(1, DiskFault.DROPPED, (Operation.FLUSH,), prepared=(APPEND,), system_restarts=True)
SYMBOLS = 20_000
UNIFORM = (1 / 256,) * 256
SKEWED = (0.6, 0.2, 0.1, 0.05, 0.05)


@tries("LOG-4.prefix")
def crashes_leave_a_prefix() -> PropertyTestResult:
    """Power fails at every point of short programs."""
    return crash_programs(CRASHES)


def crash_programs(all_bounds: Sequence[CrashBounds]) -> PropertyTestResult:
    """Let power fail at every point of all programs within some bounds."""
    programs = 0
    points = 0
    outcomes = 0
    images = 0
    for bounds in all_bounds:
        result = crash_points(bounds)
        programs += result.programs
        points += result.points
        outcomes += result.outcomes
        images += result.images
        summary = f"{programs:,} short programs: {points:,} crash points, {outcomes:,} outcomes, {images:,} disks"
        if result.verdict != "holds":
            return PropertyTestResult(summary, str(result.finding or result.reason), result.verdict)
    return PropertyTestResult(summary)


@tries("LOG-4.prefix")
def disk_errors_lose_nothing() -> PropertyTestResult:
    """The disk fails in every operation of short programs; what the log acknowledged is kept."""
    return fail_disks(ERRORS)


@tries("LOG-4.damage")
def misdirected_writes_are_noticed() -> PropertyTestResult:
    """Writes land in other places of the disk, after all earlier batches were flushed."""
    return misdirect_writes()


def recovery_that_cuts_whatever_is_wrong() -> PropertyTestResult:
    """A recovery that takes every fault at the end of a log for the trace of a crash."""
    return misdirect_writes((APPEND,), replace(CONFIG, switches=LogSwitches(recovery_cuts_any_damage=True)))


def misdirect_writes(
    operations: tuple[Operation, ...] = tuple(Operation), config: LogConfig = CONFIG
) -> PropertyTestResult:
    """Misdirect each write of each operation to each place."""
    result = misdirected_writes(
        length_max=1,
        sector_bytes=BATCH_BYTES,
        prepared=(APPEND, APPEND, Operation.FLUSH),
        operations=operations,
        config=config,
    )
    summary = f"{result.noticed + result.intact} misdirected writes: {result.noticed} noticed, {result.intact} harmless"
    return PropertyTestResult(summary, result.findings[0] if result.findings else "")


def log_that_does_not_stop() -> PropertyTestResult:
    """A log that accepts changes after its disk has failed."""
    return fail_disks([replace(ERRORS_AT_FLUSH, switches=LogSwitches(failed_log_goes_on=True))])


def fail_disks(all_bounds: Sequence[ErrorBounds]) -> PropertyTestResult:
    """Run programs on failing disks."""
    results = [error_points(bounds) for bounds in all_bounds]
    programs = sum(result.programs for result in results)
    errors = sum(result.errors for result in results)
    outcomes = sum(result.outcomes for result in results)
    findings = [finding for result in results for finding in result.findings]
    summary = f"{programs} programs on failing disks: {errors:,} errors, {outcomes:,} outcomes"
    return PropertyTestResult(summary, findings[0] if findings else "")


@tries("LOG-5.lookup")
def indexes_find_what_a_scan_finds() -> PropertyTestResult:
    """All small segments."""
    result = check_indexes()
    return PropertyTestResult(f"{result.lookups:,} lookups in {result.layouts} layouts", str(result.finding or ""))


@tries("LOG-8.format")
def batches_are_read_as_by_a_plain_reader() -> PropertyTestResult:
    """Each byte is changed, and the CRC put right."""
    result = compare_readers(count=1)
    return PropertyTestResult(f"{result.variants:,} variants of {result.batches} batches", result.finding)


def decode_without_headers(data: bytes) -> Batch:
    batch = decode(data)
    bare = (Record(record.offset, record.timestamp, record.key, record.value) for record in batch.records)
    return replace(batch, records=tuple(bare))


def reader_that_drops_headers() -> PropertyTestResult:
    """A reader that leaves out the headers of records."""
    return PropertyTestResult("batches", compare_readers(count=1, read=decode_without_headers).finding)


@tries("INF-1.entropy")
def no_codec_beats_entropy() -> PropertyTestResult:
    """Symbols of a known distribution, and of the uniform one."""
    return compare_with_entropy((SKEWED, SKEWED), (UNIFORM, UNIFORM))


def entropy_of_another_source() -> PropertyTestResult:
    """A control: skewed symbols are held to the entropy of uniform ones, which any codec beats."""
    return compare_with_entropy((SKEWED, UNIFORM))


def compare_with_entropy(*sources: tuple[Sequence[float], Sequence[float]]) -> PropertyTestResult:
    """Each source has its true probabilities, and the assumed ones."""
    problems = []
    for probabilities, assumed in sources:
        symbols = np.random.default_rng(1).choice(len(probabilities), SYMBOLS, p=probabilities).astype(np.uint8)
        problems += [
            f"{refutation.compression.name} takes {refutation.bits:,} bits"
            for refutation in refutations(symbols, assumed)
        ]
    return PropertyTestResult(f"{SYMBOLS:,} symbols of each of two sources, five codecs", "; ".join(problems))


# ------------------------------------------------------------------------------------------------------- seeded tests


def recovery_that_cuts_any_damage(run: SeededRun) -> str:
    """A recovery that takes every fault at the end of a log for the trace of a crash."""
    return wrong_recovery(run, replace(CONFIG, switches=LogSwitches(recovery_cuts_any_damage=True)))


def cleaner_that_removes_tombstones_at_once(run: SeededRun) -> str:
    """A cleaner that does not wait for delete.retention.ms."""
    return wrong_cleaning(run, LogSwitches(tombstones_removed_at_once=True))


def log_that_shows_open_transactions(run: SeededRun) -> str:
    """A log whose readers get records beyond the last stable offset."""
    return wrong_cleaning_of_transactions(run, LogSwitches(reads_without_a_limit=True))


class LogThatKeepsOneRecord(PartitionLog):
    """Deletes one record too few."""

    def delete_records_before(self, offset: int) -> None:
        super().delete_records_before(max(offset - 1, 0))


def deletion_that_keeps_a_record(run: SeededRun) -> str:
    """A log whose start is one too low after DeleteRecords."""
    return wrong_log_start(run, LogThatKeepsOneRecord)


def headers_are_not_read(run: SeededRun) -> str:
    """A reader that leaves out the headers of records."""
    return wrong_round_trip(run, decoder=decode_without_headers)


def crc_is_not_checked(run: SeededRun) -> str:
    """A reader that takes any CRC for the right one."""
    return accepted_flip(run, decoder=decode_with_any_crc)


def decode_with_any_crc(data: bytes) -> Batch:
    covered = data[CRC_AT + CRC_BYTES :]
    return decode(data[:CRC_AT] + google_crc32c.value(covered).to_bytes(CRC_BYTES) + covered)


SEEDED_TESTS = (
    SeededTest(
        "file-damage",
        Property("LOG-4.damage", "damage_is_repaired_or_refused", "a log with any damaged file is repaired or refused"),
        seeds=100,
        play=wrong_recovery,
        control=recovery_that_cuts_any_damage,
    ),
    SeededTest(
        "cleaned-logs",
        Property("LOG-6.markers", "cleaned_logs_keep_to_the_spec", "replicated logs with cleaners keep to their spec"),
        seeds=20,
        play=wrong_cleaning,
        control=cleaner_that_removes_tombstones_at_once,
    ),
    SeededTest(
        "cleaned-transactions",
        Property("LOG-6.markers", "cleaned_transactions_keep_to_the_spec", "cleaned transactions keep to their spec"),
        seeds=20,
        play=wrong_cleaning_of_transactions,
        control=log_that_shows_open_transactions,
    ),
    SeededTest(
        "log-start",
        Property(
            "LOG-7.forward", "the_start_never_goes_back", "the start of a log never goes back, even after a crash"
        ),
        seeds=30,
        play=wrong_log_start,
        control=deletion_that_keeps_a_record,
    ),
    SeededTest(
        "batch-round-trips",
        Property("LOG-8.format", "random_batches_round_trip", "a batch is read as it was written"),
        seeds=20,
        play=wrong_round_trip,
        control=headers_are_not_read,
    ),
    SeededTest(
        "batch-flips",
        Property("LOG-8.damage", "flipped_bits_are_refused", "a batch whose CRC does not fit is refused"),
        seeds=20,
        play=accepted_flip,
        control=crc_is_not_checked,
    ),
)


def checks() -> Iterator[GuaranteeCheck]:
    """The checks of this module."""
    yield from property_test_checks("S", SUBJECT, crashes_leave_a_prefix, effort="default")
    yield from property_test_checks("S", SUBJECT, disk_errors_lose_nothing, log_that_does_not_stop)
    yield from property_test_checks("S", SUBJECT, misdirected_writes_are_noticed, recovery_that_cuts_whatever_is_wrong)
    yield from property_test_checks("S", SUBJECT, indexes_find_what_a_scan_finds)
    yield from property_test_checks("S", SUBJECT, batches_are_read_as_by_a_plain_reader, reader_that_drops_headers)
    yield from property_test_checks("M", SUBJECT, no_codec_beats_entropy, entropy_of_another_source)
    yield from seeded_checks(SUBJECT, *SEEDED_TESTS)
