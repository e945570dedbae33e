"""Who owns which partitions in a consumer group: any implementation can follow this spec, with any assignor.

The coordinator logs `assign` when it decides, and `expel` when it gives up on a member. A coordinator that forgets its
members in a crash logs `expel_all`. Members log `take_assignment` before they consume, and `revoke` or `stop` after
they have ceased to. Joining and heartbeats need no steps, so eager, cooperative and incremental protocols all fit.

An expelled member may go on consuming for a while; its commits must be fenced (`specs.offsets.contract`). If a group
hands over partitions without waiting for their old owners, and relies on that fencing alone, log only `assign`.

Source: KIP-429, KIP-848. `specs.rebalancing.small.cooperative.protocol` refines it.
Left out: how balanced an assignment is (see `logproof assignor`).
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.contract_rules import Rule, enforce
from logproof.specs.language import NONE, Array, Expect, Int, Maybe, Record, Spec, ablation, action, members_of
from logproof.specs.rebalancing.small.cooperative.protocol import MAX_GENERATION, MEMBER, MEMBERS, OWNED, PARTITION

GENERATION = Int(0, MAX_GENERATION)

TAKEN_BEFORE_IT_IS_REVOKED = ablation(
    "taken_before_it_is_revoked",
    "A member starts to consume a partition that its old owner has not given up.",
    Expect("one_consumer_for_each_partition", 4, {}),
)


class Assignment(Record):
    """The member to which each partition is assigned in a generation."""

    owners = Array(Maybe(MEMBER), PARTITION)


class Member(Record):
    """What a member consumes, and in which generation. It was expelled from those below `expelled_below`."""

    owned = OWNED
    generation = GENERATION
    expelled_below = Int(0, MAX_GENERATION + 1)


class State(Record):
    """The latest generation, the assignment of each, and the member of the group that consumes each partition."""

    generation = GENERATION
    assignments = Array(Assignment, MAX_GENERATION + 1)
    members = Array(Member, MEMBER)
    consumers = Array(Maybe(MEMBER), PARTITION)


def initial(s: State) -> None:
    """Nothing is assigned."""


@action(member=MEMBER, generation=GENERATION, partitions=OWNED)
def assign(s: State, member: int, generation: int, partitions: int) -> bool:
    """The coordinator gives a member some partitions in a generation, in addition to any that it has in this one.

    With KIP-848, the generation is the member's epoch. It lags behind that of others while the member revokes.
    """
    owners = s.assignments[generation].owners
    latest_owners = s.assignments[s.generation].owners
    for partition in members_of(partitions):
        if generation < s.generation and latest_owners[partition] != NONE and enforce(Rule.GENERATION_GROWS):
            return False
        if owners[partition] != NONE and owners[partition] != member and enforce(Rule.ONE_OWNER_PER_GENERATION):
            return False
    for partition in members_of(partitions):
        owners[partition] = member
    s.generation = max(s.generation, generation)
    if partitions != 0 and generation < s.members[member].expelled_below:
        readmit(s.members[member], generation)
    return True


def readmit(me: Member, generation: int) -> None:
    """An expelled member gets partitions in the same generation. It counts again from its next `take_assignment`."""
    if generation <= me.generation < me.expelled_below:
        me.owned = 0
    me.expelled_below = generation


def release(s: State, member: int, partitions: int) -> None:
    """Some partitions no longer count as consumed by a member."""
    for partition in members_of(partitions):
        if s.consumers[partition] == member:
            s.consumers[partition] = NONE


@action(member=MEMBER, generation=GENERATION, partitions=OWNED)
def take_assignment(s: State, member: int, generation: int, partitions: int) -> bool:
    """From now on, a member consumes exactly these partitions, which it was assigned in a generation."""
    me = s.members[member]
    is_expelled = generation < me.expelled_below
    for partition in members_of(partitions):
        if s.assignments[generation].owners[partition] != member and enforce(Rule.TAKEN_WAS_ASSIGNED):
            return False
        is_taken = s.consumers[partition] != NONE and s.consumers[partition] != member
        if is_taken and not is_expelled and not TAKEN_BEFORE_IT_IS_REVOKED and enforce(Rule.ONE_CONSUMER_AT_A_TIME):
            return False
    release(s, member, me.owned)
    me.owned = partitions
    me.generation = generation
    if not is_expelled:
        for partition in members_of(partitions):
            s.consumers[partition] = member
    return True


@action(member=MEMBER, partitions=OWNED)
def revoke(s: State, member: int, partitions: int) -> bool:
    """A member has ceased to consume some partitions, if it had them."""
    release(s, member, partitions)
    s.members[member].owned &= ~partitions
    return True


@action(member=MEMBER)
def stop(s: State, member: int) -> bool:
    """A member consumes nothing: it leaves, gives up everything for a rebalance, or starts again after a crash."""
    return revoke(s, member, s.members[member].owned)


@action(member=MEMBER)
def expel(s: State, member: int) -> bool:
    """The coordinator removes a member, which may not notice. Its assignments so far no longer count."""
    release(s, member, s.members[member].owned)
    s.members[member].expelled_below = s.generation + 1
    return True


@action()
def expel_all(s: State) -> bool:
    """The coordinator starts without knowing its former members, which may still consume."""
    for member in range(MEMBERS):
        expel(s, member)
    return True


def is_only_consumer(s: State, member: int) -> bool:
    return all(s.consumers[partition] == member for partition in members_of(s.members[member].owned))


def one_consumer_for_each_partition(s: State) -> bool:
    """GRP-1: no two members consume the same partition, unless one of them was expelled.

    Harm: Two members of one group consume the same partition at once, so they process its records twice.
    """
    return all(
        is_only_consumer(s, member)
        for member in range(MEMBERS)
        if s.members[member].owned != 0 and s.members[member].generation >= s.members[member].expelled_below
    )


def expelled_member_lingers(s: State) -> bool:
    """A member consumes a partition that an expelled one still consumes, too."""
    return any(
        s.consumers[partition] != NONE and s.consumers[partition] != member
        for member in range(MEMBERS)
        for partition in members_of(s.members[member].owned)
    )


SPEC = Spec(
    name="group_contract",
    doc="The owners of partitions in a consumer group, in any implementation, with any assignor and with crashes.",
    state=State,
    initial=initial,
    actions=(assign, take_assignment, revoke, stop, expel, expel_all),
    invariants=(one_consumer_for_each_partition,),
    reachable=(expelled_member_lingers,),
    defaults={"members": 2, "max_generation": 1},
    columns="members",
)
LISTING = Listing()
