"""The oracle evaluates the properties of a spec after each step that the actions allow."""

import pytest

from logproof.checkers.oracle.growing_journal import GrowingJournal
from logproof.checkers.oracle.oracle import Oracle
from logproof.checkers.oracle.spec_checker import SpecChecker
from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import Int, Record, Spec, action


class State(Record):
    """One number."""

    high_watermark = Int(0, 9)


@upholds("REP-2")
def initial(s):
    pass


@upholds("REP-3")
@action(offset=Int(0, 9))
def move(s, offset):
    s.high_watermark = offset
    return True


def stays_below_five(s):
    """REP-2.safe, REP-1: the high watermark stays below five. A second sentence is not shown."""
    return s.high_watermark < 5


def never_goes_back(before, after):
    """It never goes back."""
    return after.high_watermark >= before.high_watermark


SPEC = Spec("moves", "Moves.", State, initial, (move,), (stays_below_five,), (never_goes_back,))


def violation_of(offsets, *, waived=(), checks_properties=True):
    oracle = Oracle(SPEC, {}, ("high_watermark",), checks_properties=checks_properties)
    journal = GrowingJournal(oracle, lambda: oracle, ())
    journal.waived = waived
    for offset in offsets:
        journal.write("move", offset)
    checker = SpecChecker("log", journal)
    wrong_step = checker.find_wrong_step()
    return wrong_step and checker.describe(wrong_step)


def test_a_false_invariant_names_its_clause_its_sentence_and_the_step():
    violation = violation_of([1, 7, 8])
    assert (violation.clause, violation.property) == ("REP-2.safe", "stays_below_five")
    assert violation.expected == "the high watermark stays below five"
    assert violation.step == "move(offset=7)"


def test_a_step_property_compares_with_the_state_just_before():
    violation = violation_of([1, 3, 2])
    assert (violation.clause, violation.property, violation.step) == ("REP-2", "never_goes_back", "move(offset=2)")


@pytest.mark.parametrize(
    ("offsets", "options"),
    [([1, 1, 4], {}), ([1, 7], {"waived": {"stays_below_five"}}), ([7, 1], {"checks_properties": False})],
)
def test_a_run_passes_if_no_evaluated_property_is_false(offsets, options):
    assert violation_of(offsets, **options) is None


def test_a_waiver_leaves_the_other_properties_in_force():
    assert violation_of([7, 1], waived={"stays_below_five"}).property == "never_goes_back"
