"""Static members of a classic group are restarted with the protocol of KIP-848, one after the other.

The first one that comes back with the new protocol makes the group a consumer group. It takes the place of its former
self, and the other members stay what they are. The coordinator goes on with the last assignments, and needs no new
ones, since nothing has changed. But if it was waiting for the members to join a rebalance, a partition may be free that
somebody must get. Apache Kafka 4.4 forgets that (the finding `overlooked-rebalance`).

The shortest way to go wrong: a member times out, so its partition is free, and the coordinator waits for the other
one. This one has stopped, and comes back with the new protocol. The group is stable, and nobody gets the partition.

Source: GroupMetadataManager.convertToConsumerGroup of Apache Kafka; KIP-345, KIP-848.
Left out: upgrades during the first rebalance, which Apache Kafka 4.4 refuses by mistake (the finding `early-upgrade`);
other partitions, since one is enough to go wrong; partitions that move (see
`specs.rebalancing.findings.protocol_upgrade`), and the way back.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    NONE,
    Bool,
    Expect,
    Id,
    Maybe,
    Record,
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    contains,
    insert,
    remove,
)

MEMBERS = bound("members", 2, low=2, high=4, doc="static members")

MEMBER = Id("member", MEMBERS)

REBALANCE_OVERLOOKED = ablation(
    "rebalance_overlooked",
    "A static member that upgrades the group ends a rebalance that waits for it, as in Apache Kafka 4.4.",
    Expect("settled_group_has_an_owner", 8, {"members": 2}),
)


class State(Record):
    """The group, which processes run, and the owner of the only partition."""

    running = SetOf(MEMBER)
    group = SetOf(MEMBER)
    is_consumer_group = Bool()
    is_rebalancing = Bool()
    """In a classic group, the coordinator waits for all members to join. In a consumer group, the assignor must run."""
    has_assigned = Bool()
    """Whether the group has completed a rebalance since it had no members."""
    joined = SetOf(MEMBER)
    """The members that have joined the rebalance of a classic group."""
    owner = Maybe(MEMBER)


def initial(s: State) -> None:
    """The group has no members."""
    s.is_rebalancing = False


def begin_rebalance(s: State) -> None:
    """Ask for new assignments."""
    s.is_rebalancing = True
    s.joined = 0


@action(member=MEMBER, is_modern=Bool())
def start(s: State, member: int, is_modern: bool) -> bool:
    """A process starts with one of the protocols. It is a new member, or takes the place of its former self."""
    is_upgrade = is_modern and not s.is_consumer_group
    if contains(s.running, member) or (is_upgrade and s.group != 0 and not s.has_assigned):
        return False
    s.running = insert(s.running, member)
    if is_upgrade:
        s.is_consumer_group = True
        s.joined = 0
        s.is_rebalancing = s.is_rebalancing and not REBALANCE_OVERLOOKED
    if not contains(s.group, member):
        s.group = insert(s.group, member)
        begin_rebalance(s)
    return True


@action(member=MEMBER)
def stop(s: State, member: int) -> bool:
    """A process stops. It is a static member, so it does not leave the group."""
    if not contains(s.running, member):
        return False
    s.running = remove(s.running, member)
    s.joined = remove(s.joined, member)
    return True


@action(member=MEMBER)
def time_out(s: State, member: int) -> bool:
    """The session of a member times out that has stopped. If it had the partition, this is free."""
    if contains(s.running, member) or not contains(s.group, member):
        return False
    s.group = remove(s.group, member)
    if s.owner == member:
        s.owner = NONE
    s.has_assigned = s.has_assigned and s.group != 0
    begin_rebalance(s)
    return True


@action(member=MEMBER)
def join(s: State, member: int) -> bool:
    """A member of a classic group joins the rebalance."""
    if s.is_consumer_group or not s.is_rebalancing:
        return False
    if not contains(s.running, member) or not contains(s.group, member) or contains(s.joined, member):
        return False
    s.joined = insert(s.joined, member)
    return True


@action(member=MEMBER)
def assign(s: State, member: int) -> bool:
    """The rebalance ends, and a member gets the partition if it is free. A classic group must have joined first."""
    if not s.is_rebalancing or not contains(s.group, member) or not (s.is_consumer_group or s.joined == s.group):
        return False
    if s.owner == NONE:
        s.owner = member
    s.is_rebalancing = False
    s.has_assigned = True
    s.joined = 0
    return True


def settled_group_has_an_owner(s: State) -> bool:
    """GRP-5.owned: if no assignment is due, the partition has an owner.

    Harm: The group is stable, but no member consumes one of its partitions.
    """
    return s.is_rebalancing or s.group == 0 or s.owner != NONE


def rebalance_waits_for_a_stopped_member(s: State) -> bool:
    """The partition is free, and the coordinator of a classic group waits for a member that may come back upgraded."""
    return (
        s.is_rebalancing
        and not s.is_consumer_group
        and s.has_assigned
        and s.owner == NONE
        and any(contains(s.group, m) and not contains(s.running, m) for m in range(MEMBERS))
    )


SPEC = Spec(
    name="static_upgrade",
    doc="Static members of a classic group are restarted with the protocol of KIP-848.",
    state=State,
    initial=initial,
    actions=(start, stop, time_out, join, assign),
    invariants=(settled_group_has_an_owner,),
    reachable=(rebalance_waits_for_a_stopped_member,),
)
LISTING = Listing()
