"""A consumer in a group of KIP-848: heartbeats tell it which partitions it should have.

It gives up partitions with the next poll, after committing its positions. When that is done, it takes the new ones, and
tells the coordinator at once.

Each flag in `settings.switches` injects a known bug, and is normally False. Sets of partitions are bit masks.

Source: AbstractMembershipManager, ConsumerMembershipManager and AbstractHeartbeatRequestManager of Apache Kafka's
clients; KIP-848.
"""

from collections.abc import Mapping
from typing import Final

from logproof.model.client.fetcher import Fetcher
from logproof.model.client.group_member import (
    OTHER_COORDINATOR,
    GroupMember,
    GroupMemberState,
    Identity,
    MemberObserver,
    Moment,
)
from logproof.model.events import NEVER
from logproof.model.group.partitions import PartitionSet, set_of
from logproof.model.group.settings import Settings
from logproof.model.protocol import (
    JOINS,
    LEAVES,
    LEAVES_FOR_A_WHILE,
    NO_GENERATION,
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse,
    Error,
    OffsetCommitRequest,
    Request,
    Response,
)

__all__ = ["ConsumerProtocolMember", "ConsumerProtocolMemberState"]

ALL_PARTITIONS: Final[PartitionSet] = -1
"""All partitions, however many there are."""
FENCING_ERRORS = frozenset({Error.FENCED_MEMBER_EPOCH, Error.UNKNOWN_MEMBER_ID})
"""After these errors, the consumer has lost all partitions, and joins again."""
REFUSALS = frozenset({Error.UNRELEASED_INSTANCE_ID, Error.GROUP_MAX_SIZE_REACHED})
"""After these errors, Kafka's consumer fails for good. Here, its application starts it again."""


class ConsumerProtocolMemberState(GroupMemberState, frozen=True):
    """What judges see of a member of a group of KIP-848."""

    assignment: PartitionSet
    unresolved: PartitionSet
    has_left: bool


class ConsumerProtocolMember(GroupMember):
    """One consumer."""

    def __init__(self, identity: Identity, settings: Settings, observer: MemberObserver, fetcher: Fetcher) -> None:
        """Create a consumer that is not in the group yet. It has chosen its member id."""
        super().__init__(identity, settings, observer, fetcher)
        self.member_id = identity.spare_ids[0]
        self.generation = JOINS
        self.assignment: PartitionSet = 0
        """What the consumer should have, as far as it has heard."""
        self.resolved: PartitionSet = ALL_PARTITIONS if len(settings.topics) == 1 else 0
        """The partitions of the topics whose names it knows. Assignments have only the ids of topics."""
        self.unresolved: PartitionSet = 0
        """The partitions that `take_partitions` has left out the last time. Only an injected bug reads this."""
        self.has_left = False
        """Whether the consumer has left the group. It joins again with the next poll, unless it is closed."""
        self.revocation_end = 0
        """Until when the consumer tries to commit the offsets of the partitions that it gives up."""
        self.has_poll_event = False
        """With Kafka's rules, whether the last poll has given an event to the background thread."""
        self.last_epoch = NO_GENERATION
        self.lost_positions: dict[int, int] | None = None
        """Those of the partitions that it has lost since the last poll."""
        self.queued: PartitionSet | None = None
        """With `queued_assignment_survives`, the assignment that waits for the next poll."""
        self.outdated: PartitionSet = 0
        """The same, once the membership has ended."""
        self.heartbeat_ms = 0
        """When it has sent its last heartbeat."""
        self.failure_ms = NEVER
        """From when on Kafka's consumer knows that a heartbeat has failed, and sends all fields with the next one."""

    def state(self) -> ConsumerProtocolMemberState:
        own = self.assignment, self.unresolved, self.has_left
        return ConsumerProtocolMemberState(*self.common_state() + own)

    # -- the application

    def begin_poll(self, *, is_by_hand: bool) -> Moment:
        """In Apache Kafka 4.4, the background thread restarts the timer and commits when it handles a poll's event.

        That is after the poll has taken what was in the buffer, and before a record for which it waits. A poll that
        finds the finished event of the last one, and a fetch that it has not begun to read, has no event.
        """
        settings = self.settings
        if not (settings.poll_commits_its_records or settings.switches.poll_leaves_timer_running):
            return super().begin_poll(is_by_hand=is_by_hand)
        paused = self.unsubscribed | self.revoking | self.fetcher.paused
        ready = [one for one in self.positions.values() if one.has_records and not paused >> one.partition & 1]
        arrival_ms = min((one.fetched_ms for one in ready), default=NEVER)
        has_waited = arrival_ms > self.busy_until_ms
        has_new_fetch = any(one.is_unread for one in ready)
        self.has_poll_event = has_waited or not (self.has_poll_event and has_new_fetch)
        if ready and not is_by_hand:
            work_ms = settings.processing_ms
            self.busy_until_ms = max(arrival_ms, self.busy_until_ms, self.now - work_ms) + work_ms
        if self.has_poll_event or not settings.switches.poll_leaves_timer_running:
            self.polled_ms = self.now
        if has_waited or is_by_hand or not settings.poll_commits_its_records:
            return "before"
        return "after" if self.has_poll_event else "never"

    def reconcile(self) -> None:
        """Give up the partitions that go to others, and then take the new ones. Each poll calls this.

        Partitions to give up are first paused in `revoking`, while their offsets are committed. `end_revocation`
        follows when that commit ends, or at once if there is nothing to commit or no time left.
        """
        if self.has_left:
            self.join_again()
        self.add_partitions(self.outdated)
        self.lost_positions = None
        self.queued = None
        self.outdated = 0
        unassigned = 0 if self.lacks_epoch else self.owned & ~self.assignment
        revoked = self.owned if self.is_closing else unassigned
        if self.is_closing and not revoked:
            self.leave()
            return
        if revoked and not self.is_awaiting(OffsetCommitRequest):
            if revoked & ~self.revoking:  # a further partition gets its own time for a commit
                self.revocation_end = self.now + self.settings.max_poll_interval_ms
            self.revoking = revoked
            if self.now >= self.revocation_end or not self.commit_last(revoked):
                self.end_revocation()
        elif self.revoking and not self.is_awaiting(OffsetCommitRequest):
            self.end_revocation()  # nothing is to be revoked any more: the paused partitions are assigned to it again
        elif not revoked and self.assignment & self.resolved & ~self.owned:
            self.take_partitions()
        elif self.generation == JOINS and self.now >= self.retry_ms:
            self.send_heartbeat()
        self.learn_name()

    def learn_name(self) -> None:
        """Learn the name of one assigned topic from the metadata, or request metadata if it has none of them."""
        unknown = self.assignment & ~self.resolved
        metadata = self.fetcher.metadata
        if unknown:
            partitions_by_topic = map(set_of, metadata.topics.values())
            topic_partitions = next((partitions for partitions in partitions_by_topic if partitions & unknown), 0)
            self.resolved |= topic_partitions
            metadata.is_needed |= not topic_partitions

    def join_again(self) -> None:
        """After a leave, take a new member id, and ask to join with it."""
        self.spare_ids = self.spare_ids[1:]
        self.member_id = self.spare_ids[0]
        self.generation = JOINS
        self.has_left = False
        self.observer.start(self)

    def stop(self) -> None:
        """End with the process."""
        if not self.has_left:
            self.observer.leave(self)
        self.has_left = True
        super().stop()

    def end_revocation(self) -> None:
        """Give up the partitions whose commit has ended, except those that the coordinator has assigned again.

        If the consumer then owns nothing else that it must give up, it takes its new partitions.
        """
        if self.is_closing:
            # It leaves only after a commit of all its partitions. Otherwise the next poll sends such a commit.
            if self.revoking == self.owned:
                self.lose_partitions()
                self.leave()
            return
        given_up = self.revoking & ~self.assignment
        self.revoking = 0
        self.revoke_partitions(given_up)
        if not self.owned & ~self.assignment:
            self.take_partitions()

    def take_partitions(self) -> None:
        """Own what was assigned, as far as the names of its topics are known, and tell the coordinator."""
        missing = self.assignment & ~self.owned
        if self.unresolved and missing & self.resolved and self.settings.switches.named_partitions_taken_for_all:
            self.revoke_partitions(self.owned)
            self.assignment = missing
        if missing & self.resolved:
            self.unresolved = missing & ~self.resolved
            self.add_partitions(missing & self.resolved)
        self.send_heartbeat()

    def leave(self) -> None:
        """Leave the group for good."""
        self.send_leave()
        self.is_closed = True

    def send_leave(self) -> None:
        """Leave the group. A static member keeps its partitions until it comes back, or its session times out."""
        self.generation = LEAVES if self.instance is None else LEAVES_FOR_A_WHILE
        self.awaited.clear()
        self.requests.append(ConsumerGroupHeartbeatRequest(self.member_id, self.instance, self.generation, owned=0))
        self.observer.leave(self)
        self.has_left = True

    def end_commit(self, error: Error) -> None:
        """Give up the partitions once their commit has ended, even in an error. A new coordinator gets a retry."""
        if self.revoking and error not in OTHER_COORDINATOR:
            self.end_revocation()

    # -- between two polls

    @property
    def lacks_epoch(self) -> bool:
        return self.generation <= JOINS

    def generation_for_transactions(self) -> int:
        return self.last_epoch

    def unnoticed_positions(self) -> Mapping[int, int] | None:
        is_cleared = self.settings.scenario_switches.empty_commit_succeeds and not self.settings.has_listeners
        return {} if is_cleared and self.lost_positions is not None else self.lost_positions or None

    def offsets_without_epoch(self, now: int) -> Mapping[int, int] | None:
        is_due = self.settings.enable_auto_commit and now >= self.commit_ms
        return self.unnoticed_positions() if is_due and self.lacks_epoch and not self.refusal_of_commit() else None

    def refusal_of_commit(self) -> Error:
        is_refused = self.lacks_epoch and not self.settings.scenario_switches.commit_sent_without_epoch
        return Error.UNKNOWN_MEMBER_ID if is_refused else Error.NONE

    def queue_assignment(self) -> None:
        """Kafka's background thread prepares one assignment at a time, unless that needs a commit or a revocation."""
        is_prepared = self.settings.scenario_switches.queued_assignment_survives and self.queued is None
        needs_poll = self.settings.enable_auto_commit or self.owned & ~self.assignment
        if is_prepared and not needs_poll and (self.lacks_epoch or self.assignment != self.owned):
            self.queued = self.assignment

    def end_membership(self) -> None:
        """Lose all partitions. If a listener has to hear of that, it does so after the queued assignment."""
        if self.owned:
            self.lost_positions = {number: one.offset for number, one in self.positions.items() if one.is_known}
            if self.queued and self.settings.has_listeners:
                self.queued = 0
        self.outdated = self.queued or 0
        self.unresolved = 0
        self.lose_partitions()

    # -- heartbeats

    def heartbeat(self, now: int) -> None:
        """Send a heartbeat, or leave if the application has not polled for too long."""
        self.now = now
        if self.is_closed or self.has_left:
            return
        if self.generation != JOINS and now - self.polled_ms > self.settings.max_poll_interval_ms:
            self.end_membership()
            self.assignment = 0
            self.send_leave()
        else:
            self.send_heartbeat()

    def send_heartbeat(self) -> None:
        """Send a heartbeat, unless there is one under way already."""
        if not self.is_awaiting(ConsumerGroupHeartbeatRequest):
            self.heartbeat_ms = self.now
            is_full = self.now >= self.failure_ms and self.settings.scenario_switches.full_heartbeat_omits_untaken
            omits_untaken = is_full or self.settings.switches.untaken_partitions_not_named
            owned = self.owned if omits_untaken else self.owned | self.assignment
            self.requests.append(
                ConsumerGroupHeartbeatRequest(self.member_id, self.instance, self.generation, owned, self.subscription)
            )

    def handle_group_response(self, request: Request, response: Response) -> None:
        """Learn of the assignment, or that the coordinator has given the partitions to others."""
        assert isinstance(request, ConsumerGroupHeartbeatRequest)
        assert isinstance(response, ConsumerGroupHeartbeatResponse)
        # The epochs with which a member leaves are those below JOINS.
        responds_to_leave = request.member_epoch < JOINS and not self.settings.switches.any_answer_ends_leaving
        if self.has_left or responds_to_leave:
            return
        self.failure_ms = NEVER if response.error is Error.NONE else self.now
        if response.error is Error.NONE:
            self.assignment = response.assignment
            self.queue_assignment()
            self.generation = response.member_epoch
            self.last_epoch = response.member_epoch
            self.unresolved &= self.assignment
        elif response.error in FENCING_ERRORS:
            self.end_membership()
            self.generation = JOINS
            if not self.settings.switches.old_assignment_applied:
                self.assignment = 0
        elif response.error is Error.FENCED_INSTANCE_ID:
            self.lose_partitions()
            self.assignment = 0
            self.unresolved = 0
            self.generation = JOINS
            self.is_closed = True
        elif response.error in REFUSALS:
            self.retry_ms = self.now + self.settings.heartbeat_interval_ms

    def heed_refusal(self, request: Request, error: Error) -> None:
        if isinstance(request, ConsumerGroupHeartbeatRequest) and error in FENCING_ERRORS:
            self.observer.expel_falsely(self)

    def repeat(self, request: Request) -> None:
        """The next heartbeat says all that a lost one said. Kafka's consumer notices the loss only at its timeout."""
        del request
        self.failure_ms = min(self.failure_ms, self.heartbeat_ms + self.settings.request_timeout_ms)

    def take_coordinator(self, *, has_moved: bool = False) -> None:
        super().take_coordinator()
        if has_moved:
            self.failure_ms = self.now
