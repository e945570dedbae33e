"""The coordinator of the groups in one partition of `__consumer_offsets`, for as long as its broker leads it.

It reads the log first, and refuses all requests until all of that is committed. Otherwise, it would not know how much
of it the coordinator before it had acknowledged. Then it responds to requests. A response waits until the followers
have all that the coordinator had written before, since a new coordinator might not know it otherwise.

While the log accepts no writes, the coordinator refuses each request that would need one, and nothing has changed.
A small ISR is no reason for that: the write waits in the log, and takes effect even if its client has given up.

A group without members and offsets is removed by tombstones, unless an open transaction has offsets for it.

Source: CoordinatorRuntime.CoordinatorContext, CoordinatorLoaderImpl and GroupCoordinatorShard of Apache Kafka.
Left out: groups that change their protocol while they have members; the timeout of a write.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Mapping
from copy import deepcopy
from dataclasses import replace
from typing import Final

from msgspec import Struct

from logproof.model.coordinator_log import CoordinatorLog
from logproof.model.declarations.interface import interface
from logproof.model.events import NEVER
from logproof.model.group.assignors.by_sets import all_of, subscribed
from logproof.model.group.coordinator.classic_group import ClassicGroup
from logproof.model.group.coordinator.consumer_group import ConsumerGroup, ConsumerGroupObserver, ConsumerGroupState
from logproof.model.group.coordinator.generations import ClassicGroupObserver, ClassicGroupState, State
from logproof.model.group.coordinator.log import decode_batch, encode_batch
from logproof.model.group.coordinator.offsets import Names, Offsets, commit_records
from logproof.model.group.coordinator.outbox import Outbox
from logproof.model.group.coordinator.records import (
    CONSUMER_GROUP_KINDS,
    WHOLE_GROUP_KINDS,
    CommittedOffset,
    Key,
    Kind,
    Record,
)
from logproof.model.group.coordinator.staged_offsets import StagedOffsets, StagingSwitches
from logproof.model.group.settings import Protocol, Settings
from logproof.model.log.records.batch import Producer
from logproof.model.metadata import Metadata
from logproof.model.protocol import (
    GROUP_RESPONSES,
    NO_MEMBER,
    ConsumerGroupHeartbeatRequest,
    DeleteGroupRequest,
    DeleteGroupResponse,
    Error,
    GroupRequest,
    JoinGroupRequest,
    OffsetCommitRequest,
    OffsetCommitResponse,
    OffsetDeleteRequest,
    OffsetDeleteResponse,
    OffsetFetchRequest,
    OffsetFetchResponse,
    PartitionOffset,
    PartitionSet,
    RequestId,
    Response,
    TxnOffsetCommitRequest,
)

__all__ = ["Coordinator", "Group", "GroupState", "HostedGroup"]

RETRY_MS: Final = 500
"""How long a coordinator waits before it retries a write that the log has refused."""
IS_OF_CONSUMER_GROUP: Final[Mapping[type, bool]] = {ConsumerGroupHeartbeatRequest: True, JoinGroupRequest: False}
"""The requests that show the protocol of a group."""
TOMBSTONES: Final = tuple(Record(Key(kind), None) for kind in WHOLE_GROUP_KINDS)
"""The tombstones of a group without members, of either protocol."""

Group = ClassicGroup | ConsumerGroup
GroupState = ClassicGroupState | ConsumerGroupState


class GroupCoordinatorObserver(ConsumerGroupObserver, ClassicGroupObserver):
    """The observer of a group of either protocol, and of its part of the log."""

    def append(self, epoch: int, end_offset: int) -> None:
        """What the coordinator of an epoch has done last counts when its log is committed up to an offset."""

    def undo(self) -> None:
        """What the coordinator has done last has not happened, because its log has refused it."""

    def commit(self, leader_epoch: int, end_offset: int) -> None:
        """The next batch of the log is committed. A leader of this epoch has written it."""

    def accept_commit(self, request_id: RequestId) -> None:
        """The current coordinator has accepted a commit of offsets. It counts when it is in the log."""

    def refuse_commit(self, request_id: RequestId, error: Error) -> None:
        """The current coordinator has refused a commit of offsets."""

    def read_offsets(self, request_id: RequestId, response: OffsetFetchResponse, epoch: int) -> None:
        """The coordinator of an epoch has read the offsets for a response, which it may send later."""

    def check_offsets(self, metadata: Metadata) -> None:
        """The coordinator looks for offsets that are old, or whose partitions its metadata has as deleted."""

    def expire(self, before_ms: int, partitions: Collection[int]) -> None:
        """The coordinator has removed the offsets that were committed before a time."""

    def delete_offsets(self, partitions: Collection[int]) -> None:
        """An operator has deleted offsets, or old offsets of topics without subscribers have expired."""

    def remove_group(self) -> None:
        """The group is gone. If it is used again, its generations or epochs start over."""


class HostedGroupState(Struct, frozen=True):
    """What judges see of a group's offsets, and of the coordinator's timers for the group."""

    latest: Mapping[int, CommittedOffset]
    """All offsets that were appended."""
    committed: Mapping[int, PartitionOffset]
    """Those that the followers have, too."""
    is_replicating: bool
    retry_ms: int
    expiry_check_ms: int


@interface(parts="settings group outbox", queries="next_deadline", for_tools="offsets")
class HostedGroup:
    """A group with its offsets."""

    def __init__(self, settings: Settings, metadata: Metadata, observer: GroupCoordinatorObserver) -> None:
        self.settings = settings
        self.observer = observer
        self.outbox = Outbox()
        self.offsets = Offsets()
        self.topics = metadata.topics
        self.group: Group = (
            ConsumerGroup(settings, self.outbox, observer, metadata.topics)
            if settings.protocol is Protocol.CONSUMER
            else ClassicGroup(settings, self.outbox, observer)
        )
        self.retry_ms = 0
        """Before this, the coordinator does not try again what the log has refused."""
        self.expiry_check_ms = 0
        """When old offsets are removed next."""
        self.is_removed = False
        """Whether the outbox has its tombstones."""

    def state(self) -> HostedGroupState:
        offsets = self.offsets
        return HostedGroupState(
            offsets.latest.copy(), offsets.committed.copy(), offsets.is_replicating, self.retry_ms, self.expiry_check_ms
        )

    def replay(self, record: Record, end_offset: int) -> None:
        """Apply a record of the log, whose batch ends at an offset."""
        if record.key.kind is Kind.OFFSET:
            self.offsets.replay(record, end_offset)
            return
        if self.settings.switches.simple_group_stays and isinstance(self.group, ConsumerGroup):
            self.group.is_unloadable |= self.group.is_unknown and bool(self.offsets.latest)
        self.group.replay(record)

    def handle(self, request_id: RequestId, request: GroupRequest, staged: StagedOffsets, now: int) -> None:
        """Carry out a request that may write to the log."""
        if isinstance(request, OffsetCommitRequest):
            self.commit_offsets(request_id, request, now)
        elif isinstance(request, OffsetDeleteRequest):
            self.delete_offsets(request_id, request, staged.partitions(request.group_id))
        elif isinstance(request, DeleteGroupRequest):
            self.delete(request_id, staged.partitions(request.group_id))
        elif isinstance(request, ConsumerGroupHeartbeatRequest) == isinstance(self.group, ConsumerGroup):
            self.group.handle(request_id, request, now)
        else:
            self.outbox.responses.append(
                (request_id, GROUP_RESPONSES[type(request)](Error.INCONSISTENT_GROUP_PROTOCOL))
            )

    def commit_offsets(self, request_id: RequestId, request: OffsetCommitRequest, now: int) -> None:
        """Write offsets to the log, if the consumer may commit them."""
        error = self.group.commit_error(request, now)
        if self.settings.switches.unfenced_commit:
            error = None
        if error is None:
            self.outbox.records += commit_records(request, now)
            self.observer.accept_commit(request_id)
        else:
            self.observer.refuse_commit(request_id, error)
        self.outbox.responses.append((request_id, OffsetCommitResponse(error or Error.NONE)))

    def subscribed_partitions(self) -> PartitionSet:
        """The partitions of the topics to which a member has subscribed."""
        subscriptions = (
            self.settings.topics if member.topics is None else member.topics for member in self.group.members.values()
        )
        return all_of(subscribed(self.topics, (name for names in subscriptions for name in names)))

    def delete_offsets(self, request_id: RequestId, request: OffsetDeleteRequest, staged: PartitionSet) -> None:
        """Delete offsets, unless a member has subscribed to the topic of one."""
        is_subscribed = request.partitions & self.subscribed_partitions()
        error = Error.GROUP_SUBSCRIBED_TO_TOPIC if is_subscribed else Error.NONE
        if not error:
            named = self.offsets.with_namesakes(request.partitions)
            tombstones = self.offsets.tombstones(lambda partition: (named >> partition) & 1, staged)
            self.outbox.records += tombstones
            self.observer.delete_offsets([record.key.item for record in tombstones])
        self.outbox.responses.append((request_id, OffsetDeleteResponse(error)))

    def expire_offsets(self, before_ms: int, metadata: Metadata, staged: PartitionSet) -> None:
        """Remove the offsets of deleted partitions, and the old offsets that nobody needs.

        These are all if the group has been empty for as long, or else those of topics without subscribers (KIP-496).
        """
        self.observer.check_offsets(metadata)
        if not self.settings.switches.deleted_topic_keeps_offsets:
            self.outbox.records += self.offsets.tombstones(
                lambda partition: metadata.is_deleted(partition) and partition not in self.offsets.outlived
            )
        is_unused = self.group.is_empty and self.group.empty_ms < before_ms
        if is_unused or self.settings.switches.expiry_while_rebalancing:
            tombstones = self.offsets.expired(before_ms, staged)
            self.outbox.records += tombstones
            if tombstones:
                self.observer.expire(before_ms, [record.key.item for record in tombstones])
        elif self.knows_subscriptions():
            unsubscribed = all_of(self.topics) & ~self.subscribed_partitions()
            tombstones = self.offsets.expired(before_ms, kept=staged | ~unsubscribed)
            self.outbox.records += tombstones
            if tombstones:
                self.observer.delete_offsets([record.key.item for record in tombstones])

    def knows_subscriptions(self) -> bool:
        """Whether the group has members, and knows what they read.

        A classic group knows that only while it is stable, and only of consumers: the other members name no topics.
        """
        group = self.group
        if isinstance(group, ConsumerGroup):
            return not group.is_empty
        return group.phase is State.STABLE and all(member.topics != () for member in group.members.values())

    def delete(self, request_id: RequestId, staged: PartitionSet) -> None:
        """Delete the group with its offsets, unless it has members."""
        error = Error.NONE if self.group.is_empty else Error.NON_EMPTY_GROUP
        if self.group.is_unknown and not self.offsets.latest and not staged:
            error = Error.GROUP_ID_NOT_FOUND
        if not error:
            tombstones = self.offsets.tombstones(lambda _: True, staged)
            self.outbox.records += tombstones
            self.observer.delete_offsets([record.key.item for record in tombstones])
            self.remove()
        self.outbox.responses.append((request_id, DeleteGroupResponse(error)))

    def is_unused(self, now: int) -> bool:
        """Whether the group has no offsets, nobody is about to join, and it was empty at the last check already."""
        group = self.group
        interval_ms = self.settings.offsets_retention_check_interval_ms
        expects_member = isinstance(group, ClassicGroup) and group.expected
        has_been_empty = group.is_unknown or (group.is_empty and group.empty_ms + interval_ms <= now)
        return has_been_empty and not expects_member and not self.offsets.latest

    def remove(self) -> None:
        """Write the tombstones of the group, if the log has anything of it."""
        self.is_removed = True
        if not self.group.is_unknown:
            self.outbox.records += TOMBSTONES

    def next_deadline(self) -> int:
        """When there is something to do next."""
        return max(min(self.group.next_deadline(), self.expiry_check_ms), self.retry_ms)

    def undo(self, before: Group) -> None:
        """Let the group be what it was before its last change."""
        vars(self.group).update(vars(before))
        self.outbox.records.clear()
        self.outbox.responses.clear()
        self.outbox.continuation = None
        self.is_removed = False
        self.observer.undo()


class WaitingResponse(Struct, frozen=True):
    """A response that is sent when the log is committed up to an offset."""

    end_offset: int
    request_id: RequestId
    response: Response


class WaitingFetch(Struct, frozen=True):
    """An OffsetFetch that is answered when the log is committed up to its mark."""

    end_offset: int
    request_id: RequestId
    request: OffsetFetchRequest


class WaitingContinuation(Struct, frozen=True):
    """What a group does when the log is committed up to an offset. See `Outbox.continuation`."""

    end_offset: int
    hosted: HostedGroup
    continuation: Callable[[int], None]


class CoordinatorState(Struct, frozen=True):
    """What judges see of a coordinator, besides its groups."""

    is_loaded: bool
    is_active: bool
    high_watermark: int


@interface(
    parts="epoch log groups configured",
    queries="next_deadline staged_partitions",
    operations="configure load handle end_transaction notice_high_watermark commit check_time "
    "check_offsets_soon take_responses refuse_pending",
    for_tools="is_active",
)
class Coordinator:
    """The state of some groups, for one leader epoch of their log."""

    def __init__(
        self,
        epoch: int,
        log: CoordinatorLog,
        metadata: Metadata,
        groups: Iterable[Settings],
        observe: Callable[[str], GroupCoordinatorObserver],
    ) -> None:
        """Begin to read the log. Groups that are not configured have the default settings."""
        self.epoch = epoch
        self.log = log
        self.metadata = metadata
        self.observe = observe
        self.groups = {group.group_id: HostedGroup(group, metadata, observe(group.group_id)) for group in groups}
        self.configured = frozenset(self.groups)
        self.defaults = Settings()
        self.staged = StagedOffsets()
        self.switches = StagingSwitches()
        self.names: Names | None = None
        """With `topic_id_ignored`, offsets go by these. A deletion then reaches only a coordinator that has loaded."""
        self.position = 0
        """The offset up to which the log was read."""
        self.end_offset = log.end_offset
        """The end of what the coordinator must read, and then of what it has written. Only it writes to the log now."""
        self.high_watermark = 0
        """The offset up to which the coordinator knows the log as committed."""
        self.is_active = False
        self.has_missed_high_watermark = False
        """With `high_watermark_missed`: whether it has not heard of the high watermark since it has loaded."""
        self.waiting = deque[WaitingResponse | WaitingFetch | WaitingContinuation]()
        """What waits for the commit, oldest first."""
        self.pending: dict[RequestId, type[Response]] = {}
        """The requests that have no response yet, each with the type of its response."""
        self.ready: list[tuple[RequestId, Response]] = []
        """The responses that the caller has yet to take."""

    def state(self) -> CoordinatorState:
        return CoordinatorState(self.is_loaded, self.is_active, self.high_watermark)

    def staged_partitions(self, group_id: str) -> PartitionSet:
        """The partitions for which open transactions have offsets of a group."""
        return self.staged.partitions(group_id)

    def configure(self, defaults: Settings, switches: StagingSwitches) -> None:
        """Set the settings of the groups that are not configured, and the injected bugs of transactions."""
        self.defaults = defaults
        self.switches = switches

    def group_of(self, group_id: str, *, is_consumer_group: bool | None) -> HostedGroup:
        """A group, which is created if it is new.

        `is_consumer_group` is the protocol that a request or a record shows, or None if it shows none. A group changes
        to that protocol, unless it is configured or has members.
        """
        old = self.groups.get(group_id)
        if old is not None:
            was_consumer_group = isinstance(old.group, ConsumerGroup)
            is_other_protocol = is_consumer_group is not None and is_consumer_group != was_consumer_group
            if not (is_other_protocol and old.group.is_empty) or group_id in self.configured:
                return old
        settings = replace(self.defaults, group_id=group_id)
        if is_consumer_group:
            settings = replace(settings, protocol=Protocol.CONSUMER, assignor="server-uniform")
        new = HostedGroup(settings, self.metadata, self.observe(group_id))
        self.groups[group_id] = new
        if old is not None:
            new.offsets = old.offsets
        return new

    # -- loading

    def load(self, count: int, now: int) -> None:
        """Read this many more batches of the log."""
        for batch in self.log.read(self.position, count):
            group_id, records, producer_id, commits = decode_batch(batch.data)
            self.position = batch.header.next_offset
            if producer_id is not None and commits is not None:
                self.end_transaction(producer_id, self.position, commits=commits)
            elif producer_id is not None:
                self.staged.stage(producer_id, group_id, records, self.position)
            else:
                for record in records:
                    self.replay(group_id, record)
        if self.names is not None and self.is_loaded:
            for hosted in self.groups.values():
                hosted.offsets.miss_deletions(self.metadata.is_deleted, self.names)
        self.commit(now)

    def replay(self, group_id: str, record: Record) -> None:
        """Apply a record that is no part of a transaction. The tombstones of a group are those of both protocols."""
        kind = record.key.kind
        if kind is Kind.LEADER_EPOCH:
            return
        is_consumer_group = None if kind is Kind.OFFSET else kind in CONSUMER_GROUP_KINDS
        if record.value is None and kind in WHOLE_GROUP_KINDS:
            hosted = self.groups.get(group_id)
            if hosted is None or isinstance(hosted.group, ConsumerGroup) != is_consumer_group:
                return
        self.group_of(group_id, is_consumer_group=is_consumer_group).replay(record, self.position)

    @property
    def is_loaded(self) -> bool:
        """Whether the coordinator has read the whole log."""
        return self.position >= self.end_offset

    def activate(self, now: int) -> None:
        """Begin to respond to requests."""
        self.is_active = True
        for hosted in self.groups.values():
            hosted.expiry_check_ms = now + hosted.settings.offsets_retention_check_interval_ms
            hosted.group.start(now)
            if isinstance(hosted.group, ClassicGroup):
                hosted.observer.fail_over(hosted.group)
            else:
                hosted.observer.load_group(hosted.group)
            hosted.observer.append(self.epoch, self.end_offset)

    # -- requests

    def handle(self, request_id: RequestId, request: GroupRequest, now: int) -> None:
        """Carry out a request, or refuse it.

        Offsets are reported once all are known that any coordinator has accepted.
        """
        response_type = GROUP_RESPONSES[type(request)]
        self.pending[request_id] = response_type
        hosted = self.groups.get(request.group_id)
        reports_early = hosted and hosted.settings.switches.offsets_of_lagging_high_watermark and self.is_loaded
        if not (self.is_active or (reports_early and isinstance(request, OffsetFetchRequest))):
            self.ready.append((request_id, response_type(Error.COORDINATOR_LOAD_IN_PROGRESS)))
            return
        old = hosted
        hosted = self.group_of(request.group_id, is_consumer_group=IS_OF_CONSUMER_GROUP.get(type(request)))
        if old is not None and old is not hosted and not old.group.is_unknown:  # it changes its protocol
            hosted.outbox.records += TOMBSTONES
        if isinstance(request, OffsetFetchRequest):
            self.handle_offset_fetch(hosted, request_id, request, now)
            return
        if isinstance(request, TxnOffsetCommitRequest):
            self.stage_offsets(hosted, request_id, request, now)
            return
        before = self.copy_group(hosted)
        hosted.handle(request_id, request, self.staged, now)
        is_commit = self.names is not None and isinstance(request, OffsetCommitRequest)
        if is_commit and any(self.metadata.is_deleted(record.key.item) for record in hosted.outbox.records):
            hosted.expiry_check_ms = 0  # Kafka refuses such a commit, so it must not outlive its topic
        if not self.flush(hosted, now, before):
            self.groups[request.group_id] = old or hosted
            self.ready.append((request_id, response_type(Error.COORDINATOR_NOT_AVAILABLE)))

    def handle_offset_fetch(
        self, hosted: HostedGroup, request_id: RequestId, request: OffsetFetchRequest, now: int
    ) -> None:
        """Answer at once, or when a mark in the log has shown that no other coordinator has taken over."""
        if self.has_missed_high_watermark and request.require_stable:
            self.waiting.append(WaitingFetch(self.end_offset, request_id, request))
        elif not hosted.settings.offset_fetch_waits_for_mark:
            self.answer_offset_fetch(request_id, request)
        elif self.log.is_writable:
            mark = Record(Key(Kind.LEADER_EPOCH), self.epoch)
            self.end_offset = self.log.append(encode_batch("", (mark,), now))
            self.waiting.append(WaitingFetch(self.end_offset, request_id, request))
        else:
            self.ready.append((request_id, OffsetFetchResponse(Error.COORDINATOR_NOT_AVAILABLE)))

    def answer_offset_fetch(self, request_id: RequestId, request: OffsetFetchRequest) -> None:
        hosted = self.group_of(request.group_id, is_consumer_group=None)
        response = self.fetch_offsets(hosted, request)
        hosted.observer.read_offsets(request_id, response, self.epoch)
        self.ready.append((request_id, response))

    def fetch_offsets(self, hosted: HostedGroup, request: OffsetFetchRequest) -> OffsetFetchResponse:
        """The committed offsets. Whoever requires stable ones gets none that a transaction may still change."""
        if refusal := hosted.group.fetch_error(request):
            return OffsetFetchResponse(refusal)
        unstable = request.partitions & self.staged.unstable_partitions(request.group_id, self.high_watermark)
        by_name = request.member_id == NO_MEMBER or isinstance(hosted.group, ClassicGroup)
        if not unstable or not request.require_stable or self.switches.unstable_offset_fetched:
            return hosted.offsets.fetch(request.partitions, by_name=by_name)
        stable = hosted.offsets.fetch(request.partitions & ~unstable, by_name=by_name)
        return OffsetFetchResponse(Error.UNSTABLE_OFFSET_COMMIT, stable.offsets, stable.metadata)

    def stage_offsets(
        self, hosted: HostedGroup, request_id: RequestId, request: TxnOffsetCommitRequest, now: int
    ) -> None:
        """Write the offsets of a transaction, if the consumer may commit them (KIP-447)."""
        is_anonymous = request.member_id == NO_MEMBER and request.generation < 0  # as before KIP-447
        skips_check = is_anonymous or self.switches.generation_not_checked
        error = None if skips_check else hosted.group.commit_error(request, now)
        if error is not None or not self.log.is_writable:
            self.ready.append((request_id, OffsetCommitResponse(error or Error.COORDINATOR_NOT_AVAILABLE)))
            return
        records = tuple(commit_records(request, now))
        producer = Producer(*request.producer, base_sequence=0)
        self.end_offset = self.log.append(encode_batch(request.group_id, records, now, producer))
        self.staged.stage(producer.id, request.group_id, records, self.end_offset)
        hosted.outbox.responses.append((request_id, OffsetCommitResponse(Error.NONE)))
        self.flush(hosted, now)

    def end_transaction(self, producer_id: int, end_offset: int, *, commits: bool) -> None:
        """Apply a marker of the log to the offsets that its transaction has staged."""
        for staged in self.staged.end(producer_id, end_offset):
            if commits:
                offsets = self.group_of(staged.group_id, is_consumer_group=None).offsets
                offsets.replay(staged.record, staged.end_offset, marker_end_offset=end_offset)

    def take_responses(self) -> list[tuple[RequestId, Response]]:
        """The responses that are ready. The caller sends them."""
        ready = self.ready
        self.ready = []
        for request_id, _ in ready:
            self.pending.pop(request_id, None)
        return ready

    def refuse_pending(self) -> list[tuple[RequestId, Response]]:
        """The responses to the requests that still wait when the coordinator ends."""
        self.ready += (
            (request_id, response_type(Error.NOT_COORDINATOR)) for request_id, response_type in self.pending.items()
        )
        return self.take_responses()

    # -- time

    def check_time(self, now: int) -> None:
        """Do what is due. If the log refuses that, try again later."""
        for hosted in tuple(self.groups.values()):
            if hosted.next_deadline() > now:
                continue
            before = self.copy_group(hosted)
            is_expiry_due = now >= hosted.expiry_check_ms
            hosted.group.check_time(now)
            if is_expiry_due:
                staged = self.staged.partitions(hosted.settings.group_id)
                hosted.expire_offsets(now - hosted.settings.offsets_retention_ms, self.metadata, staged)
                if not staged and self.may_remove(hosted) and hosted.is_unused(now):
                    hosted.remove()
            if not self.flush(hosted, now, before):
                hosted.retry_ms = now + RETRY_MS
            elif is_expiry_due:
                hosted.expiry_check_ms = now + hosted.settings.offsets_retention_check_interval_ms

    def may_remove(self, hosted: HostedGroup) -> bool:
        """Whether the settings let a group go, and all that it has written counts."""
        is_kept = hosted.settings.group_id in self.configured and not hosted.settings.is_removed_when_empty
        return not is_kept and not hosted.offsets.is_replicating

    def drop(self, hosted: HostedGroup, now: int) -> None:
        """Forget a group that was removed. One that is configured or whose offsets are still reported starts over."""
        group_id = hosted.settings.group_id
        del self.groups[group_id]
        if group_id in self.configured or hosted.offsets.is_replicating:
            new = HostedGroup(hosted.settings, self.metadata, hosted.observer)
            self.groups[group_id] = new
            new.offsets = hosted.offsets
            new.expiry_check_ms = now + hosted.settings.offsets_retention_check_interval_ms
        if not hosted.group.is_unknown:
            hosted.observer.remove_group()

    def check_offsets_soon(self) -> None:
        """Look for offsets to remove as soon as possible, since partitions were deleted."""
        for hosted in self.groups.values():
            hosted.expiry_check_ms = 0

    def next_deadline(self) -> int:
        """When `check_time` has something to do next, while the coordinator is active."""
        return min((hosted.next_deadline() for hosted in self.groups.values()), default=NEVER)

    # -- the log

    def copy_group(self, hosted: HostedGroup) -> Group | None:
        """A group as it is before a change, if the log might refuse that."""
        if self.log.is_writable:
            return None
        shared = (hosted.settings, hosted.outbox, hosted.observer, self.metadata.topics)
        # What is in deepcopy's memo counts as copied already, so the copy refers to the same objects.
        return deepcopy(hosted.group, {id(part): part for part in shared})

    def flush(self, hosted: HostedGroup, now: int, before: Group | None = None) -> bool:
        """Append what a group has written, and send its responses once all before them is committed.

        `before` is what `copy_group` has returned, so it is set only if the log accepts no writes. A group that has
        written something then returns to that state, and the result is False.
        """
        outbox = hosted.outbox
        if outbox.records:
            if before is not None:
                hosted.undo(before)
                return False
            self.end_offset = self.log.append(encode_batch(hosted.settings.group_id, tuple(outbox.records), now))
            for record in outbox.records:
                if record.key.kind is Kind.OFFSET:
                    hosted.offsets.replay(record, self.end_offset)
            outbox.records.clear()
        hosted.observer.append(self.epoch, self.end_offset)
        if self.end_offset <= self.high_watermark or hosted.settings.switches.answered_before_commit:
            self.ready += outbox.responses
        else:
            for request_id, response in outbox.responses:
                self.waiting.append(WaitingResponse(self.end_offset, request_id, response))
        outbox.responses.clear()
        if outbox.continuation is not None:
            self.waiting.append(WaitingContinuation(self.end_offset, hosted, outbox.continuation))
            outbox.continuation = None
        if hosted.is_removed:
            hosted.is_removed = False
            self.drop(hosted, now)
        return True

    def notice_high_watermark(self, now: int) -> None:
        """Hear that the high watermark has moved. The last batch that a coordinator loads is its own."""
        has_bug = any(hosted.settings.switches.high_watermark_missed for hosted in self.groups.values())
        is_loaded_ahead = not self.is_active and self.is_loaded and self.high_watermark < self.end_offset - 1
        self.has_missed_high_watermark = has_bug and is_loaded_ahead
        if not self.has_missed_high_watermark:
            self.commit(now)
        elif self.end_offset <= self.log.high_watermark:
            self.activate(now)

    def commit(self, now: int) -> None:
        """Follow the high watermark: activate a coordinator that has loaded, and release what has waited."""
        high_watermark = self.log.high_watermark
        self.high_watermark = high_watermark
        for hosted in self.groups.values():
            hosted.offsets.commit(high_watermark)
        is_ready = not self.is_active and self.is_loaded and self.end_offset <= high_watermark
        if is_ready and not any(hosted.group.is_unloadable for hosted in self.groups.values()):
            self.activate(now)
        while self.waiting and self.waiting[0].end_offset <= high_watermark:
            released = self.waiting.popleft()
            if isinstance(released, WaitingContinuation):
                released.continuation(now)
                self.flush(released.hosted, now)
            elif isinstance(released, WaitingFetch):
                self.answer_offset_fetch(released.request_id, released.request)
            else:
                self.ready.append((released.request_id, released.response))
