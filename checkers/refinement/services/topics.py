"""Rules for the controllers as a service: what a request about topics confirms is so, and nothing else changes.

Brokers and active controllers that have read all of the metadata log must have what is committed.

Source: ReplicationControlManager of Apache Kafka; KIP-516.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from itertools import chain
from typing import Final, NamedTuple

from logproof.checkers.refinement.services.logs import Call, Complain, Logs
from logproof.model import protocol
from logproof.model.cluster.controller import PARTITIONS_MAX
from logproof.model.cluster.controller_quorum import ControllerQuorum
from logproof.model.cluster.partition import Partition
from logproof.model.controller.metadata import ConfigChange, PartitionRecord, Records, RemoveTopic
from logproof.model.protocol import INTERNAL_TOPICS, Error, Topic, TopicsRequest

GUARANTEE: Final = "QUO-2"


class Change(NamedTuple):
    """A topic has so many partitions now, or none, or a setting of it has a value. A new one has its description."""

    name: str
    partitions: int = 0
    created: Topic | None = None
    setting: tuple[str, str | None] | None = None


def changes_of(request: TopicsRequest) -> list[list[Change]]:
    """What a request asks for each of its topics."""
    if isinstance(request, protocol.CreateTopicsRequest):
        return [
            [Change(it.name, it.partitions, it), *(Change(it.name, setting=setting) for setting in it.configs)]
            for it in request.topics
        ]
    if isinstance(request, protocol.CreatePartitionsRequest):
        return [[Change(name, partitions)] for name, partitions in request.topics]
    if isinstance(request, protocol.AlterConfigsRequest):
        return [[Change(name, setting=setting) for setting in settings] for name, settings in request.topics]
    return [[Change(name)] for name in request.topics]


class TopicRules:
    """Follows the requests about topics, and what the metadata log commits."""

    def __init__(self, logs: Logs, complain: Complain) -> None:
        """The cluster is about to be created."""
        self.logs, self.complain = logs, complain
        self.asked = Counter[Change]()
        """What was asked for, and has not happened yet."""
        self.done: list[Change] = []
        self.offset = 0
        """How many batches of the metadata log these are from."""
        self.topics: dict[str, list[int]] = {}
        self.configs: dict[tuple[str, str], str | None] = {}
        self.producer_ids = set[int]()
        self.described: dict[int, tuple[int, protocol.MetadataResponse]] = {}
        """The last response of each broker that was right, and how much of the log it had read."""

    def start(self) -> None:
        """The cluster has its first topics."""
        cluster = self.logs.cluster
        self.topics = {name: list(partitions) for name, partitions in cluster.metadata.topics.items()}
        self.configs = {(it.name, key): value for it in cluster.settings.first_topics for key, value in it.configs}

    def begin(self, call: Call[TopicsRequest]) -> None:
        """A request arrives. Its call notes how many changes there were before."""
        self.read_log()
        self.asked.update(change for changes in changes_of(call.request) for change in changes)
        call.end_before = len(self.done)

    def create_partition(self, partition: Partition) -> None:
        """A partition has as many replicas as its topic says, on different brokers."""
        topic, replicas = partition.state.topic, partition.state.replicas
        is_placed = replicas == topic.replicas if topic.replicas else len(replicas) == topic.replication_factor
        if not is_placed or len(set(replicas)) != len(replicas):
            self.complain("PART-4", "replicas_are_placed", "a partition has other replicas than its topic asks for")

    def replay(self, records: Records) -> Iterator[Change]:
        """The changes that a batch of the metadata log makes."""
        if new := [it for it in records if isinstance(it, PartitionRecord)]:
            topic, there = new[0].state.topic, self.topics.setdefault(new[0].state.topic.name, [])
            if [(it.state.topic, it.state.index) for it in new] != [(topic, len(there) + n) for n in range(len(new))]:
                self.complain(GUARANTEE, "nothing_else_changes", "the partitions of a topic do not fit together")
            yield Change(topic.name, len(there) + len(new), None if there else topic)
            there += (it.partition for it in new)
        for record in records:
            if isinstance(record, RemoveTopic):
                self.topics.pop(record.name, None)
                self.configs = {key: value for key, value in self.configs.items() if key[0] != record.name}
                yield Change(record.name)
            elif isinstance(record, ConfigChange):
                if record.topic not in self.topics:
                    self.complain(GUARANTEE, "nothing_else_changes", "a topic that does not exist gets a setting")
                self.configs[record.topic, record.name] = record.value
                yield Change(record.topic, setting=(record.name, record.value))

    def read_log(self) -> None:
        """Each committed change must have been asked for. Brokers create internal topics by themselves."""
        cluster, count = self.logs.cluster, len(self.done)
        for records in cluster.log[self.offset :]:
            self.done += self.replay(records) if records else ()
        self.offset = len(cluster.log)
        for change in self.done[count:]:
            if self.asked[change]:
                self.asked[change] -= 1
            elif not (change.created and change.name in INTERNAL_TOPICS):
                self.complain(GUARANTEE, "nothing_else_changes", "a topic has changed as nobody has asked")
        if len(self.done) > count:
            metadata, configs = cluster.metadata, {key: it for key, it in self.configs.items() if it is not None}
            there = {(name, key): it for name, config in metadata.configs.items() for key, it in config.items()}
            topics = {name: list(partitions) for name, partitions in metadata.topics.items()}
            if (topics, there, {*metadata.partitions}) != (self.topics, configs, {*chain(*self.topics.values())}):
                self.complain(GUARANTEE, "memory_is_the_log", "the topics are others than the metadata log has")

    def check_controller(self, number: int) -> None:
        """An active controller that has written nothing but what is committed has exactly that."""
        self.read_log()
        cluster = self.logs.cluster
        controllers, active = cluster.controllers, cluster.controllers.active(number)
        if isinstance(controllers, ControllerQuorum):
            member = controllers.members[number]
            if not member.node.log.end_offset == member.offset == len(controllers.committed):
                return
        if active is not None and active.metadata != cluster.metadata:
            self.complain(GUARANTEE, "memory_is_the_log", "a controller has other metadata than its log")

    def respond(self, call: Call[TopicsRequest], response: protocol.TopicsResponse) -> None:
        """A change is confirmed only after it is committed."""
        self.read_log()
        for changes, error in zip(changes_of(call.request), response.errors, strict=True):
            if not error and not set(changes) <= set(self.done[call.end_before :]):
                self.complain(GUARANTEE, "responses_follow_commits", "a change of a topic is confirmed, not committed")
            elif error and changes and not self.may_refuse(changes[0], error, call.end_before):
                self.complain(GUARANTEE, "refusals_have_causes", f"a change of a topic is refused with {error.name}")

    def may_refuse(self, change: Change, error: Error, since: int) -> bool:
        """Whether an error fits a topic, unless that has changed since the request. Brokers may be fenced."""
        there = self.topics.get(change.name, ())
        if any(it.name == change.name for it in self.done[since:]):
            return True
        causes = {
            Error.TOPIC_ALREADY_EXISTS: change.created and there,
            Error.UNKNOWN_TOPIC_OR_PARTITION: not (change.created or there),
            Error.INVALID_TOPIC_EXCEPTION: not change.name.isalnum(),
            Error.INVALID_REPLICA_ASSIGNMENT: not change.created or change.created.replicas,
            Error.INVALID_PARTITIONS: not len(there) < change.partitions <= PARTITIONS_MAX,
        }
        return bool(causes.get(error, True))

    def describe(self, call: Call[protocol.MetadataRequest], response: protocol.MetadataResponse) -> None:
        """A broker tells what it has read."""
        cluster = self.logs.cluster
        broker = cluster.brokers[call.broker]
        known = self.described.get(call.broker)
        if known is not None and known[0] == broker.metadata_offset and known[1] is response:
            return
        self.described[call.broker], metadata = (broker.metadata_offset, response), broker.metadata
        told = {it.name: [(p.partition, p.leader, p.replicas, p.isr) for p in it.partitions] for it in response.topics}
        read = {
            name: [(p, (it := metadata.partitions[p]).current_leader, it.replicas, it.isr) for p in numbers]
            for name, numbers in metadata.topics.items()
        }
        if told != read or set(response.brokers) != set(range(len(cluster.brokers))) - metadata.fenced:
            self.complain(GUARANTEE, "metadata_is_the_log", "a broker describes other metadata than it has read")
        elif broker.metadata_offset == len(cluster.log) and metadata != cluster.metadata:
            self.complain(GUARANTEE, "memory_is_the_log", "a broker has other metadata than the log that it has read")

    def give_producer_id(self, _call: Call[protocol.Request], response: protocol.InitProducerIdResponse) -> None:
        """No id is given out twice."""
        if response.producer_id in self.producer_ids:
            self.complain("TXN-1", "producer_ids_are_unique", "two producers have got the same id")
        self.producer_ids.add(response.producer_id)
