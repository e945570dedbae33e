"""The page of the guarantees shows each kind of evidence as there, missing, or failed; a failure is never hidden."""

from __future__ import annotations

import pytest

from logproof.checkers.verify.check import CheckOutcome, Evidence, GuaranteeCheck
from logproof.checkers.verify.results.coverage import coverage_of
from logproof.checkers.verify.results.runner import Result
from logproof.reports.pages.guarantees import cell_of, guarantees_page
from tests.reports.pages.parsed_page import Page

EXPLORED = Evidence("REP-4", "E", "replication", "follower_prefix")
HOLDS = CheckOutcome("holds", "holds at 3/2/2/2: 123 states")
CAUGHT = CheckOutcome("violated", "caught after 10 steps", caught="kip_101_lookup")
FAILED = CheckOutcome("violated", "", "<b>follower_prefix</b> is violated after 3 steps")


def result_of(name: str, outcome: CheckOutcome) -> Result:
    """The result of a check that supports REP-4."""
    return Result(GuaranteeCheck(name, name, f"logproof explore {name}", (EXPLORED,), lambda: outcome), outcome)


def test_a_cell_says_what_holds_and_what_was_caught() -> None:
    results = [result_of("replication", HOLDS), result_of("replication-kip_101_lookup-follower_prefix", CAUGHT)]
    one = next(c for c in coverage_of(results) if c.guarantee.id == "REP-4")
    explored = cell_of(one, "E", results)
    assert (explored.state, explored.holds, explored.caught) == ("there", ("holds at 3/2/2/2: 123 states",), 1)
    assert cell_of(one, "S", results).state == "missing"
    assert cell_of(one, "P", results).state == "not-needed"


def test_a_failure_is_seen_and_stays_text() -> None:
    results = [result_of("replication", FAILED), result_of("replication-kip_101_lookup-follower_prefix", CAUGHT)]
    page = Page(guarantees_page("violated", coverage_of(results), results))
    assert sum(attributes.get("class") == "failed" for _, attributes in page.elements) == 1
    assert any("<b>follower_prefix</b> is violated after 3 steps" in text for _, text in page.texts)
    assert any("1 failed" in text for _, text in page.texts)


@pytest.mark.parametrize(
    ("outcome", "left_out", "verdict", "cause"),
    [
        (HOLDS, "PSHM", "holds", "2 checks, 0 failed"),
        (HOLDS, "", "unknown", "REP-4 is unknown: it has no evidence of the kind S"),
        (FAILED, "PSHM", "violated", "replication FAILED: <b>follower_prefix</b> is violated"),
    ],
)
def test_the_page_begins_with_its_verdict_and_its_cause(outcome, left_out, verdict, cause):
    results = [result_of("replication", outcome), result_of("control", CAUGHT)]
    skipped = [Evidence("REP-4", kind, "reference", "prefix") for kind in left_out]
    covered = [one for one in coverage_of(results, skipped) if one.guarantee.id == "REP-4"]
    page = Page(guarantees_page(verdict, covered, results))
    assert page.texts_in("span")[0] == verdict
    assert page.texts_in("p")[0].startswith(cause)
    assert ("left out by --quick" in page.texts_in("span")) == bool(left_out)
    assert ("missing" in page.texts_in("td")) != bool(left_out)
