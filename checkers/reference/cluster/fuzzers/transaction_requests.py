"""Three transactional ids write to the same partitions, and stage offsets for the same group."""

from typing import Final, NamedTuple

from logproof.checkers.environment.choices import Choices
from logproof.checkers.reference.cluster.checks.brokers_alone import OWN_GROUP
from logproof.checkers.reference.cluster.fuzzers.coordinator_requests import ANY_BROKER, CoordinatorRun
from logproof.checkers.search.subject import Outcome
from logproof.checkers.simulator.bugs import bugs_of
from logproof.checkers.simulator.options import RunOptions, Size
from logproof.model import protocol
from logproof.model.log.records.batch import Batch, Producer, encode
from logproof.model.log.records.record import Record
from logproof.model.protocol import ACKS_ALL, NO_PRODUCER, TRANSACTIONS_TOPIC, ProducerIdAndEpoch, Topic
from logproof.model.transactions.coordinator import TransactionCoordinator
from logproof.model.transactions.metadata import State, TransactionMetadata

VERSIONS: Final = {"a": 1, "b": 2, "c": 2}
"""The version of transactions that each transactional id uses."""
PARTITIONS_MAX: Final = 12
PRODUCE_TIMEOUT_MS: Final = 50


class BatchKey(NamedTuple):
    """What makes a batch the retry of another one."""

    partition: int
    producer: ProducerIdAndEpoch
    sequence: int


def send_transaction_requests(choices: Choices, bug: str | None) -> Outcome:
    """One run against the transaction coordinators."""
    size = Size(topics=1, partitions=1, groups=0, brokers=3, share_groups=0)
    run = CoordinatorRun(choices, RunOptions("transactions", bugs_of(bug), size=size), TRANSACTIONS_TOPIC)
    return run.run(Producers(run).send_next)


class Producers:
    """Sends the requests of producers. Each uses the id and the epoch that some coordinator has for it.

    In the methods, `name` is a transactional id.
    """

    def __init__(self, run: CoordinatorRun) -> None:
        self.run = run
        self.choices = run.choices
        self.batches: dict[BatchKey, bytes] = {}
        """The batches that were sent, since a retry has the same bytes."""
        self.past_producers = {name: [NO_PRODUCER] for name in VERSIONS}
        """The ids and epochs that each transactional id has had."""
        self.endings: dict[str, tuple[TransactionMetadata, int]] = {}
        """The last outcome of version 2 that was seen for each, with the epoch of its coordinator."""

    def send_next(self) -> None:
        """Take the next step of one transaction, and do something beside it."""
        name = self.choices.pick(list(VERSIONS), "transactional id")
        candidates = []
        for broker in self.run.cluster.brokers:
            service = broker.transactions
            if service is None:
                continue
            index = service.index_of(name)
            if index in service.coordinators:
                candidates.append((broker.number, service.coordinators[index]))
        if not candidates:
            # No coordinator can verify this batch for its leader.
            self.write(ANY_BROKER, name, producer=(0, 0))
            self.run.client.send(ANY_BROKER, protocol.FindTransactionCoordinatorRequest(name))
            return
        coordinating_broker, coordinator = self.choices.pick(candidates, "coordinator")
        self.advance(name, coordinating_broker, coordinator)
        side_steps = self.read, self.read, self.use_offsets, self.use_offsets, self.change_topics, self.write_everywhere
        self.choices.pick(side_steps, "other request")()

    def advance(self, name: str, broker: int, coordinator: TransactionCoordinator) -> None:
        """Send the next request of a producer: it starts, writes, stages offsets, or ends its transaction."""
        one_of = self.choices.one_of
        entry = coordinator.state().entries.get(name)
        producer = NO_PRODUCER if entry is None else entry.current.producer
        version = VERSIONS[name]
        producer_id, epoch = producer
        is_usable = producer_id >= 0 and epoch < coordinator.settings.max_epoch  # the last epoch only fences
        if is_usable and producer not in self.past_producers[name]:
            self.past_producers[name].append(producer)
        if entry is not None and entry.current.is_ending and coordinator.state().is_active:
            self.note_ending(name, entry.current, coordinator)
        if self.choices.happens("a zombie", once_in=4):
            self.send_as_zombie(broker, name)
        if entry is None or not is_usable or self.choices.happens("a producer restarts", once_in=20):
            claimed = one_of(NO_PRODUCER, producer) if is_usable else NO_PRODUCER
            timeout_ms = one_of(None, 300)
            self.run.send(broker, protocol.InitTransactionsRequest(name, claimed, timeout_ms, version=version))
        elif entry.current.partitions and self.choices.happens("a transaction ends", once_in=3):
            commits = not self.choices.happens("it aborts", once_in=3)
            self.run.send(broker, protocol.EndTxnRequest(name, producer, commits, version=version))
        else:
            one_of(self.write, self.stage_offsets)(broker, name, producer)

    def note_ending(self, name: str, ending: TransactionMetadata, coordinator: TransactionCoordinator) -> None:
        if coordinator.rules.version_of(ending) == 2:
            self.endings[name] = ending, coordinator.epoch

    def send_as_zombie(self, broker: int, name: str) -> None:
        """A producer with the epoch before the last one tries to recover, or to end its transaction."""
        producer = self.past_producers[name][-2:][0]  # the last but one, or the only one
        if producer == NO_PRODUCER:
            return
        version = VERSIONS[name]
        end = protocol.EndTxnRequest(name, producer, self.choices.flag("it commits"), version=version)
        recover = protocol.InitTransactionsRequest(
            self.choices.one_of(name, name, "expired"), producer, version=version
        )
        self.run.send(broker, self.choices.one_of(end, recover))

    def repeat_marker(self, name: str, broker: int, partition: int) -> None:
        """A marker of the last transaction arrives in the next one. Only version 2 can tell them apart."""
        ending, coordinator_epoch = self.endings[name]
        if (ending.partitions >> partition) & 1:
            producer = ending.producer_id, ending.epoch
            commits = ending.state is State.PREPARE_COMMIT
            marker = protocol.WriteTxnMarkerRequest(partition, producer, commits, coordinator_epoch, version=2)
            self.run.client.send(broker, marker)

    def write(self, broker: int, name: str, producer: ProducerIdAndEpoch) -> None:
        """Add a partition at the coordinator on `broker`, and send a batch to the leader of that partition."""
        run = self.run
        leader = run.find_leader(self.choices.one_of("t", "x")) or run.find_leader("t")
        if leader is None:
            return
        producer_id, epoch = producer
        if self.choices.happens("an epoch that it was never given", once_in=8):
            epoch += 1
            producer = producer_id, epoch
        entry = leader.producers.states.state().entries.get(producer_id)
        sequence = entry.last_sequence + 1 if entry and entry.epoch == epoch else 0
        if self.choices.happens("a batch overtakes another one", once_in=8):
            sequence += 1
        is_open = entry is not None and entry.transaction_start is not None
        if is_open and name in self.endings and self.choices.flag("a late marker"):
            self.repeat_marker(name, leader.number, leader.partition)
        record = Record(0, run.simulation.now, self.choices.one_of(b"a", b"b"), b"%d" % next(run.numbers))
        record = run.odd.vary_record(record)
        batch = encode(Batch(0, [record], producer=Producer(*producer, sequence), is_transactional=True))
        batch = self.batches.setdefault(BatchKey(leader.partition, producer, sequence), batch)
        version = VERSIONS[name]
        run.send(broker, protocol.AddPartitionsToTxnRequest(name, producer, leader.partition, version=version))
        run.send(
            leader.number,
            protocol.TransactionalProduceRequest(name, PRODUCE_TIMEOUT_MS, leader.partition, batch, version=version),
        )

    def stage_offsets(self, broker: int, name: str, producer: ProducerIdAndEpoch) -> None:
        run = self.run
        version = VERSIONS[name]
        run.send(broker, protocol.AddOffsetsToTxnRequest(name, producer, OWN_GROUP, version=version))
        offsets = run.new_offsets()
        member_id = protocol.NO_MEMBER
        generation = protocol.NO_GENERATION
        if self.choices.happens("a consumer that is no member", once_in=8):
            member_id = 1
            generation = 1
        commit = protocol.TxnOffsetCommitRequest(
            member_id,
            instance_id=None,
            generation=generation,
            offsets=offsets,
            transactional_id=name,
            producer=producer,
            version=version,
            group_id=OWN_GROUP,
        )
        group_coordinator, _ = run.find_group(OWN_GROUP)
        run.send(group_coordinator, commit)

    def write_everywhere(self) -> None:
        """One request for several partitions, whose time may be up when only some have replicated it."""
        broker = self.choices.pick(self.run.cluster.brokers, "broker")
        now = self.run.simulation.now
        records = Record(0, max(now - 5, 0), b"c", None), Record(1, now, b"c", b"")
        batch = encode(Batch(0, list(map(self.run.odd.vary_record, records))))
        partitions = [
            number for number, replica in broker.replicas.items() if replica.state().known.topic.name in ("t", "x")
        ]
        if len(partitions) > 1:
            batches = tuple((partition, batch) for partition in partitions)
            timeout_ms = self.choices.one_of(1, PRODUCE_TIMEOUT_MS)
            self.run.client.send(broker.number, protocol.ProduceRequest(ACKS_ALL, timeout_ms, batches))

    def read(self) -> None:
        if (leader := self.run.find_leader("t")) is not None:
            for request in self.run.odd.reads(leader):
                self.run.client.send(leader.number, request)

    def use_offsets(self) -> None:
        group_coordinator, _ = self.run.find_group(OWN_GROUP)
        self.run.client.send(group_coordinator, self.run.odd.about_offsets(OWN_GROUP))

    def change_topics(self) -> None:
        """Create or delete a topic. A new partition is unknown to some brokers for a while."""
        if self.run.cluster.metadata.state().next_partition >= PARTITIONS_MAX:
            return
        broker = self.choices.pick(self.run.cluster.brokers, "broker").number
        if self.choices.happens("a topic is deleted", once_in=5):
            self.run.client.send(broker, protocol.DeleteTopicsRequest(("x",)))
        else:
            topic = Topic("x", partitions=1, replication_factor=1, min_insync_replicas=1)
            self.run.client.send(broker, protocol.CreateTopicsRequest((topic,)))
