"""The state of a group with the classic protocol: the coordinator's memory and its log, and the consumers.

A *consumer* is a process, and a *member* is the coordinator's entry for it. Either may exist without the other. A
*disturbance* is an event that forces another rebalance, such as a crash. A search tries only a few of them.

Source: ClassicGroup, ClassicGroupMember and GroupMetadataValue of Apache Kafka's group coordinator; AbstractCoordinator
and ConsumerCoordinator of its clients.
"""

from typing import Final

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import Array, Bool, Id, Int, Maybe, Nested, Record, SetOf, action, bound, contains

MEMBERS = bound("members", 2, low=1, high=60, doc="member ids")
PARTITIONS = bound("partitions", 2, low=1, high=60, doc="partitions that all of them subscribe to")
MAX_GENERATION = bound("max_generation", 8, low=1, high=100_000, doc="the last generation of the group")
MAX_DISTURBANCES = bound(
    "max_disturbances",
    1,
    low=0,
    high=1_000_000,
    doc="needless rejoins, expulsions of live members, and fail-overs",
    in_runs=1_000_000,
)
INSTANCES = bound("instances", 1, low=0, high=60, doc="instance ids of static members (KIP-345)")
NEW_LEADERS = bound(
    "new_leaders", 1, low=0, high=1, doc="1: a group may get a new leader though its leader has joined", if_absent=0
)
"""Kafka keeps a leader that has joined again. Safety does not depend on that, so the spec allows any member."""

MEMBER = Id("member", MEMBERS)
PARTITION = Id("partition", PARTITIONS)
OWNED = SetOf(PARTITION)
GENERATION = Int(0, MAX_GENERATION)
"""0 is the generation of a consumer that is in none."""
INSTANCE = Int(0, INSTANCES)
"""The instance id of a static member. 0 is that of dynamic members, who have none."""

# The states of a group.
EMPTY: Final = 0
PREPARING_REBALANCE: Final = 1
"""The coordinator waits for all members to join again."""
COMPLETING_REBALANCE: Final = 2
"""The coordinator waits for the leader to assign the partitions."""
STABLE: Final = 3

# The states of a consumer.
ABSENT: Final = 0
"""No consumer has the member id."""
UNJOINED: Final = 1
"""The consumer has heard that it is no longer a member, or not in this generation."""
JOINING: Final = 2
"""The consumer has sent a JoinGroup, and repeats it until it gets a response."""
SYNCING: Final = 3
"""The consumer has sent a SyncGroup."""
MEMBER_OF_GROUP: Final = 4
"""The consumer has its assignment."""
STALLED: Final = 5
"""The consumer's application does nothing any more, but its heartbeats go on."""

# The kinds of response.
NOTHING: Final = 0
JOINED: Final = 1
ASSIGNED: Final = 2
FENCED: Final = 3
"""Another consumer has taken the instance id."""


class GroupMetadata(Record):
    """What the coordinator writes to its log about a group, and has in its memory.

    `claims` has the partitions that each member owned when it joined, and `claim_generations` in which generation.
    """

    generation = GENERATION
    leader = Maybe(MEMBER)
    members = SetOf(MEMBER)
    claims = Array(OWNED, MEMBER)
    claim_generations = Array(GENERATION, MEMBER)
    assignment = Array(OWNED, MEMBER)
    instance_ids = Array(INSTANCE, MEMBER)


class Consumer(Record):
    """A consumer, as it sees itself. It consumes the partitions that it owns."""

    state = Int(ABSENT, STALLED, names=("ABSENT", "UNJOINED", "JOINING", "SYNCING", "MEMBER", "STALLED"))
    generation = GENERATION
    owned = OWNED
    rejoin_needed = Bool()
    """The consumer has given up partitions, which others get when all have joined again."""
    instance_id = INSTANCE


class LateJoin(Record):
    """The first copy of a JoinGroup that its consumer has sent twice. It is still in flight, with its old contents."""

    is_sent = Bool()
    generation = GENERATION
    claims = OWNED


class Response(Record):
    """The response to a JoinGroup, or to a SyncGroup, which has an assignment."""

    kind = Int(NOTHING, FENCED, names=("NOTHING", "JOINED", "ASSIGNED", "FENCED"))
    generation = GENERATION
    assignment = OWNED


class State(Record):
    """A group, its log, and the consumers. The fields from `state` to `group` are in the coordinator's memory."""

    is_cooperative = Bool().read_by("member", "coordinator")
    """Members keep their partitions while they join again (KIP-429)."""
    state = Int(EMPTY, STABLE, names=("EMPTY", "PREPARING_REBALANCE", "COMPLETING_REBALANCE", "STABLE")).state_of(
        "coordinator"
    )
    awaiting_join = SetOf(MEMBER).state_of("coordinator")
    """The members whose JoinGroup the coordinator completes when all have joined."""
    late_joins = SetOf(MEMBER).state_of("coordinator")
    """The members of `awaiting_join` that are there by a `LateJoin`. Their consumers ignore the response to it."""
    awaiting_sync = SetOf(MEMBER).state_of("coordinator")
    """The members whose SyncGroup the coordinator completes when it has the leader's."""
    listed_members = SetOf(MEMBER).state_of("coordinator")
    """The members that the leader's JoinGroup response has listed, until the leader has assigned the partitions."""
    unassigned = SetOf(PARTITION).state_of("coordinator")
    """The partitions on which the leader has yet to decide. One step assigns one partition, which keeps steps small."""
    last_generation = GENERATION.state_of("coordinator")
    """The last generation that has begun. It survives a fail-over, so no number is used twice. Kafka may reuse one."""
    group = Nested(GroupMetadata).state_of("coordinator")
    log = Nested(GroupMetadata).state_of("coordinator")
    """The group as it was last persisted, to which a fail-over returns. It equals `group` in EMPTY and STABLE.

    `log.generation <= group.generation <= last_generation`. For example, generation 3 is stable, and the coordinator
    fails before the assignment of generation 4 is written. The group returns to generation 3, and the next one is 5.
    """
    consumers = Array(Consumer, MEMBER).state_of("member[self]")
    responses = Array(Response, MEMBER).message_of("member[self]", "coordinator")
    late_requests = Array(LateJoin, MEMBER).message_of("member[self]", "coordinator")
    disturbances = Int(0, MAX_DISTURBANCES).counter()
    """How often something has happened that makes the group rebalance again. After the last time, it must settle."""


@upholds("GRP-1")
@action(is_cooperative=Bool())
def initial(s: State, is_cooperative: bool) -> None:
    """There is no group, and no consumer."""
    s.is_cooperative = is_cooperative


def drop_response(s: State, member: int) -> None:
    """Clear the response to a consumer, which has read it or no longer waits for it."""
    s.responses[member].kind = NOTHING
    s.responses[member].generation = 0
    s.responses[member].assignment = 0


def is_in_generation(s: State, member: int) -> bool:
    """Whether the coordinator knows a consumer as a member of the current generation."""
    return contains(s.group.members, member) and s.consumers[member].generation == s.group.generation


def has_other_member_id(s: State, member: int) -> bool:
    """Whether the coordinator knows the consumer's instance id under another member id."""
    instance_id = s.consumers[member].instance_id
    return instance_id != 0 and any(
        contains(s.group.members, m) and s.group.instance_ids[m] == instance_id for m in range(MEMBERS) if m != member
    )
