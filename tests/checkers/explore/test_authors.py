"""What authors of specs ask for: coverage, arrays as parameters of `initial`, wide states, tables in notebooks."""

import itertools
import sys
from concurrent.futures import ThreadPoolExecutor
from threading import Event

import numpy as np
import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.explore.search import initial_states, optimisation
from logproof.checkers.host.load_spec import load_spec
from logproof.checkers.prove.induction.bounded import SafetyProperties, k_induction
from logproof.specs.language import SpecError
from logproof.specs.language.instance import at
from tests.checkers.explore.search.test_breadth_first import levels
from tests.checkers.explore.searches import figures, found, replication, search
from tests.checkers.explore.single_states import graph_of

OPTIONS = {"workers": 1, "memory_bytes": 1 << 26}


def spec_of(tmp_path, text):
    (tmp_path / "own.py").write_text(f"from logproof import *\n{text}")
    return load_spec(f"{tmp_path / 'own.py'}:SPEC")


# -------------------------------------------------------------------------------------------------------- coverage

TYPO = """
CHEAT = ablation("cheat", "It counts twice.")
class State(Record):
    x = Int(0, 5)
    refunded = Bool()
def refund(s):
    s.refunded = True
@action()
def up(s):
    if s.x == 3:
        return False
    s.x += 1
    if CHEAT:
        s.x = min(s.x + 1, 3)
    if s.x > {limit}:
        refund(s)
        s.x = 3
    return True
def free(s):
    if s.refunded and s.x < 3:
        return False
    return True
SPEC = Spec("typo", "A typo.", State, lambda s: None, (up,), (free,))
"""


@pytest.mark.parametrize(
    ("limit", "lines"), [(3, ["8: refund: s.refunded = True", "17: up: refund(s)"]), (2, [])], ids=["typo", "fixed"]
)
def test_coverage_names_the_branch_behind_a_typo_and_nothing_that_is_expected(tmp_path, limit, lines):
    result = explore(at(spec_of(tmp_path, TYPO.format(limit=limit))), SearchOptions(coverage=True, **OPTIONS))
    assert (result.verdict.verdict, result.distinct_states) == ("holds", 4)
    assert [line.partition("own.py:")[2] for line in result.unreached] == lines


@pytest.mark.deep
def test_coverage_is_what_a_tracer_sees_of_plain_python():

    instance, ran = replication(), set()
    engine, result = search(instance, coverage=True)
    assert figures(result) == figures(found())

    def trace(frame, event, _):
        if "specs/replica" not in frame.f_code.co_filename:
            return None
        ran.update([(frame.f_code.co_filename, frame.f_lineno)] if event == "line" else [])
        return trace

    sys.settrace(trace)
    try:
        for words in graph_of(instance).states:
            before = instance.packing.decode(words)
            for (_, after), check in itertools.product(instance.steps(before), instance.spec.step_properties):
                instance.predicate(check)(before, after)
    finally:
        sys.settrace(None)
    covered = engine.compiled.generator.translator.covered
    noted = dict(zip(covered.lines, engine.control[covered.first_word :].tolist(), strict=True))
    assert {0, 1} == set(noted.values())
    assert {line for line, word in noted.items() if word != ((line.file, line.number) in ran)} <= {
        line for line in noted if line.function in {p.__name__ for p in instance.spec.reachable}
    }


# ------------------------------------------------------------------------------------------ arrays of `initial`

ARRAYS = """
NODE = Id("node", 3)
class State(Record):
    load = Array(Int(0, 3), NODE)
    links = Array(Array(Bool(), 2), 2)
    first = Int(0, 2)
@action(load=Array(Int(0, 2), NODE), first=Int(0, 2), links=Array(Array(Bool(), 2), 2))
def initial(s, load, first, links):
    if sum(load[n] for n in range(3)) != {total}:
        return False
    s.load = load
    s.first = first
    s.links[0] = links[first % 2]
    s.links[1][1] = links[0][0]
    return True
@action(a=NODE, b=NODE)
def move(s, a, b):
    if s.load[a] == 0 or s.load[b] == 3:
        return False
    s.load[a] -= 1
    s.load[b] += 1
    return True
def is_kept(s):
    return sum(s.load[n] for n in range(3)) == 2
SPEC = Spec("arrays", "Arrays.", State, initial, (move,), (is_kept,))
"""


def test_initial_takes_every_value_of_an_array_in_plain_python_and_compiled(tmp_path, monkeypatch):
    instance = at(spec_of(tmp_path, ARRAYS.format(total=2)))
    loads = {tuple(state.load.values) for state in instance.initial_states()}
    assert loads == {load for load in itertools.product(range(3), repeat=3) if sum(load) == 2}
    plain = np.concatenate(list(initial_states.initial_rows(instance)))
    monkeypatch.setattr(initial_states, "COMPILED_BINDINGS_MIN", 0)
    assert initial_states.compiled_initial(instance) is not None
    assert np.array_equal(np.concatenate(list(initial_states.initial_rows(instance))), plain)
    monkeypatch.setattr("logproof.checkers.explore.symmetry.scalarsets.INITIAL_MAX", 10)  # so its code is examined
    result = explore(instance, SearchOptions(**OPTIONS))
    assert (result.verdict.verdict, result.symmetric, result.distinct_states) == ("holds", True, 2 * 16)


@pytest.mark.parametrize(("total", "verdict"), [(2, "holds"), (3, "violated")])
def test_the_prover_takes_every_value_of_an_array(tmp_path, total, verdict):
    spec = spec_of(tmp_path, ARRAYS.format(total=total))
    assert k_induction(at(spec), SafetyProperties(spec.invariants), 1).verdict.verdict == verdict


def test_an_array_of_records_is_no_parameter(tmp_path):
    spec = spec_of(tmp_path, ARRAYS.format(total=2).replace("load=Array(Int(0, 2), NODE)", "load=Array(State, 2)"))
    with pytest.raises(SpecError, match=r"initial\(load\): a parameter holds numbers, ids and sets, and no records"):
        explore(at(spec))


# ------------------------------------------------------------------------------------------------- the fast paths

WIDE = """
class State(Record):
    before = Array(Int({low}, {high}), {length})
    log = Seq(Int(0, 2), 2)
    marks = Array(Maybe(Int(0, 2)), 7)
    after = Array(Int({low}, {high}), {length})
    {bag}
@action(i=Int(0, 2))
def up(s, i):
    s.before[({a} * i) % {length}] = {low} + 1
    s.after[({b} + i) % {length}] = {high} if len(s.log) == 1 else {low}
    return True
@action()
def note(s):
    if is_full(s.log):
        s.marks[{mark}] = take(s.log, 0)
        truncate(s.log, 0)
    else:
        append(s.log, 1 + len(s.log))
    return True
@action()
def too_far(s):
    s.after[{length} - 1] = {high} + {beyond}
    return s.marks[{mark}] != NONE
SPEC = Spec("wide", "Wide.", State, lambda s: None, (up, note, too_far))
"""


@pytest.mark.parametrize(
    "seed", [0, 12, *(pytest.param(seed, marks=pytest.mark.deep) for seed in range(1, 24) if seed != 12)]
)
def test_wide_states_are_packed_as_plain_python_packs_them(tmp_path, seed):
    chance = np.random.default_rng(seed)
    low, high, length = [(-(1 << 40), 1 << 40, 6), (-5, 100, 45), (3, 1000, 31), (-1, 1 << 20, 14)][seed % 4]
    length *= 1 if seed < 12 else 3  # these are collapsed, and more of them are unpacked by their changes
    a, b, mark = chance.integers(length), chance.integers(length), chance.integers(7)
    bag = "net = Bag(type('Letter', (Record,), {'n': Bool()}), 1)" if seed % 5 == 4 else ""
    values = {"low": low, "high": high, "length": length, "a": a, "b": b, "mark": mark, "bag": bag}
    instance = at(spec_of(tmp_path, WIDE.format(beyond=0, **values)))
    engine, _ = search(instance, workers=1)
    assert (engine.compiled.generator.is_wide, engine.compiled.generator.repacks) == (True, not bag)
    assert levels(engine) == graph_of(instance).levels
    verdict = search(at(spec_of(tmp_path, WIDE.format(beyond=1, **values))), workers=1)[1].verdict
    assert (verdict.broken, verdict.trace.depth) == ("range", 4)


def test_code_of_each_optimisation_finds_the_same_and_the_best_one_is_used_again(tmp_path, monkeypatch):
    monkeypatch.setenv("LOGPROOF_CACHE", str(tmp_path))  # without the code of an earlier run of this test
    instance, found = at(spec_of(tmp_path, ARRAYS.format(total=2).replace('"arrays"', '"thorough"'))), []
    for name, usual, thorough in (("quick", 1, 1), ("usual", -1, 1), ("thorough", 1, -1), ("thorough", 1, 1)):
        monkeypatch.setattr(optimisation, "USUAL_SECONDS_PER_BYTE_ALONE", usual)
        monkeypatch.setattr(optimisation, "THOROUGH_SECONDS_PER_BYTE", thorough)
        engine, result = search(instance, workers=1)
        assert engine.tasks[0].expand.optimisation == name
        found.append((figures(result), levels(engine)))
    assert found == [found[0]] * 4


def test_a_search_goes_on_with_its_code_while_another_thread_compiles_better_code(tmp_path, monkeypatch):
    monkeypatch.setenv("LOGPROOF_CACHE", str(tmp_path))
    monkeypatch.setattr(optimisation, "USUAL_SECONDS_PER_BYTE_ALONE", 1)
    instance = at(spec_of(tmp_path, ARRAYS.format(total=2).replace('"arrays"', '"meanwhile"')))
    optimiser, may_compile = search(instance, workers=1)[0].optimiser, Event()
    monkeypatch.setattr(optimisation, "USUAL_SECONDS_PER_BYTE", -1)
    with ThreadPoolExecutor(1) as helpers:
        helpers.submit(may_compile.wait)
        meanwhile = optimiser.best(lambda: 1, helpers).optimisation
        may_compile.set()
    assert (meanwhile, optimiser.best(lambda: 1, helpers).optimisation) == ("quick", "usual")


LINE = """
class State(Record):
    n = Int(0, 300_000)
@action()
def up(s):
    if s.n == 300_000:
        return False
    s.n += 1
    return True
def is_far(s):
    return s.n == 200_001
SPEC = Spec("line", "A line.", State, lambda s: None, (up,), reachable=(is_far,))
"""


def test_a_long_line_takes_few_rounds(tmp_path):
    seen, instance = [], at(spec_of(tmp_path, LINE))
    result = search(instance, progress=seen.append)[1]
    assert figures(result) == ("holds", 300_001, 300_000, 300_000, {"up": 300_000}, {"is_far": 200_001})
    assert len(seen) < 100
    assert search(instance, max_states=1_000)[1].distinct_states == 1_000


# -------------------------------------------------------------------------------------------------------- notebooks

NESTED = """
class Node(Record):
    term = Int(0, 1, names=("<old>", "<new>"))
    vote = Int(0, 1)
class State(Record):
    nodes = Array(Node, 2)
    log = Seq(Node, 2)
def initial(s):
    add(s.log)
@action()
def step(s):
    s.nodes[1].term = 1
    s.log[0].vote = 1
    return True
def stays(s):
    return s.nodes[1].term == 0
SPEC = Spec("nested", "Nested.", State, initial, (step,), (stays,))
"""


def test_a_notebook_gets_tables_with_only_the_fields_that_changed(tmp_path):
    shown = explore(at(spec_of(tmp_path, NESTED)), SearchOptions(**OPTIONS))._repr_html_()
    assert shown.startswith("<table><caption>violated: stays</caption>")
    assert ">nodes[1].term=&lt;new&gt; log[0].vote=1</td>" in shown
