"""Which partitions a sticky leader leaves where they were, if a member has missed a generation (KIP-341).

What is modelled: a group that rebalances eagerly. Each consumer gives up its partitions before it joins, but says which
ones it was assigned last, and in which generation (the user data of its subscription). The leader lets the members keep
these partitions, gives the others to members with few, and moves some if the loads differ by two or more. If several
members name a partition, the newest generation is right.

The shortest way to go wrong: member 0 has both partitions, and member 1 is to get one of them. Member 1 takes it and
joins again, before member 0 has heard of that generation. So member 0 still names both. A leader that does not look at
generations lets both members keep what they name.

Source: KIP-54, KIP-341; StickyAssignor and AbstractStickyAssignor of Apache Kafka, and StickyAssignor before KIP-341
(prepopulateCurrentAssignments), which never compared the lists of the members.
Left out: lost and late messages, and fail-over (see `classic_group`); members that subscribe to
different topics; partitions that return to the owner before the last one.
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
    count,
    insert,
    is_subset,
    remove,
)

MEMBERS = bound("members", 2, low=2, high=4, doc="consumers that may be in the group")
PARTITIONS = bound("partitions", 2, low=1, high=4, doc="partitions that all of them subscribe to")
MAX_GENERATION = bound("max_generation", 4, low=1, high=6, doc="the last generation of the group")

MEMBER = Id("member", MEMBERS)
PARTITION = Id("partition", PARTITIONS)
OWNED = SetOf(PARTITION)
GENERATION = Int(0, MAX_GENERATION)
"""0 is the generation of a consumer that never had an assignment."""

GENERATION_OF_USER_DATA_IGNORED = ablation(
    "generation_of_user_data_ignored",
    "G03, KIP-341, KAFKA-7026: a partition stays with every member that names it, even if it has missed a generation.",
    Expect("one_owner", 18, {"members": 2, "partitions": 2, "max_generation": 4}),
)


class Consumer(Record):
    """A consumer: what it consumes, and its last assignment, which it remembers after giving up the partitions."""

    owned = OWNED
    last_assignment = OWNED
    last_generation = GENERATION


class State(Record):
    """The group, and what each consumer believes. A member that has joined takes no assignment until all have."""

    generation = GENERATION
    is_rebalancing = Bool()
    members = SetOf(MEMBER)
    joined = SetOf(MEMBER)
    is_assigning = Bool()
    """Whether the leader is assigning the partitions."""
    assignment = Array(OWNED, MEMBER)
    waiting = SetOf(MEMBER)
    """The members that have yet to take their assignment of this generation."""
    consumers = Array(Consumer, MEMBER)


def initial(s: State) -> None:
    """The group has no members."""
    s.is_rebalancing = False


# --------------------------------------------------------------------------------------------- the consumers


def prepare_rebalance(s: State) -> None:
    """Ask all members to join again."""
    if not s.is_rebalancing:
        s.is_rebalancing = True
        s.joined = 0


@action(member=MEMBER)
def join(s: State, member: int) -> bool:
    """A consumer gives up its partitions and joins, or joins again."""
    if s.is_assigning or s.generation >= MAX_GENERATION or (s.is_rebalancing and contains(s.joined, member)):
        return False
    prepare_rebalance(s)
    s.consumers[member].owned = 0
    s.members = insert(s.members, member)
    s.joined = insert(s.joined, member)
    s.waiting = remove(s.waiting, member)
    return True


@action(member=MEMBER)
def take_assignment(s: State, member: int) -> bool:
    """A member gets its assignment, and remembers it."""
    if not contains(s.waiting, member):
        return False
    c = s.consumers[member]
    c.owned = s.assignment[member]
    c.last_assignment = s.assignment[member]
    c.last_generation = s.generation
    s.waiting = remove(s.waiting, member)
    return True


@action(member=MEMBER, is_restarted=Bool())
def expel(s: State, member: int, is_restarted: bool) -> bool:
    """The coordinator has not heard from a member for too long. The consumer has restarted, or consumes on."""
    if s.is_assigning or not contains(s.members, member) or contains(s.joined, member):
        return False
    prepare_rebalance(s)
    s.members = remove(s.members, member)
    s.waiting = remove(s.waiting, member)
    s.assignment[member] = 0
    if is_restarted:
        s.consumers[member].owned = 0
        s.consumers[member].last_assignment = 0
        s.consumers[member].last_generation = 0
    return True


# ------------------------------------------------------------------------------------------------- the leader


def names(s: State, member: int, partition: int) -> bool:
    """Whether a member has joined and says that it had a partition."""
    return contains(s.joined, member) and contains(s.consumers[member].last_assignment, partition)


def may_keep(s: State, member: int, partition: int) -> bool:
    """Whether a member names a partition, and nobody else names it for the same generation or a newer one."""
    return names(s, member, partition) and (
        GENERATION_OF_USER_DATA_IGNORED
        or not any(
            m != member
            and names(s, m, partition)
            and s.consumers[m].last_generation >= s.consumers[member].last_generation
            for m in range(MEMBERS)
        )
    )


def kept_partitions(s: State, member: int) -> int:
    """All partitions that a member may keep."""
    kept = s.consumers[member].last_assignment
    for p in range(PARTITIONS):
        if not may_keep(s, member, p):
            kept = remove(kept, p)
    return kept


@action()
def complete_join(s: State) -> bool:
    """All members have joined. The leader begins with the partitions that they keep."""
    if not s.is_rebalancing or s.is_assigning or s.joined != s.members or s.members == 0:
        return False
    s.is_assigning = True
    for m in range(MEMBERS):
        s.assignment[m] = kept_partitions(s, m)
    return True


def is_assigned(s: State, partition: int) -> bool:
    """Whether the leader has a member for a partition."""
    return any(contains(s.assignment[m], partition) for m in range(MEMBERS))


@action(partition=PARTITION, member=MEMBER)
def assign(s: State, partition: int, member: int) -> bool:
    """The leader gives a partition that nobody keeps to a member that has the fewest."""
    if not s.is_assigning or is_assigned(s, partition) or not contains(s.members, member):
        return False
    if any(contains(s.members, m) and count(s.assignment[m]) < count(s.assignment[member]) for m in range(MEMBERS)):
        return False
    s.assignment[member] = insert(s.assignment[member], partition)
    return True


@action(partition=PARTITION, old=MEMBER, new=MEMBER)
def move(s: State, partition: int, old: int, new: int) -> bool:
    """The leader moves a partition to a member that has at least two fewer."""
    if not s.is_assigning or not contains(s.members, new) or not contains(s.assignment[old], partition):
        return False
    if contains(s.assignment[new], partition) or count(s.assignment[old]) < count(s.assignment[new]) + 2:
        return False
    s.assignment[old] = remove(s.assignment[old], partition)
    s.assignment[new] = insert(s.assignment[new], partition)
    return True


@action()
def complete_assignment(s: State) -> bool:
    """Every partition has a member, and none has two more than another one. The next generation begins."""
    if not s.is_assigning or not all(is_assigned(s, p) for p in range(PARTITIONS)):
        return False
    if any(
        count(s.assignment[a]) >= count(s.assignment[b]) + 2
        for a in range(MEMBERS)
        for b in range(MEMBERS)
        if contains(s.members, b)
    ):
        return False
    s.is_assigning = False
    s.is_rebalancing = False
    s.joined = 0
    s.generation = s.generation + 1
    s.waiting = s.members
    return True


# ------------------------------------------------------------------------------------------- what must hold


def one_owner(s: State) -> bool:
    """GRP-1.owner: no two members of the group consume the same partition.

    Harm: Two members of one group consume the same partition at once, so they process its records twice.
    """
    return all(
        not (contains(s.consumers[a].owned, p) and contains(s.consumers[b].owned, p))
        for p in range(PARTITIONS)
        for a in range(MEMBERS)
        for b in range(MEMBERS)
        if a != b and contains(s.members, a) and contains(s.members, b)
    )


def members_keep_what_they_had(before: State, after: State) -> bool:
    """GRP-2: the leader begins with all that a member had in the last generation, unless the member has missed it."""
    has_begun = after.is_assigning and not before.is_assigning
    return not has_begun or all(
        is_subset(after.consumers[m].last_assignment, after.assignment[m])
        for m in range(MEMBERS)
        if contains(after.members, m) and after.consumers[m].last_generation == after.generation
    )


# ----------------------------------------------------------------------------------------- what must be possible


def two_members_name_a_partition(s: State) -> bool:
    """The leader learns of two members that had a partition, in different generations, which takes three of them."""
    return MAX_GENERATION < 3 or any(
        s.is_assigning and names(s, a, p) and names(s, b, p)
        for p in range(PARTITIONS)
        for a in range(MEMBERS)
        for b in range(MEMBERS)
        if a != b
    )


def expelled_member_lingers(s: State) -> bool:
    """A member consumes a partition that an expelled consumer still consumes."""
    return MAX_GENERATION < 2 or any(
        contains(s.consumers[a].owned, p)
        and contains(s.members, a)
        and contains(s.consumers[b].owned, p)
        and not contains(s.members, b)
        for p in range(PARTITIONS)
        for a in range(MEMBERS)
        for b in range(MEMBERS)
    )


SPEC = Spec(
    name="sticky_assignor",
    doc="Eager groups with the sticky assignor, whose members say which partitions they had (KIP-341).",
    state=State,
    initial=initial,
    actions=(join, take_assignment, expel, complete_join, assign, move, complete_assignment),
    invariants=(one_owner,),
    step_properties=(members_keep_what_they_had,),
    reachable=(two_members_name_a_partition, expelled_member_lingers),
)
LISTING = Listing()
