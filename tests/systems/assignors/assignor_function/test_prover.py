"""Z3 proves a plain function, finds what no sample would, and claims nothing where it can't follow the code."""

import ast
import itertools
from types import SimpleNamespace

import pytest
import z3

from logproof.checkers.assignors.promises import BALANCES, RULES, Rebalance
from logproof.checkers.assignors.quality import ownership_faults
from logproof.systems.assignors.assignor_function.any_balance import progressions
from logproof.systems.assignors.assignor_function.known_code import unknown_construct
from logproof.systems.assignors.assignor_function.partition_loops import independent_ranges
from logproof.systems.assignors.assignor_function.prover import FunctionProver
from logproof.systems.assignors.plain_function import PlainFunction
from tests.checkers.assignors import functions
from tests.systems.assignors.assignor_function import effects
lazy from tests.checkers.assignors.functions import checks_types


def checks_types_lazily(topics, members):
    return checks_types(topics, members)


def attempt_for(function, *rules):
    return FunctionProver(PlainFunction(function), lambda: None, is_cooperative=False).prove(["ends", "valid", *rules])


def test_arithmetic_is_proved_for_any_number_of_partitions():
    attempt = attempt_for(functions.modulo)
    assert (attempt.suspects, attempt.notes) == ([], [])
    assert {"4 x 3+3", "5 x any", "2 x any+any"} <= set(attempt.sizes["valid"])


@pytest.mark.parametrize("name", ["at_most_5000", "fails_in_one_generation", "forgets_static_members"])
def test_a_counterexample_fails_on_plain_values(name):
    function = getattr(functions, name)
    (group,) = attempt_for(function).suspects
    assert ownership_faults(group, PlainFunction(function)(group))


@pytest.mark.parametrize(
    "name", ["prints_generations", "checks_types", "checks_types_indirectly", "checks_identity", "counts_to_5000"]
)
def test_a_construct_that_stops_the_proof_is_named_with_its_line(name):
    attempt = attempt_for(getattr(functions, name))
    assert "functions.py:" in attempt.notes[0]
    assert "1 x any" not in attempt.sizes.get("valid", ())
    assert bool(attempt.sizes) == (name == "counts_to_5000")


@pytest.mark.parametrize(
    ("body", "lines"),
    [
        ("m = ids[p % 2]; r[m].append((t, p))", {3}),
        ("i = i + 1; r[ids[i]].append((t, p))", set()),
        ("r[next(ids)].append((t, p))", set()),
        ("r[a].append((t, p // 2))", set()),
        ("p = 0; r[a].append((t, p))", set()),
        ("r[a].append((t, p)); break", set()),
        ("r[ids[len(r[a])]].append((t, p))", set()),
    ],
)
def test_only_independent_iterations_are_run_once(body, lines):
    source = f"def f():\n r = defaultdict(list)\n for p in range(n): {body}\n return r"
    assert independent_ranges(ast.parse(source).body[0]).keys() == lines


@pytest.mark.parametrize(
    ("creation", "added", "lines"),
    [
        ("{m: [] for m in ids}", "(t, p) for p in range(n)", {3}),
        ("{**lists for lists in parts}", "(t, p) for p in range(n)", set()),
        ("{m: [] for m in ids}", "*(t, p) for p in range(n)", set()),
    ],
)
def test_a_comprehension_that_unpacks_is_not_run_once(creation, added, lines):
    source = f"def f():\n r = {creation}\n r[a].extend({added})\n return r"
    assert independent_ranges(ast.parse(source).body[0]).keys() == lines


def test_a_helper_that_is_imported_lazily_is_read_before_its_first_use():
    assert unknown_construct(checks_types_lazily).startswith("functions.py:")


def test_balance_is_proved_for_any_number_of_partitions():
    attempt = attempt_for(functions.modulo, "balanced-per-topic")
    assert (attempt.suspects, attempt.notes) == ([], [])
    assert {"5 x any", "2 x any+any"} <= set(attempt.sizes["balanced-per-topic"])


@pytest.mark.parametrize("rule", BALANCES)
def test_an_imbalance_of_a_large_topic_is_found(rule, monkeypatch):
    monkeypatch.setattr("logproof.systems.assignors.assignor_function.prover.SIZES", ())
    (group,) = attempt_for(functions.deals_only_5000, rule).suspects
    assert group.topics[0].partitions > 5001
    assert RULES[rule](Rebalance(PlainFunction(functions.deals_only_5000), group, is_cooperative=False))


def test_balance_is_not_proved_if_one_iteration_differs():
    attempt = attempt_for(functions.pins_one_partition, "balanced-per-topic")
    assert "2 x any" in attempt.sizes["valid"]
    assert "2 x any" not in attempt.sizes["balanced-per-topic"]
    assert "functions.py:" in attempt.notes[0]


def test_progressions_have_exactly_the_numbers_of_their_range():
    for period, start, stop, step in itertools.product((1, 3), (-1, 0, 9), range(8), (1, 2)):
        numbers = []
        for progression in progressions(period, start, stop, step):
            length = z3.simplify(progression.length.term).as_long()
            assert length >= 0
            numbers += [progression.first + index * progression.stride for index in range(length)]
        assert sorted(numbers) == list(range(start, stop, step))


def test_a_limit_before_a_helper_is_reported_and_keeps_the_earlier_proofs():
    attempt = attempt_for(functions.caps_for_a_helper)
    assert attempt.numbers == [2000]
    assert attempt.sizes["valid"][-1] == "4 x 3+3"


@pytest.mark.parametrize("function", effects.FUNCTIONS, ids=lambda function: function.__name__)
def test_a_loop_whose_reads_have_effects_is_not_proved_for_any_number_of_partitions(function, monkeypatch):
    monkeypatch.setattr("logproof.systems.assignors.assignor_function.prover.SIZES", ())
    members = {"a": SimpleNamespace(topics=["t"])}
    assert len(function({"t": 100}, members)["a"]) == 100
    assert len(function({"t": 101}, members)["a"]) == 100
    attempt = attempt_for(function)
    assert not attempt.sizes
    assert "effects.py:" in attempt.notes[0]
    assert "may change when it is read" in attempt.notes[0]
