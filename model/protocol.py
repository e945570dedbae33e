"""Kafka's protocol: the requests that a broker takes, its responses, and their error codes.

Names are Kafka's, and batches are bytes. What Kafka names by a UUID or a string is a number here:

- A partition is a `PartitionId`, which stands for the id of its topic and its index. No number is used twice, so a
  topic that is created again has other partitions. The response to Metadata tells names and indexes.
- Member ids and instance ids are numbers, and assignments are sets of partitions.

Source: the newest of Apache Kafka's requests, which name topics by id; org.apache.kafka.common.protocol.Errors;
KIP-320, KIP-345, KIP-392, KIP-394, KIP-429, KIP-516, KIP-848, KIP-932, KIP-951.
Left out: API versions, throttling, fetch sessions, protocols to vote for.
"""

from __future__ import annotations

from dataclasses import astuple, dataclass, fields
from enum import IntEnum
from typing import Any, Final, NamedTuple, Self

from msgspec import Struct

from logproof.model.declarations.interface import interface
from logproof.model.declarations.settings import between, setting

PartitionId = int
PartitionSet = int
"""Bit p stands for partition p; see `group.partitions`."""

ACKS_ALL: Final = -1
NO_OFFSET: Final = -1
NO_EPOCH: Final = -1
NO_TIME: Final = -1
NO_LEADER: Final = -1
NO_MEMBER: Final = -1
NO_GENERATION: Final = -1
LATEST: Final = -1
"""In place of a timestamp: the high watermark."""
EARLIEST: Final = -2
"""In place of a timestamp: the log start offset."""
JOINS: Final = 0
"""The member epoch of a consumer that joins (KIP-848)."""
LEAVES: Final = -1
"""The member epoch of a consumer that leaves for good."""
LEAVES_FOR_A_WHILE: Final = -2
"""The member epoch of a static member that stops, but will come back."""
NO_PRODUCER_ID: Final = -1
NO_PRODUCER: Final = NO_PRODUCER_ID, NO_EPOCH
OFFSETS_TOPIC: Final = "__consumer_offsets"
TRANSACTIONS_TOPIC: Final = "__transaction_state"
SHARE_STATE_TOPIC: Final = "__share_group_state"
INTERNAL_TOPICS: Final = OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC
OUTPUT_TOPIC: Final = "out"
"""Where the applications with transactions write."""


class Error(IntEnum):
    """The error codes. A client gives itself NETWORK_EXCEPTION if there is no response."""

    NONE = 0
    OFFSET_OUT_OF_RANGE = 1
    CORRUPT_MESSAGE = 2
    UNKNOWN_TOPIC_OR_PARTITION = 3
    NOT_LEADER_OR_FOLLOWER = 6
    REQUEST_TIMED_OUT = 7
    MESSAGE_TOO_LARGE = 10
    NETWORK_EXCEPTION = 13
    COORDINATOR_LOAD_IN_PROGRESS = 14
    COORDINATOR_NOT_AVAILABLE = 15
    NOT_COORDINATOR = 16
    INVALID_TOPIC_EXCEPTION = 17
    NOT_ENOUGH_REPLICAS = 19
    NOT_ENOUGH_REPLICAS_AFTER_APPEND = 20
    INVALID_REQUIRED_ACKS = 21
    ILLEGAL_GENERATION = 22
    INCONSISTENT_GROUP_PROTOCOL = 23
    UNKNOWN_MEMBER_ID = 25
    REBALANCE_IN_PROGRESS = 27
    TOPIC_ALREADY_EXISTS = 36
    INVALID_PARTITIONS = 37
    INVALID_REPLICATION_FACTOR = 38
    INVALID_REPLICA_ASSIGNMENT = 39
    NOT_CONTROLLER = 41
    POLICY_VIOLATION = 44
    OUT_OF_ORDER_SEQUENCE_NUMBER = 45
    DUPLICATE_SEQUENCE_NUMBER = 46
    INVALID_PRODUCER_EPOCH = 47
    INVALID_TXN_STATE = 48
    INVALID_PRODUCER_ID_MAPPING = 49
    CONCURRENT_TRANSACTIONS = 51
    TRANSACTION_COORDINATOR_FENCED = 52
    KAFKA_STORAGE_ERROR = 56
    NON_EMPTY_GROUP = 68
    GROUP_ID_NOT_FOUND = 69
    FENCED_LEADER_EPOCH = 74
    UNKNOWN_LEADER_EPOCH = 75
    OFFSET_NOT_AVAILABLE = 78
    MEMBER_ID_REQUIRED = 79
    GROUP_MAX_SIZE_REACHED = 81
    FENCED_INSTANCE_ID = 82
    NO_REASSIGNMENT_IN_PROGRESS = 85
    GROUP_SUBSCRIBED_TO_TOPIC = 86
    INVALID_RECORD = 87
    UNSTABLE_OFFSET_COMMIT = 88
    PRODUCER_FENCED = 90
    INVALID_UPDATE_VERSION = 95
    UNKNOWN_TOPIC_ID = 100
    INELIGIBLE_REPLICA = 107
    FENCED_MEMBER_EPOCH = 110
    UNRELEASED_INSTANCE_ID = 111
    STALE_MEMBER_EPOCH = 113
    TRANSACTION_ABORTABLE = 120
    INVALID_RECORD_STATE = 121


class RequestId(NamedTuple):
    """The client that has sent a request, and a number that no other request of it has."""

    client: int
    correlation_id: int


class Request(Struct, frozen=True):
    """What a client sends to a broker."""


class Response(Struct, frozen=True):
    """A broker's response. Where a request names partitions, each of them has an error of its own."""

    error: Error


class OutgoingResponse(Struct, frozen=True):
    """A response that leaves a broker."""

    broker: int
    request_id: RequestId
    response: Response


class Leader(NamedTuple):
    """The leader of a partition, as far as the sender knows."""

    broker: int = NO_LEADER
    epoch: int = NO_EPOCH


NO_HINT: Final = Leader()
"""Stands for a leader that the sender does not know, or does not name."""


# --------------------------------------------------------------------------------------------------------------- topics


@interface(queries="chosen_fields")
class KnowsItsArguments:
    """A dataclass that can tell a value which its creator has chosen from an equal default."""

    __slots__ = ("_arguments",)
    _arguments: tuple[int, tuple[str, ...]]

    def __new__(cls, *values: object, **named_values: object) -> Self:
        new = super().__new__(cls)
        object.__setattr__(new, "_arguments", (len(values), tuple(named_values)))
        return new

    def chosen_fields(self) -> set[str]:
        """The fields that were passed. `replace` passes all of them, so in a copy only those without their default."""
        instance: Any = self
        declared = fields(instance)
        count, names = self._arguments
        passed = {one.name for one in declared[:count]} | set(names)
        changed = {one.name for one, value in zip(declared, astuple(instance), strict=True) if value != one.default}
        return changed if len(passed) == len(declared) else passed | changed


@dataclass(frozen=True, slots=True)
class Topic(KnowsItsArguments):
    """A topic as it is created, and its configuration. That is all but its name, its sizes and `replicas`."""

    name: str = "t"
    partitions: int = 1
    replication_factor: int = 3
    min_insync_replicas: int = setting(2, "min.insync.replicas")
    unclean_leader_election_enable: bool = setting(False, "unclean.leader.election.enable")
    retention_ms: int | None = setting(None, "retention.ms", usual=between(20, 400), wide=(1, 4000))
    """None: records are kept forever."""
    is_compacted: bool = False
    replicas: tuple[int, ...] = ()
    """The brokers of each partition, if the controller does not place them."""
    delete_retention_ms: int | None = setting(None, "delete.retention.ms", wide=(0, 4000))
    """How long compaction keeps tombstones, and markers without records. None: forever."""
    configs: tuple[tuple[str, str], ...] = ()
    """What clients have set, by Kafka's names. Of these, brokers read max.message.bytes and message.timestamp.type."""
    min_compaction_lag_ms: int = setting(0, "min.compaction.lag.ms", wide=(0, 4000))
    """Compaction stops at the first batch that is younger than this."""

    @property
    def removes_records(self) -> bool:
        """Whether retention or compaction applies."""
        return self.retention_ms is not None or self.is_compacted

    @property
    def has_log_append_time(self) -> bool:
        """Whether leaders replace the timestamps of producers by their own."""
        return ("message.timestamp.type", "LogAppendTime") in self.configs


Replicas = tuple[int, ...]
"""The brokers of a partition. The preferred leader comes first."""


class MetadataRequest(Request, frozen=True):
    """Asks for all topics."""


class PartitionMetadata(Struct, frozen=True):
    """A partition, and the brokers that have it."""

    partition: PartitionId
    leader: Leader
    replicas: tuple[int, ...]
    isr: frozenset[int]


class TopicMetadata(Struct, frozen=True):
    """A topic, and its partitions by index. A topic that was created later has a larger id."""

    name: str
    topic_id: int
    partitions: tuple[PartitionMetadata, ...]


class MetadataResponse(Response, frozen=True):
    """The brokers that are not fenced, and the topics."""

    brokers: tuple[int, ...] = ()
    topics: tuple[TopicMetadata, ...] = ()


class CreateTopicsRequest(Request, frozen=True):
    """Creates topics. If there are `assignments`, each topic has one: the replicas of each partition, or none."""

    topics: tuple[Topic, ...]
    assignments: tuple[tuple[Replicas, ...], ...] = ()


class CreatePartitionsRequest(Request, frozen=True):
    """Lets topics grow. Each name has the number of partitions that the topic is to have. See `CreateTopicsRequest`."""

    topics: tuple[tuple[str, int], ...]
    assignments: tuple[tuple[Replicas, ...], ...] = ()


class DeleteTopicsRequest(Request, frozen=True):
    """Deletes topics."""

    topics: tuple[str, ...]


class AlterConfigsRequest(Request, frozen=True):
    """Gives existing topics the configurations of these."""

    topics: tuple[Topic, ...]


class AlterPartitionReassignmentsRequest(Request, frozen=True):
    """Moves partitions to other replicas (KIP-455). None takes back a move that is not complete."""

    topics: tuple[tuple[PartitionId, Replicas | None], ...]


TopicsRequest = (
    CreateTopicsRequest
    | CreatePartitionsRequest
    | DeleteTopicsRequest
    | AlterConfigsRequest
    | AlterPartitionReassignmentsRequest
)


class TopicsResponse(Response, frozen=True):
    """The controller's response for each topic or partition of a `TopicsRequest`."""

    errors: tuple[Error, ...] = ()


# -------------------------------------------------------------------------------------------------------------- records


class InitProducerIdRequest(Request, frozen=True):
    """Asks for the id of an idempotent producer."""


class InitProducerIdResponse(Response, frozen=True):
    """An id that no other producer has."""

    producer_id: int
    producer_epoch: int = 0


class ProduceRequest(Request, frozen=True):
    """One batch for each of some partitions. With acks=0, there is no response."""

    acks: int
    timeout_ms: int
    batches: tuple[tuple[PartitionId, bytes], ...]


class Produced(Struct, frozen=True):
    """What became of a batch. `current_leader` is given with errors that are due to outdated metadata (KIP-951)."""

    error: Error
    base_offset: int = NO_OFFSET
    current_leader: Leader = NO_HINT
    log_append_time: int = NO_TIME
    """The leader's timestamp of a batch. As in Apache Kafka, a duplicate gets its timestamp, whoever has set that."""


class ProduceResponse(Response, frozen=True):
    """The results, in the order of the request."""

    partitions: tuple[Produced, ...]


class FetchPartition(Struct, frozen=True):
    """From where on a partition is read, and the latest leader epoch that the consumer knows."""

    partition: PartitionId
    fetch_offset: int
    current_leader_epoch: int = NO_EPOCH
    partition_max_bytes: int = 1 << 20


class FetchRequest(Request, frozen=True):
    """A consumer asks for records. With a `rack_id`, a leader may name a closer replica. Each broker is a rack."""

    partitions: tuple[FetchPartition, ...]
    max_wait_ms: int
    rack_id: int | None = None
    is_read_committed: bool = False
    min_bytes: int = 1


class Fetched(Struct, frozen=True):
    """Batches of a partition, or the replica to read from instead. The first may begin before the requested offset."""

    error: Error
    records: bytes = b""
    high_watermark: int = NO_OFFSET
    log_start_offset: int = NO_OFFSET
    preferred_read_replica: int | None = None
    current_leader: Leader = NO_HINT
    aborted_transactions: tuple[tuple[int, int], ...] = ()
    """With read_committed: the producer id and the first offset of each aborted transaction in the batches."""


class FetchResponse(Response, frozen=True):
    """The results, in the order of the request."""

    partitions: tuple[Fetched, ...]


class EpochQuery(Struct, frozen=True):
    """Asks where a leader epoch ends in the log of a partition."""

    partition: PartitionId
    leader_epoch: int
    current_leader_epoch: int = NO_EPOCH


class OffsetForLeaderEpochRequest(Request, frozen=True):
    """A consumer checks its positions after a change of the leader (KIP-320)."""

    partitions: tuple[EpochQuery, ...]


class OffsetQuery(Struct, frozen=True):
    """Asks for the first offset of a partition whose record is not older than a time, `EARLIEST` or `LATEST`."""

    partition: PartitionId
    timestamp: int
    current_leader_epoch: int = NO_EPOCH


class ListOffsetsRequest(Request, frozen=True):
    """Asks for offsets by time."""

    partitions: tuple[OffsetQuery, ...]


class DeletePartition(Struct, frozen=True):
    """Where the log of a partition is to start: at an offset up to the high watermark, or at `LATEST`."""

    partition: PartitionId
    offset: int


class DeleteRecordsRequest(Request, frozen=True):
    """Deletes the first records of logs (KIP-107). The response has the lowest start among the live replicas."""

    partitions: tuple[DeletePartition, ...]
    timeout_ms: int


class FoundOffset(Struct, frozen=True):
    """An offset. For a leader epoch: the largest epoch up to the requested one, and its end offset."""

    error: Error
    offset: int = NO_OFFSET
    leader_epoch: int = NO_EPOCH
    current_leader: Leader = NO_HINT


class OffsetsResponse(Response, frozen=True):
    """The results of ListOffsets, OffsetForLeaderEpoch or DeleteRecords, in the order of the request."""

    partitions: tuple[FoundOffset, ...]


# --------------------------------------------------------------------------------------------------------------- groups


class FindCoordinatorRequest(Request, frozen=True):
    """Asks which broker coordinates a group."""

    key: str


class FindCoordinatorResponse(Response, frozen=True):
    """The broker."""

    node_id: int = NO_LEADER


class GroupRequest(Request, frozen=True, kw_only=True):
    """A request for the coordinator of a group."""

    group_id: str = ""


class UserData(NamedTuple):
    """What an eager consumer with a sticky assignor says of its last assignment, which it has given up (KIP-341)."""

    generation: int
    partitions: PartitionSet


NO_USER_DATA: Final = UserData(NO_GENERATION, 0)


class JoinGroupRequest(GroupRequest, frozen=True):
    """A consumer joins or rejoins. `owned` has the partitions that it got in `generation` and still owns (KIP-792).

    `spare` is the member id that it gets if it has none. The ids of a static member increase. Apache Kafka's
    coordinator draws the id when the request arrives. `timeouts_ms` are the member's for its session and for
    rebalances, and `topics` is its subscription, if they are not those of the group's settings. `changes_protocol`
    says of a static member that returns that its group would now elect another assignor. `has_changed_topics`
    says that its application has ever subscribed anew.
    """

    member_id: int
    spare: int
    instance_id: int | None
    generation: int
    owned: PartitionSet
    user_data: UserData = NO_USER_DATA
    timeouts_ms: tuple[int, int] | None = None
    topics: tuple[str, ...] | None = None
    changes_protocol: bool = False
    has_changed_topics: bool = False


class ClaimingMember(NamedTuple):
    """A member as the leader knows it when it assigns the partitions."""

    member: int
    instance: int | None
    generation: int
    owned: PartitionSet
    user_data: UserData = NO_USER_DATA
    topics: tuple[str, ...] | None = None
    """The member's subscription. None stands for the topics of the group's settings."""


class JoinGroupResponse(Response, frozen=True):
    """The generation. Only the leader learns of the members."""

    member_id: int = NO_MEMBER
    generation: int = NO_GENERATION
    members: tuple[ClaimingMember, ...] | None = None
    assigned: PartitionSet | None = None
    """The partitions that have an owner, if the generation has its assignment already. Apache Kafka lacks this."""


class SyncGroupRequest(GroupRequest, frozen=True):
    """A member asks for its assignment. The leader gives those of all members."""

    member_id: int
    instance_id: int | None
    generation: int
    assignments: dict[int, PartitionSet] | None = None


class SyncGroupResponse(Response, frozen=True):
    """The partitions of the member."""

    assignment: PartitionSet = 0


class HeartbeatRequest(GroupRequest, frozen=True):
    """A member lives."""

    member_id: int
    instance_id: int | None
    generation: int


class HeartbeatResponse(Response, frozen=True):
    """Whether the member must join again."""


class LeaveGroupRequest(GroupRequest, frozen=True):
    """A member leaves."""

    member_id: int


class LeaveGroupResponse(Response, frozen=True):
    """The member is gone."""


class ConsumerGroupHeartbeatRequest(GroupRequest, frozen=True):
    """A consumer joins, lives on, or leaves (KIP-848). Its epoch says which.

    `owned` has the partitions that it reads, and those that it was told to take. `topics` is its subscription, if that
    is not the one of the group's settings. Without a `rebalance_timeout_ms`, it keeps the one that it has.
    """

    member_id: int
    instance_id: int | None
    member_epoch: int
    owned: PartitionSet
    topics: tuple[str, ...] | None = None
    rebalance_timeout_ms: int | None = None


class ConsumerGroupHeartbeatResponse(Response, frozen=True):
    """The epoch of the member, and the partitions that it should have now."""

    member_epoch: int = 0
    assignment: PartitionSet = 0


class PartitionOffset(NamedTuple):
    """The offset of the next record of a partition, and the leader epoch of the record before it."""

    partition: PartitionId
    offset: int
    leader_epoch: int = NO_EPOCH


class AnnotatedRequest(GroupRequest, frozen=True, kw_only=True):
    """A request whose offsets may have metadata: a text for each of them, or none at all."""

    metadata: tuple[str, ...] = ()


class OffsetCommitRequest(AnnotatedRequest, frozen=True):
    """A consumer commits offsets, as a member of a generation or at a member epoch."""

    member_id: int
    instance_id: int | None
    generation: int
    offsets: tuple[PartitionOffset, ...]


class OffsetCommitResponse(Response, frozen=True):
    """All offsets are committed, or none."""


class OffsetFetchRequest(GroupRequest, frozen=True):
    """Asks for committed offsets. A member of a KIP-848 group does so at its epoch."""

    member_id: int
    generation: int
    partitions: PartitionSet
    require_stable: bool = True


class OffsetFetchResponse(Response, frozen=True):
    """The committed offsets, or `NO_OFFSET` where there is none. If any has metadata, there is a text for each.

    UNSTABLE_OFFSET_COMMIT is the error of only those partitions that `offsets` leaves out.
    """

    offsets: tuple[PartitionOffset, ...] = ()
    metadata: tuple[str, ...] = ()


class OffsetDeleteRequest(GroupRequest, frozen=True):
    """Deletes committed offsets of topics that no member of a group has subscribed to (KIP-496)."""

    partitions: PartitionSet


class OffsetDeleteResponse(Response, frozen=True):
    """All offsets are deleted, or none."""


class DeleteGroupRequest(GroupRequest, frozen=True):
    """Deletes a group without members, and its offsets."""


class DeleteGroupResponse(Response, frozen=True):
    """The group is gone."""


# --------------------------------------------------------------------------------------------------------- transactions

ProducerIdAndEpoch = tuple[int, int]


class FindTransactionCoordinatorRequest(Request, frozen=True):
    """FindCoordinator for a transactional id."""

    key: str


class VersionedRequest(Request, frozen=True, kw_only=True):
    """A request whose API version tells the version of its transaction. In a cluster of version 1, it is always 1."""

    version: int = 2


class TransactionRequest(VersionedRequest, frozen=True):
    """A request for the coordinator of a transactional id."""

    transactional_id: str
    producer: ProducerIdAndEpoch


class InitTransactionsRequest(TransactionRequest, frozen=True):
    """InitProducerId with a transactional id. A new process has `NO_PRODUCER`."""

    transaction_timeout_ms: int | None = None
    """None stands for the timeout in the cluster's settings."""


class AddPartitionsToTxnRequest(TransactionRequest, frozen=True):
    """Adds a partition to a transaction, or asks whether it is a part of it."""

    partition: PartitionId
    verify_only: bool = False


class AddOffsetsToTxnRequest(TransactionRequest, frozen=True):
    """Adds the partition that has the offsets of a group."""

    group_id: str


class EndTxnRequest(TransactionRequest, frozen=True):
    """Commits or aborts."""

    committed: bool


class TransactionResponse(Response, frozen=True):
    """The id and the epoch with which the producer goes on."""

    producer_id: int = NO_PRODUCER_ID
    producer_epoch: int = NO_EPOCH


class TransactionalProduceRequest(VersionedRequest, frozen=True):
    """Produce with a transactional id: one batch, with acks=all."""

    transactional_id: str
    timeout_ms: int
    partition: PartitionId
    batch: bytes


class TxnOffsetCommitRequest(OffsetCommitRequest, frozen=True):
    """Stages offsets, which are committed with a transaction. See `VersionedRequest`."""

    transactional_id: str
    producer: ProducerIdAndEpoch
    version: int = 2


class WriteTxnMarkerRequest(VersionedRequest, frozen=True):
    """A coordinator ends a transaction in a partition. The response is a `ProduceResponse`."""

    partition: PartitionId
    producer: ProducerIdAndEpoch
    committed: bool
    coordinator_epoch: int


# --------------------------------------------------------------------------------------------------------- share groups


class ShareRequest(Request, frozen=True):
    """A request of a member of a share group for the leader of a partition."""

    group_id: str
    member_id: int
    partition: PartitionId


class ShareFetchRequest(ShareRequest, frozen=True):
    """Asks for records that no other member has."""

    max_records: int


class ShareAcknowledgeRequest(ShareRequest, frozen=True):
    """Says which records are processed, which ones another member should get, and which offsets have no record."""

    accepted: tuple[int, ...]
    released: tuple[int, ...]
    gaps: tuple[int, ...] = ()


class ShareResponse(Response, frozen=True):
    """To a fetch: the offsets that the member has acquired, and their batches, which may have other records, too.

    `start_offset` is that of the group, which Apache Kafka tells in the response to DescribeShareGroupOffsets.
    """

    current_leader: Leader
    start_offset: int = NO_OFFSET
    acquired: tuple[int, ...] = ()
    batches: tuple[bytes, ...] = ()


class ShareGroupStateRequest(Request, frozen=True):
    """ReadShareGroupState and WriteShareGroupState in one. `start_offset` counts only if the group has none yet."""

    group_id: str
    partition: PartitionId
    leader_epoch: int
    start_offset: int
    acknowledged: tuple[int, ...] = ()
    log_start_offset: int = 0
    """Retention has removed the records before it, so the group is done with them."""


class ShareGroupStateResponse(Response, frozen=True):
    """The state after the request: the first offset that is not acknowledged, and the later ones that are."""

    start_offset: int = NO_OFFSET
    acknowledged: tuple[int, ...] = ()


GROUP_RESPONSES: Final[dict[type[Request], type[Response]]] = {
    JoinGroupRequest: JoinGroupResponse,
    SyncGroupRequest: SyncGroupResponse,
    HeartbeatRequest: HeartbeatResponse,
    LeaveGroupRequest: LeaveGroupResponse,
    ConsumerGroupHeartbeatRequest: ConsumerGroupHeartbeatResponse,
    OffsetCommitRequest: OffsetCommitResponse,
    TxnOffsetCommitRequest: OffsetCommitResponse,
    OffsetFetchRequest: OffsetFetchResponse,
    OffsetDeleteRequest: OffsetDeleteResponse,
    DeleteGroupRequest: DeleteGroupResponse,
}
"""The type of the response to each request for a group coordinator."""
