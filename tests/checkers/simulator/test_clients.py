"""Runs of the reference cluster with real clients, checked by the spec and by the history checkers."""

from __future__ import annotations

from dataclasses import fields

import pytest

from logproof.checkers.history.formats.json_lines import read_json_lines
from logproof.checkers.history.logs.settings import Settings
from logproof.checkers.reference.cluster.checks.anomalies import find_anomalies
from logproof.checkers.reference.cluster.checks.clients import broken_by_late_retries
from logproof.checkers.reference.rebalancing.checks.groups import Groups
from logproof.checkers.simulator.bugs import PROFILES, SystemSwitches, bugs_of
from logproof.checkers.simulator.history.clients import client_entries
from logproof.checkers.simulator.history.recorder import Recorder
from logproof.checkers.simulator.options import RunOptions, Size
from logproof.checkers.simulator.profiles import simulate
from logproof.checkers.simulator.reproduce import repeat
from logproof.checkers.simulator.scenario import WITHOUT_SPECS
from logproof.model.client.applications import Delivered, Polled, Sent
from logproof.model.client.fetcher import ConsumedRecord
from logproof.model.client.producer_batch import Delivery, SendOutcome
from logproof.model.protocol import Error
from tests.checkers.simulator.driving import shrunk
from tests.command_line import logproof, logproof_json
from tests.seed_blocks import deep_blocks


@pytest.mark.parametrize("seeds", [range(6), *deep_blocks(range(400, 500), 20)], ids=str)
def test_nobody_warns_of_a_cluster_without_bugs(seeds: range) -> None:
    wrong, records = {}, 0
    for seed in seeds:
        simulation = simulate(seed)
        wrong |= {seed: simulation.violation} if simulation.violations else {}
        records += simulation.deployment.applications.tickets
    assert (wrong, records > 40 * len(seeds)) == ({}, True)


def test_a_retry_of_a_batch_that_compaction_has_removed_excuses_its_duplicate() -> None:
    simulation = simulate(409)
    run = simulation.state
    (retried,) = (run.log_tracker.keys[partition] for partition in run.log_tracker.late_retries.partitions)
    assert [key for key in run.log_tracker.keys.values() if broken_by_late_retries(run, key)] == [retried]
    assert len(run.log_tracker.keys) > 1
    assert simulation.verdict == "holds"
    assert any(f"that {retried} has each record once" in line for line in simulation.result.scope.lines())
    assert not simulate(408).state.log_tracker.late_retries.partitions


def test_groups_read_what_producers_wrote_to_several_topics() -> None:
    simulation = simulate(1, RunOptions(recipe="none", size=Size(topics=2, partitions=2, groups=2)))
    assert (simulation.verdict, simulation.state.expected_stalls) == ("holds", {})
    assert all(group.history.processed for group in simulation.check(Groups).groups.values())
    assert {str(check.place) for check in simulation.spec_checkers} >= {"t-0", "t2-1", "group g", "group g2"}


def test_a_run_can_be_performed_again_without_its_scheduler() -> None:
    first = simulate(3, RunOptions(events=500))
    second = repeat(first.plan)
    assert (first.events, first.deployment.seen) == (second.events, second.deployment.seen)


@pytest.mark.deep
def test_a_duplicate_needs_few_events() -> None:
    options = RunOptions(bugs=bugs_of("one_batch_remembered"))
    runs = (simulate(seed, options, WITHOUT_SPECS).result for seed in range(100))
    assert len(shrunk(next(it for it in runs if it.violation and it.violation.property == "duplicate")).plan) <= 25


def test_bugs_are_found_by_name() -> None:
    assert len({bugs_of(name) for name in (None, *PROFILES)}) == 1 + sum(len(fields(part)) for part in SystemSwitches())


# ---------------------------------------------------------------------------------------------------------- the history


def delivered(client: int, tickets: tuple[int, ...], outcome: SendOutcome, offset: int = -1) -> Delivered:
    error = Error.NONE if outcome is SendOutcome.ACKNOWLEDGED else Error.REQUEST_TIMED_OUT
    return Delivered(9, client, Delivery(tickets, 0, outcome, offset, error))


def history_of(seen, **options):
    return Recorder(client_entries(seen, {0: "t-0"}, **options))


SEEN = (
    Sent(8, 200, range(2)),
    delivered(200, (0,), SendOutcome.ACKNOWLEDGED, 5),
    delivered(200, (1,), SendOutcome.UNKNOWN),
    Sent(8, 200, range(2, 3)),
    Polled(9, 201, 8, 1, (ConsumedRecord(5, b"0"),)),
    delivered(200, (2,), SendOutcome.ACKNOWLEDGED, 7),
)


def test_after_an_unknown_outcome_an_application_goes_on_as_another_process() -> None:
    assert [(event.process, event.type, event.value) for _, event in history_of(SEEN).events()] == [
        (200, "invoke", [["send", "t-0", 0], ["send", "t-0", 1]]),
        (201, "invoke", [["poll"]]),
        (200, "info", [["send", "t-0", [5, 0]], ["send", "t-0", 1]]),
        (1200, "invoke", [["send", "t-0", 2]]),
        (201, "ok", [["poll", {"t-0": [[5, 0]]}]]),
        (1200, "ok", [["send", "t-0", [7, 2]]]),
    ]


def test_without_acks_all_an_acknowledged_record_may_be_lost() -> None:
    *_, (_, last) = history_of(SEEN, is_durable=False).events()
    assert (last.type, last.value) == ("info", [["send", "t-0", 2]])
    lost = (*SEEN, Sent(9, 202, range(3, 4)), delivered(202, (3,), SendOutcome.ACKNOWLEDGED, 8))
    found = (
        [it.property for it in find_anomalies(history_of(lost).build(), Settings(drained=it))] for it in (True, False)
    )
    assert ["unseen" in names for names in found] == [True, False]


def test_the_recorder_builds_the_history_that_its_file_has() -> None:
    recorder = simulate(1, RunOptions(events=600, size=Size(transactions=2))).recorder
    built, read = recorder.build(), read_json_lines([recorder.as_lines()], "a file")
    for column in ("time", "type", "partner", "kind", "offset"):
        assert getattr(built, column).tolist() == getattr(read, column).tolist()
    assert [built.decode_value(code) for code in built.value.tolist()] == [
        read.decode_value(code) for code in read.value.tolist()
    ]
    assert built.fields == read.fields != {}


def test_the_command_names_the_assumptions_that_have_excused_its_runs() -> None:
    code, lines = logproof("simulate", "cluster", "--seed", "409")
    assert (code, [line for line in lines if line.startswith("broken assumptions")]) == (
        0,
        ["broken assumptions, which excuse a run from some clauses: retries_precede_cleaning in 1 run"],
    )
    assert logproof_json("simulate", "cluster", "--seed", "409")[1]["excused_runs"] == {"retries_precede_cleaning": 1}
