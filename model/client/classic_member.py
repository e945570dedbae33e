"""A consumer in a group of the classic protocol: it joins, may have to assign the partitions, and takes its own.

Before an eager consumer joins again, it commits its positions and gives up all partitions. A cooperative one goes on,
and gives up only what its new assignment lacks. Then it joins once more, so that another member can have it. If it has
missed a generation, it has lost all partitions, because others may have got them.

Source: AbstractCoordinator and ConsumerCoordinator of Apache Kafka's clients; KIP-62, KIP-345, KIP-394, KIP-429.
"""

from enum import Enum, auto
from typing import Final, NamedTuple

from logproof.model.client.fetcher import Fetcher
from logproof.model.client.group_member import (
    OTHER_COORDINATOR,
    GroupMember,
    GroupMemberState,
    Identity,
    MemberObserver,
)
from logproof.model.group.assignors.by_sets import Topics, all_of, assign, run_assignor, subscribed
from logproof.model.group.assignors.sticky import assign_sticky_by_belief
from logproof.model.group.partitions import PartitionSet
from logproof.model.group.settings import Protocol, Settings
from logproof.model.protocol import (
    NO_GENERATION,
    NO_MEMBER,
    NO_USER_DATA,
    ClaimingMember,
    Error,
    HeartbeatRequest,
    HeartbeatResponse,
    JoinGroupRequest,
    JoinGroupResponse,
    LeaveGroupRequest,
    OffsetCommitRequest,
    Request,
    Response,
    SyncGroupRequest,
    SyncGroupResponse,
    UserData,
)

__all__ = ["ClassicMember", "ClassicMemberState", "MemberState"]

REFUSALS: Final = frozenset({Error.UNKNOWN_MEMBER_ID, Error.ILLEGAL_GENERATION})
"""After these errors, the consumer has lost its partitions, and joins again."""

MEMBER_REQUESTS: Final = JoinGroupRequest, SyncGroupRequest, HeartbeatRequest, LeaveGroupRequest


class MemberState(Enum):
    """How far a consumer is. See AbstractCoordinator.MemberState."""

    ABSENT = auto()
    """The consumer has not asked for a place in the group yet."""
    UNJOINED = auto()
    """The consumer is in no generation any more."""
    JOINING = auto()
    """The consumer is about to ask for the next generation, or waits for it."""
    SYNCING = auto()
    """The consumer has asked for its assignment."""
    ASSIGNED = auto()
    """The consumer has its assignment, and takes it with the next poll."""
    STABLE = auto()


class AssignedTopics(NamedTuple):
    """The topics whose partitions the leader of a generation has assigned."""

    generation: int
    topics: Topics


class Takeover(NamedTuple):
    """What a static member knows of a generation that was assigned before its process joined."""

    topics: frozenset[str]
    """The topics for whose partitions its last process may have had to join again."""
    assigned: PartitionSet


class ClassicMemberState(GroupMemberState, frozen=True):
    """What judges see of a member of a classic group."""

    member_state: MemberState
    rejoin_needed: bool
    refusal: Error | None
    assignment: PartitionSet
    assigned_topics: AssignedTopics | None


class ClassicMember(GroupMember):
    """One consumer."""

    def __init__(self, identity: Identity, settings: Settings, observer: MemberObserver, fetcher: Fetcher) -> None:
        """Create a consumer that is not in the group yet."""
        super().__init__(identity, settings, observer, fetcher)
        self.member_state = MemberState.ABSENT
        self.must_rejoin = True
        """Whether a poll is to begin a join, because the consumer is new or a response has asked for that."""
        self.rejoin_needed = False
        """Whether a poll is to begin a join, because the consumer gives up partitions that others must get."""
        self.refusal: Error | None = None
        """Why the consumer is no member of the current generation. It gives up its partitions with the next poll."""
        self.assignment: PartitionSet = 0
        self.user_data = NO_USER_DATA
        """What the consumer remembers of its last assignment, as Kafka's StickyAssignor does."""
        self.assigned_topics: AssignedTopics | None = None
        """None unless the consumer is the leader."""
        self.joined_subscription = self.subscription
        """That of its last JoinGroup."""
        self.takeover: Takeover | None = None
        self.revocation_end = 0
        """Until when the consumer tries to commit the offsets of the partitions that it gives up."""
        self.prepares_join = False
        """With `commits_before_joining`, whether the JoinGroup waits for that commit."""
        self.failed_commit = -1
        """The number of the last commit that may not have reached the coordinator."""
        self.last_response = -1
        """The number of the request whose response it is taking, or has taken last."""

    def state(self) -> ClassicMemberState:
        own = self.member_state, self.rejoin_needed, self.refusal, self.assignment, self.assigned_topics
        return ClassicMemberState(*self.common_state() + own)

    @property
    def is_cooperative(self) -> bool:
        """Whether the consumer keeps its partitions while it rejoins."""
        return self.settings.protocol is Protocol.COOPERATIVE

    @property
    def forgets_commits(self) -> bool:
        """Whether each poll sends the last commit again, and no response to an earlier one counts."""
        return self.settings.switches.new_commit_with_each_poll and not self.is_closing

    @property
    def commits_before_joining(self) -> bool:
        """Whether the only automatic commit of a rebalance is the one before the JoinGroup."""
        return self.settings.switches.revoked_without_commit and self.is_cooperative

    # -- the application

    def may_commit_automatically(self) -> bool:
        is_rebalancing = self.commits_before_joining and self.member_state is not MemberState.STABLE
        return not is_rebalancing and super().may_commit_automatically()

    def refusal_of_commit(self) -> Error:
        """Kafka's consumer commits only from the response to its SyncGroup until its next JoinGroup."""
        if self.refusal is not None or self.member_state in (MemberState.ABSENT, MemberState.UNJOINED):
            return Error.UNKNOWN_MEMBER_ID
        has_asked = self.member_state is MemberState.JOINING and not self.revoking and not self.prepares_join
        return Error.REBALANCE_IN_PROGRESS if has_asked or self.member_state is MemberState.SYNCING else Error.NONE

    def reconcile(self) -> None:
        """Lose partitions, take the new assignment, or join again."""
        if self.refusal is not None:
            self.lose_membership(self.refusal)
        if self.revoking:
            if self.forgets_commits:
                self.commit_last(self.revoking)
            elif not self.is_awaiting(OffsetCommitRequest):
                self.begin_revocation(self.revoking)
        elif self.is_closing:
            self.begin_revocation(self.owned)
        elif self.member_state is MemberState.ASSIGNED:
            self.take_assignment()
        elif self.prepares_join:
            self.prepare_join()
        elif self.member_state is MemberState.JOINING:
            self.send_join()
        elif (
            self.must_rejoin
            or self.rejoin_needed
            or (self.member_state is MemberState.STABLE and self.needs_new_assignment())
        ):
            self.join()

    def needs_new_assignment(self) -> bool:
        """Whether some partition gets an owner only if this consumer begins a rebalance."""
        if self.have_topics_changed() or self.subscription != self.joined_subscription:
            return True
        if self.takeover is None:
            return False
        # Kafka's assignments have names, so they also cover a topic that was created again. Here that needs a new one.
        forgets = self.settings.switches.rebalance_forgotten and (self.is_cooperative or not self.has_changed_topics)
        if forgets and not self.takeover.assigned & ~all_of(self.topics()):
            return False
        return all_of(subscribed(self.topics(), self.takeover.topics)) & ~self.takeover.assigned != 0

    def takeover_in(self, response: JoinGroupResponse) -> Takeover | None:
        """A leader must join again for new partitions, and a cooperative member for those that it has given up.

        So must any member for its new topics. If a static member restarts first, no rebalance begins. So the new
        process must look for such partitions.
        """
        if response.assigned is None or self.instance is None:
            return None
        if response.members is not None:
            subscriptions = [member.topics for member in response.members]
        else:
            subscriptions = [self.subscription] if self.is_cooperative or self.has_changed_topics else []
        topics = frozenset(name for subscription in subscriptions for name in subscription or self.settings.topics)
        return Takeover(topics, response.assigned)

    def topics(self) -> Topics:
        """The topics of the group, as far as the consumer has heard of them."""
        return subscribed(self.fetcher.metadata.topics, self.settings.topics)

    def have_topics_changed(self) -> bool:
        """Whether the consumer is the leader, and the topics have changed since it has assigned their partitions."""
        return self.assigned_topics is not None and self.assigned_topics.topics != self.topics()

    def notice_rebootstrap(self) -> None:
        """Kafka's leader takes its empty metadata for a change of the topics."""
        is_leader = self.assigned_topics is not None and self.member_state is MemberState.STABLE
        self.must_rejoin |= is_leader and self.settings.scenario_switches.rebootstrap_begins_rebalance

    def lose_membership(self, refusal: Error) -> None:
        """Be in no generation any more. The partitions are lost: others may own them already."""
        self.lose_partitions()
        self.revoking = 0
        self.prepares_join = False
        self.refusal = None
        self.generation = NO_GENERATION
        self.member_state = MemberState.UNJOINED
        self.must_rejoin = True
        self.rejoin_needed = False
        if refusal is Error.UNKNOWN_MEMBER_ID:
            self.observer.leave(self)
            self.spare_ids = self.spare_ids[1:]
            self.member_id = NO_MEMBER
            self.member_state = MemberState.ABSENT
        else:
            self.observer.lose_membership(self)

    def begin_revocation(self, partitions: PartitionSet) -> None:
        """Commit the offsets of some partitions before giving them up."""
        if not self.revoking:
            self.revocation_end = self.now + self.settings.max_poll_interval_ms
        self.revoking = partitions
        automatic = partitions
        if self.commits_before_joining and not self.is_closing:
            automatic = self.owned if self.member_state is MemberState.JOINING else 0
        if self.now >= self.revocation_end or not self.commit_last(partitions, automatic):
            self.end_revocation()

    def end_revocation(self) -> None:
        """Give up partitions, and join again, so that others can have them."""
        self.revoke_partitions(self.revoking)
        if self.is_closing:
            # If it was closed while it gave up only some partitions, the next poll commits the positions of the rest.
            if not self.owned:
                self.leave()
        elif self.member_state is MemberState.JOINING:
            self.send_join()

    def leave(self) -> None:
        """Leave the group, unless the consumer is a static member, whose partitions nobody else gets for a while."""
        if self.instance is None and self.member_id != NO_MEMBER:
            self.requests.append(LeaveGroupRequest(self.member_id))
        self.end_membership()

    def end_membership(self) -> None:
        """Do nothing more."""
        if self.member_state is not MemberState.ABSENT and not self.is_closed:
            self.observer.leave(self)
        self.member_state = MemberState.ABSENT
        self.is_closed = True
        self.awaited.clear()

    def stop(self) -> None:
        """End with the process."""
        self.end_membership()
        super().stop()

    def handle_response(self, number: int, response: Response, now: int) -> None:
        self.last_response = number
        super().handle_response(number, response, now)

    def give_up(self, number: int, now: int) -> None:
        if isinstance(self.awaited[number], OffsetCommitRequest):
            self.failed_commit = max(self.failed_commit, number)
        super().give_up(number, now)

    def end_commit(self, error: Error) -> None:
        """Give up the partitions whose offsets were committed. If the coordinator has changed, try again."""
        if error in OTHER_COORDINATOR:
            self.failed_commit = max(self.failed_commit, self.last_response)
        if self.last_response < self.failed_commit:  # the late response to an older commit does not stand in for it
            return
        is_last = not self.is_awaiting(OffsetCommitRequest)
        if self.revoking and is_last and error not in OTHER_COORDINATOR and not self.forgets_commits:
            self.end_revocation()
            self.rejoin_at_once()
        elif self.prepares_join and is_last and error not in OTHER_COORDINATOR and not self.is_closing:
            self.send_join()

    def take_assignment(self) -> None:
        """Own what was assigned, and give up the rest. An assignment for its former topics makes it join again."""
        if self.assignment & self.unsubscribed:
            self.join()
            return
        self.member_state = MemberState.STABLE
        self.user_data = UserData(self.generation, self.assignment)
        if self.commits_before_joining:
            self.commit_ms = self.now + self.settings.auto_commit_interval_ms
        new = self.assignment & ~self.owned
        revoked = self.owned & ~self.assignment
        self.owned |= new
        if revoked:
            self.rejoin_needed = True
            self.begin_revocation(revoked)
        self.observer.take(self, new)
        self.rejoin_at_once()

    def rejoin_at_once(self) -> None:
        """Kafka's consumer begins the second round in the poll that has given partitions up, and not in the next."""
        if self.commits_before_joining and self.rejoin_needed and not self.revoking and not self.is_closing:
            self.join()

    # -- joining

    def join(self) -> None:
        """Begin to join. An eager consumer gives up its partitions first."""
        self.member_state = MemberState.JOINING
        self.must_rejoin = False
        self.rejoin_needed = False
        self.awaited = {
            number: request for number, request in self.awaited.items() if type(request) is not SyncGroupRequest
        }
        keeps_partitions = self.is_cooperative or self.settings.switches.partitions_kept_while_joining
        dropped = self.unsubscribed if self.settings.scenario_switches.dropped_topics_go_first else 0
        if revoked := self.owned & dropped if keeps_partitions else self.owned:
            self.begin_revocation(revoked)
        elif self.commits_before_joining and self.settings.enable_auto_commit:
            self.revocation_end = self.now + self.settings.max_poll_interval_ms
            self.prepare_join()
        else:
            self.send_join()
        self.observer.join(self)

    def prepare_join(self) -> None:
        """Commit the positions, and join when that has ended. The consumer goes on reading."""
        is_awaiting = self.prepares_join and self.is_awaiting(OffsetCommitRequest)
        self.prepares_join = True
        if self.now >= self.revocation_end or not (is_awaiting or self.commit(self.owned)):
            self.send_join()

    def send_join(self) -> None:
        """Send JoinGroup, unless one is in flight already."""
        self.prepares_join = False
        if self.now >= self.retry_ms and not self.is_awaiting(JoinGroupRequest):
            self.joined_subscription = self.subscription
            owned = self.owned if self.is_cooperative else 0
            user_data = NO_USER_DATA if self.is_cooperative else self.user_data
            self.requests.append(
                JoinGroupRequest(
                    member_id=self.member_id,
                    spare=self.spare_ids[0],
                    instance_id=self.instance,
                    generation=self.generation,
                    owned=owned,
                    user_data=user_data,
                    topics=self.subscription,
                    has_changed_topics=self.has_changed_topics,
                )
            )

    def handle_group_response(self, request: Request, response: Response) -> None:
        """Take the response to a request of the group's protocol."""
        if response.error is Error.FENCED_INSTANCE_ID:
            if isinstance(request, MEMBER_REQUESTS) and request.member_id == self.member_id:
                self.lose_partitions()
                self.end_membership()
        elif isinstance(response, JoinGroupResponse) and self.member_state is MemberState.JOINING:
            self.handle_join(response)
        elif isinstance(response, SyncGroupResponse) and self.member_state is MemberState.SYNCING:
            self.handle_sync(response)
        elif isinstance(response, HeartbeatResponse) and isinstance(request, HeartbeatRequest):
            self.handle_heartbeat(request, response)

    def handle_join(self, response: JoinGroupResponse) -> None:
        """Learn of the new generation. The leader assigns the partitions."""
        if response.error is Error.MEMBER_ID_REQUIRED:
            self.use_member_id(response.member_id)
            self.send_join()
        elif response.error is Error.GROUP_MAX_SIZE_REACHED:
            # Kafka's consumer fails for good. Here, its application starts it again.
            self.retry_ms = self.now + self.settings.heartbeat_interval_ms
            self.refusal = None if self.member_id == NO_MEMBER else Error.UNKNOWN_MEMBER_ID
        elif response.error in REFUSALS:
            self.refusal = response.error
        elif response.error is Error.NONE:
            self.use_member_id(response.member_id)
            has_missed_generation = response.generation != self.generation + 1 and self.owned != 0
            if has_missed_generation and not self.settings.switches.missed_generation_ignored:
                self.lose_partitions()
                self.rejoin_needed = True
            self.generation = response.generation
            self.member_state = MemberState.SYNCING
            self.takeover = self.takeover_in(response)
            if response.members is None:
                self.assigned_topics = None
            assignments = None if response.members is None else self.assign(response.members)
            self.requests.append(SyncGroupRequest(self.member_id, self.instance, self.generation, assignments))
            self.observer.take_generation(self)

    def use_member_id(self, member_id: int) -> None:
        """Take over the member id that the coordinator names."""
        self.member_id = member_id
        if member_id == self.spare_ids[0]:
            self.spare_ids = self.spare_ids[1:]

    def handle_sync(self, response: SyncGroupResponse) -> None:
        """Learn of the assignment."""
        if response.error is Error.NONE:
            self.member_state = MemberState.ASSIGNED
            self.assignment = response.assignment
        else:
            self.fail(response.error)

    def fail(self, error: Error) -> None:
        """Join again after an error."""
        self.must_rejoin = True
        if error in REFUSALS:
            self.refusal = error

    def heed_refusal(self, request: Request, error: Error) -> None:
        """Join again if the error of a commit asks for that. Of a true one, the next heartbeat tells too."""
        is_current = isinstance(request, OffsetCommitRequest) and request.generation == self.generation
        if not is_current or self.refusal_of_commit():
            return
        if error in REFUSALS:
            if self.member_state is not MemberState.STABLE or self.revoking:
                self.observer.expel_falsely(self)
            self.failed_commit = max(self.awaited, default=0) + 1  # so it ends no revocation: the partitions are lost
            self.fail(error)
        elif error is Error.REBALANCE_IN_PROGRESS and self.member_state is MemberState.STABLE:
            self.fail(error)

    def repeat(self, request: Request) -> None:
        """Join again if a SyncGroup has got no response. The next poll repeats a JoinGroup."""
        if isinstance(request, SyncGroupRequest) and self.member_state is MemberState.SYNCING:
            self.must_rejoin = True

    def assign(self, members: tuple[ClaimingMember, ...]) -> dict[int, PartitionSet]:
        """Assign the partitions to all members."""
        switches = self.settings.switches
        assignor = self.settings.assignor
        if self.assigned_topics is None or self.assigned_topics.generation != self.generation:
            self.assigned_topics = AssignedTopics(self.generation, self.topics())
        topics = self.assigned_topics.topics
        if assignor == "sticky":
            members = tuple(
                member._replace(generation=member.user_data.generation, owned=member.user_data.partitions)
                for member in members
            )
            if switches.generation_of_user_data_ignored:
                return run_assignor(assign_sticky_by_belief, members, topics)
        return assign("sticky" if switches.assigned_at_once else assignor, members, topics)

    # -- heartbeats

    def heartbeat(self, now: int) -> None:
        """Send a heartbeat, or leave if the application has not polled for too long. A static member falls silent."""
        self.now = now
        is_member = self.generation != NO_GENERATION and self.refusal is None
        if (
            self.is_closed
            or not is_member
            or self.member_state is MemberState.JOINING
            or self.is_awaiting(HeartbeatRequest)
        ):
            return
        if now - self.polled_ms > self.settings.max_poll_interval_ms:
            if self.instance is None:
                self.requests.append(LeaveGroupRequest(self.member_id))
            self.fail(Error.UNKNOWN_MEMBER_ID)
        else:
            self.requests.append(HeartbeatRequest(self.member_id, self.instance, self.generation))

    def handle_heartbeat(self, request: HeartbeatRequest, response: HeartbeatResponse) -> None:
        """Join again if the coordinator asks for it, or does not know the consumer. Old news is ignored."""
        is_current = (request.member_id, request.generation) == (self.member_id, self.generation)
        is_ignored = not is_current or self.member_state is MemberState.JOINING
        if is_ignored and not self.settings.switches.heartbeat_resets_joining_consumer:
            return
        if response.error is Error.REBALANCE_IN_PROGRESS:
            self.must_rejoin = True
        elif response.error in REFUSALS:
            self.fail(response.error)
