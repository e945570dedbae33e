"""The spec of a group follows it through a whole run.

As long as it can, it follows the coordinators and the consumers together, through a journal. It cannot once a request
about membership arrives that its consumer has given up, the group or its log is lost, or the ids of members or
partitions are beyond its bounds. From then on it checks each step of a coordinator alone (`coordinator_checker`).

The spec includes the offsets of one partition, so the journal also gets each step of that partition's offsets.
"""

from collections.abc import Sized
from functools import partial
from typing import Final

from logproof.checkers.oracle.oracle import Oracle, with_writes
from logproof.checkers.reference.offsets.mapping.offset_states import OffsetStates
from logproof.checkers.reference.rebalancing.mapping.classic_oracle import GENERATIONS, INSTANCES, classic_oracle
from logproof.checkers.reference.rebalancing.mapping.classic_states import ClassicGroupStates
from logproof.checkers.reference.rebalancing.mapping.consumer_oracle import MEMBERS, consumer_oracle
from logproof.checkers.reference.rebalancing.mapping.consumer_states import ConsumerGroupStates
from logproof.checkers.reference.rebalancing.mapping.coordinator_checker import CoordinatorChecker
from logproof.checkers.reference.rebalancing.mapping.group_states import GroupStates
from logproof.checkers.reference.rebalancing.mapping.observer_list import ObserverList
from logproof.checkers.reference.rebalancing.mapping.sessions import Sessions
from logproof.checkers.results.excuses import excuses
from logproof.model.client.applications import Consumer
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.observer import GroupObserver
from logproof.model.declarations.hooks import listener
from logproof.model.deployment import Deployment
from logproof.model.group.coordinator.coordinator import Group
from logproof.model.group.coordinator.generations import Generations
from logproof.model.group.settings import Protocol, Settings
from logproof.model.protocol import (
    NO_MEMBER,
    GroupRequest,
    HeartbeatRequest,
    JoinGroupRequest,
    OffsetCommitRequest,
    Request,
)
from logproof.specs.catalogue.assumptions import GROUP_STAYS
from logproof.specs.language import NONE

PARTITIONS: Final = 30
"""The ids of the partitions in a journal are below this."""
CHANGES_OF_OWNERSHIP: Final = "member_take", "member_drop"
"""The steps of `group_offsets` that the spec of a group takes as part of its consumers' steps."""


def oracle_of(group: Settings, *, is_large: bool) -> Oracle:
    """The main spec of a group's protocol, with bounds for few commits or for many."""
    if group.protocol is Protocol.CONSUMER:
        return consumer_oracle(min(group.group_max_size, MEMBERS), PARTITIONS, is_large=is_large)
    return classic_oracle(PARTITIONS, is_cooperative=group.protocol is Protocol.COOPERATIVE, is_large=is_large)


def journal_of(group: Settings, events: Sized) -> GroupStates:
    """The journal of a group of either protocol."""
    kind = ConsumerGroupStates if group.protocol is Protocol.CONSUMER else ClassicGroupStates
    return kind(oracle_of(group, is_large=False), events)


def included_partition(cluster: Cluster, group: Settings) -> int:
    """The partition whose offsets the spec of a group includes. The seed of the cluster chooses among the group's."""
    numbers = [
        partition.id
        for partition in cluster.partitions.values()
        if partition.state().newest.topic.name in group.topics and partition.id < PARTITIONS
    ]
    return numbers[cluster.settings.seed % len(numbers)] if numbers else 0


def active_group(cluster: Cluster, group_id: str) -> Group | None:
    """A group as its active coordinator knows it."""
    coordinator = cluster.active_coordinator(group_id)
    hosted = None if coordinator is None else coordinator.groups.get(group_id)
    return None if hosted is None else hosted.group


class GroupFollower(GroupObserver):
    """Lets the main spec follow one group. The group must notify `observers`.

    `observers` has either `journal` or `coordinator_checker`, never both. `end_journal` switches to the second for the
    rest of the run, since a journal that has missed a step no longer has the state of the group.
    """

    def __init__(self, settings: Settings, events: Sized) -> None:
        self.settings = settings
        self.events = events
        self.journal = journal_of(settings, events)
        self.sessions = Sessions(self.journal)
        self.coordinator_checker = CoordinatorChecker()
        self.observers = ObserverList(self, self.sessions, self.journal)
        self.partition: int | None = None
        """The partition whose offsets the journal includes."""

    def begin(self, system: Deployment) -> None:
        """The cluster and its clients have been created."""
        consumers = [
            client for client in system.clients.values() if isinstance(client, Consumer) and client.group is not None
        ]
        members = [
            consumer
            for consumer in consumers
            if consumer.group and consumer.group.settings.group_id == self.settings.group_id
        ]
        self.journal.consumers_now = lambda: [consumer.member for consumer in members if consumer.member is not None]
        self.journal.group_now = partial(active_group, system.cluster, self.settings.group_id)
        self.partition = included_partition(system.cluster, self.settings)
        fields = self.journal.oracle.fields
        delivery = fields["offsets"].set(commits_first=self.settings.commits_before_processing)
        self.journal.initial = with_writes(self.journal.initial, fields.set(partition=self.partition), delivery)

    def include(self, partition: int, offsets: OffsetStates) -> None:
        """Let the journal have the steps of a partition's offsets, if that is the partition of its spec."""
        if partition == self.partition:
            offsets.listeners.append(partial(self.add_offset_step, offsets))

    def add_offset_step(self, offsets: OffsetStates, action: str, arguments: tuple[int, ...]) -> None:
        """Repeat a step in the group's journal, where members go by their member ids."""
        journal = self.journal
        if offsets.stopped:
            self.end_journal(offsets.stopped)
        if journal.narrowing is not None or action in CHANGES_OF_OWNERSHIP:
            return
        if offsets.bounds["max_commits"] > journal.oracle.instance.bounds["max_commits"]:
            journal.widen(oracle_of(self.settings, is_large=True))
        names = (name for name, _ in journal.oracle.instance.actions[journal.oracle.numbers[action]].parameters)
        translated = (
            journal.member_ids[list(offsets.members)[value]] if name == "member" and value != NONE else value
            for name, value in zip(names, arguments, strict=True)
        )
        journal.add_offset_step(action, tuple(translated))

    def end_journal(self, reason: str) -> None:
        """Follow only the coordinators from now on. The steps that wait for their commit are still checked."""
        if self.journal.narrowing is None:
            self.journal.narrowing = len(self.events), reason
            self.observers.set_observers(self, self.coordinator_checker)

    def show(self, cluster: Cluster, broker: int, request: GroupRequest | None) -> None:
        """Show the checker the group before a broker handles a request, or afterwards if `request` is None."""
        self.coordinator_checker.see(self.group_on(cluster, broker), request)

    def group_on(self, cluster: Cluster, broker: int) -> Group | None:
        """The group as a broker knows it, if that broker serves it."""
        coordinator = cluster.brokers[broker].groups.coordinator_of(self.settings.group_id)
        is_active = coordinator is not None and coordinator.state().is_active
        hosted = coordinator.groups.get(self.settings.group_id) if coordinator and is_active else None
        return None if hosted is None else hosted.group

    def note_changed_topics(self, cluster: Cluster, broker: int, join: JoinGroupRequest) -> None:
        """End the journal if a JoinGroup changes only the topics. The spec has no topics, and expects no rebalance."""
        group = self.group_on(cluster, broker)
        members = group.state().members if isinstance(group, Generations) else {}
        member = members.get(join.spare if join.member_id == NO_MEMBER else join.member_id)
        has_same_claim = member and (member.generation, member.owned) == (join.generation, join.owned)
        if member and has_same_claim and member.topics != join.topics:
            self.end_journal("a member has repeated its JoinGroup with other topics")

    def check_capacity(self, consumer: GroupMember) -> None:
        """End the journal if it is too long, or a consumer's ids are about to exceed the bounds of the spec."""
        is_too_long = len(self.journal.step_ends) > 2 * GENERATIONS
        next_id = consumer.state().spare_ids[1]  # the first one may be about to be used
        is_instance_too_large = consumer.instance is not None and consumer.instance >= INSTANCES
        if next_id >= MEMBERS or is_instance_too_large or is_too_long:
            self.end_journal("a group has had more members or generations than a journal can")

    @listener
    def start(self, consumer: GroupMember) -> None:
        """A consumer has another member id."""
        self.check_capacity(consumer)

    @listener
    def join(self, consumer: GroupMember) -> None:
        """A consumer may be about to use another member id."""
        self.check_capacity(consumer)

    @listener
    def remove_group(self) -> None:
        """The generations or epochs of the group start over. If the journal has ended before, that skips no check."""
        if excuses(GROUP_STAYS, is_broken=self.journal.narrowing is None):
            self.end_journal("a group was removed")
            self.journal.is_excused = True

    @listener
    def send_outside_commit(self, _client: int, _number: int, request: OffsetCommitRequest) -> None:
        """The members of the spec commit only what they own."""
        if request.member_id != NO_MEMBER:
            self.end_journal("a member has committed a partition that it does not own")

    @listener
    def expel_falsely(self, _consumer: GroupMember) -> None:
        self.end_journal("a test has told a consumer that it is no member")

    @listener
    def subscribe(self, _consumer: GroupMember) -> None:
        """In the spec, the JoinGroup of an eager follower changes nothing."""
        if self.settings.protocol is Protocol.EAGER:
            self.end_journal("an eager member has changed its subscription")

    @listener
    def request_in_vain(self, request: Request) -> None:
        """End the journal at a request that its sender has given up, except at a harmless classic heartbeat."""
        if not isinstance(request, HeartbeatRequest):
            self.end_journal("a request about membership has arrived after it was given up")
