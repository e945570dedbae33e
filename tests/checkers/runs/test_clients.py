"""Runs of the reference cluster with real clients, judged by the spec and by the history checkers."""

from __future__ import annotations

from dataclasses import fields

import pytest

from logproof.checkers.runs.cluster import ClusterRun
from logproof.checkers.runs.judges.client_history import check_seen, events_of
from logproof.checkers.runs.known_switches import PRESETS, Bugs, bugs_of
from logproof.checkers.runs.random_runs import Order, Shape, simulate
from logproof.checkers.runs.shrinking import repeat, shrink
from logproof.model.client.applications import Delivered, Polled, Sent
from logproof.model.client.events import Send
from logproof.model.client.fetcher import ConsumedRecord
from logproof.model.client.producer_batch import Delivery, Outcome
from logproof.model.protocol import Error


@pytest.mark.parametrize("seeds", [range(6), pytest.param(range(6, 2000), marks=pytest.mark.deep)], ids=str)
def test_nobody_complains_of_a_cluster_without_bugs(seeds: range) -> None:
    wrong, records = {}, 0
    for seed in seeds:
        result = simulate(seed)
        wrong |= {seed: result.wrong} if result.wrong else {}
        records += sum(event.count for event, _ in result.plan.events if isinstance(event, Send))
    assert (wrong, records > 40 * len(seeds)) == ({}, True)


def test_groups_read_what_producers_wrote_to_several_topics() -> None:
    result = simulate(1, Order(shape=Shape(topics=2, partitions=2, groups=2)))
    run = repeat(result.plan)
    assert isinstance(run, ClusterRun)
    assert (result.wrong, result.excuse) == (None, "")
    assert all(group.history.processed for group in run.watchers.groups.values())
    assert [judge.system for judge in run.judges if judge.system != "quorum"][:8] == ["cluster"] * 6 + ["group"] * 2


def test_a_run_can_be_performed_again_without_its_world() -> None:
    plan = simulate(3, Order(events=500)).plan
    first, second = repeat(plan), repeat(plan)
    assert isinstance(first, ClusterRun)
    assert isinstance(second, ClusterRun)
    assert (tuple(first.events), first.system.seen) == (plan.events, second.system.seen)


@pytest.mark.deep
def test_a_complaint_needs_few_events() -> None:
    runs = (simulate(seed, Order(bugs=bugs_of("one_batch_remembered"))) for seed in range(20))
    small = shrink(next(result for result in runs if result.wrong and "duplicate" in result.wrong.problem))
    assert small.wrong is not None
    assert (len(small.plan) < 60, "duplicate" in small.wrong.problem) == (True, True)


def test_bugs_are_found_by_name() -> None:
    assert len({bugs_of(name) for name in (None, *PRESETS)}) == 1 + sum(len(fields(part)) for part in Bugs())


# ---------------------------------------------------------------------------------------------------------- the history


def delivered(client: int, tickets: tuple[int, ...], outcome: Outcome, offset: int = -1) -> Delivered:
    error = Error.NONE if outcome is Outcome.ACKNOWLEDGED else Error.REQUEST_TIMED_OUT
    return Delivered(9, client, Delivery(tickets, 0, outcome, offset, error))


SEEN = (
    Sent(8, 200, range(2)),
    delivered(200, (0,), Outcome.ACKNOWLEDGED, 5),
    delivered(200, (1,), Outcome.UNKNOWN),
    Sent(8, 200, range(2, 3)),
    Polled(9, 201, 8, 1, (ConsumedRecord(5, b"0"),)),
    delivered(200, (2,), Outcome.ACKNOWLEDGED, 7),
)


def test_after_an_unknown_outcome_an_application_goes_on_as_another_process() -> None:
    assert [(event.process, event.type, event.value) for _, event in events_of(SEEN)] == [
        (200, "invoke", [["send", "t-0", 0], ["send", "t-0", 1]]),
        (201, "invoke", [["poll"]]),
        (200, "info", [["send", "t-0", [5, 0]], ["send", "t-0", 1]]),
        (1200, "invoke", [["send", "t-0", 2]]),
        (201, "ok", [["poll", {"t-0": [[5, 0]]}]]),
        (1200, "ok", [["send", "t-0", [7, 2]]]),
    ]


def test_without_acks_all_an_acknowledged_record_may_be_lost() -> None:
    *_, (_, last) = events_of(SEEN, is_durable=False)
    assert (last.type, last.value) == ("info", [["send", "t-0", 2]])
    lost = (*SEEN, Sent(9, 202, range(3, 4)), delivered(202, (3,), Outcome.ACKNOWLEDGED, 8))
    assert "unseen" in check_seen(lost).forbidden
    assert check_seen(lost, is_drained=False).forbidden == ()
