"""What pytest does for these tests: it selects by guarantee, injects a known bug, and ends with a summary by area."""

import os
import secrets
from pathlib import Path

import pytest
from hypothesis import settings

from logproof.checkers.verify.results.kept_results import KeptResults
from logproof.checkers.verify.results.model_changes import ModelChanges
from logproof.cli.verify import results_folder
from logproof.specs.catalogue.guarantees import CORE_GUARANTEES, GUARANTEES
from logproof.testing.kept_files import shorten_path
from tests.guarantees import driving
from tests.guarantees.on_kafka import has_kafka
from tests.guarantees.summary import (
    ABOUT,
    FAILING_SEED,
    GOALS,
    evidence_in,
    first_of_each_cause,
    missing_checks,
    properties_of,
    sentence_lines,
    subject_lines,
    summary_lines,
    verdicts_of,
)

OF_BROKER = "guarantees/test_broker.py"
BROKER_OPTIONS = (
    "start",
    "bootstrap",
    "nodes",
    "in_memory",
    "patience",
    "command_config",
    "expected_failures",
    "scripts",
)
"""Those of `logproof verify` that pytest has, too."""

GOALS_OUTCOME = pytest.StashKey()
STORIES_MAX = 3
LONGER = 20
"""So many times as many runs a long session has."""

FIRST_SEED = "LOGPROOF_FIRST_SEED"
"""The variable in which a long session tells its workers where its fresh seeds begin."""

settings.register_profile("long", max_examples=200, stateful_step_count=80, derandomize=False)


def is_long(config):
    """Whether there is time for many random runs."""
    return config.getoption("hypothesis_profile") == "long"


def fresh_seeds(seeds):
    """What a long session runs in place of some seeds: more of them, which count from its own."""
    first = int(os.environ[FIRST_SEED])
    return range(first + LONGER * seeds[0], first + LONGER * (seeds[-1] + 1))


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config):
    """A long session has fresh seeds, unless it is given the first one."""
    config.addinivalue_line("markers", "guarantees(ID, ...): -k selects the test for these, and its failure fails them")
    config.addinivalue_line("markers", "gate: plain `pytest` leaves it to `pytest tests/guarantees` and to `verify`")
    config.addinivalue_line("markers", "in_verify: `pytest --long` leaves this test to `verify --deep`")
    config.addinivalue_line("markers", "in_catalogue: it runs a check of `verify`, or takes its result from the cache")
    driving.OPTIONS.update(profile=config.option.hypothesis_profile, seed=config.option.hypothesis_seed)
    if is_long(config) and not hasattr(config, "workerinput"):
        os.environ[FIRST_SEED] = config.option.hypothesis_seed or str(secrets.randbits(40))


def guarantees_of(item):
    return [name for marker in item.iter_markers("guarantees") for name in marker.args]


def selected_guarantee(config):
    keyword = config.option.keyword.strip().upper()
    return keyword if keyword in GUARANTEES else None


def keep_only(config, items, wanted):
    config.hook.pytest_deselected(items=[item for item in items if not wanted(item)])
    items[:] = [item for item in items if wanted(item)]


def is_about_most_guarantees(item):
    """Whether a test has further runs of the whole cluster. They take minutes, so `-k` for one guarantee omits them."""
    is_further = item.get_closest_marker("gate") is not None or "drive" in item.fixturenames
    return is_further and len(guarantees_of(item)) > len(GUARANTEES) // 2


def has_broker(config):
    return config.option.start is not None or config.option.bootstrap is not None


def pytest_ignore_collect(collection_path, config):
    """The tests of a broker take seconds to import."""
    return (collection_path.match(OF_BROKER) and not has_broker(config)) or None


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """`-k REP-1` does not select REP-10. `--bug` selects the tests that the bug concerns, also deep ones."""
    for item in items:
        if names := guarantees_of(item):
            item.extra_keyword_matches.update(names)
            item.user_properties.append((ABOUT, names))
        if scenario := getattr(getattr(item, "function", None), "scenario", None):
            item.extra_keyword_matches.add(scenario.clause)
    keep_only(config, items, lambda item: (OF_BROKER in item.nodeid) == has_broker(config))
    if selected := selected_guarantee(config):
        keep_only(config, items, lambda item: selected in guarantees_of(item))
        if not (is_long(config) or config.option.bug):
            keep_only(config, items, lambda item: not is_about_most_guarantees(item))
    if config.option.bug:
        from tests.guarantees.injected_bugs import find_injected_bug  # noqa: PLC0415 - it imports all specs

        keep_only(config, items, find_injected_bug(config.option.bug).concerns)
        for item in items:
            item.own_markers = [marker for marker in item.own_markers if marker.name not in ("deep", "slow")]
    else:
        keep_only(config, items, lambda item: item.name != "test_fuzzers_with_the_injected_bug")


def lacks_evidence(config, reports):
    """Whether all quick checks of a guarantee leave it unknown, or `-k` has named one that no test examines."""
    if "unknown" in verdicts_of(reports, missing_checks(reports)).values():
        return True
    selected = selected_guarantee(config)
    has_all_tests = any(Path(__file__).is_relative_to(Path(path).resolve()) for path in config.args)
    is_of_the_reference = not has_broker(config) and not config.option.bug
    return selected is not None and has_all_tests and is_of_the_reference and selected not in verdicts_of(reports)


def pytest_sessionfinish(session):
    """The gate fails if its runs never reach a goal. Nothing is known of that unless all of them have passed."""
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if reporter is None or hasattr(session.config, "workerinput"):
        return
    reports = (*reporter.stats.get("passed", ()), *reporter.stats.get("skipped", ()))
    if reports and lacks_evidence(session.config, reports):
        session.exitstatus = session.exitstatus or pytest.ExitCode.TESTS_FAILED
    shared = [properties[GOALS] for properties in map(properties_of, reports) if GOALS in properties]
    if shared and len(shared) == shared[0]["tests"]:
        from logproof.checkers.verify.fuzzing import Goals, check_of_goals  # noqa: PLC0415 - it imports the cluster

        outcome = check_of_goals([Goals(*each["goals"]) for each in shared]).run()
        session.config.stash[GOALS_OUTCOME] = outcome
        if outcome.problem:
            session.exitstatus = session.exitstatus or pytest.ExitCode.TESTS_FAILED


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_terminal_summary(terminalreporter, config):
    """Show each cause of failures once. Then tell the stories of the failing runs, and end with the guarantees."""
    stats = terminalreporter.stats
    failed = stats.get("failed", [])
    shown = first_of_each_cause(failed)
    if failed:
        stats["failed"] = shown
    yield
    if len(shown) < len(failed):
        stats["failed"] = failed
        terminalreporter.line(f"{len(failed) - len(shown)} more tests have failed for the same causes")
    seeds = [properties[FAILING_SEED] for properties in map(properties_of, shown) if FAILING_SEED in properties]
    goals = config.stash.get(GOALS_OUTCOME, None)
    if goals is not None and goals.failing_seed is not None:
        seeds.append(goals.failing_seed)
    for seed in seeds[:STORIES_MAX]:
        report_run(terminalreporter, config, seed)
    print_guarantees(
        terminalreporter,
        config,
        [*stats.get("passed", ()), *stats.get("skipped", ()), *failed, *stats.get("error", ())],
        goals,
    )


def report_run(reporter, config, fields):
    from logproof.reports.fuzzer_failure import FailingSeed, explain_seed  # noqa: PLC0415 - it imports the cluster

    seed = FailingSeed(*fields)
    folder = config.rootpath / config.getini("cache_dir") / "d" / "logproof"
    changed = ModelChanges(results_folder(), KeptResults(results_folder()).sources.copies).functions
    story, command, _ = explain_seed(seed, Path(shorten_path(folder / f"{seed.fuzzer}-{seed.seed}.json")), changed)
    reporter.section(f"seed {seed.seed} of {seed.fuzzer}, shrunk")
    for line in *story, f"to replay: {command}":
        reporter.line(line)


def work_of(reports):
    from logproof.reports.evidence.core import work_lines  # noqa: PLC0415 - it imports the cluster

    _, results = evidence_in(reports)
    return work_lines(results)


def print_guarantees(reporter, config, reports, goals):
    if has_kafka(config):  # these verdicts would be about the reference
        return
    selected = selected_guarantee(config)
    missing = {} if has_broker(config) or config.option.bug else missing_checks(reports)
    if selected and reports:
        lines = sentence_lines(selected, reports, missing)
    elif config.pluginmanager.get_plugin("tests.tiers").is_plain(config) and reports:
        lines = [*summary_lines(reports, missing, CORE_GUARANTEES), *work_of(reports)]
    else:
        lines = list(summary_lines(reports, missing))
    if lines and not has_broker(config):
        lines += subject_lines(selected, reports, missing)
    if goals is not None and goals.problem:
        lines.append(f"FAILED: {goals.problem}")
    if lines:
        reporter.section("guarantees")
        if is_long(config):
            seed = os.environ[FIRST_SEED]
            reporter.line(f"to repeat the seeds of the fuzzers: --hypothesis-profile long --hypothesis-seed {seed}")
        for line in lines:
            reporter.line(line, red="FAILED" in line)
