"""Each condition of a property is a part."""

import pytest

from logproof.checkers.explore.property_parts.parts import parts_of
from logproof.specs.language.instance import at
from tests.checkers.explore.property_parts import counter
from tests.command_line import logproof_json


def test_the_parts_are_the_conditions_with_the_values_that_weaken_the_property():
    assert [(part.text, part.replacement) for part in parts_of(counter.are_in_order)] == [
        ("s.first == 0", True),
        ("s.second == 0", True),
        ("s.second <= s.first", True),
        ("s.first <= 2", True),
        ("number > 0", False),
    ]


@pytest.mark.parametrize(
    ("first", "second", "needed"),
    [(1, 2, ["s.second <= s.first", "number > 0"]), (3, 0, ["s.first == 0", "s.first <= 2", "number > 0"])],
)
def test_a_violation_needs_the_parts_without_which_it_is_none(first, second, needed):
    instance = at(counter.SPEC)
    state = instance.struct.default()
    state.first = first
    state.second = second
    states = [state]
    parts = parts_of(counter.are_in_order)
    assert [part.text for part in parts if part.is_needed_by(instance, counter.are_in_order, states)] == needed
    assert not instance.predicate(counter.are_in_order)(*states)


def test_explore_names_what_no_bug_needs():
    code, result = logproof_json("explore", f"{counter.__file__}:SPEC", "--unneeded-parts", "--jobs", 1)
    unneeded = [note.split("`")[1] for note in result["notes"] if note.startswith("no bug's")]
    assert (code, unneeded) == (0, ["s.first == 0", "s.first <= 2"])
