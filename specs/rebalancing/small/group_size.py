"""How a coordinator keeps a group within `group.max.size` while consumers join at the same time.

What is modelled: a coordinator that handles requests in several threads. A thread looks for the group of a JoinGroup,
creates it if there is none, and then takes the group's lock to add the member. A consumer without a member id is told
one first, and joins with it (KIP-394). The limit may be lowered while the brokers restart. Then a coordinator loads a
group that is too large, and all members have to join again.

A consumer that is refused stops for good. So the coordinator must refuse those that join last. If it refuses the first
ones, it does so again after each fail-over, until hardly anybody is left.

The shortest way to go wrong: two threads look for the group and find none. One of them creates it and adds its member.
The other one takes this group for its own new one, which can't be full, and adds a member without looking at the size.

Source: KIP-389, KIP-394; KAFKA-9844 and KAFKA-9885; GroupCoordinator.handleJoinGroup and acceptJoiningMember of Apache
Kafka up to 3.x, and GroupMetadataManager.acceptJoiningMember, which has one thread for each partition of the log.
Left out: static members, which count while they are away; assignments (see `classic_group`).
"""

from typing import Final

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    Array,
    Bool,
    Eventually,
    Expect,
    Fairness,
    Id,
    Int,
    Record,
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    contains,
    count,
    insert,
    remove,
)

CONSUMERS = bound("consumers", 3, low=2, high=5, doc="consumers that want to join")
MAX_SIZE = bound("max_size", 2, low=1, high=4, doc="members that the group may have")
MAX_FAIL_OVERS = bound("max_fail_overs", 2, low=0, high=4, doc="how often the coordinator fails over")

CONSUMER = Id("consumer", CONSUMERS)

IDLE: Final = 0
GROUP_MISSING: Final = 1
"""A thread has its JoinGroup, and has found no group."""
GROUP_FOUND: Final = 2
"""A thread has its JoinGroup, and the group."""
HAS_MEMBER_ID: Final = 3
MEMBER: Final = 4
REFUSED: Final = 5
"""GROUP_MAX_SIZE_REACHED is fatal for a consumer."""

BOUNDS = {"consumers": 3, "max_size": 2, "max_fail_overs": 2}

NEW_GROUP_NOT_CHECKED = ablation(
    "new_group_not_checked",
    "G16, KAFKA-9844: a thread that has found no group adds its member without looking at the size.",
    Expect("group_is_within_its_limit", 7, BOUNDS),
)
MEMBER_IDS_NOT_CHECKED = ablation(
    "member_ids_not_checked",
    "KAFKA-9885: whoever joins with a member id is let in, although the group has become full since it got the id.",
    Expect("group_is_within_its_limit", 8, BOUNDS),
)
FIRST_ONES_REFUSED = ablation(
    "first_ones_refused",
    "KAFKA-9885: in a group that is too large, those are refused that join first.",
    Expect("group_is_full", 13, BOUNDS),
)


class State(Record):
    """The group in the coordinator's memory and in its log, and how far each consumer is."""

    is_limited = Bool()
    """Whether `group.max.size` is configured yet."""
    exists = Bool()
    is_rebalancing = Bool()
    members = SetOf(CONSUMER)
    awaiting_join = SetOf(CONSUMER)
    """The members whose JoinGroup waits for the others."""
    log = SetOf(CONSUMER)
    """The members of the last generation."""
    consumers = Array(Int(IDLE, REFUSED, names=("IDLE", "MISSING", "FOUND", "HAS_ID", "MEMBER", "REFUSED")), CONSUMER)
    fail_overs = Int(0, MAX_FAIL_OVERS)


@action(is_limited=Bool())
def initial(s: State, is_limited: bool) -> None:
    """There is no group."""
    s.is_limited = is_limited


def is_full(s: State, size: int) -> bool:
    """Whether so many members are the most that there may be."""
    return s.is_limited and size >= MAX_SIZE


def is_accepted(s: State, consumer: int) -> bool:
    """Whether the group has room for a consumer.

    While members join again, only those count that have done so. So the last ones find no place in a group that is too
    large.
    """
    if FIRST_ONES_REFUSED and contains(s.members, consumer):
        return not s.is_limited or count(s.members) <= MAX_SIZE
    return not is_full(s, count(s.awaiting_join if s.is_rebalancing else s.members))


def refuse(s: State, consumer: int) -> None:
    """Respond with GROUP_MAX_SIZE_REACHED."""
    s.consumers[consumer] = REFUSED
    s.members = remove(s.members, consumer)


def add_member(s: State, consumer: int) -> None:
    """Let a consumer wait for the next generation."""
    s.consumers[consumer] = MEMBER
    s.members = insert(s.members, consumer)
    if not s.is_rebalancing:
        s.is_rebalancing = True
        s.awaiting_join = 0
    s.awaiting_join = insert(s.awaiting_join, consumer)


@action(consumer=CONSUMER)
def find_group(s: State, consumer: int) -> bool:
    """A JoinGroup without a member id arrives, and its thread looks for the group. It creates the group if need be."""
    if s.consumers[consumer] != IDLE:
        return False
    if s.exists or not NEW_GROUP_NOT_CHECKED:
        s.exists = True
        s.consumers[consumer] = GROUP_FOUND
    else:
        s.consumers[consumer] = GROUP_MISSING
    return True


@action(consumer=CONSUMER, is_told_id=Bool())
def join(s: State, consumer: int, is_told_id: bool) -> bool:
    """The thread has the group's lock. It adds the member, or only tells the consumer a member id to join with."""
    if s.consumers[consumer] not in (GROUP_MISSING, GROUP_FOUND):
        return False
    s.exists = True
    if s.consumers[consumer] == GROUP_FOUND and not is_accepted(s, consumer):
        refuse(s, consumer)
    elif is_told_id:
        s.consumers[consumer] = HAS_MEMBER_ID
    else:
        add_member(s, consumer)
    return True


@action(consumer=CONSUMER)
def join_with_member_id(s: State, consumer: int) -> bool:
    """A consumer joins with the member id that it was told, or a member joins again."""
    is_new = s.consumers[consumer] == HAS_MEMBER_ID
    is_asked = s.consumers[consumer] == MEMBER and s.is_rebalancing and not contains(s.awaiting_join, consumer)
    if not is_new and not is_asked:
        return False
    if is_accepted(s, consumer) or (is_new and MEMBER_IDS_NOT_CHECKED):
        add_member(s, consumer)
    else:
        refuse(s, consumer)
    return True


@action()
def complete_join(s: State) -> bool:
    """All members have joined, or were refused. The next generation begins."""
    if not s.is_rebalancing or s.members == 0:
        return False
    if any(contains(s.members & ~s.awaiting_join, c) and s.consumers[c] == MEMBER for c in range(CONSUMERS)):
        return False
    s.members = s.awaiting_join
    s.awaiting_join = 0
    s.is_rebalancing = False
    s.log = s.members
    return True


@action(is_limited=Bool())
def fail_over(s: State, is_limited: bool) -> bool:
    """Another broker loads the group, maybe with a new limit. Whoever is not in the log must join anew."""
    if s.fail_overs >= MAX_FAIL_OVERS or (s.is_limited and not is_limited):
        return False
    s.fail_overs = s.fail_overs + 1
    s.is_limited = is_limited
    s.members = s.log
    s.exists = s.log != 0
    s.awaiting_join = 0
    s.is_rebalancing = is_limited and count(s.log) > MAX_SIZE
    for c in range(CONSUMERS):
        if s.consumers[c] != REFUSED:
            s.consumers[c] = MEMBER if contains(s.log, c) else IDLE
    return True


# ----------------------------------------------------------------------------------------------------- what must hold


def group_is_within_its_limit(s: State) -> bool:
    """GRP-4: a generation has no more members than `group.max.size` allows.

    Harm: The group has more members than group.max.size allows.
    """
    return s.is_rebalancing or not s.is_limited or count(s.members) <= MAX_SIZE


def group_is_full(s: State) -> bool:
    """GRP-5: if a consumer was refused, the group has as many members as it may have.

    Harm: A consumer was refused, although the group has fewer members than group.max.size.
    """
    return all(s.consumers[c] != REFUSED for c in range(CONSUMERS)) or count(s.members) == MAX_SIZE


def consumers_are_answered(s: State) -> bool:
    """GRP-5: every consumer that wants to join becomes a member or hears that there is no room."""
    return all(s.consumers[c] in (MEMBER, REFUSED) for c in range(CONSUMERS))


# ----------------------------------------------------------------------------------------------- what must be possible


def group_becomes_full_meanwhile(s: State) -> bool:
    """A consumer has a member id for a group that has become full."""
    return is_full(s, count(s.members)) and any(s.consumers[c] == HAS_MEMBER_ID for c in range(CONSUMERS))


def group_is_too_large(s: State) -> bool:
    """A coordinator has loaded a group with more members than are allowed now."""
    return CONSUMERS <= MAX_SIZE or (s.is_limited and count(s.members) > MAX_SIZE)


FAIRNESS = Fairness((find_group, join, join_with_member_id, complete_join), strong=True, each=True)

SPEC = Spec(
    name="group_size",
    doc="Consumers join a group that may have only so many members (KIP-389).",
    state=State,
    initial=initial,
    actions=(find_group, join, join_with_member_id, complete_join, fail_over),
    invariants=(group_is_within_its_limit,),
    reachable=(group_becomes_full_meanwhile, group_is_too_large),
    liveness=(
        Eventually("group_is_full", group_is_full, (FAIRNESS,)),
        Eventually("consumers_are_answered", consumers_are_answered, (FAIRNESS,)),
    ),
)
LISTING = Listing()
