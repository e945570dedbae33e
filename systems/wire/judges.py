"""The specs as judges of what the brokers of a live cluster do: replication, and the decisions of coordinators."""

from __future__ import annotations

from collections import defaultdict
from typing import Final

from logproof.checkers.refinement.cluster_states import PartitionStates
from logproof.checkers.refinement.groups.coordinator_judge import CoordinatorJudge
from logproof.checkers.refinement.groups.single_step import SIZES, TooLarge
from logproof.checkers.refinement.spec_judge import SpecJudge
from logproof.checkers.refinement.transaction_coordinator import objection_to
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.observer import Observer, TransactionObserver
from logproof.model.cluster.partition import Partition
from logproof.model.protocol import GroupRequest
from logproof.model.transactions.observer import Change
from logproof.model.transactions.settings import TransactionSettings

JOURNAL_MAX: Final = 1 << 20
"""A partition is judged until its journal has so many numbers."""


class Decisions(TransactionObserver):
    """Lets the spec judge each decision of a transaction coordinator."""

    def __init__(self, settings: TransactionSettings, wrong: list[str]) -> None:
        self.settings, self.wrong, self.count, self.was_too_large = settings, wrong, 0, False

    def decide(self, change: Change) -> None:
        """The spec must decide the same."""
        try:
            problem = objection_to(change, self.settings.version, self.settings.max_epoch)
        except TooLarge:
            self.was_too_large = True
            return
        self.count += not problem
        self.wrong += [f"transactional id {change.transactional_id!r}: {problem}"] if problem else []


class Judges(Observer):
    """Has a judge for each partition, for each group, and for transactions."""

    def __init__(self, transactions: TransactionSettings) -> None:
        self.cluster: Cluster | None = None
        self.partitions: list[tuple[str, SpecJudge]] = []
        self.groups = defaultdict[str, CoordinatorJudge](CoordinatorJudge)
        self.wrong: list[str] = []
        """The steps that a spec has refused. Each is a bug of the reference cluster."""
        self.decisions = Decisions(transactions, self.wrong)

    def create_partition(self, partition: Partition) -> None:
        """Begin a journal."""
        assert self.cluster is not None
        states = PartitionStates(partition, self.cluster.metadata, ())
        self.partitions.append((f"{partition.state.topic.name}-{partition.state.index}", SpecJudge("cluster", states)))

    def observe_group(self, group_id: str) -> CoordinatorJudge:
        """The judge of a group."""
        return self.groups[group_id]

    def observe_transactions(self) -> Decisions:
        """The judge of all transaction coordinators."""
        return self.decisions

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
                self.wrong.append(f"{name}: {wrong.step}: {wrong.found}")
                states.stop("the spec has refused a step")
            elif len(states.journal) > JOURNAL_MAX and not states.stopped:
                states.stop("its journal is full")
        for name, group in self.groups.items():
            self.wrong += (f"group {name!r}: {complaint}" for complaint in group.wrong)
            group.wrong.clear()

    @property
    def steps(self) -> dict[str, int]:
        """How many steps of each kind were judged."""
        return {
            "replication": sum(judge.judgement.steps for _, judge in self.partitions),
            "groups": sum(judge.steps for judge in self.groups.values()),
            "transactions": self.decisions.count,
        }

    @property
    def unjudged(self) -> list[str]:
        """What has had steps that were not judged, and why."""
        large = (name for name, judge in self.groups.items() if judge.was_too_large)
        return [
            *(f"{name}: {judge.states.stopped}" for name, judge in self.partitions if judge.states.stopped),
            *(f"group {name!r}: it had more than {SIZES[-1]} members or partitions" for name in large),
            *[f"a transaction with more than {SIZES[-1]} partitions"] * self.decisions.was_too_large,
        ]
