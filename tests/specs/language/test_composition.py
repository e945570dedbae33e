"""A spec that includes others is an ordinary spec to every engine."""

# ruff: noqa: D101

import inspect
from dataclasses import replace

import pytest

import logproof
from logproof import Include, Nested, Record, SpecError, compose, together
from logproof.checkers.counterexample.conditions import find_guard, refusing_conditions
from logproof.checkers.explore.liveness.liveness import check_liveness
from logproof.checkers.explore.options import SearchOptions
from logproof.specs.language.instance import Step, at, variants
from logproof.specs.language.joint_steps import join
from tests.checkers.prove.sampling import states_in_range
from tests.specs.language import composed
from tests.specs.language.composed import LOCK, LOCK_SPEC, MAILBOX, MAILBOX_SPEC, SPEC, TWICE
from tests.specs.language.ways_to_run import compiled_differences, symbolic_figures


def liveness_verdicts(instance):
    verdicts = check_liveness(instance, None, SearchOptions(workers=1)).verdicts
    return {name: verdict.verdict for name, verdict in verdicts.items()}


def test_the_whole_has_the_actions_properties_bounds_and_bugs_of_its_parts():
    assert [action.__name__ for action in SPEC.actions] == ["acquire", "post", "collect"]
    assert [one.__name__ for one in (*SPEC.invariants, *SPEC.step_properties, *SPEC.auxiliary_invariants)] == [
        "room_is_within_size",
        "is_not_stolen",
        "room_is_counted",
    ]
    assert [bound.name for bound in SPEC.bounds] == ["clients"]
    assert list(variants(SPEC)) == ["fixed", "stolen", "never_released"]


@pytest.mark.parametrize("clients", [2, 3])
def test_the_whole_has_the_states_of_the_same_system_written_by_hand(clients):
    options = logproof.SearchOptions(liveness=False)
    whole, by_hand = (logproof.explore(spec, options=options, clients=clients) for spec in (SPEC, composed.BY_HAND))
    assert whole.verdict.verdict == "holds"
    assert (whole.distinct_states, whole.max_depth, whole.symmetric) == (
        by_hand.distinct_states,
        by_hand.max_depth,
        True,
    )


def test_compiled_and_symbolic_code_agree_with_python():
    states = list(states_in_range(at(SPEC), 1, 30))
    assert compiled_differences(at(SPEC), states) == []
    assert symbolic_figures(at(SPEC), states[:10])[1] > 0


def test_the_proof_of_the_whole_uses_the_invariants_of_the_parts():
    proof = logproof.assert_proved(SPEC, liveness=False)
    assert (proof.is_for_every_size, proof.mined) == (True, ())


def test_a_spec_can_be_included_twice_and_each_copy_has_its_own_bugs():
    assert logproof.explore(TWICE, clients=1).distinct_states == 4
    assert logproof.explore(TWICE, variant="right_stolen").verdict.broken == "right_is_not_stolen"
    assert logproof.explore(TWICE, variant="left_stolen").verdict.broken == "left_is_not_stolen"


def test_liveness_and_replaced_actions_carry_over_to_joint_steps():
    assert liveness_verdicts(at(TWICE)) == {"left_is_released": "holds"}
    assert liveness_verdicts(at(TWICE, "left_never_released")) == {"left_is_released": "violated"}
    assert liveness_verdicts(at(SPEC)) == {"is_released": "violated"}  # nobody has to collect a message
    instance = at(SPEC, "never_released")
    state = next(instance.initial_states())
    for action in "acquire", "post":
        state = instance.take(state, Step(action, (("client", 1),)))
    assert (state.lock.holder, len(state.mailbox.messages)) == (1, 1)


def test_a_refused_step_is_explained_by_the_guard_in_its_part():
    instance = at(SPEC)
    state = next(instance.initial_states())
    state.lock.holder = 0
    guard = find_guard(instance, state, instance.actions[0], (1,))
    assert guard.text.startswith("s.holder != NONE and (not STOLEN) (specs/language/composed.py:")
    assert guard.comment == "the lock is held"


class Empty(Record):
    pass


class WithoutSubstitution(Record):
    mailbox = Nested(MAILBOX_SPEC.state)


def takes_owner(_s, owner):
    return owner == 0


@pytest.mark.parametrize(
    ("declare", "message"),
    [
        (lambda: compose(LOCK_SPEC, name="a", doc="", state=Empty), "takes each spec as Include"),
        (lambda: compose(LOCK, name="a", doc="", state=Empty), "must have the field lock = Nested"),
        (lambda: compose(MAILBOX, name="a", doc="", state=WithoutSubstitution), "mailbox = Nested.PART.state"),
        (lambda: compose(Include(LOCK_SPEC), name="a", doc="", state=Empty), "Empty must be derived from"),
        (lambda: compose(LOCK, name="a", doc="", state=composed.State, expects={"stole": ()}), "parts have stolen"),
        (lambda: Include(LOCK_SPEC, bounds={"client": 1}), "no bound 'client'; did you mean"),
        (lambda: Include(LOCK_SPEC, without=(composed.post,)), "post, which is no part of that spec"),
        (lambda: LOCK["aquire"], "did you mean"),
        (lambda: together(LOCK["acquire"], takes_owner), "takes_owner takes owner, but the steps declare client"),
        (lambda: together(composed.acquire, composed.post), "client is Id.'writer', writers. in post"),
        (lambda: together(LOCK["acquire"], "release"), "takes functions, not 'release'"),
    ],
)
def test_a_wrong_declaration_says_what_would_be_right(declare, message):
    with pytest.raises(SpecError, match=message):
        declare()


def test_two_parts_with_an_action_of_the_same_name_are_refused():
    other = replace(composed.RIGHT, prefix="")
    spec = compose(replace(other, under="left"), other, name="a", doc="", state=composed.TwoLocks)
    with pytest.raises(SpecError, match="2 of its actions are called acquire"):
        _ = at(spec).actions


def test_an_initial_step_that_does_nothing_is_compared_with_nothing():
    """The prover refuses to compare None with False."""
    initial = join([lambda _: None], "initial", is_initial=True)
    assert "==" not in inspect.getsource(initial)


def test_a_refusal_names_the_alternative_that_has_held():
    def passes(limit, flags):
        for offset in range(2):  # noqa: SIM110 - as a spec has it
            if offset >= limit or not flags[offset]:
                return False
        return True

    (condition,) = refusing_conditions(lambda: passes(9, [True, False]), lambda *_: None)
    assert condition.text == "not flags[offset]"
