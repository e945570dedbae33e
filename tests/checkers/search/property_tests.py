"""Runs the function of a test with seeds, for tests that inject bugs of their own."""

from functools import partial

from logproof.checkers.results.violation import Property
from logproof.checkers.search.property_tests import play_test
from logproof.checkers.search.seeds import run_seeds
from logproof.checkers.search.subject import Subject

RULE = Property("LOG-1", "nothing_is_wrong", "nothing is wrong")


def totals_of(play, seeds, **arguments):
    return run_seeds(Subject("test", partial(play_test, partial(play, **arguments), RULE)), seeds)


def first_problem(play, seeds, **arguments):
    failure = totals_of(play, seeds, **arguments).failure
    return "" if failure is None else failure.violation.found


def counts_of(play, seeds, **arguments):
    """What runs without a problem have counted, by noun."""
    totals = totals_of(play, seeds, **arguments)
    assert totals.failure is None, f"seed {totals.failure.seed}: {totals.failure.violation}"
    return {cases.noun: cases.count for cases in totals.scope.examined}
