"""A test as a check: it passes only if nothing is wrong, and what is not known does not pass."""

from __future__ import annotations

import pytest

from logproof.checkers.verify.check import Evidence
from logproof.checkers.verify.property_tests import (
    PropertyTestResult,
    property_test_checks,
    run_injected_bug,
    run_test,
    tries,
)


@pytest.mark.parametrize(
    ("result", "verdict", "code"),
    [
        (PropertyTestResult("7 keys"), "holds", 0),
        (PropertyTestResult("7 keys", "one is lost"), "violated", 1),
        (PropertyTestResult("7 keys", "there are more", "unknown"), "unknown", 2),
    ],
)
def test_a_property_test_passes_only_if_nothing_is_wrong(result: PropertyTestResult, verdict: str, code: int) -> None:
    outcome = run_test(lambda: result)
    assert (verdict, code, result.problem or None) == (outcome.verdict, outcome.exit_code, outcome.problem)
    assert "holds for 7 keys" == outcome.summary


@tries("PART-1")
def keys_are_kept() -> PropertyTestResult:
    return PropertyTestResult("")


def test_a_property_test_is_evidence_for_its_guarantee_alone() -> None:
    (check,) = property_test_checks("S", "toy", keys_are_kept)
    assert ("toy-keys_are_kept", "toy", "logproof verify PART-1") == (check.name, check.group, check.command)
    assert (Evidence("PART-1", "S", "toy", "keys_are_kept"),) == check.evidence


def forgetful() -> PropertyTestResult:
    return PropertyTestResult("7 keys", "one is lost")


def test_an_injected_bug_must_be_found() -> None:
    check, injected = property_test_checks("S", "toy", keys_are_kept, forgetful)
    assert (("forgetful",), check.evidence) == (check.evidence[0].catches, injected.evidence)
    caught, missed = injected.run(), run_injected_bug(keys_are_kept)
    assert ("forgetful", 0) == (caught.caught, caught.exit_code)
    assert ("keys_are_kept must be found, but the verdict is holds", 1) == (missed.problem, missed.exit_code)


def test_a_property_test_supports_only_the_guarantee_that_it_names():
    with pytest.raises(ValueError, match="keys_are_kept tries PART-1; CLI-1 needs a test of its own"):
        tries("CLI-1")(keys_are_kept)
