"""A group of KIP-848 gets fresh and stale heartbeats, its topics change, time passes, and its coordinator changes.

The spec `consumer_group_offsets` judges each step. Rules add what it lacks: time, subscriptions, and records.
Sets of partitions are bit sets, so the sum of disjoint ones is their union.

Source: KIP-848, KIP-1251.
"""

from __future__ import annotations

from copy import copy
from itertools import count
from typing import Final

from logproof.checkers.environment import shapes
from logproof.checkers.environment.scale import INT32, INT64
from logproof.checkers.reference.harness import Harness
from logproof.checkers.reference.offsets.rules import (
    RETENTION_BEGINS_WHEN_EMPTY,
)
from logproof.checkers.reference.rebalancing.checks.group_service import is_in_log, is_valid_commit, may_fetch
from logproof.checkers.reference.rebalancing.fuzzers.followed_coordinator import FollowedCoordinator
from logproof.checkers.reference.rebalancing.fuzzers.stored_records import read_while_compacted
from logproof.checkers.reference.rebalancing.fuzzers.valid_requests import ValidRequests
from logproof.checkers.reference.rebalancing.mapping.delayed_members import (
    ENDLESS_DELAY,
    DelayedMembers,
    waits_for_its_coordinator,
)
from logproof.checkers.reference.rebalancing.rules import (
    CONSUMER_GROUPS_ARE_LOADED,
    CONSUMER_TIMEOUTS_ARE_KEPT,
    CONSUMERS_STAY_OR_GO,
    DELAYS_END,
    GROUP_KEEPS_ITS_SIZE,
    HEARTBEATS_GET_WHAT_IS_FREE,
    MEMBERS_HAVE_THEIR_TIMEOUTS,
    OUTDATED_MEMBERS_ARE_TOLD,
    RESPONSES_FIT_THE_GROUP,
    STATIC_MEMBERS_KEEP_THEIR_PLACE,
    TARGETS_ARE_COMPLETE,
)
from logproof.checkers.results.conventions import note_convention
from logproof.checkers.results.time_bounds import Timeout
from logproof.checkers.simulator.bugs import bugs_of
from logproof.checkers.simulator.story.stages import GroupStage
from logproof.model import protocol
from logproof.model.declarations.settings import within_limits
from logproof.model.events import NEVER
from logproof.model.group.coordinator.consumer_group import ConsumerGroup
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
FILLED_GROUP_MAX: Final = 4
NO_TIMEOUT: Final = Timeout.exactly(NEVER)
LEAVING: Final = LEAVES, LEAVES_FOR_A_WHILE
REQUEST_ID: Final = RequestId(client=0, correlation_id=0)


def held_by(member: Member) -> int:
    return member.assigned | member.pending_revocation


def progress_of(member: Member) -> tuple[int, int, int]:
    return member.epoch, member.assigned, member.pending_revocation


class ConsumerGroupDriver:
    """Drives one group, whose log never refuses or loses a record. `group_offsets` covers those faults."""

    def __init__(self, harness: Harness) -> None:
        self.choices = harness.choices
        self.log_step = harness.log_step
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
            group_max_size=self.crowd
            + domains.number(shapes.CONSUMER_MEMBERS.draw(self.choices), "group.max.size", high=64),
            session_timeout_ms=domains.number(SESSION_MS, "session timeout in ms"),
            max_poll_interval_ms=domains.number(REBALANCE_MS, "rebalance timeout in ms"),
            switches=bugs_of(harness.bug).group,
        )
        self.settings = within_limits(self.settings)
        self.topics: dict[str, tuple[int, ...]] = {"t": tuple(self.partitions)}
        self.spec = FollowedCoordinator(is_crowded=bool(self.crowd))
        self.group = ConsumerGroup(self.settings, Outbox(), self.spec.observer, self.topics)
        self.valid_requests = ValidRequests()
        self.sessions: dict[int, Timeout] = {}
        self.revocations: dict[int, Timeout] = {}
        self.delayed = DelayedMembers(self.settings.session_timeout_ms)
        self.now = scale.first_ms(approach=60)
        self.empty_since_ms = 0
        self.records: list[Record] = []
        self.latest: dict[Key, object] = {}
        """The value of the last record of each key."""
        self.past: list[Heartbeat] = []
        first_instance = scale.first("instance id", INT32)
        self.instances = range(first_instance, first_instance + 2)
        self.first_member = scale.first("member id", INT64)
        self.numbers = count(self.first_member)
        if epoch := scale.first("group epoch", INT32):
            self.records += Record(Key(Kind.GROUP_EPOCH), epoch), Record(Key(Kind.TARGET_EPOCH), epoch)
            self.latest.update(self.records)
            self.fail_over()

    @property
    def members(self) -> dict[int, Member]:
        return self.group.members

    def stage(self) -> GroupStage:
        return GroupStage(lambda: self.group, lambda: self.now)

    def run(self) -> None:
        weights = {self.continue_member: 12, self.start_member: 3, self.repeat: 2, self.use_offsets: 4, self.wait: 4}
        weights |= {self.change_topics: 1, self.fail_over: 1}
        if self.crowd:
            weights[self.settle_crowd] = 1
            self.settle_crowd()
        for _ in range(STEPS):
            self.choices.pick_by_weight(weights, "step")()
            self.compare()
        if not self.crowd:
            self.send_regular_heartbeats()
        if self.settings.group_max_size <= FILLED_GROUP_MAX:
            self.restart_in_a_full_group()

    def next_timeout(self) -> Timeout:
        return Timeout.first_of(NO_TIMEOUT, *self.sessions.values(), *self.revocations.values())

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
        wake_ms = group.next_deadline()
        timeout = self.next_timeout()
        CONSUMER_TIMEOUTS_ARE_KEPT.require(
            wake_ms <= timeout.latest_ms, f"it sleeps through a timeout, until {wake_ms} ms"
        )
        note_convention("the time of the next timeout", wake_ms, timeout.usual_ms)
        if not self.members:
            RETENTION_BEGINS_WHEN_EMPTY.require(
                self.empty_since_ms <= group.empty_ms <= self.now,
                f"the group counts as empty since {group.empty_ms} ms",
            )

    def send(self, request: Heartbeat) -> None:
        self.log_step(request)
        self.past.append(request)
        held_id = self.held_id_of(request)
        before = copy(self.members.get(held_id))
        with self.spec.following(self.group, request):
            self.group.handle(REQUEST_ID, request, self.now)
        responses = self.group.outbox.responses
        RESPONSES_FIT_THE_GROUP.require_equal("the number of responses", len(responses), 1)
        _, response = responses.pop()
        assert isinstance(response, HeartbeatResponse)
        if before is not None and held_id == request.member_id and request.member_epoch in (before.epoch, *LEAVING):
            self.valid_requests.note(request, response.error)
        gives_up_place = not response.error and (request.member_epoch == LEAVES or held_id != request.member_id)
        self.check_removals(held_id if gives_up_place else None)
        if response.error:
            self.check_refusal(request, response.error, is_replaced=held_id != request.member_id)
        elif request.member_epoch in LEAVING:
            self.check_leave(request)
        else:
            self.check_response(request, response)
            self.check_move(request, before or Member(request.instance_id))
            self.check_target()

    def held_id_of(self, request: Heartbeat) -> int:
        """The member that has the sender's instance id, or else the sender."""
        holders = (number for number, member in self.members.items() if member.instance == request.instance_id)
        return request.member_id if request.instance_id is None else next(holders, request.member_id)

    # -- what the spec does not have

    def check_removals(self, leaving: int | None = None) -> None:
        for member_id in [member_id for member_id in self.sessions if member_id not in self.members]:
            timeout = Timeout.first_of(self.sessions.pop(member_id), self.revocations.pop(member_id, NO_TIMEOUT))
            has_cause = member_id == leaving or timeout.earliest_ms <= self.now
            CONSUMERS_STAY_OR_GO.require(has_cause, f"member {member_id} is removed before its time")
            self.empty_since_ms = self.now

    def check_refusal(self, request: Heartbeat, error: Error, *, is_replaced: bool) -> None:
        """FENCED_INSTANCE_ID ends a consumer. A heartbeat that is refused may still renew a session."""
        is_fenced = error is Error.FENCED_INSTANCE_ID
        STATIC_MEMBERS_KEEP_THEIR_PLACE.require(is_replaced or not is_fenced, f"{request} is fenced")
        self.allow_renewal(request.member_id)

    def allow_renewal(self, member_id: int) -> None:
        if member_id in self.sessions:
            self.sessions[member_id] = self.sessions[member_id].or_else(self.new_session())

    def check_leave(self, request: Heartbeat) -> None:
        if member := self.members.get(request.member_id):
            is_away = member.epoch == request.member_epoch == LEAVES_FOR_A_WHILE
            CONSUMERS_STAY_OR_GO.require(is_away, f"member {request.member_id} stays although it has left")
            self.allow_renewal(request.member_id)
            self.revocations.pop(request.member_id, None)

    def check_response(self, request: Heartbeat, response: HeartbeatResponse) -> None:
        RESPONSES_FIT_THE_GROUP.require(request.member_id in self.members, "the sender is neither refused nor a member")
        member = self.members[request.member_id]
        told = response.member_epoch, response.assignment
        RESPONSES_FIT_THE_GROUP.require_equal("the epoch and the assignment", told, (member.epoch, member.assigned))
        RESPONSES_FIT_THE_GROUP.require_equal("the subscription", member.topics, request.topics)
        GROUP_KEEPS_ITS_SIZE.require(len(self.members) <= self.settings.group_max_size, "a member joins a full group")

    def check_move(self, request: Heartbeat, before: Member) -> None:
        """The spec checks the epoch and the new partitions too, but a large group exceeds its bounds."""
        member_id = request.member_id
        member = self.members[member_id]
        is_recent = request.member_epoch in (JOINS, before.epoch, before.previous_epoch)
        OUTDATED_MEMBERS_ARE_TOLD.require(is_recent, f"a heartbeat of epoch {request.member_epoch} is accepted")
        taken = sum(held_by(other) for other in self.members.values() if other is not member)
        free = self.group.target.get(member_id, 0) & ~taken
        gained = member.assigned & ~before.assigned
        released = held_by(before) & ~held_by(member)
        HEARTBEATS_GET_WHAT_IS_FREE.require(not gained & ~free, "the member gets a partition that is not free for it")
        HEARTBEATS_GET_WHAT_IS_FREE.require(
            not released & request.owned, "a partition is free while its owner names it"
        )

        timeout_ms = request.rebalance_timeout_ms or before.rebalance_timeout_ms
        MEMBERS_HAVE_THEIR_TIMEOUTS.require_equal("its rebalance timeout", member.rebalance_timeout_ms, timeout_ms)
        self.sessions[member_id] = self.new_session()
        if member.pending_revocation & ~before.pending_revocation or not member.pending_revocation:
            self.begin_revocation(member_id)

        has_revoked = member.pending_revocation != 0 and not member.pending_revocation & request.owned
        could_move = has_revoked or waits_for_its_coordinator(self.group, member_id)
        is_put_off = could_move and progress_of(member) == progress_of(before)
        note_convention("whether a member could move further", could_move, usual=False)
        DELAYS_END.require(not self.delayed.is_overdue(member_id, self.now, is_put_off=is_put_off), ENDLESS_DELAY)

    def begin_revocation(self, member_id: int) -> None:
        member = self.members[member_id]
        timeout = Timeout.begin(self.now, member.rebalance_timeout_ms or self.settings.max_poll_interval_ms)
        self.revocations[member_id] = timeout if member.pending_revocation else NO_TIMEOUT

    def check_target(self) -> None:
        subscribed = 0
        partitions_by_topic = {name: set_of(partitions) for name, partitions in self.topics.items()}
        for number, member in self.members.items():
            readable = sum(partitions_by_topic.get(name, 0) for name in member.topics or ("t",))
            TARGETS_ARE_COMPLETE.require(
                not self.group.target.get(number, 0) & ~readable, f"member {number} is to get a topic that it lacks"
            )
            subscribed |= readable
        TARGETS_ARE_COMPLETE.require_equal("the partitions of all targets", sum(self.group.target.values()), subscribed)

    # -- steps

    def start_member(self) -> None:
        instance = self.choices.pick((None, *self.instances), "instance id")
        member_id = next(self.numbers)
        topics = shapes.CONSUMER_SUBSCRIPTION.draw(self.choices)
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

    def restart_in_a_full_group(self) -> None:
        """Each static member restarts, also one with the lowest ids. Random steps seldom do that in a full group."""
        if self.first_member not in self.members:
            self.send(Heartbeat(self.first_member, self.instances[0], JOINS, owned=0))
        for _ in range(self.settings.group_max_size - len(self.members)):
            self.send(Heartbeat(next(self.numbers), None, JOINS, owned=0))
        for member_id, member in list(self.members.items()):
            if member.instance is not None:
                self.send(Heartbeat(member_id, member.instance, LEAVES_FOR_A_WHILE, owned=0))
                self.send(Heartbeat(next(self.numbers), member.instance, JOINS, owned=0))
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
        owned = one_of(member.assigned, member.assigned, held_by(member), 0, set_of(self.partitions))
        owned = self.domains.bit_set(owned, list(partitions_of(held_by(member))), "owned partitions")
        if epoch == JOINS:  # a broker refuses a consumer that joins with partitions
            owned = 0
        topics = member.topics
        if self.choices.happens("another subscription", once_in=12):
            topics = shapes.CONSUMER_SUBSCRIPTION.draw(self.choices)
        rebalance_timeout_ms = self.domains.number(one_of(None, None, None, 7), "rebalance timeout in ms")
        self.send(Heartbeat(member_id, member.instance, epoch, owned, topics, rebalance_timeout_ms))

    def repeat(self) -> None:
        if self.past:
            self.send(self.choices.pick(self.past[-REMEMBERED_REQUESTS:], "earlier request"))

    def choose_instance(self, member: Member) -> int | None:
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
        self.log_step(commit)
        fetch = protocol.OffsetFetchRequest(member_id, epoch, partitions=0b1)
        with self.spec.following(self.group, commit):
            error = self.group.commit_error(commit, self.now)
            fetch_error = self.group.fetch_error(fetch)
        self.allow_renewal(member_id)
        if not error:
            self.spec.accept_commit(self.group, commit)
        if is_valid_commit(self.group, commit):
            self.valid_requests.note(commit, error)
        if may_fetch(self.group, fetch):
            self.valid_requests.note(fetch, fetch_error)
        note_convention("whether it may fetch offsets", fetch_error is None, may_fetch(self.group, fetch))

    def wait(self) -> None:
        """Time stops where the group wants to be woken, so a timer that is early by 1 ms shows."""
        end_ms = min(self.now + self.domains.pick((1, 3, 30), "time in ms"), self.group.next_deadline())
        self.check_time(max(self.now + 1, end_ms))
        if self.members and self.group.next_deadline() <= self.now:  # it has let its own deadline pass
            self.check_time(self.next_timeout().latest_ms)

    def check_time(self, now: int) -> None:
        self.now = now
        self.log_step(f"the time is {now} ms")
        with self.spec.following(self.group):
            self.group.check_time(now)
        self.check_removals()
        CONSUMER_TIMEOUTS_ARE_KEPT.require(now < self.next_timeout().latest_ms, "a member stays beyond its timeout")

    def change_topics(self) -> None:
        usual = shapes.SECOND_TOPIC.draw(self.choices)
        indexes = self.domains.subset(usual, range(8), "partitions of u") or usual  # no topic is without partitions
        self.topics["u"] = tuple(self.partitions.stop + index for index in indexes)
        self.log_step(f"topic u has the partitions {self.topics['u']}")

    def fail_over(self) -> None:
        self.log_step("another coordinator loads the group")
        self.group = ConsumerGroup(self.settings, Outbox(), self.spec.observer, self.topics)
        for record in read_while_compacted(self.records, self.choices):
            self.group.replay(record)
        CONSUMER_GROUPS_ARE_LOADED.require(not self.group.is_unloadable, "the coordinator can't read the log")
        self.group.start(self.now)
        for member_id in self.members:
            self.sessions[member_id] = self.new_session()
            self.begin_revocation(member_id)
