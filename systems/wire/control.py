"""What a test does to a live cluster without a client: it creates topics, writes, reads, and disturbs groups."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import count
from typing import Any, Final

from logproof.checkers.results.verdict import UserError
from logproof.model.group.coordinator.classic_group import ClassicGroup
from logproof.model.group.coordinator.coordinator import HostedGroup
from logproof.model.log.records.batch import Batch, Producer, encode, records
from logproof.model.log.records.record import Record
from logproof.model.protocol import (
    ACKS_ALL,
    JOINS,
    LEAVES,
    NO_GENERATION,
    NO_MEMBER,
    NO_PRODUCER,
    TRANSACTIONS_TOPIC,
    AddPartitionsToTxnRequest,
    ConsumerGroupHeartbeatRequest,
    CreatePartitionsRequest,
    CreateTopicsRequest,
    EndTxnRequest,
    GroupRequest,
    InitTransactionsRequest,
    JoinGroupRequest,
    LeaveGroupRequest,
    OffsetCommitRequest,
    PartitionId,
    PartitionOffset,
    ProduceRequest,
    Request,
    TransactionalProduceRequest,
)
from logproof.systems.wire.apis.call import Call, Endpoints, Refusal, Registry
from logproof.systems.wire.apis.topics import BROKER_DEFAULT, create
from logproof.systems.wire.live_cluster import LiveCluster
from logproof.systems.wire.settings import BrokerSettings, without_effect

WAIT_SECONDS: Final = 10.0
VISIT_HEARTBEATS: Final = 3.5
"""For how many intervals a member stays that only joins a group of KIP-848 to move its partitions."""
HEARTBEAT_INTERVAL: Final = "group.consumer.heartbeat.interval.ms"


@dataclass(frozen=True, slots=True)
class StoredRecord:
    """A record of a topic."""

    partition: int
    offset: int
    timestamp: int
    key: bytes | None
    value: bytes | None
    headers: Sequence[tuple[str, bytes | None]]


class Control:
    """A live cluster. Its methods raise UserError for what does not exist."""

    def __init__(
        self, transaction_version: int = 1, settings: Mapping[str, object] | None = None, *, is_checked: bool = True
    ) -> None:
        # Checking by the specs pauses the brokers for a while. Without it, heartbeats of KIP-848 can come every 200 ms.
        defaults = {} if is_checked else {HEARTBEAT_INTERVAL: 200}
        broker_settings = BrokerSettings({**defaults, **(settings or {})})
        self.cluster = LiveCluster(transaction_version, broker_settings, is_checked=is_checked)
        self.registry = Registry()
        self._transactions = count()

    def new_endpoints(self) -> Endpoints:
        """For clients that get ports of their own."""
        return Endpoints(self.cluster, self.registry)

    async def start(self) -> None:
        """Create the topics of the coordinators, so that no client has to wait for them."""
        model = self.cluster.model
        defaults = self.cluster.settings.of_topics
        self.cluster.ignore("all topics", without_effect(defaults))
        for topic in model.settings.internal_topics:
            await self._call().send_request(CreateTopicsRequest((topic,)))
        contexts = [context for broker in model.brokers for context in broker.groups.contexts.values()]
        await until(lambda: all(context.coordinator.is_active for context in contexts), "the coordinators to load")

    def _call(self) -> Call:
        return Call(self.new_endpoints(), self.cluster.running, api="", version=0, client_id="", body={})

    # -- topics

    async def create_topic(
        self,
        name: str,
        partitions: int = BROKER_DEFAULT,
        replicas: int = BROKER_DEFAULT,
        config: Mapping[str, str] | None = None,
    ) -> None:
        """Create a topic."""
        try:
            await create(self._call(), name, (partitions, replicas), config or {})
        except Refusal as refusal:
            numbers = {"partitions": partitions, "replicas": replicas}
            size = "".join(f", {number} {noun}" for noun, number in numbers.items() if number != BROKER_DEFAULT)
            raise UserError(f"topic {name!r}{size}: {refusal}") from None

    async def add_partition(self, topic: str) -> int:
        """Give a topic one more partition, and return its index."""
        index = len(self.partitions(topic))
        try:
            await self._call().send_to_controller(CreatePartitionsRequest(((topic, index + 1),)))
        except Refusal as refusal:
            raise UserError(f"topic {topic!r}, {index + 1} partitions: {refusal}") from None
        return index

    def partitions(self, topic: str) -> tuple[PartitionId, ...]:
        topics = self.cluster.model.metadata.topics
        if topic not in topics:
            raise UserError(f"there is no topic {topic!r}; there are: {', '.join(topics)}")
        return topics[topic]

    def partition(self, topic: str, index: int) -> PartitionId:
        """The id of a partition of a topic."""
        partitions = self.partitions(topic)
        if index not in range(len(partitions)):
            raise UserError(f"topic {topic!r} has partitions 0 to {len(partitions) - 1}, not {index!r}")
        return partitions[index]

    def leader(self, topic: str, index: int) -> int:
        """The broker that leads a partition."""
        leader = self.cluster.model.metadata.partitions[self.partition(topic, index)].leader
        if leader is None:
            raise UserError(f"{topic}-{index} has no leader; restart or reconnect a broker first")
        return leader

    # -- records

    def batch_of(self, entries: Sequence[tuple[bytes | None, bytes | None]]) -> bytes:
        """A batch with some keys and values, and the current time."""
        new_records = [Record(offset, self.cluster.now, key, value) for offset, (key, value) in enumerate(entries)]
        return encode(Batch(base_offset=0, records=new_records))

    async def write(self, topic: str, index: int, batch: bytes) -> int:
        """Append a batch with acks=all. Returns its offset."""
        request = ProduceRequest(ACKS_ALL, round(WAIT_SECONDS * 1000), ((self.partition(topic, index), batch),))
        (result,) = (await self.cluster.send_request(self.leader(topic, index), request)).partitions
        if result.error:
            raise UserError(f"{topic}-{index}: the leader responds with {result.error.name}")
        return int(result.base_offset)

    async def write_transaction(self, topic: str, index: int, new_records: Sequence[Record], *, commits: bool) -> int:
        """Append records in a transaction of their own. Returns their offset."""

        async def send_request(broker: int, request: Request) -> Any:
            response = await self.cluster.send_request(broker, request)
            result = response.partitions[0] if isinstance(request, TransactionalProduceRequest) else response
            if result.error:
                raise UserError(f"{topic}-{index}: a transaction fails with {result.error.name}")
            return result

        name = f"logproof-{next(self._transactions)}"
        partition = self.partition(topic, index)
        coordinator = self.leader(TRANSACTIONS_TOPIC, index=0)
        session = await send_request(coordinator, InitTransactionsRequest(name, NO_PRODUCER, version=1))
        producer = session.producer_id, session.producer_epoch
        await send_request(coordinator, AddPartitionsToTxnRequest(name, producer, partition, version=1))
        sender = Producer(session.producer_id, session.producer_epoch, base_sequence=0)
        batch = encode(Batch(base_offset=0, records=new_records, producer=sender, is_transactional=True))
        write = TransactionalProduceRequest(name, round(WAIT_SECONDS * 1000), partition, batch, version=1)
        offset = (await send_request(self.leader(topic, index), write)).base_offset
        await send_request(coordinator, EndTxnRequest(name, producer, commits, version=1))
        return int(offset)

    def read(self, topic: str, index: int, offset: int = 0) -> list[StoredRecord]:
        """All records that a consumer with read_committed can read now, from the batch with an offset on."""
        replica = self.cluster.model.partitions[self.partition(topic, index)].replicas[self.leader(topic, index)]
        log = replica.log
        batches = log.read(max(offset, log.start_offset), len(log.batches), replica.last_stable_offset)
        return [
            StoredRecord(
                partition=index,
                offset=record.offset,
                timestamp=record.timestamp,
                key=record.key,
                value=record.value,
                headers=record.headers,
            )
            for batch in log.committed_only(batches)
            for record in records(batch.data)
            if record.offset >= log.start_offset
        ]

    # -- groups

    def group(self, group_id: str) -> HostedGroup | None:
        """A group as its coordinator has it."""
        coordinator = self.cluster.model.active_coordinator(group_id)
        return None if coordinator is None else coordinator.groups.get(group_id)

    def committed(self, group_id: str, topic: str) -> dict[int, int]:
        """The committed offsets of a group, by the indexes of the partitions."""
        hosted = self.group(group_id)
        commits = hosted.offsets.committed if hosted else {}
        return {
            index: commits[partition].offset
            for index, partition in enumerate(self.partitions(topic))
            if partition in commits and commits[partition].offset >= 0
        }

    async def commit_the_start(self, group_id: str, topics: Sequence[str]) -> None:
        """Commit offset 0 of some topics for a group without members."""
        offsets = tuple(
            PartitionOffset(partition, offset=0) for topic in topics for partition in self.partitions(topic)
        )
        request = OffsetCommitRequest(
            NO_MEMBER, instance_id=None, generation=NO_GENERATION, offsets=offsets, group_id=group_id
        )
        await self._send_to_coordinator(request)

    def _send_to_coordinator(self, request: GroupRequest) -> asyncio.Future[Any]:
        partition = self.cluster.model.offsets_partition(request.group_id)
        assert partition is not None
        broker = partition.newest.leader or 0  # without a leader, any broker will do
        return self.cluster.send_request(broker, request)

    def expel(self, group_id: str, member: int) -> None:
        """Remove a member as if its session had ended."""
        if (hosted := self.group(group_id)) is None:
            return
        request: GroupRequest = LeaveGroupRequest(member, group_id=group_id)
        if not isinstance(hosted.group, ClassicGroup):
            request = ConsumerGroupHeartbeatRequest(
                member, instance_id=None, member_epoch=LEAVES, owned=0, group_id=group_id
            )
        self._send_to_coordinator(request).cancel()

    def rebalance(self, group_id: str) -> bool:
        """Let another member join and leave. Returns False if the group has no members."""
        hosted = self.group(group_id)
        if hosted is None or not hosted.group.members:
            return False
        group = hosted.group
        visitor = self.registry.new_member("visitor")
        if isinstance(group, ClassicGroup):
            template = next(iter(group.members.values()))
            for member in (NO_MEMBER, visitor):  # the first request only gets it a member id (KIP-394)
                join = JoinGroupRequest(
                    member_id=member,
                    spare=visitor,
                    instance_id=None,
                    generation=NO_GENERATION,
                    owned=template.owned,
                    timeouts_ms=template.timeouts_ms,
                    group_id=group_id,
                )
                self._send_to_coordinator(join).cancel()
            self.expel(group_id, visitor)
        else:
            topics = next(iter(group.members.values())).topics
            heartbeat = ConsumerGroupHeartbeatRequest(
                visitor, instance_id=None, member_epoch=JOINS, owned=0, topics=topics, group_id=group_id
            )
            self._send_to_coordinator(heartbeat).cancel()
            seconds = VISIT_HEARTBEATS * self.cluster.settings.number(HEARTBEAT_INTERVAL) / 1000
            self.cluster.loop.call_later(seconds, self.expel, group_id, visitor)
        return True


async def until(condition: Callable[[], bool], description: str) -> None:
    """Wait for something that the cluster does by itself. Raises TimeoutError."""
    waited = 0.0
    while waited < WAIT_SECONDS:
        if condition():
            return
        pause = max(waited / 8, 0.001)  # the pauses grow, so a long wait costs little
        await asyncio.sleep(pause)
        waited += pause
    raise TimeoutError(f"waited {WAIT_SECONDS:.0f} s for {description}")
