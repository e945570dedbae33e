"""Shrinking keeps what shows a bug, and merges what a broker reads at two times."""

from __future__ import annotations

from logproof.checkers.runs.judged_run import Plan
from logproof.checkers.runs.shrinking import judge_plan, merge_two, shrink
from logproof.model.cluster import events as e
from logproof.model.cluster.settings import Settings, one_partition
from logproof.model.cluster.switches import Switches
from logproof.model.deployment import System


def test_reads_of_metadata_are_merged() -> None:
    settings = System(
        Settings(2, one_partition(2, 1), switches=Switches(fenced_replica_rejoins_isr=True), one_step_per_event=True)
    )
    events = (
        e.Elect(0, 0), e.Fence(0), e.ReadMetadata(0, 1), e.ReadMetadata(1, 1), e.ReadMetadata(0, 1),
        e.Produce(0, 1), e.Fetch(0, 0), e.ReadMetadata(1, 1), e.AnswerFetch(0, 0), e.ExpandIsr(0, 1, 0),
        e.AlterPartition(0, 1),
    )  # fmt: skip
    failing = judge_plan(Plan(settings, tuple((event, 0) for event in events)))
    small = shrink(failing)
    assert tuple(event for event, _ in small.plan.events) == (
        e.Elect(0, 0), e.Fence(0), e.ReadMetadata(0, 2), e.ReadMetadata(1, 2), e.Fetch(0, 0), e.AnswerFetch(0, 0),
        e.ExpandIsr(0, 1, 0), e.AlterPartition(0, 1),
    )  # fmt: skip
    assert small.wrong is not None
    assert failing.wrong is not None
    assert (small.wrong.step, small.wrong.events) == (failing.wrong.step, 8)


def test_reads_of_different_brokers_stay_apart() -> None:
    reads = (e.ReadMetadata(0, 1), 3), (e.ReadMetadata(1, 1), 4), (e.ReadMetadata(0, 2), 5)
    merged = (e.ReadMetadata(0, 3), 3), (e.ReadMetadata(0, 3), 5)
    assert [plan.events for plan in merge_two(Plan(None, reads))] == [(merged[0], reads[1]), (reads[1], merged[1])]
