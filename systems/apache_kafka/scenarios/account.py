"""The facts of a scenario on Apache Kafka for the account of records, from its applications and its logs."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from math import inf
from typing import Final

from logproof.checkers.account import facts
from logproof.checkers.simulator.scripted.application_calls import find_consumer
from logproof.checkers.simulator.scripted.calls.work import GROUP
from logproof.model.protocol import ACKS_ALL, LATEST, NO_LEADER
from logproof.systems.apache_kafka.clients.producers import OUTPUT
from logproof.systems.apache_kafka.clients.record import Event
from logproof.systems.apache_kafka.scenarios.applications import NO_VALUE
from logproof.systems.apache_kafka.scenarios.layout import node_of, split_name
from logproof.systems.apache_kafka.scenarios.run import KafkaRun, seconds_of
from logproof.systems.apache_kafka.scenarios.settings import SCALE
from logproof.systems.apache_kafka.scenarios.views import number_of
from logproof.systems.apache_kafka.servers.record import ServersRecord

ABOUT_RECORDS: Final = frozenset({
    "acknowledged_records_are_stored", "sends_are_written_once", "keys_keep_their_last_values", "polls_skip_nothing",
    "inputs_are_copied_once", "inputs_are_not_passed_over", "owners_begin_at_a_commit",
    "leaders_have_acknowledged_records",
})  # fmt: skip
"""The rules for whole servers that say what the account of records says."""
CAUSES: Final = ABOUT_RECORDS | {"commits_cover_processed_records", "polled_records_stay"}
"""The finding that explains a violation of one of these also explains what the account finds."""
OF_RECOVERY: Final = frozenset({
    "partitions_get_leaders", "servers_come_back", "no_transaction_hangs", "logs_can_be_read", "groups_catch_up",
    "consumers_catch_up", "consumers_rejoin", "rebalances_end", "transactions_recover",
})  # fmt: skip
"""If one of these rules is violated, a reader may not have reached the end."""


def ms_of(seconds: float) -> float:
    """The time of an event, as the test counts it."""
    return seconds * 1000 // SCALE


def is_of_transaction(run: KafkaRun, value: str) -> bool:
    """Whether the test has sent a record with `send_in_transaction`. Its value begins with its producer."""
    return node_of(value.partition(".")[0]) in run.layout.transactional_producers


def key_of(key: object) -> str:
    return NO_VALUE if key is None else str(key)


def name_of(run: KafkaRun, offset: int, value: str) -> str:
    if value == NO_VALUE:
        return f"the tombstone at offset {offset}"
    return f"the record at offset {offset}" if is_of_transaction(run, value) else f"message {number_of(value)}"


def created_ms(record: ServersRecord, name: str) -> float:
    """When the topic of a partition was created again. Earlier records belong to another topic."""
    states = record.states_of(name)
    return max((ms_of(seconds_of(new)) for old, new in pairwise(states) if not old.replicas), default=0)


def stored_partitions(run: KafkaRun, record: ServersRecord) -> dict[str, facts.Partition]:
    """The partitions of the test's topics that exist at the end, without the outputs of transactions or any reader."""
    names = (name for name in record.stored if not (run.layout.has_transactions and name.startswith("out-")))
    partitions = {name: partition_of(run, record, name) for name in names}
    created = {name: created_ms(record, name) for name in partitions}
    for name, sent, is_acknowledged in sends_of(run):
        if name in partitions and sent.sent_ms >= created[name]:
            (partitions[name].acknowledged if is_acknowledged else partitions[name].unacknowledged).append(sent)
    return partitions


def partitions_of(
    run: KafkaRun, record: ServersRecord, moved: Mapping[str, Sequence[range]], *, is_drained: bool
) -> list[facts.Partition]:
    """The stored partitions with their readers."""
    partitions = stored_partitions(run, record)
    committed = {event.words[0]: int(event.words[1]) for event in record.events if event.kind == "finds-committed"}
    for (_, name), reader in Readers(run, record).readers.items():
        if name in partitions:
            reader.has_reached_end = is_drained and not reader.is_group
            if reader.is_group:
                reader.committed = committed.get(name, 0)
                reader.moved_by_operator = list(moved.get(name, ()))
            partitions[name].readers.append(reader)
    if run.layout.processors and OUTPUT in record.stored:
        outputs = outputs_of_processors(run, record)
        for name, partition in partitions.items():
            inputs = {one.name: one.offset for one in (*partition.acknowledged, *partition.log)}
            deliveries = [facts.Delivery(one, inputs[one], run.now, run.now) for one in outputs if one in inputs]
            reader = facts.Reader("group processors", deliveries=deliveries, processes_once=True)
            reader.committed = committed.get(name, 0)
            partition.readers.append(reader)
    return list(partitions.values())


def partition_of(run: KafkaRun, record: ServersRecord, name: str) -> facts.Partition:
    """A partition without its sends and its readers."""
    topic = run.reference.find_topic(split_name(name)[0])
    sent = run.applications.sent
    log = []
    for offset, key, value in record.stored[name]:
        is_plain = value != NO_VALUE and not is_of_transaction(run, value)
        sent_ms = sent[number_of(value)].ms if is_plain else 0
        log.append(facts.Record(name_of(run, offset, value), offset, key, value == NO_VALUE, sent_ms))
    states = record.states_of(name)
    is_unclean = any(new.leader not in (NO_LEADER, *old.isr, *old.elr) for old, new in pairwise(states) if old.replicas)
    diverges_because = ""
    if is_unclean:
        is_allowed = topic.unclean_leader_election_enable
        diverges_because = "unclean.leader.election.enable=true" if is_allowed else facts.LAST_REPLICA_LOST
    producers = run.layout.system.producers
    weak_acks = next((f"acks={producer.acks}" for producer in producers if producer.acks != ACKS_ALL), "")
    is_idempotent = all(producer.enable_idempotence for producer in producers)
    retention_ms = run.retentions_ms.get(topic.name)
    return facts.Partition(
        name,
        log,
        record.log_starts[name],
        record.log_ends[name],
        deletions=list(deletions_in(record, name)),
        retention="" if retention_ms is None else f"retention.ms={retention_ms}",
        is_compacted=topic.is_compacted,
        delete_retention_ms=inf if topic.delete_retention_ms is None else topic.delete_retention_ms,
        loses_because=diverges_because or weak_acks,
        diverges_because=diverges_because,
        repeats_because=diverges_because if is_idempotent else "enable.idempotence=false",
    )


def deletions_in(record: ServersRecord, name: str) -> Iterator[tuple[int, float]]:
    for event in record.events:
        if event.kind == "delete records":
            entries = (word.split("=") for word in event.words)
            yield from ((int(offset), ms_of(event.seconds)) for other, offset in entries if other == name)


def sends_of(run: KafkaRun) -> Iterator[tuple[str, facts.Record, bool]]:
    """Each plain send: its partition, its record, and whether it was acknowledged."""
    applications = run.applications
    for number, (partition, key, ms) in enumerate(applications.sent):
        is_tombstone = number in applications.tombstones
        offset = applications.tombstones[number] if is_tombstone else applications.acknowledged.get(number)
        known = facts.UNKNOWN_OFFSET if offset is None else offset
        name = f"the tombstone at offset {known}" if is_tombstone else f"message {number}"
        record = facts.Record(name, known, key_of(key), is_tombstone, ms)
        yield partition, record, offset is not None and (known >= 0 or not is_tombstone)


def outputs_of_processors(run: KafkaRun, record: ServersRecord) -> list[str]:
    """The name of the input of each output. Those that the cleaner has removed count if their reader has got them."""
    polled = (one for one in run.applications.polled if one.partition == OUTPUT)
    is_compacted = run.reference.find_topic(split_name(OUTPUT)[0]).is_compacted
    outputs = {one.offset: one.message for one in polled if is_compacted or one.offset < record.log_starts[OUTPUT]}
    outputs |= {entry.offset: number_of(entry.value) for entry in record.stored[OUTPUT]}
    return [f"message {number}" for number in outputs.values()]


def outputs_in(run: KafkaRun, record: ServersRecord, name: str) -> tuple[facts.Partition, list[int]] | None:
    """A partition without its readers, and the numbers that its committed transactions by hand have sent."""
    if name not in record.stored or created_ms(record, name):
        return None
    values = (entry.value for entry in record.stored[name] if is_of_transaction(run, entry.value))
    return partition_of(run, record, name), list(map(number_of, values))


class Readers:
    """What the group and each consumer without one have got, by the group or the node, and by the partition."""

    def __init__(self, run: KafkaRun, record: ServersRecord) -> None:
        self._run = run
        self._record = record
        self.readers: dict[tuple[str | int, str], facts.Reader] = {}
        self._in_work = defaultdict[str, list[facts.Delivery]](list)
        self._counts = Counter[int]()
        self._began_ms: dict[tuple[str | int, str], float] = {}
        """When a reader has first read a topic."""
        self._created_ms = {name: created_ms(record, name) for name in record.stored}
        self._queries: dict[int, Mapping[str, int]] = {}
        events = sorted((*record.events, *run.network.offset_queries), key=lambda event: event.seconds)
        for event in events:
            node = node_of(event.process)
            if event.kind == "message":
                self._take_query(event)
            elif node is not None and node in (*run.layout.consumers, *run.layout.members):
                self._take_line(node, event)

    def _reader(self, node: int, name: str, ms: float, begin: int = 0) -> facts.Reader:
        """Whoever reads a topic already must get all records of a new partition, also with `latest`."""
        who = GROUP if node in self._run.layout.members else node
        if ms < self._created_ms.get(name, 0):
            return facts.Reader("of an earlier topic")
        if (who, name) not in self.readers:
            began_ms = self._began_ms.setdefault((who, split_name(name)[0]), ms)
            added_ms = ms_of(seconds_of(self._record.states_of(name)[0]))
            is_added = began_ms < max(added_ms, self._created_ms.get(name, 0))
            title = f"group {who}" if who == GROUP else f"consumer {who}"
            self.readers[who, name] = facts.Reader(title, who == GROUP, 0 if is_added else begin)
        return self.readers[who, name]

    def _take_query(self, event: Event) -> None:
        """A consumer also asks for the end of the log to learn its lag. That is no reset unless it has `latest`."""
        message = self._run.network.read(event)
        layout = self._run.layout
        if message is None:
            return
        if not message.is_response:
            self._queries[message.exchange] = {name: part["Timestamp"] for name, part in message.partitions.items()}
        elif message.receiver in (*layout.consumers, *layout.members):
            has_latest = find_consumer(self._run.reference, message.receiver).settings.auto_offset_reset == "latest"
            for name, part in message.partitions.items():
                is_latest = self._queries[message.exchange][name] == LATEST
                if not part["ErrorCode"] and is_latest == has_latest:
                    reader = self._reader(message.receiver, name, ms_of(event.seconds), part["Offset"])
                    if is_latest:
                        reader.latest_resets.append(part["Offset"])

    def _take_line(self, node: int, event: Event) -> None:
        ms = ms_of(event.seconds)
        if event.kind == "gets":
            name, offset, value = event.words
            is_done = node not in self._run.layout.members
            record = name_of(self._run, int(offset), value)
            delivery = facts.Delivery(
                record, int(offset), ms, ms if is_done else inf, consumer=node, ordinal=self._counts[node]
            )
            self._counts[node] += 1
            self._reader(node, name, ms).deliveries.append(delivery)
            self._in_work[event.process].append(delivery)
        elif event.kind == "handles":
            self._in_work[event.process].pop(0).processed_ms = ms
        elif event.kind == "seeks":
            reader = self._reader(node, event.words[0], ms)
            if not reader.is_group and not reader.deliveries:
                reader.begin = int(event.words[1])
