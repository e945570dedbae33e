"""What the first command runs, in which order, and what that may cost. No test here measures a time."""

import pytest

from logproof.checkers.environment.scale import is_crowded_seed
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.verify.catalogue import engine_checks
from logproof.checkers.verify.check import Stage
from logproof.checkers.verify.fuzzing import seeds_of
from logproof.checkers.verify.results.costs import TENTHS_PER_SECOND, stored_costs
from logproof.checkers.verify.results.runner import groups_of
from logproof.cli.verify_selection import select_checks

SECONDS_OF_THE_FIRST_COMMAND = 330
"""For `verify core --quick`. If a release exceeds it, make a check cheaper, or move one to a larger budget."""
ADVICE = "run `python tools/regenerate.py costs`"


@pytest.fixture(scope="module")
def first_command():
    return select_checks(["core"], "quick")[0]


@pytest.mark.derived
def test_each_check_of_verify_has_a_recorded_cost():
    checks, _ = select_checks((), "default")
    assert [check.name for check in checks if check.name not in stored_costs()] == [], ADVICE


@pytest.mark.derived
def test_the_first_command_keeps_its_budget(first_command):
    tenths = sum(stored_costs()[check.name] for check in first_command)
    assert tenths / TENTHS_PER_SECOND <= SECONDS_OF_THE_FIRST_COMMAND


def test_verify_core_has_all_that_the_first_command_leaves_out():
    checks, left_out = select_checks(["core"], "quick")
    whole, _ = select_checks(["core"], "default", pairs="most")
    assert sorted(check.name for check in (*checks, *left_out)) == sorted(check.name for check in whole)
    moved = {"scene-produce-single-faults", "fuzz-brokers-crowded", "proof-end_to_end-controls", "bug-unfenced_commit"}
    assert moved <= {check.name for check in left_out}


def test_it_keeps_a_control_for_each_fuzzer_and_each_followed_spec(first_command):
    names = {check.name for check in first_command}
    fuzzers = {name for name, _ in filter(None, map(seeds_of, first_command))}
    assert {f"fuzz-{name}-control" for name in fuzzers} | {"control-of-end_to_end", "scene-produce-control"} <= names


@pytest.mark.parametrize(("effort", "crowded_seeds"), [("quick", [11]), ("default", [11, 15, 19, 111, 115, 119])])
def test_a_component_keeps_its_ordinary_seeds_and_no_seed_is_dropped(effort, crowded_seeds):
    runs = filter(None, map(seeds_of, select_checks(["core"], effort)[0]))
    seeds = [seed for name, own in runs if name == "consumer-group" for seed in own]
    ordinary = [seed for seed in range(FUZZERS["consumer-group"].seeds.quick) if not is_crowded_seed(seed)]
    assert sorted(seeds) == sorted((*ordinary, *crowded_seeds))


def test_enumerations_come_first_and_then_scenes_without_faults_and_first_seeds(first_command):
    ordered = [check for group in groups_of(first_command, kept=None) for check in group]
    assert [check.stage for check in ordered] == sorted(check.stage for check in ordered)
    stages = {check.name: check.stage for check in ordered}
    expected = "assignors-ASSIGN-1.simple", "scene-produce", "fuzz-brokers-0", "fuzz-brokers-20"
    assert [stages[name] for name in expected] == list(Stage)


def test_no_search_drops_out_of_verify_because_its_properties_name_no_guarantee():
    """Only the controls of such properties and recorded histories may be left to the tests."""
    left = (check for check in engine_checks() if not check.guarantees and check.group != "gallery")
    assert [
        one.name for one in left if not one.name.startswith("history-") and not one.name.endswith("-searched")
    ] == []
