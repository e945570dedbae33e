"""A name or an index that points into a bag shows the order of its messages once these have moved."""

from textwrap import indent

import pytest

from logproof.checkers.explore.symmetry.choice import choose_symmetry
from logproof.checkers.host.load_spec import load_spec
from logproof.specs.language.instance import at
from tests.checkers.explore.searches import search

TEXT = """from logproof import *
NODE = Id("node", 3)
class Vote(Record):
    term = Int(0, 3)
    voter = Maybe(NODE)
class State(Record):
    votes = SetOf(Vote, 3)
    kept = SetOf(Vote, 3)
    seen = Int(0, 15)
@action(i=NODE)
def cast(s, i):
    if s.seen or any(vote.voter == i for vote in s.votes): return False
    include(s.votes, Vote(term=len(s.votes) + 1, voter=i))
    return True
def keep_all(s):
    s.kept = s.votes
def drop(s, k):
    return take(s.votes, k).term
@action(k=Int(0, 2))
def look(s, k):
    if s.seen or len(s.votes) < 3 or k >= len(s.votes): return False
{look}
    return True
def fine(s):
    return s.seen != {bad}
SPEC = Spec("ballot", "", State, lambda s: None, (cast, look), (fine,))
"""
LOOKS = {
    "assigned": "vote = add(s.kept)\ns.kept = s.votes\ns.seen = vote.term",
    "assigned in a call": "vote = add(s.kept)\nkeep_all(s)\ns.seen = vote.term",
    "refilled": "vote = add(s.kept)\ntruncate(s.kept, 0)\nfor v in s.votes: include(s.kept, v)\ns.seen = vote.term",
    "one of two": "vote = Vote() if s.seen else s.votes[k]\ndiscard(s.votes, copy_of(vote))\ns.seen = vote.term",
    "an index": "if take(s.votes, k).term != 1 or k >= len(s.votes): return False\ns.seen = s.votes[k].term",
    "in a sum": "if sum(drop(s, k) for _ in range(1)) > 1 or k >= len(s.votes): return False\ns.seen = s.votes[k].term",
    "in a branch": "s.seen = drop(s, k) if s.seen == 0 else 0\ns.seen = s.votes[k].term",
    "of another bag": (
        "one = s.votes if s.seen else s.kept\nother = s.kept if s.seen else s.votes\n"
        "s.seen = sum(one[j].term * other[j].term for j in range(len(one)))"
    ),
}


def ballot(folder, look, bad=15):
    path = folder / f"ballot_{bad}.py"
    path.write_text(TEXT.format(look=indent(look, "    "), bad=bad))
    return at(load_spec(f"{path}:SPEC"))


@pytest.mark.parametrize("name", LOOKS)
def test_a_use_after_the_messages_have_moved_is_checked(tmp_path, name):
    assert choose_symmetry(ballot(tmp_path, LOOKS[name])).doubted == ("look",)


def test_a_copy_does_not_move(tmp_path):
    choice = choose_symmetry(ballot(tmp_path, "vote = copy_of(s.votes[k])\ns.votes = s.kept\ns.seen = vote.term"))
    assert (choice.symmetry.kinds, choice.doubted) == ((("node", 3),), ())


@pytest.mark.parametrize("name", ["assigned", "an index"])
@pytest.mark.parametrize("bad", [2, 3])
def test_a_violation_in_only_some_orders_is_found(tmp_path, name, bad):
    assert search(ballot(tmp_path, LOOKS[name], bad), symmetric=None)[1].verdict.verdict == "violated"
