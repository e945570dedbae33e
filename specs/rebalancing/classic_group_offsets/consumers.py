"""The consumers of a group with the classic protocol: they join, take their assignments, and leave or crash.

The state stores no current request: one is on its way as long as its consumer waits. It may arrive late, again and
again, or never. A *disturbance* is an event that forces a needless rebalance, such as a crash. Their number is bounded,
since a group can settle only after the last one.

An action returns False if it can't happen in the state. `@upholds` names the guarantees that rest on it, such as REP-1.
A flag that `ablation` declares injects a known bug, and is normally False.

Source: AbstractCoordinator.joinGroupIfNeeded, its response handlers, and ConsumerCoordinator.onJoinPrepare and
onJoinComplete of Apache Kafka; KIP-62, KIP-429.
Left out: heartbeats as messages. A consumer may learn at any time what a heartbeat response would tell it.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import action, contains, is_subset, needs, not_local, step_of
from logproof.specs.rebalancing.classic_group_offsets import ablations, state
from logproof.specs.rebalancing.classic_group_offsets.state import INSTANCE, MAX_DISTURBANCES, MEMBER, MEMBERS, State


def may_disturb(s: State, is_needed: bool) -> bool:
    """Whether a step is allowed: always if the group needs it, and otherwise while disturbances are left."""
    return is_needed or s.disturbances < MAX_DISTURBANCES


def count_disturbance(s: State, is_needed: bool) -> None:
    """Count a step that disturbs the group."""
    if not is_needed:
        s.disturbances = s.disturbances + 1


def needs_to_join(s: State, member: int) -> bool:
    """Whether a consumer has a reason to join: it is in no generation, or the coordinator asks it to."""
    if s.state == state.PREPARING_REBALANCE or not state.is_in_generation(s, member):
        return True
    return s.consumers[member].rejoin_needed and s.consumers[member].state == state.MEMBER_OF_GROUP


@upholds("GRP-3")
@step_of("member")
@not_local("it reads another node only to decide whether the step counts as a disturbance")
@needs(state.INSTANCES)
@action(member=MEMBER, instance_id=INSTANCE)
def consumer_become_static(s: State, member: int, instance_id: int) -> bool:
    """A consumer is configured with an instance id before it starts. A duplicate id is a disturbance."""
    c = s.consumers[member]
    is_unique = not any(s.consumers[m].instance_id == instance_id for m in range(MEMBERS))
    if c.state != state.ABSENT or c.instance_id != 0 or instance_id == 0 or not may_disturb(s, is_unique):
        return False
    count_disturbance(s, is_unique)
    c.instance_id = instance_id
    return True


@upholds("GRP-1.owner", owned="GRP-2.eager")
@step_of("member")
@not_local("heartbeats and error responses are no messages, so the consumer reads the coordinator's state")
@action(member=MEMBER)
def consumer_join(s: State, member: int) -> bool:
    """A consumer starts to join. It gives up its partitions before, unless the group rebalances cooperatively.

    A new consumer gets a member id that is not in use.
    """
    c = s.consumers[member]
    if c.state in (state.JOINING, state.STALLED) or (
        c.state == state.ABSENT and contains(s.group.members | s.log.members, member)
    ):
        return False
    is_needed = needs_to_join(s, member)
    if not may_disturb(s, is_needed):
        return False
    count_disturbance(s, is_needed)
    if not s.is_cooperative and not ablations.PARTITIONS_KEPT_WHILE_JOINING:
        c.owned = 0
    c.state = state.JOINING
    c.rejoin_needed = False
    state.drop_response(s, member)
    return True


@upholds("GRP-1")
@step_of("member")
@not_local("heartbeats and error responses are no messages, so the consumer reads the coordinator's state")
@needs(MAX_DISTURBANCES, MEMBERS - 1)
@action(member=MEMBER)
def consumer_repeat_join(s: State, member: int) -> bool:
    """A consumer has no response to its JoinGroup in time, and sends it again. The first one may still arrive.

    That first copy claims partitions that the consumer may have lost by then. A new consumer claims none, and is left
    out.
    """
    request = s.late_requests[member]
    if s.consumers[member].state != state.JOINING or request.is_sent or s.disturbances >= MAX_DISTURBANCES:
        return False
    if s.consumers[member].generation == 0 or contains(s.awaiting_join, member):
        return False
    s.disturbances = s.disturbances + 1
    request.is_sent = True
    request.generation = s.consumers[member].generation
    request.claims = s.consumers[member].owned
    return True


@upholds("GRP-1.owner")
@step_of("member")
@action(member=MEMBER)
def consumer_handle_join_response(s: State, member: int) -> bool:
    """A consumer hears that it is in a new generation, and asks for its assignment.

    If it has missed a generation, another member may have got its partitions, so it has lost them.
    """
    if s.responses[member].kind != state.JOINED:
        return False
    c = s.consumers[member]
    if c.generation + 1 != s.responses[member].generation and not ablations.MISSED_GENERATION_IGNORED:
        c.rejoin_needed = c.owned != 0
        c.owned = 0
    c.generation = s.responses[member].generation
    c.state = state.SYNCING
    state.drop_response(s, member)
    return True


@upholds("GRP-1.owner", owned="GRP-2.moved")
@step_of("member")
@action(member=MEMBER)
def consumer_handle_sync_response(s: State, member: int) -> bool:
    """A consumer gives up the partitions that it is not assigned, and starts to consume the new ones.

    If it has given up any, it joins again, so that another member can get them.
    """
    if s.responses[member].kind != state.ASSIGNED:
        return False
    c = s.consumers[member]
    c.rejoin_needed = c.rejoin_needed or not is_subset(c.owned, s.responses[member].assignment)
    c.owned = s.responses[member].assignment
    c.state = state.MEMBER_OF_GROUP
    state.drop_response(s, member)
    return True


@upholds("GRP-1.owner")
@step_of("member")
@not_local("heartbeats and error responses are no messages, so the consumer reads the coordinator's state")
@needs(MAX_DISTURBANCES)
@action(member=MEMBER)
def consumer_lose_membership(s: State, member: int) -> bool:
    """A consumer hears that it is no member, or in an old generation: it has lost its partitions, and must join.

    If another consumer has taken its instance id, it stops for good.
    """
    c = s.consumers[member]
    if s.responses[member].kind == state.FENCED:
        reset(s, member, state.ABSENT)
        return True
    if c.generation == 0 or c.state == state.STALLED or contains(s.awaiting_join | s.awaiting_sync, member):
        return False
    is_refused = not contains(s.group.members, member) or ablations.HEARTBEAT_RESETS_JOINING_CONSUMER
    if c.state == state.JOINING and not is_refused:
        return False
    is_needed = not state.is_in_generation(s, member)
    if not may_disturb(s, is_needed):
        return False
    count_disturbance(s, is_needed)
    reset(s, member, state.ABSENT if state.has_other_member_id(s, member) else state.UNJOINED)
    return True


@upholds("GRP-1")
@step_of("member")
@needs(MAX_DISTURBANCES)
@action(member=MEMBER)
def consumer_leave(s: State, member: int) -> bool:
    """A consumer leaves or crashes. The coordinator hears of it, or its session times out."""
    if s.consumers[member].state == state.ABSENT or s.disturbances >= MAX_DISTURBANCES:
        return False
    s.disturbances = s.disturbances + 1
    reset(s, member, state.ABSENT)
    return True


@upholds("GRP-1")
@step_of("member")
@needs(MAX_DISTURBANCES)
@action(member=MEMBER)
def consumer_stall(s: State, member: int) -> bool:
    """A consumer's application hangs. Its heartbeats go on, so its session does not time out."""
    if s.consumers[member].state in (state.ABSENT, state.STALLED) or s.disturbances >= MAX_DISTURBANCES:
        return False
    s.disturbances = s.disturbances + 1
    s.consumers[member].state = state.STALLED
    state.drop_response(s, member)
    return True


def reset(s: State, member: int, role: int) -> None:
    """Take a consumer out of its generation. `role` is its new state, ABSENT or UNJOINED."""
    s.consumers[member].state = role
    s.consumers[member].generation = 0
    s.consumers[member].owned = 0
    s.consumers[member].rejoin_needed = False
    if role == state.ABSENT:
        s.consumers[member].instance_id = 0
    state.drop_response(s, member)
