"""A consumer group changes its protocol while its members go on: upgrade from the classic protocol, and downgrade.

The classic members rebalance cooperatively: they keep their partitions while they join again. The first consumer of the
new protocol (KIP-848) that joins makes the group one of that protocol. The classic members stay in it, and take part by
their JoinGroup and SyncGroup requests. If only classic members are left, the group becomes a classic one again.

When a group is upgraded, the coordinator has to know which partitions its members have. It knows the last assignment.
But a member has more until it has given up what the last assignment took from it. And if a rebalance was interrupted by
the next one, the coordinator has dropped the assignment. So it also counts what members said that they have when they
joined. Apache Kafka 4.4 does not (the finding `forgotten-owner`).

The shortest ways to go wrong: member 0 has a partition, and another one joins. Member 0 is told to give the partition
up, or the other one leaves while the leader still assigns partitions. Then a consumer of the new protocol joins, and
the coordinator believes that nobody has the partition.

Source: KIP-848, Online Migration; convertToConsumerGroup and convertToClassicGroup of Apache Kafka's
GroupMetadataManager; ConsumerGroup.fromClassicGroup.
Left out: lost and late messages, and fail-over (see `classic_group` and `consumer_group`);
eager classic members, who have no partitions while they join.
"""

from typing import Final

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import (
    NONE,
    Array,
    Bool,
    Eventually,
    Expect,
    Fairness,
    Id,
    Int,
    Maybe,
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

MEMBERS = bound("members", 3, low=2, high=4, doc="consumers of both protocols")
PARTITIONS = bound("partitions", 1, low=1, high=3, doc="partitions that all of them subscribe to")
MAX_DISTURBANCES = bound("max_disturbances", 1, low=0, high=4, doc="members that leave, are expelled, or join anew")

MEMBER = Id("member", MEMBERS)
PARTITION = Id("partition", PARTITIONS)
OWNED = SetOf(PARTITION)

STABLE: Final = 0
PREPARING_REBALANCE: Final = 1
COMPLETING_REBALANCE: Final = 2
CONSUMER_GROUP: Final = 3
"""The group has the new protocol, with or without classic members."""

LAST_ASSIGNMENT_ALONE = ablation(
    "last_assignment_alone",
    "An upgraded group knows only the last assignment of its classic members, which may be dropped (Apache Kafka 4).",
    Expect("one_owner", 16, {"members": 3, "partitions": 1, "max_disturbances": 1}),
)
CLASSIC_MEMBERS_FORGOTTEN = ablation(
    "classic_members_forgotten",
    "An upgraded group begins as if its classic members had no partitions.",
    Expect("one_owner", 11, {"members": 3, "partitions": 1, "max_disturbances": 1}),
)


class Member(Record):
    """A member as the coordinator knows it: its partitions, and those that it had when it last joined."""

    assigned = OWNED
    claims = OWNED


class Consumer(Record):
    """A consumer, the partitions that it was told to have, and those that it has."""

    is_running = Bool()
    is_classic = Bool()
    assigned = OWNED
    owned = OWNED


class State(Record):
    """The group and its consumers. `awaiting_join` has the members that have joined a classic group's rebalance."""

    state = Int(STABLE, CONSUMER_GROUP, names=("STABLE", "PREPARING_REBALANCE", "COMPLETING_REBALANCE", "CONSUMER"))
    joined = SetOf(MEMBER)
    awaiting_join = SetOf(MEMBER)
    unassigned = OWNED
    target = Array(Maybe(MEMBER), PARTITION)
    members = Array(Member, MEMBER)
    consumers = Array(Consumer, MEMBER)
    disturbances = Int(0, MAX_DISTURBANCES)


def initial(s: State) -> None:
    """There is no group, and no consumer."""
    s.state = STABLE


def assign_anew(s: State) -> None:
    """Let the assignor, or the leader, choose a member for each partition."""
    for p in range(PARTITIONS):
        s.unassigned = insert(s.unassigned, p)


# ------------------------------------------------------------------------------------------------------ both protocols


@action(member=MEMBER, is_classic=Bool())
def consumer_start(s: State, member: int, is_classic: bool) -> bool:
    """A consumer starts with one of the protocols."""
    if s.consumers[member].is_running or contains(s.joined, member):
        return False
    s.consumers[member].is_running = True
    s.consumers[member].is_classic = is_classic
    return True


@action(member=MEMBER)
def consumer_reconcile(s: State, member: int) -> bool:
    """A consumer gives up and takes partitions, as it was told to."""
    c = s.consumers[member]
    if c.owned == c.assigned or not contains(s.joined, member):
        return False
    c.owned = c.assigned
    return True


@action(member=MEMBER)
def consumer_leave(s: State, member: int) -> bool:
    """A consumer leaves. If only classic members are left, they have a classic group, and all must join again."""
    if not s.consumers[member].is_running or s.disturbances >= MAX_DISTURBANCES:
        return False
    s.disturbances = s.disturbances + 1
    s.consumers[member].is_running = False
    s.consumers[member].is_classic = False
    s.consumers[member].assigned = 0
    s.consumers[member].owned = 0
    if not contains(s.joined, member):
        return True
    s.joined = remove(s.joined, member)
    s.members[member].assigned = 0
    s.members[member].claims = 0
    for p in range(PARTITIONS):
        if s.target[p] == member:
            s.target[p] = NONE
    if s.state == CONSUMER_GROUP and any(
        not s.consumers[m].is_classic for m in range(MEMBERS) if contains(s.joined, m)
    ):
        assign_anew(s)
    else:
        prepare_rebalance(s)
    return True


# --------------------------------------------------------------------------------------------------- the classic group


def prepare_rebalance(s: State) -> None:
    """Ask all members to join again. The coordinator drops the assignment if the last one was not completed."""
    if s.state == COMPLETING_REBALANCE:
        for m in range(MEMBERS):
            s.members[m].assigned = 0
    s.state = STABLE if s.joined == 0 else PREPARING_REBALANCE
    s.awaiting_join = 0
    s.unassigned = 0


@action(member=MEMBER)
def classic_join(s: State, member: int) -> bool:
    """A classic member joins a classic group, or joins it again, and names the partitions that it has."""
    c = s.consumers[member]
    if not c.is_running or not c.is_classic or s.state == CONSUMER_GROUP or contains(s.awaiting_join, member):
        return False
    if contains(s.joined, member) and s.state != PREPARING_REBALANCE:
        return False
    s.joined = insert(s.joined, member)
    if s.state != PREPARING_REBALANCE:
        prepare_rebalance(s)
    s.awaiting_join = insert(s.awaiting_join, member)
    s.members[member].claims = c.owned
    c.assigned = c.owned
    return True


@action()
def classic_complete_join(s: State) -> bool:
    """All members have joined, and the leader assigns the partitions."""
    if s.state != PREPARING_REBALANCE or s.awaiting_join != s.joined:
        return False
    s.state = COMPLETING_REBALANCE
    s.awaiting_join = 0
    assign_anew(s)
    return True


@action(member=MEMBER)
def classic_sync(s: State, member: int) -> bool:
    """A classic member gets its assignment. It joins again if a partition waits for somebody to give it up."""
    c = s.consumers[member]
    if s.state != STABLE or not contains(s.joined, member) or c.assigned == s.members[member].assigned:
        return False
    c.assigned = s.members[member].assigned
    return True


@action()
def classic_rejoin(s: State) -> bool:
    """A member has given up a partition, and joins again, so that another one gets it."""
    is_settled = all(s.consumers[m].owned == s.members[m].assigned for m in range(MEMBERS) if contains(s.joined, m))
    if s.state != STABLE or s.joined == 0 or not is_settled or all(s.target[p] != NONE for p in range(PARTITIONS)):
        return False
    prepare_rebalance(s)
    return True


# -------------------------------------------------------------------------------------------------- the consumer group


@action(member=MEMBER)
def consumer_join(s: State, member: int) -> bool:
    """A consumer joins a group of the new protocol. The first one of that protocol upgrades a classic group."""
    c = s.consumers[member]
    if not c.is_running or contains(s.joined, member) or (c.is_classic and s.state != CONSUMER_GROUP):
        return False
    if s.state != CONSUMER_GROUP:
        for m in range(MEMBERS):
            if CLASSIC_MEMBERS_FORGOTTEN:
                s.members[m].assigned = 0
            elif not LAST_ASSIGNMENT_ALONE:
                s.members[m].assigned = s.members[m].assigned | s.members[m].claims
            s.members[m].claims = 0
        s.awaiting_join = 0
        s.state = CONSUMER_GROUP
    s.joined = insert(s.joined, member)
    assign_anew(s)
    return True


@action(member=MEMBER)
def heartbeat(s: State, member: int) -> bool:
    """A member names the partitions that it has, and hears which it should have. Others keep those that they have."""
    if s.state != CONSUMER_GROUP or not contains(s.joined, member) or s.unassigned != 0:
        return False
    c = s.consumers[member]
    assigned = 0
    for p in range(PARTITIONS):
        is_free = not any(contains(s.members[m].assigned, p) for m in range(MEMBERS) if m != member)
        if s.target[p] == member and is_free:
            assigned = insert(assigned, p)
    # A partition counts as the member's own until it has given it up.
    has = c.owned | assigned
    if s.members[member].assigned == has and c.assigned == assigned:
        return False
    s.members[member].assigned = has
    c.assigned = assigned
    return True


# --------------------------------------------------------------------------------------------------------- the assignor


@action(partition=PARTITION, member=Maybe(MEMBER))
def assign(s: State, partition: int, member: int) -> bool:
    """The assignor chooses a member for a partition.

    The leader of a classic group gives no partition to a member while another one has it.
    """
    if not contains(s.unassigned, partition) or (member != NONE and not contains(s.joined, member)):
        return False
    is_classic = s.state == COMPLETING_REBALANCE
    is_claimed = any(contains(s.members[m].claims, partition) for m in range(MEMBERS) if m != member)
    # Only a classic leader gives a partition to nobody, and only one that a member has to give up first.
    if (member == NONE) and (not is_classic or not is_claimed or s.disturbances >= MAX_DISTURBANCES):
        return False
    if member == NONE:
        s.disturbances = s.disturbances + 1
    elif is_classic and is_claimed:
        return False
    s.target[partition] = member
    s.unassigned = remove(s.unassigned, partition)
    if is_classic and s.unassigned == 0:
        complete_rebalance(s)
    return True


def complete_rebalance(s: State) -> None:
    """End a classic rebalance: each member is assigned the partitions that the leader has chosen for it."""
    s.state = STABLE
    for m in range(MEMBERS):
        s.members[m].assigned = 0
        for p in range(PARTITIONS):
            if s.target[p] == m:
                s.members[m].assigned = insert(s.members[m].assigned, p)


# ------------------------------------------------------------------------------------------------------- what must hold


def one_owner(s: State) -> bool:
    """GRP-1.owner: no two members of the group consume the same partition.

    Harm: Two members of one group consume the same partition at once, so they process its records twice.
    """
    return all(
        not (contains(s.consumers[a].owned, p) and contains(s.consumers[b].owned, p))
        for p in range(PARTITIONS)
        for a in range(MEMBERS)
        for b in range(MEMBERS)
        if a != b and contains(s.joined, a) and contains(s.joined, b)
    )


def is_settled(s: State) -> bool:
    """GRP-5.owned: every partition is consumed, if there are consumers.

    Harm: The group never settles: some partition stays without the consumer that should read it.
    """
    return all(not s.consumers[m].is_running for m in range(MEMBERS)) or all(
        any(contains(s.consumers[m].owned, p) for m in range(MEMBERS)) for p in range(PARTITIONS)
    )


def both_protocols_share_a_group(s: State) -> bool:
    """Members of both protocols are in one group, and a classic one has a partition."""
    return s.state == CONSUMER_GROUP and any(
        contains(s.joined, a) and s.consumers[a].is_classic and s.consumers[a].owned != 0 for a in range(MEMBERS)
    )


def group_is_downgraded(s: State) -> bool:
    """Only classic members are left, and one of them has a partition of an assignor of the coordinator."""
    return (
        s.state == PREPARING_REBALANCE
        and s.disturbances > 0
        and any(
            contains(s.joined, m) and not is_subset(s.consumers[m].owned, s.members[m].claims) for m in range(MEMBERS)
        )
    )


SPEC = Spec(
    name="protocol_upgrade",
    doc="A consumer group is upgraded to KIP-848's protocol and downgraded again while its members go on.",
    state=State,
    initial=initial,
    actions=(
        consumer_start,
        consumer_reconcile,
        consumer_leave,
        classic_join,
        classic_complete_join,
        classic_sync,
        classic_rejoin,
        consumer_join,
        heartbeat,
        assign,
    ),
    invariants=(one_owner,),
    reachable=(both_protocols_share_a_group, group_is_downgraded),
    liveness=(
        Eventually(
            "group_settles",
            is_settled,
            (
                Fairness(
                    (
                        consumer_reconcile,
                        classic_join,
                        classic_complete_join,
                        classic_sync,
                        classic_rejoin,
                        consumer_join,
                        heartbeat,
                        assign,
                    ),
                    strong=True,
                    each=True,
                ),
            ),
        ),
    ),
    columns="members",
)
LISTING = Listing(liveness=(Search("default"),))
