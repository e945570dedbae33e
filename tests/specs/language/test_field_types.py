"""Enums, optional records and sets of records: in all engines against Python's own values, and in reports."""

from enum import IntEnum

import numpy as np
import pytest

import logproof as language
from logproof import NONE, Array, Eventually, Fairness, Int, Maybe, OneOf, Record, SetOf, Spec, SpecError, action, add
from logproof.checkers.counterexample.file_format import from_violation, loads, to_json
from logproof.checkers.counterexample.itf import to_itf
from logproof.checkers.counterexample.replay import Replayed, replay_violation
from logproof.checkers.counterexample.validation import violation_of
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.liveness.liveness import check_liveness
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.explore.search import initial_states
from logproof.checkers.explore.symmetry.scalarsets import errors_in, examine
from logproof.checkers.prove.induction.bounded import SafetyProperties, k_induction
from logproof.checkers.results.state_changes import describe_changes
from logproof.checkers.results.verdict import Violated
from logproof.specs.language.instance import at
from tests.checkers.prove.agreement import agreement
from tests.specs.language.random_fields import random_actions, search_twin, spec_of
from tests.specs.language.ways_to_run import compiled_differences

SMALL = {"workers": 1, "memory_bytes": 1 << 24}


def seeds(count, *slow):
    return [pytest.param(seed, marks=() if seed in slow else pytest.mark.deep) for seed in range(count)]


@pytest.mark.parametrize("seed", seeds(36, 0, 1))
def test_the_explorer_agrees_with_values_of_python(tmp_path, seed):
    actions = random_actions(seed)
    instance = spec_of(actions, tmp_path / f"fields_{seed}.py")
    result = explore(instance, SearchOptions(symmetric=False, **SMALL))
    is_violated = isinstance(result.verdict, Violated)
    found = result.verdict.trace.depth if is_violated else (result.distinct_states, result.transitions)
    assert found == search_twin(actions)
    assert not is_violated or isinstance(replay_violation(instance, result.verdict), Replayed)


def some_states(instance):
    chance, states = np.random.default_rng(0), list(instance.initial_states())
    for _ in range(40):
        state, one = states[chance.integers(len(states))], instance.actions[chance.integers(3)]
        after = instance.fire(state, one, list(one.bindings())[chance.integers(6)])
        states += [] if after is None else [after]
    for state in states:
        state.steps = min(state.steps, 2)
    return states[-5:]


@pytest.mark.parametrize("seed", seeds(24, 2))
def test_the_prover_and_symmetry_agree_with_plain_python(tmp_path, seed):
    instance = spec_of(random_actions(seed), tmp_path / f"fields_{seed}.py")
    states = some_states(instance)
    assert agreement(instance, states).difference is None
    assert compiled_differences(instance, states) == []


@pytest.mark.parametrize(
    ("test", "is_symmetric"),
    [
        ("s.inbox[k] != NONE and s.inbox[k].sender == n", True),
        ("s.inbox[k].sender == n", False),
        ("s.inbox[n] != NONE and s.inbox[k].sender == n", False),
        ("s.inbox[k] == NONE and s.inbox[k].sender == n", False),
    ],
)
def test_a_loop_that_may_read_a_field_of_none_depends_on_the_order_of_ids(tmp_path, test, is_symmetric):
    instance = spec_of([[(f"any({test} for k in range(2))", "")]], tmp_path / "loop.py")
    assert bool(examine(instance).symmetry.kinds) == is_symmetric


class Code(IntEnum):
    """It has gaps."""

    UNKNOWN = -1
    OK = 0
    FENCED = 47


class Role(IntEnum):
    """It does not start at 0."""

    VOTER = 1
    LEADER = 3


class Reply(Record):
    """A message."""

    code = OneOf(Code)


class State(Record):
    """One of each."""

    last = Maybe(Reply)
    seen = SetOf(Reply, 3)


@action(code=OneOf(Code))
def respond(s, code):
    if s.last == NONE:
        add(s.last)
    s.last.code = code
    language.append(s.seen, s.last)
    return len(s.seen) < 3 and code == (Code.OK if len(s.seen) == 2 else Code.FENCED)


def one_response(s):
    return len(s.seen) < 2


RESPONSES = Spec("answers", "Responses.", State, lambda _: None, (respond,), (one_response,))


def test_reports_show_names_records_and_sets():
    instance = at(RESPONSES)
    verdict = explore(instance, SearchOptions(**SMALL)).verdict
    assert [str(entry.step) for entry in verdict.trace.steps] == ["respond(code=FENCED)", "respond(code=OK)"]
    assert repr(verdict.trace.initial) == "(last=none seen={})"
    assert describe_changes(verdict.trace.states)[1:] == [
        "last=(code=FENCED) seen+(code=FENCED)",
        "last.code=OK seen+(code=OK)",
    ]
    first, _, last = to_itf(instance, verdict)["states"]
    assert (first["last"], last["last"]) == ("none", {"code": "OK"})
    assert last["seen"] == {"#set": [{"code": "OK"}, {"code": "FENCED"}]}
    text = to_json(from_violation(instance, verdict))
    assert violation_of(loads(text.encode()), instance) == verdict
    with pytest.raises(language.UserError, match="code = 5: must be one of -1, 0, 47"):
        violation_of(loads(text.replace('"code": 0', '"code": 5').encode()), instance)
    assert k_induction(instance, SafetyProperties((one_response,)), 2).verdict.trace.depth == 2


class Roles(Record):
    """Fields whose ranges have gaps."""

    role = Maybe(OneOf(Role))
    roles = Maybe(SetOf(OneOf(Role)))


@action(role=Maybe(OneOf(Role)), roles=Maybe(SetOf(OneOf(Role))))
def choose(s, role, roles):
    s.role, s.roles = role, roles
    return True


def is_a_member(s):
    return s.role in (NONE, Role.VOTER, Role.LEADER) and s.roles in (NONE, 0, 2, 8, 10)


def test_parameters_and_proofs_have_only_the_members(monkeypatch):
    instance = at(Spec("roles", "Roles.", Roles, choose, (choose,), (is_a_member,)))
    monkeypatch.setattr(initial_states, "COMPILED_BINDINGS_MIN", 1)
    result = explore(instance, SearchOptions(**SMALL))
    assert (result.verdict.verdict, result.distinct_states, result.transitions) == ("holds", 15, 15 * 15)
    assert k_induction(instance, SafetyProperties((is_a_member,)), 1).verdict.verdict == "holds"


class Counted(Record):
    """Its field has the name of one that a Maybe has itself."""

    count = Int(0, 1)


@pytest.mark.parametrize(
    ("declare", "message"),
    [
        (lambda: OneOf(Reply), r"OneOf\(Reply\): takes a class that is derived from enum.IntEnum"),
        (lambda: Array(Code, 2), r"write OneOf\(Code\)"),
        (lambda: Maybe(OneOf(Code)), "-1 means none"),
        (lambda: SetOf(Reply), r"write SetOf\(Reply, size\)"),
        (lambda: SetOf(Int(0, 1), 2), "only a set of records has a size"),
        (lambda: Maybe(Counted), "can't have a field called count"),
        (lambda: Maybe(State), "holds a bag"),
    ],
)
def test_wrong_declarations_are_refused(declare, message):
    with pytest.raises(SpecError, match=message):
        _ = at(Spec("wrong", "Wrong.", type("Wrong", (Record,), {"x": declare()}), lambda _: None, ())).struct


def misuse(s):
    s.last = 0
    s.last.cod = Code.OK
    return s.last == 1


def test_a_maybe_of_a_record_is_no_number():
    errors = [error.text for error in errors_in(at(Spec("wrong", "Wrong.", State, lambda _: None, (misuse,))))]
    assert errors == [
        "s.last holds a record of type Maybe[Reply], but gets a number",
        "Reply has no field 'cod'; did you mean 'code'?",
        "s.last == 1 compares a record of type Reply with a number",
    ]


class Level(Record):
    """A counter that a constraint bounds."""

    n = Int(0, 3)


def rise(s):
    s.n += 1
    return True


@language.for_each(n=Int(1, 9))
def has_reached(s, n):
    return s.n >= n


def is_low(s):
    return s.n < 3


def test_one_value_that_is_cut_off_leaves_a_property_for_each_unknown():
    promise = Eventually("rises", has_reached, (Fairness((rise,)),), once=True)
    spec = Spec("level", "A level.", Level, lambda _: None, (rise,), liveness=(promise,), constraints=(is_low,))
    assert check_liveness(at(spec), None, SearchOptions(**SMALL)).verdicts["rises"].reason == (
        "rises has no counterexample within the constraint, but has_reached(n=4) is still due after 1 state outside, "
        "the first at depth 3; to decide it, bound the spec by guards"
    )
