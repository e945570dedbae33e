"""A group changes from eager to cooperative rebalances and back, while its members restart one by one (KIP-429).

What is modelled: each consumer supports a cooperative assignor, an eager one, or both. The group uses one that all its
members support. To upgrade a group, every consumer is restarted twice: first with both, then with the cooperative one
alone. The same steps in the other order downgrade it, and a single eager consumer makes all others that support both
follow. An eager leader assigns all partitions anew, because it takes for granted that nobody has any.

So a consumer that supports an eager assignor must give up everything before it joins, even if the group has rebalanced
cooperatively so far. Apache Kafka's consumer does that. That of franz-go went by what the group did last.

The shortest way to go wrong: member 0 supports both, is alone, and has the partition. Member 1 is eager and joins, so
the group becomes eager. Member 0 has kept the partition while it joined, and the leader gives it to member 1. Member 0
is content with its assignment and goes on with the partition, too. It is not enough if it gives up the partition when
it gets the assignment, because member 1 may be earlier.

Source: KIP-429, Compatibility and Upgrade; ConsumerCoordinator (its constructor and onJoinPrepare) and
ClassicGroup.selectProtocol of Apache Kafka; consumer_group.go of franz-go up to 1.21.5.
Left out: expelled members, lost and late messages (see `classic_group`); how balanced assignments
are.
"""

from enum import IntEnum

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    Array,
    Bool,
    Expect,
    Id,
    OneOf,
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

MEMBERS = bound("members", 2, low=2, high=4, doc="consumers that may be in the group")
PARTITIONS = bound("partitions", 2, low=1, high=3, doc="partitions that all of them subscribe to")

MEMBER = Id("member", MEMBERS)
PARTITION = Id("partition", PARTITIONS)
OWNED = SetOf(PARTITION)


class Support(IntEnum):
    """The assignors that a consumer supports."""

    EAGER = 0
    BOTH = 1
    COOPERATIVE = 2


EAGER, BOTH, COOPERATIVE = Support

GROUP_IS_FOLLOWED = ablation(
    "group_is_followed",
    "G15, franz-go: a consumer that supports both keeps its partitions while it joins, if the group was cooperative.",
    Expect("members_consume_what_they_are_assigned", 13, {"members": 2, "partitions": 2}),
    Expect("nothing_is_owned_before_eager_assignments", 8, {"members": 2, "partitions": 2}),
)
GIVEN_UP_AFTER_JOINING = ablation(
    "given_up_after_joining",
    "franz-go from 1.21.6 on: such a consumer gives up its partitions when it gets its first eager assignment.",
    Expect("one_owner", 13, {"members": 2, "partitions": 2}),
)


class Consumer(Record):
    """A consumer: which assignors it supports, and what it consumes."""

    is_running = Bool()
    supports = OneOf(Support)
    owned = OWNED


class State(Record):
    """The group and its consumers."""

    is_cooperative = Bool()
    """How the group has rebalanced last."""
    is_rebalancing = Bool()
    members = SetOf(MEMBER)
    joined = SetOf(MEMBER)
    claims = Array(OWNED, MEMBER)
    """The partitions that each member had when it joined."""
    unassigned = OWNED
    """The partitions that the leader has yet to assign."""
    assignment = Array(OWNED, MEMBER)
    waiting = SetOf(MEMBER)
    """The members that have yet to take their assignment."""
    consumers = Array(Consumer, MEMBER)


def initial(s: State) -> None:
    """The group has no members."""
    s.is_rebalancing = False


# ---------------------------------------------------------------------------------------------------- the consumers


@action(member=MEMBER, supports=OneOf(Support))
def start(s: State, member: int, supports: int) -> bool:
    """A consumer starts with some assignors."""
    if s.consumers[member].is_running:
        return False
    s.consumers[member].is_running = True
    s.consumers[member].supports = supports
    return True


@action(member=MEMBER)
def stop(s: State, member: int) -> bool:
    """A consumer stops and leaves. The others rebalance."""
    if not s.consumers[member].is_running or s.unassigned != 0:
        return False
    s.consumers[member].is_running = False
    s.consumers[member].supports = EAGER  # the initial value, so that all stopped consumers are alike
    s.consumers[member].owned = 0
    if contains(s.members, member):
        prepare_rebalance(s)
        s.members = remove(s.members, member)
        s.joined = remove(s.joined, member)
        s.waiting = remove(s.waiting, member)
        s.claims[member] = 0
        s.assignment[member] = 0
        s.is_rebalancing = s.members != 0
    return True


def keeps_partitions(s: State, member: int) -> bool:
    """Whether a consumer keeps its partitions while it joins: if it can't be in an eager group."""
    if GROUP_IS_FOLLOWED or GIVEN_UP_AFTER_JOINING:
        return s.is_cooperative and s.consumers[member].supports != EAGER
    return s.consumers[member].supports == COOPERATIVE


def is_refused(s: State, member: int) -> bool:
    """Whether no assignor is left that all members would support."""
    supports = s.consumers[member].supports
    return supports != BOTH and any(
        contains(s.members, m) and s.consumers[m].supports not in (BOTH, supports) for m in range(MEMBERS)
    )


@action(member=MEMBER)
def join(s: State, member: int) -> bool:
    """A consumer joins, or joins again. It may keep its partitions meanwhile, and names them."""
    if not s.consumers[member].is_running or s.unassigned != 0 or is_refused(s, member):
        return False
    if s.is_rebalancing and contains(s.joined, member):
        return False
    prepare_rebalance(s)
    if not keeps_partitions(s, member):
        s.consumers[member].owned = 0
    s.members = insert(s.members, member)
    s.joined = insert(s.joined, member)
    s.waiting = remove(s.waiting, member)
    s.claims[member] = s.consumers[member].owned
    return True


@action(member=MEMBER)
def take_assignment(s: State, member: int) -> bool:
    """A member gets its assignment. It gives up what is not in it, unless it takes for granted that it has nothing."""
    if not contains(s.waiting, member):
        return False
    has_kept = GROUP_IS_FOLLOWED and not s.is_cooperative
    s.consumers[member].owned = s.assignment[member] | (s.consumers[member].owned if has_kept else 0)
    s.waiting = remove(s.waiting, member)
    return True


# -------------------------------------------------------------------------------------- the coordinator and the leader


def prepare_rebalance(s: State) -> None:
    """Ask all members to join again."""
    if not s.is_rebalancing:
        s.is_rebalancing = True
        s.joined = 0


@action(is_cooperative=Bool())
def complete_join(s: State, is_cooperative: bool) -> bool:
    """All members have joined. The coordinator selects an assignor that all of them support."""
    if not s.is_rebalancing or s.unassigned != 0 or s.joined != s.members:
        return False
    # A member that supports only the other kind of assignor rules this one out.
    unsupported = EAGER if is_cooperative else COOPERATIVE
    if any(contains(s.members, m) and s.consumers[m].supports == unsupported for m in range(MEMBERS)):
        return False
    s.is_cooperative = is_cooperative
    for m in range(MEMBERS):
        s.assignment[m] = 0
    for p in range(PARTITIONS):
        s.unassigned = insert(s.unassigned, p)
    return True


@action(partition=PARTITION, member=MEMBER)
def assign(s: State, partition: int, member: int) -> bool:
    """The leader assigns a partition. In a cooperative group, nobody gets it while another member has it."""
    if not contains(s.unassigned, partition) or not contains(s.members, member):
        return False
    is_claimed = any(contains(s.claims[m], partition) for m in range(MEMBERS) if m != member)
    if not (s.is_cooperative and is_claimed):
        s.assignment[member] = insert(s.assignment[member], partition)
    s.unassigned = remove(s.unassigned, partition)
    if s.unassigned == 0:
        s.is_rebalancing = False
        s.joined = 0
        s.waiting = s.members
        for m in range(MEMBERS):
            s.claims[m] = 0
    return True


# ----------------------------------------------------------------------------------------------------- what must hold


def one_owner(s: State) -> bool:
    """GRP-1.owner: no two members consume the same partition.

    Harm: Two members of one group consume the same partition at once, so they process its records twice.
    """
    return all(
        not (contains(s.consumers[a].owned, p) and contains(s.consumers[b].owned, p))
        for p in range(PARTITIONS)
        for a in range(MEMBERS)
        for b in range(MEMBERS)
        if a != b
    )


def nothing_is_owned_before_eager_assignments(s: State) -> bool:
    """GRP-2.eager: when an eager leader assigns the partitions, all members have given up theirs.

    Harm: An eager leader gives away a partition that a member still reads.
    """
    return s.unassigned == 0 or s.is_cooperative or all(s.consumers[m].owned == 0 for m in range(MEMBERS))


def members_consume_what_they_are_assigned(s: State) -> bool:
    """GRP-1: who has taken its assignment and has not joined again consumes nothing else.

    Harm: A member consumes a partition that its assignment does not have.
    """
    return s.is_rebalancing or all(
        contains(s.waiting, m) or is_subset(s.consumers[m].owned, s.assignment[m]) for m in range(MEMBERS)
    )


# --------------------------------------------------------------------------------------------- what must be possible


def group_is_upgraded(s: State) -> bool:
    """A group with a member that supports both keeps partitions during a rebalance."""
    return (
        s.is_cooperative
        and s.unassigned != 0
        and any(s.claims[a] != 0 and s.consumers[b].supports == BOTH for a in range(MEMBERS) for b in range(MEMBERS))
    )


def group_is_downgraded(s: State) -> bool:
    """The group was cooperative, and a member that only supports an eager assignor joins one that has partitions."""
    return (
        s.is_cooperative
        and s.is_rebalancing
        and s.unassigned == 0
        and any(
            contains(s.joined, a) and s.consumers[a].supports == EAGER and s.consumers[b].owned != 0
            for a in range(MEMBERS)
            for b in range(MEMBERS)
        )
    )


SPEC = Spec(
    name="assignor_change",
    doc="A group changes between eager and cooperative rebalances while its members restart one by one (KIP-429).",
    state=State,
    initial=initial,
    actions=(start, stop, join, take_assignment, complete_join, assign),
    invariants=(one_owner, nothing_is_owned_before_eager_assignments, members_consume_what_they_are_assigned),
    reachable=(group_is_upgraded, group_is_downgraded),
)
LISTING = Listing()
