"""Requests that no application sends: at the borders of logs, wrong ones, and those of others with a field changed."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, Final, NamedTuple

from msgspec import structs

from logproof.checkers.environment.choices import Choices
from logproof.checkers.environment.domains import Domains
from logproof.checkers.reference.cluster.checks.brokers_alone import OWN_GROUP
from logproof.checkers.reference.cluster.fuzzers.outcome import Traffic, optional_fields
from logproof.checkers.reference.log.checks.records.writes import MESSAGE_BYTES_MAX
from logproof.checkers.simulator.simulation import Simulation
from logproof.checkers.simulator.workload import LONG_PAYLOAD_BYTES
from logproof.model import protocol
from logproof.model.cluster.broker import Broker
from logproof.model.cluster.replica import Replica
from logproof.model.log.records.batch import Batch, Producer, encode
from logproof.model.log.records.control import ControlType, EndTransaction, encode_control
from logproof.model.log.records.record import Record
from logproof.model.protocol import (
    ACKS_ALL,
    EARLIEST,
    LATEST,
    NO_EPOCH,
    NO_GENERATION,
    NO_MEMBER,
    Error,
    GroupRequest,
    Replicas,
    Request,
    Topic,
)

LOWEST_VALUES: Final = {"generation": 1, "member_epoch": 0, "member_id": 0, "max_records": 0}
"""The numbers that may be off by one, each with its lowest value."""
FLAGS: Final = "committed", "require_stable", "verify_only"
OTHER_VALUES: Final[Mapping[str, object]] = {
    "topics": ("t", "x"),
    "rebalance_timeout_ms": 300,
    "transaction_timeout_ms": 300,
    "timeouts_ms": (100, 300),
}
UNKNOWN_BROKER: Final = 9
UNKNOWN_PARTITION: Final = 999
UNKNOWN_PRODUCER: Final = 1 << 20


class Border(NamedTuple):
    """Where a read of a log begins, by offset or by time, and how many bytes it may return."""

    offset: int
    timestamp: int
    bytes_max: int


class WrongWrite(NamedTuple):
    """What a wrong Produce request has, and the error that it must get."""

    acks: int
    batch: bytes
    error: Error


class OddRequests:
    """Draws requests that fit the current state of a cluster, or nearly do."""

    def __init__(self, simulation: Simulation, choices: Choices) -> None:
        self.simulation = simulation
        self.cluster = simulation.cluster
        self.choices = choices
        self.domains = Domains(choices, str)  # the story of a run shows its requests

    # -- records

    def vary_record(self, usual: Record) -> Record:
        """The usual record, or in a wide run one whose key or value may be empty, null, binary or long."""
        key = self.domains.payload(usual.key, "key", LONG_PAYLOAD_BYTES)
        value = self.domains.payload(usual.value, "value", LONG_PAYLOAD_BYTES)
        return Record(usual.offset, usual.timestamp, key, value)

    def write(self, partition: int) -> protocol.ProduceRequest:
        """A Produce request with a few varied records."""
        offsets = range(self.choices.between(1, 3, "records"))
        records = [self.vary_record(Record(offset, self.simulation.now, b"k", b"0")) for offset in offsets]
        return protocol.ProduceRequest(acks=1, timeout_ms=50, batches=((partition, encode(Batch(0, records))),))

    def reads(self, replica: Replica) -> Iterator[Request]:
        """Requests about the borders of a log and of its batches: Fetch, ListOffsets and OffsetForLeaderEpoch."""
        one_of = self.choices.one_of
        known_epoch = replica.state().known.leader_epoch
        epoch = one_of(known_epoch, known_epoch, known_epoch, NO_EPOCH, known_epoch - 1, known_epoch + 1)
        border = self.choose_border(replica)
        part = protocol.FetchPartition(replica.partition, border.offset, epoch, border.bytes_max)
        rack = one_of(None, None, *replica.state().known.replicas)
        max_wait_ms = one_of(0, 0, 30)
        min_bytes = border.bytes_max if max_wait_ms and rack is not None else 1
        yield protocol.FetchRequest((part,), max_wait_ms, rack, self.choices.flag("read_committed"), min_bytes)
        yield protocol.ListOffsetsRequest((protocol.OffsetQuery(replica.partition, border.timestamp, epoch),))
        requested_epoch = self.choices.choose(known_epoch + 2, "leader epoch")  # up to one beyond the replica's
        yield protocol.OffsetForLeaderEpochRequest((protocol.EpochQuery(replica.partition, requested_epoch, epoch),))

    def choose_border(self, replica: Replica) -> Border:
        """An offset, a time and a size at a boundary of a log, or of some of its batches. They may be off by one."""
        one_of = self.choices.one_of
        log = replica.log
        state = log.state()
        first = self.choices.choose(state.batch_count + 1, "first batch")
        batches = log.all_batches()[first : first + one_of(1, 2, 3)]
        deviation = one_of(0, 0, -1, 1)
        offset = one_of(state.start_offset, replica.state().high_watermark, state.end_offset) + deviation
        timestamp = one_of(EARLIEST, LATEST, self.simulation.now)
        if batches:
            header = batches[0].header
            offset = one_of(offset, header.base_offset, header.last_offset)
            timestamp = one_of(timestamp, max(header.max_timestamp + deviation, 0))
        return Border(offset, timestamp, bytes_max=sum(len(batch.data) for batch in batches) + deviation)

    def wrong_write(self, partition: int) -> tuple[Request, Error]:
        """A Produce request that is wrong, and its error."""
        record = Record(0, 0, b"k", b"0")
        producer = Producer(id=UNKNOWN_PRODUCER, epoch=0, base_sequence=0)
        plain = encode(Batch(0, [record]))
        transactional = encode(Batch(0, [record], producer=producer, is_transactional=True))
        abort = Record(0, 0, *encode_control(EndTransaction(ControlType.ABORT, coordinator_epoch=0)))
        marker = encode(Batch(0, [abort], producer=producer, is_transactional=True, is_control=True))
        with_gap = encode(Batch(0, [record], last_offset=1))
        writes = (
            WrongWrite(acks=2, batch=plain, error=Error.INVALID_REQUIRED_ACKS),
            WrongWrite(acks=1, batch=plain[:-1] + b"?", error=Error.CORRUPT_MESSAGE),
            WrongWrite(acks=ACKS_ALL, batch=transactional, error=Error.INVALID_TXN_STATE),
            WrongWrite(acks=1, batch=marker, error=Error.INVALID_RECORD),
            WrongWrite(acks=1, batch=with_gap, error=Error.INVALID_RECORD),
            WrongWrite(acks=ACKS_ALL, batch=plain + bytes(MESSAGE_BYTES_MAX), error=Error.MESSAGE_TOO_LARGE),
        )
        acks, batch, error = self.choices.one_of(*writes)
        copies = self.choices.one_of(1, 2)
        return protocol.ProduceRequest(acks, timeout_ms=50, batches=((partition, batch),) * copies), error

    def deletion(self, broker: Broker) -> protocol.DeleteRecordsRequest:
        """A request to delete records at the borders of some logs."""
        one_of = self.choices.one_of
        parts = {}
        for _ in range(one_of(1, 1, 2)):
            replica = one_of(*broker.replicas.values())
            high_watermark = replica.state().high_watermark
            border = one_of(LATEST, replica.log.state().start_offset, high_watermark, high_watermark)
            parts[replica.partition] = protocol.DeletePartition(replica.partition, border + one_of(0, 0, -1, 1))
        return protocol.DeleteRecordsRequest(tuple(parts.values()), timeout_ms=one_of(5, 300))

    # -- topics

    def administration(self, name: str) -> Request:
        """A request to create, change, move or delete a topic. It stays on two brokers, so few specs are compiled."""
        one_of = self.choices.one_of
        partitions = self.cluster.metadata.state().topics.get(name, ())
        topic = self.topic(name)
        changed = replace(
            topic,
            min_insync_replicas=one_of(1, 2),
            retention_ms=one_of(None, 50),
            is_compacted=self.choices.flag("compaction"),
        )
        requests = (
            protocol.CreateTopicsRequest((topic,), self.placement()),
            protocol.CreatePartitionsRequest(((name, len(partitions) + one_of(1, 1, 0)),), self.placement()),
            protocol.DeleteTopicsRequest(one_of((name,), ("x", "y"))),
            protocol.AlterConfigsRequest((changed,)),
            self.reassignment(one_of(*partitions) if partitions else UNKNOWN_PARTITION),
        )
        # A missing topic is most often created, and one with many partitions is most often reassigned.
        weights = (1 if partitions else 4, 1, 1, 1, 1 + len(partitions))
        return requests[self.choices.choose(len(requests), "request about a topic", weights)]

    def topic(self, name: str) -> Topic:
        one_of = self.choices.one_of
        replicas: Replicas = one_of((), (), (0,), (0, 0), (UNKNOWN_BROKER,))
        replication_factor = len(replicas) or one_of(1, 1, 1, UNKNOWN_BROKER)
        configs: tuple[tuple[str, str], ...] = one_of((), (("max.message.bytes", "900"),))
        partitions = one_of(1, 1, 2, 0)
        return Topic(name, partitions, replication_factor, min_insync_replicas=1, replicas=replicas, configs=configs)

    def placement(self) -> tuple[tuple[Replicas, ...], ...]:
        """The replicas of the new partitions of one topic, or nothing."""
        one_of = self.choices.one_of
        single_replicas = tuple((one_of(0, 0, 1, 1, UNKNOWN_BROKER),) for _ in range(one_of(1, 1, 2)))
        two_replicas = ((0, 1),)
        return one_of((), (), (single_replicas,), (single_replicas,), (two_replicas,))

    def reassignment(self, partition_id: int) -> Request:
        partition = self.cluster.partitions.get(partition_id)
        present = () if partition is None else partition.replicas
        two_brokers = tuple(dict.fromkeys((*present, 0, 1)))[:2]  # the present replicas come first
        targets = (
            two_brokers,
            two_brokers[::-1],
            two_brokers[:1],
            two_brokers[1:],
            None,
            None,
            (0, 0),
            (UNKNOWN_BROKER,),
            (),
        )
        target = self.choices.pick(targets, "new replicas")
        return protocol.AlterPartitionReassignmentsRequest(((partition_id, target),))

    # -- groups and transactions

    def about_offsets(self, group_id: str) -> GroupRequest:
        """A request that reads the offsets of a group or, less often, changes them."""
        one_of = self.choices.one_of
        partitions = one_of(0b1, 0b11, 0b1111)  # bit sets
        request: GroupRequest = protocol.OffsetFetchRequest(
            NO_MEMBER, NO_GENERATION, partitions, self.choices.flag("stable")
        )
        if self.choices.happens("offsets change", once_in=3):
            offsets = (protocol.PartitionOffset(partition=one_of(0, 1), offset=one_of(0, 1)),)
            request = one_of(
                protocol.OffsetCommitRequest(
                    NO_MEMBER,
                    instance_id=None,
                    generation=NO_GENERATION,
                    offsets=offsets,
                    metadata=one_of((), ("a text",)),
                ),
                protocol.OffsetDeleteRequest(one_of(0b01, 0b10, 0b11)),
                protocol.DeleteGroupRequest(),
            )
        return structs.replace(request, group_id=group_id)

    def about_group(self, group_id: str) -> GroupRequest:
        """A request about offsets. In its own group, the client also joins and leaves."""
        one_of = self.choices.one_of
        if group_id != OWN_GROUP or self.choices.happens("a request about offsets", once_in=2):
            return self.about_offsets(group_id)
        request: GroupRequest = one_of(
            protocol.JoinGroupRequest(
                one_of(NO_MEMBER, 0), spare=0, instance_id=None, generation=NO_GENERATION, owned=0
            ),
            protocol.JoinGroupRequest(NO_MEMBER, spare=one_of(1, 2), instance_id=0, generation=NO_GENERATION, owned=0),
            protocol.LeaveGroupRequest(one_of(0, 1, 2)),
            protocol.ConsumerGroupHeartbeatRequest(
                member_id=3,
                instance_id=None,
                member_epoch=one_of(protocol.JOINS, protocol.LEAVES),
                owned=0,
                topics=("t",),
            ),
        )
        return structs.replace(request, group_id=group_id)

    def variant_of(self, request: Request) -> Request:
        """A request as it was, or with one field a little different. Forms that were never sent are preferred."""
        if isinstance(request, protocol.SyncGroupRequest):  # it may be the leader's now, who always brings assignments
            request = structs.replace(request, assignments=request.assignments or {})
        kind = type(request)
        sent_forms = self.simulation.check(Traffic).forms
        changes = dict(self.changes_of(request))
        variants = [request, *(structs.replace(request, **{name: value}) for name, value in changes.items())]
        unsent = {name for name in optional_fields(kind) if (kind, name) not in sent_forms}
        # The request as it was comes first. A change that was never sent gets a larger weight.
        weights = [1, *(len(variants) if name in unsent else 1 for name in changes)]
        return variants[self.choices.choose(len(variants), "changed field", weights)]

    def changes_of(self, request: Request) -> Iterator[tuple[str, Any]]:
        """Another value for each field that can have one."""
        fields = structs.asdict(request)
        transactions = self.cluster.settings.transactions
        for name, value in fields.items():
            if name in LOWEST_VALUES and value >= 0:
                yield name, max(value + self.choices.one_of(-1, 1), LOWEST_VALUES[name])
            elif name in FLAGS:
                yield name, not value
            elif name == "metadata":
                yield name, ("a text",) * len(fields["offsets"])
            elif name in OTHER_VALUES:
                yield name, OTHER_VALUES[name]
            elif name == "producer" and transactions is not None:
                producer_id, epoch = value
                if epoch >= 0:
                    epoch = max(epoch + self.choices.one_of(-1, 1), 0)
                    yield name, (producer_id, epoch % transactions.max_epoch)  # no producer ever gets the last epoch
