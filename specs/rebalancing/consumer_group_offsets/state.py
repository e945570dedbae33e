"""The state of a group with the protocol of KIP-848: what its coordinator knows, the consumers, and their messages.

A *consumer* is a process, and a *member* is the coordinator's entry for it. A `bound` limits a search, or switches a
feature on.

Source: ConsumerGroup and ConsumerGroupMember of Apache Kafka's group coordinator; AbstractMembershipManager of its
clients.
"""

from typing import Final

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import Array, Bool, Id, Int, Maybe, Record, SetOf, bound, contains, insert

MEMBERS = bound("members", 2, low=1, high=60, doc="member ids")
PARTITIONS = bound("partitions", 1, low=1, high=60, doc="partitions that all of them subscribe to")
MAX_EPOCH = bound("max_epoch", 8, low=1, high=100_000, doc="the last epoch of the group")
RENUMBERED = bound("renumbered", 0, low=0, high=1, doc="1: epochs are known by their order alone")
"""The epochs 3 and 7 of a member then become 1 and 2. Only their order matters, so a search has fewer states."""
BALANCED = bound("balanced", 0, low=0, high=1, doc="1: the members' numbers of partitions differ by at most one")
MAX_DISTURBANCES = bound(
    "max_disturbances",
    1,
    low=0,
    high=1_000_000,
    doc="changed subscriptions, and members that leave or are fenced",
    in_runs=100_000,
)
COMMITS = bound("commits", 1, low=0, high=1, doc="1: consumers commit offsets, and the commits may be late")
INSTANCES = bound("instances", 1, low=0, high=60, doc="instance ids of static members")
LATE_NAMES = bound(
    "late_names",
    0,
    low=0,
    high=1,
    doc="1: each partition has a topic of its own, whose name consumers may learn late",
    in_runs=1,
)
DELAYS = bound(
    "delays", 1, low=0, high=1, doc="1: the coordinator may move a member in smaller steps, or not yet", if_absent=0
)
BATCHING = bound(
    "batching", 0, low=0, high=1, doc="1: heartbeats are answered while the assignor waits (KIP-1263)", in_runs=1
)
SLOW_CONSUMERS = bound(
    "slow_consumers",
    0,
    low=0,
    high=1,
    doc="1: consumers may lag behind their assignments, or miss a poll, as Java's does",
)
MAX_SIZE = bound("max_size", 0, low=0, high=60, doc="group.max.size, the most members that may join; 0: no limit")

MEMBER = Id("member", MEMBERS)
PARTITION = Id("partition", PARTITIONS)
OWNED = SetOf(PARTITION)
EPOCH = Int(0, MAX_EPOCH)
"""0 is the epoch of those that are not in the group yet, or not any more."""
INSTANCE = Int(0, INSTANCES)
"""An instance id. 0 is for dynamic members, who have none."""

NOTHING: Final = 0
ASSIGNED: Final = 1
FENCED: Final = 2
"""The coordinator does not know the member, or not at this epoch."""
REFUSED: Final = 3
"""A consumer may not join: another member has its instance id, or the group is full."""


class Member(Record):
    """A member as the coordinator knows it."""

    epoch = EPOCH
    previous_epoch = EPOCH
    """Its epoch before the last change. A heartbeat may still name it, since the response may have been lost."""
    assigned = OWNED
    pending_revocation = OWNED
    """The partitions that it has to give up before it gets others."""
    assignment_epochs = Array(EPOCH, PARTITION)
    """The epoch in which it got each partition. A commit from an earlier epoch is refused (KIP-1251)."""
    instance_id = INSTANCE
    """The instance id of a static member."""


class Consumer(Record):
    """A consumer, as it sees itself: the assignment that it was told, and the partitions that it consumes."""

    is_running = Bool()
    epoch = EPOCH
    assigned = OWNED
    owned = OWNED
    unnamed = OWNED
    """The partitions that it could not take with the others, since it did not know the names of their topics."""
    instance_id = INSTANCE


class Heartbeat(Record):
    """A heartbeat on its way to the coordinator. Epoch 0 asks to join."""

    is_sent = Bool()
    epoch = EPOCH
    owned = OWNED


class Response(Record):
    """The response to a heartbeat: the member's epoch and its partitions, or that it has none."""

    kind = Int(NOTHING, REFUSED, names=("NOTHING", "ASSIGNED", "FENCED", "REFUSED"))
    epoch = EPOCH
    assigned = OWNED


class Commit(Record):
    """The commit of a partition's offset, on its way to the coordinator."""

    partition = Maybe(PARTITION)
    epoch = EPOCH
    is_late = Bool()
    """The coordinator has assigned the partition anew since the commit was sent, to this member or to another."""


class State(Record):
    """The group: who should have each partition, who has it, and what consumers think."""

    epoch = EPOCH.state_of("coordinator")
    joined = SetOf(MEMBER).state_of("coordinator")
    target = Array(Maybe(MEMBER), PARTITION).state_of("coordinator")
    """The member that should have each partition."""
    unassigned = OWNED.state_of("coordinator")
    """The partitions for which the assignor has yet to choose a member in this epoch."""
    away = SetOf(MEMBER).state_of("coordinator")
    """The static members that have said that they stop for a while. They keep their partitions, but have no epoch."""
    members = Array(Member, MEMBER).state_of("coordinator")
    """A partition is in `assigned | pending_revocation` of at most one member.

    So when the target moves a partition from A to B, the coordinator first tells A to give it up. B can get it only
    after a heartbeat of A no longer names it, or A has left or was fenced.
    """
    consumers = Array(Consumer, MEMBER).state_of("member[self]")
    heartbeats = Array(Heartbeat, MEMBER).message_of("member[self]", "coordinator")
    responses = Array(Response, MEMBER).message_of("member[self]", "coordinator")
    commits = Array(Commit, MEMBER).message_of("member[self]", "coordinator")
    last_target_epoch = EPOCH.state_of("coordinator").spec_only()
    """While the assignor waits for its interval, the epoch of its last target, which still counts. Otherwise 0."""
    disturbances = Int(0, MAX_DISTURBANCES).counter()
    """How often something has happened that makes partitions move. After the last time, all must settle."""


@upholds("GRP-1")
def initial(s: State) -> None:
    """There is no group, and no consumer.

    With `renumbered`, the assertion makes sure that there are enough numbers for the epochs that are in use at once.
    """
    assert not RENUMBERED or MAX_EPOCH >= PARTITIONS + 4, "with renumbered=1, max_epoch must be partitions + 4 or more"
    assert not RENUMBERED or not BATCHING, "with batching=1, the epochs can't be renumbered"
    s.epoch = 0


def all_partitions() -> int:
    """The set of all partitions."""
    partitions = 0
    for p in range(PARTITIONS):
        partitions = insert(partitions, p)
    return partitions


def is_assignor_waiting(s: State) -> bool:
    """Whether the group has changed, and its members still move towards the last target."""
    return s.last_target_epoch != 0


def target_epoch(s: State) -> int:
    """The epoch to which members advance."""
    return s.last_target_epoch if is_assignor_waiting(s) else s.epoch


def has_target(s: State) -> bool:
    """Whether the assignor is done, or waits. While it runs, no heartbeat gets an assignment."""
    return s.unassigned == 0 or is_assignor_waiting(s)


def is_assigned(s: State, member: int, partition: int) -> bool:
    """Whether the member has the partition, as far as the coordinator knows."""
    return contains(s.members[member].assigned | s.members[member].pending_revocation, partition)


def drop_response(s: State, member: int) -> None:
    """Clear the response to a consumer, which has read it or no longer waits for it."""
    s.responses[member].kind = NOTHING
    s.responses[member].epoch = 0
    s.responses[member].assigned = 0
