"""Members of KIP-848 send fresh and stale heartbeats and commits, while subscriptions and topics change.

The spec judges each request. This module adds what no spec says: the timeouts, and that all partitions get owners.

Source: KIP-848, KIP-1251.
Left out: a deleted topic whose name is used again; the cases of `classes.assumptions`.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import count
from typing import Final

from logproof.checkers.environment.choices import Choices
from logproof.checkers.reference.harness import Harness
from logproof.checkers.reference.rebalancing.rules import CONSUMERS_STAY_OR_GO, TARGETS_ARE_COMPLETE
from logproof.checkers.results.excuses import excuses
from logproof.model.events import NEVER
from logproof.model.group.coordinator.reconciliation import Member
from logproof.model.group.partitions import partitions_of, set_of
from logproof.model.protocol import JOINS, LEAVES, LEAVES_FOR_A_WHILE, NO_GENERATION, NO_MEMBER
from logproof.systems.apache_kafka.classes.assumptions import NO_FAIL_OVER_IN_ABSENCE, STATIC_MEMBERS_JOIN_ONCE
from logproof.systems.apache_kafka.classes.reference_differences import note_difference
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import KafkaCoordinator
from logproof.systems.apache_kafka.group_coordinator.logged_group import MEMBER_EPOCHS_FENCE_OFFSETS
from logproof.systems.apache_kafka.group_coordinator.mirrored_group import (
    GroupSettings,
    HeartbeatRequest,
    MirroredGroup,
)

STEPS: Final = 100
REMEMBERED_REQUESTS: Final = 12
SESSION_SECONDS: Final = 20
REBALANCE_SECONDS: Final = 12
GRACE_SECONDS: Final = SESSION_SECONDS + 1
"""A coordinator may remove a member this much later than it could."""
SETTLING_ROUNDS: Final = 6
SUBSCRIPTIONS: Final = ("t",), ("t",), ("t",), ("t", "u"), ("u",)
LATE_REMOVAL: Final = "a member is removed a little after its timeout"
LATE_TARGET: Final = "the assignor runs at a later heartbeat"


@dataclass(slots=True)
class Client:
    """What the coordinator has accepted from a member."""

    instance: int | None
    topics: tuple[str, ...]
    rebalance_seconds: int
    session_end: int
    revocation_end: int = NEVER
    has_left_in_revocation: bool = False

    @property
    def deadline(self) -> int:
        return min(self.session_end, self.revocation_end)


def draw_rebalance_seconds(choices: Choices, usual: int) -> int:
    if choices.happens("any rebalance timeout", once_in=4):
        return choices.between(1, 2 * SESSION_SECONDS, "rebalance timeout in s")
    return usual


class KafkaSubscriptions:
    """One run. Its times are in seconds."""

    def __init__(self, harness: Harness, coordinator: KafkaCoordinator) -> None:
        self.choices = harness.choices
        assignor = self.choices.pick(("uniform", "range"), "assignor")
        settings = GroupSettings(assignor, SESSION_SECONDS, self.choices.pick((4, 2), "group.max.size"))
        harness.log_step(f"sessions last {SESSION_SECONDS} s, and a group may have {settings.max_size} members")
        self.group = MirroredGroup(coordinator, settings, harness.log_step)
        self.clients: dict[int, Client] = {}
        self.past: list[HeartbeatRequest] = []
        self.numbers = count()
        self.now = 0

    def run(self) -> None:
        self.start_member()
        weights = {self.continue_member: 12, self.start_member: 3, self.repeat: 2, self.use_offsets: 4, self.wait: 4}
        weights |= {self.change_topics: 1, self.fail_over: 1}
        for _ in range(STEPS):
            self.choices.pick_by_weight(weights, "step")()
        self.settle()

    def logged(self, number: int) -> Member:
        member = self.group.member(number)
        assert member is not None, "a client is forgotten with its member"
        return member

    # -- heartbeats

    def send(self, request: HeartbeatRequest) -> None:
        member = self.group.member(request.member)
        is_in_use = member is not None and member.instance is not None and member.epoch != LEAVES_FOR_A_WHILE
        if excuses(STATIC_MEMBERS_JOIN_ONCE, request.epoch == JOINS and is_in_use):
            return
        if request.epoch == JOINS:
            request = request._replace(owned=0)  # a broker refuses any other join
        self.past.append(request)
        if self.exchange(request) and not self.has_complete_target():
            note_difference(LATE_TARGET)
            self.settle()

    def exchange(self, request: HeartbeatRequest) -> bool:
        """Send a heartbeat, and restart the timers of its member. Returns whether it has joined or stays."""
        old = self.group.member(request.member)
        old_revocation = old.pending_revocation if old else 0
        error, _ = self.group.send_heartbeat(request)
        self.clients = {number: client for number, client in self.clients.items() if self.group.member(number)}
        member = self.group.member(request.member)
        if error or member is None:
            return False
        if request.epoch < JOINS:
            self.clients[request.member].revocation_end = NEVER
            self.clients[request.member].has_left_in_revocation |= bool(old_revocation)
            return False
        client = Client(request.instance, request.topics, request.rebalance_seconds, self.now + SESSION_SECONDS)
        if member.pending_revocation:
            is_new = member.pending_revocation != old_revocation
            end = self.now + request.rebalance_seconds if is_new else self.clients[request.member].revocation_end
            client.revocation_end = end
        self.clients[request.member] = client
        return True

    def has_complete_target(self) -> bool:
        """Whether each subscribed partition is to go to one member, which subscribes to it."""
        numbers = {number: self.group.log.number(f"m{number}") for number in self.clients}
        targets = {number: self.group.log.group.target.get(logged, 0) for number, logged in numbers.items()}
        if any(target & ~self.group.partitions_of(self.clients[number].topics) for number, target in targets.items()):
            return False
        topics = {topic for client in self.clients.values() for topic in client.topics}
        return sum(targets.values()) == self.group.partitions_of(topics)

    def settle(self) -> None:
        """All members that are not away follow the protocol. Then each must have its target."""
        present = [number for number in self.clients if self.logged(number).epoch != LEAVES_FOR_A_WHILE]
        if not present:
            return
        for _ in range(SETTLING_ROUNDS):
            for number in present:
                client = self.clients[number]
                member = self.logged(number)
                sent = client.instance, member.epoch, member.assigned, client.topics, client.rebalance_seconds
                self.exchange(HeartbeatRequest(number, *sent))
        TARGETS_ARE_COMPLETE.require(
            self.has_complete_target(), "the targets are not the partitions that the members subscribe to"
        )
        held_in_absence = sum(self.logged(number).assigned for number in self.clients if number not in present)
        for number in present:
            target = self.group.log.group.target.get(self.group.log.number(f"m{number}"), 0)
            partitions = list(partitions_of(self.logged(number).assigned))
            right = list(partitions_of(target & ~held_in_absence))
            TARGETS_ARE_COMPLETE.require_equal(f"the partitions of member m{number} in the end", partitions, right)

    # -- steps

    def start_member(self) -> None:
        instance = self.choices.pick((None, 0, 1), "instance id")
        topics = self.choices.pick(SUBSCRIPTIONS, "subscription")
        seconds = draw_rebalance_seconds(self.choices, self.choices.one_of(REBALANCE_SECONDS, 5))
        self.send(HeartbeatRequest(next(self.numbers), instance, JOINS, 0, topics, seconds))

    def continue_member(self) -> None:
        if not self.clients:
            self.start_member()
            return
        choices = self.choices
        number, client = choices.pick(list(self.clients.items()), "member")
        member = self.logged(number)
        epoch = member.epoch
        if choices.happens("another epoch", once_in=4):
            leaves = LEAVES if client.instance is None else LEAVES_FOR_A_WHILE
            other_epochs = member.previous_epoch, member.previous_epoch, leaves, leaves, JOINS, epoch + 1
            epoch = choices.one_of(*other_epochs)
        held = member.assigned | member.pending_revocation
        usual_sets = member.assigned, member.assigned, held, 0, self.group.partitions_of("t")
        owned = choices.one_of(*usual_sets)
        if choices.happens("it names any partitions", once_in=8):
            owned = set_of(choices.subset(partitions_of(self.group.ever_existing), "it names partition"))
        topics = client.topics
        if choices.happens("another subscription", once_in=12):
            topics = choices.pick(SUBSCRIPTIONS, "subscription")
        seconds = draw_rebalance_seconds(choices, choices.one_of(*[REBALANCE_SECONDS] * 3, 7))
        self.send(HeartbeatRequest(number, client.instance, epoch, owned, topics, seconds))

    def repeat(self) -> None:
        if self.past:
            self.send(self.choices.pick(self.past[-REMEMBERED_REQUESTS:], "earlier request"))

    def use_offsets(self) -> None:
        choices = self.choices
        number = choices.pick([*self.clients, NO_MEMBER], "member")
        member = self.group.member(number)
        epoch = choices.one_of(NO_GENERATION, 0)
        if member is not None:
            epoch = choices.one_of(member.epoch, member.epoch - 1, member.previous_epoch, member.epoch + 1, epoch)
        partitions = choices.one_of(0b001, 0b010, 0b100, 0b011)
        if member is not None and choices.happens("it commits what it has", once_in=3):
            partitions = (member.assigned | member.pending_revocation) or partitions
        self.group.commit(number, self.clients[number].instance if member else None, epoch, partitions)
        may_fetch = epoch == member.epoch if member else epoch < JOINS
        fetches = self.group.may_fetch(number, epoch)
        MEMBER_EPOCHS_FENCE_OFFSETS.require_equal("whether it may fetch offsets", fetches, may_fetch)

    def wait(self) -> None:
        """Time stops at the next timeout, where a timer that is early shows."""
        coming = (client.deadline for client in self.clients.values() if client.deadline > self.now)
        end = min((self.now + self.choices.pick((1, 3, 30), "time in ms"), *coming))
        self.pass_time(end - self.now)
        if any(client.deadline <= self.now for client in self.clients.values()):
            note_difference(LATE_REMOVAL)
            self.pass_time(GRACE_SECONDS)
        for number, client in self.clients.items():
            is_overdue = client.deadline + GRACE_SECONDS <= self.now
            CONSUMERS_STAY_OR_GO.require(not is_overdue, f"member m{number} stays in the group after its timeout")

    def pass_time(self, seconds: int) -> None:
        self.now += seconds
        self.group.wait(seconds)
        for number in [number for number in self.clients if self.group.member(number) is None]:
            early = self.clients.pop(number).deadline - self.now
            CONSUMERS_STAY_OR_GO.require(
                early <= 0, f"member m{number} is removed at least {early} s before its timeout"
            )

    def change_topics(self) -> None:
        self.group.age_topic("u")

    def fail_over(self) -> None:
        has_left_in_revocation = any(client.has_left_in_revocation for client in self.clients.values())
        if excuses(NO_FAIL_OVER_IN_ABSENCE, has_left_in_revocation):
            return
        self.group.fail_over()
        for client in self.clients.values():
            client.session_end = self.now + SESSION_SECONDS
            if client.revocation_end != NEVER:
                client.revocation_end = self.now + client.rebalance_seconds
