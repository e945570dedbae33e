"""A classic group gets fresh and stale requests, time passes, and its coordinator changes. Each step is compared."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import count
from typing import Final

from msgspec import structs

from logproof.checkers.environment.scale import INT32, INT64
from logproof.checkers.reference.harness import Harness
from logproof.checkers.reference.offsets.rules import CLASSIC_COMMITS_ARE_FENCED, CLASSIC_GROUPS_KNOW_WHEN_EMPTIED
from logproof.checkers.reference.rebalancing.fuzzers.expected_classic_group import ExpectedClassicGroup, Remaining
from logproof.checkers.reference.rebalancing.fuzzers.stored_records import read_while_compacted
from logproof.checkers.reference.rebalancing.rules import (
    CLASSIC_GROUPS_ARE_LOADED,
    CLASSIC_MEMBERS_STAY_OR_GO,
    CLASSIC_RESPONSES_ARE_DUE,
    CLASSIC_TIMEOUTS_ARE_KEPT,
)
from logproof.checkers.results.conventions import note_convention
from logproof.checkers.results.violation import Property
from logproof.checkers.simulator.bugs import bugs_of
from logproof.model import protocol
from logproof.model.events import NEVER
from logproof.model.group.coordinator.classic_group import ClassicGroup
from logproof.model.group.coordinator.generations import ClassicGroupObserver, State
from logproof.model.group.coordinator.outbox import Outbox
from logproof.model.group.coordinator.records import Key, Kind, Record
from logproof.model.group.settings import Protocol, Settings
from logproof.model.protocol import NO_GENERATION, NO_MEMBER, Error, GroupRequest, JoinGroupRequest, RequestId, Response

STEPS: Final = 120
REMEMBERED_REQUESTS: Final = 12
PARTITIONS: Final = 8


def in_order(responses: Iterable[tuple[RequestId, Response]]) -> list[tuple[RequestId, Response]]:
    """Responses in the order of their requests, and the members in a JoinGroup response in that of their ids."""
    ordered: list[tuple[RequestId, Response]] = []
    for request_id, response in sorted(responses, key=lambda pair: pair[0]):
        if isinstance(response, protocol.JoinGroupResponse) and response.members is not None:
            members = tuple(sorted(response.members, key=lambda claim: claim.member))
            ordered.append((request_id, structs.replace(response, members=members)))
        else:
            ordered.append((request_id, response))
    return ordered


class ClassicGroupDriver:
    """Drives one group, whose log never refuses or loses a record. `group_offsets` covers those faults."""

    def __init__(self, harness: Harness) -> None:
        self.choices = harness.choices
        self.announce = harness.announce
        domains = harness.domains
        self.domains = domains
        scale = harness.scale
        self.crowd = scale.count("members of a group", 0, above=256)
        """How many members join at the start."""
        self.first_partition = scale.first_partition()
        self.partitions = range(self.first_partition, self.first_partition + PARTITIONS)
        self.settings = Settings(
            self.choices.pick((Protocol.EAGER, Protocol.COOPERATIVE), "protocol"),
            group_max_size=self.crowd + domains.pick((9, 3, 2), "group.max.size", high=64),
            session_timeout_ms=domains.number(20, "session timeout in ms"),
            max_poll_interval_ms=domains.number(12, "rebalance timeout in ms"),
            group_initial_rebalance_delay_ms=domains.pick((0, 4), "initial delay", low=0),
            switches=bugs_of(harness.bug).group,
        )
        self.expected = ExpectedClassicGroup(self.settings)
        self.group = ClassicGroup(self.settings, Outbox(), ClassicGroupObserver())
        self.records: list[Record] = []
        self.replicating: list[tuple[int, Callable[[int], None]]] = []
        """The generations whose assignments are written, and what the group does once they are committed."""
        self.past: list[GroupRequest] = []
        first_instance = scale.first("instance id", INT32)
        self.instances = range(first_instance, first_instance + 2)
        self.numbers = count(scale.first("member id", INT64))
        self.expected.now = scale.first_ms(approach=60)
        self.expected.generations_begun = scale.first("generation", INT32)
        if self.expected.generations_begun:
            self.records.append(Record(Key(Kind.GENERATION), self.expected.generations_begun))
            self.fail_over()

    def run(self) -> None:
        weights = {self.continue_member: 14, self.start_member: 3, self.repeat: 3, self.wait: 5, self.replicate: 3}
        weights[self.fail_over] = 1
        if self.crowd:
            weights[self.settle_crowd] = 1
            self.settle_crowd()
        for _ in range(STEPS):
            self.choices.pick_by_weight(weights, "step")()
            self.compare(CLASSIC_MEMBERS_STAY_OR_GO)

    def compare(self, membership_rule: Property) -> None:
        """Compare the group with the expected one. Wrong members or a wrong state violate `membership_rule`."""
        group = self.group
        expected = self.expected
        outbox = group.outbox
        CLASSIC_RESPONSES_ARE_DUE.require_equal(
            "the responses", in_order(outbox.responses), in_order(expected.responses.items())
        )
        membership_rule.require_equal("the members", sorted(group.members), sorted(expected.members))
        membership_rule.require_equal(
            "the state", (group.state, group.generation), (expected.state, expected.generation)
        )
        wake_ms = group.next_deadline()
        timeout = expected.next_timeout()
        CLASSIC_TIMEOUTS_ARE_KEPT.require(
            wake_ms <= timeout.latest_ms, f"it sleeps through a timeout, until {wake_ms} ms"
        )
        note_convention("the time of the next timeout", wake_ms, timeout.usual_ms)
        if expected.state is State.EMPTY:
            CLASSIC_GROUPS_KNOW_WHEN_EMPTIED.require_equal(
                "since when the group is empty", group.empty_ms, expected.empty_since_ms
            )
            CLASSIC_GROUPS_ARE_LOADED.require_equal(
                "whether the group is unknown", group.is_unknown, not expected.generations_begun
            )
        self.records += outbox.records
        if outbox.continuation is not None:
            self.replicating.append((group.generation, outbox.continuation))
        group.outbox = Outbox()
        expected.responses.clear()

    def send(self, request: GroupRequest) -> None:
        self.announce(request)
        self.past.append(request)
        expected = self.expected
        request_id = RequestId(client=0, correlation_id=len(self.past))
        if isinstance(request, protocol.OffsetCommitRequest):
            error = self.group.commit_error(request, expected.now) or Error.NONE
            CLASSIC_COMMITS_ARE_FENCED.require_equal(
                "the error of the commit", error.name, expected.commit_error(request).name
            )
            fetch = protocol.OffsetFetchRequest(request.member_id, request.generation, partitions=0b1)
            CLASSIC_RESPONSES_ARE_DUE.require_equal(
                "the error of a fetch of offsets", self.group.fetch_error(fetch), None
            )
            return
        self.group.handle(request_id, request, expected.now)
        has_new_generation = self.group.generation != expected.generation
        expected.chooses_rebalance = has_new_generation or self.group.state is State.PREPARING_REBALANCE
        expected.chosen_leader = self.group.leader
        if isinstance(request, JoinGroupRequest):
            expected.join(request_id, request, is_cooperative=self.settings.protocol is Protocol.COOPERATIVE)
        elif isinstance(request, protocol.SyncGroupRequest):
            expected.sync(request_id, request)
        elif isinstance(request, protocol.HeartbeatRequest):
            error = expected.hear(request, refused_in=State.PREPARING_REBALANCE)
            expected.responses[request_id] = protocol.HeartbeatResponse(error)
        elif isinstance(request, protocol.LeaveGroupRequest):
            expected.leave(request.member_id)
            expected.responses[request_id] = protocol.LeaveGroupResponse(Error.NONE)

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
            topics=one_of(None, ("u",)),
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
        expected = self.expected
        for _ in range(self.crowd - len(expected.members)):
            self.join_crowd(NO_MEMBER, instance=None)
        for member_id in list(expected.promised_ids):
            self.join_crowd(member_id, instance=None)
        for member_id, member in list(expected.members.items()):
            if member.parked is None and expected.state is State.PREPARING_REBALANCE:
                self.join_crowd(member_id, member.claim.instance)
        while expected.state is State.PREPARING_REBALANCE:
            if self.domains.is_wide:  # short waits might never reach a long timeout
                self.wait_until(NEVER)
            else:
                self.wait()
        assignments = {member_id: 1 << index for index, member_id in enumerate(expected.members)}
        for member_id, member in list(expected.members.items()):
            assigned = assignments if member_id == expected.leader else None
            self.send(protocol.SyncGroupRequest(member_id, member.claim.instance, expected.generation, assigned))
        self.compare(CLASSIC_MEMBERS_STAY_OR_GO)
        while self.replicating:
            self.replicate()
        self.compare(CLASSIC_MEMBERS_STAY_OR_GO)
        if self.choices.flag("another coordinator for the crowd"):
            self.fail_over()

    def join_crowd(self, member_id: int, instance: int | None) -> None:
        self.send(structs.replace(self.join_request(member_id, instance, self.expected.generation), timeouts_ms=None))

    def continue_member(self) -> None:
        """Most members send what the state of the group asks for."""
        expected = self.expected
        member_ids = [*expected.members, *expected.promised_ids]
        if not member_ids:
            self.start_member()
            return
        member_id = self.choices.pick(member_ids, "member")
        member = expected.members.get(member_id)
        instance = None if member is None else member.claim.instance
        identity = member_id, instance, expected.generation
        kind = "join" if member is None or expected.state is State.PREPARING_REBALANCE else "sync"
        if expected.state is State.STABLE or self.choices.happens("a request out of turn", once_in=4):
            kind = self.choices.pick(("heartbeat", "heartbeat", "commit", "sync", "sync", "join", "leave"), "request")
        if kind == "join":
            self.send(self.join_request(*identity))
        elif kind == "sync":
            assignments = {other: self.choose_assignment() for other in expected.members}
            self.send(protocol.SyncGroupRequest(*identity, self.choices.one_of(assignments, assignments, {}, None)))
        elif kind == "commit":
            sender = self.choices.one_of(identity, (NO_MEMBER, None, NO_GENERATION))
            self.send(protocol.OffsetCommitRequest(*sender, offsets=()))
        elif kind == "leave":
            self.send(protocol.LeaveGroupRequest(member_id))
        else:
            self.send(protocol.HeartbeatRequest(*identity))

    def repeat(self) -> None:
        if self.past:
            self.send(self.choices.pick(self.past[-REMEMBERED_REQUESTS:], "earlier request"))

    def wait(self) -> None:
        self.wait_until(self.expected.now + self.domains.pick((1, 3, 30), "time in ms"))

    def wait_until(self, end_ms: int) -> None:
        """Time stops where the group wants to be woken, so a timer that is early by 1 ms shows."""
        expected = self.expected
        self.check_time(min(end_ms, self.group.next_deadline(), expected.next_timeout().latest_ms))
        latest_ms = expected.next_timeout().latest_ms
        if self.group.next_deadline() <= expected.now and latest_ms < NEVER:  # it has let its own deadline pass
            self.check_time(latest_ms)

    def check_time(self, now: int) -> None:
        expected = self.expected
        group = self.group
        expected.now = max(expected.now, now)
        self.announce(f"the time is {expected.now} ms")
        phase_before = group.generation, group.state, group.rebalance_end
        group.check_time(expected.now)
        expected.chosen_leader = group.leader
        is_in_same_phase = phase_before == (group.generation, group.state, group.rebalance_end)
        expected.expire(Remaining(group.members, group.expected, is_in_same_phase))

    def replicate(self) -> None:
        if self.replicating:
            generation, continuation = self.replicating.pop(0)
            self.announce(f"the assignments of generation {generation} are committed")
            continuation(self.expected.now)
            if self.expected.is_assigned and generation == self.expected.generation:
                self.expected.send_assignments()

    def fail_over(self) -> None:
        self.announce("another coordinator loads the group")
        self.group = ClassicGroup(self.settings, Outbox(), ClassicGroupObserver())
        for record in read_while_compacted(self.records, self.choices):
            self.group.replay(record)
        self.group.start(self.expected.now)
        self.replicating.clear()
        self.expected = self.expected.after_failover()
        self.compare(CLASSIC_GROUPS_ARE_LOADED)
