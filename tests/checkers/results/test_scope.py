"""A verdict follows from the account of what was examined."""

import pytest

from logproof.checkers.results.scope import Conclusion, Examined, NotExamined, Scope
from logproof.reports.pages.page import environment

READ = (Examined(2, "file"),)
GAP = NotExamined("a.log", "it can't be read")
NOT_EXAMINED = NotExamined(".lock", "it is empty", "Kafka keeps no data in it")


@pytest.mark.parametrize(
    ("scope", "verdict"),
    [
        (Scope(), "unknown"),
        (Scope((Examined(0, "file"),)), "unknown"),
        (Scope((), (NOT_EXAMINED,)), "unknown"),
        (Scope(READ, (NOT_EXAMINED, GAP)), "unknown"),
        (Scope(READ, (NOT_EXAMINED,)), "holds"),
        (Scope(READ), "holds"),
    ],
)
def test_holds_needs_something_examined_and_no_gap(scope, verdict):
    assert Conclusion(scope, is_violated=False).verdict == verdict
    assert Conclusion(scope, is_violated=True).verdict == "violated"


def test_scopes_add_up():
    assert Scope(READ, (GAP,)) + Scope((*READ, Examined(1, "batch")), (GAP, NOT_EXAMINED)) == Scope(
        (Examined(4, "file"), Examined(1, "batch")), (GAP, NOT_EXAMINED)
    )


def test_the_text_has_gaps_first_and_stays_short():
    many = [NotExamined(f"{number}\n.log", "it can't be read") for number in range(5)]
    assert Scope(READ, (NOT_EXAMINED, *many)).lines() == [
        "Examined: 2 files.",
        r"Not examined: 0\n.log, 1\n.log, 2\n.log and 2 more: it can't be read.",
        "Not examined: .lock: it is empty. This does not affect the verdict: Kafka keeps no data in it.",
    ]
    reasons = Scope((), tuple(NotExamined("a", str(number)) for number in range(11)))
    assert reasons.lines()[-1] == "Not examined: 3 more parts; see --json."
    assert len(reasons.lines(everything=True)) == 12


def test_json_and_pages_have_the_account():
    scope = Scope(READ, (NotExamined("<b>", "why"),))
    assert scope.as_json() == {
        "examined": [{"count": 2, "kind": "file", "detail": ""}],
        "not_examined": [{"what": "<b>", "reason": "why", "cannot_matter": None}],
    }
    assert "<li>Not examined: &lt;b&gt;: why.</li>" in environment().get_template("parts.html").module.scope(scope)
