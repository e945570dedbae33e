"""A group of KIP-848 gets fresh and stale heartbeats, its topics change, time passes, and its coordinator changes.

The driver knows each member from the requests and responses. It takes only the target assignment from the group.
Sets of partitions are bit sets, so the sum of disjoint ones is their union.

Source: KIP-848, KIP-1251.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import count
from typing import Final

from logproof.checkers.environment.scale import INT32, INT64
from logproof.checkers.reference.harness import Harness
from logproof.checkers.reference.offsets.rules import CONSUMER_GROUPS_KNOW_WHEN_EMPTIED, MEMBER_EPOCHS_FENCE_OFFSETS
from logproof.checkers.reference.rebalancing.checks.group_service import is_in_log
from logproof.checkers.reference.rebalancing.fuzzers.stored_records import read_while_compacted
from logproof.checkers.reference.rebalancing.mapping.consumer_step import member_may_commit
from logproof.checkers.reference.rebalancing.mapping.delayed_members import (
    ENDLESS_DELAY,
    DelayedMembers,
    waits_for_its_coordinator,
)
from logproof.checkers.reference.rebalancing.rules import (
    CONSUMER_GROUPS_ARE_LOADED,
    CONSUMER_TIMEOUTS_ARE_KEPT,
    CONSUMERS_STAY_OR_GO,
    CURRENT_OWNERS_CAN_COMMIT,
    DELAYS_END,
    EPOCHS_FOLLOW_CHANGES,
    HEARTBEATS_GET_WHAT_IS_FREE,
    TARGETS_ARE_COMPLETE,
)
from logproof.checkers.results.conventions import note_convention
from logproof.checkers.results.time_bounds import Timeout
from logproof.checkers.simulator.bugs import bugs_of
from logproof.model import protocol
from logproof.model.events import NEVER
from logproof.model.group.coordinator.consumer_group import ConsumerGroup, ConsumerGroupObserver
from logproof.model.group.coordinator.outbox import Outbox
from logproof.model.group.coordinator.reconciliation import Member
from logproof.model.group.coordinator.records import Key, Kind, Record
from logproof.model.group.partitions import partitions_of, set_of
from logproof.model.group.settings import Protocol, Settings
from logproof.model.protocol import JOINS, LEAVES, LEAVES_FOR_A_WHILE, NO_GENERATION, NO_MEMBER, Error, RequestId
from logproof.model.protocol import ConsumerGroupHeartbeatRequest as Heartbeat
from logproof.model.protocol import ConsumerGroupHeartbeatResponse as HeartbeatResponse

STEPS: Final = 100
REMEMBERED_REQUESTS: Final = 12
SESSION_MS: Final = 20
REBALANCE_MS: Final = 12
HEARTBEATS_IN_SESSION: Final = 4
NO_TIMEOUT: Final = Timeout.exactly(NEVER)
REQUEST_ID: Final = RequestId(client=0, correlation_id=0)


@dataclass(slots=True)
class ExpectedMember:
    """What follows from the heartbeats of a member, and from their responses."""

    instance: int | None
    topics: tuple[str, ...] | None
    epoch: int = 0
    previous_epoch: int = 0
    assigned: int = 0
    revoking: int = 0
    assigned_in: dict[int, int] = field(default_factory=dict)
    """The epoch in which it got each partition."""
    rebalance_timeout_ms: int = REBALANCE_MS
    session: Timeout = NO_TIMEOUT
    revocation: Timeout = NO_TIMEOUT

    @property
    def timeout(self) -> Timeout:
        return Timeout.first_of(self.session, self.revocation) if self.revoking else self.session

    def may_commit(self, partitions: Iterable[int], epoch: int) -> bool:
        held = {partition: self.assigned_in[partition] for partition in partitions_of(self.assigned | self.revoking)}
        return member_may_commit(self.epoch, held, epoch, partitions)


class ConsumerGroupDriver:
    """Drives one group, whose log never refuses or loses a record. `group_offsets` covers those faults."""

    def __init__(self, harness: Harness) -> None:
        self.choices = harness.choices
        self.announce = harness.announce
        domains = harness.domains
        self.domains = domains
        scale = harness.scale
        self.crowd = scale.count("members of a group", 0, above=64)
        """How many members join at the start."""
        first_partition = scale.first_partition()
        partitions = scale.count("partitions", domains.number(3, "partitions", 3, 32), above=256)
        self.partitions = range(first_partition, first_partition + partitions)
        self.settings = Settings(
            Protocol.CONSUMER,
            self.choices.pick(("server-uniform", "server-range"), "assignor"),
            group_max_size=self.crowd + domains.pick((4, 2), "group.max.size", high=64),
            session_timeout_ms=domains.number(SESSION_MS, "session timeout in ms"),
            max_poll_interval_ms=domains.number(REBALANCE_MS, "rebalance timeout in ms"),
            switches=bugs_of(harness.bug).group,
        )
        self.topics: dict[str, tuple[int, ...]] = {"t": tuple(self.partitions)}
        self.group = ConsumerGroup(self.settings, Outbox(), ConsumerGroupObserver(), self.topics)
        self.members: dict[int, ExpectedMember] = {}
        self.delayed = DelayedMembers(self.settings.session_timeout_ms)
        self.has_changed = False
        """Whether the present step must begin an epoch."""
        self.now = scale.first_ms(approach=60)
        self.empty_since_ms = 0
        self.records: list[Record] = []
        self.latest: dict[Key, object] = {}
        """The value of the last record of each key."""
        self.past: list[Heartbeat] = []
        first_instance = scale.first("instance id", INT32)
        self.instances = range(first_instance, first_instance + 2)
        self.numbers = count(scale.first("member id", INT64))
        if epoch := scale.first("group epoch", INT32):
            self.records += Record(Key(Kind.GROUP_EPOCH), epoch), Record(Key(Kind.TARGET_EPOCH), epoch)
            self.latest.update(self.records)
            self.fail_over()

    def run(self) -> None:
        weights = {self.continue_member: 12, self.start_member: 3, self.repeat: 2, self.use_offsets: 4, self.wait: 4}
        weights |= {self.change_topics: 1, self.fail_over: 1}
        if self.crowd:
            weights[self.settle_crowd] = 1
            self.settle_crowd()
        for _ in range(STEPS):
            epoch = self.group.epoch
            self.has_changed = False
            self.choices.pick_by_weight(weights, "step")()
            self.compare()
            has_new_epoch = self.group.epoch > epoch
            EPOCHS_FOLLOW_CHANGES.require(
                has_new_epoch or not self.has_changed, "the group has changed, and keeps its epoch"
            )
            note_convention("whether an epoch has begun", has_new_epoch, self.has_changed)
        if not self.crowd:
            self.send_regular_heartbeats()

    def next_timeout(self) -> Timeout:
        return Timeout.first_of(NO_TIMEOUT, *(member.timeout for member in self.members.values()))

    def new_session(self) -> Timeout:
        return Timeout.begin(self.now, self.settings.session_timeout_ms)

    def compare(self) -> None:
        group = self.group
        self.records += group.outbox.records
        self.latest.update(group.outbox.records)
        group.outbox = Outbox()
        stored = {key: value for key, value in self.latest.items() if value is not None}
        CONSUMER_GROUPS_ARE_LOADED.require(is_in_log(group, stored), "the group in memory is not that of its records")
        CONSUMER_GROUPS_ARE_LOADED.require_equal("whether the group is unknown", group.is_unknown, not stored)
        CONSUMERS_STAY_OR_GO.require_equal("the members", sorted(group.members), sorted(self.members))
        wake_ms = group.next_deadline()
        timeout = self.next_timeout()
        CONSUMER_TIMEOUTS_ARE_KEPT.require(
            wake_ms <= timeout.latest_ms, f"it sleeps through a timeout, until {wake_ms} ms"
        )
        note_convention("the time of the next timeout", wake_ms, timeout.usual_ms)
        if not self.members:
            CONSUMER_GROUPS_KNOW_WHEN_EMPTIED.require_equal(
                "since when the group is empty", group.empty_ms, self.empty_since_ms
            )

    # -- what a heartbeat must do

    def send(self, request: Heartbeat) -> None:
        self.announce(request)
        self.past.append(request)
        old_target = sum(self.group.target.values()) if self.group.target_epoch == self.group.epoch else None
        self.group.handle(REQUEST_ID, request, self.now)
        error = self.join_error(request) if request.member_epoch == JOINS else self.member_error(request)
        expected = HeartbeatResponse(error, request.member_epoch)
        if not error and request.member_epoch < JOINS:
            self.leave(request)
        elif not error:
            member = self.admit(request)
            self.reconcile(request.member_id, request.owned)
            expected = HeartbeatResponse(error, member.epoch, member.assigned)
        HEARTBEATS_GET_WHAT_IS_FREE.require_equal(
            "the responses", self.group.outbox.responses, [(REQUEST_ID, expected)]
        )
        self.group.outbox.responses.clear()
        if not error and request.member_epoch >= JOINS:
            self.check_target(old_target)

    def holder_of(self, instance: int | None) -> int | None:
        holders = {member.instance: member_id for member_id, member in self.members.items()}
        return None if instance is None else holders.get(instance)

    def join_error(self, request: Heartbeat) -> Error:
        if request.member_id in self.members:
            return Error.NONE
        if (holder := self.holder_of(request.instance_id)) is not None:
            return Error.NONE if self.members[holder].epoch == LEAVES_FOR_A_WHILE else Error.UNRELEASED_INSTANCE_ID
        return Error.NONE if len(self.members) < self.settings.group_max_size else Error.GROUP_MAX_SIZE_REACHED

    def member_error(self, request: Heartbeat) -> Error:
        member = self.members.get(request.member_id)
        if member is None:
            return Error.UNKNOWN_MEMBER_ID if self.holder_of(request.instance_id) is None else Error.FENCED_INSTANCE_ID
        if request.member_epoch in (member.epoch, LEAVES, LEAVES_FOR_A_WHILE):
            return Error.NONE
        has_missed_response = request.member_epoch == member.previous_epoch and member.epoch != LEAVES_FOR_A_WHILE
        owns_too_much = request.owned & ~member.assigned
        return Error.NONE if has_missed_response and not owns_too_much else Error.FENCED_MEMBER_EPOCH

    def admit(self, request: Heartbeat) -> ExpectedMember:
        """Note an accepted heartbeat. A new member with a known instance id takes over from its holder."""
        holder = self.holder_of(request.instance_id)
        if request.member_id in self.members:
            member = self.members[request.member_id]
        elif holder is not None:
            member = self.members.pop(holder)
            member.epoch = 0
        else:
            member = ExpectedMember(
                request.instance_id,
                request.topics,
                rebalance_timeout_ms=self.settings.max_poll_interval_ms,
            )
            self.has_changed = True
        self.members[request.member_id] = member
        self.has_changed |= member.topics != request.topics
        member.topics = request.topics
        member.rebalance_timeout_ms = request.rebalance_timeout_ms or member.rebalance_timeout_ms
        member.session = self.new_session()
        return member

    def reconcile(self, member_id: int, owned: int) -> None:
        """A member first gives up what it must. Only then it gets the next epoch, and what is free.

        The group chooses at which heartbeats that happens, so `actual` decides among the legal steps.
        """
        member = self.members[member_id]
        target = self.group.target.get(member_id, 0)
        before = member.epoch, member.assigned, member.revoking
        if before == (self.group.epoch, target, 0) or member.revoking & owned:
            self.delayed.is_overdue(member_id, self.now, is_put_off=False)
            return
        actual = self.group.members.get(member_id)
        assert actual is not None, "the group has accepted the heartbeat of a member that it lacks"
        self.revoke(member, actual, target, owned)
        if not member.revoking and not member.assigned & ~target:
            self.advance(member, actual, target)
        has_moved = before != (member.epoch, member.assigned, member.revoking)
        if has_moved or actual.previous_epoch == before[0]:
            member.previous_epoch = before[0]
        note_convention("the previous epoch", member.previous_epoch, before[0])
        is_put_off = not has_moved and waits_for_its_coordinator(self.group, member_id)
        DELAYS_END.require(not self.delayed.is_overdue(member_id, self.now, is_put_off=is_put_off), ENDLESS_DELAY)

    def revoke(self, member: ExpectedMember, actual: Member, target: int, owned: int) -> None:
        """A member that joins must advance, and so can't keep what goes to others."""
        postponed = member.assigned & ~target & actual.assigned if member.epoch > 0 else 0
        note_convention("the partitions that a member loses later", postponed, 0)
        lost = member.assigned & ~target & ~postponed
        member.revoking = lost & owned
        member.assigned &= ~lost
        member.revocation = Timeout.begin(self.now, member.rebalance_timeout_ms)

    def advance(self, member: ExpectedMember, actual: Member, target: int) -> None:
        """A member that joins needs an epoch at once."""
        stays = member.epoch > 0 and actual.epoch == member.epoch != self.group.epoch
        note_convention("whether a member stays in an old epoch", stays, usual=False)
        if stays:
            return
        free = target & ~sum(other.assigned | other.revoking for other in self.members.values())
        new = free & actual.assigned
        note_convention("the free partitions that a member gets", new, free)
        inherited = member.assigned if member.epoch <= 0 else 0  # another process may have had them
        member.epoch = self.group.epoch
        member.assigned |= new
        member.assigned_in |= dict.fromkeys(partitions_of(new | inherited), member.epoch)

    def check_target(self, old_target: int | None) -> None:
        """`old_target` has the partitions of all members before the heartbeat, unless the assignor had yet to run."""
        subscribed = 0
        partitions_by_topic = {name: set_of(partitions) for name, partitions in self.topics.items()}
        for number, member in self.members.items():
            readable = sum(partitions_by_topic.get(name, 0) for name in member.topics or ("t",))
            TARGETS_ARE_COMPLETE.require(
                not self.group.target[number] & ~readable, f"member {number} is to get a topic that it lacks"
            )
            subscribed |= readable
        TARGETS_ARE_COMPLETE.require_equal("the partitions of all targets", sum(self.group.target.values()), subscribed)
        self.has_changed |= old_target not in (None, subscribed)

    def leave(self, request: Heartbeat) -> None:
        if request.member_epoch == LEAVES:
            self.remove(request.member_id)
            return
        member = self.members[request.member_id]
        member.epoch = LEAVES_FOR_A_WHILE
        member.session = member.session.or_else(self.new_session())
        member.revoking = 0
        member.assigned_in = dict.fromkeys(member.assigned_in, 0)

    def remove(self, member_id: int) -> None:
        del self.members[member_id]
        self.has_changed = True
        self.empty_since_ms = self.now

    # -- steps

    def choose_topics(self) -> tuple[str, ...] | None:
        return self.choices.pick((None, None, None, ("t", "u"), ("u",)), "subscription")

    def start_member(self) -> None:
        instance = self.choices.pick((None, *self.instances), "instance id")
        member_id = next(self.numbers)
        topics = self.choose_topics()
        timeout_ms = self.domains.number(self.choices.one_of(None, 5), "rebalance timeout in ms")
        self.send(Heartbeat(member_id, instance, JOINS, owned=0, topics=topics, rebalance_timeout_ms=timeout_ms))

    def settle_crowd(self) -> None:
        """The group fills up, and each member reports what it was last assigned."""
        for _ in range(self.crowd - len(self.members)):
            self.send(Heartbeat(next(self.numbers), None, JOINS, owned=0))
        for member_id, member in list(self.members.items()):
            self.send(Heartbeat(member_id, member.instance, member.epoch, member.assigned, member.topics))
        self.compare()

    def send_regular_heartbeats(self) -> None:
        """The members behave well for two sessions, so that a delay without an end shows."""
        interval_ms = max(self.settings.session_timeout_ms // HEARTBEATS_IN_SESSION, 1)
        for _ in range(2 * HEARTBEATS_IN_SESSION):
            self.check_time(self.now + interval_ms)
            for member_id, member in list(self.members.items()):
                if member.epoch != LEAVES_FOR_A_WHILE:
                    self.send(Heartbeat(member_id, member.instance, member.epoch, member.assigned, member.topics))
            self.compare()

    def continue_member(self) -> None:
        if not self.members:
            self.start_member()
            return
        one_of = self.choices.one_of
        member_id, member = self.choices.pick(list(self.members.items()), "member")
        epoch = member.epoch
        if self.choices.happens("another epoch", once_in=4):
            leaves = LEAVES if member.instance is None else LEAVES_FOR_A_WHILE
            other_epochs = member.previous_epoch, member.previous_epoch, leaves, leaves, JOINS, epoch + 1
            epoch = one_of(*other_epochs)
        owned = one_of(member.assigned, member.assigned, member.assigned | member.revoking, 0, set_of(self.partitions))
        owned = self.domains.bit_set(owned, list(partitions_of(member.assigned | member.revoking)), "owned partitions")
        topics = self.choose_topics() if self.choices.happens("another subscription", once_in=12) else member.topics
        rebalance_timeout_ms = self.domains.number(one_of(None, None, None, 7), "rebalance timeout in ms")
        self.send(Heartbeat(member_id, member.instance, epoch, owned, topics, rebalance_timeout_ms))

    def repeat(self) -> None:
        if self.past:
            self.send(self.choices.pick(self.past[-REMEMBERED_REQUESTS:], "earlier request"))

    def choose_instance(self, member: ExpectedMember) -> int | None:
        return None if self.choices.happens("no instance id", once_in=8) else member.instance

    def use_offsets(self) -> None:
        member_id = self.choices.pick([*self.members, NO_MEMBER], "member")
        member = self.members.get(member_id)
        epoch = self.choices.one_of(NO_GENERATION, 0)
        if member is not None:
            epoch = self.choices.one_of(member.epoch, member.epoch - 1, member.previous_epoch, member.epoch + 1, epoch)
        first, second, third = self.partitions[-3:]
        usual = self.choices.one_of((first,), (second,), (third,), (first, second))
        partitions = self.domains.subset(usual, self.partitions, "committed partitions")
        if self.crowd and member is not None and member.assigned and self.choices.flag("its own partitions"):
            partitions = tuple(partitions_of(member.assigned))
        instance = None if member is None else self.choose_instance(member)
        offsets = tuple(protocol.PartitionOffset(partition, offset=0) for partition in partitions)
        commit = protocol.OffsetCommitRequest(member_id, instance, epoch, offsets)
        self.announce(commit)
        if member is None:
            may_commit = epoch < 0 and not self.members
            may_fetch = epoch < 0
        else:
            may_commit = instance == member.instance and member.may_commit(partitions, epoch)
            may_fetch = epoch == member.epoch
            if may_commit:
                member.session = member.session.or_else(self.new_session())
        error = self.group.commit_error(commit, self.now)
        MEMBER_EPOCHS_FENCE_OFFSETS.require(may_commit or error is not None, "the commit is accepted")
        if may_commit and offsets:
            CURRENT_OWNERS_CAN_COMMIT.require(error is None, f"the commit is refused with {error and error.name}")
        fetch = protocol.OffsetFetchRequest(member_id, epoch, partitions=0b1)
        MEMBER_EPOCHS_FENCE_OFFSETS.require_equal(
            "whether it may fetch offsets", self.group.fetch_error(fetch) is None, may_fetch
        )

    def wait(self) -> None:
        """Time stops where the group wants to be woken, so a timer that is early by 1 ms shows."""
        end_ms = min(self.now + self.domains.pick((1, 3, 30), "time in ms"), self.group.next_deadline())
        self.check_time(max(self.now + 1, end_ms))
        if self.members and self.group.next_deadline() <= self.now:  # it has let its own deadline pass
            self.check_time(self.next_timeout().latest_ms)

    def check_time(self, now: int) -> None:
        self.now = now
        self.announce(f"the time is {now} ms")
        self.group.check_time(now)
        for member_id, member in list(self.members.items()):
            if member.timeout.is_over(now, has_ended=member_id not in self.group.members):
                self.remove(member_id)

    def change_topics(self) -> None:
        usual = self.choices.one_of((0,), (0, 1), (2,))
        indexes = self.domains.subset(usual, range(8), "partitions of u") or usual  # no topic is without partitions
        self.topics["u"] = tuple(self.partitions.stop + index for index in indexes)
        self.announce(f"topic u has the partitions {self.topics['u']}")

    def fail_over(self) -> None:
        self.announce("another coordinator loads the group")
        self.group = ConsumerGroup(self.settings, Outbox(), ConsumerGroupObserver(), self.topics)
        for record in read_while_compacted(self.records, self.choices):
            self.group.replay(record)
        CONSUMER_GROUPS_ARE_LOADED.require(not self.group.is_unloadable, "the coordinator can't read the log")
        self.group.start(self.now)
        self.restart_timers()

    def restart_timers(self) -> None:
        self.empty_since_ms = self.now
        for member in self.members.values():
            member.session = self.new_session()
            member.revocation = Timeout.begin(self.now, member.rebalance_timeout_ms)
