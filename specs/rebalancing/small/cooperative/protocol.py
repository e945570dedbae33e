"""Cooperative rebalances: members keep their partitions while they rejoin, and revoke them before others get them.

The model has one group, whose coordinator never fails. A member joins with its claim: the partitions that it owns. When
all have joined, the leader, who sees only the claims, assigns each partition to any member. But a partition that
another member claims is withheld, and has no owner in this generation. Each member takes its assignment in its own time
and in one step: it revokes what is not in it, and starts to own what is new. If it has not done so when it rejoins, it
never does. Members join, rejoin and leave at any time, and own nothing after leaving. A member that the coordinator
expels continues for a while without knowing. It no longer counts as an owner, and it gives up all partitions before it
rejoins.

The shortest way to go wrong: A owns p. B joins, and A rejoins with its claim to p. The leader assigns p to B at once. B
takes its assignment first, and both own p.

Source: KIP-429; CooperativeStickyAssignor, ConsumerCoordinator and AbstractCoordinator of Apache Kafka; KAFKA-12984.
Left out: how balanced the assignments are and how many partitions move (see `model.group.assignors`), so any member may
start the rejoin that follows a revocation; claims with a generation (KIP-792), by which a leader tells old ones from
new; commits of expelled members, which are fenced (see `specs.offsets`).
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    Array,
    Bool,
    Expect,
    Id,
    Int,
    Record,
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    contains,
    insert,
    is_subset,
    remove,
)

MEMBERS = bound("members", 3, low=2, high=4, doc="consumers that may be in the group")
PARTITIONS = bound("partitions", 2, low=1, high=3, doc="partitions that all of them subscribe to")
MAX_GENERATION = bound("max_generation", 4, low=1, high=5, doc="completed rebalances")

MEMBER = Id("member", MEMBERS)
PARTITION = Id("partition", PARTITIONS)
OWNED = SetOf(PARTITION)


# ------------------------------------------------------------------------------------------------------------ the state


class State(Record):
    """The coordinator's group, and the partitions that each consumer owns, whether it is a member or not."""

    members = SetOf(MEMBER)
    rebalancing = Bool()
    joined = SetOf(MEMBER)
    """The members that have joined the current rebalance."""
    undecided = SetOf(PARTITION)
    """The partitions that the leader has not assigned yet. It starts to assign when all members have joined."""
    generation = Int(0, MAX_GENERATION)
    claims = Array(OWNED, MEMBER)
    assignment = Array(OWNED, MEMBER)
    waiting = SetOf(MEMBER)
    """The members that may still take their latest assignment."""
    owned = Array(OWNED, MEMBER)


def initial(s: State) -> None:
    """The group has no members."""
    s.rebalancing = False


# -------------------------------------------------------------------------------------------------------- the ablations

ASSIGNED_AT_ONCE = ablation(
    "assigned_at_once",
    "The leader gives a partition to its new owner in the same generation that takes it from the old one.",
    Expect("one_owner", 7, {"members": 2, "partitions": 1, "max_generation": 3}),
)
STALE_ASSIGNMENT_TAKEN = ablation(
    "stale_assignment_taken",
    "G12: a member that has rejoined still takes the previous assignment, which its claim does not include.",
    Expect("one_owner", 7, {"members": 2, "partitions": 1, "max_generation": 3}),
)
CLAIMS_WHAT_WAS_ASSIGNED = ablation(
    "claims_what_was_assigned",
    "G02: a member claims its latest assignment even if it missed it, and still owns its old partitions.",
    Expect("one_owner", 10, {"members": 2, "partitions": 1, "max_generation": 3}),
)
EXPELLED_KEEPS_PARTITIONS = ablation(
    "expelled_keeps_partitions",
    "G02, KAFKA-12984: an expelled member rejoins with its old partitions, which another member may own by now.",
    Expect("one_owner", 8, {"members": 2, "partitions": 1, "max_generation": 3}),
)


# ---------------------------------------------------------------------------------------------------------- the members


def begin_rebalance(s: State) -> None:
    """Start a rebalance, in which all members must join again, unless one has started already."""
    if not s.rebalancing:
        s.rebalancing = True
        s.joined = 0


@action(member=MEMBER)
def join(s: State, member: int) -> bool:
    """A consumer joins, or a member rejoins, with its claim. It no longer takes an older assignment."""
    if s.undecided != 0 or s.generation >= MAX_GENERATION or contains(s.joined, member):
        return False
    begin_rebalance(s)
    if not contains(s.members, member) and not EXPELLED_KEEPS_PARTITIONS:
        s.owned[member] = 0
    s.members = insert(s.members, member)
    s.joined = insert(s.joined, member)
    s.claims[member] = s.assignment[member] if CLAIMS_WHAT_WAS_ASSIGNED else s.owned[member]
    if not STALE_ASSIGNMENT_TAKEN:
        s.waiting = remove(s.waiting, member)
    return True


@action(member=MEMBER)
def take_assignment(s: State, member: int) -> bool:
    """A member that has not rejoined yet receives its assignment."""
    if not contains(s.waiting, member):
        return False
    s.owned[member] = s.assignment[member]
    s.waiting = remove(s.waiting, member)
    return True


@action(member=MEMBER)
def leave(s: State, member: int) -> bool:
    """A member gives up its partitions and leaves the group."""
    if s.undecided != 0 or not contains(s.members, member):
        return False
    s.owned[member] = 0
    drop_member(s, member)
    return True


# ------------------------------------------------------------------------------------------------------ the coordinator


def drop_member(s: State, member: int) -> None:
    """Remove a member from the group. If other members are left, they rebalance."""
    begin_rebalance(s)
    s.members = remove(s.members, member)
    s.joined = remove(s.joined, member)
    s.waiting = remove(s.waiting, member)
    s.claims[member] = 0
    s.assignment[member] = 0
    if s.members == 0:
        s.rebalancing = False


@action(member=MEMBER)
def expel(s: State, member: int) -> bool:
    """The coordinator expels a member that it has not heard from, or that has not joined in time.

    The consumer still believes that it owns its partitions.
    """
    if s.undecided != 0 or not contains(s.members, member) or contains(s.joined, member):
        return False
    drop_member(s, member)
    return True


def is_claimed_by_another(s: State, partition: int, member: int) -> bool:
    """Whether another member claims a partition."""
    return any(contains(s.claims[m], partition) for m in range(MEMBERS) if m != member and contains(s.members, m))


@action(partition=PARTITION, member=MEMBER)
def leader_assign(s: State, partition: int, member: int) -> bool:
    """All members have joined, and the leader assigns a partition. After the last one, the new generation begins."""
    if not s.rebalancing or s.joined != s.members or not contains(s.members, member):
        return False
    if s.undecided == 0:  # the leader begins to assign
        for p in range(PARTITIONS):
            s.undecided = insert(s.undecided, p)
        for m in range(MEMBERS):
            s.assignment[m] = 0
    if not contains(s.undecided, partition):
        return False
    s.undecided = remove(s.undecided, partition)
    if ASSIGNED_AT_ONCE or not is_claimed_by_another(s, partition, member):
        s.assignment[member] = insert(s.assignment[member], partition)
    if s.undecided == 0:  # that was the last partition
        s.rebalancing = False
        s.joined = 0
        s.generation = s.generation + 1
        s.waiting = s.members
    return True


# ------------------------------------------------------------------------------------------------------- what must hold


def one_owner(s: State) -> bool:
    """ASSIGN-5.protocol: no two members own the same partition.

    Harm: Two members of one group consume the same partition at once, so they process its records twice.
    """
    return all(
        not (contains(s.owned[a], p) and contains(s.owned[b], p))
        for p in range(PARTITIONS)
        for a in range(MEMBERS)
        for b in range(MEMBERS)
        if a != b and contains(s.members, a) and contains(s.members, b)
    )


def claims_are_true(s: State) -> bool:
    """A member that has joined owns exactly the partitions that it claims, until it takes its next assignment."""
    return all(s.claims[m] == s.owned[m] for m in range(MEMBERS) if contains(s.joined, m))


def assigned_partitions_are_free(s: State) -> bool:
    """A partition that a member will receive is neither owned by another member nor assigned to one."""
    return all(
        not contains(s.assignment[a], p) or not (contains(s.owned[b], p) or contains(s.assignment[b], p))
        for p in range(PARTITIONS)
        for a in range(MEMBERS)
        for b in range(MEMBERS)
        if a != b and contains(s.waiting, a) and contains(s.members, b)
    )


def no_handover_while_owned(before: State, after: State) -> bool:
    """ASSIGN-5.protocol: a member never receives a partition while another member owns it."""
    return all(
        contains(before.owned[a], p) or not contains(after.owned[a], p) or not contains(before.owned[b], p)
        for p in range(PARTITIONS)
        for a in range(MEMBERS)
        for b in range(MEMBERS)
        if a != b and contains(before.members, b)
    )


def partition_is_withheld(s: State) -> bool:
    """A partition has no new owner in this generation, because it moves and its old owner has not revoked it yet."""
    return any(
        not s.rebalancing
        and contains(s.owned[m], p)
        and contains(s.waiting, m)
        and not any(contains(s.assignment[other], p) for other in range(MEMBERS))
        for p in range(PARTITIONS)
        for m in range(MEMBERS)
    )


def rebalance_overtakes(s: State) -> bool:
    """A member must rejoin before it has taken its assignment, while it owns a partition that is not in it."""
    return s.rebalancing and any(
        contains(s.waiting, m) and s.owned[m] != 0 and not is_subset(s.owned[m], s.assignment[m])
        for m in range(MEMBERS)
    )


def expelled_member_lingers(s: State) -> bool:
    """A member owns a partition that an expelled consumer still believes it owns. This takes two generations."""
    return MAX_GENERATION < 2 or any(
        contains(s.owned[a], p) and contains(s.members, a) and contains(s.owned[b], p) and not contains(s.members, b)
        for p in range(PARTITIONS)
        for a in range(MEMBERS)
        for b in range(MEMBERS)
    )


SPEC = Spec(
    name="cooperative_rebalance",
    doc="Cooperative rebalances: members keep their partitions, and revoke one before another member gets it.",
    state=State,
    initial=initial,
    actions=(join, take_assignment, leave, expel, leader_assign),
    invariants=(one_owner, claims_are_true, assigned_partitions_are_free),
    step_properties=(no_handover_while_owned,),
    reachable=(partition_is_withheld, rebalance_overtakes, expelled_member_lingers),
)
LISTING = Listing()
