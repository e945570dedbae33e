"""What the author of a spec with messages gets to see: symmetry, traces, bounds that are too small, and refusals."""

import re
from dataclasses import replace
from textwrap import indent

import pytest

from logproof import Array, ElementOf, Fairness, Int, OutOfRange, Record, Seq, SetOf, SpecError, assert_in_step
from logproof.checkers.compiler.specs import compile as compiler
from logproof.checkers.compiler.translation.translate import Translator
from logproof.checkers.counterexample.file_format import from_violation
from logproof.checkers.counterexample.validation import violation_of
from logproof.checkers.explore.random_walk import walk
from logproof.checkers.explore.search import checkpoint
from logproof.checkers.explore.symmetry import scalarsets
from logproof.checkers.explore.symmetry.choice import choose_symmetry
from logproof.checkers.host.load_spec import load_spec
from logproof.checkers.prove.induction.bounded import SafetyProperties, k_induction
from logproof.checkers.results.verdict import Holds
from logproof.specs.language.instance import at
from tests.checkers.explore.searches import figures, search
from tests.checkers.prove.agreement import agreement

TEXT = """from logproof import *
NODE, ROOM = Id("node", 3), bound("room", 3, low=1, high=9, doc="votes")
class Vote(Record):
    term = Int(0, 2)
    voter = NODE
class Packet(Record):
    vote = Nested(Vote)
class Node(Record):
    log = Seq(Int(0, 2), 2)
    commit = Int(0, 2)
class State(Record):
    votes = SetOf(Vote, ROOM)
    packets = Bag(Packet, 2)
    nodes = Array(Node, NODE)
    leader = Maybe(NODE)
    quorum = SetOf(NODE)
@action(m=ElementOf(State.votes))
def step(s, m):
{step}
    return True
def sign(vote, voter):
    vote.voter = voter
@action(i=NODE)
def cast(s, i):
    include(s.votes, Vote(term=1, voter=i))
    return True
def fine(s):
    return {fine}
def start(s):
    {start}
SPEC = Spec("ballot", "", State, start, (cast, step), (fine,))
{more}
"""
FIRST_LINE = 19
"""The line of the first statement of `step`."""


@pytest.fixture
def ballot(tmp_path):
    def load(step="pass", fine="True", start="pass", more="", **bounds):
        path = tmp_path / f"ballot_{len(list(tmp_path.iterdir()))}.py"
        path.write_text(TEXT.format(step=indent(step, "    "), fine=fine, start=start, more=more))
        return at(load_spec(f"{path}:SPEC"), **bounds)

    return load


def lines_in(texts):
    return [int(re.search(r"\.py:(\d+): ", text)[1]) - FIRST_LINE for text in texts]


def refusals(instance):
    with pytest.raises(SpecError) as caught:
        choose_symmetry(instance)
    return str(caught.value).splitlines()


PAIRS = "all(a.log[n] == b.log[n] for a in s.nodes for b in s.nodes for n in range(min(a.commit, b.commit)))"


@pytest.mark.parametrize(
    "parts",
    [
        {"step": "sign(add(s.votes), m.voter)"},
        {"step": "packet = add(s.packets)\npacket.vote.voter = m.voter"},
        {"step": "packet = add(s.packets)\npacket.vote = m"},
        {"step": "if any(v.voter == s.leader for v in s.votes): return False"},
        {"step": "if any(s.votes[k].voter == s.leader for k in range(len(s.votes))): return False"},
        {"step": "for n in members_of(s.quorum): include(s.votes, Vote(voter=n))"},
        {"step": "for v in copy_of(s.votes):\n    if v.voter != m.voter: discard(s.votes, v)"},
        {"step": "if any(n.log and n.log[-1] == 1 for n in s.nodes): return False"},
        {"step": "s.quorum = s.nodes[m.voter].commit = 0"},
        {"fine": PAIRS},
    ],
)
def test_the_rules_alone_accept_usual_code(ballot, parts):
    choice = choose_symmetry(ballot(**parts))
    assert (choice.symmetry.kinds, choice.doubted, choice.notes) == ((("node", 3),), (), ())


@pytest.mark.parametrize(
    "parts",
    [
        {"step": "include(s.votes, Vote(term=2))"},
        {"step": "new = add(s.votes)\nif Vote(voter=m.voter) in s.votes: s.quorum = 0\nnew.voter = m.voter"},
        {"step": "s.leader = s.votes[-1].voter"},
        {"step": f"if {PAIRS}: return False"},
        {"fine": f"not {PAIRS}"},
        {"fine": f"{PAIRS} or s.leader == NONE"},
    ],
)
def test_code_that_may_depend_on_an_order_or_a_default_is_checked_in_the_search(ballot, parts):
    assert choose_symmetry(ballot(**parts)).doubted == tuple(parts)


def test_every_obstacle_is_named_with_what_to_write(ballot):
    choice = choose_symmetry(ballot("s.leader = 0\nif m.voter < s.leader: return False\ns.nodes[-1].commit = 1"))
    assert (choice.symmetry.kinds, lines_in(choice.notes)) == ((), [0, 1, 2])
    assert "write NONE for no id" in choice.notes[0]
    assert "write a != b instead of a < b" in choice.notes[1]


FIRST_VOTER = "for v in s.votes:\n    if {}:\n        s.leader = v.voter\n        break\ns.nodes[m.voter].commit = 1"


def test_a_loop_that_finds_the_only_fitting_message_keeps_its_symmetry(ballot):
    instance = ballot(FIRST_VOTER.format("v == m"))
    found = search(instance, symmetric=None)[1]
    assert (found.verdict, found.distinct_states, found.symmetric) == (Holds(), 10, True)
    assert found.notes[0].startswith("symmetry is checked in every state")


@pytest.mark.parametrize(
    "parts",
    [
        {"step": FIRST_VOTER.format("True")},
        {"step": "s.leader = m.voter", "fine": "len(s.votes) < 3 or s.votes[1].voter != s.leader"},
    ],
)
def test_a_search_that_finds_an_order_to_matter_begins_again_without_symmetry(ballot, parts, tmp_path, monkeypatch):
    monkeypatch.setattr(checkpoint, "SAVE_AT_LEAST", 1)
    instance = ballot(**parts)
    for _ in ("anew", "from the checkpoint"):
        found = search(instance, symmetric=None, checkpoint=tmp_path / "saved")[1]
        assert (found.symmetric, figures(found)) == (False, figures(search(instance)[1]))


def test_a_chained_assignment_computes_its_value_once_and_goes_from_left_to_right(ballot):
    step = "n = Node()\nappend(n.log, 0)\nappend(n.log, 0)\nn.commit = n.log[n.commit] = n.commit + 1\n"
    instance = ballot(step + "assert (n.commit, n.log[0], n.log[1]) == (1, 0, 1)")
    assert search(instance)[1].verdict == Holds()


def test_a_trace_shows_the_message_also_after_it_was_stored(ballot):
    instance = ballot("discard(s.votes, m)\ns.leader = m.voter", fine="s.leader != 2")
    verdict = search(instance)[1].verdict
    for violated in (verdict, violation_of(from_violation(instance, verdict), instance)):
        assert [str(entry.step) for entry in violated.trace.steps] == ["cast(i=2)", "step(m=(term=1 voter=2))"]


@pytest.mark.parametrize(
    "check",
    [
        lambda instance: search(instance)[1],
        lambda instance: walk(instance, 1, 10, 10),
        lambda instance: k_induction(instance, SafetyProperties(()), 3),
    ],
)
def test_a_full_set_is_a_bound_that_is_too_small(ballot, check):
    verdict = check(ballot(room=1)).verdict
    assert verdict.verdict == "unknown"
    assert verdict.reason.endswith(".py:25: cast: ballot.votes is full at its capacity of 1: raise the bound room")


def test_a_full_set_hides_no_fault_in_the_same_state(ballot):
    assert search(ballot("assert m.term == 0", room=1))[1].verdict.broken == "assertion"


UPPER = """
SIZE = bound("size", 1, low=1, high=900, doc="votes")
class Mark(Record):
    weight = Int(SIZE, 1000)
class Marks(Record):
    marks = Seq(Mark, SIZE)
def mark(s):
    if is_full(s.marks): return False
    append(s.marks, Mark())
    return True
def mapping(s, upper):
    for _ in range(len(s.votes)): append(upper.marks, Mark())
REFINES = Refinement(Spec("marks", "", Marks, start, (mark,)), mapping, {"size": ROOM - 1})
SPEC = Spec("ballot", "", State, start, (cast, step), refines=(REFINES,))
"""


@pytest.mark.parametrize(("room", "verdict"), [(4, "holds"), (3, "unknown")])
def test_a_mapping_makes_records_with_the_bounds_of_the_upper_spec(ballot, room, verdict):
    instance = ballot(FIRST_VOTER.format("v == m"), more=UPPER, room=room)
    found = search(instance, symmetric=None, properties=("refines marks",))[1]
    assert (list(instance.bounds), found.verdict.verdict, found.symmetric) == (["room"], verdict, True)


WITH_ROOM = """
class Row(Record):
    term = Int(0, 1)
class Rows(Record):
    rows = Array(Row, ROOM)
def shift(s):
    if s.rows[0] != s.rows[-1] and s.rows[0] == Row(): return False
    s.rows[0] = copy_of(s.rows[-1])
    s.rows[-1] = Row(term=1)
    return True
def has_blank(s):
    return any(row == Row() for row in s.rows)
SPEC = Spec("rows", "", Rows, start, (shift,), (has_blank,))
"""


def test_records_are_values_in_an_array_whose_length_is_a_bound(ballot):
    instance = ballot(more=WITH_ROOM, room=2)
    found = agreement(instance, [instance.packing.decode((bits,)) for bits in range(4)])
    assert (found.difference, found.fired) == (None, 3)


@pytest.mark.ignores_notes
def test_a_class_in_step_with_the_spec_gets_the_message(ballot):
    class Election:
        leader = None

        def cast(self, i):
            pass

        def step(self, m):
            self.leader = m["voter"]

        def state(self):
            return {"leader": self.leader}

    assert_in_step(ballot("s.leader = m.voter").spec, Election, length=2)


def test_any_action_may_be_declared_as_vacuous(ballot):
    instance = ballot("if m.term == 1: return False")
    assert "may_be_vacuous=(step,)" in search(instance)[1].verdict.reason
    assert search(at(replace(instance.spec, may_be_vacuous=instance.spec.actions[1:])))[1].verdict == Holds()


@pytest.mark.parametrize(
    ("step", "advice"),
    [
        ("m.term = 2", "changes m, which is only a copy of the element: write discard(s.votes, m)"),
        ("sign(m, m.voter)", "only a copy"),
        ("for n in s.quorum: s.leader = n", "write members_of(s.quorum)"),
        ("for n in NODE: s.leader = n", "for all its values, write range(...)"),
        ("for v in s.votes: discard(s.votes, v)", "loop over its copy_of(...)"),
        ("v = m\nfor v in s.votes: pass\ns.leader = v.voter", "v may have no value here"),
        ("v = s.votes[0]\ndiscard(s.votes, m)\ns.leader = v.voter", "another record may lie after `discard`"),
        ("include(s.votes, Vote(trem=1))", "Vote has no field 'trem'; did you mean 'term'?"),
        ("include(s.votes, Packet())", "SetOf[Vote] does not hold a record of type Packet"),
        ("s.votes = insert(s.votes, m)", "for records write `in`, len, include and discard"),
        ("add(s.votes, m)", "write include or append"),
        ("copy_of(m, term=1)", "is not used"),
        ("has = s.votes and m.term", "write bool(s.votes)"),
    ],
)
def test_a_slip_is_refused_with_what_to_write(ballot, step, advice):
    (refusal,) = refusals(ballot(step))
    assert advice in refusal
    assert lines_in([refusal]) == [step.count("\n")]


def test_all_refusals_come_in_one_run_each_with_its_line(ballot):
    step = "s.quorum = m.trem + 4 / 2\nwhile m.term:\n    s.quorum = 2**m.trem\nfor n in s.quorum: s.laeder = n"
    instance = ballot(step, fine="any(take(n.log, 0) for n in s.nodes)", start="s.nodes[3].commit = 1")
    assert sorted(lines_in(refusals(instance))) == [0, 0, 1, 2, 2, 3, 3, 12, 14]


def test_only_a_written_number_counts_from_the_end(ballot):
    state = next(ballot(start="append(s.nodes[0].log, 1)").initial_states())
    log, none = state.nodes[0].log, -1
    log[-1] += 1
    assert list(log) == [log[-1]] == [2]
    for read in (lambda: log[none], lambda: log[-2], lambda: log[0 if none > 0 else -1], lambda: state.nodes[none]):
        with pytest.raises(OutOfRange):
            read()


def test_fairness_is_not_given_to_positions(ballot):
    with pytest.raises(SpecError, match="an ElementOf has no fixed values"):
        Fairness(ballot().spec.actions, each=True)


class Shelves(Record):
    """A state with nothing at its top that has elements."""

    rows = Array(Seq(Int(0, 1), 2), 2)
    marks = SetOf(Int(0, 1))


@pytest.mark.parametrize("path", [(), ("rows",), (Shelves.rows,), (Shelves.marks,), (Shelves.rows, Shelves.marks)])
def test_an_element_needs_a_path_to_a_container(path):
    with pytest.raises(SpecError, match="ElementOf"):
        ElementOf(*path)


def test_a_field_with_a_colon_is_refused_also_where_annotations_are_lazy():
    with pytest.raises(SpecError, match="a field is declared with ="):

        class Slip(Record):
            x: Int(0, 3)


def test_a_cached_spec_is_not_translated_or_examined_again(ballot, monkeypatch):
    instance = ballot("s.leader = 0")
    first = search(instance, symmetric=None)[1]
    compiler.generate_module.cache_clear()
    monkeypatch.delattr(Translator, "translate")
    monkeypatch.delattr(scalarsets, "examine")
    again = search(at(instance.spec), symmetric=None)[1]
    assert (figures(again), again.notes) == (figures(first), first.notes)
