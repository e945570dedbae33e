"""A group of KIP-848 in Kafka's coordinator, under the driver and the rules of the fuzzer `consumer-group`.

Source: KIP-848, KIP-1251.
Left out: a deleted topic whose name is used again; the cases of `classes.assumptions`.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from msgspec import structs

from logproof.checkers.environment import shapes
from logproof.checkers.reference.harness import Harness
from logproof.checkers.reference.rebalancing import rules
from logproof.checkers.reference.rebalancing.checks.group_service import may_fetch
from logproof.checkers.reference.rebalancing.fuzzers.consumer_group import (
    ConsumerCoordinator,
    ConsumerGroupDriver,
    held_by,
)
from logproof.checkers.results.excuses import excuses
from logproof.model import protocol
from logproof.model.group.coordinator.reconciliation import Member
from logproof.model.group.partitions import partitions_of, set_of
from logproof.model.group.settings import Protocol, Settings
from logproof.model.protocol import JOINS, LEAVES_FOR_A_WHILE
from logproof.model.protocol import ConsumerGroupHeartbeatRequest as Heartbeat
from logproof.systems.apache_kafka.classes.assumptions import NO_FAIL_OVER_IN_ABSENCE, STATIC_MEMBERS_JOIN_ONCE
from logproof.systems.apache_kafka.classes.outcomes import reporting_as
from logproof.systems.apache_kafka.classes.reference_differences import note_difference
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import KafkaCoordinator
from logproof.systems.apache_kafka.group_coordinator.logged_group import MEMBER_EPOCHS_FENCE_OFFSETS
from logproof.systems.apache_kafka.group_coordinator.mirrored_group import (
    HEARTBEATS_FOLLOW_THE_SPEC,
    GroupSettings,
    MirroredGroup,
)

SESSION_MS: Final = 20_000
REBALANCE_MS: Final = 12_000
SETTLING_ROUNDS: Final = 6
LATE_TARGET: Final = "the assignor runs at a later heartbeat"
CONSUMER_NAMES: Final = {
    rules.CONSUMER_TIMEOUTS_ARE_KEPT: rules.CONSUMERS_STAY_OR_GO,
    rules.DELAYS_END: rules.TARGETS_ARE_COMPLETE,
    rules.HEARTBEATS_GET_WHAT_IS_FREE: HEARTBEATS_FOLLOW_THE_SPEC,
    rules.STATIC_MEMBERS_KEEP_THEIR_PLACE: HEARTBEATS_FOLLOW_THE_SPEC,
}
"""The names that files of expected failures know."""


def run_consumer_group(harness: Harness, kafka: KafkaCoordinator) -> None:
    """Raises PropertyViolated and CoordinatorCrash."""
    with reporting_as(CONSUMER_NAMES):
        ConsumerGroupDriver(partial(KafkaConsumerGroup, kafka), harness).run()


class KafkaConsumerGroup(ConsumerCoordinator):
    """`group` is what Kafka's records say. Where the reference has milliseconds, Kafka gets seconds."""

    def __init__(self, kafka: KafkaCoordinator, harness: Harness) -> None:
        self.choices = harness.choices
        assignor = self.choices.pick(("uniform", "range"), "assignor")
        max_size = shapes.CONSUMER_MEMBERS.draw(self.choices)
        harness.log_step(f"sessions last {SESSION_MS // 1000} s, and a group may have {max_size} members")
        self.settings = Settings(Protocol.CONSUMER, group_max_size=max_size, session_timeout_ms=SESSION_MS)
        self.mirror = MirroredGroup(kafka, GroupSettings(assignor, SESSION_MS, max_size), harness.log_step)
        self.topics = self.mirror.topics
        self.group = self.mirror.log.group
        self.gone_in_revocation = set[int]()
        """The static members that have left for a while before they had given up their partitions."""

    def member(self, number: int) -> Member:
        return self.group.members.get(number, Member(instance=None))

    def draw_ms(self, usual: int | None, what: str) -> int | None:
        if self.choices.happens(f"any {what}", once_in=4):
            return self.choices.between(1, 2 * SESSION_MS, what)
        return None if usual is None else 1000 * usual

    def adapt(self, request: Heartbeat) -> Heartbeat | None:
        member = self.member(request.member_id)
        is_in_use = member.instance is not None and member.epoch != LEAVES_FOR_A_WHILE
        if excuses(STATIC_MEMBERS_JOIN_ONCE, request.member_epoch == JOINS and is_in_use):
            return None
        owned = request.owned
        if request.member_epoch != JOINS and owned != member.assigned and self.choices.flag("it names any partitions"):
            owned = set_of(self.choices.subset(partitions_of(self.mirror.ever_existing), "it names partition"))
        timeout_ms = request.rebalance_timeout_ms or member.rebalance_timeout_ms or REBALANCE_MS
        return structs.replace(request, owned=owned, topics=request.topics or ("t",), rebalance_timeout_ms=timeout_ms)

    def send(self, request: Heartbeat) -> protocol.ConsumerGroupHeartbeatResponse:
        if self.member(request.member_id).pending_revocation:
            self.gone_in_revocation.add(request.member_id)
        response = self.mirror.send_heartbeat(request)
        self.gone_in_revocation = {one for one in self.gone_in_revocation if self.member(one).epoch < JOINS}
        return response

    def use_offsets(self, commit: protocol.OffsetCommitRequest, fetch: protocol.OffsetFetchRequest) -> None:
        partitions = set_of(offset.partition for offset in commit.offsets)
        if self.choices.happens("it commits what it has", once_in=3):
            partitions = held_by(self.member(commit.member_id)) or partitions
        self.mirror.commit(commit.member_id, commit.instance_id, commit.generation, partitions)
        fetches = self.mirror.may_fetch(fetch.member_id, fetch.generation)
        if not self.group.is_unknown:
            is_allowed = may_fetch(self.group, fetch)
            MEMBER_EPOCHS_FENCE_OFFSETS.require_equal("whether it may fetch offsets", fetches, is_allowed)

    def check_time(self, now: int) -> None:
        self.mirror.wait(now - self.now)
        self.now = now
        self.group = self.mirror.log.group  # Kafka may have deleted the group

    def change_topics(self) -> None:
        self.mirror.age_topic("u")

    def fail_over(self) -> bool:
        if excuses(NO_FAIL_OVER_IN_ABSENCE, not self.gone_in_revocation.isdisjoint(self.group.members)):
            return False
        self.mirror.fail_over()
        return True

    def allow_late_target(self) -> int:
        note_difference(LATE_TARGET)
        return SETTLING_ROUNDS
