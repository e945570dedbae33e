"""Guarantees that the oracles of the reference cluster don't state, watched directly in random runs under faults."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Final
from unittest.mock import patch

from logproof.checkers.evidence.check import Check
from logproof.checkers.evidence.trial import TrialResult, trial_checks
from logproof.checkers.simulator.bugs import bugs_of
from logproof.checkers.simulator.checks.check import Check as RunCheck
from logproof.checkers.simulator.options import RunOptions, Size
from logproof.checkers.simulator.profiles import draw_scenario
from logproof.checkers.simulator.run import Run
from logproof.checkers.simulator.simulation import Simulation
from logproof.checkers.simulator.workload import DeleteTopic, Write
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.observer import GroupObserver
from logproof.model.controller.metadata import Metadata
from logproof.model.group.partitions import PartitionSet
from logproof.model.group.settings import Protocol
from logproof.model.protocol import (
    ConsumerGroupHeartbeatResponse,
    JoinGroupRequest,
    Request,
    Response,
    SyncGroupResponse,
)

SUBJECT: Final = "watched_runs"
SEEDS: Final = range(20)
CONTROL_SEEDS: Final = range(300)
"""Those in which an injected bug must show. The first one that shows it ends the trial."""
EVENTS: Final = 1500


def begin(seed: int, options: RunOptions, *checks: type[RunCheck]) -> Simulation:
    """The scenario of a seed, in which no topic changes, and only these checks watch."""
    scenario = draw_scenario(seed, options, checks)
    return Simulation(replace(scenario, workload=[it for it in scenario.workload if isinstance(it, Write)]), seed)


def over_seeds(watch: Callable[[int], tuple[int, str]], what: str, seeds: range) -> TrialResult:
    """The first problem of some runs. Each run says how many cases it has seen; without any, nothing is known."""
    total = 0
    for seed in seeds:
        cases, problem = watch(seed)
        total += cases
        if problem:
            return TrialResult(f"{total:,} {what}", f"seed {seed}: {problem}")
    return TrialResult(f"{total:,} {what} in {len(seeds)} runs") if total else TrialResult("", f"no {what}", "unknown")


# ---------------------------------------------------------------------------------------------------------------- REP-3


def isr_has_what_leaders_expose(mutant: str | None = None) -> TrialResult:
    """After every event, each member of the true ISR has all below the high watermark of any presumed leader."""

    def watch(seed: int) -> tuple[int, str]:
        system = begin(seed, RunOptions("replication", bugs_of(mutant)))
        partition, cases = system.cluster.partitions[0], 0
        while len(system.events) < EVENTS and not partition.state.topic.unclean_leader_election_enable:
            system.run_events(1)
            for leader in (it for it in partition.replicas.values() if it.leads and it.high_watermark):
                exposed, cases = leader.log.read(0, len(leader.log.batches), leader.high_watermark), cases + 1
                for member in sorted(partition.state.isr):
                    if partition.replicas[member].log.batches[: len(exposed)] != exposed:
                        return cases, f"broker {member} is in the ISR, and lacks what broker {leader.number} exposes"
        return cases, ""

    return over_seeds(watch, "states of leaders", CONTROL_SEEDS if mutant else SEEDS)


def high_watermark_is_furthest() -> TrialResult:
    """The high watermark follows the fastest follower."""
    return isr_has_what_leaders_expose("high_watermark_is_furthest")


# ---------------------------------------------------------------------------------------------------------------- GRP-2


class Revocations(GroupObserver):
    """Watches what members give up."""

    def __init__(self) -> None:
        self.cases, self.problem = 0, ""
        self.assigned: dict[GroupMember, PartitionSet] = {}
        """What each member was last told to have."""
        self.revoked: dict[GroupMember, PartitionSet] = {}

    def send(self, consumer: GroupMember, _number: int, request: Request) -> None:
        """An eager member joins without partitions."""
        if consumer.settings.protocol is Protocol.EAGER and isinstance(request, JoinGroupRequest):
            self.cases += 1
            self.problem = self.problem or ("an eager member joins and keeps partitions" if consumer.owned else "")

    def receive(self, consumer: GroupMember, _number: int, _request: Request, response: Response | None) -> None:
        """Note an assignment. A revocation may have followed from it already."""
        if isinstance(response, SyncGroupResponse | ConsumerGroupHeartbeatResponse) and not response.error:
            self.assigned[consumer] = response.assignment
        self.poll(consumer, ())

    def revoke(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """Note what a member gives up that is not eager and stays."""
        if consumer.settings.protocol is not Protocol.EAGER and not consumer.is_closing:
            self.revoked[consumer] = self.revoked.get(consumer, 0) | partitions

    def poll(self, consumer: GroupMember, _records: object) -> None:
        """What it has given up must be what it is not to have."""
        if revoked := self.revoked.pop(consumer, 0):
            self.cases += 1
            if revoked & self.assigned.get(consumer, 0):
                self.problem = self.problem or "a member gives up a partition that does not move"


class GroupWatcher(RunCheck):
    """Has one observer for all groups."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.revocations = Revocations()

    def observe_group(self, group_id: str) -> GroupObserver:
        """The same for each."""
        del group_id
        return self.revocations


def members_revoke_all_or_what_moves(mutant: str | None = None) -> TrialResult:
    """Eager members give up everything before they join, and others only what is assigned elsewhere."""

    def watch(seed: int) -> tuple[int, str]:
        simulation = begin(seed, RunOptions("groups", bugs_of(mutant)), GroupWatcher)
        simulation.run_events(EVENTS)
        watcher = simulation.check(GroupWatcher)
        return watcher.revocations.cases, watcher.revocations.problem

    return over_seeds(watch, "joins and revocations", CONTROL_SEEDS if mutant else SEEDS)


def partitions_kept_while_joining() -> TrialResult:
    """An eager member keeps its partitions while it joins (KAFKA-5154)."""
    return members_revoke_all_or_what_moves("partitions_kept_while_joining")


# ---------------------------------------------------------------------------------------------------------------- OFF-5


def offsets_go_with_their_topic() -> TrialResult:
    """A topic with committed offsets is deleted amid faults. Once these have ended, its coordinator has none."""

    def watch(seed: int) -> tuple[int, str]:
        system = begin(seed, RunOptions("groups", size=Size(topics=2)))
        cluster, old = system.cluster, set(system.cluster.metadata.topics["t"])

        def offsets() -> set[int]:
            coordinator = cluster.active_coordinator("g")
            return set() if coordinator is None else old & coordinator.groups["g"].offsets.latest.keys()

        system.run_events(EVENTS)
        before = offsets()
        system.apply(DeleteTopic("t"))
        system.run_events(EVENTS // 5)
        system.heal()
        system.run_events(EVENTS // 5)
        if "t" in cluster.metadata.topics or cluster.active_coordinator("g") is None:
            return 0, ""
        return len(before), "a deleted topic still has a committed offset" if offsets() else ""

    return over_seeds(watch, "offsets of deleted topics", SEEDS)


def deletion_goes_unnoticed() -> TrialResult:
    """A coordinator takes no partition for deleted."""
    with patch.object(Metadata, "is_deleted", return_value=False):
        return offsets_go_with_their_topic()


def checks() -> Iterator[Check]:
    """The checks of this module."""
    yield from trial_checks("REP-3", "S", SUBJECT, isr_has_what_leaders_expose, high_watermark_is_furthest)
    yield from trial_checks("GRP-2", "S", SUBJECT, members_revoke_all_or_what_moves, partitions_kept_while_joining)
    yield from trial_checks("OFF-5", "S", SUBJECT, offsets_go_with_their_topic, deletion_goes_unnoticed)
