"""What users can give a proof (all majorities, history variables, lemmas), and how exactly its verdict is worded."""

import json
from dataclasses import replace

import pytest

import logproof
from logproof import (
    Array,
    Bool,
    ElementOf,
    HistoryVariables,
    Id,
    Int,
    Record,
    Seq,
    SetOf,
    Spec,
    action,
    append,
    bound,
    count,
    for_each,
    insert,
)
from logproof.checkers.prove.every_size.obligations import Obligations, Theorem
from logproof.checkers.prove.every_size.prover import Prover
from logproof.checkers.prove.logic.solving import USUAL
from logproof.checkers.prove.translation.system import System
from logproof.checkers.results.verdict import UserError
from logproof.reports.spec_proof import scope_of
from logproof.specs.language import SpecError
from logproof.specs.language.history import with_history
from logproof.specs.language.instance import at

NODES = bound("nodes", 3, low=1, high=4, doc="nodes")
NODE = Id("node", NODES)
LOSSY = bound("lossy", 0, low=0, high=1, doc="a switch")


def initial(_s):
    pass


class Copies(Record):
    """A record on some nodes, and whether a read has missed it."""

    holders = SetOf(NODE)
    committed = Bool()
    has_missed = Bool()


@action(node=NODE)
def copy(s, node):
    s.holders = insert(s.holders, node)
    s.committed = 2 * count(s.holders) > NODES
    return True


@action(quorum=SetOf(NODE))
def read(s, quorum):
    if 2 * count(quorum) <= NODES:
        return False
    s.has_missed = s.committed and quorum & s.holders == 0
    return True


@for_each(readers=SetOf(NODE))
def majorities_see_it(s, readers):
    return not s.committed or 2 * count(readers) <= NODES or readers & s.holders != 0


@for_each(readers=SetOf(NODE))
def two_readers_see_it(s, readers):
    return not s.committed or count(readers) < 2 or readers & s.holders != 0


def nothing_is_missed(s):
    return not s.has_missed


COPIES = Spec("copies", "Quorum reads.", Copies, initial, (copy, read), invariants=(nothing_is_missed,))


def test_a_statement_about_every_majority_is_proved_and_used():
    proof = logproof.assert_proved(replace(COPIES, auxiliary_invariants=(majorities_see_it,)))
    assert proof.is_for_every_size
    assert not proof.mined


def test_a_statement_that_is_false_beyond_the_highest_bound_is_violated():
    with pytest.raises(AssertionError, match=r"violated: two_readers_see_it.* at nodes=5"):
        logproof.assert_proved(replace(COPIES, invariants=(two_readers_see_it,)))


class Past(Copies):
    """The nodes that have copied the record."""

    copied = Array(Bool(), NODE)


def note_copy(_before, after, node):
    after.copied[node] = True


def a_majority_has_copied(s):
    are_holders = all(logproof.contains(s.holders, node) == s.copied[node] for node in range(NODES))
    return are_holders and (not s.committed or 2 * sum(1 for copied in s.copied if copied) > NODES)


def holders_stay(before, after):
    return logproof.is_subset(before.holders, after.holders)


WITH_PAST = replace(
    COPIES,
    auxiliary_invariants=(a_majority_has_copied,),
    lemmas=(majorities_see_it,),
    step_lemmas=(holders_stay,),
    history_variables=HistoryVariables(Past, {copy: note_copy}),
)


def test_history_variables_and_lemmas_serve_the_proof_and_not_the_search():
    assert {"majorities_see_it", "holders_stay"} < set(logproof.assert_proved(WITH_PAST, solver_effort=2).properties)
    assert logproof.explore(WITH_PAST).distinct_states == logproof.explore(COPIES).distinct_states


def test_a_false_lemma_is_not_assumed():
    theorem = Theorem(at(with_history(WITH_PAST)), (a_majority_has_copied,), (two_readers_see_it,))
    *_, lemma = Obligations(theorem).of_section("safety")
    assert lemma.name == "two_readers_see_it"
    assert not Prover().follows(lemma, tuple(lemma.hypotheses), USUAL[:1])


def no_idle_step(before, after):
    return before != after


def is_not_new(s):
    return s != Copies()


def is_new_without_holders(s):
    return s.has_missed or (s == Copies()) == (s.holders == 0)


@pytest.mark.parametrize("declared", [True, False])
def test_only_a_lemma_reads_the_past_through_a_whole_state(declared):
    system = System(at(with_history(replace(WITH_PAST, step_properties=(no_idle_step,) if declared else ()))))
    read = {symbol.name.partition(".")[0] for symbol in system.predicate(no_idle_step, 2).holds.symbols}
    assert ("holders" in read, "copied" in read) == (True, not declared)


def test_a_state_can_be_compared_with_a_new_one():
    assert logproof.explore(replace(COPIES, invariants=(is_new_without_holders,))).verdict == logproof.Holds()
    assert logproof.explore(replace(COPIES, invariants=(is_not_new,))).verdict.broken == "is_not_new"


def hide_the_commit(_before, after, _node):
    after.committed = False


@action(node=NODE)
def guard_on_the_past(s, node):
    return s.copied[node]


@action(node=NODE)
def copy_from_the_past(s, node):
    s.committed = s.copied[node]
    return True


@pytest.mark.parametrize(
    ("step", "update", "message"),
    [
        (copy, hide_the_commit, "the update of copy writes committed, which is no history variable"),
        (guard_on_the_past, note_copy, "guard_on_the_past reads the history variable copied"),
        (copy_from_the_past, note_copy, "copy_from_the_past reads the history variable copied"),
    ],
)
def test_history_variables_can_not_change_the_spec(step, update, message):
    spec = replace(COPIES, actions=(step,), history_variables=HistoryVariables(Past, {step: update}))
    with pytest.raises(SpecError, match=message):
        list(Obligations(Theorem(at(with_history(spec)), (nothing_is_missed,))).all())


@pytest.mark.parametrize(
    ("history", "message"),
    [
        (HistoryVariables(Copies, {}), "a class of their own"),
        (HistoryVariables(Past, {initial: note_copy}), "is no action"),
    ],
)
def test_history_variables_must_fit_the_spec(history, message):
    with pytest.raises(SpecError, match=message):
        replace(COPIES, history_variables=history)


class Queue(Record):
    """Numbers in flight, and the last one received."""

    waiting = Seq(Int(1, NODES), 2)
    last = Int(0, NODES)


class QueueWithPast(Queue):
    """The highest number received."""

    highest = Int(0, NODES)


@action(number=Int(1, NODES))
def send(s, number):
    if len(s.waiting) >= 2:
        return False
    append(s.waiting, number)
    return True


@action(number=ElementOf(Queue.waiting))
def receive(s, number):
    s.last = number
    return True


def note_highest(before, after, number):
    after.highest = max(before.highest, number)


def last_is_not_higher(s):
    return s.last <= s.highest


def test_an_update_gets_the_element_that_its_action_took():
    history = HistoryVariables(QueueWithPast, {receive: note_highest})
    spec = Spec("queue", "A queue.", Queue, initial, (send, receive), history_variables=history)
    assert logproof.assert_proved(replace(spec, auxiliary_invariants=(last_is_not_higher,))).obligations > 0


class Commits(Record):
    """A consumer's position and its commits, which may be late."""

    position = Int(0, NODES)
    committed = Int(0, NODES)
    sent = Array(Bool(), NODES + 1)


@action(is_sent=Bool())
def advance(s, is_sent):
    if s.position >= NODES:
        return False
    s.position += 1
    s.sent[s.position] = is_sent
    return True


@action(offset=Int(0, NODES))
def arrive(s, offset):
    if not s.sent[offset]:
        return False
    s.committed = offset
    return True


def is_behind(s):
    return s.committed <= s.position


def test_mining_compares_an_index_with_a_field():
    assert logproof.assert_proved(Spec("commits", "Commits.", Commits, initial, (advance, arrive), (is_behind,))).mined


@action()
def commit(s):
    s.committed = True
    return True


@pytest.mark.parametrize(
    ("fields", "scope", "is_for_every_size"),
    [
        ({}, "for one size only", False),
        ({"lost": Int(0, LOSSY)}, "for lossy 0 or 1 only", False),
        ({"lost": Int(0, LOSSY), "leader": NODE}, "for every size with lossy 0 or 1", True),
        ({"disk": Id("disk", 2), "leader": NODE}, "for 2 disk ids and any nodes", False),
    ],
)
def test_the_verdict_names_what_stayed_fixed(fields, scope, is_for_every_size):
    state = type("State", (Record,), {"has_missed": Bool(), "committed": Bool(), **fields})
    proof = logproof.assert_proved(Spec("fixed", "Sizes.", state, initial, (commit,), (nothing_is_missed,)))
    assert (scope_of(proof), proof.is_for_every_size) == (scope, is_for_every_size)


def test_an_effort_out_of_range_is_refused():
    with pytest.raises(UserError, match="the solver effort is 0, but must be from 1 to 10"):
        logproof.assert_proved(COPIES, solver_effort=0)


def count_searches(monkeypatch):
    """Let no obligation follow from all hypotheses at once, as in a large proof."""
    searched = []
    search = Prover.search
    monkeypatch.setattr("logproof.checkers.prove.spec_proof.QUICK", (1,))
    monkeypatch.setattr(Prover, "search", lambda self, one: searched.append(one.key) or search(self, one))
    return searched


def test_stored_hypotheses_spare_the_next_proof_its_search(tmp_path, monkeypatch):
    file = tmp_path / "hypotheses.json"
    searched = count_searches(monkeypatch)
    logproof.assert_proved(WITH_PAST, solver_effort=2, hypotheses_file=file)
    assert json.loads(file.read_text()).keys() == set(searched) != set()
    searched.clear()
    logproof.assert_proved(WITH_PAST, hypotheses_file=file)
    assert searched == []
    assert len(json.loads((tmp_path / "hypotheses.cores.json").read_text())) > 3


def test_stored_hypotheses_prove_nothing_that_is_false(tmp_path):
    file = tmp_path / "hypotheses.json"
    spec = replace(COPIES, invariants=(two_readers_see_it,))
    keys = (one.key for one in Obligations(Theorem(at(spec), spec.invariants)).all())
    file.write_text(json.dumps({key: ["two_readers_see_it after the step", "gone"] for key in keys}))
    with pytest.raises(AssertionError):
        logproof.assert_proved(spec, hypotheses_file=file)


@pytest.mark.parametrize("text", ["", "[]", '{"copy: a": "b"}', '{"copy: a": [1]}'])
def test_a_file_that_has_no_hypotheses_is_refused_and_stays(text, tmp_path):
    file = tmp_path / "other.json"
    file.write_text(text)
    with pytest.raises(logproof.UserError, match=r"other\.json"):
        logproof.assert_proved(COPIES, hypotheses_file=file)
    assert file.read_text() == text
