"""A run of the reference cluster with its clients, and all who judge it.

An instance of a compiled spec judges each partition, each group, and the controllers. Rules, histories, the way of each
record and the time that healing takes are judged besides; see `judges`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from functools import partial
from itertools import pairwise
from typing import Final

from logproof.checkers.refinement.cluster_states import PartitionStates
from logproof.checkers.refinement.quorum_oracle import oracle_for
from logproof.checkers.refinement.spec_judge import SpecJudge, Wrong
from logproof.checkers.runs.disks import storage_of
from logproof.checkers.runs.judged_run import JudgedRun, live
from logproof.checkers.runs.judges import complaints, convergence, share_groups
from logproof.checkers.runs.judges.group_history import CLOCK_ERROR_MS, HistoryWriter, complaints_of
from logproof.checkers.runs.judges.groups import GroupJudges, states_of
from logproof.checkers.runs.judges.rules import Rules, WatchedQuorum
from logproof.checkers.runs.judges.transaction_history import anomalies_of_transactions
from logproof.checkers.runs.judges.transactions import TransactionJudge
from logproof.checkers.runs.users import ClusterUsers
from logproof.checkers.simulation.choices import Choices
from logproof.checkers.simulation.world.links import NO_LINKS, both_ways
from logproof.checkers.simulation.world.world import World
from logproof.model.client.applications import Polled
from logproof.model.client.events import Vanish
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.controller_quorum import ControllerQuorum
from logproof.model.cluster.observer import GroupObserver, TransactionObserver
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica
from logproof.model.deployment import Deployment, System
from logproof.model.events import CONTROLLER
from logproof.model.group.coordinator.coordinator import Group
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import OFFSETS_TOPIC, OUTPUT_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC
from logproof.model.quorum.observer import Observer as QuorumObserver

HEALING_EVENTS, HEALING_EVENTS_PER_PARTITION = 15_000, 3_000
JUDGED_APART: Final = TRANSACTIONS_TOPIC, OUTPUT_TOPIC, SHARE_STATE_TOPIC
"""The topics that the judges of transactions and of share groups look after."""
MEMBERS_LEFT_MIN: Final = 2
"""In a group of more, one consumer never comes back, so that others must get its partitions."""


class Watchers(Rules):
    """Gives each part of a cluster its judges."""

    def __init__(self, run: ClusterRun, system: System, *, has_specs: bool) -> None:
        """The cluster is about to be created."""
        super().__init__(system.cluster, run.complain)
        self.run, self.has_specs = run, has_specs
        self.quorum: WatchedQuorum | None = None
        if has_specs and system.cluster.quorum is not None:
            self.quorum = WatchedQuorum(oracle_for(system.cluster.quorum.voters), run.events, run.complain)
        transactions = system.cluster.transactions
        self.transactions = None if transactions is None else TransactionJudge(transactions, run.complain)
        self.groups = {
            group.group_id: GroupJudges(
                group, states_of(system, group, run.events) if has_specs else None, HistoryWriter(self, group.group_id)
            )
            for group in system.cluster.groups
        }

    def begin(self, system: Deployment) -> None:
        """The cluster has been created."""
        cluster, judges, self.is_running = system.cluster, self.run.judges, True
        for partition in cluster.partitions.values() if self.has_specs else ():
            judges.append(SpecJudge("cluster", PartitionStates(partition, cluster.metadata, self.run.events)))
        if self.quorum is not None and isinstance(cluster.controllers, ControllerQuorum):
            self.quorum.begin(cluster.controllers.quorum)
            judges.append(SpecJudge("quorum", self.quorum))
        if self.transactions is not None and system.supervisor is not None:
            self.transactions.attempts = system.supervisor.attempts
        for name, group in self.groups.items():
            instances = [it.group_instance_id for it in system.system.consumers if it.group_id == name]
            group.history.has_rivals = len(set(instances)) < len(instances)
            if group.states is not None:
                group.states.consumers_now = partial(convergence.members_of, system, group.settings)
                group.states.group_now = partial(active_group, cluster, name)
                judges.append(SpecJudge("group", group.states, 1))

    def observe_quorum(self) -> QuorumObserver:
        """The journal of the controllers."""
        return self.quorum or QuorumObserver()

    def observe_group(self, group_id: str) -> GroupObserver:
        """The judges of a group."""
        return self.groups[group_id].audience if group_id in self.groups else GroupObserver()

    def observe_transactions(self) -> TransactionObserver:
        """Their judge."""
        return self.transactions or TransactionObserver()

    def append(self, partition: Partition, batch: EncodedBatch) -> None:
        """A marker must not move the last stable offset before it is replicated."""
        super().append(partition, batch)
        if self.transactions is not None and batch.header.is_transactional:
            self.transactions.check_stable_offset(partition)

    def reload_producers(self, replica: Replica) -> None:
        """The rule knows no markers."""
        if self.transactions is None or replica.partition in self.topics:
            super().reload_producers(replica)

    def create_partition(self, partition: Partition) -> None:
        """Let another instance of the spec judge a new partition."""
        if partition.state.topic.name not in JUDGED_APART:
            super().create_partition(partition)
        if self.is_running and self.has_specs:
            states = PartitionStates(partition, self.run.cluster.metadata, self.run.events)
            self.run.judges.append(SpecJudge("cluster", states))
            self.change_topic(partition.state.topic.name)

    def delete_partition(self, partition: Partition) -> None:
        """Groups lose their offsets, or even their log."""
        super().delete_partition(partition)
        name = partition.state.topic.name
        self.change_topic(name)
        for group in self.groups.values():
            group.history.has_lost_offsets |= name in group.settings.topics
            group.history.is_void |= name == OFFSETS_TOPIC

    def change_topic(self, name: str) -> None:
        """The specs of groups have fixed partitions, and a log that stays."""
        for group in self.groups.values():
            if name in group.settings.topics or name == OFFSETS_TOPIC:
                group.dismiss("the topics of a group have changed")

    def commit_first(self, partition: Partition, batch: EncodedBatch) -> None:
        """Tell groups of new records, and of what counts of their own."""
        super().commit_first(partition, batch)
        header = batch.header
        if self.transactions is not None:
            self.transactions.commit(partition, batch)
        for name, group in self.groups.items():
            if partition.id in self.exact and partition.state.topic.name in group.settings.topics:
                for offset in range(header.base_offset, header.next_offset):
                    group.history.produce(partition.id, offset)
            elif partition is self.run.cluster.offsets_partition(name):
                group.audience.commit(header.leader_epoch, header.next_offset)


def active_group(cluster: Cluster, group_id: str) -> Group | None:
    """A group as the coordinator knows it that can commit something."""
    coordinator = cluster.active_coordinator(group_id)
    return None if coordinator is None else coordinator.groups[group_id].group


class ClusterRun(JudgedRun):
    """A cluster and its clients."""

    settings: System

    def __init__(self, system: System, *, has_specs: bool = True) -> None:
        """No partition has a leader yet. Without specs, only rules and clients judge."""
        super().__init__(system)
        self.watchers = Watchers(self, system, has_specs=has_specs)
        self.system = Deployment(system, self.watchers, storage_of(system.cluster.disk))
        self.cluster, self.effects = self.system.cluster, self.system.effects
        self.shell = self.system if self.system.clients else self.cluster
        self.watchers.begin(self.system)
        self.healing_events_max = HEALING_EVENTS + HEALING_EVENTS_PER_PARTITION * len(self.cluster.partitions)

    def users(self, choices: Choices) -> ClusterUsers:
        """Applications and operators."""
        return ClusterUsers(self.system, choices)

    def pending(self, missing: Collection[int] = ()) -> str | None:
        """What a healthy system would still have to do. Clients count only if no node is missing."""
        problem, judge = convergence.pending(self.cluster, missing), self.watchers.transactions
        if problem or missing:
            return problem
        if self.system.share_members and (problem := share_groups.pending(self.system, self.watchers)):
            return problem
        return convergence.clients_pending(self.system) or (
            judge.pending(self.system, self.watchers) if judge else None
        )

    def excuse(self, missing: Collection[int] = ()) -> str:
        """Why a healthy system may not converge."""
        is_orphaned = not missing and any(
            convergence.is_orphaned(self.system, it) for it in self.settings.cluster.groups
        )
        return convergence.excuse_for(self.cluster, missing) or (convergence.ORPHANED if is_orphaned else "")

    def finish(self, world: World, missing: Collection[int] = ()) -> tuple[Wrong | None, str]:
        """End all faults, and let the system converge. Returns what is wrong with it or with what its clients saw."""
        start = len(self.events)
        world.calm_down()
        if missing and (wrong := self.converge(world, start, missing)):
            return wrong, ""
        for group in self.settings.cluster.groups:
            members = [member.client for member in convergence.members_of(self.system, group)]
            if len(members) > MEMBERS_LEFT_MIN:
                world.perform(Vanish(members[-1]))
        wrong = self.converge(world, len(self.events), ())
        excuse = self.excuse() if wrong is None and self.pending() else ""
        if wrong is None and (problem := next(filter(None, self.complaints(is_drained=not excuse)), "")):
            wrong = Wrong("clients", len(self.events), "", problem)
        return wrong, excuse

    def converge(self, world: World, start: int, missing: Collection[int]) -> Wrong | None:
        """Let the system do its work without some nodes, in time."""
        quorum, calm_ms = self.settings.cluster.quorum, world.now + world.aftermath_ms()
        nodes = (*range(len(self.cluster.brokers)), *range(CONTROLLER, CONTROLLER + (quorum.nodes if quorum else 1)))
        world.cut = both_ways((a, b) for a in missing for b in (*nodes, *self.system.clients) if a != b)

        def is_late(problem: str | None) -> bool:
            limit_ms = convergence.time_limit_ms(self.settings, problem)
            return limit_ms is not None and world.now > calm_ms + limit_ms

        def is_over() -> bool:
            problem = self.pending(missing)
            return problem is None or is_late(problem) or bool(self.excuse(missing))

        wrong = live(self, world, self.healing_events_max, is_over)
        wrong = wrong or self.judge()
        world.cut, problem = NO_LINKS, None if wrong or self.excuse(missing) else self.pending(missing)
        return (
            Wrong("time" if is_late(problem) else "convergence", start, "", problem, tuple(missing))
            if problem
            else wrong
        )

    def read_all(self) -> list[Polled]:
        """What another consumer would read now of what the producers have written."""
        return [polled for polled in complaints.read_all(self.system) if polled.partition in self.watchers.keys]

    def anomalies(self) -> str:
        """What the history checkers say if somebody reads all that is committed now."""
        seen = [*self.system.seen, *self.read_all()]
        return complaints.anomalies_of(self.system, self.watchers, seen, is_drained=False)

    def complaints(self, *, is_drained: bool) -> Iterator[str]:
        """What clients may complain of. `is_drained` is whether they could read everything."""
        system, ledger = self.system, self.watchers
        readers = [it for it in system.consumers if it.member is None]
        is_read = is_drained and {topic.name for topic in ledger.topics.values()} <= {
            t for it in readers for t in it.settings.topics
        }
        seen = system.seen if is_read else [*system.seen, *self.read_all()]
        yield complaints.anomalies_of(system, ledger, seen, is_drained=is_drained)
        yield complaints.find_misplaced(system, ledger) if system.senders else ""
        if ledger.transactions is not None:
            yield anomalies_of_transactions(system, ledger.keys, is_drained=is_drained)
        if system.share_members:
            yield from share_groups.complaints_of(system.shared, ledger, is_drained=is_drained)
        for reader in readers if is_drained else ():
            yield complaints.find_missed(
                system, ledger, reader.settings.topics, complaints.polled_by(system, reader.number), reader
            )
        for group in ledger.groups.values():
            history = group.history
            if any(before[1] > after[1] for before, after in pairwise(self.events)):
                history.clock_error_ms = CLOCK_ERROR_MS
            if not history.is_void:
                yield ", ".join(dict.fromkeys(history.complaints))
                yield ", ".join(complaints_of(history, is_drained=is_drained and not ledger.deleted))
            if is_drained:
                yield complaints.find_missed(system, ledger, group.settings.topics, history.processed, None)
