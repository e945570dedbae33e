"""A group of KIP-848 in Apache Kafka's coordinator, whose topics change. The spec judges each request and each timer.

Source: GroupCoordinatorShard, run by `KafkaCoordinator.java`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import reduce
from itertools import chain
from operator import or_
from typing import Any, Final, NamedTuple

from logproof.checkers.oracle.single_step import Refused
from logproof.checkers.reference.rebalancing.rules import (
    CONSUMER_GROUPS_ARE_LOADED,
    HEARTBEATS_GET_WHAT_IS_FREE,
    TARGETS_ARE_COMPLETE,
)
from logproof.checkers.results.violation import Property, PropertyViolated
from logproof.model.group.coordinator.encoding.messages import decode_record
from logproof.model.group.coordinator.encoding.names import GroupNames, id_text
from logproof.model.group.partitions import PartitionSet, partitions_of, set_of
from logproof.model.protocol import JOINS, NO_MEMBER, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse
from logproof.systems.apache_kafka.classes.exchanges import Exchange
from logproof.systems.apache_kafka.group_coordinator.consumer_spec import Heartbeat, Rules
from logproof.systems.apache_kafka.group_coordinator.consumers import GROUP, PRODUCER_ID
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import KafkaCoordinator, RawRecord, topic_id
from logproof.systems.apache_kafka.group_coordinator.logged_group import (
    MEMBER_EPOCHS_FENCE_OFFSETS,
    Data,
    LoggedGroup,
    error_in,
    has_assignment_epochs,
)

PARTITIONS: Final = tuple((topic, index) for topic in "tuv" for index in range(3))
"""The topic and the index of each partition that there can be, in the order of their numbers."""
TOPIC_IDS: Final = {topic: id_text(topic_id(topic)) for topic, _ in PARTITIONS}
MEMBER_IDS: Final = range(128)
"""The log's group has these members under their own numbers."""
HEARTBEATS_FOLLOW_THE_SPEC: Final = Property(
    HEARTBEATS_GET_WHAT_IS_FREE.clause, HEARTBEATS_GET_WHAT_IS_FREE.name, "the spec allows what each heartbeat does"
)
"""It has the name that files of expected failures and saved runs know."""


class GroupSettings(NamedTuple):
    """The settings of a group. A size of 0 stands for no limit."""

    assignor: str
    session_ms: int
    max_size: int = 0
    has_patterns: bool = False


def indexes_by_topic(partitions: PartitionSet) -> dict[str, list[int]]:
    indexes: dict[str, list[int]] = {}
    for number in partitions_of(partitions):
        topic, index = PARTITIONS[number]
        indexes.setdefault(topic, []).append(index)
    return indexes


def member_name(member: int) -> str:
    return "" if member == NO_MEMBER else f"m{member}"


def instance_name(instance: int | None) -> str | None:
    return None if instance is None else f"i{instance}"


@contextmanager
def refusals_violate(rule: Property) -> Iterator[None]:
    rule.count()
    try:
        yield
    except Refused as refusal:
        raise PropertyViolated(rule.violated(str(refusal))) from None


class MirroredGroup:
    """Its methods raise PropertyViolated and CoordinatorCrash."""

    def __init__(
        self, coordinator: KafkaCoordinator, settings: GroupSettings, log_step: Callable[[object], None]
    ) -> None:
        self.coordinator = coordinator
        self.settings = settings
        self.log_step = log_step
        self.topics: dict[str, tuple[int, ...]] = {"t": (0, 1, 2)}
        self.deleted_topics = set[str]()
        self.ever_existing = set_of(self.topics["t"])
        topic_names = {topic_id(topic): topic for topic in TOPIC_IDS}
        names = GroupNames(GROUP, topic_names, list(PARTITIONS), list(map(member_name, MEMBER_IDS)), ["i0", "i1"])
        rules = Rules(
            settings.max_size,
            has_fixed_topics=False,
            has_assignment_epochs=has_assignment_epochs(coordinator.build),
            has_patterns=settings.has_patterns,
        )
        self.log = LoggedGroup(names, rules)
        coordinator.begin(
            settings={
                "group.consumer.assignment.interval.ms": 0,
                "group.consumer.max.size": settings.max_size or (1 << 31) - 1,
                "group.consumer.min.session.timeout.ms": 1,
                "group.consumer.session.timeout.ms": settings.session_ms,
            }
        )

    @property
    def epoch(self) -> int:
        return self.log.group.epoch

    def follow(self, records: Iterable[RawRecord], heartbeat: Heartbeat | None = None) -> None:
        with refusals_violate(HEARTBEATS_FOLLOW_THE_SPEC):
            self.log.follow([decode_record(*record) for record in records], heartbeat)
        assigned = (member.assigned for member in self.log.group.members.values())
        invented = reduce(or_, (*self.log.group.target.values(), *assigned), 0) & ~self.ever_existing
        partitions = (self.log.names.partitions[number] for number in partitions_of(invented))
        names = [f"{topic}-{index}" for topic, index in partitions]
        TARGETS_ARE_COMPLETE.require(not names, f"a member is to get {', '.join(names)}, which has never existed")

    def age_topic(self, name: str) -> None:
        """Create a topic, add a partition to it, or at last delete it."""
        numbers = tuple(number for number, (topic, _) in enumerate(PARTITIONS) if topic == name)
        old = self.topics.pop(name, ())
        if old == numbers:
            self.deleted_topics.add(name)
        if name not in self.deleted_topics:
            self.topics[name] = numbers[: len(old) + 1]
        self.ever_existing |= set_of(chain.from_iterable(self.topics.values()))
        sizes = {topic: len(partitions) for topic, partitions in self.topics.items()}
        self.log_step(f"the topics and their numbers of partitions are {sizes}")
        self.coordinator.change_topics(sizes)

    def fail_over(self) -> None:
        self.log_step("another coordinator loads the group")
        live = self.coordinator.state(GROUP)
        self.coordinator.fail_over()
        loaded = self.coordinator.state(GROUP)
        for name in live:
            CONSUMER_GROUPS_ARE_LOADED.require_equal(f"the loaded group's {name}", loaded.get(name), live[name])

    def wait(self, ms: int) -> None:
        self.log_step(f"{ms / 1000:g} s pass")
        for batch in self.coordinator.wait(ms).written:
            self.follow(batch)

    def ask(self, api: str, version: int, data: Data) -> tuple[dict[str, Any], Sequence[Sequence[RawRecord]]]:
        """The response, and the batches that the request has written."""
        reply = self.coordinator.request(api, version, {"groupId": GROUP, **data}, "client", "sender")
        response = dict(reply.responses)["sender"]
        self.log_step(Exchange(api, data, response, self.log.topic_names))
        return response, reply.written

    def send_heartbeat(
        self, request: ConsumerGroupHeartbeatRequest, pattern: str | None = None, group_id: str = GROUP
    ) -> ConsumerGroupHeartbeatResponse:
        """The request must have all fields, so that its response has the assignment."""
        owned = indexes_by_topic(request.owned)
        data = {
            "groupId": group_id,
            "memberId": member_name(request.member_id),
            "memberEpoch": request.member_epoch,
            "instanceId": instance_name(request.instance_id),
            "rackId": None,
            "rebalanceTimeoutMs": request.rebalance_timeout_ms,
            "subscribedTopicNames": request.topics,
            "subscribedTopicRegex": pattern,
            "serverAssignor": self.settings.assignor,
            "topicPartitions": [{"topicId": TOPIC_IDS[topic], "partitions": owned[topic]} for topic in owned],
        }
        response, written = self.ask("ConsumerGroupHeartbeat", version=1, data=data)
        heartbeat = self.log.read_heartbeat(data, response)
        if group_id == GROUP:
            self.follow(chain.from_iterable(written[:1]), heartbeat)
            for batch in written[1:]:  # of a task that the heartbeat has begun
                self.follow(batch)
        return ConsumerGroupHeartbeatResponse(error_in(response), heartbeat.member_epoch, heartbeat.assignment)

    def commit(self, member: int, instance: int | None, epoch: int, partitions: PartitionSet) -> None:
        """Commit offsets. A member also does so through a producer (KIP-447), whose transaction is aborted."""
        offset = {"committedOffset": 0, "committedLeaderEpoch": 0, "committedMetadata": ""}
        topics = [
            {
                "name": topic,
                "topicId": TOPIC_IDS[topic],
                "partitions": [offset | {"partitionIndex": n} for n in indexes],
            }
            for topic, indexes in indexes_by_topic(partitions).items()
        ]
        identity = {"memberId": member_name(member), "groupInstanceId": instance_name(instance)}
        data = identity | {"generationIdOrMemberEpoch": epoch, "topics": topics}
        response, _ = self.ask("OffsetCommit", version=9, data=data)
        with refusals_violate(MEMBER_EPOCHS_FENCE_OFFSETS):
            self.log.judge_commit(data, response)
        if member != NO_MEMBER:
            producer = {"transactionalId": "id", "producerId": PRODUCER_ID, "producerEpoch": 0}
            response, _ = self.ask("TxnOffsetCommit", version=3, data=data | producer | {"generationId": epoch})
            self.coordinator.end_transaction(PRODUCER_ID, commits=False)
            with refusals_violate(MEMBER_EPOCHS_FENCE_OFFSETS):
                self.log.judge_commit(data, response)

    def may_fetch(self, member: int, epoch: int) -> bool:
        is_admin = member == NO_MEMBER and epoch < JOINS
        group = {"groupId": GROUP, "memberId": None if is_admin else member_name(member), "memberEpoch": epoch}
        data = {"groups": [group | {"topics": None}], "requireStable": True}
        response, _ = self.ask("OffsetFetch", version=9, data=data)
        return "groups" in response and not response["groups"][0]["errorCode"]
