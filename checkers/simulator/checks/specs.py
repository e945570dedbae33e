"""Lets an instance of its compiled spec follow each partition, each group, and the controllers."""

from __future__ import annotations

from collections.abc import Sized
from functools import partial
from typing import Final

from logproof.checkers.refinement.cluster_states import PartitionStates
from logproof.checkers.refinement.groups.classic_oracle import GENERATIONS, INSTANCES, classic_oracle
from logproof.checkers.refinement.groups.classic_states import ClassicGroupStates
from logproof.checkers.refinement.groups.consumer_oracle import MEMBERS, consumer_oracle
from logproof.checkers.refinement.groups.consumer_states import ConsumerGroupStates
from logproof.checkers.refinement.groups.group_states import GroupStates
from logproof.checkers.refinement.groups.observer_list import ObserverList
from logproof.checkers.refinement.quorum_oracle import NODES, oracle_for
from logproof.checkers.refinement.quorum_states import QuorumStates
from logproof.checkers.refinement.spec_judge import SpecJudge
from logproof.checkers.simulator.checks.check import Check
from logproof.checkers.simulator.checks.convergence import members_of
from logproof.checkers.simulator.run import Run
from logproof.checkers.violation import Place, Property
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.controller_quorum import ControllerQuorum
from logproof.model.cluster.observer import GroupObserver
from logproof.model.cluster.partition import Partition
from logproof.model.deployment import System
from logproof.model.events import CONTROLLER, Message
from logproof.model.group.coordinator.coordinator import Group
from logproof.model.group.settings import Protocol, Settings
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import OFFSETS_TOPIC, Request
from logproof.model.quorum.events import RefuseFetch
from logproof.model.quorum.messages import Fetch
from logproof.model.quorum.node import Settings as QuorumSettings
from logproof.model.quorum.observer import Observer as QuorumObserver

ANSWERED = Property("QUO-6", "held_fetches_are_answered", "a deposed controller refuses the fetches that it holds back")
PARTITIONS_MAX: Final = 16
"""So many partitions the specs of groups can have."""


class PartitionSpecs(Check):
    """`specs.kraft_replication` for each partition."""

    def begin(self) -> None:
        """See `Check`."""
        for partition in self.run.cluster.partitions.values():
            self.create_partition(partition)

    def create_partition(self, partition: Partition) -> None:
        """Let another instance of the spec follow a new partition."""
        if self.run.ledger.is_running:
            states = PartitionStates(partition, self.run.cluster.metadata, self.run.events)
            self.judges.append(SpecJudge("cluster", states, place=self.run.ledger.places[partition.id]))
            self.judges[-1].ids = {"replica": tuple(partition.replicas)}


# ---------------------------------------------------------------------------------------------------------- controllers


class WatchedQuorum(QuorumStates):
    """The journal of a quorum, and the fetches that its leaders hold back."""

    def __init__(self, run: Run, settings: QuorumSettings) -> None:
        super().__init__(oracle_for(settings.voters), run.events)
        self.run, self.waiting = run, dict[int, Fetch]()

    def park_fetch(self, leader: int, follower: int) -> None:
        """A fetch waits."""
        del leader
        self.waiting[follower] = self.quorum.fetches[follower]

    def write(self, action: str, arguments: tuple[int, ...], *parts: tuple[int, ...]) -> None:
        """Append a step, after which a leader may be none any more."""
        super().write(action, arguments, *parts)
        quorum = self.quorum
        for follower in [n for n, fetch in self.waiting.items() if not quorum.nodes[fetch.receiver].leads]:
            fetch, refusal = self.waiting.pop(follower), RefuseFetch(follower)
            is_refused = any(isinstance(it, Message) and it.delivery == refusal for it in quorum.effects[-50:])
            if fetch is quorum.fetches.get(follower) and fetch.response is None and not is_refused:
                place = Place(member=f"controller {fetch.receiver}")
                self.run.report(ANSWERED.violated(f"the fetch of controller {follower} gets no response", place))


def quorum_of(run: Run) -> QuorumSettings | None:
    """The settings of the controllers, unless there is a single one."""
    return run.description.cluster.quorum if isinstance(run.description, System) else run.description


class QuorumSpec(Check):
    """`specs.quorum` for the controllers."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        settings = quorum_of(run)
        assert settings is not None
        self.states = WatchedQuorum(run, settings)

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        """See `Check`."""
        return quorum_of(run) is not None

    def observe_quorum(self) -> QuorumObserver:
        """The journal."""
        return self.states

    def begin(self) -> None:
        """See `Check`."""
        controllers = self.run.cluster.controllers if self.run.has_cluster else None
        self.states.begin(controllers.quorum if isinstance(controllers, ControllerQuorum) else self.run.quorum)
        self.judges.append(SpecJudge("quorum", self.states, place=Place("__cluster_metadata", 0)))
        self.judges[-1].ids = {"voter": range(CONTROLLER, CONTROLLER + NODES)}


# --------------------------------------------------------------------------------------------------------------- groups


def states_of(system: System, group: Settings, events: Sized) -> GroupStates | None:
    """What tells the spec of each step. None unless the group reads the first few partitions of the cluster."""
    first = system.cluster.topics[: len(group.topics)]
    count, members = (
        sum(topic.partitions for topic in first),
        [c for c in system.consumers if c.group_id == group.group_id],
    )
    has_room = 0 < count <= PARTITIONS_MAX and all((c.group_instance_id or 0) < INSTANCES for c in members)
    if not has_room or {topic.name for topic in first} != set(group.topics):
        return None
    if group.protocol is Protocol.CONSUMER:
        return ConsumerGroupStates(consumer_oracle(min(group.group_max_size, MEMBERS), count), events)
    return ClassicGroupStates(classic_oracle(count, is_cooperative=group.protocol is Protocol.COOPERATIVE), events)


class GroupFollower(GroupObserver):
    """Watches a group before its spec does, and dismisses that where it can't follow."""

    def __init__(self, settings: Settings, states: GroupStates) -> None:
        self.settings, self.states, self.audience = settings, states, ObserverList(self, states)

    def dismiss(self, reason: str) -> None:
        """Let the spec judge nothing more."""
        if not self.states.stopped:
            self.states.stopped = reason
            self.audience.dismiss(self.states)

    def start(self, consumer: GroupMember) -> None:
        """A consumer may be about to use another member id."""
        is_old = len(self.states.step_ends) > 2 * GENERATIONS
        if consumer.spare_ids[0] >= MEMBERS or is_old:
            self.dismiss("a group has had more members or generations than the spec")

    def join(self, consumer: GroupMember) -> None:
        """The same."""
        self.start(consumer)

    def ask_in_vain(self, _request: Request) -> None:
        """The specs have no such requests."""
        self.dismiss("a request about membership has arrived after it was given up")


class GroupSpecs(Check):
    """`classic_group` or `consumer_group` for each group."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        found = ((group, states_of(run.system, group, run.events)) for group in run.system.cluster.groups)
        self.groups = {group.group_id: GroupFollower(group, states) for group, states in found if states is not None}
        run.ledger.on_commit.append(self.commit_first)

    def begin(self) -> None:
        """See `Check`."""
        for name, group in self.groups.items():
            group.states.consumers_now = partial(members_of, self.run.deployment, group.settings)
            group.states.group_now = partial(active_group, self.run.cluster, name)
            self.judges.append(SpecJudge("group", group.states, 1, Place(group=name)))
            self.judges[-1].ids = {"partition": list(map(str, self.run.ledger.places.values()))}

    def observe_group(self, group_id: str) -> GroupObserver:
        """The journal of a group."""
        return self.groups[group_id].audience if group_id in self.groups else GroupObserver()

    def create_partition(self, partition: Partition) -> None:
        """The specs of groups have fixed partitions, and a log that stays."""
        for group in self.groups.values() if self.run.ledger.is_running else ():
            if partition.state.topic.name in (*group.settings.topics, OFFSETS_TOPIC):
                group.dismiss("the topics of a group have changed")

    def delete_partition(self, partition: Partition) -> None:
        """The same."""
        self.create_partition(partition)

    def commit_first(self, partition: Partition, batch: EncodedBatch) -> None:
        """Tell groups what counts of their own records."""
        for name, group in self.groups.items() if partition.state.topic.name == OFFSETS_TOPIC else ():
            if partition is self.run.cluster.offsets_partition(name):
                group.audience.commit(batch.header.leader_epoch, batch.header.next_offset)


def active_group(cluster: Cluster, group_id: str) -> Group | None:
    """A group as the coordinator knows it that can commit something."""
    coordinator = cluster.active_coordinator(group_id)
    return None if coordinator is None else coordinator.groups[group_id].group
