"""Each guard and each effect can be left out, and the commands name those that nothing needs."""

import pytest

from logproof.checkers.explore.omissions import omissions_of
from logproof.specs.language.instance import Step, at
from tests.checkers.explore import turnstile
from tests.command_line import logproof_json

OMISSIONS = {omission.text: omission for omission in omissions_of(turnstile.SPEC)}


def test_a_condition_on_bounds_and_a_call_with_effects_are_no_guards():
    guards = [text for text, omission in OMISSIONS.items() if omission.kind == "guard"]
    assert guards == ["s.coins >= LIMIT", "is_paid(s)", "not is_paid(s)"]
    assert len(OMISSIONS) == len(guards) + 3


def test_an_omission_in_a_called_function_changes_only_the_copy():
    instance = at(turnstile.SPEC)
    without = OMISSIONS["not is_paid(s)"].applied_to(instance)
    (first,) = instance.initial_states()
    assert without.take(first, Step("enter", ())).passed == 1
    assert at(turnstile.SPEC).take(first, Step("enter", ())) is None


@pytest.mark.parametrize("command", [("explore", "--jobs", 1), ("prove",)], ids=["explore", "prove"])
def test_a_command_names_what_it_does_not_need(command):
    code, result = logproof_json(*command, f"{turnstile.__file__}:SPEC", "--unneeded-guards")
    named = [note.split("`")[1] for note in result["notes"] if "does not need" in note]
    assert (code, named) == (0, ["is_paid(s)", "s.is_lit = True"])
