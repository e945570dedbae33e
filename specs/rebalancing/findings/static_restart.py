"""Static members of a classic group restart while partitions move from one member to another.

The members rebalance cooperatively. The leader gives no partition to a member while another one has it. So a partition
that moves has no owner at first. Its old owner gives it up and joins again, and the next assignment has it.

If a static member restarts in a stable group, the new process gets the assignment of the old one, and no rebalance
begins. The new process has no partitions to give up. So the coordinator must see that the old one was about to join
again: it had named partitions that are not in its assignment. Apache Kafka 4.4 does not look (the finding
`abandoned-partition`).

The shortest way to go wrong: member 0 has the partition, and member 1 joins. The leader wants to give the partition to
member 1, so member 0 must give it up. It restarts before it has joined again. Then nobody has the partition.

Source: KIP-345, KIP-429; GroupMetadataManager.updateStaticMemberThenRebalanceOrCompleteJoin of Apache Kafka.
Left out: members that leave or are expelled, restarts while the leader assigns partitions, and the ids of members (see
`classic_group`).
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
    needs,
    remove,
)

MEMBERS = bound("members", 2, low=2, high=4, doc="static members")
PARTITIONS = bound("partitions", 2, low=1, high=3, doc="partitions that all of them subscribe to")
MAX_GENERATION = bound("max_generation", 4, low=1, high=6, doc="completed rebalances")
MAX_RESTARTS = bound("max_restarts", 2, low=0, high=4, doc="restarts of members")

MEMBER = Id("member", MEMBERS)
PARTITION = Id("partition", PARTITIONS)
OWNED = SetOf(PARTITION)

REBALANCE_FORGOTTEN = ablation(
    "rebalance_forgotten",
    "The restart of a static member in a stable group never begins a rebalance, as in Apache Kafka 4.4.",
    Expect("settled_group_has_all_partitions", 9, {"members": 2, "partitions": 1, "max_generation": 2}),
)


class Member(Record):
    """A member: the partitions that it named when it joined, those that it is assigned, and those that it has."""

    claims = OWNED
    assigned = OWNED
    owned = OWNED


class State(Record):
    """The group. `joined` has the members that have joined the present rebalance."""

    group = SetOf(MEMBER)
    is_rebalancing = Bool()
    joined = SetOf(MEMBER)
    unassigned = OWNED
    """The partitions that the leader has not assigned yet."""
    generation = Int(0, MAX_GENERATION)
    unaware = SetOf(MEMBER)
    """The members that have not got their latest assignment yet."""
    must_join = SetOf(MEMBER)
    """The members that have given up partitions, and know that they have to join again."""
    members = Array(Member, MEMBER)
    restarts = Int(0, MAX_RESTARTS)


def initial(s: State) -> None:
    """The group has no members."""
    s.is_rebalancing = False


def begin_rebalance(s: State) -> None:
    """Ask all members to join again."""
    if not s.is_rebalancing:
        s.is_rebalancing = True
        s.joined = 0


@action(member=MEMBER)
def join(s: State, member: int) -> bool:
    """A member joins and names the partitions that it has. If it is new or has given up some, a rebalance begins."""
    if s.unassigned != 0 or s.generation >= MAX_GENERATION or contains(s.joined, member):
        return False
    if contains(s.group, member) and not s.is_rebalancing and not contains(s.must_join, member):
        return False
    begin_rebalance(s)
    s.group = insert(s.group, member)
    s.joined = insert(s.joined, member)
    s.members[member].claims = s.members[member].owned
    s.unaware = remove(s.unaware, member)
    s.must_join = remove(s.must_join, member)
    if s.joined == s.group:
        for p in range(PARTITIONS):
            s.unassigned = insert(s.unassigned, p)
        for m in range(MEMBERS):
            s.members[m].assigned = 0
    return True


@action(partition=PARTITION, member=MEMBER)
def assign(s: State, partition: int, member: int) -> bool:
    """The leader chooses a member for a partition, which doesn't get it yet if another one has it."""
    if not contains(s.unassigned, partition) or not contains(s.group, member):
        return False
    s.unassigned = remove(s.unassigned, partition)
    if not any(contains(s.members[m].claims, partition) for m in range(MEMBERS) if m != member):
        s.members[member].assigned = insert(s.members[member].assigned, partition)
    if s.unassigned == 0:
        s.is_rebalancing = False
        s.joined = 0
        s.generation = s.generation + 1
        s.unaware = s.group
    return True


@action(member=MEMBER)
def take_assignment(s: State, member: int) -> bool:
    """A member gets its assignment. If it has to give up partitions, it will join again."""
    if not contains(s.unaware, member):
        return False
    s.unaware = remove(s.unaware, member)
    if not is_subset(s.members[member].owned, s.members[member].assigned):
        s.must_join = insert(s.must_join, member)
    s.members[member].owned = s.members[member].assigned
    return True


@needs(MAX_RESTARTS)
@action(member=MEMBER)
def restart(s: State, member: int) -> bool:
    """A new process takes the place of a member. In a stable group, it gets the assignment of the old one."""
    if s.unassigned != 0 or not contains(s.group, member) or s.restarts >= MAX_RESTARTS:
        return False
    s.restarts = s.restarts + 1
    was_settled = is_subset(s.members[member].claims, s.members[member].assigned)
    s.members[member].owned = 0
    s.members[member].claims = 0
    s.joined = remove(s.joined, member)
    s.must_join = remove(s.must_join, member)
    if not s.is_rebalancing:
        s.unaware = insert(s.unaware, member)
        if not was_settled and not REBALANCE_FORGOTTEN:
            begin_rebalance(s)
    return True


def settled_group_has_all_partitions(s: State) -> bool:
    """GRP-5.owned: if no member has anything left to do, every partition has an owner.

    Harm: The group is stable, but no member consumes one of its partitions.
    """
    is_settled = not s.is_rebalancing and s.unaware == 0 and s.must_join == 0 and s.group != 0
    return not is_settled or all(
        any(contains(s.members[m].owned, p) for m in range(MEMBERS)) for p in range(PARTITIONS)
    )


def one_owner(s: State) -> bool:
    """GRP-1.owner: no two members have the same partition.

    Harm: Two members of one group consume the same partition at once, so they process its records twice.
    """
    return all(
        not (contains(s.members[a].owned, p) and contains(s.members[b].owned, p))
        for p in range(PARTITIONS)
        for a in range(MEMBERS)
        for b in range(MEMBERS)
        if a != b
    )


def partition_is_withheld(s: State) -> bool:
    """A partition has no owner in this generation, since its old one has to give it up first. This takes two."""
    return MAX_GENERATION < 2 or (
        s.generation > 0
        and not s.is_rebalancing
        and any(not any(contains(s.members[m].assigned, p) for m in range(MEMBERS)) for p in range(PARTITIONS))
    )


SPEC = Spec(
    name="static_restart",
    doc="Static members restart while partitions move from one member to another.",
    state=State,
    initial=initial,
    actions=(join, assign, take_assignment, restart),
    invariants=(settled_group_has_all_partitions, one_owner),
    reachable=(partition_is_withheld,),
    columns="members",
)
LISTING = Listing()
