"""A hint saves attempts. Whatever it says, it proves nothing, and it hides no proof."""

from dataclasses import replace

import pytest

from logproof.checkers.prove.every_size.obligations import Obligation
from logproof.checkers.prove.every_size.prover import Prover
from logproof.checkers.prove.logic import solving, terms
from logproof.checkers.prove.logic.digests import name_of_clause
from logproof.checkers.prove.logic.hints import Hints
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


OTHER = Symbol("other", INT)()
NOISE = tuple(less(OTHER, terms.number(limit)) for limit in range(5, 10))


def learned(hypotheses):
    hints = Hints({}, learns=True)
    assert Solver(hints=hints).follows(hypotheses, SHARE_A_MEMBER, GLANCE)
    return hints.used()


def test_a_core_lacks_what_is_not_needed_and_survives_an_edit_of_that(monkeypatch):
    table = learned((*NOISE, *MAJORITIES))
    ((hint,),) = table.values()
    position, *core = hint.split()
    assert position == "1"  # the first attempt has no axioms of counts
    assert set(core).isdisjoint(map(name_of_clause, NOISE))
    assert name_of_clause(MAJORITIES[-1]) in core
    monkeypatch.setattr(solving, "RESULTS", {})
    assert Solver(hints=Hints(table)).follows((*MAJORITIES, less(ZERO, OTHER)), SHARE_A_MEMBER, GLANCE)
    assert solving.RESULTS == {}  # the reused solver has refuted the core


def test_digests_are_the_same_in_each_process():
    assert name_of_clause(MAJORITIES[-1]) == "ae34e"


@pytest.mark.parametrize("hint", ["the right one", "0", "1", "99 fffff", "no hint", ""])
def test_a_wrong_hint_changes_no_verdict(hint):
    ((goal, right),) = learned(MAJORITIES).items()
    prover = Prover(hints=Hints({goal: right if hint == "the right one" else [hint]}), effort=GLANCE)
    true = Obligation("safety", "share", SHARE_A_MEMBER, MAJORITIES, {})
    assert prover.check(true, ()).hypotheses == ()
    assert not prover.follows(replace(true, given=HALVES), (), GLANCE)


def test_equal_digests_prove_nothing(monkeypatch):
    monkeypatch.setattr(solving, "name_of_clause", lambda _: "same")
    assert not Solver(hints=Hints(learned(MAJORITIES))).follows(HALVES, SHARE_A_MEMBER, GLANCE)


def test_a_query_that_is_wrongly_noted_as_unproved_is_asked_again(monkeypatch):
    monkeypatch.setattr(Hints, "is_unproved", lambda *_: True)
    true = Obligation("safety", "share", SHARE_A_MEMBER, MAJORITIES, {})
    assert Prover(hints=Hints({}), effort=GLANCE).check(true, ()).hypotheses == ()


def test_terms_stay_unique_when_the_unused_ones_are_removed(monkeypatch):
    kept = plus(SIZE(), 7)
    monkeypatch.setattr(terms._table, "_size_max", 0)
    before = len(terms._table.references)
    unused = [plus(SIZE(), 1_000_000 + number) for number in range(100)]
    del unused
    terms._table._remove_unused()
    assert len(terms._table.references) <= before
    assert plus(SIZE(), 7) is kept
