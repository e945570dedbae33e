"""A classic group gets fresh and stale requests, time passes, and its coordinator changes.

The spec `classic_group_offsets` judges each step. Rules add what it lacks: time, the fields of messages, and records.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import count
from typing import Final

from msgspec import structs

from logproof.checkers.environment import shapes
from logproof.checkers.environment.scale import INT32, INT64
from logproof.checkers.reference.harness import Harness
from logproof.checkers.reference.offsets.rules import (
    RETENTION_BEGINS_WHEN_EMPTY,
)
from logproof.checkers.reference.rebalancing.fuzzers.classic_deadlines import ClassicDeadlines
from logproof.checkers.reference.rebalancing.fuzzers.classic_event import Event, MemberRequest, copy_group
from logproof.checkers.reference.rebalancing.fuzzers.classic_responses import ClassicResponses
from logproof.checkers.reference.rebalancing.fuzzers.followed_coordinator import FollowedCoordinator
from logproof.checkers.reference.rebalancing.fuzzers.stored_records import read_while_compacted
from logproof.checkers.reference.rebalancing.rules import (
    CLASSIC_GROUPS_ARE_LOADED,
)
from logproof.checkers.simulator.bugs import bugs_of
from logproof.checkers.simulator.story.stages import GroupStage
from logproof.model import protocol
from logproof.model.declarations.settings import within_limits
from logproof.model.events import NEVER
from logproof.model.group.coordinator.classic_group import ClassicGroup
from logproof.model.group.coordinator.generations import State
from logproof.model.group.coordinator.outbox import Outbox
from logproof.model.group.coordinator.records import Key, Kind, Record
from logproof.model.group.settings import Protocol, Settings
from logproof.model.protocol import NO_GENERATION, NO_MEMBER, Error, JoinGroupRequest, RequestId

STEPS: Final = 120
REMEMBERED_REQUESTS: Final = 12
PARTITIONS: Final = 8


def durable_part(group: ClassicGroup) -> tuple[object, ...]:
    """What a new coordinator must know of a group that is stable or empty."""
    members = {
        number: (member.instance, member.assignment, member.generation, member.owned, member.topics, member.timeouts_ms)
        for number, member in group.members.items()
    }
    return group.is_empty, group.generation, group.leader, members


class ClassicGroupDriver:
    """Drives one group, whose log never refuses or loses a record. `group_offsets` covers those faults."""

    def __init__(self, harness: Harness) -> None:
        self.choices = harness.choices
        self.log_step = harness.log_step
        domains = harness.domains
        self.domains = domains
        scale = harness.scale
        self.crowd = scale.count("members of a group", 0, above=256)
        """How many members join at the start."""
        self.first_partition = scale.first_partition()
        self.partitions = range(self.first_partition, self.first_partition + PARTITIONS)
        self.settings = Settings(
            self.choices.pick((Protocol.EAGER, Protocol.COOPERATIVE), "protocol"),
            group_max_size=self.crowd
            + domains.number(shapes.CLASSIC_MEMBERS.draw(self.choices), "group.max.size", high=64),
            session_timeout_ms=domains.number(20, "session timeout in ms"),
            max_poll_interval_ms=domains.number(12, "rebalance timeout in ms"),
            group_initial_rebalance_delay_ms=domains.pick((0, 4), "initial delay", low=0),
            switches=bugs_of(harness.bug).group,
        )
        self.settings = within_limits(self.settings)
        self.spec = FollowedCoordinator(is_crowded=bool(self.crowd))
        self.records: list[Record] = []
        self.replicating: list[tuple[int, Callable[[int], None]]] = []
        """The generations whose assignments are written, and what the group does once they are committed."""
        self.past: list[MemberRequest] = []
        first_instance = scale.first("instance id", INT32)
        self.instances = range(first_instance, first_instance + 2)
        self.numbers = count(scale.first("member id", INT64))
        self.now = scale.first_ms(approach=60)
        self.emptied_ms = 0
        if generation := scale.first("generation", INT32):
            self.records.append(Record(Key(Kind.GENERATION), generation))
        self.load()
        self.durable = durable_part(self.group)

    def load(self) -> None:
        self.group = ClassicGroup(self.settings, Outbox(), self.spec.observer)
        for record in read_while_compacted(self.records, self.choices):
            self.group.replay(record)
        self.group.start(self.now)
        self.replicating.clear()
        self.before = copy_group(self.group, earlier={})
        self.deadlines = ClassicDeadlines(self.group, self.now)
        self.responses = ClassicResponses(self.group, self.deadlines.promised_ids)

    def stage(self) -> GroupStage:
        return GroupStage(lambda: self.group, lambda: self.now)

    def run(self) -> None:
        weights = {self.continue_member: 14, self.start_member: 3, self.repeat: 3, self.wait: 5, self.replicate: 3}
        weights[self.fail_over] = 1
        if self.crowd:
            weights[self.settle_crowd] = 1
            self.settle_crowd()
        for _ in range(STEPS):
            self.choices.pick_by_weight(weights, "step")()

    def finish_event(self, request: MemberRequest | None = None, error: Error = Error.NONE) -> None:
        group = self.group
        event = Event(self.before, group, self.now, request, error)
        self.responses.follow(event)
        self.deadlines.follow(event)
        if group.state in (State.STABLE, State.EMPTY) or group.is_written:
            self.durable = durable_part(group)
        if group.is_empty and event.begins_generation:
            self.emptied_ms = self.now
        if group.is_empty:
            RETENTION_BEGINS_WHEN_EMPTY.require(
                self.emptied_ms <= group.empty_ms <= self.now, f"the group counts as empty since {group.empty_ms} ms"
            )
        self.records += group.outbox.records
        is_unknown = group.is_empty and not self.records
        CLASSIC_GROUPS_ARE_LOADED.require_equal("whether the group is unknown", group.is_unknown, is_unknown)
        if group.outbox.continuation is not None:
            self.replicating.append((group.generation, group.outbox.continuation))
        group.outbox = Outbox()
        self.before = copy_group(group, self.before.members)

    def send(self, request: MemberRequest) -> None:
        self.log_step(request)
        self.past.append(request)
        if isinstance(request, protocol.OffsetCommitRequest):
            self.use_offsets(request)
            return
        request_id = RequestId(client=0, correlation_id=len(self.past))
        self.responses.pending[request_id] = request
        with self.spec.following(self.group, request):
            self.group.handle(request_id, request, self.now)
        response = dict(self.group.outbox.responses).get(request_id)
        self.finish_event(request, Error.NONE if response is None else response.error)

    def use_offsets(self, commit: protocol.OffsetCommitRequest) -> None:
        with self.spec.following(self.group, commit):
            error = self.group.commit_error(commit, self.now)
        if not error:
            self.spec.accept_commit(self.group, commit)
            fetch = protocol.OffsetFetchRequest(commit.member_id, commit.generation, 1 << self.first_partition)
            self.responses.valid_requests.note(fetch, self.group.fetch_error(fetch))
        self.finish_event(commit, error or Error.NONE)

    def join_request(self, member_id: int, instance: int | None, generation: int) -> JoinGroupRequest:
        one_of = self.choices.one_of
        return JoinGroupRequest(
            member_id,
            spare=next(self.numbers) if member_id == NO_MEMBER else member_id,
            instance_id=instance,
            generation=generation,
            owned=self.domains.bit_set(one_of(0, 0, 1) << self.first_partition, self.partitions, "owned partitions"),
            user_data=protocol.UserData(generation, one_of(0, 1)),
            timeouts_ms=self.vary_timeouts(one_of(None, None, (30, 6), (8, 16))),
            topics=shapes.CLASSIC_SUBSCRIPTION.draw(self.choices),
            changes_protocol=self.choices.happens("another assignor", once_in=4),
        )

    def vary_timeouts(self, usual: tuple[int, int] | None) -> tuple[int, int] | None:
        if usual is None:
            return None
        session_ms, rebalance_ms = usual
        number = self.domains.number
        return number(session_ms, "session timeout in ms"), number(rebalance_ms, "rebalance timeout in ms")

    def choose_assignment(self) -> int:
        usual = self.choices.one_of(0b001, 0b010, 0b100) << self.first_partition
        return self.domains.bit_set(usual, self.partitions, "assignment")

    # -- steps

    def start_member(self) -> None:
        self.send(
            self.join_request(NO_MEMBER, self.choices.pick((None, None, *self.instances), "instance id"), NO_GENERATION)
        )

    def settle_crowd(self) -> None:
        """The group fills up, all members join and sync, and the group may get another coordinator."""
        group = self.group
        for _ in range(self.crowd - len(group.members)):
            self.join_crowd(NO_MEMBER, instance=None)
        for member_id in self.promised_ids():
            self.join_crowd(member_id, instance=None)
        for member_id, member in list(group.members.items()):
            if member.join is None and group.state is State.PREPARING_REBALANCE:
                self.join_crowd(member_id, member.instance)
        while group.state is State.PREPARING_REBALANCE:
            if self.domains.is_wide:  # short waits might never reach a long timeout
                self.wait_until(NEVER)
            else:
                self.wait()
        assignments = {member_id: 1 << index for index, member_id in enumerate(group.members)}
        for member_id, member in list(group.members.items()):
            assigned = assignments if member_id == group.leader else None
            self.send(protocol.SyncGroupRequest(member_id, member.instance, group.generation, assigned))
        while self.replicating:
            self.replicate()
        if self.choices.flag("another coordinator for the crowd"):
            self.fail_over()

    def promised_ids(self) -> list[int]:
        return [number for number, timeout in self.deadlines.promised_ids.items() if self.now < timeout.earliest_ms]

    def join_crowd(self, member_id: int, instance: int | None) -> None:
        self.send(structs.replace(self.join_request(member_id, instance, self.group.generation), timeouts_ms=None))

    def continue_member(self) -> None:
        """Most members send what the state of the group asks for."""
        group = self.group
        member_ids = [*group.members, *self.promised_ids()]
        if not member_ids:
            self.start_member()
            return
        member_id = self.choices.pick(member_ids, "member")
        member = group.members.get(member_id)
        instance = None if member is None else member.instance
        identity = member_id, instance, group.generation
        kind = "join" if member is None or group.state is State.PREPARING_REBALANCE else "sync"
        if group.state is State.STABLE or self.choices.happens("a request out of turn", once_in=4):
            kind = self.choices.pick(("heartbeat", "heartbeat", "commit", "sync", "sync", "join", "leave"), "request")
        if kind == "join":
            self.send(self.join_request(*identity))
        elif kind == "sync":
            assignments = {other: self.choose_assignment() for other in group.members}
            must_assign = member_id == group.leader and group.state is State.COMPLETING_REBALANCE
            chosen = self.choices.one_of(assignments, assignments, {}, assignments if must_assign else None)
            self.send(protocol.SyncGroupRequest(*identity, chosen))
        elif kind == "commit":
            sender = self.choices.one_of(identity, (NO_MEMBER, None, NO_GENERATION))
            offset = protocol.PartitionOffset(self.first_partition, offset=0)
            self.send(protocol.OffsetCommitRequest(*sender, offsets=(offset,)))
        elif kind == "leave":
            self.send(protocol.LeaveGroupRequest(member_id))
        else:
            self.send(protocol.HeartbeatRequest(*identity))

    def repeat(self) -> None:
        if self.past:
            self.send(self.choices.pick(self.past[-REMEMBERED_REQUESTS:], "earlier request"))

    def wait(self) -> None:
        self.wait_until(self.now + self.domains.pick((1, 3, 30), "time in ms"))

    def wait_until(self, end_ms: int) -> None:
        """Time stops where the group wants to be woken, so a timer that is early by 1 ms shows."""
        self.check_time(min(end_ms, self.group.next_deadline(), self.deadlines.latest_ms()))
        if self.group.next_deadline() <= self.now:  # a broker would wake it again at once
            self.check_time(self.now)
        latest_ms = self.deadlines.latest_ms()
        if self.group.next_deadline() <= self.now and latest_ms < NEVER:  # it has let its own deadline pass
            self.check_time(latest_ms)

    def check_time(self, now: int) -> None:
        self.now = max(self.now, now)
        self.log_step(f"the time is {self.now} ms")
        with self.spec.following(self.group):
            self.group.check_time(self.now)
        self.finish_event()

    def replicate(self) -> None:
        if self.replicating:
            generation, continuation = self.replicating.pop(0)
            self.log_step(f"the assignments of generation {generation} are committed")
            self.responses.committed_generation = generation
            with self.spec.following(self.group):
                continuation(self.now)
            self.finish_event()

    def fail_over(self) -> None:
        self.log_step("another coordinator loads the group")
        last_generation = self.group.last_generation
        self.load()
        CLASSIC_GROUPS_ARE_LOADED.require_equal("the loaded group", durable_part(self.group), self.durable)
        CLASSIC_GROUPS_ARE_LOADED.require(
            self.group.last_generation >= last_generation, f"generation {last_generation} would be used again"
        )
        self.finish_event()
