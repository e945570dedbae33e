"""The reference cluster keeps to its spec under faults, and each known bug is found at the step that shows it."""

from __future__ import annotations

import os
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.oracle.oracle import JournalStep, TraceCheck, WrongStep
from logproof.checkers.oracle.oracle_code import WRONG_RESULT
from logproof.checkers.simulator.bugs import bugs_of, bugs_with
from logproof.checkers.simulator.options import RunOptions, Size
from logproof.checkers.simulator.profiles import simulate
from logproof.checkers.simulator.reproduce import Search, repeat
from logproof.checkers.simulator.saved.file import known_run
from logproof.checkers.simulator.scenario import WITHOUT_SPECS
from logproof.model.cluster import events as e
from logproof.model.cluster.settings import Settings
from logproof.model.cluster.switches import Switches
from tests.checkers.simulator.driving import by_hand, first_failure, shrunk
from tests.seed_blocks import deep_blocks

ACTION_THAT_SHOWS = {bug: action for bug, action in bugs_with("refused_step").items() if action and known_run(bug)}


@pytest.mark.parametrize(
    "seeds",
    [pytest.param(range(12), id="12 seeds"), *deep_blocks(range(1000, 1200), 40)],
)
def test_the_spec_allows_every_step_and_the_cluster_converges(seeds: range) -> None:
    results = [simulate(seed, RunOptions("replication")).result for seed in seeds]
    assert [result.violation for result in results if result.violation] == []
    assert sum(result.steps for result in results) > 1000 * len(seeds)
    assert sum(not result.stalled_runs for result in results) >= 0.9 * len(seeds)


def test_logs_grow_long() -> None:
    simulation = simulate(5, RunOptions("replication", recipe="none"))
    assert min(it.log.end_offset for it in simulation.cluster.partitions[0].replicas.values()) > 100


def test_a_broker_that_must_read_the_whole_metadata_log_is_never_unfenced() -> None:
    assert known_run("unfenced_only_at_log_end").replay().violation.guarantee == "REP-8"


@pytest.mark.parametrize("bug", ACTION_THAT_SHOWS)
def test_a_known_bug_is_found_at_the_step_that_shows_it(bug: str) -> None:
    """The saved run goes on to the harm. With the specs, the same events end at the wrong step."""
    assert Search().reproduce(known_run(bug).read_plan()).violation.property == ACTION_THAT_SHOWS[bug]


@pytest.mark.parametrize("bug", ["high_watermark_below_min_isr", "fenced_replica_rejoins_isr", "stale_fetch_response"])
def test_a_failing_run_is_shrunk_until_none_of_its_events_can_be_left_out(bug: str) -> None:
    options = RunOptions("replication", bugs_of(bug), 1000)
    small = shrunk(first_failure(options, range(100), lambda result: result.plan.system.cluster.quorum is None))
    assert small.violation is not None
    assert small.violation.property == ACTION_THAT_SHOWS[bug]
    assert len(small.plan) <= 20
    for left_out in range(len(small.plan)):
        events = (*small.plan.steps[:left_out], *small.plan.steps[left_out + 1 :])
        assert repeat(replace(small.plan, steps=events)).violation is None


def test_a_wrong_step_of_the_controllers_is_shown_without_brokers() -> None:
    small = shrunk(simulate(0, RunOptions("replication", bugs_of("fetch_before_flush"), 300)).result)
    assert small.violation is not None
    assert small.violation.property == "follower_handle_fetch_response"
    assert {step.event.actor >= 100 for step in small.plan.steps} == {True}
    assert len(small.plan) <= 10


def test_clients_see_the_records_that_a_high_watermark_below_min_isr_loses() -> None:
    options = RunOptions("replication", bugs_of("high_watermark_below_min_isr"))
    found = (it.property for seed in range(230, 330) for it in simulate(seed, options, WITHOUT_SPECS).violations)
    assert "lost_write" in found


def test_a_returning_leader_acknowledges_what_only_it_has() -> None:
    """Finding `returning-leader`, as a schedule: broker 0 reads both elections as one change."""
    events = [
        e.Elect(0, 0), e.ReadMetadata(0, 1), e.ReadMetadata(2, 1), e.Produce(0, 0),
        e.Fetch(0, 2), e.ServeFetch(0, 2), e.TakeResponse(0, 2), e.Fetch(0, 2), e.ServeFetch(0, 2),
        e.Elect(0, 1), e.Elect(0, 0), e.ReadMetadata(0, 2),
    ]  # fmt: skip
    right, wrong = (
        by_hand(Settings(switches=Switches(follower_state_kept_by_returning_leader=b))) for b in (False, True)
    )
    for one in (right, wrong):
        assert all(one.perform(event) for event in events)
    assert right.violation is None
    found = wrong.violation
    assert found is not None
    assert (found.step, found.event) == ("broker_read_metadata(replica=0, partition_epoch=3)", len(events))


def test_every_damaged_write_is_found_at_its_step() -> None:
    one = simulate(2, RunOptions("replication", events=600)).spec_checkers[0]
    journal, choices = one.states.journal, choices_from_seed(2)
    damaged = 0
    for step in one.oracle.steps(journal):
        values = places_of_values(journal, step)
        if not values or choices.flag("leave this step as it is"):
            continue
        at = choices.pick(values, "value")
        wrong = journal[at] + choices.between(1, 1 << 16, "difference")
        found = TraceCheck(one.oracle).check([*journal[:at], wrong, *journal[at + 1 :]], 0)
        assert found == WrongStep(step.position, WRONG_RESULT)
        damaged += 1
    assert damaged > 50


def places_of_values(journal: list[int], step: JournalStep) -> list[int]:
    """Where the values that a step writes lie in the journal."""
    at, places = step.position + 2 + len(step.binding), list[int]()
    for _ in step.writes:
        length = max(journal[at + 1], 0)
        places += range(at + 2, at + 2 + length)
        at += 2 + length
    return places


def test_the_coverage_names_steps_that_never_occur_and_events_that_lead_to_none() -> None:
    one = by_hand(Settings())
    assert all(map(one.perform, (e.Elect(0, 0), e.SendHeartbeat(1))))
    assert one.violation is None
    coverage = one.result.coverage
    assert coverage.steps["controller_elect_leader"] == 1
    assert len(coverage.steps_never_taken) == len(one.spec_checkers[0].oracle.expected) - 1
    assert [event for event in coverage.events if not coverage.changes[event]] == ["send_heartbeat"]


def test_a_write_that_is_forgotten_is_found_by_the_full_map() -> None:
    one = by_hand(Settings())
    assert one.perform(e.Elect(0, 0))
    assert one.violation is None
    one.cluster.partitions[0].replicas[1].broker_epoch = 3  # and nobody is told
    found = one.violation
    assert found is not None
    assert found.found == (
        "the cluster did not tell of a change: replicas[1].broker_epoch is 0, where 3 would be right"
    )


ANOTHER_PROCESS = """
from logproof.checkers.simulator.options import RunOptions, Size
from logproof.checkers.simulator.profiles import simulate
plan = simulate(7, RunOptions(events=300, size=Size(2, 2, 1, 3, 2, 1)))
print(plan.events, [checker.states.journal for checker in plan.spec_checkers])
"""


def test_a_seed_gives_the_same_run_in_another_process() -> None:
    root = Path(__file__).parents[3]
    outputs = {
        subprocess.run(  # noqa: S603 - our own code
            [sys.executable, "-c", ANOTHER_PROCESS], cwd=root, env=os.environ | {"PYTHONHASHSEED": seed},
            capture_output=True, text=True, check=True,
        ).stdout
        for seed in ("1", "2")
    }  # fmt: skip
    plan = simulate(7, RunOptions(events=300, size=Size(2, 2, 1, 3, 2, 1)))
    assert outputs == {f"{plan.events} {[check.states.journal for check in plan.spec_checkers]}\n"}
