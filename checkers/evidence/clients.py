"""A producer as evidence: its rules for time and memory, and its writes in step with a spec."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from logproof.checkers.evidence.check import GuaranteeCheck
from logproof.checkers.evidence.trial import TrialResult, trial_checks, tries
from logproof.checkers.refinement.idempotent_writes import walk_in_step
from logproof.checkers.simulator.scenarios.experiments.producer_rules import (
    wrong_backpressure,
    wrong_batches,
    wrong_retries,
)
from logproof.model.client.producer import Producer
from logproof.model.client.settings import ProducerSettings
from logproof.model.cluster.producer_state import ProducerStateSwitches

SUBJECT: Final = "clients"
TRIALS: Final = 100
WALKS: Final = 20


# ---------------------------------------------------------------------------------------------- the rules of a producer


def first_problem(rule: Callable[[int], str | None], summary: str) -> TrialResult:
    """Try a rule with many seeds."""
    return TrialResult(f"{TRIALS} {summary}", next(filter(None, map(rule, range(TRIALS))), ""))


@tries("CLI-1")
def batches_are_sent_when_they_are_due() -> TrialResult:
    """A batch is sent as soon as it is full or has waited for linger.ms."""
    return first_problem(wrong_batches, "producers with random settings")


def linger_is_a_ms_too_long() -> TrialResult:
    """A producer that waits for a ms more than it should."""

    def make(settings: ProducerSettings) -> Producer:
        ample_timeout_ms = 1 << 20  # the delivery timeout must also cover the longer linger
        return Producer(0, replace(settings, linger_ms=settings.linger_ms + 1, delivery_timeout_ms=ample_timeout_ms))

    return first_problem(partial(wrong_batches, make=make), "producers")


@tries("CLI-2")
def retries_keep_to_their_times() -> TrialResult:
    """Each retry after its backoff, and an outcome within delivery.timeout.ms."""
    return first_problem(wrong_retries, "batches that nobody accepts")


def backoff_starts_too_long() -> TrialResult:
    """A producer whose first backoff is too long."""

    def make(settings: ProducerSettings) -> Producer:
        return Producer(0, replace(settings, retry_backoff_ms=2 * settings.retry_backoff_ms))

    return first_problem(partial(wrong_retries, make=make), "producers")


@tries("CLI-3")
def a_full_buffer_blocks_but_not_for_long() -> TrialResult:
    """No more bytes than buffer.memory, no longer than max.block.ms, and one outcome for each record."""
    return first_problem(wrong_backpressure, "producers with small buffers")


def buffer_is_twice_as_large() -> TrialResult:
    """A producer that holds more than it should."""

    def make(settings: ProducerSettings) -> Producer:
        return Producer(0, replace(settings, buffer_memory=2 * settings.buffer_memory))

    return first_problem(partial(wrong_backpressure, make=make), "producers")


# -------------------------------------------------------------------------------------------------- in step with a spec


@tries("TXN-1")
def producer_keeps_to_the_spec() -> TrialResult:
    """The producer and the producer state of replicas, in step with `idempotent_producer`."""
    return walk_all(ProducerStateSwitches())


def replica_that_accepts_any_first_batch() -> TrialResult:
    """A replica that takes any sequence number from an unknown producer (KAFKA-15591)."""
    return walk_all(ProducerStateSwitches(any_first_sequence=True))


def walk_all(switches: ProducerStateSwitches) -> TrialResult:
    """Walk in step with the spec."""
    steps = 0
    for seed in range(WALKS):
        walk = walk_in_step(seed, switches)
        steps += len(walk.operations)
        if walk.difference is not None:
            return TrialResult(f"{steps} steps", f"seed {seed}: {walk.difference.problem}")
    return TrialResult(f"{steps} steps in step with idempotent_producer")


def checks() -> Iterator[GuaranteeCheck]:
    """The checks of this module."""
    yield from trial_checks("S", SUBJECT, batches_are_sent_when_they_are_due, linger_is_a_ms_too_long)
    yield from trial_checks("S", SUBJECT, retries_keep_to_their_times, backoff_starts_too_long)
    yield from trial_checks("S", SUBJECT, a_full_buffer_blocks_but_not_for_long, buffer_is_twice_as_large)
    yield from trial_checks("S", SUBJECT, producer_keeps_to_the_spec, replica_that_accepts_any_first_batch)
