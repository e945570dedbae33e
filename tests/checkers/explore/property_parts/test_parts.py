"""Each condition of a property is a part, and a weakened property of a main spec is noticed."""

from dataclasses import replace

import pytest

from logproof.checkers.explore.property_parts.parts import parts_of
from logproof.checkers.explore.property_parts.witnesses import read_witnesses, state_with, unneeded_parts
from logproof.checkers.prove.catalogue import find_proofs
from logproof.checkers.prove.weakening import SEARCHED_BOUNDS, weakened_properties, witness_file
from logproof.specs.language.instance import at
from logproof.specs.log import partition_log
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
    states = [state_with(instance, {"first": first, "second": second})]
    parts = parts_of(counter.are_in_order)
    assert [part.text for part in parts if part.is_needed_by(instance, counter.are_in_order, states)] == needed
    assert not instance.predicate(counter.are_in_order)(*states)


def test_explore_names_what_no_bug_needs():
    code, result = logproof_json("explore", f"{counter.__file__}:SPEC", "--unneeded-parts", "--jobs", 1)
    unneeded = [note.split("`")[1] for note in result["notes"] if note.startswith("no bug's")]
    assert (code, unneeded) == (0, ["s.first == 0", "s.first <= 2"])


@pytest.mark.parametrize("spec", SEARCHED_BOUNDS)
def test_each_part_of_a_main_spec_has_a_witness_or_a_reason(spec):
    assert list(weakened_properties(spec)) == []


def consumers_see_the_log(s):
    return all(0 < reader.position <= s.high_watermark for reader in s.consumers if reader.record != -1)


def test_a_property_that_no_longer_compares_records_is_not_proved(monkeypatch):
    spec = partition_log.SPEC
    invariants = (
        consumers_see_the_log if one is partition_log.consumers_see_the_log else one for one in spec.invariants
    )
    monkeypatch.setattr(partition_log, "SPEC", replace(spec, invariants=tuple(invariants)))
    monkeypatch.setattr(consumers_see_the_log, "__doc__", partition_log.consumers_see_the_log.__doc__)
    (proof,) = find_proofs(["partition_log"], deep=False)
    result = proof.run(deep=False)
    assert result.verdict == "unknown"
    assert "consumers_see_the_log is weaker than it was" in result.detail
    assert "s.entries[reader.position - 1].record == reader.record" in result.detail


def test_a_dropped_property_is_noticed():
    spec = replace(partition_log.SPEC, step_properties=())
    problems = {problem for _, _, problem in unneeded_parts(spec, read_witnesses(witness_file(spec)))}
    assert "partition_log no longer has the property committed_records_are_final" in problems
