"""The reference log as evidence: crashes, indexes, compaction, the start of the log, the format, and entropy."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from logproof.checkers.crash_consistency.batches import try_batches
from logproof.checkers.crash_consistency.crash_points import LARGE_SECTORS, SMALL_SECTORS, CrashBounds, crash_points
from logproof.checkers.crash_consistency.indexes import check_indexes
from logproof.checkers.crash_consistency.io_errors import ErrorBounds, Fault, error_points
from logproof.checkers.crash_consistency.log_start import try_log_starts
from logproof.checkers.crash_consistency.misdirected_writes import BATCH_BYTES, misdirected_writes
from logproof.checkers.crash_consistency.operations import CONFIG, Operation
from logproof.checkers.crash_consistency.plain_batches import compare_readers
from logproof.checkers.crash_consistency.random_damage import try_damage
from logproof.checkers.evidence.check import GuaranteeCheck
from logproof.checkers.evidence.trial import TrialResult, trial_checks, tries
from logproof.checkers.refinement.compaction import run_walks
from logproof.model.log.config import LogConfig, LogSwitches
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
    ErrorBounds(1, Fault.ERROR, prepared=(APPEND,)),
    ErrorBounds(1, Fault.FULL, prepared=(APPEND,)),
    ErrorBounds(1, Fault.DROPPED, prepared=(APPEND,), system_restarts=True),
)
"""All operations, on a disk of which one operation fails, which is full, or which drops what it could not flush."""
ERRORS_AT_FLUSH = ErrorBounds(1, Fault.DROPPED, (Operation.FLUSH,), prepared=(APPEND,), system_restarts=True)
SEEDS = range(20)
SYMBOLS = 20_000
SKEWED = (0.6, 0.2, 0.1, 0.05, 0.05)


@tries("LOG-4")
def crashes_leave_a_prefix() -> TrialResult:
    """Power fails at every point of short programs."""
    return crash_programs(CRASHES)


def crash_programs(all_bounds: Sequence[CrashBounds]) -> TrialResult:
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
            return TrialResult(summary, str(result.finding or result.reason), result.verdict)
    return TrialResult(summary)


@tries("LOG-4")
def damage_is_repaired_or_refused() -> TrialResult:
    """Anything happens to any file."""
    result = try_damage(range(100), damages=10)
    return TrialResult(
        f"{result.refused + result.opened:,} damaged logs, of which {result.refused} were refused", result.finding
    )


@tries("LOG-4")
def disk_errors_lose_nothing() -> TrialResult:
    """The disk fails in every operation of short programs; what the log acknowledged is kept."""
    return fail_disks(ERRORS)


@tries("LOG-4")
def misdirected_writes_are_noticed() -> TrialResult:
    """Writes land in other places of the disk, after all earlier batches were flushed."""
    return misdirect_writes()


def recovery_that_cuts_whatever_is_wrong() -> TrialResult:
    """A recovery that takes every fault at the end of a log for the trace of a crash."""
    return misdirect_writes((APPEND,), replace(CONFIG, switches=LogSwitches(recovery_cuts_any_damage=True)))


def misdirect_writes(operations: tuple[Operation, ...] = tuple(Operation), config: LogConfig = CONFIG) -> TrialResult:
    """Misdirect each write of each operation to each place."""
    result = misdirected_writes(
        length_max=1,
        sector_bytes=BATCH_BYTES,
        prepared=(APPEND, APPEND, Operation.FLUSH),
        operations=operations,
        config=config,
    )
    summary = f"{result.noticed + result.intact} misdirected writes: {result.noticed} noticed, {result.intact} harmless"
    return TrialResult(summary, result.findings[0] if result.findings else "")


def log_that_does_not_stop() -> TrialResult:
    """A log that accepts changes after its disk has failed."""
    return fail_disks([replace(ERRORS_AT_FLUSH, switches=LogSwitches(failed_log_goes_on=True))])


def fail_disks(all_bounds: Sequence[ErrorBounds]) -> TrialResult:
    """Run programs on failing disks."""
    results = [error_points(bounds) for bounds in all_bounds]
    programs = sum(result.programs for result in results)
    errors = sum(result.errors for result in results)
    outcomes = sum(result.outcomes for result in results)
    findings = [finding for result in results for finding in result.findings]
    summary = f"{programs} programs on failing disks: {errors:,} errors, {outcomes:,} outcomes"
    return TrialResult(summary, findings[0] if findings else "")


@tries("LOG-5")
def indexes_find_what_a_scan_finds() -> TrialResult:
    """All small segments."""
    result = check_indexes()
    return TrialResult(f"{result.lookups:,} lookups in {result.layouts} layouts", str(result.finding or ""))


@tries("LOG-6")
def cleaned_logs_keep_to_the_spec() -> TrialResult:
    """Replicated logs with cleaners, in step with the spec `compaction`."""
    return in_step("compaction")


@tries("LOG-6")
def cleaned_transactions_keep_to_the_spec() -> TrialResult:
    """Logs with transactions and cleaners, in step with the spec `compaction_transactions`."""
    return in_step("compaction_transactions")


def in_step(spec: str) -> TrialResult:
    """Walks of the implementation, one for each seed."""
    result = run_walks(spec, SEEDS)
    problem = "" if result.difference is None else f"seed {result.seed}:\n{result.difference}"
    removed = f"{result.removed} removed records, {result.tombstones_removed} of them tombstones or markers"
    summary = f"{result.steps:,} steps of {result.count} walks with {removed}"
    if not problem and not 0 < result.tombstones_removed < result.removed:
        return TrialResult(summary, f"too little was cleaned to tell: {removed}", "unknown")
    return TrialResult(summary, problem)


@tries("LOG-7")
def the_start_never_goes_back() -> TrialResult:
    """Random operations, with crashes."""
    result = try_log_starts(range(30), operations=60)
    return TrialResult(f"{result.operations:,} operations, in which it moved {result.moves} times", result.finding)


@tries("LOG-8")
def batches_round_trip_and_flips_are_refused() -> TrialResult:
    """Every codec."""
    result = try_batches(count=20, flipped=1)
    return TrialResult(f"{result.batches} batches of five codecs, and {result.flips:,} flipped bits", result.finding)


@tries("LOG-8")
def batches_are_read_as_by_a_plain_reader() -> TrialResult:
    """Each byte is changed, and the CRC put right."""
    result = compare_readers(count=1)
    return TrialResult(f"{result.flips:,} variants of {result.batches} batches", result.finding)


def reader_that_drops_headers() -> TrialResult:
    """A reader that leaves out the headers of records."""

    def read(data: bytes) -> Batch:
        batch = decode(data)
        bare = (Record(record.offset, record.timestamp, record.key, record.value) for record in batch.records)
        return replace(batch, records=tuple(bare))

    return TrialResult("batches", compare_readers(count=1, read=read).finding)


@tries("INF-1")
def no_codec_beats_entropy() -> TrialResult:
    """Symbols of a known distribution, and of the uniform one."""
    problems = []
    for probabilities in (SKEWED, (1 / 256,) * 256):
        symbols = np.random.default_rng(1).choice(len(probabilities), SYMBOLS, p=probabilities).astype(np.uint8)
        problems += [
            f"{refutation.compression.name} takes {refutation.bits:,} bits"
            for refutation in refutations(symbols, probabilities)
        ]
    return TrialResult(f"{SYMBOLS:,} symbols of each of two sources, five codecs", "; ".join(problems))


def checks() -> Iterator[GuaranteeCheck]:
    """The checks of this module."""
    yield from trial_checks("S", SUBJECT, crashes_leave_a_prefix)
    yield from trial_checks("S", SUBJECT, damage_is_repaired_or_refused)
    yield from trial_checks("S", SUBJECT, disk_errors_lose_nothing, log_that_does_not_stop)
    yield from trial_checks("S", SUBJECT, misdirected_writes_are_noticed, recovery_that_cuts_whatever_is_wrong)
    yield from trial_checks("S", SUBJECT, indexes_find_what_a_scan_finds)
    yield from trial_checks("S", SUBJECT, cleaned_logs_keep_to_the_spec)
    yield from trial_checks("S", SUBJECT, cleaned_transactions_keep_to_the_spec)
    yield from trial_checks("S", SUBJECT, the_start_never_goes_back)
    yield from trial_checks("S", SUBJECT, batches_round_trip_and_flips_are_refused)
    yield from trial_checks("S", SUBJECT, batches_are_read_as_by_a_plain_reader, reader_that_drops_headers)
    yield from trial_checks("M", SUBJECT, no_codec_beats_entropy)
