"""The run that is kept of each known bug shows it, by the checker that should, and only because of the bug."""

from __future__ import annotations

from dataclasses import replace

import pytest
from msgspec import structs

from logproof.checkers.host.files.json_input import parse_json
from logproof.checkers.reference.bugs import all_bugs
from logproof.checkers.reference.cluster.checks.brokers_alone import BROKER_CHECKS
from logproof.checkers.simulator.bugs import KNOWN_RUNS, OF_FUZZERS, PROFILES, bugs_with
from logproof.checkers.simulator.plan import Plan
from logproof.checkers.simulator.reproduce import Phase, Search
from logproof.checkers.simulator.saved.file import known_run
from logproof.checkers.simulator.saved.settings import read_quorum, read_system
from logproof.checkers.simulator.story import build_story
from logproof.checkers.simulator.story.text import story_lines
from logproof.model.deployment import System
from tools.refresh_known_runs import is_harm

WITHOUT_HARM = bugs_with("without_harm")
SHOWN_BY = bugs_with("violates")
WITH_A_RUN = [name for name in PROFILES if (KNOWN_RUNS / f"{name}.json").exists() and name not in OF_FUZZERS]


def test_each_run_goes_on_to_the_harm() -> None:
    assert {bug.name for bug in all_bugs() if not is_harm(bug.read_violation())} == WITHOUT_HARM.keys()


def test_nine_of_ten_runs_have_at_most_40_events() -> None:
    lengths = [len(known_run(bug).events) for bug in WITH_A_RUN]
    assert sum(length <= 40 for length in lengths) >= 0.9 * len(lengths)


@pytest.mark.parametrize("bug", WITH_A_RUN)
def test_a_known_bug_is_found_in_its_run_and_told(bug: str) -> None:
    failure = known_run(bug).replay()
    assert SHOWN_BY.get(bug, "") in failure.violation.property
    assert max(map(len, story_lines(build_story(failure)))) <= 120


@pytest.mark.parametrize("bug", WITH_A_RUN)
def test_the_same_events_are_right_without_the_bug(bug: str) -> None:
    text = (KNOWN_RUNS / f"{bug}.json").read_text().replace(f'"{bug}": true', f'"{bug}": false')
    saved, file = known_run(bug), parse_json(text.encode(), bug)
    plan = saved.read_plan()
    system = read_system(file) if "cluster" in saved.settings else read_quorum(file, "settings")
    assert system != plan.system
    has_timers = not (isinstance(system, System) and system.cluster.one_step_per_event)  # or else it can't heal
    phases = tuple(Phase) if has_timers else (Phase.AT_AN_EVENT, Phase.IN_HISTORIES)
    search = Search(missing=saved.missing, phases=phases)
    if saved.search.checks == BROKER_CHECKS:  # an outside client has no history
        search = replace(saved.search, name="")
    assert search.reproduce(Plan(system, plan.steps)) is None


def test_a_run_of_release_0_9_still_fails_if_its_rule_was_split():
    """That release saved a group that stops committing as a violation of `groups_catch_up`."""
    saved = structs.replace(known_run("commits_stop_after_failure"), broken="groups_catch_up")
    assert saved.replay().violation.property == "commits_keep_up"
