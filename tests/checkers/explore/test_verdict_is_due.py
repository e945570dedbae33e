"""Specs as users write them: each gets the verdict that is due, and one that does less than it seems gets none."""

import os
import subprocess
import sys

import pytest

from logproof.checkers.compiler.specs.successors import Generator
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.explore.symmetry.scalarsets import check_code
from logproof.checkers.host.load_spec import load_spec
from logproof.checkers.prove.induction.bounded import SafetyProperties, k_induction
from logproof.specs.language import SpecError
from logproof.specs.language.instance import at

TEXT = """
from enum import Enum, IntEnum

from logproof import *

CLIENT = Id("client", 2)


class Color(IntEnum):
    RED = 1
    BLUE = 2


class Word(Enum):
    YES = "yes"


NEXT = (Color.RED, Color.BLUE, Color.BLUE)


class Entry(Record):
    epoch = Int(0, 2)


class State(Record):
    n = Int(0, Color.BLUE)
    holders = SetOf(CLIENT)
    log = Seq(Entry, 1)
    {field}


def with_client(s, client):
    return insert(s.holders, client)


def checked(s):
    assert s.n >= 0
    return True


@action({initial_domain})
def initial(s{initial_parameter}):
    {initial}


@action(c=CLIENT)
def step(s, c):
    {step}
    return True


def never_negative(before, after):
    return after.n >= 0


SPEC = Spec("own", "Own.", State, initial, (step,), step_properties=(never_negative,))
"""


def instance_of(tmp_path, step, initial="pass", field=""):
    chooses = "first" in initial
    (tmp_path / "own.py").write_text(
        TEXT.format(
            step=step.replace("\n", "\n    "),
            initial=initial,
            field=field,
            initial_domain="first=CLIENT" if chooses else "",
            initial_parameter=", first" if chooses else "",
        )
    )
    return at(load_spec(f"{tmp_path / 'own.py'}:SPEC"))


def search(instance):
    return explore(instance, SearchOptions(workers=1, memory_bytes=1 << 30))


@pytest.mark.parametrize(
    ("step", "message"),
    [
        ("insert(s.holders, c)", "not used: it returns a new set, so write s.holders = insert(s.holders, c)"),
        ("if s.n == 0:\n    remove(s.holders, c)", "so write s.holders = remove(s.holders, c)"),
        ("with_client(s, c)", "the result of with_client(s, c) is not used"),
        ("own = s.holders\nown = insert(own, c)", "own is a copy of a set, and is never read again"),
        ("own = 0\nfor k in range(2):\n    own = insert(own, k)", "own is a copy of a set"),
        ("s.holders.add(c)", "write s.holders = insert(s.holders, c) for a set"),
        ("s.holders.discard(c)", "write s.holders = remove(s.holders, c)"),
        ("append(s.log, Entry(1))", "name each field: write Entry(field=value, ...)"),
        ("s.n = Color.GREEN", "Color has no GREEN; it has RED, BLUE"),
        ("s.n = Word.YES", "the spec language has only ints and bools"),
    ],
)
def test_code_that_does_less_than_it_seems_is_refused(tmp_path, step, message):
    with pytest.raises(SpecError, match=r"own\.py:\d+: step: ") as caught:
        search(instance_of(tmp_path, step))
    assert message in str(caught.value)


@pytest.mark.parametrize(
    "step",
    [
        "checked(s)",
        "own = insert(s.holders, c)\ns.holders = own",
        "own = 0\nfor k in range(2):\n    s.holders = own\n    own = insert(own, k)",
        "if len(s.log) > 0:\n    take(s.log, 0)",
    ],
)
def test_a_result_that_is_used_or_is_not_the_point_is_accepted(tmp_path, step):
    assert check_code(instance_of(tmp_path, step)) is None


def test_a_spec_that_never_changes_its_state_is_vacuous(tmp_path):
    instance = instance_of(tmp_path, "n = s.n\nn += 2", "s.holders = insert(0, first)")
    assert "no action ever changes the state" in search(instance).verdict.reason
    proved = k_induction(instance, SafetyProperties((), instance.spec.step_properties), 2)
    assert proved.verdict.reason.endswith("has a step that changes the state")


def test_a_step_between_initial_states_that_are_alike_is_a_change(tmp_path):
    result = search(instance_of(tmp_path, "s.holders = insert(0, c)", "s.holders = insert(0, first)"))
    assert (result.verdict.verdict, result.distinct_states, result.symmetric) == ("holds", 1, True)


def test_a_step_that_leaves_a_range_and_breaks_a_property_has_its_counterexample(tmp_path):
    verdict = search(instance_of(tmp_path, "s.n -= 1", "s.n = 2")).verdict
    assert (verdict.broken, verdict.trace.depth) == ("range", 3)


def test_members_of_an_int_enum_are_numbers(tmp_path):
    instance = instance_of(tmp_path, "s.n = NEXT[s.n] if s.n != Color.BLUE else Color.RED.value")
    result = search(instance)
    assert (result.verdict.verdict, result.distinct_states) == ("holds", 3)
    assert k_induction(instance, SafetyProperties((), instance.spec.step_properties), 2).verdict.verdict == "holds"


@pytest.mark.parametrize("step", ["s.n = 1", pytest.param("s.holders = insert(0, c)", marks=pytest.mark.deep)])
def test_a_state_may_have_hundreds_of_words(tmp_path, step):
    instance = instance_of(tmp_path, step, field="wide = Array(Int(0, 1 << 60), 210)")
    result = explore(instance, SearchOptions(workers=1, symmetric="insert" in step))
    assert (result.verdict.verdict, result.distinct_states) == ("holds", 2)


def test_engines_that_disagree_say_so(tmp_path, monkeypatch):
    right = Generator.step_checks
    monkeypatch.setattr(Generator, "step_checks", lambda self: (line.replace(" not ", " ") for line in right(self)))
    reason = search(instance_of(tmp_path, "s.n = 1")).verdict.reason
    assert reason.startswith("the two engines of logproof disagree: compiled code finds a step from (n=0 ")


def test_a_search_runs_with_code_for_all_processors(tmp_path):
    instance_of(tmp_path, "s.n = 1")
    command = [sys.executable, "-m", "logproof.cli.program", "explore", f"{tmp_path / 'own.py'}:SPEC"]
    done = subprocess.run(command, env=os.environ | {"LOGPROOF_CPU": "generic"}, capture_output=True, check=False)  # noqa: S603
    assert (done.returncode, done.stderr) == (0, b"")
