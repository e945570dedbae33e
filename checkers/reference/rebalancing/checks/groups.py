"""What the applications of a consumer group can rely on: rules that are checked when they apply, and their history."""

from collections import Counter
from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import NamedTuple

from logproof.checkers.history.logs.settings import Settings as HistorySettings
from logproof.checkers.reference import reasons
from logproof.checkers.reference.cluster import history_rules as histories
from logproof.checkers.reference.cluster.checks.anomalies import Context, find_recorded_anomalies
from logproof.checkers.reference.cluster.checks.clients import find_missed
from logproof.checkers.reference.cluster.checks.convergence import broken_by, topics_read_by
from logproof.checkers.reference.cluster.checks.deadlines import has_gone_back
from logproof.checkers.reference.offsets.rules import COMMITS_COVER_ONLY_PROCESSED_RECORDS, OFFSETS_GO_WITH_THEIR_TOPIC
from logproof.checkers.reference.rebalancing.checks.members import MemberRules
from logproof.checkers.reference.rebalancing.checks.revocations import Revocations
from logproof.checkers.reference.rebalancing.rules import GROUP_KEEPS_ITS_SIZE, STATIC_MEMBERS_KEEP_THEIR_PLACE
from logproof.checkers.results.excuses import Named, broken_if
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import NOWHERE, Place, Property, Violation
from logproof.checkers.simulator.check import Check, combine
from logproof.checkers.simulator.history.groups import GroupHistory
from logproof.checkers.simulator.history.recorder import Recorder
from logproof.checkers.simulator.kafka_rules import outlasts_commit_interval
from logproof.checkers.simulator.run import Run, subscribed_topics
from logproof.model.client.fetcher import Records
from logproof.model.client.group_member import GroupMember, GroupMemberState
from logproof.model.client.network_client import IDS_PER_MS
from logproof.model.cluster.observer import GroupObserver
from logproof.model.cluster.partition import Partition
from logproof.model.declarations.hooks import listener
from logproof.model.events import CLIENT
from logproof.model.group.coordinator.consumer_group import ConsumerGroup
from logproof.model.group.coordinator.generations import Generations, MemberRequests
from logproof.model.group.partitions import PartitionSet, partitions_of
from logproof.model.group.settings import Protocol
from logproof.model.protocol import (
    OFFSETS_TOPIC,
    ConsumerGroupHeartbeatRequest,
    Error,
    HeartbeatRequest,
    OffsetCommitRequest,
    Request,
    RequestId,
    Response,
    SyncGroupRequest,
)
from logproof.specs.catalogue import assumptions
from logproof.specs.catalogue.assumptions import GROUP_STAYS, NO_LATE_HEARTBEAT, RESET_TO_EARLIEST, TOPICS_STAY

MEMBERS_OWN_WHAT_THEY_SUBSCRIBE_TO = rule_of(
    "GRP-1", "a member gets only partitions of its own topics", supports="GRP-1.owner"
)
FORMER_OWNERS_COMMIT_NOTHING = rule_of(
    "OFF-1.fenced",
    "a commit is refused once another member has owned it",
    unless=(GROUP_STAYS, NO_LATE_HEARTBEAT),
    control="inherited_partitions_lack_epoch",
    reason=reasons.HARM,
)
GROUPS_POLL_EVERY_RECORD = rule_of(
    "OFF-2.all",
    "a group polls every record",
    "clients",
    name="unseen",
    unless=(TOPICS_STAY, RESET_TO_EARLIEST, GROUP_STAYS, NO_LATE_HEARTBEAT),
    reason=reasons.PROGRESS,
)
name_rules(globals())


CLOCK_ERROR_MS = 500
"""The error of a clock after a jump."""
LATE_COMMIT = "a commit of KIP-848 has arrived after its member had joined again"
LATE_HEARTBEAT = "a heartbeat of KIP-848 was delivered after a later one, and has released partitions"
RESET_AGAIN = "a former leader has told a consumer that the log ends earlier than it was told before"
"""After a reset, a position has no epoch. If a former leader lacks its offset, the next owner resets it again."""


class Ownership(NamedTuple):
    """The last owner of a partition, and the generation in which it got the partition."""

    generation: int
    client: int
    turn: int
    """How often the partition has gone to another client."""


class GroupRules(GroupObserver):
    """Watches one group, after its history has been notified."""

    def __init__(self, run: Run, history: GroupHistory) -> None:
        self.run = run
        self.history = history
        self.group_id = history.settings.group_id
        members = (consumer for consumer in run.system.consumers if consumer.group_id == self.group_id)
        instances = [member.group_instance_id for member in members if member.group_instance_id is not None]
        self.has_rivals = len(set(instances)) < len(instances)
        """Whether two consumers have the same instance id."""
        self.resets_to_latest = any(
            consumer.auto_offset_reset == "latest"
            for consumer in run.system.consumers
            if consumer.group_id == self.group_id
        )
        self.revoked: dict[tuple[int, int], int] = {}
        """The generation of the last ownership of a partition that the coordinator has ended, for each client."""
        self.late_commits = set[int]()
        """The partitions in which a commit has counted after its member had got them again; see `accept_commit`."""
        self.broken = set(broken_if(self.resets_to_latest, assumptions.RESET_TO_EARLIEST))
        """The assumptions that the run has broken for the whole group."""
        if self.has_rivals and history.settings.protocol is not Protocol.CONSUMER:
            self.broken.add(assumptions.ONE_PROCESS_PER_INSTANCE)
        self.late_event = -1
        """The last event in which a request has arrived that its member had given up."""
        self.held: dict[int, tuple[ConsumerGroup, PartitionSet]] = {}
        """The coordinator that has last heard each member, and the partitions that it has kept for it."""
        self.ownerships: dict[int, Ownership] = {}
        """By partition."""
        self.turns_of_commits: dict[RequestId, dict[int, tuple[int, int]]] = {}
        """For each partition of a commit, `turn_of` when the commit was sent, and the generation of its owner."""
        self.outside_commits: dict[RequestId, OffsetCommitRequest] = {}
        self.committed = set[int]()
        """The partitions for which a coordinator has accepted a commit."""
        self.busy_polls = Counter[int]()
        """How many polls in a row have given records to each client."""
        self.early_commits: dict[int, tuple[str, int]] = {}
        """For each client, the problem and the partition of a commit in those polls that has covered open work."""
        self.used_ms = 0
        """When the last request was sent that shows a group with members."""
        consumers = enumerate(run.system.consumers, CLIENT + len(run.system.producers))
        self.topics = {client: set(subscribed_topics(one, history.settings)) for client, one in consumers}
        """All that each client has subscribed to. An assignment may be older than its last change."""
        self.members = MemberRules(run, self.group_id, self.broken)

    def report(self, rule: Property, problem: str, client: int | None, partition: int | None = None) -> None:
        """Note that a rule is broken."""
        place = NOWHERE if partition is None else self.run.log_tracker.places[partition]
        member = None if client is None else f"consumer {client}"
        self.run.report(rule.violated(problem, replace(place, group=self.group_id, member=member)))

    @listener
    def subscribe(self, consumer: GroupMember) -> None:
        topics = subscribed_topics(consumer.fetcher.settings, consumer.settings)
        self.topics[consumer.client].update(topics)
        self.history.add_topics(topics, self.run.log_tracker)

    @listener
    def take(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer begins to read partitions."""
        generation = consumer.state().generation
        subscribed = self.topics.get(consumer.client, consumer.settings.topics)
        for partition in partitions_of(partitions):
            topic = self.run.log_tracker.topics[partition].name
            if rule := MEMBERS_OWN_WHAT_THEY_SUBSCRIBE_TO.fails_if(topic not in subscribed):
                self.report(rule, f"it has not subscribed to {topic}", consumer.client, partition)
            last = self.ownerships.get(partition, Ownership(generation=0, client=consumer.client, turn=0))
            if generation >= last.generation:
                turn = last.turn if last.client == consumer.client else last.turn + 1
                self.ownerships[partition] = Ownership(generation, consumer.client, turn)

    @listener
    def seek(self, consumer: GroupMember, partition: int, offset: int) -> None:
        """After a seek ahead, the group may skip records. After any seek, it may commit a lower offset."""
        self.broken.add(assumptions.RISING_RESETS)
        if offset > consumer.positions[partition].state().offset:
            self.broken.add(assumptions.RESET_TO_EARLIEST)

    @listener
    def send_outside_commit(self, client: int, number: int, request: OffsetCommitRequest) -> None:
        """It excuses nothing unless a coordinator accepts it."""
        self.outside_commits[RequestId(client, number)] = request

    def accept_outside_commit(self, request: OffsetCommitRequest) -> None:
        """Such a commit is like a seek of the partition's next owner, which may be any member."""
        members = [one.number for one in self.run.deployment.consumers if one.settings.group_id == self.group_id]
        self.broken.add(assumptions.RISING_RESETS)
        for partition, offset, _ in request.offsets:
            self.committed.add(partition)
            ends = (record.offset + 1 for number, record in self.history.processed if number == partition)
            if offset > max(ends, default=0):
                self.broken.add(assumptions.RESET_TO_EARLIEST)
                self.run.log_tracker.resets[partition] += ((member, offset) for member in members)

    def turn_of(self, partition: int) -> int:
        """How often a partition has gone to another client."""
        return self.ownerships[partition].turn

    @listener
    def revoke(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """The coordinator has taken partitions away, so it must refuse earlier commits of them."""
        keys = ((consumer.client, partition) for partition in partitions_of(partitions))
        self.revoked |= {key: self.history.assigned_generations[key] for key in keys}

    @listener
    def add_member(self, group: ConsumerGroup, member: int) -> None:
        """The coordinator must refuse commits for what a member had before it was removed."""
        del group
        clients = {client for client, owner in self.history.identities.items() if owner["member"] == str(member)}
        for (client, partition), generation in self.history.assigned_generations.items():
            if client in clients:
                self.revoked[client, partition] = generation

    @listener
    def return_member(self, group: ConsumerGroup, old: int, new: int) -> None:
        """The coordinator must refuse commits for what a static member had before another process replaced it."""
        del old
        self.add_member(group, new)

    @listener
    def send(self, consumer: GroupMember, number: int, request: Request) -> None:
        """Note a commit."""
        if isinstance(request, OffsetCommitRequest):
            generations = self.history.assigned_generations
            partitions = (commit.partition for commit in request.offsets)
            turns = {
                partition: (self.turn_of(partition), generations[consumer.client, partition])
                for partition in partitions
            }
            self.turns_of_commits[RequestId(consumer.client, number)] = turns

    @listener
    def accept_commit(self, request_id: RequestId) -> None:
        """Nobody else may have owned a partition since the commit was sent.

        A member of KIP-848 that drops its partitions and joins again has owned them all the time, as its coordinator
        sees it. So a commit from before still counts (KIP-1251), although the history has two owners.
        """
        if request_id in self.outside_commits:
            self.accept_outside_commit(self.outside_commits.pop(request_id))
        for partition, (turn, generation) in self.turns_of_commits.get(request_id, {}).items():
            self.committed.add(partition)
            is_current = request_id not in self.history.served_by_former_coordinator
            if is_current and (
                rule := FORMER_OWNERS_COMMIT_NOTHING.fails_if(self.turn_of(partition) > turn, self.broken)
            ):
                self.report(
                    rule,
                    "the commit of a former owner was accepted",
                    request_id.client,
                    partition,
                )
            elif self.history.settings.protocol is Protocol.CONSUMER:
                key = request_id.client, partition
                was_revoked = self.revoked.get(key, -1) >= generation
                if not was_revoked and generation != self.history.assigned_generations[key]:
                    self.late_commits.add(partition)

    @listener
    def complete_join(self, group: Generations, requests: MemberRequests) -> None:
        """A group may be larger than `group.max.size` only because of static members that are away."""
        if rule := GROUP_KEEPS_ITS_SIZE.fails_if(len(requests) > group.settings.group_max_size):
            self.report(
                rule,
                f"{len(requests)} members have joined, and {group.settings.group_max_size} may",
                None,
            )

    @listener
    def receive(self, consumer: GroupMember, number: int, request: Request, response: Response | None) -> None:
        """Some errors need a cause."""
        error = None if response is None else response.error
        client = consumer.client
        if error is Error.NONE and isinstance(request, OffsetCommitRequest):
            self.note_early_commit(consumer, request)
        is_classic_static = consumer.instance is not None and consumer.settings.protocol is not Protocol.CONSUMER
        if response is not None and is_classic_static and not self.has_rivals:
            STATIC_MEMBERS_KEEP_THEIR_PLACE.count()
        is_current = (client, number) not in self.history.served_by_former_coordinator
        state = consumer.state()
        is_fenced = error is Error.FENCED_INSTANCE_ID and state.is_closed
        may_be_fenced = self.has_rivals or state.is_closing
        if error is Error.NONE and implies_members(state, request) and is_current:
            sent_ms = number // IDS_PER_MS
            self.used_ms = max(self.used_ms, sent_ms)
        elif is_fenced and not may_be_fenced and not isinstance(request, ConsumerGroupHeartbeatRequest):
            self.report(STATIC_MEMBERS_KEEP_THEIR_PLACE, "it was fenced by an earlier request of its own", client)

    @listener
    def poll(self, consumer: GroupMember, records: list[Records]) -> None:
        self.busy_polls[consumer.client] = self.busy_polls[consumer.client] + 1 if records else 0
        if not records:
            self.early_commits.pop(consumer.client, None)
        elif self.early_commits:
            self.check_backlog(consumer)

    def check_backlog(self, consumer: GroupMember) -> None:
        """A short backlog meets an early commit only by chance. Then only a skipped record counts."""
        client = consumer.client
        if client in self.early_commits and outlasts_commit_interval(self.busy_polls[client], consumer.settings):
            problem, partition = self.early_commits.pop(client)
            self.report(COMMITS_COVER_ONLY_PROCESSED_RECORDS, problem, client, partition)

    def note_early_commit(self, consumer: GroupMember, request: OffsetCommitRequest) -> None:
        """The spec of offsets refuses such a commit, but it does not follow a run in which Kafka's rule has decided."""
        if not consumer.settings.poll_commits_its_records or consumer.settings.commits_before_processing:
            return
        ends = {commit.partition: commit.offset for commit in request.offsets}
        for _, (partition, records) in self.history.open_polls.get(consumer.client, ()):
            covered = {record.offset for record in records if record.offset < ends.get(partition, 0)}
            done = (record.offset for number, record in self.history.processed if number == partition)
            if covered and (early := covered.difference(done)):
                problem = f"it has committed offset {ends[partition]} while it processes offset {min(early)}"
                self.early_commits[consumer.client] = problem, partition
        self.check_backlog(consumer)

    @listener
    def expire(self, before_ms: int, partitions: Collection[int]) -> None:
        """Offsets may expire if nobody has used the group since `before_ms`, as the clocks show."""
        error_ms = CLOCK_ERROR_MS if has_gone_back(self.run.events) else 0
        if before_ms + error_ms > self.used_ms:
            self.history.reset_offsets(partitions)

    @listener
    def delete_offsets(self, partitions: Collection[int]) -> None:
        """The group starts over in these partitions."""
        self.history.reset_offsets(partitions)

    @listener
    def remove_group(self) -> None:
        """A member that has not heard of its removal may be of the same generation as a new one."""
        self.void(assumptions.GROUP_STAYS, "the group was removed, and its generations began anew")

    def void(self, assumption: assumptions.Assumption, reason: str) -> None:
        """Two members may own a partition from now on."""
        self.broken.add(assumption)
        self.run.expected_stalls.setdefault(f"the history of group {self.group_id}", reason)

    @listener
    def request_in_vain(self, _request: Request) -> None:
        """Note the event."""
        self.late_event = len(self.run.events)

    @listener
    def handle_heartbeat(self, group: ConsumerGroup, member: int, error: Error) -> None:
        """A coordinator takes an old heartbeat of KIP-848 for news of what the member owns, as Apache Kafka's does."""
        if not error:
            earlier_group, held = self.held.get(member, (None, 0))
            known = group.state().members[member]
            held_now = known.assigned | known.pending_revocation
            self.held[member] = group, held_now
            is_late = self.late_event == len(self.run.events) and bool(group.outbox.records)
            if is_late and (earlier_group is not group or held & ~held_now):
                self.void(assumptions.NO_LATE_HEARTBEAT, LATE_HEARTBEAT)

    @listener
    def undo(self) -> None:
        """The group is what it was at some time before."""
        self.held.clear()

    def broken_in(self, key: str) -> frozenset[Named]:
        """The assumptions that the run has broken in the partition of an anomaly, or in any without a `key`."""
        log_tracker = self.run.log_tracker
        partitions = [number for number, name in log_tracker.keys.items() if key in ("", name)]
        ends = ([offset for _, offset in log_tracker.resets[partition]] for partition in partitions)
        is_reset_again = self.resets_to_latest and any(offsets != sorted(offsets) for offsets in ends)
        has_late_commit = not self.late_commits.isdisjoint(partitions)
        is_deleted = not log_tracker.deleted.isdisjoint(partitions)
        if key and not is_deleted and (is_reset_again or has_late_commit):
            reason = LATE_COMMIT if has_late_commit else RESET_AGAIN
            self.run.expected_stalls[f"the offsets of group {self.group_id} in {key}"] = reason
        return frozenset(self.broken).union(
            broken_if(is_reset_again or not self.history.rewound.isdisjoint(partitions), assumptions.RISING_RESETS),
            broken_if(has_late_commit, assumptions.NO_LATE_COMMIT),
            broken_if(is_deleted, assumptions.TOPICS_STAY),
        )


def implies_members(consumer: GroupMemberState, request: Request) -> bool:
    """Whether a group has members in its log if it accepts a request. A classic one has none before the first sync."""
    return isinstance(request, SyncGroupRequest | ConsumerGroupHeartbeatRequest) or (
        isinstance(request, HeartbeatRequest) and consumer.owned != 0
    )


class Groups(Check):
    """Each consumer group of a system."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        groups = (
            replace(group, topics=topics_read_by(run.system.consumers, group)) for group in run.system.cluster.groups
        )
        histories = (GroupHistory(run.log_tracker, settings, lambda: run.now) for settings in groups)
        self.groups = {history.settings.group_id: GroupRules(run, history) for history in histories}
        run.group_histories = {group_id: rules.history for group_id, rules in self.groups.items()}

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        return run.has_cluster and bool(run.system.cluster.groups)

    @listener
    def observe_group(self, group_id: str) -> GroupObserver:
        """The history of a group, and then its rules."""
        rules = self.groups.get(group_id)
        if rules is None:
            return GroupObserver()
        return combine(GroupObserver, (rules.history, rules, rules.members, Revocations(self.run)))

    @listener
    def receive_request(self, broker: int, request_id: RequestId, request: Request, _now: int) -> None:
        if isinstance(request, ConsumerGroupHeartbeatRequest | SyncGroupRequest) and request.group_id in self.groups:
            self.groups[request.group_id].members.note_request(broker, request_id, request)

    @listener
    def delete_partition(self, partition: Partition) -> None:
        """Groups may lose their log."""
        if partition.state().newest.topic.name == OFFSETS_TOPIC:
            for rules in self.groups.values():
                rules.void(assumptions.GROUP_STAYS, f"{OFFSETS_TOPIC} was deleted")

    def pending(self, stalled: Collection[int]) -> Violation | None:
        """The coordinators must remove the offsets of deleted partitions. With Kafka's rule, only a skip is a harm."""
        may_stay = "topic_id_ignored" in self.run.system.kafka_rules
        if may_stay or OFFSETS_GO_WITH_THEIR_TOPIC.is_excused(broken_by(stalled)):
            return None
        for name, rules in self.groups.items():
            coordinator = self.run.cluster.active_coordinator(name)
            if coordinator is None or name not in coordinator.groups:
                continue
            offsets = coordinator.groups[name].state().latest
            for partition in sorted(self.run.log_tracker.deleted & rules.committed):
                if rule := OFFSETS_GO_WITH_THEIR_TOPIC.fails_if(partition in offsets):
                    place = replace(self.run.log_tracker.places[partition], group=name)
                    return rule.violated(f"offset {offsets[partition].offset} stays committed", place)
        return None

    def recorders(self) -> Iterator[Recorder]:
        """The history of each group."""
        for rules in self.groups.values():
            rules.history.write_records()
            yield rules.history.recorder

    def finish(self, *, is_drained: bool) -> Iterator[Violation]:
        for (name, rules), recorder in zip(self.groups.items(), self.recorders(), strict=True):
            history = rules.history
            is_at_least_once = not history.settings.commits_before_processing
            table = histories.OF_GROUPS if is_at_least_once else histories.OF_GROUPS_THAT_COMMIT_FIRST
            context = Context(table, rules.broken_in, group=name)
            yield from find_recorded_anomalies(recorder, HistorySettings(drained=is_drained), context, self.run.gaps)
            if is_at_least_once:
                done = {event.function for _, _, event in recorder.entries if event.type == "ok"}
                # The history checkers notice unseen records only if there is a poll.
                if (
                    is_drained
                    and any(end > history.expired[partition] for partition, end in history.produced.items())
                    and (rule := GROUPS_POLL_EVERY_RECORD.fails_if("poll" not in done, rules.broken_in("")))
                ):
                    yield rule.violated("no member has polled anything", Place(group=name))
                yield from find_missed(self.run, history.processed, history.settings, is_drained=is_drained)
