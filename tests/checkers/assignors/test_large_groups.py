"""The checks of our assignors take the path of real groups, and find faults that need size."""

import ast

import pytest

from logproof.checkers.verify.assignors import try_assignor, try_large_groups
from logproof.model.group.assignors import by_sets
from logproof.model.group.assignors.assignment import Assignment
from logproof.model.group.partitions import partitions_of, set_of
from tests.mutation.mutants import functions_of, install, restore, source_of


@pytest.mark.parametrize(
    ("name", "broken", "guarantee"),
    [
        ("set_of", lambda partitions: set_of(partitions) & 0xFF, "ASSIGN-1"),
        ("name_of", lambda number: f"{number % 1000:04}", "ASSIGN-2"),
        ("partitions_of", lambda owned: partitions_of(owned % (1 << 1024)), "ASSIGN-3"),
    ],
)
def test_a_fault_of_the_path_that_needs_size_is_found(name, broken, guarantee, monkeypatch):
    monkeypatch.setattr(by_sets, name, broken)
    assert try_large_groups("sticky").breaks == guarantee


def test_an_assignment_that_forgets_the_last_members_is_found(monkeypatch):
    original = Assignment.of
    monkeypatch.setattr(Assignment, "of", lambda owned: Assignment(original(owned).owned[:300]))
    assert "do not have exactly one owner" in try_large_groups("roundrobin").problem


def test_small_groups_take_the_same_path(monkeypatch):
    monkeypatch.setattr(by_sets, "set_of", lambda _: 0)
    assert try_assignor("server-range").verdict == "violated"


def test_an_assertion_that_fails_in_a_large_group_is_a_violation_with_its_place():
    file = "group/assignors/assignment.py"
    tree = ast.parse(source_of(file))
    functions_of(tree)["Assignment.of"].body.insert(1, ast.parse("assert False, 'too many'").body[0])
    before = install(file, tree)
    try:
        outcome = try_large_groups("roundrobin")
    finally:
        restore(before)
    assert (outcome.verdict, outcome.breaks) == ("violated", "ASSIGN-1")
    assert f"AssertionError in Assignment.of (model/{file}:" in outcome.problem
