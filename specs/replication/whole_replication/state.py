"""The state of `whole_replication`: one partition with its brokers, the controller, and the messages between them.

The controller appends each change of the partition to its metadata log. A broker's view of the partition is the record
of that log that it has read last, so brokers may disagree on the leader. Each replica has at most one fetch and one
AlterPartition request in flight, like the fetcher threads and the AlterPartition manager of Apache Kafka. An older
fetch that a newer one overtakes would be refused by its fetch session (KIP-227), so it counts as lost.

A `bound` limits a search, or switches a feature on. A *gap* is the part of a log from which retention or compaction has
removed records. Only the module `gaps` uses `Prefix`, `intact_offset` and the last three stages of a fetch.

Source: KIP-966 (eligible leader replicas), KIP-903 (broker epochs in fetches), KIP-497 (AlterPartition), KIP-595
(diverging epochs in fetch responses); kafka.cluster.Partition, kafka.cluster.Replica and
org.apache.kafka.controller.ReplicationControlManager of Apache Kafka; Vanlightly's published spec of KIP-966 in TLA+.
Left out: the broker to which a fetch is sent. The fetch has a leader epoch, in which at most one broker is the leader.
"""

from typing import Final

from logproof.specs.catalogue import assumptions
from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.catalogue.hypotheses import assumed
from logproof.specs.language import NONE, Array, Bool, Id, Int, Maybe, Nested, Record, SetOf, bound, contains, insert
from logproof.specs.replication.replica_log import Log
from logproof.specs.replication.whole_replication import ablations

FAULTS: Final = 1 << 14
"""How many faults of each kind a run of the reference may have."""
REPLICAS = bound("replicas", 2, low=1, high=5, doc="replicas of the partition")
LOG_SIZE = bound("log_size", 1, low=1, high=6, doc="records that fit a log")
MAX_RECORDS = bound("max_records", 1, low=1, high=6, doc="records ever written")
MAX_LEADER_EPOCH = bound("max_leader_epoch", 2, low=0, high=6, doc="the last leader epoch; the first is 0")
MAX_PARTITION_EPOCH = bound("max_partition_epoch", 4, low=1, high=14, doc="the last partition epoch; the first is 0")
MIN_INSYNC_REPLICAS = bound("min_insync_replicas", 1, low=1, high=5, doc="min.insync.replicas of the topic")
MAX_FENCES = bound("max_fences", 2, low=0, high=6, doc="how often the controller fences a broker", in_runs=FAULTS)
MAX_LOSSY_RESTARTS = bound(
    "max_lossy_restarts", 1, low=0, high=3, doc="unclean restarts, which may lose records", in_runs=FAULTS
)
MAX_CLEAN_RESTARTS = bound(
    "max_clean_restarts", 1, low=0, high=3, doc="clean restarts, which lose nothing", in_runs=FAULTS // 2
)
MAX_REASSIGNMENTS = bound(
    "max_reassignments",
    1,
    low=0,
    high=3,
    doc="reassignments that remove a follower and add it again, empty",
    in_runs=FAULTS,
)
FETCH_SIZE = bound("fetch_size", 1, low=1, high=6, doc="records that fit a fetch response")
PARKED_FETCHES = bound("parked_fetches", 0, low=0, high=1, doc="1 if a leader holds back fetches until it has news")
ACKS_1 = bound("acks_1", 0, low=0, high=1, doc="1 if there are also producers that don't wait for the ISR", in_runs=1)
GAPS = bound("gaps", 0, low=0, high=1, doc="1 if retention and compaction remove records", in_runs=1)
REPLICA_CHANGES = bound("replica_changes", 1, low=0, high=1, doc="0 if all brokers have a replica from start to end")
ISR_RESPONSES = bound(
    "isr_responses", 0, low=0, high=1, doc="1 if a leader may take its new ISR from the response", in_runs=1
)
SLOW_RESTARTS = bound(
    "slow_restarts", 0, low=0, high=1, doc="1 if a broker may restart long before it is registered", in_runs=1
)
RARE_CHOICES = bound(
    "rare_choices", 0, low=0, high=1, doc="1 if nodes also make safe choices without a reason", in_runs=1
)
"""For example, the controller may refuse a valid AlterPartition request. So the proof covers other implementations."""

REPLICA = Id("replica", REPLICAS)
EPOCH = Int(0, MAX_LEADER_EPOCH)
PARTITION_EPOCH = Int(0, MAX_PARTITION_EPOCH)
BROKER_EPOCH = Int(0, MAX_LOSSY_RESTARTS + MAX_CLEAN_RESTARTS)
OFFSET = Int(0, LOG_SIZE)
RECORD = Int(0, MAX_RECORDS - 1)

# The stages of a fetch and of an AlterPartition request. Both begin with NOTHING and REQUEST.
NOTHING: Final = 0
REQUEST: Final = 1
"""A fetch or an AlterPartition request that its receiver has not handled yet."""
RESPONSE: Final = 2
"""A fetch response with the leader's high watermark, and records if there are any."""
DIVERGING: Final = 3
"""A fetch response that tells the follower to truncate: the logs diverge at `end_offset` or before it."""
PARKED: Final = 4
"""A fetch at the end of the leader's log, which the leader has counted and not responded to yet."""
OUT_OF_RANGE: Final = 5
"""A fetch response that tells the follower to start over at `end_offset`, where the leader's log starts."""
DIVERGING_IN_GAP: Final = 6
"""As DIVERGING, but the leader has removed the records at which the logs diverge, and can only guess the offset.

The follower may then truncate more than it needs to. The leader's log ends at `end_offset`.
"""
RESPONSE_WITH_GAP: Final = 7
"""As RESPONSE, from a part of the log that compaction has thinned out. The last three stages occur only with gaps."""
STAGES: Final = (
    "NOTHING", "REQUEST", "RESPONSE", "DIVERGING", "PARKED", "OUT_OF_RANGE", "DIVERGING_IN_GAP", "RESPONSE_WITH_GAP",
)  # fmt: skip
ACCEPTED: Final = 2
"""An accepted AlterPartition request or registration. A leader learns of it from the response or the metadata log."""
REFUSED: Final = 3
"""An AlterPartition request that was refused because a member is not eligible. The response is in flight."""


class Entry(Record):
    """A record in a log. Past the end of the log all fields are 0.

    The id distinguishes records for the properties; the protocol does not use it.
    """

    id = RECORD
    epoch = EPOCH


class Follower(Record):
    """What a leader knows of a follower: where it fetched last in this leader epoch, and with which broker epoch."""

    log_end_offset = Maybe(OFFSET)
    broker_epoch = BROKER_EPOCH


class Replica(Record):
    """A broker and its replica. `partition_epoch` is the newest record of the metadata log that the broker knows.

    The controller writes `broker_epoch` when it registers the broker. All other fields are the broker's own.
    `epoch_start_offset` is the log end offset at which a leader's epoch began; 0 for other replicas.

    Retention has removed the records below `log_start_offset`, and compaction may have removed any record below
    `intact_offset`. `entries` keeps the removed records all the same, so that the properties can speak of them.
    """

    entries = Array(Entry, LOG_SIZE)
    log_end_offset = OFFSET
    high_watermark = OFFSET
    """The end of the records that the replica knows to be committed, and never below `log_start_offset`.

    A leader's never decreases within its epoch. A new leader's may be lower than its predecessor's, so a follower must
    also reach `epoch_start_offset` before it joins the ISR.
    """
    broker_epoch = BROKER_EPOCH.state_of("controller").read_by("broker")
    """Rises with each restart, so that a fetch from before a crash can't bring the replica into the ISR (KIP-903)."""
    partition_epoch = PARTITION_EPOCH
    epoch_start_offset = OFFSET
    followers = Array(Follower, REPLICA)
    log_start_offset = OFFSET
    intact_offset = OFFSET
    is_ahead_of_metadata = Bool()
    """Whether a response of the controller has told the broker of a record that it has not read in the metadata log."""


class Fetch(Record):
    """A follower's fetch. In a request, `offset` is its log end offset and `epoch` the epoch of its last record.

    In a response, `entries` has the records from `offset` on, and `end_offset` is the leader's high watermark. If the
    logs diverge, `epoch` is the leader's largest epoch that is not above the requested one, and `end_offset` is where
    this epoch ends.
    """

    stage = Int(NOTHING, RESPONSE_WITH_GAP, names=STAGES)
    leader_epoch = EPOCH
    broker_epoch = BROKER_EPOCH
    offset = OFFSET
    epoch = Maybe(EPOCH)
    end_offset = OFFSET
    entry_count = Int(0, FETCH_SIZE)
    entries = Array(Entry, FETCH_SIZE)


class AlterPartition(Record):
    """A leader's request to change the ISR. `broker_epoch` is that of the new member, if there is one."""

    stage = Int(NOTHING, REFUSED, names=("NOTHING", "REQUEST", "ACCEPTED", "REFUSED"))
    isr = SetOf(REPLICA)
    partition_epoch = PARTITION_EPOCH
    leader_epoch = EPOCH
    broker_epoch = BROKER_EPOCH
    is_forgotten = Bool()
    """Whether the leader no longer knows of the request. Only the bug `known_metadata_ends_request` sets this."""


class Registration(Record):
    """The request of a broker that has restarted, and waits for its new broker epoch."""

    stage = Int(NOTHING, ACCEPTED, names=("NOTHING", "REQUEST", "ACCEPTED"))
    is_unclean = Bool()


class Partition(Record):
    """A record of the metadata log: the state of the partition from one partition epoch on.

    The ELR is left out, because brokers don't use it. `unassigned` has the brokers from which a reassignment has
    removed the partition. The spec treats each other broker as a replica. A broker that has never had the partition is
    like a replica with an empty log outside the ISR.
    """

    leader = Maybe(REPLICA)
    leader_epoch = Maybe(EPOCH)
    isr = SetOf(REPLICA)
    unassigned = SetOf(REPLICA)


class Controller(Record):
    """What the controller knows besides its metadata log. It also knows the `broker_epoch` of each replica."""

    partition_epoch = PARTITION_EPOCH
    elr = SetOf(REPLICA)
    """The eligible leader replicas (KIP-966): outside the ISR, but safe to elect.

    The ELR is empty while the ISR has min.insync.replicas members. For example, that minimum is 2, and the ISR shrinks
    from {0, 1} to {0}. The leader can commit nothing more, so replica 1 misses no committed record, and joins the ELR.
    """
    fenced = SetOf(REPLICA)


class Prefix(Record):
    """A copy of the start of a leader's log, with its removed records. It goes with a fetch response about a gap.

    No real response has this copy. For example, a real leader says only "start over at offset 7". The spec then gives
    the follower the entries 0 to 6 from the copy, marked as removed, so that the properties can still compare the two
    logs.
    """

    entries = Array(Entry, LOG_SIZE)
    log_end_offset = OFFSET
    intact_offset = OFFSET
    allows_any_cut = Bool()
    """Whether the follower may truncate more than it needs to, after a DIVERGING_IN_GAP response.

    For example, compaction has removed the leader's records of epoch 1, so the leader reports that epoch 0 ends at
    offset 2, and a follower cuts off correct records of epoch 1. That would be a loss if the follower could be elected.
    So it is allowed only if the follower lacks a committed record anyway, and the leader has noted no progress for it.
    """


class State(Record):
    """The whole system. Each field says which nodes may use it, and `explore` and `verify` check that.

    The fields from `acknowledged` on are history variables: no real node has them. They serve properties and bounds.
    """

    replicas = Array(Replica, REPLICA).state_of("broker[self]")
    fetches = Array(Fetch, REPLICA).message_of("broker")
    requests = Array(AlterPartition, REPLICA).message_of("broker[self]", "controller")
    registrations = Array(Registration, REPLICA).message_of("broker[self]", "controller")
    controller = Nested(Controller).state_of("controller")
    metadata = Array(Partition, MAX_PARTITION_EPOCH + 1).state_of("controller")
    """By partition epoch. A record is cleared when every broker has read past it."""
    next_record_id = Int(0, MAX_RECORDS).fresh_ids()
    acknowledged = Array(Maybe(RECORD), LOG_SIZE).history()
    """The record that was acknowledged last at each offset."""
    fences = Int(0, MAX_FENCES).counter()
    lossy_restarts = Int(0, MAX_LOSSY_RESTARTS).counter()
    reassignments = Int(0, MAX_REASSIGNMENTS).counter()
    unclean_epoch = Maybe(EPOCH).history()
    """The leader epoch of the last unclean election."""
    prefixes = Array(Prefix, REPLICA).message_of("broker").spec_only()
    """For each follower, the copy that goes with its pending fetch response, if that response is about a gap."""
    has_had_too_few_replicas = Bool().history().changed_after(0, 9)
    """Whether the creation or a reassignment has left fewer eligible replicas than min.insync.replicas.

    Like `recent_lossy_restarts`, it is cleared when the ISR has min.insync.replicas members, since each of them then
    has every acknowledged record.
    """
    recent_lossy_restarts = Int(0, MAX_LOSSY_RESTARTS).history()
    """The unclean restarts of eligible replicas since the ISR last had min.insync.replicas members."""


@upholds("REP-1")
def initial(s: State) -> None:
    """A new partition: the logs are empty, there is no leader yet, and all replicas are in the ISR."""
    for r in range(REPLICAS):
        s.metadata[0].isr = insert(s.metadata[0].isr, r)


# ------------------------------------------------------------------------------------------------------- who knows what


def current(s: State) -> Partition:
    """The partition as the controller knows it, which is its true state."""
    return s.metadata[s.controller.partition_epoch]


def view(s: State, replica: int) -> Partition:
    """The partition as a broker knows it."""
    return s.metadata[s.replicas[replica].partition_epoch]


def leads(s: State, replica: int) -> bool:
    """Whether a broker believes that it is the leader. It may be the true leader or a zombie."""
    return view(s, replica).leader == replica


def follows(s: State, replica: int) -> bool:
    """Whether a broker knows a leader other than itself."""
    return view(s, replica).leader != NONE and view(s, replica).leader != replica


def is_running(s: State, replica: int) -> bool:
    """Whether a broker acts on the partition. After a restart it does not, until the controller has registered it."""
    return s.registrations[replica].stage == NOTHING


def acts_as_leader(s: State, replica: int) -> bool:
    return is_running(s, replica) and leads(s, replica)


def acts_as_follower(s: State, replica: int) -> bool:
    """Whether a running broker knows another leader, and has a replica as far as it knows."""
    return is_running(s, replica) and follows(s, replica) and not contains(view(s, replica).unassigned, replica)


@assumed(assumptions.CLEAN_ELECTIONS)
def are_elections_clean(s: State) -> bool:
    """Whether no election has been unclean so far. No node knows that."""
    return s.unclean_epoch == NONE


def has_unread_unclean_election(s: State, replica: int) -> bool:
    """Whether the last unclean election has elected a broker that has yet to read of it."""
    return s.unclean_epoch != NONE and any(
        record.leader == replica and record.leader_epoch == s.unclean_epoch
        for change, record in enumerate(s.metadata)
        if change > s.replicas[replica].partition_epoch
    )


def request_isr(s: State, leader: int, isr: int, broker_epoch: int) -> None:
    """Send an AlterPartition request that is based on the metadata that the leader has read."""
    request = s.requests[leader]
    request.stage = REQUEST
    request.isr = isr
    request.partition_epoch = s.replicas[leader].partition_epoch
    request.leader_epoch = view(s, leader).leader_epoch
    request.broker_epoch = broker_epoch
    request.is_forgotten = False


def awaits_controller(s: State, leader: int) -> bool:
    """Whether a leader waits for a response to its request: it has read no newer record of the partition since."""
    request = s.requests[leader]
    is_known = request.stage != NOTHING and not request.is_forgotten
    return is_known and request.partition_epoch == s.replicas[leader].partition_epoch


def maximal_isr(s: State, leader: int) -> int:
    """KIP-497: the ISR that the leader knows and, while a request is pending, also the members of the requested ISR."""
    if awaits_controller(s, leader) and not ablations.HIGH_WATERMARK_OVER_CURRENT_ISR:
        return view(s, leader).isr | s.requests[leader].isr
    return view(s, leader).isr


# ------------------------------------------------------------------------------------------------------------- the logs


def truncate(log: Replica, end_offset: int) -> None:
    """Remove all records from an offset on, and lower the other offsets of the log if necessary."""
    for offset in range(LOG_SIZE):
        if offset >= end_offset:
            log.entries[offset].id = 0
            log.entries[offset].epoch = 0
    log.log_end_offset = min(log.log_end_offset, end_offset)
    log.high_watermark = min(log.high_watermark, log.log_end_offset)
    log.log_start_offset = min(log.log_start_offset, log.log_end_offset)
    log.intact_offset = min(log.intact_offset, log.log_end_offset)


def holds(log: Log, offset: int, record: int) -> bool:
    """Whether a log has a given record at an offset."""
    return bool(offset < log.log_end_offset and log.entries[offset].id == record)


# --------------------------------------------------------------------------------------------------- what is forgotten


def drop_fetch(fetch: Fetch) -> None:
    """Clear a fetch that is no longer in flight."""
    fetch.stage = NOTHING
    fetch.leader_epoch = 0
    fetch.broker_epoch = 0
    fetch.offset = 0
    fetch.epoch = NONE
    fetch.end_offset = 0
    fetch.entry_count = 0
    for k in range(FETCH_SIZE):
        fetch.entries[k].id = 0
        fetch.entries[k].epoch = 0


def drop_request(request: AlterPartition) -> None:
    """Clear an AlterPartition request that is no longer in flight."""
    request.stage = NOTHING
    request.isr = 0
    request.partition_epoch = 0
    request.leader_epoch = 0
    request.broker_epoch = 0
    request.is_forgotten = False


def drop_answered_request(s: State, replica: int) -> None:
    """Clear a request that the controller has responded to, if the broker has read newer metadata since."""
    if s.requests[replica].stage != REQUEST and not awaits_controller(s, replica):
        drop_request(s.requests[replica])


def drop_read_metadata(s: State) -> None:
    """Clear the records of the metadata log that every broker has read past."""
    oldest = s.controller.partition_epoch
    for r in range(REPLICAS):
        oldest = min(oldest, s.replicas[r].partition_epoch)
    for epoch in range(MAX_PARTITION_EPOCH + 1):
        if epoch < oldest:
            s.metadata[epoch].leader = NONE
            s.metadata[epoch].leader_epoch = NONE
            s.metadata[epoch].isr = 0
            s.metadata[epoch].unassigned = 0


def forget_followers(s: State, replica: int) -> None:
    """Clear what a leader knows of its followers."""
    for r in range(REPLICAS):
        s.replicas[replica].followers[r].log_end_offset = NONE
        s.replicas[replica].followers[r].broker_epoch = 0


def reset_broker(s: State, replica: int) -> None:
    """Set a broker to the state after a restart: it has read all metadata, and waits for no response.

    Requests that it sent before may still arrive.
    """
    s.replicas[replica].partition_epoch = s.controller.partition_epoch
    s.replicas[replica].is_ahead_of_metadata = False
    s.replicas[replica].epoch_start_offset = 0
    forget_followers(s, replica)
    drop_answered_request(s, replica)
    if s.fetches[replica].stage != REQUEST:
        drop_fetch(s.fetches[replica])
    drop_read_metadata(s)
