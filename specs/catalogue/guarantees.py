"""The catalogue of guarantees: what Kafka guarantees, and which kinds of evidence each guarantee needs.

A guarantee consists of clauses, and each clause needs evidence of its own. A property or a theorem names the clause
that it checks, such as `OFF-1.fenced`. The only clause of a guarantee has the id of the guarantee, such as `REP-3`. A
property that names `OFF-1` alone is a supporting rule: its violation fails OFF-1, but it is evidence for no clause.

Ids are stable. A guarantee without evidence stays in the catalogue and is reported as missing.

Source: named with each guarantee: a KIP, a paper, or the class of Apache Kafka that implements it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

Kind = Literal["E", "P", "S", "H", "M"]
KINDS: Mapping[Kind, str] = {
    "E": "explored exhaustively within bounds",
    "P": "proved by Z3",
    "S": "simulated: the reference implementation under faults has followed a spec, or has kept a hand-written rule",
    "H": "checked on histories of any system",
    "M": "a mathematical model held against simulation or measurement",
}
AREAS: Mapping[str, str] = {
    "END": "from the producer to the application",
    "LOG": "the distributed log",
    "PART": "partitioning",
    "ASSIGN": "assignment of partitions to consumers",
    "REP": "replication",
    "QUO": "the controller quorum",
    "GRP": "group membership and rebalance",
    "OFF": "offsets",
    "TXN": "idempotent producer and transactions",
    "CLI": "client algorithms",
    "THEORY": "the mathematics",
}
AREAS_IN_ORDER = tuple(dict.fromkeys(("END", "LOG", "REP", "OFF", "GRP", *AREAS)))
"""As verdicts list them: the theorem that connects the four main areas is first, and then come these areas."""
CORE = "core"
CORE_GUARANTEES = frozenset({
    "END-1", "TXN-4",
    "LOG-1", "LOG-2", "LOG-3", "LOG-7",
    "REP-1", "REP-2", "REP-3", "REP-4", "REP-5", "REP-6", "REP-7", "REP-8",
    "OFF-1", "OFF-2", "OFF-3", "OFF-4", "OFF-5",
    "GRP-1", "GRP-2", "GRP-3", "GRP-4", "GRP-5",
    "ASSIGN-1", "ASSIGN-2", "ASSIGN-3",
})  # fmt: skip
"""What the selection `core` names: the two theorems, log ordering, replication, offsets, rebalancing and assignment."""
AREA_WORDS: Mapping[str, str] = {
    "ordering": "LOG",
    "partitioning": "PART",
    "assignment": "ASSIGN",
    "replication": "REP",
    "quorum": "QUO",
    "rebalancing": "GRP",
    "offsets": "OFF",
    "transactions": "TXN",
    "clients": "CLI",
}
"""Other names of the areas, for the command line."""
ID_PATTERN = r"[A-Z]+-[0-9]+(?:\.[a-z]+)?"
"""Matches the id of a guarantee or of a clause."""


@dataclass(frozen=True, slots=True)
class Clause:
    """One promise of a guarantee."""

    id: str
    sentence: str
    kinds: str = "EPSH"
    """The letters of the kinds of evidence that can apply. For example, no history shows a change of the ISR."""
    only_forbids: bool = False
    """Of a proved clause: it says that a step is refused or changes nothing, so its proof needs no `DroppedEffect`."""
    only_guard_of: str = ""
    """The main spec, if the clause's theorem only repeats a guard of it, and needs no invariant."""


@dataclass(frozen=True, slots=True)
class Guarantee:
    """A guarantee: its id, area, statement and source, and the kinds of evidence that it needs."""

    id: str
    area: str
    statement: str
    source: str
    needed: frozenset[Kind]
    """Each of these kinds must be evidence for at least one clause."""
    title: str = ""
    """The statement in a few words, for lists."""
    clauses: tuple[Clause, ...] = ()


def guarantee_id(clause: str) -> str:
    """`OFF-1` for `OFF-1.fenced`, and for `OFF-1`."""
    return clause.partition(".")[0]


def _guarantee(title: str, *clauses: Clause, needs: str, source: str) -> Guarantee:
    (name,) = {guarantee_id(clause.id) for clause in clauses}
    prefix = name.partition("-")[0]
    return Guarantee(
        id=name,
        area=prefix if prefix in AREAS else "THEORY",
        statement=" ".join(clause.sentence for clause in clauses),
        source=source,
        needed=frozenset(kind for kind in KINDS if kind in needs),
        title=title,
        clauses=clauses,
    )


_TABLE = (
    _guarantee(
        "Acknowledged records are processed in order",
        Clause(
            "END-1.processed",
            "If members commit after processing, an acknowledged record is processed before its group's committed "
            "offset passes it.",
            kinds="EPS",
        ),
        Clause(
            "END-1.order",
            "Within one ownership, records are processed in the order of the log, and none is skipped.",
            kinds="EPS",
        ),
        Clause(
            "END-1.once", "If members commit before processing, no record of the log is processed twice.", kinds="EPS"
        ),
        needs="EPS",
        source="Apache Kafka documentation, Guarantees and Message Delivery Semantics",
    ),
    _guarantee(
        "Committed records never change",
        Clause(
            "LOG-1.final",
            "A committed record keeps its offset and its content until retention or compaction removes it.",
        ),
        Clause(
            "LOG-1.read", "A consumer that keeps reading a partition gets all of its committed records.", kinds="ESH"
        ),
        needs="EPSH",
        source="Apache Kafka documentation, Replication; kafka.log.UnifiedLog",
    ),
    _guarantee(
        "One order in each partition",
        Clause("LOG-2.total", "All readers of a partition see its records in the same order."),
        Clause(
            "LOG-2.sent",
            "The records of an idempotent producer are in a partition in the order in which it sent them.",
            only_forbids=True,
            only_guard_of="partition_log",
        ),
        needs="ESH",
        source="Lamport, Time, Clocks, and the Ordering of Events; Mattern, Virtual Time and Global States",
    ),
    _guarantee(
        "Replicas' logs match",
        Clause(
            "LOG-3.epoch",
            "If two replicas have a record of the same leader epoch at an offset, their logs are equal up to that "
            "offset.",
        ),
        Clause("LOG-3.agree", "Two replicas have the same records below the lower of their high watermarks."),
        needs="EPS",
        source="KIP-101, KIP-279, KIP-320; Ongaro and Ousterhout, Raft, 5.3",
    ),
    _guarantee(
        "A crash leaves a prefix of the log",
        Clause(
            "LOG-4.prefix",
            "After a crash at any point, the log is a prefix of what was appended, and has all that was flushed.",
        ),
        Clause("LOG-4.damage", "Recovery cuts off a torn write, and repairs or reports any other damage."),
        needs="S",
        source="kafka.log.LogLoader, kafka.log.LogSegment.recover",
    ),
    _guarantee(
        "Indexes find the right batch",
        Clause("LOG-5.lookup", "A lookup by offset or by time finds the batch that a scan of the log finds."),
        Clause("LOG-5.rebuilt", "A lost or damaged index is noticed and rebuilt."),
        needs="S",
        source="org.apache.kafka.storage.internals.log.OffsetIndex, TimeIndex",
    ),
    _guarantee(
        "Compaction keeps each key's last value",
        Clause("LOG-6.last", "Compaction keeps the last committed value of each key at its offset."),
        Clause("LOG-6.markers", "Tombstones and transaction markers stay as long as a replica or a reader needs them."),
        Clause("LOG-6.removes", "Compaction removes the older values, so compacting twice changes nothing."),
        needs="ESH",
        source="Apache Kafka documentation, Log Compaction; kafka.log.LogCleaner; KIP-534",
    ),
    _guarantee(
        "The log start offset never goes back",
        Clause("LOG-7.forward", "The log start offset never goes back.", only_forbids=True),
        Clause("LOG-7.bound", "The log start offset never passes the high watermark.", only_forbids=True),
        needs="ES",
        source="KIP-107; kafka.log.UnifiedLog.deleteOldSegments",
    ),
    _guarantee(
        "Batches keep their format and detect damage",
        Clause("LOG-8.format", "A record batch has Kafka's format 2, and is read as it was written, with any codec."),
        Clause("LOG-8.damage", "A batch is refused if a bit of its CRC, or of the bytes after the CRC, is flipped."),
        needs="S",
        source="KIP-98; org.apache.kafka.common.record.DefaultRecordBatch; RFC 3720 (CRC-32C)",
    ),
    _guarantee(
        "Reads have their consistency model",
        Clause("LOG-9.leader", "With acks=all, reads from the leader are linearizable."),
        Clause("LOG-9.prefix", "A read from a follower returns a prefix of the committed records."),
        Clause("LOG-9.session", "A consumer never reads less than it has read before."),
        needs="EH",
        source="Herlihy and Wing, Linearizability; Terry et al., Session Guarantees; KIP-392",
    ),
    _guarantee(
        "Equal keys go to the same partition",
        Clause("PART-1", "The murmur2 hash of a key and the number of partitions decide the partition of a record."),
        needs="SH",
        source="org.apache.kafka.clients.producer.internals.BuiltInPartitioner, common.utils.Utils.murmur2",
    ),
    _guarantee(
        "Records are spread evenly",
        Clause("PART-2.keys", "Hashed keys are spread evenly enough to pass a chi-square test.", kinds="M"),
        Clause(
            "PART-2.sticky",
            "Without keys, the sticky partitioner gives each partition one or two batches in its turn.",
            kinds="PS",
        ),
        needs="SM",
        source="KIP-480, KIP-794; BuiltInPartitioner",
    ),
    _guarantee(
        "Consistent hashing moves few keys",
        Clause(
            "PART-3",
            "With consistent hashing (ring, jump or rendezvous), only the keys of a node move when that node is "
            "added or removed.",
        ),
        needs="PS",
        source="Karger et al., Consistent Hashing; Mirrokni et al., Bounded Loads; Lamping and Veach, Jump; Thaler "
        "and Ravishankar",
    ),
    _guarantee(
        "Replicas are spread over brokers and racks",
        Clause("PART-4.apart", "The replicas of a partition are on different brokers, in as many racks as possible."),
        Clause("PART-4.even", "Leaders and replicas are spread evenly over brokers and racks."),
        needs="PS",
        source="org.apache.kafka.metadata.placement.StripedReplicaPlacer; KIP-36",
    ),
    _guarantee(
        "Each partition is assigned once",
        Clause(
            "ASSIGN-1.simple",
            "In a simple group, each subscribed partition is assigned to exactly one member, which subscribes to it; "
            "cooperative sticky first withholds the partitions that change owner. A group is simple if no member has "
            "a rack, the topics and partitions that members name exist, no partition is claimed twice, and, for the "
            "sticky and uniform assignors, all members subscribe to the same topics.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-1.racks",
            "Each partition also goes to exactly one subscriber if members have racks. For the sticky and uniform "
            "assignors, this clause is only about equal subscriptions.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-1.mixed",
            "The sticky and uniform assignors also give each partition to exactly one subscriber if subscriptions "
            "differ, unless a member claims a partition from an earlier generation or subscribes to nothing.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-1.stale",
            "The consumers' assignors also give each partition to exactly one subscriber if members with equal "
            "subscriptions name topics or partitions that do not exist, or claim the same partition.",
            kinds="PS",
        ),
        needs="PS",
        source="org.apache.kafka.clients.consumer.ConsumerPartitionAssignor and its assignors",
    ),
    _guarantee(
        "Assignments are balanced",
        Clause(
            "ASSIGN-2.simple",
            "In a simple group (see ASSIGN-1), the range assignors give the subscribers of a topic numbers of its "
            "partitions that differ by at most one. With the other assignors and equal subscriptions, the members' "
            "total numbers differ by at most one, counting the partitions that are withheld for them.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-2.racks",
            "An assignment is just as balanced if members have racks. For the sticky and uniform assignors, this "
            "clause is only about equal subscriptions.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-2.mixed",
            "If subscriptions differ, the sticky and uniform assignors give no member a partition that a subscriber "
            "with at least two partitions fewer could take, unless the uniform assignor reaches its limit of rounds.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-2.stale",
            "The consumers' assignors also keep the balance if members with equal subscriptions name topics or "
            "partitions that do not exist, or claim the same partition.",
            kinds="PS",
        ),
        needs="PS",
        source="RangeAssignor, RoundRobinAssignor, StickyAssignor (KIP-54), UniformAssignor (KIP-848)",
    ),
    _guarantee(
        "Sticky assignors move no more than needed",
        Clause(
            "ASSIGN-3.simple",
            "In a simple group (see ASSIGN-1), the consumers' sticky assignors move no more partitions than balance "
            "requires.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-3.uniform",
            "In a simple group, the coordinator's uniform assignor moves no more partitions than balance requires.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-3.stale",
            "Without racks and with equal subscriptions, the consumers' sticky assignors make no needless move "
            "because of topics or partitions that do not exist, or because of claims that a later generation "
            "overrides, unless two claims of a partition are from the same generation.",
            kinds="PS",
        ),
        needs="PS",
        source="KIP-54, KIP-341; AbstractStickyAssignor",
    ),
    _guarantee(
        "The order of members does not matter",
        Clause(
            "ASSIGN-4.sorted",
            "The results of the round-robin assignor, and of both range assignors if no member has a rack, depend "
            "neither on the order of the members nor on that of the topics.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-4.racks",
            "The result of the consumers' range assignor does not depend on these orders if members have racks.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-4.others",
            "The results of the consumers' sticky assignors do not depend on these orders, or on that of the claims, "
            "unless member ids share a bucket of Java's HashMap or three members claim one partition.",
            kinds="PS",
        ),
        needs="PS",
        source="RangeAssignor, RoundRobinAssignor, UniformAssignor; KIP-881",
    ),
    _guarantee(
        "A partition is revoked before it moves",
        Clause(
            "ASSIGN-5.protocol",
            "In a cooperative rebalance whose leader withholds what other members claim, a partition gets a new owner "
            "only after the old owner has given it up.",
            kinds="EPS",
        ),
        Clause(
            "ASSIGN-5.simple",
            "In a simple group (see ASSIGN-1), cooperative sticky gives no member a partition that another member "
            "still owns.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-5.racks",
            "Cooperative sticky also withholds an owned partition if members with equal subscriptions have racks.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-5.mixed",
            "Cooperative sticky also withholds an owned partition if subscriptions differ, unless the new owner "
            "claims it too, or a member subscribes to nothing.",
            kinds="PS",
        ),
        Clause(
            "ASSIGN-5.stale",
            "Cooperative sticky also withholds an owned partition if members with equal subscriptions name topics or "
            "partitions that do not exist, or claim the same partition.",
            kinds="PS",
        ),
        needs="EPS",
        source="KIP-429; CooperativeStickyAssignor",
    ),
    _guarantee(
        "Every leader has all acknowledged records",
        Clause(
            "REP-1",
            "A record that was acknowledged with acks=all is in the log of every replica that can be elected cleanly.",
        ),
        needs="EPSH",
        source="Apache Kafka documentation, Replication; kafka.cluster.Partition; Gustafson's specs in TLA+",
    ),
    _guarantee(
        "The high watermark is safe",
        Clause(
            "REP-2.forward",
            "The high watermark of a leader never goes back within its leader epoch.",
            only_forbids=True,
        ),
        Clause(
            "REP-2.safe", "A consumer gets only records below the high watermark, and no such record is lost later."
        ),
        needs="EPSH",
        source="KIP-101, KIP-207; kafka.cluster.Partition.maybeIncrementLeaderHW",
    ),
    _guarantee(
        "The whole ISR has what a leader exposes",
        Clause(
            "REP-3",
            "If a broker believes that it leads, the controller's ISR has every record below its high watermark.",
        ),
        needs="EPS",
        source="Gustafson's specs in TLA+ (StrongIsr); KIP-320",
    ),
    _guarantee(
        "Truncation leaves a prefix of the leader's log",
        Clause("REP-4", "After truncation a follower's log is a prefix of its leader's."),
        needs="ES",
        source="KIP-101, KIP-279, KIP-320; kafka.server.AbstractFetcherThread",
    ),
    _guarantee(
        "Stale epochs are fenced",
        Clause(
            "REP-5.leader",
            "A broker refuses a request with an outdated leader epoch.",
            only_forbids=True,
            only_guard_of="whole_replication",
        ),
        Clause(
            "REP-5.isr",
            "The controller refuses a change of the ISR with an outdated partition epoch or broker epoch.",
            kinds="EPS",
            only_forbids=True,
            only_guard_of="whole_replication",
        ),
        Clause("REP-5.fenced", "A fenced broker is not added to an ISR, and does not stay in one.", kinds="EPS"),
        needs="ESH",
        source="KIP-320, KIP-380, KIP-497; kafka.cluster.Partition",
    ),
    _guarantee(
        "Nothing commits below min.insync.replicas",
        Clause(
            "REP-6.commit",
            "While the ISR is smaller than min.insync.replicas, no write with acks=all is accepted, and no record "
            "is committed.",
            only_forbids=True,
        ),
        Clause(
            "REP-6.loss",
            "With eligible leader replicas, fewer crashes than min.insync.replicas lose no acknowledged record, unless "
            "a reassignment has left fewer replicas than that in the ISR and the ELR.",
        ),
        needs="EPSH",
        source="KIP-966; kafka.cluster.Partition.checkEnoughReplicasReachOffset",
    ),
    _guarantee(
        "One leader in each epoch",
        Clause("REP-7", "At most one broker leads a partition in each leader epoch."),
        needs="PS",
        source="org.apache.kafka.controller.PartitionChangeBuilder; Gustafson's specs in TLA+",
    ),
    _guarantee(
        "Writes are served and the ISR grows back",
        Clause("REP-8.leader", "Once the faults have ended, each partition gets a leader."),
        Clause("REP-8.writes", "Once the faults have ended, each write is acknowledged or rejected."),
        Clause("REP-8.isr", "Once the faults have ended, every replica returns to the ISR."),
        needs="ES",
        source="kafka.server.DelayedProduce; kafka.cluster.Partition.maybeExpandIsr",
    ),
    _guarantee(
        "What an unclean election may lose",
        Clause(
            "REP-9.only",
            "Only an unclean election that was allowed loses an acknowledged record that some replica still has.",
        ),
        Clause("REP-9.rest", "The records that the new leader has are as safe after an unclean election as before."),
        needs="ESH",
        source="KIP-106, KIP-966; org.apache.kafka.controller.PartitionChangeBuilder",
    ),
    _guarantee(
        "Durability and availability follow the model",
        Clause(
            "REP-10",
            "A Markov chain predicts how often a partition is unavailable or loses records, from the replication "
            "factor, min.insync.replicas and the failure rates.",
            kinds="MS",
        ),
        needs="SM",
        source="Gifford, Weighted Voting; birth-death chains, as in Trivedi, Probability and Statistics",
    ),
    _guarantee(
        "One controller leads in each epoch",
        Clause("QUO-1", "At most one controller leads in each epoch."),
        needs="EPS",
        source="KIP-595; Ongaro and Ousterhout, Raft, 5.2; org.apache.kafka.raft.KafkaRaftClient",
    ),
    _guarantee(
        "The metadata log keeps what is committed",
        Clause("QUO-2.same", "All controllers apply the same entries of the metadata log, in the same order."),
        Clause("QUO-2.leader", "Each new leader has all committed entries."),
        Clause("QUO-2.disk", "A committed entry is on the disks of a majority of the voters."),
        needs="EPS",
        source="KIP-595; Ongaro and Ousterhout, Raft, 5.3 and 5.4; Vanlightly's specs in TLA+",
    ),
    _guarantee(
        "A partitioned voter deposes no leader",
        Clause("QUO-3.stays", "A voter that was cut off can't depose a leader from which a majority fetches."),
        Clause("QUO-3.resigns", "A leader that is cut off from the majority steps down."),
        needs="ES",
        source="KIP-996; Ongaro, dissertation, 6.2 and 9.6; org.apache.kafka.raft.LeaderState",
    ),
    _guarantee(
        "Majorities overlap when voters change",
        Clause("QUO-4", "While voters are added or removed one at a time, any two majorities share a voter."),
        needs="EPS",
        source="KIP-853; Ongaro, dissertation, 4.1, and its published erratum",
    ),
    _guarantee(
        "Snapshots replace exactly their prefix",
        Clause("QUO-5", "A snapshot has the state after exactly the entries that it replaces."),
        needs="ES",
        source="KIP-630; org.apache.kafka.raft.KafkaRaftClient",
    ),
    _guarantee(
        "A connected majority makes progress",
        Clause("QUO-6", "If a majority of the voters is up and connected, it elects a leader and commits new entries."),
        needs="ES",
        source="KIP-595; Ongaro and Ousterhout, Raft, 5.6",
    ),
    _guarantee(
        "One member owns a partition",
        Clause("GRP-1.owner", "At most one member owns a partition in a generation or member epoch."),
        Clause("GRP-1.fenced", "The request of a fenced member does not change the group.", only_forbids=True),
        needs="EPSH",
        source="KIP-848; org.apache.kafka.coordinator.group; GroupCoordinator",
    ),
    _guarantee(
        "Members revoke what their protocol requires",
        Clause("GRP-2.eager", "In an eager rebalance, members give up all their partitions before any is assigned."),
        Clause(
            "GRP-2.moved", "In a cooperative rebalance and with KIP-848, members give up only the partitions that move."
        ),
        needs="ES",
        source="KIP-429, KIP-848; ConsumerCoordinator",
    ),
    _guarantee(
        "Static members keep their partitions",
        Clause(
            "GRP-3.back",
            "A static member that restarts within its session timeout gets its place and its partitions back.",
        ),
        Clause("GRP-3.unique", "An instance id belongs to one member at a time."),
        needs="ES",
        source="KIP-345; ClassicGroup",
    ),
    _guarantee(
        "A coordinator's fail-over loses nothing",
        Clause(
            "GRP-4",
            "After a fail-over, the new coordinator has all the state of a group that the old one has acknowledged.",
        ),
        needs="ES",
        source="KIP-848; org.apache.kafka.coordinator.group.GroupCoordinatorShard",
    ),
    _guarantee(
        "A group settles",
        Clause(
            "GRP-5.owned",
            "Once its members stop changing, a group becomes stable, and each subscribed partition has an owner.",
        ),
        Clause("GRP-5.reads", "A stable group goes on to process every record.", kinds="ESH"),
        Clause("GRP-5.commits", "Once the faults have ended, commits keep up with processing.", kinds="ES"),
        needs="ES",
        source="KIP-62, KIP-429, KIP-848",
    ),
    _guarantee(
        "Share groups deliver until acknowledged",
        Clause(
            "GRP-6.all",
            "A share group gets every record from its start offset on, until a member acknowledges the record.",
        ),
        Clause("GRP-6.final", "A record whose acknowledgement was confirmed is not delivered again."),
        needs="ES",
        source="KIP-932; kafka.server.share.SharePartition",
    ),
    _guarantee(
        "Commits are linearizable and fenced",
        Clause("OFF-1.last", "A fetch of a committed offset returns the last commit."),
        Clause("OFF-1.fenced", "A member with an outdated generation or member epoch can't commit."),
        Clause("OFF-1.kept", "Acknowledged commits survive a fail-over of the coordinator."),
        needs="ESH",
        source="OffsetMetadataManager; Herlihy and Wing, Linearizability",
    ),
    _guarantee(
        "At-least-once and at-most-once delivery",
        Clause("OFF-2.all", "If members commit after processing, no record is skipped."),
        Clause("OFF-2.once", "If members commit before processing, no record is processed twice."),
        Clause(
            "OFF-2.next",
            "After an orderly handover, the next owner of a partition goes on where the last one has stopped.",
        ),
        needs="ESH",
        source="Apache Kafka documentation, Message Delivery Semantics; KafkaConsumer",
    ),
    _guarantee(
        "Offsets expire only when due",
        Clause(
            "OFF-3",
            "An offset expires only when the retention time has passed, and the group is empty or no member "
            "subscribes to its topic.",
            only_forbids=True,
            only_guard_of="group_offsets",
        ),
        needs="ES",
        source="KIP-186, KIP-211, KIP-496; OffsetMetadataManager",
    ),
    _guarantee(
        "Polls neither skip nor repeat",
        Clause(
            "OFF-4.skip", "While a consumer owns a partition, its polls skip no record.", only_guard_of="partition_log"
        ),
        Clause(
            "OFF-4.repeat",
            "While a consumer owns a partition, its polls return no record twice.",
            only_guard_of="partition_log",
        ),
        needs="ESH",
        source="org.apache.kafka.clients.consumer.internals.SubscriptionState, Fetcher",
    ),
    _guarantee(
        "Offsets are deleted with their topic",
        Clause(
            "OFF-5",
            "A committed offset is deleted with its topic: a new topic of the same name begins without committed "
            "offsets.",
            only_guard_of="group_offsets",
        ),
        needs="ES",
        source="KIP-516; org.apache.kafka.coordinator.group.GroupCoordinatorService.handleTopicsDeletion",
    ),
    _guarantee(
        "Idempotent writes are appended once, in order",
        Clause(
            "TXN-1.once", "A batch of an idempotent producer is appended at most once, despite retries and fail-overs."
        ),
        Clause(
            "TXN-1.order",
            "The batches are appended in the order of their sequence numbers, with up to five requests in flight.",
        ),
        needs="EPSH",
        source="KIP-98, KIP-360; org.apache.kafka.storage.internals.log.ProducerStateManager",
    ),
    _guarantee(
        "Producers with old epochs are fenced",
        Clause("TXN-2.log", "A partition refuses the records of a producer with an outdated epoch.", only_forbids=True),
        Clause("TXN-2.end", "A producer with an outdated epoch can't begin, commit or abort a transaction."),
        needs="EPSH",
        source="KIP-98, KIP-588, KIP-890; kafka.coordinator.transaction.TransactionCoordinator",
    ),
    _guarantee(
        "Transactions are seen whole or not at all",
        Clause(
            "TXN-3.all",
            "A read_committed consumer gets all records of a committed transaction, in the order of the log.",
        ),
        Clause("TXN-3.none", "A read_committed consumer gets no record of an aborted or open transaction."),
        Clause("TXN-3.stable", "The last stable offset is where the first open transaction begins."),
        needs="EPSH",
        source="KIP-98; ProducerStateManager, TransactionIndex; Adya, Weak Consistency",
    ),
    _guarantee(
        "Processing is exactly once",
        Clause("TXN-4.once", "In consume-transform-produce, no input has more than one committed output."),
        Clause("TXN-4.all", "Each input below the committed offset has a committed output."),
        needs="EPSH",
        source="KIP-98, KIP-447; org.apache.kafka.streams",
    ),
    _guarantee(
        "No transaction hangs or mixes with another",
        Clause(
            "TXN-5.known",
            "No transaction hangs: the coordinator knows each partition in which it is open, and sends it a marker.",
        ),
        Clause("TXN-5.apart", "No record or request of one transaction takes effect in another."),
        needs="EPS",
        source="KIP-890; kafka.coordinator.transaction.TransactionCoordinator",
    ),
    _guarantee(
        "Every transaction ends",
        Clause("TXN-6.ends", "Each transaction ends, at the latest by its timeout."),
        Clause(
            "TXN-6.served",
            "A producer that keeps to the protocol gets its responses, and is not fenced without a cause.",
        ),
        needs="ES",
        source="KIP-98; TransactionStateManager",
    ),
    _guarantee(
        "Batches are sent when they are due",
        Clause("CLI-1.due", "A producer sends a batch when batch.size or linger.ms is reached.", kinds="MS"),
        Clause(
            "CLI-1.order",
            "A producer first sends the records of a partition in the order in which it got them.",
            kinds="S",
        ),
        needs="SM",
        source="org.apache.kafka.clients.producer.internals.RecordAccumulator",
    ),
    _guarantee(
        "Retries keep to their backoff and timeout",
        Clause(
            "CLI-2", "A producer retries after an exponential backoff with jitter, and only within delivery.timeout.ms."
        ),
        needs="S",
        source="KIP-91, KIP-580; org.apache.kafka.common.utils.ExponentialBackoff",
    ),
    _guarantee(
        "A full buffer blocks for a bounded time",
        Clause(
            "CLI-3.buffer",
            "A producer buffers at most buffer.memory bytes. If the buffer is full, a send blocks for at most "
            "max.block.ms, and then fails.",
        ),
        Clause("CLI-3.outcome", "Each record that a producer has accepted is acknowledged or reported as failed."),
        needs="S",
        source="org.apache.kafka.clients.producer.internals.BufferPool",
    ),
    _guarantee(
        "A partition costs availability or consistency",
        Clause(
            "CAP-1.protocols",
            "During a network partition, no protocol for reads and writes is both available and linearizable.",
            kinds="EP",
        ),
        Clause("CAP-1.settings", "Each setting of Kafka gives up one of the two.", kinds="S"),
        needs="EPS",
        source="Gilbert and Lynch, Brewer's Conjecture; Brewer, CAP Twelve Years Later",
    ),
    _guarantee(
        "Vector clocks tell what happened before",
        Clause(
            "VC-1",
            "An event happened before another if and only if its vector clock is smaller. With Lamport clocks, "
            "the earlier event has the smaller clock, but the reverse does not follow.",
        ),
        needs="PS",
        source="Fidge, Timestamps in Message-Passing Systems; Mattern, Virtual Time; Lamport 1978",
    ),
    _guarantee(
        "Queues follow Little's law and their formulas",
        Clause("QUE-1.little", "Little's law holds on every sample path.", kinds="S"),
        Clause("QUE-1.formulas", "The formulas for M/M/1, M/M/c and M/G/1 queues agree with simulations.", kinds="M"),
        needs="SM",
        source="Little, A Proof for L = lambda W; Kleinrock, Queueing Systems",
    ),
    _guarantee(
        "Throughput and latency follow their formulas",
        Clause(
            "QUE-2.producers", "A formula predicts the throughput of producers in the simulated cluster.", kinds="MS"
        ),
        Clause("QUE-2.consumers", "A formula predicts the throughput of consumers.", kinds="MS"),
        Clause(
            "QUE-2.latency",
            "A formula predicts the time until a record is acknowledged, and until it is read.",
            kinds="MS",
        ),
        needs="SM",
        source="Kleinrock, Queueing Systems; Apache Kafka documentation, Design",
    ),
    _guarantee(
        "Compression never beats entropy",
        Clause("INF-1.entropy", "No codec compresses records below their entropy.", kinds="M"),
        Clause("INF-1.batches", "Larger batches take fewer compressed bytes for each record.", kinds="S"),
        needs="SM",
        source="Shannon, A Mathematical Theory of Communication",
    ),
)

GUARANTEES: Mapping[str, Guarantee] = {guarantee.id: guarantee for guarantee in _TABLE}
"""All guarantees by id, in the order of the catalogue."""
CLAUSES: Mapping[str, Clause] = {clause.id: clause for guarantee in _TABLE for clause in guarantee.clauses}
