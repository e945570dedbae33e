"""The terms that are built through the C interface, and the work that paths with the same beginning share."""

import operator
from functools import partial

import pytest
import z3

from logproof.checkers.prove.symbolic import paths, terms
from logproof.checkers.prove.symbolic.cells import Cell
from logproof.checkers.prove.symbolic.paths import Paths
from logproof.checkers.prove.symbolic.values import SymbolicBool, SymbolicInt

COMPARISONS = {"==": operator.eq, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


def test_terms_are_those_of_the_python_interface():
    (p, q), (x, y), (u, v) = z3.Bools("p q"), z3.Ints("x y"), z3.BitVecs("u v", 3)
    pairs = [
        (terms.compare(name, *both), send_request(*both))
        for name, send_request in COMPARISONS.items()
        for both in ((x, y), (u, v))
    ]
    pairs += [(terms.ite(p, *both), z3.If(p, *both)) for both in ((p, q), (x, y), (u, v))]
    pairs += [(terms.and_(*some), z3.And(*some)) for some in ((), (p,), (p, q))]
    pairs += [(terms.or_(p, q), z3.Or(p, q)), (terms.not_(p), z3.Not(p))]
    pairs += [
        (terms.simplify(z3.And(it)), z3.simplify(it)) for it in (z3.Or(p, z3.Not(p)), z3.ForAll([x], z3.Or(p, x > y)))
    ]
    assert [(ours, theirs) for ours, theirs in pairs if not ours.eq(theirs) or type(ours) is not type(theirs)] == []
    assert [terms.known_truth(it) for it in (z3.simplify(x < x + 1), z3.simplify(x > x + 1), p)] == [True, False, None]
    with pytest.raises(z3.Z3Exception):
        terms.and_(p, x)


def test_later_paths_get_the_value_the_writes_and_the_assumptions_of_a_call_without_repeating_it():
    x, cell, calls = SymbolicInt(z3.Int("x")), Cell("n", None, 0), []
    paths = Paths([cell])

    def callee():
        calls.append(1)
        cell.value = 1 if x > 0 else 2
        assert x != 5
        return x + 1

    def caller():
        value = paths.once(partial(paths.call, callee))
        return value + cell.value + (10 if SymbolicBool(z3.Bool("p")) else 20)

    outcomes = paths.outcomes(caller)
    assert (len(outcomes), len(calls), len(paths.faults)) == (2, 3, 1)
    for outcome, added in zip(outcomes, (10, 20), strict=True):
        is_right = z3.And(x.term != 5, outcome.returned.term == x.term + 1 + z3.If(x.term > 0, 1, 2) + added)
        assert z3.Solver().check(*outcome.condition, z3.Not(is_right)) == z3.unsat


def test_what_decides_for_its_caller_is_repeated():
    paths, p, q = Paths([]), SymbolicBool(z3.Bool("p")), SymbolicBool(z3.Bool("q"))
    outcomes = paths.outcomes(lambda: (paths.once(lambda: bool(p)), bool(q)))
    assert [it.returned for it in outcomes] == [(True, True), (True, False), (False, True), (False, False)]


def test_a_remainder_is_an_index_even_if_z3_gives_up_on_every_path(monkeypatch):
    monkeypatch.setattr(Paths, "_possible", lambda *_: True)
    x = SymbolicInt(z3.Int("x"))
    outcomes = Paths(()).outcomes(lambda: "abc"[x % 3])
    for value in range(-3, 3):
        given = x.term, z3.IntVal(value)
        taken = [it for it in outcomes if z3.is_true(z3.simplify(z3.substitute(z3.And(*it.condition), given)))]
        assert [it.returned for it in taken] == ["abc"[value % 3]]


def count_up_to(limit):
    count = 0
    while count != limit:
        count += 1
    return count


def test_a_path_that_z3_has_let_pass_ends_when_it_proves_impossible(monkeypatch):
    x, right = SymbolicInt(z3.Int("x")), paths.check
    monkeypatch.setattr(paths, "check", lambda solver, terms: None if len(terms) == 1 else right(solver, terms))
    outcomes = Paths((), [x.term == 1]).outcomes(lambda: count_up_to(x) if x > 5 else "small")
    assert [it.returned for it in outcomes] == ["small"]


def test_an_endless_loop_without_forks_is_given_up(monkeypatch):
    monkeypatch.setattr(paths, "CONDITIONS_MAX", 20)
    x = SymbolicInt(z3.Int("x"))
    with pytest.raises(paths.TooManyPaths):
        Paths((), [x.term < 0]).outcomes(count_up_to, x)
