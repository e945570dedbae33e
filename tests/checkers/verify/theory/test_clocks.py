"""Every small run agrees with the definition of "happened before", and wrong clocks are caught."""

from __future__ import annotations

import pytest

from logproof.checkers.prove.proofs.theory.logical_clocks import PROOFS
from logproof.checkers.verify.theory.clocks import EVENTS, RunSoFar, every_run, received_clock_replaces_own


def smallest_false_order() -> tuple[RunSoFar, tuple[int, int]]:
    """The smallest run in which Lamport clocks order two events that know nothing of each other, and these events."""
    return next((run, pair) for run in every_run(EVENTS) if (pair := smaller_but_independent(run)))


def smaller_but_independent(run: RunSoFar) -> tuple[int, int] | None:
    """Two events of which one has a lower Lamport clock, although it did not happen before the other."""
    for later, causes in enumerate(run.causes):
        for position in range(len(run.events)):
            if run.lamport[position] < run.lamport[later] and position not in causes:
                return position, later
    return None


def test_every_small_run_agrees_with_the_definition() -> None:
    runs = list(every_run(5))
    assert (1913, 5) == (len(runs), max(len(run.events) for run in runs))
    assert not any(run.wrong_order() for run in runs)


def test_a_message_must_not_replace_what_a_process_knew() -> None:
    assert received_clock_replaces_own().problem.startswith("0: process 0, 1: process 0, 2: process 1 hears 1, 3: ")


def test_lamport_clocks_order_events_that_know_nothing_of_each_other() -> None:
    run, pair = smallest_false_order()
    assert ([0, 0, 1], (1, 2, 1), (2, 1)) == ([event.process for event in run.events], run.lamport, pair)


@pytest.mark.deep
def test_clocks_are_proved_for_any_run() -> None:
    (proof,) = PROOFS
    proved = proof.run(deep=False)
    assert (True, 23) == (proved.is_sound, proved.obligations)
