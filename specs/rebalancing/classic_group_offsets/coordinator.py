"""The coordinator of a group with the classic protocol: it takes the assignment, expels members, and fails over.

JoinGroup is in the module `joining`. The state does not store current requests: a JoinGroup or SyncGroup counts as in
flight while its consumer is JOINING or SYNCING. A *disturbance* is an event that forces another rebalance. A search
tries only a few of them.

An action returns False if it can't happen in the state. `@upholds` names the guarantees that rest on it, such as REP-1.
A flag that `ablation` declares injects a known bug, and is normally False.

Source: GroupMetadataManager.classicGroupJoin, classicGroupSync, prepareRebalance and completeClassicGroupJoin of Apache
Kafka.
Left out: the delay of the first rebalance; member ids that nobody has joined with; writes that fail.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, Maybe, action, contains, insert, is_subset, needs, not_local, remove, step_of
from logproof.specs.rebalancing.classic_group_offsets import ablations, state
from logproof.specs.rebalancing.classic_group_offsets.consumers import count_disturbance, may_disturb
from logproof.specs.rebalancing.classic_group_offsets.state import (
    MAX_DISTURBANCES,
    MAX_GENERATION,
    MEMBER,
    MEMBERS,
    OWNED,
    PARTITION,
    GroupMetadata,
    State,
)


def prepare_rebalance(s: State) -> None:
    """Begin a rebalance, and drop the waiting SyncGroups. Their consumers notice the new state, and join again."""
    s.state = state.PREPARING_REBALANCE
    s.awaiting_sync = 0
    s.listed_members = 0
    s.unassigned = 0
    for m in range(MEMBERS):
        s.group.assignment[m] = 0


def answer_join(s: State, member: int) -> None:
    """Send a member the current generation. If it no longer waits for that, the response is lost."""
    if s.consumers[member].state == state.JOINING and not contains(s.late_joins, member):
        s.responses[member].kind = state.JOINED
        s.responses[member].generation = s.group.generation


def answer_sync(s: State, member: int) -> None:
    """Send a member its assignment. If it no longer waits for that, the response is lost."""
    if s.consumers[member].state == state.SYNCING:
        s.responses[member].kind = state.ASSIGNED
        s.responses[member].generation = s.group.generation
        s.responses[member].assignment = s.group.assignment[member]


def remove_member(group: GroupMetadata, member: int) -> None:
    """Forget a member."""
    group.members = remove(group.members, member)
    group.claims[member] = 0
    group.claim_generations[member] = 0
    group.assignment[member] = 0
    group.instance_ids[member] = 0


def drop_late_request(s: State, member: int) -> None:
    """Clear the first copy of a JoinGroup that its consumer has sent twice. That copy has now arrived, or is lost."""
    s.late_requests[member].is_sent = False
    s.late_requests[member].generation = 0
    s.late_requests[member].claims = 0


def is_claimed(s: State, partition: int) -> bool:
    """Whether a member has joined with a partition that it owns, and the group rebalances cooperatively."""
    return s.is_cooperative and any(contains(s.group.claims[m], partition) for m in range(MEMBERS))


def is_withheld(s: State, partition: int, member: int) -> bool:
    """Whether a member can't get a partition yet, because another one has joined with it and has to give it up.

    If two members claim it, the one with the later generation wins, since the other has missed a rebalance (KIP-792).
    """
    if not is_claimed(s, partition) or ablations.ASSIGNED_AT_ONCE:
        return False
    generation = s.group.claim_generations[member] if contains(s.group.claims[member], partition) else 0
    return any(
        contains(s.group.claims[m], partition) and s.group.claim_generations[m] >= generation
        for m in range(MEMBERS)
        if m != member
    )


@upholds("GRP-1.owner")
@step_of("member")
@not_local("the leader reads and writes the coordinator's state, in place of a JoinGroup response and a SyncGroup")
@action(partition=PARTITION, member=Maybe(MEMBER))
def leader_assign(s: State, partition: int, member: int) -> bool:
    """The leader's assignor gives one partition to a member.

    The assignment in the leader's SyncGroup is built by one such step for each partition. `coordinator_handle_sync`
    then handles that request. In a cooperative group, the leader gives a partition to nobody (NONE) while its owner has
    to give it up. Otherwise two members would consume it at once. That takes another rebalance, so it is a disturbance.
    """
    leader = s.group.leader
    if not contains(s.unassigned, partition):
        return False
    if s.consumers[leader].state != state.SYNCING or not state.is_in_generation(s, leader):
        return False
    if member == NONE:
        if s.disturbances >= MAX_DISTURBANCES or not is_claimed(s, partition):
            return False
        s.disturbances = s.disturbances + 1
    elif not contains(s.listed_members, member) or is_withheld(s, partition, member):
        return False
    else:
        s.group.assignment[member] = insert(s.group.assignment[member], partition)
    s.unassigned = remove(s.unassigned, partition)
    return True


@upholds("GRP-1")
@step_of("member")
@not_local("the leader reads and writes the coordinator's state, in place of a JoinGroup response and a SyncGroup")
@action(partitions=OWNED)
def leader_omit(s: State, partitions: int) -> bool:
    """The leader leaves out some partitions, such as those to which nobody subscribes. No rebalance follows."""
    if partitions & ~s.unassigned != 0:
        return False
    s.unassigned = s.unassigned & ~partitions
    return True


@upholds("GRP-1.owner", "GRP-1.fenced", log="GRP-4")
@step_of("coordinator")
@not_local("a request is no message, so the coordinator reads it from its consumer's state when it handles it")
@action(member=MEMBER)
def coordinator_handle_sync(s: State, member: int) -> bool:
    """A SyncGroup arrives. That of the leader has the assignment, which goes to the log before anybody gets it."""
    if s.consumers[member].state != state.SYNCING:
        return False
    if not state.is_in_generation(s, member):
        return False  # GRP-1.fenced: the consumer is no member of the current generation
    if s.state not in (state.COMPLETING_REBALANCE, state.STABLE):
        return False
    if contains(s.awaiting_sync, member) or (member == s.group.leader and s.unassigned != 0):
        return False
    s.awaiting_sync = insert(s.awaiting_sync, member)
    if member == s.group.leader and s.state == state.COMPLETING_REBALANCE:
        s.state = state.STABLE
        s.listed_members = 0
        s.log = s.group
    if s.state == state.STABLE:
        for m in range(MEMBERS):
            if contains(s.awaiting_sync, m):
                answer_sync(s, m)
        s.awaiting_sync = 0
    return True


def is_overdue(s: State, member: int) -> bool:
    """Whether a member whose application hangs must be removed, although its heartbeats go on.

    Otherwise the group would never settle. The three conditions of the result are, in their order:
      1. A rebalance waits for the member. The rebalance timeout removes it.
      2. The member has not taken its assignment.
      3. In a cooperative group, it has to give up partitions and join again, so that others can get them.

    In the last case, its own client leaves after max.poll.interval.ms, which the spec treats as a removal too.
    """
    c = s.consumers[member]
    if c.state != state.STALLED or (s.state != state.PREPARING_REBALANCE and ablations.NO_SYNC_TIMEOUT):
        return False
    has_assignment = state.is_in_generation(s, member) and c.owned == s.group.assignment[member]
    must_join_again = not is_subset(s.group.claims[member], s.group.assignment[member])
    return s.state != state.STABLE or not has_assignment or must_join_again


@upholds("GRP-1")
@step_of("coordinator")
@not_local("it reads another node only to decide whether the step counts as a disturbance")
@needs(MAX_DISTURBANCES)
@action(member=MEMBER)
def coordinator_expel(s: State, member: int) -> bool:
    """A member leaves, its session times out, or it does not join in time. The others rebalance.

    No timeout hits a running consumer while the coordinator holds its JoinGroup or SyncGroup.
    """
    is_absent = s.consumers[member].state == state.ABSENT
    is_needed = is_absent or is_overdue(s, member)
    if not contains(s.group.members, member):
        return False
    if contains(s.awaiting_join | s.awaiting_sync, member) and not is_absent:
        return False
    if s.last_generation >= MAX_GENERATION or not may_disturb(s, is_needed):
        return False
    count_disturbance(s, is_needed)
    prepare_rebalance(s)
    s.awaiting_join = remove(s.awaiting_join, member)
    s.late_joins = remove(s.late_joins, member)
    remove_member(s.group, member)
    return True


@upholds("GRP-4")
@step_of("coordinator")
@needs(MAX_DISTURBANCES)
@action()
def coordinator_fail_over(s: State) -> bool:
    """Another broker becomes coordinator, and has what is in the log. Waiting consumers must ask it again."""
    if s.disturbances >= MAX_DISTURBANCES:
        return False
    s.disturbances = s.disturbances + 1
    for m in range(MEMBERS):
        drop_late_request(s, m)
    s.group = s.log
    if ablations.GENERATION_REUSED:
        s.last_generation = s.log.generation
    s.awaiting_join = 0
    s.late_joins = 0
    s.awaiting_sync = 0
    s.listed_members = 0
    s.unassigned = 0
    s.state = state.EMPTY if s.group.members == 0 else state.STABLE
    return True
