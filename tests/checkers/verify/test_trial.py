"""A trial as a check: it passes only if nothing is wrong, and what is not known does not pass."""

from __future__ import annotations

import pytest

from logproof.checkers.verify.check import Evidence
from logproof.checkers.verify.trial import TrialResult, run_injected_bug, run_trial, trial_checks, tries


@pytest.mark.parametrize(
    ("result", "verdict", "code"),
    [
        (TrialResult("7 keys"), "holds", 0),
        (TrialResult("7 keys", "one is lost"), "violated", 1),
        (TrialResult("7 keys", "there are more", "unknown"), "unknown", 2),
    ],
)
def test_a_trial_passes_only_if_nothing_is_wrong(result: TrialResult, verdict: str, code: int) -> None:
    outcome = run_trial(lambda: result)
    assert (verdict, code, result.problem or None) == (outcome.verdict, outcome.exit_code, outcome.problem)
    assert "holds for 7 keys" == outcome.summary


@tries("PART-1")
def keys_are_kept() -> TrialResult:
    return TrialResult("")


def test_a_trial_is_evidence_for_its_guarantee_alone() -> None:
    (check,) = trial_checks("S", "toy", keys_are_kept)
    assert ("toy-keys_are_kept", "toy", "logproof verify PART-1") == (check.name, check.group, check.command)
    assert (Evidence("PART-1", "S", "toy", "keys_are_kept"),) == check.evidence


def forgetful() -> TrialResult:
    return TrialResult("7 keys", "one is lost")


def test_an_injected_bug_must_be_found() -> None:
    check, injected = trial_checks("S", "toy", keys_are_kept, forgetful)
    assert (("forgetful",), check.evidence) == (check.evidence[0].catches, injected.evidence)
    caught, missed = injected.run(), run_injected_bug(keys_are_kept)
    assert ("forgetful", 0) == (caught.caught, caught.exit_code)
    assert ("keys_are_kept must be found, but the verdict is holds", 1) == (missed.problem, missed.exit_code)


def test_a_trial_supports_only_the_guarantee_that_it_names():
    with pytest.raises(ValueError, match="keys_are_kept tries PART-1; CLI-1 needs a trial of its own"):
        tries("CLI-1")(keys_are_kept)
