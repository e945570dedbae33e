"""A group coordinator commits, stages, deletes and expires offsets, while its log lags, refuses writes or is cut.

The spec `group_offsets` judges each write, response and expiry, and the spec of its group each accepted commit. Rules
add what these lack: open transactions, the coordinator's memory, and progress.

As in a cluster, the coordinator may hear of a high watermark some steps after that has moved.

Its groups have a few static members with unequal subscriptions, and change their protocols.
`classic_group` and `consumer_group` test membership.
"""

from dataclasses import replace
from itertools import count
from typing import Final, NamedTuple

from msgspec import structs

from logproof.checkers.environment import shapes
from logproof.checkers.environment.scale import INT32, INT64
from logproof.checkers.reference.harness import Harness
from logproof.checkers.reference.leader_log import LeaderLog
from logproof.checkers.reference.offsets.fuzzers.followed_offsets import FollowedOffsets
from logproof.checkers.reference.offsets.fuzzers.group_log import GroupLog
from logproof.checkers.reference.offsets.rules import (
    FETCHED_OFFSETS_ARE_COMMITTED,
    OFFSETS_GO_WITH_THEIR_TOPIC,
    OFFSETS_MATCH_THE_LOG,
    OFFSETS_STAY,
    OLD_OFFSETS_GO,
)
from logproof.checkers.reference.rebalancing.checks import group_service
from logproof.checkers.reference.rebalancing.fuzzers.followed_coordinator import FollowedCoordinator
from logproof.checkers.reference.rebalancing.fuzzers.valid_requests import ValidRequests
from logproof.checkers.reference.rebalancing.rules import (
    CONSUMERS_STAY_OR_GO,
    GROUP_RESPONSES_FOLLOW_COMMITS,
    GROUPS_MATCH_THE_LOG,
)
from logproof.checkers.reference.transactions.rules import STAGED_OFFSETS_ARE_FENCED, STAGING_RESPONSES_FOLLOW_COMMITS
from logproof.checkers.results.conventions import note_convention
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.time_bounds import GRACE_MS, Timeout, longest_ms
from logproof.checkers.simulator.bugs import bugs_of
from logproof.checkers.simulator.story.stages import OffsetsStage
from logproof.model import protocol
from logproof.model.declarations.settings import within_limits
from logproof.model.group.coordinator.classic_group import ClassicGroup
from logproof.model.group.coordinator.consumer_group import ConsumerGroup, ConsumerGroupState
from logproof.model.group.coordinator.coordinator import Coordinator, Group, GroupState
from logproof.model.group.coordinator.generations import State
from logproof.model.group.coordinator.log import decode_batch, encode_batch
from logproof.model.group.coordinator.records import CONSUMER_GROUP_KINDS, Key, Kind
from logproof.model.group.coordinator.records import Record as GroupRecord
from logproof.model.group.coordinator.staged_offsets import StagingSwitches
from logproof.model.group.partitions import set_of
from logproof.model.group.settings import Protocol, Settings
from logproof.model.log.records.batch import Batch, Producer, encode
from logproof.model.log.records.control import ControlType, EndTransaction, encode_control
from logproof.model.log.records.header import NO_SEQUENCE
from logproof.model.log.records.record import Record
from logproof.model.metadata import Metadata, PartitionRecord, PartitionState, RemoveTopic
from logproof.model.protocol import NO_GENERATION, NO_MEMBER, GroupRequest, RequestId, Response

JUST_STABLE_OFFSETS_ARE_FETCHED = rule_of(
    "TXN-4", "an offset is unstable until its marker is committed", supports="TXN-4.once"
)
RESPONSES_LEAVE_AT_THEIR_COMMITS = rule_of(
    "GRP-5", "a request has its one response when the log is committed, or its coordinator ends", supports="GRP-5.owned"
)
SESSIONS_BEGIN_ANEW = rule_of(
    "GRP-5",
    "a new coordinator gives each member a whole session, and at most two and 200 ms",
    supports="session.timeout.ms",
)
name_rules(globals())
RETRY_WAIT_MS_MAX: Final = 1000
"""A coordinator chooses when it retries a refused write, up to this time."""


CONFIGURED_GROUP: Final = "g"
GROUPS: Final = CONFIGURED_GROUP, "other", "other"
STEPS: Final = 100
LEADER_EPOCH: Final = 7
INSTANCE_ID: Final = 0
"""That of the first member."""
CHECK_INTERVAL_MS: Final = 400
RETENTION_MS: Final = 800
UNITS_MAX: Final = 1 << 20
"""The longest duration, before it is multiplied by the unit of time."""


class Awaited(NamedTuple):
    """A request, the offset from which on the log may confirm its response, and whether it must be served."""

    request: GroupRequest
    due_offset: int
    is_valid: bool


def names_no_consumer(request: protocol.OffsetCommitRequest) -> bool:
    """Whether a transaction commits offsets as before KIP-447, which no group fences."""
    return isinstance(request, protocol.TxnOffsetCommitRequest) and max(request.member_id, request.generation) < 0


def first_heartbeat(member_id: int, instance: int | None, topics: shapes.Subscription) -> GroupRequest:
    return protocol.ConsumerGroupHeartbeatRequest(member_id, instance, protocol.JOINS, owned=0, topics=topics)


def first_join(member_id: int, instance: int | None, topics: shapes.Subscription) -> GroupRequest:
    return protocol.JoinGroupRequest(NO_MEMBER, member_id, instance, NO_GENERATION, owned=0, topics=topics)


class GroupOffsetsDriver:
    """Drives one coordinator. Most steps are about the same group as the last one."""

    def __init__(self, harness: Harness) -> None:
        self.choices = harness.choices
        self.log_step = harness.log_step
        domains = harness.domains
        self.domains = domains
        self.bugs = bugs_of(harness.bug)
        self.group_id = self.choices.pick(GROUPS, "group")
        scale = harness.scale
        self.unit_ms = scale.time_unit_ms(RETENTION_MS)
        self.members_max = harness.draw(shapes.OFFSET_MEMBERS)
        timeout_ms = 1000 * self.members_max  # each of several members is heard of less often
        self.defaults = within_limits(
            Settings(),
            session_timeout_ms=domains.number(timeout_ms, "session timeout", high=UNITS_MAX) * self.unit_ms,
            max_poll_interval_ms=domains.number(timeout_ms, "rebalance timeout", high=UNITS_MAX) * self.unit_ms,
            group_initial_rebalance_delay_ms=0,
            assignment_interval_ms=0,
            offsets_retention_ms=domains.number(RETENTION_MS, "retention", high=UNITS_MAX) * self.unit_ms,
            offsets_retention_check_interval_ms=domains.number(
                CHECK_INTERVAL_MS, "interval of the expiry", high=UNITS_MAX
            )
            * self.unit_ms,
            switches=self.bugs.group,
        )
        self.settings = replace(self.defaults, is_removed_when_empty=self.choices.flag("it is removed when empty"))
        if self.choices.flag("the protocol of KIP-848"):
            self.settings = replace(self.settings, protocol=Protocol.CONSUMER, assignor="server-uniform")
        self.metadata = Metadata(broker_epochs=[0], next_partition=scale.first_partition())
        usual_partitions = harness.draw(shapes.READ_PARTITIONS)
        partitions = scale.count("partitions", domains.number(usual_partitions, "partitions", high=8), above=256)
        self.log = LeaderLog(scale.first_offset())
        self.awaited: dict[RequestId, Awaited] = {}
        self.numbers = count(scale.first("committed offset", INT64, approach=30))
        self.now = scale.first_ms(approach=2 * RETENTION_MS)
        self.leader_epoch = LEADER_EPOCH + scale.first("leader epoch", INT32)
        self.producer_ids = scale.producer_ids(2)
        self.crowd = [f"group-{number}" for number in range(scale.count("groups", 0, above=128))]
        """Further groups, each of which commits at the start."""
        self.spec = FollowedOffsets(self.log, self.metadata, self.defaults, self.now, self.unit_ms)
        self.group_spec = FollowedCoordinator()
        self.valid_requests = ValidRequests()
        self.create_topic("t", partitions)
        self.create_topic("unread")

    def create_topic(self, name: str, partitions: int = 1) -> None:
        first = self.metadata.state().next_partition
        for index in range(partitions):
            state = PartitionState(protocol.Topic(name), index, replicas=(0,), isr=frozenset({0}))
            self.spec.steps.create_partition(first + index, name, index)
            self.metadata.replay([PartitionRecord(first + index, state)])
        self.known = self.metadata.state()

    @property
    def group(self) -> Group | None:
        hosted = self.coordinator.groups.get(self.group_id)
        return None if hosted is None else hosted.group

    def group_state(self) -> GroupState | None:
        return None if self.group is None else self.group.state()

    def stage(self) -> OffsetsStage:
        return OffsetsStage(lambda: self.coordinator.groups, lambda: self.now)

    def run(self) -> None:
        if self.log.start_offset:  # compaction never leaves an empty log
            first_record = GroupRecord(Key(Kind.LEADER_EPOCH), 0)
            self.log.high_watermark = self.log.append(encode_batch("", (first_record,), self.now))
        self.load()
        self.commit_for_crowd()
        weights = {self.commit: 5, self.end_transaction: 3, self.fetch: 5, self.delete: 3, self.change_member: 5}
        weights |= {self.replicate: 7, self.wait: 7, self.change_isr: 1, self.recreate_topic: 1, self.fail_over: 2}
        weights |= {self.notify: 2}
        for _ in range(STEPS):
            if self.choices.happens("another group", once_in=15):
                self.group_id = self.choices.pick((*GROUPS, *self.crowd[:1], *self.crowd[-1:]), "group")
            self.choices.pick_by_weight(weights, "step")()
            self.check_responses()
            self.compare_memory()
        self.spec.check(is_last=True)

    def commit_for_crowd(self) -> None:
        for group_id in self.crowd:
            self.group_id = group_id
            offset = protocol.PartitionOffset(min(self.known.partitions), next(self.numbers))
            self.send(protocol.OffsetCommitRequest(NO_MEMBER, None, NO_GENERATION, (offset,)))

    def check_responses(self) -> None:
        self.receive(self.coordinator.take_responses())
        for request, _, _ in self.awaited.values():
            may_wait = isinstance(request, protocol.JoinGroupRequest) or self.told_offset < self.log.end_offset
            RESPONSES_LEAVE_AT_THEIR_COMMITS.require(may_wait, f"a {type(request).__name__} has no response")

    def receive(self, responses: list[tuple[RequestId, Response]]) -> None:
        for request_id, response in responses:
            self.spec.steps.send_response(request_id, response, self.log.leader_epoch)
        self.spec.check()
        for request_id, response in responses:
            RESPONSES_LEAVE_AT_THEIR_COMMITS.require(request_id in self.awaited, "a request gets a second response")
            request, due_offset, is_valid = self.awaited.pop(request_id)
            if is_valid:
                self.valid_requests.note(request, response.error)
            if not response.error or (isinstance(response, protocol.OffsetFetchResponse) and response.offsets):
                self.compare_with_log(request, response, self.stored.committed_since(due_offset))

    def compare_with_log(self, request: GroupRequest, response: Response, states: list[group_service.Groups]) -> None:
        """The spec has checked the acknowledgement of a plain commit."""
        problem = f"the log has not committed what this says: {response}"
        if isinstance(request, protocol.OffsetFetchRequest):
            assert isinstance(response, protocol.OffsetFetchResponse)
            rule = JUST_STABLE_OFFSETS_ARE_FETCHED if request.require_stable else FETCHED_OFFSETS_ARE_COMMITTED
            rule.require(any(group_service.is_answer_of(state, request, response) for state in states), problem)
        elif isinstance(request, protocol.TxnOffsetCommitRequest):
            is_staged = any(group_service.has_staged(state, request) for state in states)
            STAGING_RESPONSES_FOLLOW_COMMITS.require(is_staged, problem)
        elif not isinstance(request, protocol.OffsetCommitRequest):
            is_stored = any(group_service.confirms(state.of(request.group_id), request, response) for state in states)
            GROUP_RESPONSES_FOLLOW_COMMITS.require(is_stored, problem)

    def compare_memory(self) -> None:
        hosted = self.coordinator.groups.get(self.group_id)
        values = self.stored.values(self.group_id)
        if hosted is None:
            GROUPS_MATCH_THE_LOG.require(
                not values and self.group_id != CONFIGURED_GROUP, "the coordinator has forgotten the group"
            )
            return
        state = hosted.state()
        OFFSETS_MATCH_THE_LOG.require_equal("the offsets in memory", state.latest, self.stored.offsets(self.group_id))
        staged = set_of(self.stored.staged_since(self.group_id, self.log.end_offset))
        OFFSETS_MATCH_THE_LOG.require_equal(
            "the staged offsets", self.coordinator.staged_partitions(self.group_id), staged
        )
        is_consumer_group = isinstance(hosted.group, ConsumerGroup)
        kinds = {key.kind for key in values} - {Kind.OFFSET}
        has_one_protocol = all((kind in CONSUMER_GROUP_KINDS) == is_consumer_group for kind in kinds)
        GROUPS_MATCH_THE_LOG.require(has_one_protocol, "the log has records of the other protocol")
        GROUPS_MATCH_THE_LOG.require(
            group_service.is_in_log(hosted.group, values), "the group in memory is not that of the log"
        )
        if self.group_id == CONFIGURED_GROUP:
            GROUPS_MATCH_THE_LOG.require_equal("the settings of the group", hosted.settings, self.settings)
        OLD_OFFSETS_GO.require(
            state.expiry_check_ms <= self.now + longest_ms(self.settings.offsets_retention_check_interval_ms),
            "the next check for expiry is late",
        )
        SESSIONS_BEGIN_ANEW.require(
            self.coordinator.next_deadline() <= hosted.next_deadline(), "it sleeps through a timeout"
        )

    def send(self, request: GroupRequest, *, is_valid: bool = False) -> None:
        request = structs.replace(request, group_id=self.group_id)
        self.log_step(request)
        request_id = RequestId(client=0, correlation_id=next(self.numbers))
        is_fetch = isinstance(request, protocol.OffsetFetchRequest)
        can_serve = self.coordinator.state().is_active and (self.log.is_writable or is_fetch)
        must_serve = can_serve and (is_valid or self.is_valid(request))
        group = self.group
        end_before = self.log.end_offset
        self.spec.steps.receive_request(request_id, request)
        self.coordinator.handle(request_id, request, self.now)
        self.check_writes(end_before, group, request)
        self.spec.steps.finish_request()
        has_written = self.log.end_offset > end_before
        due_offset = self.log.end_offset if has_written else self.told_offset
        self.awaited[request_id] = Awaited(request, due_offset, must_serve)

    def is_valid(self, request: GroupRequest) -> bool:
        """Whether a request about offsets leaves no doubt that it must be served."""
        group = self.group
        if isinstance(request, protocol.OffsetCommitRequest):
            return names_no_consumer(request) or group_service.is_valid_commit(group, request)
        if isinstance(request, protocol.OffsetFetchRequest):
            staged = set_of(self.stored.staged_since(self.group_id, self.told_offset))
            return not (request.require_stable and request.partitions & staged) and group_service.may_fetch(
                group, request
            )
        if isinstance(request, protocol.DeleteGroupRequest):
            return group is not None and group.state().is_empty and bool(self.stored.values(self.group_id))
        return group_service.is_valid(group, request, self.metadata)

    def check_writes(self, end_before: int, group: Group | None, request: GroupRequest | None) -> None:
        """`group` is the one that the request or the timer has met. The coordinator may have replaced it since."""
        self.spec.note_appends(end_before)
        if group is not None and group is not self.group:
            CONSUMERS_STAY_OR_GO.require(not group.state().members, "a group with members is removed or replaced")
        for batch in self.log.read(end_before, len(self.log.batches)):
            group_id, records, *_ = decode_batch(batch.data)
            offsets = {
                key.item: value for key, value in records if key.kind is Kind.OFFSET and group_id == self.group_id
            }
            if isinstance(request, protocol.OffsetCommitRequest) and offsets:
                self.check_commit(group, request)
            for partition, value in offsets.items():
                if value is not None:
                    OFFSETS_STAY.require_equal("the time of a commit", value.committed_ms, self.now)
                elif group is not None and not self.metadata.is_deleted(partition):
                    self.check_tombstone(group, partition, request)

    def check_commit(self, group: Group | None, request: protocol.OffsetCommitRequest) -> None:
        if not isinstance(request, protocol.TxnOffsetCommitRequest):
            self.group_spec.accept_commit(group, request)
        elif not names_no_consumer(request):
            may_commit = request.generation < 0 if group is None else group_service.may_commit(group, request)
            STAGED_OFFSETS_ARE_FENCED.require(may_commit, "the offsets of a fenced member are staged")

    def check_tombstone(self, group: Group, partition: int, request: GroupRequest | None) -> None:
        is_unused = group_service.may_remove_offset(group, partition, request, self.metadata)
        OFFSETS_STAY.require(
            is_unused, f"the offset of partition {partition} is removed, although a member may need it"
        )
        if request is None:
            is_staged = partition in self.stored.staged_since(self.group_id, self.log.end_offset)
            OFFSETS_STAY.require(not is_staged, f"the offset of partition {partition} expires in an open transaction")

    # -- requests

    def choose_member(self) -> tuple[int, int]:
        """A member id and its generation or epoch. Either may be missing."""
        group = self.group_state()
        member_id = 0
        generation = 0
        if group is not None and group.members:
            member_id = self.choices.pick(sorted(group.members), "member")
            generation = group.members[member_id].epoch if isinstance(group, ConsumerGroupState) else group.generation
        elif not self.choices.happens("an unknown member", once_in=6):
            return NO_MEMBER, NO_GENERATION
        one_of = self.choices.one_of
        return one_of(member_id, member_id, NO_MEMBER), one_of(generation, generation, NO_GENERATION)

    def instance_of(self, member_id: int) -> int | None:
        group = self.group_state()
        member = None if group is None else group.members.get(member_id)
        return INSTANCE_ID if member is None else member.instance

    def choose_partitions(self) -> tuple[int, ...]:
        *read, unread = self.known.partitions
        usual = self.choices.one_of((read[-1],), (unread,), (*read, unread))
        return self.domains.subset(usual, (*read, unread), "partitions of a request") or usual

    def choose_offset(self) -> int:
        """Mostly a higher offset than before. An application may also rewind, down to 0."""
        offset = next(self.numbers)
        return self.domains.number(offset, "committed offset", low=0, high=offset)

    def commit(self) -> None:
        member_id, generation = self.choose_member()
        instance = self.instance_of(member_id)
        partitions = self.choose_partitions()
        offsets = tuple(
            protocol.PartitionOffset(partition, self.choose_offset(), self.leader_epoch) for partition in partitions
        )
        texts = tuple(self.choices.one_of("", "text") for _ in offsets)
        if self.choices.happens("a transaction", once_in=3):
            producer_id = self.choices.one_of(*self.producer_ids)
            producer_epoch = 0
            self.send(
                protocol.TxnOffsetCommitRequest(
                    member_id,
                    instance,
                    generation,
                    offsets,
                    transactional_id="app",
                    producer=(producer_id, producer_epoch),
                    metadata=texts,
                )
            )
        else:
            self.send(protocol.OffsetCommitRequest(member_id, instance, generation, offsets, metadata=texts))

    def fetch(self) -> None:
        partitions = set_of(self.choose_partitions())
        self.send(protocol.OffsetFetchRequest(*self.choose_member(), partitions, self.choices.flag("only stable ones")))

    def delete(self) -> None:
        partitions = set_of(self.choose_partitions())
        request = self.choices.one_of(protocol.DeleteGroupRequest(), protocol.OffsetDeleteRequest(partitions))
        self.send(request)

    def change_member(self) -> None:
        """A group without members takes either protocol, unless it is configured."""
        group = self.group_state()
        member_id = next(self.numbers)
        topics = shapes.FIRST_SUBSCRIPTION.draw(self.choices)
        if group is None or group.is_empty:
            is_new_protocol = self.choices.flag("a member of KIP-848")
            fits = self.group_id != CONFIGURED_GROUP or is_new_protocol == isinstance(group, ConsumerGroupState)
        elif self.choices.happens("a member of the other protocol", once_in=6) or not group.members:
            is_new_protocol = not isinstance(group, ConsumerGroupState)
            fits = False
        else:
            self.continue_member(group, self.choices.pick(sorted(group.members), "member"))
            return
        if is_new_protocol:
            self.send(first_heartbeat(member_id, INSTANCE_ID, topics), is_valid=fits)
        else:
            self.send(first_join(member_id, INSTANCE_ID, topics))
            self.check_time()
        if self.members_max > 1 and (joined := self.group_state()) is not None and joined.members:
            self.fill_group(joined)

    def fill_group(self, group: GroupState) -> None:
        """The missing members join. A classic group then completes its rebalance."""
        present = {member.instance for member in group.members.values()}
        first_request = first_heartbeat if isinstance(group, ConsumerGroupState) else first_join
        usual = group.members[min(group.members)].topics
        last = self.members_max - 1
        odd_instance = self.choices.pick((last, last, max(last - 1, 1)), "member with other topics")
        for instance in sorted(set(range(self.members_max)) - present):
            topics = shapes.FURTHER_SUBSCRIPTION.draw(self.choices) if instance == odd_instance else usual
            self.send(first_request(next(self.numbers), instance, topics))
        classic = self.group
        if not isinstance(classic, ClassicGroup):
            return
        group = classic.state()
        for number, member in group.members.items():
            if classic.state().phase is State.PREPARING_REBALANCE and member.join is None:
                join = first_join(number, member.instance, member.topics)
                self.send(structs.replace(join, member_id=number, generation=group.generation))
        group = classic.state()
        if group.phase is State.COMPLETING_REBALANCE and group.leader is not None:
            self.continue_member(group, group.leader)

    def continue_member(self, group: GroupState, member_id: int) -> None:
        instance = self.instance_of(member_id)
        if isinstance(group, ConsumerGroupState):
            leave = protocol.ConsumerGroupHeartbeatRequest(member_id, instance, protocol.LEAVES, owned=0)
            self.send(leave, is_valid=True)
        elif group.members[member_id].must_sync and member_id == group.leader:
            self.send(protocol.SyncGroupRequest(member_id, instance, group.generation, {member_id: 0b1}))
        else:
            self.send(protocol.LeaveGroupRequest(member_id), is_valid=True)

    # -- time

    def wait(self) -> None:
        end_ms = self.now + self.unit_ms * self.domains.pick((1, 200, 400, 400), "time in ms", high=UNITS_MAX)
        self.now = max(self.now, min(end_ms, self.coordinator.next_deadline()))
        self.check_time()

    def check_time(self) -> None:
        """Let the coordinator look at the time."""
        self.log_step(f"the time is {self.now} ms")
        hosted = self.coordinator.groups.get(self.group_id)
        group = self.group
        offsets = self.stored.offsets(self.group_id)
        had_records = bool(self.stored.values(self.group_id))
        before = None if hosted is None else hosted.state()
        is_expiry_due = before is not None and max(before.expiry_check_ms, before.retry_ms) <= self.now
        is_settled = before is not None and not offsets and not before.is_replicating
        end_before = self.log.end_offset
        self.coordinator.check_time(self.now)
        self.check_writes(end_before, group, request=None)
        if hosted is not None and is_expiry_due and self.log.is_writable:
            after = hosted.group.state()
            self.check_remaining(after, had_offsets=len(offsets))
            if had_records and not after.is_unknown:
                self.check_removal(after, is_settled=is_settled)
        wait_ms = self.coordinator.next_deadline() - self.now
        retry_ms = max((one.state().retry_ms for one in self.coordinator.groups.values()), default=0)
        retry_wait_ms = min(retry_ms - self.now, RETRY_WAIT_MS_MAX)
        wait_ms_max = longest_ms(max(retry_wait_ms, self.settings.offsets_retention_check_interval_ms))
        OLD_OFFSETS_GO.require(
            0 < wait_ms <= wait_ms_max, f"the coordinator looks at the time again after {wait_ms} ms"
        )

    def check_remaining(self, group: GroupState, *, had_offsets: int) -> None:
        """A pass that has removed some offsets may leave other old ones to the next pass."""
        staged = self.stored.staged_since(self.group_id, self.log.end_offset)
        remaining = self.stored.offsets(self.group_id)
        for partition, offset in remaining.items():
            problem = f"the offset of partition {partition} stays"
            if partition not in self.known.partitions:
                OFFSETS_GO_WITH_THEIR_TOPIC.require(holds=False, found=problem)
            elif partition not in staged and (retention := self.retention_of(group, partition, offset.committed_ms)):
                OLD_OFFSETS_GO.require(self.now < retention.latest_ms or len(remaining) < had_offsets, problem)
                note_convention("whether an old offset stays", self.now > retention.usual_ms, usual=False)

    def retention_of(self, group: GroupState, partition: int, committed_ms: int) -> Timeout | None:
        """An old offset expires in a group that has long been empty, or in a stable one that does not read it."""
        retention_ms = self.settings.offsets_retention_ms
        if group.is_empty:
            return Timeout.begin(max(group.empty_ms, committed_ms), retention_ms)
        is_stable = isinstance(group, ConsumerGroupState) or group.phase is State.STABLE
        topic = self.known.partitions[partition].topic.name
        is_read = any(topic in (member.topics or self.settings.topics) for member in group.members.values())
        return Timeout.begin(committed_ms, retention_ms) if is_stable and not is_read else None

    def check_removal(self, group: GroupState, *, is_settled: bool) -> None:
        """A group may go if it has neither members nor offsets. No clause says when it must."""
        is_removed = not self.stored.values(self.group_id)
        is_kept = self.group_id == CONFIGURED_GROUP and not self.settings.is_removed_when_empty
        has_staged = self.stored.staged_since(self.group_id, self.log.end_offset)
        is_unused = group.is_empty and not is_kept and not has_staged
        OFFSETS_STAY.require(is_unused or not is_removed, "a group that is in use is removed")
        is_long_empty = self.now - group.empty_ms >= self.settings.offsets_retention_check_interval_ms
        note_convention("whether the group is removed", is_removed, is_unused and is_settled and is_long_empty)

    def recreate_topic(self) -> None:
        self.log_step("a topic is deleted, and created again")
        for partition in self.known.topics["unread"]:
            self.spec.steps.delete_partition(partition)
        self.metadata.replay([RemoveTopic("unread", self.known.topics["unread"])])
        self.create_topic("unread")
        self.coordinator.check_offsets_soon()
        for check_ms in self.expiry_checks_ms():
            OFFSETS_GO_WITH_THEIR_TOPIC.require(
                check_ms <= self.now + GRACE_MS, f"the offsets stay until {check_ms} ms"
            )

    def expiry_checks_ms(self) -> list[int]:
        return [hosted.state().expiry_check_ms for hosted in self.coordinator.groups.values()]

    # -- the log

    def end_transaction(self) -> None:
        producer = Producer(self.choices.one_of(*self.producer_ids), epoch=0, base_sequence=NO_SEQUENCE)
        outcome = self.choices.one_of(ControlType.COMMIT, ControlType.ABORT)
        self.log_step(f"the log gets a marker for producer {producer.id}: {outcome.name}")
        record = Record(0, self.now, *encode_control(EndTransaction(outcome, coordinator_epoch=0)))
        marker = encode(Batch(0, [record], producer=producer, is_transactional=True, is_control=True))
        end_offset = self.log.append(marker, acks=1)
        self.coordinator.end_transaction(producer.id, end_offset, commits=outcome is ControlType.COMMIT)
        if self.choices.flag("the followers fetch the marker"):
            self.replicate()

    def replicate(self) -> None:
        self.log.high_watermark = self.log.choose_replicated_end(self.choices)
        self.log.is_writable = True
        self.log_step(f"the high watermark is {self.log.high_watermark}, and enough replicas are in sync")
        self.spec.note_commits()
        if not self.choices.happens("the coordinator hears of it later", once_in=2):
            self.notify()
        elif self.coordinator.state().is_active and self.choices.flag("a fetch comes first"):
            self.send(protocol.OffsetFetchRequest(NO_MEMBER, NO_GENERATION, set_of(self.known.partitions)))

    def notify(self) -> None:
        self.told_offset = self.log.high_watermark
        self.log_step(f"the coordinator hears that the high watermark is {self.told_offset}")
        was_active = self.coordinator.state().is_active
        before = self.expiry_checks_ms()
        self.coordinator.notice_high_watermark(self.now)
        if was_active:
            after = self.expiry_checks_ms()
            is_put_off = any(new > old for old, new in zip(before, after, strict=False))
            OLD_OFFSETS_GO.require(not is_put_off, "a commit of the log puts the next check for expiry off")

    def change_isr(self) -> None:
        self.log_step("too few replicas are in sync")
        self.log.is_writable = False

    def fail_over(self) -> None:
        self.log.truncate(self.log.choose_replicated_end(self.choices))
        self.log_step(f"another coordinator loads the log up to offset {self.log.end_offset}")
        self.awaited = {request_id: call._replace(is_valid=False) for request_id, call in self.awaited.items()}
        self.receive(self.coordinator.refuse_pending())
        RESPONSES_LEAVE_AT_THEIR_COMMITS.require(not self.awaited, "a coordinator ends without its last responses")
        self.log.leader_epoch += 1
        self.load()

    def load(self) -> None:
        """A coordinator must serve requests once it has read its log, and all of that is committed."""
        self.stored = GroupLog(self.log)
        self.told_offset = self.log.high_watermark
        """The last high watermark that the coordinator has heard of."""
        self.coordinator = Coordinator(
            epoch=self.log.leader_epoch,
            log=self.log,
            metadata=self.metadata,
            groups=[self.settings],
            observe=self.spec.steps.group,
        )
        bugs = self.bugs.transactions
        self.coordinator.configure(
            self.defaults, StagingSwitches(bugs.unstable_offset_fetched, bugs.generation_not_checked)
        )
        if self.log.batches:
            self.coordinator.load(len(self.log.batches) - 1, self.now)  # all batches but the last
            self.fetch_while_loading()
        self.coordinator.load(1, self.now)
        while self.told_offset < self.log.end_offset:
            self.fetch_while_loading()
            self.replicate()
        self.spec.steps.take_over(self.log.partition_id, self.log.leader_epoch, list(self.spec.steps.groups))
        RESPONSES_LEAVE_AT_THEIR_COMMITS.require(
            self.coordinator.state().is_active, "the coordinator is not active, although its log is committed"
        )
        for hosted in self.coordinator.groups.values():
            if hosted.group.state().members:
                self.check_first_session(hosted.group.next_deadline())

    def check_first_session(self, end_ms: int) -> None:
        session = Timeout.begin(self.now, self.defaults.session_timeout_ms)
        problem = f"the first session ends at {end_ms} ms, and not from {session.earliest_ms} to {session.latest_ms}"
        SESSIONS_BEGIN_ANEW.require(session.earliest_ms <= end_ms <= session.latest_ms, problem)
        note_convention("the end of the first session", end_ms, session.usual_ms)

    def fetch_while_loading(self) -> None:
        """An earlier coordinator may have acknowledged all of the log, so an answer must not be older than its end."""
        self.send(protocol.OffsetFetchRequest(NO_MEMBER, NO_GENERATION, 1 << min(self.known.partitions)))
        request_id = max(self.awaited)
        self.awaited[request_id] = self.awaited[request_id]._replace(due_offset=self.log.end_offset)
        self.receive(self.coordinator.take_responses())
