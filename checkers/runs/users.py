"""The users of a simulated cluster: applications, an operator, and whoever is in their way."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Final

from logproof.checkers.refinement.cluster_states import RECORDS
from logproof.checkers.runs.disks import CRASHES, DISK_FAULTS
from logproof.checkers.runs.quorum import LOST_ENTRIES_MAX
from logproof.checkers.simulation.choices import Choices
from logproof.checkers.simulation.world.faults import Faults
from logproof.model.client import events as client_events
from logproof.model.cluster import events
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.storage import WIPED
from logproof.model.deployment import Deployment
from logproof.model.events import CLIENT, CONTROLLER, Event
from logproof.model.protocol import OFFSETS_TOPIC, SHARE_STATE_TOPIC, JoinGroupRequest, OffsetCommitRequest
from logproof.model.quorum import events as quorum_events

LOST_RECORDS_MAX: Final = 4
"""How many batches an unclean restart may lose, if the logs are in memory."""
RECORDS_AT_ONCE_MAX: Final = 12
"""So many records an application sends at most before it waits for their outcome."""
KEYS: Final = 6
DOWNTIME_MS_MIN: Final = 100
"""By then, a closed consumer has done the last thing that it does."""


class Nobody:
    """Nothing happens by chance. See `world.Inhabitants`."""

    nodes: Sequence[int] = ()
    mortals: Sequence[int] = ()
    request_interval_ms = 0

    def next_request(self) -> Event | None:
        """Nothing."""
        return None

    def restart(self, node: int) -> Event:
        """Restart a process that was killed. Its machine went on, so nothing is lost."""
        return client_events.RestartClient(node) if node >= CLIENT else events.Restart(node)


class ClusterUsers:
    """Draws what the users do. See `world.Inhabitants`."""

    def __init__(self, system: Deployment, choices: Choices, brokers: int | None = None) -> None:
        """Draw how busy the users are. Only the first `brokers` have faults and are operated."""
        self.system, self.cluster, self.choices = system, system.cluster, choices
        settings = self.settings = system.system.cluster
        self.topics = [topic for topic in settings.topics if topic.name != SHARE_STATE_TOPIC]
        self.brokers: Sequence[int] = range(brokers or settings.brokers)
        controllers = range(CONTROLLER, CONTROLLER + (1 if settings.quorum is None else settings.quorum.nodes))
        self.members = GroupUsers(system, choices) if settings.groups else None
        members = [it.number for it in system.consumers if it.member is not None]
        self.mortals: Sequence[int] = (
            *self.brokers,
            *((*self.brokers, *controllers) if settings.quorum else ()),
            *members,
        )
        """Brokers crash twice as often as controllers. A single controller never does, as it has no disk."""
        self.nodes: Sequence[int] = (
            *self.brokers,
            *controllers,
            *(it.number for it in (*system.senders, *system.consumers)),
        )
        self.request_interval_ms = choices.between(*((5, 30) if members else (1, 10)), "request interval in ms")
        self.operator_once_in = choices.between(10, 100, "requests from one of the operator to the next")
        optional = {"readd": self.readd, "shut_down": self.shut_down}
        optional |= {"fail_disk": self.fail_disk} if settings.disk else {}
        optional |= {"resign": self.resign} if settings.quorum else {}
        self.operations: list[Callable[[], Event | None]] = [
            self.elect,
            *map(optional.__getitem__, choices.subset(optional, "operation")),
        ]
        self.acks = (-1, *choices.subset((1,), "acks"))
        self.loses_records = choices.flag("unclean restarts")
        self.loses_disks = choices.happens("wiped disks", once_in=4)
        self.disks_lost_once_in = 4
        self.restarted: int | None = None
        """The broker that was restarted last, if they are restarted in turn."""
        self.comes_back = bool(members) and choices.flag("leaders come back at once")
        self.former: events.Elect | None = None
        """The election of a former leader, if it may soon lead again."""

    def follow(self, faults: Faults) -> None:
        """Do what the faults of a recipe ask for, whatever was drawn."""
        if faults.loses_disks:
            self.loses_disks, self.disks_lost_once_in = True, 2
        if faults.restarts_in_turn:
            self.operations, self.operator_once_in, self.restarted = [self.shut_down], 10, self.brokers[-1]

    def next_request(self) -> Event | None:
        """Operate the cluster, disturb a group, or produce."""
        choices = self.choices
        if choices.happens("operator", once_in=self.operator_once_in):
            return choices.pick(self.operations, "operation")()
        if self.former is not None and choices.flag("the former leader comes back"):
            election, self.former = self.former, None
            return self.note_election(election) if choices.flag("and is replaced again") else election
        return (self.members and self.members.disturb()) or self.produce()

    def produce(self) -> Event | None:
        """Let an idle application send its next records. Without producers, write to whoever believes to lead."""
        choices, topic = self.choices, self.choices.pick(self.topics, "topic")
        if self.system.senders:
            idle = [sender.number for sender in self.system.senders if not sender.pending]
            if not idle:
                return None
            key = choices.choose(KEYS, "key") if topic.is_compacted or choices.flag("has a key") else None
            return client_events.Send(
                choices.pick(idle, "producer"), choices.between(1, RECORDS_AT_ONCE_MAX, "records"), topic.name, key
            )
        if self.cluster.context.values >= RECORDS * len(self.cluster.partitions):
            return None
        partition = choices.pick(self.cluster.metadata.topics.get(topic.name, (-1,)), "partition")
        replicas = self.cluster.partitions[partition].replicas.values() if partition >= 0 else ()
        leaders = [replica.number for replica in replicas if replica.leads]
        acks = choices.pick(self.acks, "acks")
        return events.Produce(partition, choices.pick(leaders, "leader"), 1 if acks == 1 else -1) if leaders else None

    # -- the operator

    def some_partition(self) -> Partition | None:
        """A partition with several replicas."""
        found = [number for number, state in self.cluster.metadata.partitions.items() if len(state.replicas) > 1]
        return self.cluster.partitions[self.choices.pick(found, "partition")] if found else None

    def elect(self) -> Event | None:
        """Elect another leader."""
        partition = self.some_partition()
        others = sorted(partition.state.isr - {partition.state.leader}) if partition else []
        return (
            self.note_election(events.Elect(partition.id, self.choices.pick(others, "leader")))
            if partition and others
            else None
        )

    def note_election(self, election: events.Elect) -> Event:
        """Let the present leader of a partition lead it again soon, in some runs."""
        state = self.cluster.metadata.partitions.get(election.partition)
        if self.comes_back and state is not None and state.leader is not None:
            self.former = events.Elect(election.partition, state.leader)
        return election

    def readd(self) -> Event | None:
        """Move a replica away and back."""
        partition = self.some_partition()
        return (
            None
            if partition is None
            else events.Readd(partition.id, self.choices.pick(partition.state.replicas, "broker"))
        )

    def fail_disk(self) -> Event:
        """Let a disk fail."""
        return events.FailDisk(self.choices.pick(self.brokers, "broker"), self.choices.choose(DISK_FAULTS, "fault"))

    def resign(self) -> Event:
        """Let the active controller resign."""
        return quorum_events.Resign(self.cluster.controllers.newest)

    def shut_down(self) -> Event | None:
        """Shut down a broker. In turn, that waits until all replicas are in sync, as a careful operator does."""
        if self.restarted is None:
            return events.ShutDown(self.choices.pick(self.brokers, "broker"))
        if any(len(state.isr) < len(state.replicas) for state in self.cluster.metadata.partitions.values()):
            return None
        self.restarted = (self.restarted + 1) % len(self.brokers)
        return events.ShutDown(self.restarted)

    def change_topics(self) -> None:
        """Let the operator also grow, delete and create topics, and delete offsets."""
        self.operations += [
            partial(self.change_topic, name) for name in ("grow", "delete", "create", "create", "offsets")
        ]
        self.operator_once_in = min(self.operator_once_in, 20)

    def change_topic(self, change: str) -> Event | None:
        """Change a topic or the offsets of a group."""
        topic, operator = self.choices.pick(self.settings.topics, "topic"), self.system.operator
        there = self.cluster.metadata.topics.get(topic.name)
        if there is None:
            return client_events.CreateTopic(operator, topic)
        if change == "offsets" and self.settings.groups:
            group = self.choices.pick(self.settings.groups, "group").group_id
            return client_events.DeleteOffsets(operator, group, self.choices.pick(self.brokers, "broker"))
        if change == "grow" and len(there) < topic.partitions + 2:
            return client_events.GrowTopic(operator, topic.name, len(there) + 1)
        return client_events.DeleteTopic(operator, topic.name) if change == "delete" else None

    def delete_group_logs(self) -> Event:
        """Delete `__consumer_offsets`."""
        return client_events.DeleteTopic(self.system.operator, OFFSETS_TOPIC)

    def restart(self, node: int) -> Event:
        """Restart a node. A broker may have lost the ends of its logs, or its disk."""
        if node >= CLIENT:
            return client_events.RestartClient(node)
        if node >= CONTROLLER:
            return quorum_events.Restart(node, self.choices.choose(LOST_ENTRIES_MAX + 1, "lost entries"))
        if self.loses_disks and self.choices.happens("wiped disk", once_in=self.disks_lost_once_in):
            return events.Restart(node, WIPED)
        loss = self.choices.choose(LOST_RECORDS_MAX + 1, "lost records") if self.loses_records else 0
        if loss and self.settings.disk is not None:
            loss = self.choices.between(1, CRASHES - 1, "what the disk loses")
        return events.Restart(node, loss or None)


class GroupUsers:
    """Draws what happens around groups: restarts of consumers, slow applications, log cleaners, and late requests."""

    def __init__(self, system: Deployment, choices: Choices) -> None:
        """Draw how often things happen."""
        self.system, self.choices = system, choices
        self.consumers = [it for it in system.consumers if it.member is not None]
        self.compacts = choices.pick(("while loading", "while loading", "at any time", ""), "compaction")
        """When logs are compacted. If that is rare, they take long to load, and are compacted behind what was read."""
        self.restart_once_in = choices.between(5, 80, "requests from one restart of a consumer to the next")
        self.late_once_in = choices.between(2, 20, "requests from one late request to the next")
        self.slow_once_in = choices.between(10, 200, "requests from one slow application to the next")
        self.restarts_all = choices.flag("consumers restart together")
        self.leaving, self.downtime_ms = list[int](), 0
        """The consumers that restart with the next requests, and how long they are away."""

    def disturb(self) -> Event | None:
        """Do one of these things, or nothing."""
        choices = self.choices
        if not self.leaving and choices.happens("restart of a consumer", once_in=self.restart_once_in):
            together = self.restarts_all and choices.flag("all of them")
            self.leaving = [
                it.number for it in (self.consumers if together else [choices.pick(self.consumers, "consumer")])
            ]
            self.downtime_ms = choices.between(DOWNTIME_MS_MIN, 500, "downtime in ms")
        if self.leaving:
            return client_events.Close(self.leaving.pop(), self.downtime_ms)
        late = list(self.late_requests()) if choices.happens("late request", once_in=self.late_once_in) else ()
        if late:
            return choices.pick(late, "late request")
        if choices.happens("slow application", once_in=self.slow_once_in):
            return self.keep_busy()
        return self.compact() if self.compacts else None

    def compact(self) -> Event | None:
        """Compact the log of groups at a broker, or nothing. Often the broker is just loading it."""
        cluster, choices = self.system.cluster, self.choices
        logs = cluster.metadata.topics.get(OFFSETS_TOPIC, ())
        contexts = (
            (it.number, index, context) for it in cluster.brokers for index, context in it.groups.contexts.items()
        )
        loading = [
            events.CleanLog(n, logs[index])
            for n, index, context in contexts
            if logs and not context.coordinator.is_loaded
        ]
        if loading and choices.flag("compaction while a coordinator loads the log"):
            return choices.pick(loading, "loading broker")
        if logs and self.compacts == "at any time" and choices.happens("compaction", once_in=20):
            return events.CleanLog(choices.choose(len(cluster.brokers), "broker"), choices.pick(logs, "log"))
        return None

    def keep_busy(self) -> Event:
        """Let an application be slow. It often comes back when its consumer is just leaving the group."""
        choices, consumer = self.choices, self.choices.pick(self.consumers, "slow consumer")
        assert consumer.group is not None
        limit_ms, heartbeat_ms = (
            consumer.group.settings.max_poll_interval_ms,
            consumer.group.settings.heartbeat_interval_ms,
        )
        if choices.flag("an application is hardly too slow"):
            return client_events.KeepBusy(
                consumer.number, limit_ms + choices.choose(2 * heartbeat_ms, "time after the limit")
            )
        return client_events.KeepBusy(consumer.number, choices.between(1, 2 * limit_ms, "time of a poll in ms"))

    def late_requests(self) -> Iterator[Event]:
        """The arrival at the coordinator of what owners of partitions have given up in an earlier generation."""
        late = (
            (OffsetCommitRequest, JoinGroupRequest) if self.system.system.delivers_abandoned else (OffsetCommitRequest,)
        )
        for consumer in self.consumers:
            member = consumer.member
            for number, exchange in consumer.exchanges.items() if member is not None and member.owned else ():
                request = exchange.request
                if (
                    member
                    and exchange.done is None
                    and isinstance(request, late)
                    and request.generation < member.generation
                ):
                    yield client_events.HandleRequest(consumer.number, number, max(consumer.coordinator, 0))
