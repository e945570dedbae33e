"""Z3 proves what our axioms should give it, and nothing that is false in some structure."""

from functools import partial

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.prove.logic import terms
from logproof.checkers.prove.logic.axioms import Counting, axioms_for
from logproof.checkers.prove.logic.evaluation import Structure
from logproof.checkers.prove.logic.smt_lib import Script, clauses_with_axioms
from logproof.checkers.prove.logic.solving import GLANCE, USUAL, Solver
from logproof.checkers.prove.logic.terms import BOOL, INT, ZERO, Lambda, Sort, Symbol, and_, forall, less, not_, plus
from tests.seed_blocks import deep_blocks

SIZE = Symbol("size", INT)
NODE = Sort("node", SIZE())
VOTED, ACKED, LOAD = Symbol("voted", BOOL), Symbol("acked", BOOL), Symbol("load", INT)
LEADER, LIMIT = Symbol("leader", NODE), Symbol("limit", INT)
FACTS = (less(ZERO, SIZE()),)


def size_of(members):
    node = terms.variable(NODE)
    return terms.count(node, members(node))


def test_two_majorities_share_a_member_and_two_halves_need_not():
    node = terms.variable(NODE)
    share = terms.exists(node, and_(VOTED(node), ACKED(node)))
    doubled = [plus(size_of(members), size_of(members)) for members in (VOTED, ACKED)]
    assert Solver().follows([*FACTS, *(less(SIZE(), twice) for twice in doubled)], share, USUAL)
    assert not Solver().follows([*FACTS, *(terms.at_most(SIZE(), twice) for twice in doubled)], share, GLANCE)


def test_substitution_captures_no_variable():
    x, y = terms.variable(INT), terms.variable(INT)
    has_smaller = Lambda((y,), terms.exists(x, terms.within(ZERO, x, y)))
    assert Structure({}).value(has_smaller(x), {x: 1})
    assert not Structure({}).value(has_smaller(x), {x: 0})


def test_equal_formulas_give_equal_scripts():
    def script():
        node = terms.variable(NODE)
        clauses = clauses_with_axioms([forall(node, less(LOAD(node), size_of(VOTED)))], Counting.EXACT)
        return Script(clauses, has_wide_patterns=False).text()

    assert script() == script()


class RandomTerms:
    """Makes each term together with a Python function that computes it, so that no simplification is trusted."""

    def __init__(self, seed):
        self.pick = choices_from_seed(seed).one_of
        self.size = self.pick(1, 2, 3)
        self.tables = {one: [self.pick(0, 1, 1) for _ in range(4)] for one in (VOTED, ACKED)}
        self.tables[LOAD] = [self.pick(-1, 0, 1, 2) for _ in range(4)]
        self.constants = {SIZE: self.size, LEADER: self.pick(*range(-1, self.size)), LIMIT: self.pick(0, 1, 3)}

    def structure(self):
        meanings = {symbol: table.__getitem__ for symbol, table in self.tables.items()}
        return Structure(meanings | {symbol: partial(int, value) for symbol, value in self.constants.items()})

    def node(self, scope):
        options = [(bound, lambda values, bound=bound: values[bound]) for bound in scope * 2]
        return self.pick((LEADER(), lambda _: self.constants[LEADER]), (terms.none(NODE), lambda _: -1), *options)

    def field(self, symbol, scope):
        node, compute = self.node(scope)
        return symbol(node), lambda values: self.tables[symbol][compute(values)]

    def number(self, depth, scope):
        kind = self.pick(*("constant", "literal", "load", "rank", "minus", "if", "count", "total")[: 8 if depth else 4])
        if kind in ("constant", "literal"):
            symbol, value = self.pick(SIZE, LIMIT), self.pick(-1, 0, 1, 2)
            return (
                (symbol(), lambda _: self.constants[symbol])
                if kind == "constant"
                else (terms.number(value), lambda _: value)
            )
        if kind == "rank":
            node, compute = self.node(scope)
            return terms.rank(node), compute
        if kind == "load":
            return self.field(LOAD, scope)
        if kind in ("count", "total"):
            return self.sum(kind, depth, scope)
        (left, first), (right, second) = self.number(depth - 1, scope), self.number(depth - 1, scope)
        if kind == "minus":
            return terms.minus(left, right), lambda values: first(values) - second(values)
        test, holds = self.formula(depth - 1, scope)
        return terms.if_(test, left, right), lambda values: first(values) if holds(values) else second(values)

    def sum(self, kind, depth, scope):
        bound = terms.variable(NODE)
        body, compute = (self.formula if kind == "count" else self.number)(depth - 1, (*scope, bound))
        is_node = terms.differ(bound, terms.none(NODE))
        term = terms.count(bound, body) if kind == "count" else terms.total(bound, terms.if_(is_node, body, ZERO))
        return term, lambda values: sum(compute({**values, bound: node}) for node in range(self.size))

    def formula(self, depth, scope):
        kind = self.pick(*("field", "at_most", "equal", "not", "and", "forall", "forall")[: 7 if depth else 1])
        if kind == "field":
            return self.field(self.pick(VOTED, ACKED), scope)
        if kind in ("at_most", "equal"):
            (left, first), (right, second) = self.number(depth - 1, scope), self.number(depth - 1, scope)
            compare = int.__le__ if kind == "at_most" else int.__eq__
            return getattr(terms, kind)(left, right), lambda values: compare(first(values), second(values))
        if kind == "forall":
            bound = terms.variable(NODE)
            body, compute = self.formula(depth - 1, (*scope, bound))
            return forall(bound, body), lambda values: all(compute({**values, bound: n}) for n in range(-1, self.size))
        (left, first), (right, second) = self.formula(depth - 1, scope), self.formula(depth - 1, scope)
        if kind == "not":
            return terms.implies(left, right), lambda values: not first(values) or second(values)
        return and_(left, right), lambda values: first(values) and second(values)


@pytest.mark.parametrize(
    "seeds",
    [
        range(4),
        range(4, 14),
        *deep_blocks(range(14, 400), 32),
    ],
)
def test_formulas_that_are_true_in_a_structure_are_never_refuted(seeds):
    for seed in seeds:
        maker = RandomTerms(seed)
        made = [maker.formula(3, ()) for _ in range(5)]
        true_ones = [formula if compute({}) else not_(formula) for formula, compute in made]
        assert all(map(maker.structure().value, [*true_ones, *axioms_for(true_ones)])), seed
        assert not Solver(seed).follows([*FACTS, *true_ones[1:]], not_(true_ones[0]), (5_000,)), seed
