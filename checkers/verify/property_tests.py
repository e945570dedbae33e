"""Property tests with fixed inputs as evidence: exhaustive ones, and measurements that are compared with a formula.

The first problem is described in words. A test that searches with seeds runs on the engine; see `seeded_tests`.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from logproof.checkers.results.verdict import VerdictName
from logproof.checkers.verify.check import CheckOutcome, Evidence, GuaranteeCheck
from logproof.specs.catalogue.guarantees import Kind, guarantee_id
from logproof.specs.catalogue.listing import Effort


@dataclass(frozen=True, slots=True)
class PropertyTestResult:
    """The result of a test."""

    inputs: str
    """What was tried, with counts, in a few words."""
    problem: str = ""
    """The first thing that is wrong; empty if nothing is."""
    verdict: VerdictName = "holds"
    """Unknown if not all could be tried; `problem` then says why."""


PropertyTest = Callable[[], PropertyTestResult]
CLAUSE_OF: Final[dict[PropertyTest, str]] = {}


def tries(clause: str) -> Callable[[PropertyTest], PropertyTest]:
    """Declare the clause that a test is evidence for. A test can have only one clause."""

    def declare(test: PropertyTest) -> PropertyTest:
        if CLAUSE_OF.setdefault(test, clause) != clause:
            raise ValueError(f"{test.__name__} tries {CLAUSE_OF[test]}; {clause} needs a test of its own")
        return test

    return declare


def property_test_checks(
    kind: Kind, subject: str, test: PropertyTest, *injected_bugs: PropertyTest, effort: Effort = "quick"
) -> Iterator[GuaranteeCheck]:
    """Yield a check that the test passes, and for each injected bug a check that the test fails with the bug.

    A test has the name of the property that it tries; a test with an injected bug has the name of the bug.
    """
    clause = CLAUSE_OF[test]
    name = f"{subject}-{test.__name__}"
    bugs = tuple(bug.__name__ for bug in injected_bugs)
    check = GuaranteeCheck(
        name=name,
        group=subject,
        command=f"logproof verify {guarantee_id(clause)}",
        evidence=(Evidence(clause, kind, subject, test.__name__, bugs),),
        run=partial(run_test, test),
        effort=effort,
    )
    yield check
    for bug in injected_bugs:
        yield replace(check, name=f"{name}-{bug.__name__}", run=partial(run_injected_bug, bug))


def comparison_checks(
    subject: str, test: PropertyTest, *injected_bugs: PropertyTest, effort: Effort = "quick"
) -> Iterator[GuaranteeCheck]:
    """The checks of a test that compares a formula with the reference cluster, and so is evidence of both kinds."""
    for check in property_test_checks("M", subject, test, *injected_bugs, effort=effort):
        (mathematical,) = check.evidence
        simulated = replace(mathematical, kind="S")
        yield replace(check, evidence=(mathematical, simulated))


def run_test(test: PropertyTest) -> CheckOutcome:
    """The outcome of a test; one with a problem does not hold."""
    result = test()
    verdict = "violated" if result.problem and result.verdict == "holds" else result.verdict
    return CheckOutcome(verdict, f"holds for {result.inputs}", result.problem or None)


def run_injected_bug(test: PropertyTest) -> CheckOutcome:
    return outcome_of_injected_bug(test.__name__, run_test(test))


def outcome_of_injected_bug(bug: str, result: CheckOutcome) -> CheckOutcome:
    """The outcome of a test with an injected bug; it passes only if the test has found a violation."""
    if result.verdict == "violated":
        return CheckOutcome("violated", f"caught: {result.problem}", caught=bug)
    return CheckOutcome(result.verdict, "", f"{bug} must be found, but the verdict is {result.verdict}", caught=bug)
