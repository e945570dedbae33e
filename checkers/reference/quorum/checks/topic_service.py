"""Rules for the controllers as a service: what a request about topics confirms is so, and nothing else changes.

Brokers and active controllers that have read all of the metadata log must have what is committed.

Source: ReplicationControlManager of Apache Kafka; KIP-455, KIP-516.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from itertools import zip_longest
from typing import NamedTuple

from logproof.checkers.reference.replication.checks.service_logs import Call, Logs, Report
from logproof.checkers.reference.transactions.rules import PRODUCER_IDS_ARE_UNIQUE
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.model import protocol
from logproof.model.cluster.broker import Broker
from logproof.model.cluster.controller import PARTITIONS_MAX
from logproof.model.cluster.controller_quorum import ControllerQuorum
from logproof.model.cluster.partition import Partition
from logproof.model.metadata import (
    Assignment,
    BrokerChange,
    ConfigChange,
    PartitionChange,
    PartitionRecord,
    PartitionState,
    Records,
    RemoveTopic,
)
from logproof.model.protocol import INTERNAL_TOPICS, Error, PartitionId, Replicas, Topic, TopicsRequest

ONLY_SMALL_ISRS_HAVE_AN_ELR = rule_of(
    "REP-7",
    "the ELR is empty at min.insync.replicas",
    "service",
    reason="The spec has no step that changes min.insync.replicas.",
)
MEMORY_IS_THE_LOG = rule_of("QUO-2", "each node has the metadata that it has read", "service", supports="QUO-2.same")
METADATA_IS_THE_LOG = rule_of(
    "QUO-2", "a broker describes the metadata that it has read", "service", supports="QUO-2.same"
)
NOTHING_ELSE_CHANGES = rule_of("QUO-2", "topics change only as somebody has asked", "service", supports="QUO-2.same")
CONTROLLER_REFUSALS_HAVE_CAUSES = rule_of(
    "QUO-2", "an error fits the state of the topic", "service", name="refusals_have_causes", supports="QUO-2.same"
)
TOPIC_RESPONSES_FOLLOW_COMMITS = rule_of(
    "QUO-2",
    "a change is confirmed once it is committed",
    "service",
    name="responses_follow_commits",
    supports="QUO-2.disk",
)
REPLICAS_ARE_PLACED = rule_of("PART-4.apart", "a partition has its replicas on different brokers", "service")
REPLICAS_MOVE_WHEN_IN_SYNC = rule_of(
    "PART-4", "old replicas go once the new ones are in sync", "service", supports="REP-1"
)
name_rules(globals())


class Change(NamedTuple):
    """A topic is created, grown, deleted or configured, or a partition is reassigned.

    `name` is the name of the topic, or the id of the reassigned partition.
    """

    name: str | PartitionId
    partitions: int = 0
    created: Topic | None = None
    config: Topic | None = None
    replicas: tuple[Replicas | None, ...] = ()
    """The replicas of the new partitions if somebody has chosen them, or those that a partition is reassigned to."""


def config_of(topic: Topic) -> Topic:
    """What can be changed of a topic."""
    return replace(topic, partitions=0, replication_factor=0, replicas=())


def changes_of(request: TopicsRequest) -> list[Change]:
    """What a request asks for each of its topics or partitions."""
    if isinstance(request, protocol.CreateTopicsRequest):
        pairs = zip_longest(request.topics, request.assignments)
        return [Change(topic.name, topic.partitions, topic, replicas=given or ()) for topic, given in pairs]
    if isinstance(request, protocol.CreatePartitionsRequest):
        growths = zip_longest(request.topics, request.assignments)
        return [Change(name, count, replicas=given or ()) for (name, count), given in growths]
    if isinstance(request, protocol.AlterConfigsRequest):
        return [Change(topic.name, config=config_of(topic)) for topic in request.topics]
    if isinstance(request, protocol.AlterPartitionReassignmentsRequest):
        return [Change(partition, replicas=(target,)) for partition, target in request.topics]
    return [Change(name) for name in request.topics]


def target_of(assignment: Assignment) -> Replicas:
    """The replicas that a partition has when it is not reassigned any more."""
    return tuple(broker for broker in assignment.replicas if broker not in assignment.removing)


def has_wrong_elr(state: PartitionState) -> bool:
    """Whether an eligible leader may lack records: the others accept writes, or it is no replica any more."""
    return bool(state.elr) and (len(state.isr) >= state.min_isr or not state.elr.issubset(state.replicas))


def has_its_replicas(broker: Broker, partitions: list[Partition]) -> bool:
    """Whether a broker has just the replicas of its metadata, with their current configurations, also in the files."""
    known = {number: replica.state().known for number, replica in broker.replicas.items()}
    file_configs = (
        (replica.log.files.log.config, known[number].topic)
        for number, replica in broker.replicas.items()
        if replica.log.files
    )
    former_replicas = (
        (partition.replicas[broker.number].state(), partition.replicas[broker.number].log.state())
        for partition in partitions
        if partition.id not in known
    )
    return (
        known == dict(broker.metadata.partitions_at(broker.number))
        and all(
            (config.retention_ms, config.compacts) == (topic.retention_ms, topic.is_compacted)
            for config, topic in file_configs
        )
        and not any(log.end_offset or replica.leads or replica.follows for replica, log in former_replicas)
    )


class TopicRules:
    """Follows the requests about topics, and what the metadata log commits."""

    def __init__(self, logs: Logs, report: Report) -> None:
        """The cluster is about to be created."""
        self.logs = logs
        self.report = report
        self.requested = Counter[Change]()
        """What was asked for, and has not happened yet."""
        self.claims: list[tuple[Change, tuple[Change, ...]]] = []
        """For each change that has several forms, the request that it has taken, and these forms."""
        self.committed_changes: list[Change] = []
        """What has happened, in each form in which it can be asked for."""
        self.offset = 0
        """How many batches of the metadata log these are from."""
        self.unfenced_at: dict[int, int] = {}
        """How many changes there were when each broker was last unfenced."""
        self.topics: dict[str, list[int]] = {}
        self.configs: dict[str, Topic] = {}
        self.assignments: dict[PartitionId, Assignment] = {}
        self.first_replicas: dict[PartitionId, Replicas] = {}
        self.isrs: dict[PartitionId, frozenset[int]] = {}
        self.producer_ids = set[int]()
        self.described: dict[int, tuple[int, protocol.MetadataResponse]] = {}
        """The last response of each broker that was right, and how much of the log it had read."""

    def start(self) -> None:
        """The cluster has its first topics."""
        cluster = self.logs.cluster
        metadata = cluster.metadata.state()
        for topic in cluster.settings.first_topics:
            numbers = metadata.topics[topic.name]
            self.requested[Change(topic.name, topic.partitions, topic)] += 1
            self.replay(tuple(PartitionRecord(number, metadata.partitions[number]) for number in numbers))

    def begin(self, call: Call[TopicsRequest]) -> None:
        """A request arrives. Its call notes how many changes there were before."""
        self.read_log()
        self.requested.update(changes_of(call.request))
        call.end_before = len(self.committed_changes)

    def are_brokers(self, replicas: Replicas) -> bool:
        """Whether a partition can have these replicas."""
        brokers = range(len(self.logs.cluster.brokers))
        are_distinct = len(set(replicas)) == len(replicas)
        return bool(replicas) and are_distinct and all(number in brokers for number in replicas)

    def note_change(self, *forms: Change, is_requested: bool = True) -> None:
        """A committed change must have been asked for, in one of its forms."""
        self.committed_changes += forms
        NOTHING_ELSE_CHANGES.count(int(is_requested))
        if not is_requested:
            return
        claimed = self.claim(forms, frozenset())
        if claimed is None:
            self.report(NOTHING_ELSE_CHANGES, f"nobody has asked for this: {forms[0]}")
        elif len(set(forms)) > 1:
            self.claims.append((claimed, forms))

    def claim(self, forms: tuple[Change, ...], tried: frozenset[Change]) -> Change | None:
        """Take a request in one of some forms. An earlier change gives its own up if another one explains it, too."""
        if claimed := next((form for form in forms if self.requested[form]), None):
            self.requested[claimed] -= 1
            return claimed
        for index, (taken, others) in enumerate(self.claims):
            if taken in forms and taken not in tried and (other := self.claim(others, tried.union(forms))):
                self.claims[index] = other, others
                return taken
        return None

    def replay(self, records: Records) -> None:
        """Follow a batch of the metadata log."""
        if new := [record for record in records if isinstance(record, PartitionRecord)]:
            self.add_partitions(new)
        for record in records:
            if isinstance(record, RemoveTopic):
                for partition in self.topics.pop(record.name, ()):
                    del self.assignments[partition]
                    self.committed_changes.append(Change(partition))
                self.note_change(Change(record.name))
            elif isinstance(record, ConfigChange):
                self.configure(record.topic)
            elif isinstance(record, PartitionChange) and record.partition in self.assignments:
                if record.isr is not None:
                    self.isrs[record.partition] = record.isr
                if record.assignment is not None and not isinstance(records[0], ConfigChange):
                    self.reassign(record.partition, record.assignment)
            elif isinstance(record, BrokerChange) and not record.is_fenced:
                self.unfenced_at[record.broker] = len(self.committed_changes)

    def configure(self, topic: Topic) -> None:
        """A topic gets other settings, and keeps its size."""
        old = self.configs[topic.name]
        if rule := NOTHING_ELSE_CHANGES.fails_if(old.name not in self.topics):
            self.report(rule, "a topic that does not exist gets a setting")
        self.configs[old.name] = replace(
            topic, partitions=old.partitions, replication_factor=old.replication_factor, replicas=old.replicas
        )
        self.note_change(Change(old.name, config=config_of(topic)))

    def add_partitions(self, new: list[PartitionRecord]) -> None:
        """New partitions must have as many replicas as the first one of their topic, on different brokers."""
        name = new[0].state.topic.name
        existing = self.topics.setdefault(name, [])
        placed = tuple(record.state.replicas for record in new)
        if not existing:
            self.configs[name] = new[0].state.topic
        topic = self.configs[name]
        change = Change(name, len(existing) + len(new), created=None if existing else topic, replicas=placed)
        is_fixed = topic.replicas and not self.requested[change]  # the topic names the replicas, and no request does

        actual = [(record.state.topic, record.state.index) for record in new]
        expected = [(topic, len(existing) + number) for number in range(len(new))]
        if rule := NOTHING_ELSE_CHANGES.fails_if(actual != expected):
            self.report(rule, "the partitions of a topic do not fit together")

        size = len(self.assignments[existing[0]].replicas) if existing else topic.replication_factor
        are_placed = all(
            self.are_brokers(replicas) and (replicas == topic.replicas if is_fixed else len(replicas) == size)
            for replicas in placed
        )
        if rule := REPLICAS_ARE_PLACED.fails_if(not are_placed):
            self.report(rule, "a partition has other replicas than its topic asks for")

        is_requested = bool(existing) or name not in INTERNAL_TOPICS
        self.note_change(change, change._replace(replicas=()), is_requested=is_requested)
        for partition, state in new:
            existing.append(partition)
            self.assignments[partition] = Assignment(state.replicas)
            self.first_replicas[partition] = state.replicas
            self.isrs[partition] = state.isr

    def reassign(self, partition: PartitionId, new: Assignment) -> None:
        """Old replicas go as soon as enough of the target is in sync.

        That takes all added replicas, and at least one replica. If the partition gets fewer replicas, it takes all.
        """
        old = self.assignments[partition]
        target = target_of(new)
        isr = self.isrs[partition]
        target_set = set(target)
        adding = (target_set - set(old.replicas)) or (target_set & old.adding)
        removing = set(old.replicas) - target_set
        is_enough = isr >= target_set if len(adding) < len(removing) else not (removing and isr.isdisjoint(target))
        # A cancellation, which has no target, leads back to the original replicas at once, if one of them is in sync.
        is_back = target_set == set(old.replicas) - old.adding and bool(old.adding | old.removing)
        is_cancelled = is_back and new == Assignment(target) and not isr.isdisjoint(target)

        # The replicas, those that are being added, and those that are being removed.
        actual = set(new.replicas), set(new.adding), set(new.removing)
        if is_cancelled or (adding <= isr and is_enough):
            expected = target_set, set[int](), set[int]()
        else:
            expected = target_set | removing, adding, removing
        if rule := REPLICAS_MOVE_WHEN_IN_SYNC.fails_if(not self.are_brokers(new.replicas) or actual != expected):
            self.report(rule, f"a partition with {old} and ISR {set(isr)} gets {new}")

        targets = (target, None) if is_back else (target,)
        forms = (Change(partition, replicas=(replicas,)) for replicas in targets)
        self.note_change(*forms, is_requested=target != target_of(old))
        self.assignments[partition] = new

    def read_log(self) -> None:
        """Follow what was committed since the last time. The cluster must have just that."""
        cluster = self.logs.cluster
        count = len(self.committed_changes)
        for records in cluster.decisions(self.offset):
            self.replay(records)
            self.offset += 1
        if len(self.committed_changes) > count:
            metadata = cluster.metadata.state()
            actual = {
                partition: (state.topic, state.replicas, state.adding, state.removing, state.min_isr)
                for partition, state in metadata.partitions.items()
            }
            topics = {name: list(partitions) for name, partitions in metadata.topics.items()}
            if rule := MEMORY_IS_THE_LOG.fails_if((topics, actual) != (self.topics, dict(self.partitions()))):
                self.report(rule, "the topics are others than the metadata log has")
            elif rule := MEMORY_IS_THE_LOG.fails_if(
                any(
                    cluster.partitions[partition].state().newest != state
                    for partition, state in metadata.partitions.items()
                )
            ):
                self.report(rule, "a partition is another than the metadata log has")
            elif rule := ONLY_SMALL_ISRS_HAVE_AN_ELR.fails_if(any(map(has_wrong_elr, metadata.partitions.values()))):
                self.report(rule, "a replica may be elected that may lack records")

    def partitions(self) -> Iterator[tuple[PartitionId, tuple[object, ...]]]:
        """Each partition with its topic, its assignment and its effective min.insync.replicas."""
        for name, partitions in self.topics.items():
            for partition in partitions:
                topic = self.configs[name]
                assignment = self.assignments[partition]
                min_isr = min(topic.min_insync_replicas, len(assignment.replicas))
                yield partition, (topic, *assignment, min_isr)

    def check_controller(self, number: int) -> None:
        """An active controller that has written nothing but what is committed has exactly that."""
        self.read_log()
        cluster = self.logs.cluster
        controllers = cluster.controllers
        active = cluster.controllers.active(number)
        if isinstance(controllers, ControllerQuorum) and not controllers.is_settled(number):
            return
        if active is not None and (rule := MEMORY_IS_THE_LOG.fails_if(active.metadata != cluster.metadata)):
            self.report(rule, "a controller has other metadata than its log")

    def respond(self, call: Call[TopicsRequest], response: protocol.TopicsResponse) -> None:
        """A change is confirmed only after it is committed."""
        self.read_log()
        for change, error in zip(changes_of(call.request), response.errors, strict=True):
            if not error and (
                rule := TOPIC_RESPONSES_FOLLOW_COMMITS.fails_if(not self.has_happened(change, call.end_before))
            ):
                self.report(rule, "a change of a topic is confirmed, not committed")
            elif error and (
                rule := CONTROLLER_REFUSALS_HAVE_CAUSES.fails_if(not self.may_refuse(change, error, call.end_before))
            ):
                self.report(rule, f"a change of a topic is refused with {error.name}")

    def has_happened(self, change: Change, changes_before: int) -> bool:
        """Whether a change was committed since its request, or asks for a target that the partition had then."""
        since = self.committed_changes[changes_before:]
        if change in since or not isinstance(change.name, int):
            return change in since
        earlier = (other for other in reversed(self.committed_changes[:changes_before]) if other.name == change.name)
        targets = (other.replicas for other in earlier if other.replicas != (None,))
        return change.replicas == next(targets, (self.first_replicas[change.name],))

    def may_refuse(self, change: Change, error: Error, changes_before: int) -> bool:
        """Whether an error fits a topic or a partition. Any does if that has changed since the request.

        `changes_before` is how many changes were committed when the request arrived.
        """
        existing = self.topics.get(change.name, []) if isinstance(change.name, str) else []
        has_changed = any(other.name in (change.name, *existing) for other in self.committed_changes[changes_before:])
        if error in (Error.REQUEST_TIMED_OUT, Error.NOT_CONTROLLER) or has_changed:
            return True
        if isinstance(change.name, int):
            (target,) = change.replicas
            old = self.assignments.get(change.name)
            if old is None:
                return error is Error.UNKNOWN_TOPIC_OR_PARTITION
            if target is None:
                is_moving = old.adding or old.removing  # then it may have had no original replica in sync
                return error is (Error.INVALID_REPLICA_ASSIGNMENT if is_moving else Error.NO_REASSIGNMENT_IN_PROGRESS)
            return error is Error.INVALID_REPLICA_ASSIGNMENT and not self.are_brokers(target)
        causes = {
            Error.TOPIC_ALREADY_EXISTS: change.created and existing,
            Error.UNKNOWN_TOPIC_OR_PARTITION: not (change.created or existing),
            Error.INVALID_TOPIC_EXCEPTION: not change.name.isalnum(),
            Error.INVALID_REPLICA_ASSIGNMENT: change.partitions and self.is_misplaced(change, existing, changes_before),
            Error.INVALID_PARTITIONS: not len(existing) < change.partitions <= PARTITIONS_MAX,
            Error.INVALID_REPLICATION_FACTOR: change.partitions and not change.replicas,
        }
        return bool(causes.get(error))

    def is_misplaced(self, change: Change, existing: list[PartitionId], changes_before: int) -> bool:
        """Whether new partitions can't have the replicas that were asked for.

        That is also so if all replicas of one partition were fenced at some time since the request.
        """
        topic = change.created or (self.configs[str(change.name)] if existing else Topic())
        size = len(self.assignments[existing[0]].replicas) if existing else topic.replication_factor
        unfenced_meanwhile = {broker for broker, changes in self.unfenced_at.items() if changes >= changes_before}
        fenced = self.logs.cluster.metadata.fenced_brokers() | unfenced_meanwhile
        given = [replicas or () for replicas in change.replicas]
        if given and [len(replicas) for replicas in given] != [size] * (change.partitions - len(existing)):
            return True
        return any(
            replicas and (not self.are_brokers(replicas) or set(replicas) <= fenced)
            for replicas in given or [topic.replicas]
        )

    def describe(self, call: Call[protocol.MetadataRequest], response: protocol.MetadataResponse) -> None:
        """A broker reports what it has read."""
        cluster = self.logs.cluster
        broker = cluster.brokers[call.broker]
        last_offset, last_response = self.described.get(call.broker, (None, None))
        offset = broker.state().metadata_offset
        if last_offset == offset and last_response is response:
            return
        self.described[call.broker] = offset, response
        metadata = broker.metadata.state()
        reported = {
            topic.name: [
                (partition.partition, partition.leader, partition.replicas, partition.isr)
                for partition in topic.partitions
            ]
            for topic in response.topics
        }
        states = metadata.partitions
        read = {
            name: [
                (number, states[number].current_leader, states[number].replicas, states[number].isr)
                for number in numbers
            ]
            for name, numbers in metadata.topics.items()
        }
        if rule := METADATA_IS_THE_LOG.fails_if(
            reported != read or set(response.brokers) != set(range(len(cluster.brokers))) - metadata.fenced
        ):
            self.report(rule, "a broker describes other metadata than it has read")
        elif offset != cluster.state().metadata_offset:
            return
        elif rule := MEMORY_IS_THE_LOG.fails_if(broker.metadata != cluster.metadata):
            self.report(rule, "a broker has other metadata than the log that it has read")
        elif rule := MEMORY_IS_THE_LOG.fails_if(not has_its_replicas(broker, cluster.partitions_of(broker.number))):
            self.report(rule, "a broker has other replicas than the log that it has read")

    def give_producer_id(self, _call: Call[protocol.Request], response: protocol.InitProducerIdResponse) -> None:
        """No id is given out twice."""
        if rule := PRODUCER_IDS_ARE_UNIQUE.fails_if(response.producer_id in self.producer_ids):
            self.report(rule, "two producers have got the same id")
        self.producer_ids.add(response.producer_id)
