"""An action takes an array or a set, and explanations print it as one."""

# ruff: noqa: D101

import json

import pytest

import logproof
from logproof import NONE, Array, Id, Maybe, Record, SetOf, Spec, ablation, action, bound, contains, is_subset
from logproof.checkers.counterexample.conditions import find_guard
from logproof.specs.language.instance import at
from tests.checkers.prove.sampling import states_in_range
from tests.specs.language.ways_to_run import compiled_differences, symbolic_figures

MEMBERS = bound("members", 2, low=1, high=4, doc="members")
PARTITIONS = bound("partitions", 2, low=1, high=4, doc="partitions")
MEMBER = Id("member", MEMBERS)
PARTITION = Id("partition", PARTITIONS)
ANYBODY = ablation("anybody", "Partitions go to consumers that are no members.")
THIRD = ablation("third_is_unchecked", "Only two partitions are checked.")


class State(Record):
    joined = SetOf(MEMBER)
    target = Array(Maybe(MEMBER), PARTITION)


@action(members=SetOf(MEMBER))
def join(s, members):
    missing = s.joined & ~members
    if missing != 0:
        return False
    if is_subset(members, s.joined):
        return False
    s.joined = members
    return True


@action(assignment=Array(Maybe(MEMBER), PARTITION))
def assign(s, assignment):
    strangers = sum(1 for member in assignment if member != NONE and not contains(s.joined, member))
    if strangers > 0 and not ANYBODY and not (THIRD and PARTITIONS > 2):
        return False
    s.target = assignment
    return True


def targets_are_members(s):
    return all(member == NONE or contains(s.joined, member) for member in s.target)


SPEC = Spec("assignments", "Any assignment.", State, lambda _: None, (join, assign), invariants=(targets_are_members,))


def test_an_action_is_taken_with_every_array():
    result = logproof.explore(SPEC, partitions=3, options=logproof.SearchOptions(symmetric=False))
    assert result.distinct_states == 1 + 2 * 2**3 + 3**3
    assert logproof.explore(SPEC, partitions=3).symmetric


def test_a_step_prints_its_array():
    (entry,) = logproof.explore(
        SPEC, variant="anybody", options=logproof.SearchOptions(symmetric=False)
    ).verdict.trace.steps
    assert str(entry.step) == "assign(assignment=[0 1])"


def test_compiled_and_symbolic_code_agree_with_python():
    states = list(states_in_range(at(SPEC), 1, 20))
    assert compiled_differences(at(SPEC), states) == []
    assert symbolic_figures(at(SPEC), states[:5])[1] > 0


def test_a_proof_is_for_arrays_of_every_length():
    assert logproof.assert_proved(SPEC).is_for_every_size
    with pytest.raises(AssertionError, match="targets_are_members"):
        logproof.assert_proved(SPEC, variant="third_is_unchecked")


def test_a_refusing_guard_prints_a_set_as_a_set():
    instance = at(SPEC, members=3)
    state = next(instance.initial_states())
    state.joined = 0b101
    assert find_guard(instance, state, instance.actions[0], (0b010,)).text.endswith("where missing is {0,2}")
    assert find_guard(instance, state, instance.actions[0], (0b101,)).text.endswith(
        "members is {0,2}, s.joined is {0,2}"
    )


class Group:
    def __init__(self):
        self.joined = set()
        self.target = [None, None]

    def join(self, members):
        self.joined = set(members)

    def assign(self, assignment):
        self.target = list(assignment)

    def state(self):
        return {"joined": self.joined, "target": self.target}


def test_a_class_in_step_gets_a_list():
    logproof.assert_in_step(SPEC, Group, length=3, check_guards=False)


TestGroup = logproof.state_machine(SPEC, Group, check_guards=False).TestCase


@pytest.mark.parametrize(("assignment", "verdict"), [([1, None], "holds"), ([1, 0], "violated")])
def test_a_trace_has_an_array_as_a_list(tmp_path, assignment, verdict):
    steps = {"action": "join", "members": [1]}, {"action": "assign", "assignment": assignment}
    file = tmp_path / "trace.jsonl"
    file.write_text("".join(f"{json.dumps(step)}\n" for step in steps))
    assert logproof.check_trace(file, SPEC).verdict == verdict
