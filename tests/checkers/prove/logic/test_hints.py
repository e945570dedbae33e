"""A hint saves attempts. Whatever it says, it proves nothing, and it hides no proof."""

from dataclasses import replace

import pytest

from logproof.checkers.prove.every_size.obligations import Obligation
from logproof.checkers.prove.every_size.prover import Prover
from logproof.checkers.prove.logic import solving, terms
from logproof.checkers.prove.logic.hints import NO_ATTEMPT, Hints
from logproof.checkers.prove.logic.solving import GLANCE, Solver
from logproof.checkers.prove.logic.terms import BOOL, INT, ZERO, Sort, Symbol, and_, less, plus

SIZE = Symbol("size", INT)
NODE = Sort("node", SIZE())
VOTED, ACKED = Symbol("voted", BOOL), Symbol("acked", BOOL)
SOME = terms.variable(NODE)
DOUBLED = [plus(size, size) for size in (terms.count(SOME, VOTED(SOME)), terms.count(SOME, ACKED(SOME)))]
MAJORITIES = (less(ZERO, SIZE()), *(less(SIZE(), twice) for twice in DOUBLED))
HALVES = (less(ZERO, SIZE()), *(terms.at_most(SIZE(), twice) for twice in DOUBLED))
SHARE_A_MEMBER = terms.exists(SOME, and_(VOTED(SOME), ACKED(SOME)))


class SameHint(dict):
    """Gives every query the same hint."""

    def __init__(self, position):
        self.position = position

    def get(self, _key):
        return self.position


def test_with_its_hint_a_query_takes_one_attempt(monkeypatch):
    new_hints = {}
    assert Solver(new_hints=new_hints).follows(MAJORITIES, SHARE_A_MEMBER, GLANCE)
    assert list(new_hints.values()) == [1]  # the first attempt has no axioms of counts
    monkeypatch.setattr(solving, "RESULTS", {})
    assert Solver(hints=Hints(new_hints)).follows(MAJORITIES, SHARE_A_MEMBER, GLANCE)
    assert len(solving.RESULTS) == 1


@pytest.mark.parametrize("position", [None, NO_ATTEMPT, 0, 1, 2])
def test_a_wrong_hint_changes_no_verdict(position):
    prover = Prover(hints=Hints(SameHint(position)), effort=GLANCE)
    true = Obligation("safety", "share", SHARE_A_MEMBER, MAJORITIES, {})
    assert prover.check(true, ()).hypotheses == ()
    assert not prover.follows(replace(true, given=HALVES), (), GLANCE)


def test_terms_stay_unique_when_the_unused_ones_are_removed(monkeypatch):
    kept = plus(SIZE(), 7)
    monkeypatch.setattr(terms._table, "_size_max", 0)
    before = len(terms._table.references)
    unused = [plus(SIZE(), 1_000_000 + number) for number in range(100)]
    del unused
    terms._table._remove_unused()
    assert len(terms._table.references) <= before
    assert plus(SIZE(), 7) is kept
