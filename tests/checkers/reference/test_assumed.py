"""A property declares its assumptions and its control. The skipping, the counting and the stars follow from that."""

import re

import pytest

from logproof.checkers.reference.assumed import assumptions_of, clauses_assuming, declared_rules
from logproof.checkers.reference.bugs import all_bugs, further_runs
from logproof.checkers.reference.rebalancing.checks.revocations import MEMBERS_REVOKE_WHAT_MOVES
from logproof.checkers.results.excuses import collect_excuses
from logproof.checkers.results.violation import Property, are_excused, count_examined
from logproof.checkers.simulator.bugs import bugs_with
from logproof.checkers.verify.bug_search import find_from_seeds
from logproof.cli.simulate.property_names import properties_in
from logproof.specs.catalogue.assumptions import ASSUMPTIONS, CLEAN_ELECTIONS, TOPICS_STAY
from logproof.specs.catalogue.guarantees import CLAUSES

RULE = Property("LOG-1.final", "example", "it holds", unless=(CLEAN_ELECTIONS,))


@pytest.mark.parametrize(
    ("broken", "fails", "cases", "is_excused"),
    [((), True, 1, False), ({TOPICS_STAY}, True, 1, False), ({CLEAN_ELECTIONS}, False, 0, True)],
)
def test_only_a_declared_assumption_excuses_a_case_and_that_case_is_not_counted(broken, fails, cases, is_excused):
    with count_examined() as examined, collect_excuses() as excused:
        assert RULE.fails_if(is_wrong=True, broken=broken) is (RULE if fails else None)
    assert (examined[RULE], excused) == (cases, {"clean_elections": is_excused})


def test_a_check_goes_on_while_one_of_its_properties_is_not_excused():
    other = Property("LOG-1.final", "other", "it holds")
    assert are_excused([RULE], {CLEAN_ELECTIONS})
    assert not are_excused([RULE, other], {CLEAN_ELECTIONS})


def test_the_star_of_a_guarantee_follows_from_its_properties():
    assert MEMBERS_REVOKE_WHAT_MOVES.unless == (TOPICS_STAY,)
    assert MEMBERS_REVOKE_WHAT_MOVES.clause in clauses_assuming("topics_stay")
    assert TOPICS_STAY in assumptions_of(MEMBERS_REVOKE_WHAT_MOVES.guarantee)


@pytest.mark.parametrize("assumption", ASSUMPTIONS)
def test_each_assumption_is_needed_by_a_clause(assumption):
    assert clauses_assuming(assumption)


def test_the_checks_of_the_reference_declare_no_property_outside_the_areas():
    used = properties_in("logproof.checkers.simulator", "logproof.checkers.oracle", "logproof.checkers.reference")
    assert used <= set(declared_rules())


def test_the_control_of_a_rule_violates_it_in_a_saved_run_or_from_seeds():
    """`verify` replays these runs. A rule whose control is a mutant need not name a bug that violates it, too."""
    bugs_by_property = {}
    for bug in (*all_bugs(), *further_runs()):
        violation = bug.read_violation()
        bugs_by_property.setdefault((violation.guarantee, violation.property, violation.expected), []).append(bug.name)
    for rule in [rule for rule in declared_rules() if rule.control]:
        if rule.control not in bugs_by_property.get((rule.guarantee, rule.name, rule.expected), []):
            assert rule.control in bugs_with("breaks"), f'{rule.control} needs breaks="{rule.clause}" or a saved run'
            assert find_from_seeds(rule.control, rule.clause, rule.name).problem is None


def test_each_rule_names_the_clause_or_the_settings_that_a_user_would_call_broken():
    setting = r"[a-z]+(\.[a-z]+)+"
    for rule in declared_rules():
        named = rule.supports or rule.clause
        assert named in CLAUSES or re.fullmatch(f"{setting}(, {setting})*", named), rule.name
