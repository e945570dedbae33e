"""One record of a share group: who may get it, and what the group's state says of it (KIP-932).

What is modelled: one partition of a topic with one record, the brokers that may lead it, and the share coordinator. The
group has subscribed while the partition was empty. Members get the record from the leader, which keeps the record's
state in memory and writes it to the share coordinator. A leader without memory reads it from there. The coordinator
knows only what it has read of its own log, and reads that log anew whenever the log gets another leader. Brokers hear
of elections late, and may read two of them as one change of the metadata.

The group's state knows the newest leader epoch that has read it, and refuses reads and writes of older ones. So a
leader that was replaced can still give out the record, but its members' acknowledgements are refused.

The shortest ways to go wrong:

- A coordinator responds before it has read its log: the leader learns of no start offset and begins at the end of the
  partition. Nobody gets the record.
- The leader decides where a new group starts and keeps that in its memory. When it forgets the group, or another broker
  is elected, the next one begins at the end.
- Broker 0 leads, then broker 1, which confirms an acknowledgement, then broker 0 again. Broker 0 reads both elections
  as one change, takes itself for a leader that never stopped, and gives the record out again.

Source: KIP-932; SharePartition, SharePartitionManager, ShareCoordinatorShard and CoordinatorRuntime of Apache Kafka.
Left out: more than one record, the limit of deliveries, rejected records, deletion of groups, and what a coordinator
that responds too early writes to its log.
"""

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import (
    Array,
    Bool,
    Expect,
    Id,
    Int,
    Maybe,
    Record,
    Spec,
    ablation,
    action,
    bound,
    needs,
)

BROKERS = bound("brokers", 2, low=2, high=4, doc="brokers that may lead the partition")
MAX_LEADER_EPOCH = bound("max_leader_epoch", 2, low=1, high=5, doc="last leader epoch of the partition")
LOADS = bound("loads", 1, low=0, high=4, doc="how often another share coordinator loads the group's state")

BROKER = Id("broker", BROKERS)
EPOCH = Int(0, MAX_LEADER_EPOCH)

NOT_LOADED = 0
AVAILABLE = 1
ACQUIRED = 2
ACKNOWLEDGED = 3
BEFORE_START = 4
"""The leader has begun behind the record, so no member gets it."""

NO_START_OFFSET = 0
START_OFFSET = 1
RECORD_ACKNOWLEDGED = 2
GROUP_STATE = Int(
    NO_START_OFFSET, RECORD_ACKNOWLEDGED, names=("NO_START_OFFSET", "START_OFFSET", "RECORD_ACKNOWLEDGED")
)
"""How much the log of the share coordinator says: the group, its start offset, the record."""


# -------------------------------------------------------------------------------------------------------- the ablations

BOUNDS = {"brokers": 2, "max_leader_epoch": 2, "loads": 1}

ANSWERS_WHILE_LOADING = ablation(
    "coordinator_answers_while_loading",
    "The share coordinator may respond while it still reads its log (CoordinatorRuntime of Apache Kafka 4.4).",
    Expect("no_record_is_skipped", 4, BOUNDS),
    Expect("acknowledged_is_final", 8, BOUNDS),
)
MEMORY_KEPT_ON_REELECTION = ablation(
    "memory_kept_on_reelection",
    "A leader keeps its share partition if it leads before and after a change of the metadata (Apache Kafka 4.4).",
    Expect("acknowledged_is_final", 9, BOUNDS),
)
START_OFFSET_IN_MEMORY = ablation(
    "start_offset_in_memory",
    "Where a new group starts is only written together with the first change of a record (Apache Kafka 4.4).",
    Expect("no_record_is_skipped", 3, BOUNDS),
)
LEADER_EPOCH_NOT_PERSISTED = ablation(
    "leader_epoch_not_persisted",
    "S04, KAFKA-17796: after a fail-over the coordinator has forgotten which leader has read the group's state.",
    Expect("acknowledged_is_final", 9, BOUNDS),
)


# ------------------------------------------------------------------------------------------------------------ the state


class Broker(Record):
    """The newest leader epoch that a broker knows, and its share partition, with the epoch in which it loaded that."""

    known_epoch = EPOCH
    record = Int(
        NOT_LOADED,
        BEFORE_START,
        names=("NOT_LOADED", "AVAILABLE", "ACQUIRED", "ACKNOWLEDGED", "BEFORE_START"),
    )
    leader_epoch = EPOCH


class State(Record):
    """The partition's leaders by epoch, the brokers, and the group's state, which the coordinator may have to load."""

    leader_epoch = EPOCH
    leaders = Array(Maybe(BROKER), MAX_LEADER_EPOCH + 1)
    brokers = Array(Broker, BROKER)
    is_produced = Bool()
    log = GROUP_STATE
    loaded = GROUP_STATE
    loads = Int(0, LOADS)
    fenced_below = EPOCH
    """The newest leader epoch that has read the group's state."""
    is_confirmed = Bool()
    """A member was told that its acknowledgement counts."""
    delivered_again = Bool()
    """A leader that knows of the last election gave out the record after its acknowledgement was confirmed."""
    skipped = Bool()
    """A leader began behind the record, which nobody had acknowledged."""


@action(leader=BROKER)
def initial(s: State, leader: int) -> None:
    """The partition is empty, and its leader has begun to serve the group at its end."""
    s.leaders[0] = leader
    s.brokers[leader].record = AVAILABLE
    s.log = NO_START_OFFSET if START_OFFSET_IN_MEMORY else START_OFFSET
    s.loaded = s.log


# ------------------------------------------------------------------------------------------- the partition's leadership


@action()
def produce(s: State) -> bool:
    """The record is written."""
    if s.is_produced:
        return False
    s.is_produced = True
    return True


@action(broker=BROKER)
def elect_leader(s: State, broker: int) -> bool:
    """Another broker is elected to lead the partition; brokers hear of it later."""
    if s.leader_epoch >= MAX_LEADER_EPOCH or s.leaders[s.leader_epoch] == broker:
        return False
    s.leader_epoch = s.leader_epoch + 1
    s.leaders[s.leader_epoch] = broker
    return True


def presumes_to_lead(s: State, broker: int) -> bool:
    """Whether a broker believes that it is the leader."""
    return s.leaders[s.brokers[broker].known_epoch] == broker


@action(broker=BROKER, elections=Int(1, 2))
def read_metadata(s: State, broker: int, elections: int) -> bool:
    """A broker reads one election, or two as one change. It forgets its share partition, since others may have led."""
    if s.brokers[broker].known_epoch + elections > s.leader_epoch:
        return False
    has_led = presumes_to_lead(s, broker)
    s.brokers[broker].known_epoch = s.brokers[broker].known_epoch + elections
    if not (MEMORY_KEPT_ON_REELECTION and has_led and presumes_to_lead(s, broker)):
        forget(s, broker)
    return True


def forget(s: State, broker: int) -> None:
    """The broker drops its share partition."""
    s.brokers[broker].record = NOT_LOADED
    s.brokers[broker].leader_epoch = 0


# ------------------------------------------------------------------------------------------------------ the coordinator


@needs(LOADS)
@action()
def elect_coordinator(s: State) -> bool:
    """The log of the group's state gets another leader, whose coordinator has read nothing yet."""
    if s.loads >= LOADS:
        return False
    s.loads = s.loads + 1
    s.loaded = NO_START_OFFSET
    if LEADER_EPOCH_NOT_PERSISTED and s.log < RECORD_ACKNOWLEDGED:
        s.fenced_below = 0
    return True


@needs(LOADS)
@action()
def load_next(s: State) -> bool:
    """The coordinator reads the next record of its log."""
    if s.loaded >= s.log:
        return False
    s.loaded = s.loaded + 1
    return True


def has_loaded(s: State) -> bool:
    """Whether the coordinator has read its whole log."""
    return s.loaded >= s.log


# ----------------------------------------------------------------------------------------------------- share partitions


@action(broker=BROKER)
def load_share_partition(s: State, broker: int) -> bool:
    """A leader without memory reads the group's state. The leaders before it may not write any more.

    Without a start offset it begins at the end of the partition (share.auto.offset.reset=latest).
    """
    epoch = s.brokers[broker].known_epoch
    if not presumes_to_lead(s, broker) or s.brokers[broker].record != NOT_LOADED or epoch < s.fenced_below:
        return False
    if not has_loaded(s) and not ANSWERS_WHILE_LOADING:
        return False
    s.fenced_below = epoch
    s.brokers[broker].leader_epoch = epoch
    s.brokers[broker].record = ACKNOWLEDGED if s.loaded == RECORD_ACKNOWLEDGED else AVAILABLE
    if s.loaded == NO_START_OFFSET and s.is_produced:
        s.brokers[broker].record = BEFORE_START
        s.skipped = not s.is_confirmed
    return True


@action(broker=BROKER)
def deliver(s: State, broker: int) -> bool:
    """A member gets the record, maybe from a leader that has not heard of its successor."""
    if not s.is_produced or s.brokers[broker].record != AVAILABLE or not presumes_to_lead(s, broker):
        return False
    s.brokers[broker].record = ACQUIRED
    s.delivered_again = s.is_confirmed and s.brokers[broker].known_epoch == s.leader_epoch
    return True


@action(broker=BROKER)
def acknowledge(s: State, broker: int) -> bool:
    """The member accepts the record. That counts once it is in the group's state, and is refused to an old leader."""
    if s.brokers[broker].record != ACQUIRED or not has_loaded(s):
        return False
    if s.brokers[broker].leader_epoch < s.fenced_below:
        forget(s, broker)
        return True
    s.brokers[broker].record = ACKNOWLEDGED
    s.log = RECORD_ACKNOWLEDGED
    s.loaded = RECORD_ACKNOWLEDGED
    s.is_confirmed = True
    return True


def write_release(s: State, broker: int) -> None:
    """The leader writes that a record is available again, and with it the start offset, if that is not written yet."""
    if s.log == NO_START_OFFSET and has_loaded(s) and s.brokers[broker].leader_epoch >= s.fenced_below:
        s.log = START_OFFSET
        s.loaded = START_OFFSET


@action(broker=BROKER)
def time_out_lock(s: State, broker: int) -> bool:
    """The member has kept the record for too long, and another one may get it."""
    if s.brokers[broker].record != ACQUIRED:
        return False
    write_release(s, broker)
    s.brokers[broker].record = AVAILABLE
    return True


@action(broker=BROKER)
def last_member_leaves(s: State, broker: int) -> bool:
    """The leader releases what the member had, and forgets the group until somebody joins."""
    if s.brokers[broker].record == NOT_LOADED:
        return False
    if s.brokers[broker].record == ACQUIRED:
        write_release(s, broker)
    forget(s, broker)
    return True


# ------------------------------------------------------------------------------------------------------- what must hold


def acknowledged_is_final(s: State) -> bool:
    """GRP-6.final: no member gets a record whose acknowledgement was confirmed, unless it asks a replaced leader.

    Harm: A member of a share group gets a record whose acknowledgement was already confirmed.
    """
    return not s.delivered_again


def no_record_is_skipped(s: State) -> bool:
    """GRP-6.all: no leader begins behind a record that came after the group and that nobody has acknowledged.

    Harm: A reader goes on beyond a record that it has never got.
    """
    return not s.skipped


# ------------------------------------------------------------------------------------------------ what must be possible


def two_leaders_give_out_the_record(s: State) -> bool:
    """A leader that has not heard of its successor has given out the record, and so has the successor."""
    return any(
        s.brokers[a].record == ACQUIRED
        and s.brokers[b].record == ACQUIRED
        and s.brokers[a].leader_epoch < s.brokers[b].leader_epoch
        for a in range(BROKERS)
        for b in range(BROKERS)
    )


def next_leader_knows_the_acknowledgement(s: State) -> bool:
    """A leader has learnt from the group's state that the record was acknowledged under another one."""
    return any(
        s.brokers[b].record == ACKNOWLEDGED and s.brokers[b].leader_epoch == s.leader_epoch and s.leader_epoch > 0
        for b in range(BROKERS)
    )


@needs(LOADS)
def leader_waits_for_the_coordinator(s: State) -> bool:
    """A leader needs the group's state, which the coordinator is still loading."""
    return not has_loaded(s) and any(
        presumes_to_lead(s, b) and s.brokers[b].record == NOT_LOADED for b in range(BROKERS)
    )


SPEC = Spec(
    name="share_group",
    doc="One record of a share group: its delivery by the partition's leaders, and the group's state (KIP-932).",
    state=State,
    initial=initial,
    actions=(
        produce,
        elect_leader,
        read_metadata,
        elect_coordinator,
        load_next,
        load_share_partition,
        deliver,
        acknowledge,
        time_out_lock,
        last_member_leaves,
    ),
    invariants=(acknowledged_is_final, no_record_is_skipped),
    reachable=(
        two_leaders_give_out_the_record,
        next_leader_knows_the_acknowledgement,
        leader_waits_for_the_coordinator,
    ),
    columns="brokers",
)
LISTING = Listing(larger=(Search("deep", {"brokers": 3, "max_leader_epoch": 3, "loads": 2}),))
