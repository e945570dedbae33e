"""The enumeration of faults, on a toy scenario whose sequences can be listed by hand."""

from itertools import combinations, product

import pytest

from logproof.checkers.results.violation import Property
from logproof.checkers.search.fault_sequences import (
    ALL,
    Bound,
    Fault,
    Offer,
    Played,
    add_bounds,
    describe_bounds,
    enumerate_faults,
    faults_of,
)
from logproof.checkers.search.subject import Outcome

SAFE = Property("REP-1", "safe", "nothing is lost")
IN_TIME = Property("REP-8.writes", "in_time", "nothing is late")
KINDS = "lose", "kill"
POINTS = "abcd"


def sequence(*names):
    return tuple(Fault(*name.split(), "") for name in names)


class Toy:
    """Four points in a row, at each of which one of two faults is possible."""

    def __init__(self, failures=(), state_of=lambda faults: faults):
        self.failures = dict(failures)
        self.state_of = state_of
        self.judged = []

    def __call__(self, faults, *, is_judged):
        if is_judged:
            self.judged.append(faults)
        later = [point for point in POINTS if not faults or point > faults[-1].target]
        following = (Fault(kind, point, "") for point in later for kind in KINDS)
        offers = [Offer(fault, self.state_of((*faults, fault))) for fault in following]
        rule = self.failures.get(faults)
        return Played(Outcome(rule and rule.violated("it is wrong"), {SAFE: 1}), offers)


def all_sequences(length):
    return {
        tuple(Fault(kind, point, "") for kind, point in zip(kinds, points, strict=True))
        for points in combinations(POINTS, length)
        for kinds in product(KINDS, repeat=length)
    }


def test_each_sequence_up_to_the_bound_is_tried_once():
    toy = Toy()
    enumeration = enumerate_faults(toy, (ALL, ALL, ALL))
    assert sorted(toy.judged) == sorted(set().union(*map(all_sequences, range(4))))
    assert describe_bounds(enumeration.bounds) == "all 8 single faults, all 24 pairs, and all 32 triples"
    assert enumeration.totals.verdict == "holds"


def test_a_budget_that_ends_is_no_complete_bound():
    bounds = enumerate_faults(Toy(), (ALL, 5, ALL)).bounds
    assert [bound.is_complete for bound in bounds] == [True, False, False]
    assert str(bounds[1]) == "5 of 24 pairs"
    assert "at least" in str(bounds[2])


def test_a_small_budget_takes_each_kind_of_pair():
    toy = Toy()
    enumerate_faults(toy, (ALL, 4))
    assert {(first.what, second.what) for first, second in toy.judged[-4:]} == set(product(KINDS, KINDS))


def test_a_larger_budget_judges_exactly_what_a_smaller_one_has_left():
    small, rest, whole = Toy(), Toy(), Toy()
    enumerate_faults(small, (ALL, 5))
    assert enumerate_faults(rest, (ALL, ALL), (ALL, 5)).bounds == enumerate_faults(whole, (ALL, ALL)).bounds
    assert small.judged + rest.judged == whole.judged


def test_a_sequence_that_leads_to_a_known_state_is_skipped():
    toy = Toy(state_of=lambda faults: (*(fault for fault in faults[:-1] if fault.what != "lose"), faults[-1]))
    _, pairs = enumerate_faults(toy, (ALL, ALL)).bounds
    assert (pairs.tried, pairs.skipped) == (12, 12)
    assert {faults[0].what for faults in toy.judged if len(faults) == 2} == {"kill"}


@pytest.mark.parametrize("failing", sorted(all_sequences(1) | all_sequences(3))[::5])
def test_the_seed_of_a_failure_gives_its_faults_again(failing):
    toy = Toy({failing: SAFE})
    enumeration = enumerate_faults(toy, (ALL, ALL, ALL))
    assert enumeration.failing_faults == failing == toy.judged[-1]
    assert faults_of(toy, enumeration.totals.failure.seed) == failing


def test_harm_is_reported_before_a_run_that_was_only_late():
    harmful = sequence("kill d")
    enumeration = enumerate_faults(Toy({(): IN_TIME, harmful: SAFE}), (ALL, ALL))
    assert (enumeration.failing_faults, enumeration.totals.failure.violation.property) == (harmful, "safe")


def test_a_run_that_was_only_late_fails_too():
    late = sequence("lose b")
    enumeration = enumerate_faults(Toy({late: IN_TIME}), (ALL, ALL))
    assert (enumeration.failing_faults, enumeration.totals.verdict, enumeration.bounds) == (late, "violated", [])


def test_a_scenario_without_a_bound_makes_the_sum_incomplete():
    complete = [Bound(1, tried=3, known=3, skipped=0, are_all_known=True)]
    assert describe_bounds(add_bounds([complete, complete])) == "all 6 single faults"
    assert describe_bounds(add_bounds([complete, []])) == "3 of at least 3 single faults"
