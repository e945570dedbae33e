"""Decides whether a crash may have left a recovered log (LOG-4), given what the log contained before.

Source: LOG-4 of `specs.guarantees`.
Left out: records below the log start offset, which may or may not be there.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TypeVar

from logproof.checkers.crash_consistency.expected_log import (
    Allowed,
    AllowedOutcome,
    ExpectedLog,
    ExpectedProducer,
    aborted_transactions,
    epochs_match,
    epochs_of,
    producers_of,
)
from logproof.checkers.crash_consistency.recovered_log import (
    RecoveredLog,
    UnusableLog,
    readable_aborted_transactions,
    readable_start,
)
from logproof.model.log.records.batch import peek_header

T = TypeVar("T")


def problem_of(found: RecoveredLog | UnusableLog, allowed: Allowed) -> str | None:
    """What is wrong with a log, compared with the last allowed outcome; None if an outcome matches."""
    checked = log_after_crash(found, allowed)
    return checked if isinstance(checked, str) else None


def log_after_crash(found: RecoveredLog | UnusableLog, allowed: Allowed) -> ExpectedLog | str | None:
    """The expected log after a crash, all of which is durable. A string says what is wrong with the recovered log.

    None if the log was being deleted, so that its further content can't be predicted.
    """
    if isinstance(found, UnusableLog):
        return found.problem
    problem = "nothing may be left"
    for prefix in allowed:
        wrong = _problem_against(found, prefix)
        if wrong is None:
            return None if prefix.is_being_deleted else _surviving_log(found, prefix.log)
        problem = wrong
    return problem


def _surviving_log(found: RecoveredLog, expected: ExpectedLog) -> ExpectedLog:
    """The part of the expected log that a recovered log has."""
    if not found.batches and not found.producers:
        return ExpectedLog(end_min=found.end, start=found.start, flushed_end=found.end)
    cut = expected.prefix_up_to(found.end)
    left = replace(cut, batches=found.batches, start=found.start, flushed_end=found.end)
    return left if left.end == found.end else replace(left, end_min=found.end)


def _problem_against(found: RecoveredLog, prefix: AllowedOutcome) -> str | None:
    """What is wrong with a log if it should be a given outcome."""
    if not prefix.start_min <= found.start <= prefix.start_max:
        return f"the log start offset is {found.start}; it was {_range(prefix.start_min, prefix.start_max)}"
    flushed = prefix.log.prefix_up_to(prefix.least_end).end
    if found.end < flushed:
        return f"it ends at {found.end}, but all up to {flushed} was flushed"
    expected = prefix.log.prefix_up_to(found.end)
    if not ends_with(expected.batches, found.batches):
        return f"its batches are {_offsets(found.batches)}; a prefix of {_offsets(prefix.log.batches)} was appended"
    missing = expected.batches[: len(expected.batches) - len(found.batches)]
    if any(peek_header(data).next_offset > found.start for data in missing):
        return f"batches {_offsets(missing)} are missing, which the log start offset {found.start} does not exclude"
    lost = prefix.log.batches[len(expected.batches) :]
    end_max = peek_header(lost[0]).base_offset if lost else expected.end
    if not expected.end <= found.end <= max(end_max, found.start):
        return f"it ends at {found.end}, not at {_range(expected.end, end_max)} as its batches do"
    return None if prefix.is_being_deleted else _derived_state_problem(found, expected)


def _derived_state_problem(found: RecoveredLog, expected: ExpectedLog) -> str | None:
    """What does not follow from the batches of a log as it should: epochs, producers or aborted transactions."""
    epochs = epochs_of(expected.appended_batches, found.start)
    if not any(
        epochs_match(found.epochs, each)
        for each in (epochs, epochs_of(expected.appended_batches, found.start, found.end))
    ):
        return f"its leader epochs are {found.epochs}; those of its batches are {', '.join(map(str, epochs)) or 'none'}"
    lost_below_start = not found.batches and expected.flushed_end < found.end == found.start
    producers = () if lost_below_start and not found.producers else producers_of(expected.appended_batches)
    producers = tuple(
        replace(known, transaction_start=readable_start(known.transaction_start, found.start)) for known in producers
    )
    if len(producers) != len(found.producers) or not all(map(same_producer, producers, found.producers)):
        return f"its producers are {found.producers}; those of its batches are {producers}"
    aborted = aborted_transactions(expected.appended_batches)
    if readable_aborted_transactions(found.aborted, found) != readable_aborted_transactions(aborted, found):
        return f"its aborted transactions are {found.aborted}; those of its batches are {aborted}"
    return None


def same_producer(expected: ExpectedProducer, found: ExpectedProducer) -> bool:
    """Whether the state of a producer is the expected one, with at least the last of its latest batches."""
    same = (expected.id, expected.epoch, expected.transaction_start) == (found.id, found.epoch, found.transaction_start)
    return same and expected.batches[-1:] == found.batches[-1:] and set(found.batches) <= set(expected.batches)


def ends_with(whole: Sequence[T], end: Sequence[T]) -> bool:
    """Whether a sequence ends with another one."""
    return len(end) <= len(whole) and tuple(whole[len(whole) - len(end) :]) == tuple(end)


def _offsets(batches: Sequence[bytes]) -> str:
    """Format the offsets and epochs of batches."""
    headers = [peek_header(data) for data in batches]
    return ", ".join(f"{h.base_offset}-{h.last_offset} (epoch {h.leader_epoch})" for h in headers) or "none"


def _range(low: int, high: int) -> str:
    return f"{low}" if low == high else f"{low} to {high}"
