"""After any edit to a spec, a run that finds caches and a checkpoint of the old spec says what a first run says."""

import os
from pathlib import Path
from tempfile import mkdtemp

import pytest
from hypothesis import HealthCheck, assume, example, given, settings
from hypothesis import strategies as st

from logproof.checkers.compiler.specs import compile as compiler
from logproof.checkers.compiler.specs.cache_key import cache_key_of
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.explore.search import checkpoint
from logproof.checkers.host.load_spec import load_spec
from logproof.checkers.results.verdict import UserError
from logproof.specs.language.instance import at
from tests.checkers.explore.searches import figures

LIMITS = """
LIMIT = {constant}
TABLE = (1, {table})


def step(amount={default}):
    return {helper}
"""
LAMPS = '''
from enum import IntEnum
from pathlib import Path

import lamp_limits
from logproof import *

LAMP = Id("lamp", {ids})
START = bound("start", {bound}, low=0, high=3, doc="the first total")


class Level(IntEnum):
    HIGH = {enum}


class Light(Record):
    on = Bool()


@action()
def turn_on(s):
    s.on = {upper_action}
    return True


class State(Record):
    lit = Array(Bool(), LAMP)
    total = Int(0, {range})


def initial(s):
    s.total = START
    {initial}


@action(a=LAMP, n=Int(0, {domain}))
def light(s, a, n):
    """{docstring}"""
    if s.lit[a] or {guard}:
        return False
    s.lit[a] = True
    s.total += lamp_limits.step() * lamp_limits.TABLE[n]
    return True


@action(a=LAMP, b=LAMP)
def swap(s, a, b):
    if not s.lit[a] or s.lit[b]:
        return False
    s.lit[a] = False
    s.lit[b] = True
    return True


def at_most(limit):
    def is_small(s):
        return s.total <= limit + lamp_limits.LIMIT + Level.HIGH and {invariant}

    return is_small


def grows(before, after):
    return {step_property}


def is_met(s):
    return {reachable}


def mapping(s, up):
    up.on = {mapping}


LIGHT = Spec("light", "One light.", Light, lambda s: {upper_initial}, (turn_on,))
SPEC = Spec(
    "lamps", "Lamps.", State, initial, (light, swap), (at_most({closure}),), (grows,), (is_met,), refines={refines}
)
'''
CHOICES = {
    "constant": ("4", "0"),
    "table": ("1", "3"),
    "default": ("1", "2"),
    "helper": ("amount", "amount + 1"),
    "ids": ("3", "2"),
    "bound": ("0", "3"),
    "enum": ("1", "0"),
    "closure": ("0", "-3"),
    "range": ("9", "2"),
    "domain": ("1", "0"),
    "initial": ("pass", "s.lit[2 % len(s.lit)] = True", "s.total = int(Path(__file__ + '.start').read_text())"),
    "guard": ("False", "a == 0"),
    "invariant": ("True", "not s.lit[0]"),
    "step_property": ("after.total >= before.total", "after.lit[0] >= before.lit[0]"),
    "reachable": ("s.total > 1", "s.total > 8"),
    "mapping": ("any(s.lit[a] for a in range(len(s.lit)))", "s.lit[0]"),
    "upper_action": ("True", "False"),
    "upper_initial": ("None", "turn_on(s)"),
    "refines": ("(Refinement(LIGHT, mapping, {}),)", "()"),
}
"""The places of a spec that are edited, each with what may stand there."""
FIRST = {place: choices[0] for place, choices in CHOICES.items()} | {"docstring": "", "file": "0"}
EDITS = [(place, text) for place, choices in CHOICES.items() for text in choices[1:]]


def instance_of(folder, texts):
    """Write a spec over the last one, as an editor does within the same second, and load it."""
    for name, text in (("lamp_limits.py", LIMITS), ("lamps.py", LAMPS), ("lamps.py.start", "{file}")):
        (folder / name).write_text(text.format(**texts))
        os.utime(folder / name, (1e9, 1e9))
    return at(load_spec(f"{folder / 'lamps.py'}:SPEC"))


def respond(instance, saved=None):
    names = ("is_small", "grows", *(r.name for r in instance.spec.refines))
    result = explore(instance, SearchOptions(names, workers=1, memory_bytes=1 << 24, checkpoint=saved))
    return figures(result), getattr(result.verdict, "broken", None), result.symmetric


def compare_warm_and_cold(tmp_path, before, after):
    folder = Path(mkdtemp(dir=tmp_path))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(checkpoint, "SAVE_AT_LEAST", 1)
        respond(instance_of(folder, FIRST | before), folder / "saved")
        try:
            warm = respond(instance_of(folder, FIRST | before | after), folder / "saved")
        except UserError:
            assert FIRST | before != FIRST | before | after
            warm = respond(instance_of(folder, FIRST | before | after))
        patch.setenv("LOGPROOF_CACHE", str(folder / "cold"))
        for cached in (compiler.generate_module, compiler.load_module):
            cached.cache_clear()
        assert warm == respond(instance_of(folder, FIRST | before | after))
    return warm


def test_every_edit_changes_the_cache_key_and_a_docstring_does_not(tmp_path):
    edited = [FIRST, *(FIRST | {place: text} for place, text in EDITS)]
    digests = [cache_key_of(instance_of(tmp_path, texts)).digest for texts in edited]
    assert len(set(digests)) == len(digests)
    (tmp_path / "moved").mkdir()
    assert cache_key_of(instance_of(tmp_path / "moved", FIRST | {"docstring": "\n\nWords."})).digest == digests[0]


def test_a_new_refinement_is_examined_for_symmetry(tmp_path):
    after = {"refines": FIRST["refines"], "mapping": "s.lit[0]"}
    assert compare_warm_and_cold(tmp_path, {"refines": "()"}, after)[1:] == ("refines light", False)


def test_a_checkpoint_knows_its_initial_states_wherever_they_come_from(tmp_path):
    assert compare_warm_and_cold(tmp_path, {"initial": CHOICES["initial"][2]}, {"file": "6"})[1] == "is_small"


def test_a_constant_that_is_changed_in_a_running_process_is_seen(tmp_path):
    spec = instance_of(tmp_path, FIRST).spec
    assert respond(at(spec))[1] is None
    spec.initial.__globals__["lamp_limits"].LIMIT = 0
    assert respond(at(spec))[1] == "is_small"


@pytest.mark.deep
@settings(max_examples=80, deadline=None, derandomize=True, database=None, suppress_health_check=list(HealthCheck))
@given(st.lists(st.sampled_from(EDITS), max_size=3).map(dict), st.sampled_from([*EDITS, *FIRST.items()]))
@example({}, ("docstring", "Words."))
def test_after_any_edit_a_warm_run_equals_a_cold_one(tmp_path, before, edit):
    texts = FIRST | before | dict([edit])
    assume(all(int(one["bound"]) <= int(one["range"]) for one in (FIRST | before, texts)))  # or no state is initial
    compare_warm_and_cold(tmp_path, before, dict([edit]))
