"""The specs as judges of what the brokers of a live cluster do: replication, and the coordinator's part of groups."""

from __future__ import annotations

from collections import defaultdict
from typing import Final

from logproof.checkers.refinement.cluster_states import PartitionStates
from logproof.checkers.refinement.groups.coordinator_judge import CoordinatorJudge
from logproof.checkers.refinement.groups.single_step import SIZES
from logproof.checkers.refinement.spec_judge import SpecJudge
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.observer import Observer
from logproof.model.cluster.partition import Partition
from logproof.model.protocol import GroupRequest

JOURNAL_MAX: Final = 1 << 20
"""A partition is judged until its journal has so many numbers."""


class Judges(Observer):
    """Has a judge for each partition and for each group."""

    def __init__(self) -> None:
        self.cluster: Cluster | None = None
        self.partitions: list[tuple[str, SpecJudge]] = []
        self.groups = defaultdict[str, CoordinatorJudge](CoordinatorJudge)
        self.wrong: list[str] = []
        """The steps that a spec has refused. Each is a bug of the reference cluster."""

    def create_partition(self, partition: Partition) -> None:
        """Begin a journal."""
        assert self.cluster is not None
        states = PartitionStates(partition, self.cluster.metadata, ())
        self.partitions.append((f"{partition.state.topic.name}-{partition.state.index}", SpecJudge("cluster", states)))

    def observe_group(self, group_id: str) -> CoordinatorJudge:
        """The judge of a group."""
        return self.groups[group_id]

    def show_group(self, broker: int, request: GroupRequest, *, is_handled: bool) -> None:
        """Show its judge the group that a request is about to reach, or has reached."""
        assert self.cluster is not None
        coordinator = self.cluster.brokers[broker].groups.coordinator_of(request.group_id)
        if coordinator is not None and coordinator.is_active:
            hosted = coordinator.groups.get(request.group_id)
            self.groups[request.group_id].see(None if hosted is None else hosted.group, None if is_handled else request)

    def judge(self, *, is_last: bool = False) -> None:
        """Judge the steps since the last time. The last judgement also looks for changes that no step has told."""
        for name, judge in self.partitions:
            states = judge.states
            assert isinstance(states, PartitionStates)
            if (is_last or len(states.journal) > judge.judged) and (step := judge.find_wrong_step(is_last=is_last)):
                wrong = judge.describe(step)
                self.wrong.append(f"{name}: {wrong.step}: {wrong.problem}")
                states.stop("the spec has refused a step")
            elif len(states.journal) > JOURNAL_MAX and not states.stopped:
                states.stop("its journal is full")
        for name, group in self.groups.items():
            self.wrong += (f"group {name!r}: {complaint}" for complaint in group.wrong)
            group.wrong.clear()

    @property
    def steps(self) -> tuple[int, int]:
        """How many steps of replication and of groups were judged."""
        return sum(it.judgement.steps for _, it in self.partitions), sum(it.steps for it in self.groups.values())

    @property
    def unjudged(self) -> list[str]:
        """The partitions and groups of which steps were not judged, and why."""
        large = (name for name, judge in self.groups.items() if judge.was_too_large)
        return [
            *(f"{name}: {judge.states.stopped}" for name, judge in self.partitions if judge.states.stopped),
            *(f"group {name!r}: it had more than {SIZES[-1]} members or partitions" for name in large),
        ]
