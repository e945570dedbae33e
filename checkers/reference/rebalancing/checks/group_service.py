"""Rules for group coordinators: responses report what is committed, memory is what the log says, and offsets stay.

A response may leave when its log is committed up to where it ended after the request. What the response says must be
true of the log at some committed offset from there on.

Source: GRP-4 and OFF-1 to OFF-5 of `specs.catalogue.guarantees`; KIP-211, KIP-447, KIP-848, KIP-1251.
"""

from collections.abc import Iterable, Mapping
from itertools import repeat
from typing import Any, Final, NamedTuple

from logproof.checkers.reference import reasons
from logproof.checkers.reference.offsets.rules import FETCHED_OFFSETS_ARE_COMMITTED, OFFSETS_MATCH_THE_LOG, OFFSETS_STAY
from logproof.checkers.reference.rebalancing.rules import (
    GROUP_REFUSALS_HAVE_CAUSES,
    GROUP_RESPONSES_FOLLOW_COMMITS,
    GROUPS_MATCH_THE_LOG,
    MEMBERS_HAVE_THEIR_TIMEOUTS,
    OUTDATED_MEMBERS_ARE_TOLD,
)
from logproof.checkers.reference.replication.checks.service_logs import Call, Fold, Logs, ReplicaLog, Report
from logproof.checkers.reference.transactions.rules import STAGED_OFFSETS_ARE_FENCED, STAGING_RESPONSES_FOLLOW_COMMITS
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.model import protocol
from logproof.model.cluster.partition import Partition
from logproof.model.group.coordinator.consumer_group import ConsumerGroupState, ConsumerMemberState
from logproof.model.group.coordinator.coordinator import Coordinator, Group, GroupState, HostedGroup
from logproof.model.group.coordinator.generations import ClassicGroupState, State
from logproof.model.group.coordinator.log import decode_batch
from logproof.model.group.coordinator.records import CommittedOffset, Key, Kind
from logproof.model.group.partitions import partitions_of
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.metadata import Metadata
from logproof.model.protocol import JOINS, LEAVES_FOR_A_WHILE, NO_OFFSET, Error, GroupRequest, Response
from logproof.specs.rebalancing.classic_group_offsets.with_offsets import accepts_classic_commit
lazy from logproof.checkers.reference.rebalancing.mapping.consumer_step import member_may_commit

OFFSET_RESPONSES_FOLLOW_COMMITS = rule_of(
    "OFF-1.kept",
    "confirmed offsets are committed in the log",
    "service",
    name="responses_follow_commits",
    reason=reasons.HARM,
)
name_rules(globals())


Values = Mapping[Key, Any]
"""The last value of each key of a group."""
NO_COMMIT: Final = CommittedOffset(NO_OFFSET, committed_ms=0)
COORDINATOR_ERRORS: Final = frozenset(
    {Error.NOT_COORDINATOR, Error.COORDINATOR_LOAD_IN_PROGRESS, Error.COORDINATOR_NOT_AVAILABLE}
)
"""The errors that say nothing about a group."""


class StagedOffset(NamedTuple):
    """An offset of an open transaction."""

    producer_id: int
    group_id: str
    key: Key
    value: Any


class Groups(NamedTuple):
    """What a partition of `__consumer_offsets` says."""

    values: Mapping[str, Values] = {}
    staged: tuple[StagedOffset, ...] = ()
    """The offsets of open transactions. A later record replaces them."""

    def after(self, batch: EncodedBatch) -> Groups:
        """What the partition says after another batch."""
        decoded = decode_batch(batch.data)
        written = [(decoded.group_id, key, value) for key, value in decoded.records]
        if decoded.producer_id is None:  # records outside of transactions
            replaced = [(group_id, key) for group_id, key, _ in written]
            staged = tuple(offset for offset in self.staged if (offset.group_id, offset.key) not in replaced)
            return Groups(self.values_with(written), staged)
        if decoded.commits is None:  # a transaction stages offsets
            new_offsets = [StagedOffset(decoded.producer_id, *record) for record in written]
            return Groups(self.values, (*self.staged, *new_offsets))
        return self.after_marker(decoded.producer_id, commits=decoded.commits)

    def after_marker(self, producer_id: int, *, commits: bool) -> Groups:
        """What the partition says after a transaction has ended."""
        committed_at = {
            (offset.group_id, offset.key): position
            for position, offset in enumerate(self.staged)
            if offset.producer_id == producer_id and commits
        }
        committed = (self.staged[position] for position in committed_at.values())
        written = [(offset.group_id, offset.key, offset.value) for offset in committed]
        # A commit also replaces what other transactions have staged earlier for the same key.
        staged = tuple(
            offset
            for position, offset in enumerate(self.staged)
            if offset.producer_id != producer_id and position > committed_at.get((offset.group_id, offset.key), -1)
        )
        return Groups(self.values_with(written), staged)

    def values_with(self, written: Iterable[tuple[str, Key, Any]]) -> Mapping[str, Values]:
        """The values after some records, each of which has a group, a key and a value. None removes the key."""
        values = dict(self.values)
        for group_id, key, value in written:
            group_values = {**values.get(group_id, {}), key: value}
            if value is None:
                del group_values[key]
            values[group_id] = group_values
        return values

    def of(self, group_id: str) -> Values:
        """The values of a group."""
        return self.values.get(group_id, {})


def of_kind(values: Values, kind: Kind) -> dict[int, Any]:
    """The values of one kind, by their members or partitions."""
    return {key.item: value for key, value in values.items() if key.kind is kind}


def offsets_in(values: Values, partitions: Iterable[int]) -> list[tuple[int, int, int, str]]:
    """The offsets of some partitions, with their leader epochs and their metadata."""
    commits = ((partition, values.get(Key(Kind.OFFSET, partition), NO_COMMIT)) for partition in partitions)
    return [(partition, offset.offset, offset.leader_epoch, offset.metadata) for partition, offset in commits]


def offsets_of(message: protocol.OffsetCommitRequest | protocol.OffsetFetchResponse) -> list[tuple[int, int, int, str]]:
    """The offsets in a request or a response, with their leader epochs and their metadata."""
    return [(*offset, text) for offset, text in zip(message.offsets, message.metadata or repeat(""), strict=False)]


def describe_offsets(in_memory: Mapping[int, CommittedOffset], in_log: Mapping[int, CommittedOffset]) -> str:
    """The first partition in which two sets of offsets differ."""
    partition = min(number for number in {*in_memory, *in_log} if in_memory.get(number) != in_log.get(number))
    remembered = in_memory.get(partition, "no offset")
    stored = in_log.get(partition, "no offset")
    return f"has for partition {partition} {remembered} in memory, and {stored} in its log"


def is_in_log(group: Group, values: Values) -> bool:
    """Whether a group in memory is what its log says."""
    state = group.state()
    if isinstance(state, ConsumerGroupState):
        return is_consumer_group_in_log(state, values)
    return is_classic_group_in_log(state, values)


def is_consumer_group_in_log(group: ConsumerGroupState, values: Values) -> bool:
    """Whether the epochs, the target, the members and their assignments of a group of KIP-848 are as in its log."""
    stored_epochs = values.get(Key(Kind.GROUP_EPOCH), 0), *values.get(Key(Kind.TARGET_EPOCH), (0, 0))
    stored_members = {
        number: (member.instance, member.topics, member.rebalance_timeout_ms)
        for number, member in of_kind(values, Kind.MEMBER).items()
    }
    members = {
        number: (member.instance, member.topics, member.rebalance_timeout_ms)
        for number, member in group.members.items()
    }
    assignments = {
        number: (
            member.epoch,
            member.previous_epoch,
            member.assigned,
            member.pending_revocation,
            tuple(member.since.items()),
        )
        for number, member in group.members.items()
    }
    return (
        (group.epoch, group.target_epoch, group.assigned_ms) == stored_epochs
        and group.target == of_kind(values, Kind.TARGET)
        and members == stored_members
        and assignments == {number: tuple(current) for number, current in of_kind(values, Kind.CURRENT).items()}
    )


def is_classic_group_in_log(group: ClassicGroupState, values: Values) -> bool:
    """Whether a classic group is as in its log. It is written only between its rebalances."""
    stored = values.get(Key(Kind.CLASSIC_GROUP))
    if group.last_generation < values.get(Key(Kind.GENERATION), 0):
        return False
    if group.phase not in (State.STABLE, State.EMPTY):
        return True
    if stored is None:
        return group.phase is State.EMPTY and not group.generation
    if (group.generation, group.leader) != (stored.generation, stored.leader):
        return False
    if group.phase is State.EMPTY and group.empty_ms != stored.empty_ms:
        return False
    members = {number: (member.instance, member.assignment, member.topics) for number, member in group.members.items()}
    stored_members = {member.member: (member.instance, member.assignment, member.topics) for member in stored.members}
    return members == stored_members


def has_timeouts(group: Group, values: Values) -> bool:
    """Whether classic members have the timeouts of a record that was just written or read. A JoinGroup changes them."""
    stored = values.get(Key(Kind.CLASSIC_GROUP))
    if stored is None or isinstance(state := group.state(), ConsumerGroupState):
        return True
    return all(
        member.timeouts_ms == state.members[member.member].timeouts_ms
        for member in stored.members
        if member.member in state.members
    )


def is_in_generation(group: ClassicGroupState, member_id: int, instance: int | None, generation: int) -> bool:
    """Whether a consumer is a member of the current generation, and no other one has its instance id."""
    rivals = (
        number for number, member in group.members.items() if instance is not None and member.instance == instance
    )
    return (
        member_id in group.members and generation == group.generation and all(number == member_id for number in rivals)
    )


def may_commit(group: Group, request: protocol.OffsetCommitRequest) -> bool:
    """Whether a consumer may commit: in its generation or epoch, or for what it has had since an older epoch."""
    state = group.state()
    if request.generation < 0 and state.is_empty:
        return True
    if isinstance(state, ConsumerGroupState):
        member = state.members.get(request.member_id)
        return member is not None and member.instance == request.instance_id and member_may_commit(member, request)
    is_member = is_in_generation(state, request.member_id, request.instance_id, request.generation)
    is_transactional = isinstance(request, protocol.TxnOffsetCommitRequest)
    is_assigning = state.phase is State.COMPLETING_REBALANCE and not is_transactional
    return accepts_classic_commit(is_member, request.generation, state.generation, is_assigning)


def is_valid_commit(group: Group | None, request: protocol.OffsetCommitRequest) -> bool:
    """Whether a group must serve a commit. It may refuse one without offsets, or for a partition of another member."""
    if group is None or not request.offsets:
        return bool(request.offsets) and request.generation < 0
    member = group.state().members.get(request.member_id)
    if member is None:
        return request.member_id < 0 and may_commit(group, request)
    if isinstance(member, ConsumerMemberState):
        held = member.assigned | member.pending_revocation if request.generation > JOINS else 0
    else:
        held = member.assignment
    return may_commit(group, request) and all((held >> offset.partition) & 1 for offset in request.offsets)


def may_fetch(group: Group | None, request: protocol.OffsetFetchRequest) -> bool:
    """Whether somebody must get committed offsets. A member of KIP-848 may be refused unless it is at its epoch."""
    state = None if group is None else group.state()
    names_consumer = max(request.member_id, request.generation) >= 0
    if not isinstance(state, ConsumerGroupState) or not names_consumer:
        return True
    return request.member_id in state.members and state.members[request.member_id].epoch == request.generation


def settled_members(group: GroupState | None) -> frozenset[tuple[int, int]]:
    """The members of a classic group that don't wait for the next generation, each after the present one."""
    if not isinstance(group, ClassicGroupState):
        return frozenset()
    return frozenset((group.generation, number) for number, member in group.members.items() if member.join is None)


def is_subscribed(group: GroupState, partitions: int, metadata: Metadata) -> bool:
    """Whether a member has subscribed to the topic of one of some partitions."""
    names = {
        name
        for member in group.members.values()
        for name in (group.settings.topics if member.topics is None else member.topics)
    }
    return any(
        (partitions >> number) & 1 and state.topic.name in names
        for number, state in metadata.state().partitions.items()
    )


def is_outdated_heartbeat(group: GroupState | None, request: GroupRequest) -> bool:
    """Whether a classic consumer must hear that it has to join again. The spec has no such heartbeats."""
    if not isinstance(request, protocol.HeartbeatRequest) or not isinstance(group, ClassicGroupState):
        return False
    is_member = is_in_generation(group, request.member_id, request.instance_id, request.generation)
    return not is_member or group.phase is State.PREPARING_REBALANCE


def is_valid(group: Group | None, request: GroupRequest, metadata: Metadata) -> bool:
    """Whether a group must serve a request in the end. It may serve or refuse others, as far as its spec allows."""
    if isinstance(request, protocol.OffsetFetchRequest):
        return not request.require_stable and may_fetch(group, request)
    if group is None or not isinstance(request, protocol.OffsetDeleteRequest | protocol.HeartbeatRequest):
        return False
    state = group.state()
    if isinstance(request, protocol.OffsetDeleteRequest):
        return not state.is_unknown and not is_subscribed(state, request.partitions, metadata)
    is_stable = isinstance(state, ClassicGroupState) and state.phase is State.STABLE
    return is_stable and not is_outdated_heartbeat(state, request)


def is_refusal_about_offsets(request: GroupRequest, response: Response) -> bool:
    """Such a response promises nothing, so it need not wait for the log."""
    kinds = protocol.OffsetCommitRequest | protocol.OffsetDeleteRequest | protocol.DeleteGroupRequest
    return bool(response.error) and isinstance(request, kinds)


def is_answer_of(state: Groups, request: protocol.OffsetFetchRequest, response: protocol.OffsetFetchResponse) -> bool:
    """Whether a response has the offsets of a state, and stable ones if required. With an error, it may lack some."""
    partitions = list(partitions_of(request.partitions))
    if response.error:
        partitions = sorted(offset.partition for offset in response.offsets if offset.partition in partitions)
    is_staged = any(offset.group_id == request.group_id and offset.key.item in partitions for offset in state.staged)
    is_unstable = request.require_stable and is_staged
    return offsets_in(state.of(request.group_id), partitions) == sorted(offsets_of(response)) and not is_unstable


def has_staged(state: Groups, request: protocol.TxnOffsetCommitRequest) -> bool:
    """Whether the open transaction of a producer has the offsets of its request."""
    producer_id, _ = request.producer
    own = (
        offset for offset in state.staged if (offset.producer_id, offset.group_id) == (producer_id, request.group_id)
    )
    return confirms_offsets({offset.key: offset.value for offset in own}, request)


def may_remove_offset(group: Group, partition: int, request: GroupRequest | None, metadata: Metadata) -> bool:
    """Whether no member may need an offset, by the coordinator's memory. The spec knows only the members in the log."""
    state = group.state()
    if isinstance(request, protocol.DeleteGroupRequest):
        return state.is_empty
    is_stable = isinstance(state, ConsumerGroupState) or state.phase in (State.STABLE, State.EMPTY)
    is_named = isinstance(request, protocol.OffsetDeleteRequest) and bool((request.partitions >> partition) & 1)
    return (is_stable or is_named) and not is_subscribed(state, 1 << partition, metadata)


def confirms(values: Values, request: GroupRequest, response: Response) -> bool:
    """Whether the log of a group says what a response without an error does."""
    stored = values.get(Key(Kind.CLASSIC_GROUP))
    if isinstance(response, protocol.JoinGroupResponse):
        return response.generation <= int(values.get(Key(Kind.GENERATION), 0))
    if isinstance(request, protocol.SyncGroupRequest) and isinstance(response, protocol.SyncGroupResponse):
        assigned = {member.member: member.assignment for member in stored.members} if stored else {}
        return assigned.get(request.member_id) == response.assignment and stored.generation == request.generation  # type: ignore[union-attr]
    if isinstance(request, protocol.ConsumerGroupHeartbeatRequest):
        assert isinstance(response, protocol.ConsumerGroupHeartbeatResponse)
        member = values.get(Key(Kind.CURRENT, request.member_id))
        if request.member_epoch < JOINS:
            is_away = member is not None and member.epoch == LEAVES_FOR_A_WHILE
            return is_away if request.member_epoch == LEAVES_FOR_A_WHILE else member is None
        metadata = values.get(Key(Kind.MEMBER, request.member_id))
        if member is None or metadata is None:
            return False
        has_timeout = request.rebalance_timeout_ms in (None, metadata.rebalance_timeout_ms)
        is_same = metadata.topics == request.topics and has_timeout
        return bool(is_same and (member.epoch, member.assigned) == (response.member_epoch, response.assignment))
    return confirms_offsets(values, request)


def confirms_offsets(values: Values, request: GroupRequest) -> bool:
    """Whether the log of a group has what a request has committed, and lacks what it has deleted."""
    if isinstance(request, protocol.OffsetCommitRequest):
        return offsets_in(values, [offset.partition for offset in request.offsets]) == offsets_of(request)
    if isinstance(request, protocol.OffsetDeleteRequest):
        return not any((request.partitions >> partition) & 1 for partition in of_kind(values, Kind.OFFSET))
    return not (values and isinstance(request, protocol.DeleteGroupRequest))


class GroupRules:
    """Follows the requests for group coordinators."""

    def __init__(self, logs: Logs, report: Report) -> None:
        self.logs = logs
        self.report = report
        self.groups = Fold(Groups(), Groups.after)
        self.compared = set[Coordinator]()
        self.logs_generations = True
        """False with Kafka's rules, which write a generation only with its assignments."""
        self.confirmed: dict[tuple[int, int, int], int] = {}
        """Up to where responses have reported that a log is committed, by broker, partition and leader epoch."""
        self.handling: Call[GroupRequest] | None = None
        self.settled_members: frozenset[tuple[int, int]] = frozenset()
        """The result of `settled_members` before the request that is being handled."""

    def hosted(self, broker: int, group_id: str) -> HostedGroup | None:
        """A group as an active coordinator has it."""
        coordinator = self.logs.cluster.brokers[broker].groups.coordinator_of(group_id)
        return coordinator.groups.get(group_id) if coordinator and coordinator.state().is_active else None

    def begin(self, call: Call[GroupRequest]) -> None:
        """A request arrives."""
        self.handling = call
        request = call.request
        hosted = self.hosted(call.broker, request.group_id)
        group = None if hosted is None else hosted.group
        is_classic = isinstance(request, protocol.JoinGroupRequest | protocol.HeartbeatRequest)
        state = group.state() if group and is_classic else None
        if isinstance(request, protocol.JoinGroupRequest):
            self.settled_members = settled_members(state)
        call.is_valid = is_valid(group, request, self.logs.cluster.brokers[call.broker].metadata)
        call.is_outdated = is_outdated_heartbeat(state, request)
        if call.log is not None:
            replica = call.log.replica
            epoch = replica.state().known.leader_epoch
            call.confirmed_end = self.confirmed.get((call.broker, replica.partition, epoch), 0)

    def finish(self, call: Call[GroupRequest]) -> None:
        """A coordinator has handled a request."""
        request = call.request
        is_below_min_isr = call.log is not None and not call.log.replica.accepts_acks_all()
        is_read_only = is_below_min_isr and not self.logs.cluster.settings.writes_groups_below_min_isr
        if isinstance(request, protocol.JoinGroupRequest) and not is_read_only:
            self.check_join(call.broker, request)
        if isinstance(request, protocol.TxnOffsetCommitRequest) and call.end > call.end_before:
            self.check_consumer(call.broker, request)

    def check_join(self, broker: int, request: protocol.JoinGroupRequest) -> None:
        """A member has the timeouts of its last JoinGroup, unless that has only got the last response again."""
        hosted = self.hosted(broker, request.group_id)
        group = None if hosted is None else hosted.group.state()
        is_restart = request.member_id < 0 and request.instance_id is not None
        members = group.members if isinstance(group, ClassicGroupState) else {}
        member_id = request.spare if is_restart else request.member_id
        member = members.get(member_id)
        undisturbed = {number for _, number in self.settled_members & settled_members(group)}
        if (
            member is not None
            and member_id not in undisturbed
            and member.instance == request.instance_id
            and (rule := MEMBERS_HAVE_THEIR_TIMEOUTS.fails_if(member.timeouts_ms != request.timeouts_ms))
        ):
            self.report(rule, "a member has other timeouts than it has asked for")

    def compare_memory(self, log: ReplicaLog, coordinator: Coordinator) -> None:
        """A coordinator has what its log says, whether that is committed or not."""
        has_just_loaded = coordinator not in self.compared
        self.compared.add(coordinator)
        in_log = self.groups.at(log, log.replica.log.state().end_offset)
        for group_id, hosted in coordinator.groups.items():
            values = in_log.of(group_id)
            stored = of_kind(values, Kind.OFFSET)
            has_lost_timeouts = has_just_loaded and not has_timeouts(hosted.group, values)
            if rule := OFFSETS_MATCH_THE_LOG.fails_if((latest := hosted.state().latest) != stored):
                self.report(rule, f"group {group_id} {describe_offsets(latest, stored)}")
            elif rule := GROUPS_MATCH_THE_LOG.fails_if(has_lost_timeouts or not is_in_log(hosted.group, values)):
                members = hosted.group.state().members
                self.report(rule, f"group {group_id} has the members {members}, and its log has {values}")
        for group_id, values in in_log.values.items():
            if group_id not in coordinator.groups and (stored := of_kind(values, Kind.OFFSET)):
                self.report(OFFSETS_MATCH_THE_LOG, f"group {group_id} {describe_offsets({}, stored)}")

    def respond(self, call: Call[GroupRequest], response: Response) -> None:
        """A response leaves. Markers in the log are the business of transactions, and no response waits for them."""
        log = call.log
        request = call.request
        if log is None or response.error in COORDINATOR_ERRORS:
            return
        if call.is_valid and (failed := GROUP_REFUSALS_HAVE_CAUSES.fails_if(response.error)):
            problem = f"a coordinator responds to a {type(request).__name__} with {response.error.name}"
            self.report(failed, problem)
        if call.is_outdated and (failed := OUTDATED_MEMBERS_ARE_TOLD.fails_if(not response.error)):
            self.report(failed, f"a coordinator accepts {request}")
        if is_refusal_about_offsets(request, response):
            return
        replica = log.replica.state()
        end = call.end
        coordinator = call.broker, log.replica.partition, replica.known.leader_epoch
        if isinstance(request, protocol.OffsetFetchRequest) and isinstance(response, protocol.OffsetFetchResponse):
            self.check_fetched_offsets(log, request, response, max(call.confirmed_end, replica.epoch_start_offset))
            return
        if isinstance(request, protocol.TxnOffsetCommitRequest):
            self.check_staged_offsets(log, request, call.end_before)
            return
        while (last := log.batch_at(end - 1)) is not None and last.header.is_control:
            end = last.header.base_offset
        states = self.groups.committed_since(log, end)
        is_unlogged = not self.logs_generations and isinstance(response, protocol.JoinGroupResponse)
        is_committed = is_unlogged or any(
            response.error or confirms(state.of(request.group_id), request, response) for state in states
        )
        rule = (
            OFFSET_RESPONSES_FOLLOW_COMMITS
            if isinstance(response, protocol.OffsetCommitResponse)
            else GROUP_RESPONSES_FOLLOW_COMMITS
        )
        if rule.fails_if(not is_committed):
            self.report(rule, f"the log of group {request.group_id} has not committed what this says: {response}")
        self.confirmed[coordinator] = max(end, self.confirmed.get(coordinator, replica.epoch_start_offset))

    def check_fetched_offsets(
        self,
        log: ReplicaLog,
        request: protocol.OffsetFetchRequest,
        response: protocol.OffsetFetchResponse,
        confirmed_end: int,
    ) -> None:
        """Offsets are those of a committed state from no earlier than the request. Stable ones are final."""
        if response.error not in (Error.NONE, Error.UNSTABLE_OFFSET_COMMIT):
            return
        states = self.groups.committed_since(log, confirmed_end)
        if rule := FETCHED_OFFSETS_ARE_COMMITTED.fails_if(
            not any(is_answer_of(state, request, response) for state in states)
        ):
            problem = f"group {request.group_id} has not committed these offsets: {response.offsets}"
            self.report(rule, problem)

    def check_staged_offsets(self, log: ReplicaLog, request: protocol.TxnOffsetCommitRequest, end_before: int) -> None:
        """The offsets of a transaction are confirmed once a batch of its producer with them is committed."""
        is_committed = any(has_staged(state, request) for state in self.groups.committed_since(log, end_before))
        if rule := STAGING_RESPONSES_FOLLOW_COMMITS.fails_if(not is_committed):
            self.report(rule, "staged offsets are confirmed before they are committed")

    def check_consumer(self, broker: int, request: protocol.TxnOffsetCommitRequest) -> None:
        """A transaction's offsets were written at once. If it names a consumer, that must be able to commit."""
        hosted = self.hosted(broker, request.group_id)
        names_consumer = max(request.member_id, request.generation) >= 0
        if (
            hosted is not None
            and names_consumer
            and (rule := STAGED_OFFSETS_ARE_FENCED.fails_if(not may_commit(hosted.group, request)))
        ):
            self.report(rule, f"the offsets of a fenced member are staged: {request}")

    def append(self, partition: Partition, batch: EncodedBatch) -> None:
        """An offset is removed with its partition, or if it has no subscriber: on request, or when it is old."""
        log = self.logs.of_leader(partition, batch)
        if log is None or batch.header.is_transactional:
            return
        decoded = decode_batch(batch.data)
        broker = self.logs.cluster.brokers[log.replica.number]
        removed = [key for key, value in decoded.records if key.kind is Kind.OFFSET and value is None]
        hosted = self.hosted(broker.number, decoded.group_id)
        request = None if self.handling is None else self.handling.request
        if hosted is not None and (
            rule := GROUPS_MATCH_THE_LOG.fails_if(not has_timeouts(hosted.group, dict(decoded.records)))
        ):
            self.report(rule, "a group coordinator writes other timeouts than members have")
        for key in removed:
            if broker.metadata.is_deleted(key.item):
                continue
            assert hosted is not None
            before = self.groups.at(log, batch.header.base_offset)
            old = before.of(decoded.group_id).get(key)
            if isinstance(request, protocol.OffsetDeleteRequest | protocol.DeleteGroupRequest):
                has_cause = isinstance(request, protocol.DeleteGroupRequest) or bool(
                    (request.partitions >> key.item) & 1
                )
            else:
                retention_ms = hosted.settings.offsets_retention_ms
                is_expired = old is None or batch.header.max_timestamp - old.committed_ms >= retention_ms
                is_staged = any(offset.group_id == decoded.group_id and offset.key == key for offset in before.staged)
                has_cause = is_expired and not is_staged
            is_unused = may_remove_offset(hosted.group, key.item, request, broker.metadata)
            if rule := OFFSETS_STAY.fails_if(not (has_cause and is_unused)):
                self.report(rule, f"group {decoded.group_id} loses its offset of partition {key.item}: {old}")
