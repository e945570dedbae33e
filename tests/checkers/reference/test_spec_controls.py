"""Each spec that follows the runs of the cluster has a control, although saved runs are replayed without the specs."""

from __future__ import annotations

import pytest

from logproof.checkers.oracle.spec_checker import SpecChecker
from logproof.checkers.reference.saved_evidence import SUBJECTS
from logproof.checkers.reference.spec_controls import controls_of, find_refusal, refusal_in
from logproof.checkers.simulator.bugs import bugs_with
from logproof.checkers.simulator.saved.file import known_run
from logproof.specs.followed import FOLLOWED_SPECS


def test_each_spec_has_controls():
    assert set(" ".join(bugs_with("control_of").values()).split()) == FOLLOWED_SPECS.keys() <= SUBJECTS.keys()
    for fact in "spare_control_of", "further_control_of":
        assert set(" ".join(bugs_with(fact).values()).split()) <= FOLLOWED_SPECS.keys()


@pytest.mark.parametrize("spec", FOLLOWED_SPECS)
def test_the_spec_refuses_a_step_of_each_control(spec):
    bugs = controls_of(spec)[0]
    assert [bug for bug in bugs if not refusal_in(known_run(bug).read_plan(), spec)] == []
    assert find_refusal(spec)[0] == bugs[0]


def test_a_spec_that_allows_everything_has_no_control(monkeypatch):
    monkeypatch.setattr(SpecChecker, "find_wrong_step", lambda *_, **_named: None)
    assert find_refusal("quorum") is None


def test_a_control_whose_saved_run_no_longer_shows_its_bug_is_found_again(monkeypatch):
    monkeypatch.setattr("logproof.checkers.reference.spec_controls.saved_plans", lambda _run: ())
    assert find_refusal("end_to_end") is None
    monkeypatch.setattr("logproof.checkers.reference.bugs.SavedBugRun.is_shown", lambda _run: False)
    assert find_refusal("end_to_end")[0] == "position_at_end_of_batch"
