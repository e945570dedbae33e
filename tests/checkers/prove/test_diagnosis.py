"""`logproof prove` of an included proof after an edit that leaves obligations open."""

import json
from dataclasses import replace

import pytest

from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.every_size.explanation import Explanation
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.every_size.prover import Prover
from logproof.checkers.prove.every_size.real_traces import can_be_searched
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.mining.atoms import Vocabulary
from logproof.checkers.prove.proof import OBLIGATIONS
from logproof.checkers.verify.proof_outcome import run_proof
from logproof.cli import prove
from logproof.cli.main import main
from logproof.cli.prove import open_obligations
from logproof.specs.language import Array, Bool, Id, Int, Record, SetOf, Spec, action, bound, contains, insert
from logproof.specs.language.instance import FIXED, at

NODES = bound("nodes", 2, low=1, high=3, doc="nodes")
NODE = Id("node", NODES)
SLACK = bound("slack", 0, low=0, high=3, doc="how many nodes may hurry")


class State(Record):
    """Nodes ask for a lock, are granted it, and enter."""

    asking = SetOf(NODE)
    is_granted = Array(Bool(), NODE)
    is_inside = Array(Bool(), NODE)
    weather = Int(0, 3)


@action(node=NODE)
def ask(s, node):
    s.asking = insert(s.asking, node)
    return True


@action(node=NODE)
def grant(s, node):
    if not contains(s.asking, node):
        return False
    s.is_granted[node] = True
    return True


@action(node=NODE)
def enter(s, node):
    if not s.is_granted[node]:
        return False
    s.is_inside[node] = True
    return True


@action(node=NODE)
def hurry(s, node):
    if not contains(s.asking, node) and node >= SLACK:
        return False
    s.is_inside[node] = True
    return True


def who_is_inside_has_asked(s):
    return all(contains(s.asking, node) for node in range(NODES) if s.is_inside[node])


def grants_were_asked_for(s):
    return all(contains(s.asking, node) for node in range(NODES) if s.is_granted[node])


SPEC = Spec("lock", "", State, lambda _: None, (ask, grant, enter))
LACKING = Theorem(at(SPEC), (who_is_inside_has_asked,))
COMPLETE = Theorem(at(SPEC), (who_is_inside_has_asked, grants_were_asked_for))
OPEN = "enter: who_is_inside_has_asked"


def proof_of(theorem):
    return ProtocolProof("lock", lambda _: theorem).as_proof("It locks.")


@pytest.fixture
def command(monkeypatch, capsys, tmp_path):
    """Runs `logproof prove lock` for a theorem, and returns its exit code and its output."""
    monkeypatch.setattr(open_obligations, "cache_folder", lambda: tmp_path)

    def run(theorem, *options):
        monkeypatch.setattr(prove, "find_proofs", lambda *_, **__: [proof_of(theorem)])
        return main(["prove", "lock", *options]), capsys.readouterr()

    return run


def test_a_missing_conjunct_is_unknown_with_the_fields_that_matter(command):
    code, output = command(LACKING)
    lines = output.out.splitlines()[1:]
    assert (code, "violated" in output.out + output.err) == (2, False)
    fields = dict(
        line.split(maxsplit=1) for line in lines if line.startswith("    ") and line[4] != " " and "  " in line[4:]
    )
    assert {name.partition("[")[0] for name in fields} == {"asking", "is_granted", "is_inside"}
    assert fields["asking"] == "{}"
    assert output.err.index("step: enter") < output.err.index("guessing")


def test_a_guessed_conjunct_fails_verify_until_it_is_in_the_source(monkeypatch):
    monkeypatch.setattr("logproof.checkers.prove.included.weakened_claims", lambda *_, **__: [])  # none are stored
    outcome = run_proof(proof_of(LACKING), OBLIGATIONS)
    assert outcome.verdict == "unknown"
    guess = Vocabulary(SPEC).function(outcome.problem.partition("Add to the inductive invariant:\n")[2])
    assert run_proof(proof_of(replace(LACKING, conjuncts=(*LACKING.conjuncts, guess))), OBLIGATIONS).problem is None


@pytest.mark.parametrize("slack", [1, 0], ids=["at its own bounds", "at those of the counterexample"])
def test_a_weak_guard_is_violated_by_a_trace(command, slack):
    spec = replace(SPEC, actions=(ask, hurry))
    code, output = command(replace(LACKING, instance=at(spec, slack=slack)))
    assert code == 1
    assert "who_is_inside_has_asked is violated by a trace of 1 step from an initial state" in output.out
    assert "slack=1:\n    1. hurry(node=0)\n" in output.out


@action()
def warm_up(s):
    s.weather += 1
    return True


def test_a_field_that_leaves_its_range_is_violated_by_a_trace(command):
    code, output = command(replace(COMPLETE, instance=at(replace(SPEC, actions=(*SPEC.actions, warm_up)))))
    assert (code, "4. warm_up" in output.out, "weather = 4 leaves its range" in output.out) == (1, True, True)


def test_an_open_obligation_is_told_before_the_next_one_is_tried(monkeypatch):
    events = []
    check = Prover.check_after_edit
    monkeypatch.setattr(Prover, "check_after_edit", lambda *given: events.append(given[1].key) or check(*given))
    theorem = replace(LACKING, instance=at(replace(SPEC, actions=(enter, grant, ask))))
    proof_of(theorem).run(deep=False, share=OBLIGATIONS._replace(tell=events.append))
    assert events.index(f"open: {OPEN}: not inductive") < events.index("ask: who_is_inside_has_asked")


def test_open_repeats_only_the_open_obligations_and_never_holds(command):
    def repeat(theorem):
        code, output = command(theorem, "--open", "--json")
        (shown,) = json.loads(output.out)
        return code, shown["obligations"], shown["open_obligations"]

    assert f"lock: open: {OPEN}" in command(LACKING)[1].err
    assert repeat(LACKING) == (2, 1, [OPEN])
    assert repeat(COMPLETE) == (2, 1, [])
    assert "has left no obligation open" in command(COMPLETE, "--open")[1].err


def lacking_theorem(_variant):
    return replace(LACKING, instance=at(replace(SPEC, actions=(ask, grant, enter, enter_too))))


@action(node=NODE)
def enter_too(s, node):
    return enter(s, node)


@pytest.mark.deep
def test_the_open_obligations_of_a_divided_proof_get_one_guess(monkeypatch):
    monkeypatch.setattr(prove, "default_processes", lambda: 2)
    proof = replace(ProtocolProof("lock", lacking_theorem).as_proof("It locks."), is_slow=True)
    result = prove.prove(proof, deep=False)
    assert (result.verdict, len(result.open_obligations)) == ("unknown", 2)
    assert result.detail.splitlines()[:2] == [f"{key}: not inductive" for key in sorted(result.open_obligations)]
    assert result.detail.count("Add to the inductive invariant") == 1


def test_only_the_refinement_of_replication_is_left_out_of_the_searches():
    theorem = proofs()["replication_messages"].run.theorem(FIXED)
    predicates = *theorem.state_predicates, *theorem.step_predicates
    assert [one.__name__ for one in predicates if not can_be_searched(theorem, one)] == ["refines_log_order"]


def test_open_is_refused_for_a_spec(capsys):
    assert main(["prove", "own.py:SPEC", "--open"]) != 0
    assert "--open is for the included proofs" in capsys.readouterr().err


def test_a_long_value_goes_on_in_further_lines():
    value = "{" + ", ".join(f"(kind=VOTE sender={number})" for number in range(30)) + "}"
    lines = list(Explanation({}, {"messages": value}, None, {}, None).lines())[1:]
    assert max(map(len, lines)) < 100
    assert " ".join(lines).split() == ["messages", *value.split()]


@pytest.mark.deep
def test_the_conjunct_that_a_main_spec_lacks_is_guessed():
    proof = proofs()["group_offsets"].run
    theorem = proof.theorem(FIXED)
    conjuncts = tuple(one for one in theorem.conjuncts if one.__name__ != "later_commits_are_unsent")
    result = replace(proof, theorem=lambda _: replace(theorem, conjuncts=conjuncts))(deep=False)
    assert result.verdict == "unknown"
    assert "s.offsets.sent > i1" in result.detail.partition("Add to the inductive invariant:")[2]
