"""Several processes can share a proof. Together they do exactly what one does."""

from dataclasses import replace

import pytest
from msgspec.structs import astuple

from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.proof import (
    CONTROLS,
    NegativeControl,
    Proof,
    ProofResult,
    carry_out,
    carry_out_share,
    join_shares,
    shares_for,
)
from logproof.checkers.verify import proofs as proof_checks
from logproof.checkers.verify.proof_outcome import run_proof
from logproof.checkers.verify.results import runner
from logproof.checkers.verify.results.divided import join_used_code
from logproof.checkers.verify.results.kept_results import UsedCode

CONTROL = NegativeControl("bug", failed=True, clauses=("REP-1",))
HELD = ProofResult("holds", 2, 0, 0.0, (CONTROL,), divided=("a", "b"))
PROOF = Proof("p", ("REP-1",), "", {}, lambda deep: HELD, clauses=("REP-1",))  # noqa: ARG005


def test_the_shares_have_each_item_once():
    assert sorted(item for share in shares_for(3) for item in share.of(range(10))) == list(range(10))


@pytest.mark.parametrize(
    ("other", "verdict"),
    [
        (HELD, "holds"),
        (replace(HELD, verdict="unknown"), "unknown"),
        (replace(HELD, verdict="violated"), "violated"),
        (replace(HELD, divided=("b", "a")), "unknown"),
    ],
)
def test_a_proof_holds_only_if_all_shares_of_the_same_obligations_do(other, verdict):
    assert join_shares(PROOF, [HELD, other]).verdict == verdict


def test_each_clause_needs_a_control_in_some_share():
    proof = replace(PROOF, clauses=("REP-1", "REP-3"))
    assert join_shares(proof, [HELD, HELD]).verdict == "unknown"
    other = replace(HELD, controls=(replace(CONTROL, clauses=("REP-3",)),))
    assert join_shares(proof, [HELD, other]).verdict == "holds"


@pytest.mark.parametrize("name", ["idempotent_producer", "round_robin_any_group"])
def test_shares_have_the_obligations_and_the_controls_of_the_whole(name):
    proof = proofs()[name]
    whole = carry_out(proof, deep=False)
    joined = join_shares(proof, [carry_out_share(proof, share, deep=False) for share in shares_for(2)])
    assert whole.is_sound
    assert replace(joined, seconds=0) == replace(whole, seconds=0)


@pytest.mark.parametrize("name", ["idempotent_producer", "round_robin_any_group"])
def test_the_check_of_the_obligations_and_that_of_the_controls_together_are_the_proof(name):
    checks = {check.name: check for check in proof_checks.checks()}
    obligations, controls = checks[f"proof-{name}"].run(), checks[f"proof-{name}-controls"].run()
    whole = run_proof(proofs()[name])
    assert (obligations.problem, controls.problem, whole.problem) == (None, None, None)
    assert "fails without" not in obligations.summary
    assert f"{obligations.summary}; {controls.summary}" == whole.summary
    assert obligations.figures | controls.figures == whole.figures


def test_a_control_that_passes_fails_the_check_of_the_controls():
    passing = replace(HELD, controls=(replace(CONTROL, failed=False),))
    outcome = run_proof(replace(PROOF, run=lambda **_: passing), CONTROLS)
    assert outcome.problem == "proved, but so are these negative controls: bug"


def test_verify_spreads_a_long_proof_over_spare_workers(monkeypatch):
    check = next(check for check in proof_checks.checks() if check.name == "proof-idempotent_producer")
    monkeypatch.setattr(runner, "task_of", lambda *_, **__: pytest.fail("the proof was not divided"))
    (result,) = runner.run_checks([replace(check, is_long=True)], runner.Resources(workers=2))
    assert result.outcome == check.run()


def test_a_divided_check_depends_on_all_that_any_part_has_used():
    ranks = {"a.py": (0, 1)}
    functions = {"a.py": ("f",), "b.py": (), "checkers/join.py": ()}
    first = UsedCode(("a.py",), {"x": "1"}, {"file:a": "1", "file:both": "1"}, functions, ("c.py",), ranks)
    functions = {"a.py": ("g",), "checkers/join.py": ()}  # it has read all of b.py
    second = UsedCode(("b.py",), {"y": "2"}, {"file:both": "2"}, functions, (), ranks)
    inputs = {"file:a": "1", "file:both": ""}
    joined = UsedCode(("a.py", "b.py"), {"x": "1", "y": "2"}, inputs, {"a.py": ("f", "g")}, ("c.py",), ranks)
    assert join_used_code([first, second]) == joined
    assert all(astuple(first))  # a further field of UsedCode must be joined too
