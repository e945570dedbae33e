"""How the members of `classic_group` join: the coordinator waits for all, and begins the next generation.

Source: classicGroupJoin and completeClassicGroupJoin of Apache Kafka's GroupMetadataManager.
Left out: the delay of the first rebalance; member ids that nobody has joined with.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, Maybe, action, contains, insert, needs, not_local, remove, step_of
from logproof.specs.rebalancing.classic_group_offsets import ablations, coordinator, state
from logproof.specs.rebalancing.classic_group_offsets.consumers import count_disturbance, may_disturb
from logproof.specs.rebalancing.classic_group_offsets.state import (
    MAX_GENERATION,
    MEMBER,
    MEMBERS,
    NEW_LEADERS,
    PARTITIONS,
    State,
)


def is_answered_at_once(s: State, member: int) -> bool:
    """Whether a JoinGroup changes nothing, because its member has not changed and does not lead a stable group."""
    c = s.consumers[member]
    is_same = s.group.claims[member] == c.owned and s.group.claim_generations[member] == c.generation
    if not contains(s.group.members, member) or s.state == state.PREPARING_REBALANCE:
        return False
    if s.is_cooperative and not is_same:
        return False
    return s.state == state.COMPLETING_REBALANCE or s.group.leader != member


def is_unknown(s: State, member: int) -> bool:
    """Whether a consumer joins with a member id that the coordinator has removed."""
    names_member_id = s.consumers[member].generation != 0
    return names_member_id and not contains(s.group.members, member) and not ablations.UNKNOWN_MEMBER_JOINS


@upholds("GRP-1.owner", "GRP-1.fenced", "GRP-3.unique")
@step_of("coordinator")
@not_local("a request is no message, so the coordinator reads it from its consumer's state when it handles it")
@action(member=MEMBER)
def coordinator_handle_join(s: State, member: int) -> bool:
    """A JoinGroup arrives, which starts a rebalance, unless it changes nothing. Then the member is told its generation.

    A consumer that names a member id must still be a member. Otherwise it hears that it has lost its partitions.
    A member that has waited for its response for too long may have sent it again.
    """
    if s.consumers[member].state != state.JOINING or contains(s.awaiting_join & ~s.late_joins, member):
        return False
    if is_unknown(s, member):
        return False  # GRP-1.fenced: the consumer is no member any more
    if state.has_other_member_id(s, member) and not ablations.INSTANCE_JOINS_TWICE:
        return False  # GRP-3.unique: the instance id belongs to another member id
    if is_answered_at_once(s, member):
        coordinator.answer_join(s, member)
        return True
    is_needed = s.responses[member].kind == state.NOTHING
    if s.last_generation >= MAX_GENERATION or not may_disturb(s, is_needed):
        return False
    count_disturbance(s, is_needed)
    state.drop_response(s, member)
    await_others(s, member, s.consumers[member].owned, s.consumers[member].generation)
    s.late_joins = remove(s.late_joins, member)
    s.group.instance_ids[member] = s.consumers[member].instance_id
    return True


def await_others(s: State, member: int, claims: int, generation: int) -> None:
    """Respond to a member's JoinGroup when all others have joined, too."""
    if s.state != state.PREPARING_REBALANCE:
        coordinator.prepare_rebalance(s)
    s.group.members = insert(s.group.members, member)
    s.group.claims[member] = claims
    s.group.claim_generations[member] = generation
    s.awaiting_join = insert(s.awaiting_join, member)


@upholds("GRP-1")
@step_of("coordinator")
@needs(state.MAX_DISTURBANCES, MEMBERS - 1)
@action(member=MEMBER)
def coordinator_handle_late_join(s: State, member: int) -> bool:
    """A JoinGroup arrives that its consumer has sent again since, so it does not wait for this response."""
    request = s.late_requests[member]
    if not request.is_sent or s.last_generation >= MAX_GENERATION:
        return False
    if contains(s.group.members, member) and not contains(s.awaiting_join, member):
        await_others(s, member, request.claims, request.generation)
        s.late_joins = insert(s.late_joins, member)
    coordinator.drop_late_request(s, member)
    return True


def missing_members(s: State, are_static: bool) -> int:
    """The static or the dynamic members that have not joined yet. Static ones that are away do not count."""
    missing = 0
    for m in range(MEMBERS):
        is_static = s.group.instance_ids[m] != 0
        if is_static == are_static and not (is_static and s.consumers[m].state == state.ABSENT):
            missing = insert(missing, m)
    return missing & s.group.members & ~s.awaiting_join


def may_lead(s: State, leader: int) -> bool:
    """Whether a member may lead the next generation: any that has joined. Only an empty group has no leader."""
    if leader == NONE:
        return s.group.members == 0
    if not NEW_LEADERS and contains(s.awaiting_join, s.group.leader):
        return leader == s.group.leader
    return contains(s.awaiting_join, leader)


@upholds("GRP-1.owner", log="GRP-4")
@step_of("coordinator")
@not_local("a request is no message, so the coordinator reads it from its consumer's state when it handles it")
@action(leader=Maybe(MEMBER))
def coordinator_complete_join(s: State, leader: int) -> bool:
    """All members have joined, or none is left: the next generation begins. Any member that has joined may lead it.

    Static members are waited for only so long. They stay in the group, and learn later that they have missed it.
    """
    if s.state != state.PREPARING_REBALANCE or (s.awaiting_join == 0 and s.group.members != 0):
        return False
    # All dynamic members must have joined. To go on without a static member counts as a disturbance.
    is_complete = missing_members(s, True) == 0
    if missing_members(s, False) != 0 or not may_lead(s, leader):
        return False
    if not may_disturb(s, is_complete):
        return False
    count_disturbance(s, is_complete)
    s.last_generation = s.last_generation + 1
    s.group.generation = s.last_generation
    s.group.leader = leader
    for m in range(MEMBERS):
        if contains(s.awaiting_join, m):
            coordinator.answer_join(s, m)
    s.awaiting_join = 0
    s.late_joins = 0
    if leader == NONE:
        s.state = state.EMPTY
        s.log = s.group
        return True
    s.state = state.COMPLETING_REBALANCE
    s.listed_members = s.group.members
    for p in range(PARTITIONS):
        s.unassigned = insert(s.unassigned, p)
    return True


@upholds("GRP-5")
@action(member=MEMBER, unheard=MEMBER)
def coordinator_add_unheard_member(s: State, member: int, unheard: int) -> bool:
    """A new consumer has heard nothing, and joins again. The coordinator takes it for another one, with another id.

    This is before KIP-394, which makes a consumer join with the id that it was told.
    """
    if s.consumers[member].state != state.JOINING or s.consumers[member].generation != 0:
        return False
    if s.consumers[unheard].state != state.ABSENT or contains(s.group.members | s.log.members, unheard):
        return False
    if s.last_generation >= MAX_GENERATION:
        return False
    await_others(s, unheard, 0, 0)  # it claims no partitions, and is in no generation
    s.late_joins = insert(s.late_joins, unheard)
    return True
