"""What the producers of a run were told, and what its logs have at the end, as facts for the account of records."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from math import inf

from logproof.checkers.account import facts
from logproof.checkers.simulator.actions import committed_offsets, resets_of_processors
from logproof.checkers.simulator.run import Run
from logproof.model.client.applications import Delivered, Sent
from logproof.model.client.fetcher import ConsumedRecord
from logproof.model.client.producer_batch import SendOutcome
from logproof.model.cluster.replica import Replica
from logproof.model.log.records.batch import records
from logproof.model.log.records.control import ControlType, EndTransaction, decode_control
from logproof.model.log.records.record import Record
from logproof.model.protocol import ACKS_ALL, Topic

ALL_BYTES = 1 << 40


def name_of(record: ConsumedRecord | Record) -> str:
    """Only a plain send gives each record a number of its own."""
    if not record.value:
        return f"the tombstone at offset {record.offset}"
    return f"message {int(record.value)}" if record.value.isdigit() else f"the record at offset {record.offset}"


def visible_records(replica: Replica) -> list[Record]:
    """The records of a log without markers, and without those of aborted and open transactions."""
    visible: list[Record] = []
    open_records = defaultdict[int, list[Record]](list)
    state = replica.log.state()
    for batch in replica.log.read(state.start_offset, ALL_BYTES, state.end_offset):
        header = batch.header
        found = list(records(batch.data))
        if header.is_control:
            ended = open_records.pop(header.producer_id, [])
            marker = decode_control(found[0]) if found else None
            if isinstance(marker, EndTransaction) and marker.type is ControlType.COMMIT:
                visible += ended
        else:
            (open_records[header.producer_id] if header.is_transactional else visible).extend(found)
    return sorted((record for record in visible if record.offset >= state.start_offset), key=lambda one: one.offset)


def leading_replica(run: Run, number: int) -> Replica:
    """Without a leader, it is the replica that has most."""
    partition = run.cluster.partitions[number]
    state = partition.state().newest
    if state.leader is not None:
        return partition.replicas[state.leader]
    return max(partition.replicas.values(), key=lambda replica: replica.log.state().end_offset)


def retention_of(topic: Topic) -> str:
    return "" if topic.retention_ms is None else f"retention.ms={topic.retention_ms}"


def partitions_of(run: Run) -> dict[int, facts.Partition]:
    """The partitions of the users' topics that exist at the end, without their readers."""
    log_tracker = run.log_tracker
    partitions = {number: partition_of(run, number) for number in log_tracker.keys if number not in log_tracker.deleted}
    for number, record, is_acknowledged in sends_of(run):
        if partition := partitions.get(number):
            (partition.acknowledged if is_acknowledged else partition.unacknowledged).append(record)
    for partition in partitions.values():
        sent_ms = {record.name: record.sent_ms for record in (*partition.unacknowledged, *partition.acknowledged)}
        partition.log = [record._replace(sent_ms=sent_ms.get(record.name, 0)) for record in partition.log]
    return partitions


def partition_of(run: Run, number: int) -> facts.Partition:
    log_tracker = run.log_tracker
    partition = run.cluster.partitions[number]
    topic = partition.state().newest.topic
    leader = leading_replica(run, number)
    log = [facts.Record(name_of(one), one.offset, one.key, not one.value) for one in visible_records(leader)]
    start_offset = max(leader.log.state().start_offset, log_tracker.expired[number])
    removed = {record.offset for record in log if record.offset < start_offset}
    if topic.is_compacted:
        for replica in partition.replicas.values():
            removed |= {record.offset for record in log} - {record.offset for record in visible_records(replica)}
    producers = run.system.producers
    diverges_because = divergence_of(run, number)
    weak_acks = next((f"acks={producer.acks}" for producer in producers if producer.acks != ACKS_ALL), "")
    return facts.Partition(
        f"{topic.name}-{partition.state().newest.index}",
        log,
        start_offset,
        leader.log.state().end_offset,
        removed_somewhere=removed,
        retention=retention_of(topic),
        is_compacted=topic.is_compacted,
        delete_retention_ms=inf if topic.delete_retention_ms is None else topic.delete_retention_ms,
        loses_because=diverges_because or weak_acks,
        diverges_because=diverges_because,
        repeats_because=repetition_of(run, number) or diverges_because,
    )


def divergence_of(run: Run, number: int) -> str:
    state = run.cluster.partitions[number].state().newest
    if number not in run.log_tracker.unclean and state.leader is not None:
        return ""
    if state.topic.unclean_leader_election_enable:
        return "unclean.leader.election.enable=true"
    return facts.LAST_REPLICA_LOST


def repetition_of(run: Run, number: int) -> str:
    if not all(producer.enable_idempotence for producer in run.system.producers):
        return "enable.idempotence=false"
    is_late = number in run.log_tracker.late_retries.partitions
    return "a retry that has come after the log was cleaned" if is_late else ""


def sends_of(run: Run) -> Iterator[tuple[int, facts.Record, bool]]:
    """Each plain send that has its outcome: its partition, its record, and whether it was acknowledged."""
    sends: dict[int, Sent] = {}
    for item in run.deployment.seen:
        if isinstance(item, Sent):
            sends |= dict.fromkeys(item.tickets, item)
        elif isinstance(item, Delivered):
            delivery = item.delivery
            is_acknowledged = delivery.outcome is SendOutcome.ACKNOWLEDGED
            has_offsets = is_acknowledged and delivery.base_offset >= 0
            for place, ticket in enumerate(delivery.tickets):
                sent = sends[ticket]
                offset = delivery.base_offset + place if has_offsets else facts.UNKNOWN_OFFSET
                name = f"the tombstone at offset {offset}" if sent.is_tombstone else f"message {ticket}"
                key = b"%d" % sent.key if isinstance(sent.key, int) else sent.key
                record = facts.Record(name, offset, key, sent.is_tombstone, sent.now)
                yield delivery.partition, record, is_acknowledged and (has_offsets or not sent.is_tombstone)


def copy_of(reader: facts.Reader) -> facts.Reader:
    """A run may go on after its account, so each account completes its own copy."""
    return replace(reader, deliveries=[replace(delivery) for delivery in reader.deliveries])


def name_deliveries(reader: facts.Reader, partition: facts.Partition) -> None:
    """A share group acknowledges offsets, and not records."""
    names = {record.offset: record.name for record in (*partition.acknowledged, *partition.log)}
    for delivery in reader.deliveries:
        delivery.name = names.get(delivery.offset, "")


def processors_of(run: Run, *, is_drained: bool) -> dict[int, facts.Reader]:
    """For each partition of their input, the processors as a reader that has processed each input with an output."""
    supervisor = run.deployment.supervisor
    settings = run.system.cluster.transactions
    if supervisor is None or settings is None or not run.deployment.processors:
        return {}
    log_tracker = run.log_tracker
    name = f"group {settings.group.group_id}"
    inputs = (number for number, topic in log_tracker.topics.items() if topic.name in settings.group.topics)
    committed = committed_offsets(run, settings.group.group_id)
    has_reached_end = is_drained and settings.output_topic.name in run.cluster.metadata.state().topics
    others = (number for number in log_tracker.places if number not in log_tracker.topics)
    errs_because = next(filter(None, (divergence_of(run, one) for one in others if one not in log_tracker.deleted)), "")
    readers = {
        number: facts.Reader(
            name,
            has_reached_end=has_reached_end,
            committed=committed.get(number, 0),
            processes_once=True,
            errs_because=errs_because,
            latest_resets=resets_of_processors(run, number),
        )
        for number in inputs
    }
    sources: dict[bytes | None, tuple[int, ConsumedRecord]] = {}
    unrefused = dict[tuple[int, int], ConsumedRecord]()
    for attempt in supervisor.attempts:
        polled = [(partition, record) for partition, found in attempt.inputs for record in found]
        sources.update(zip((output for _, output in attempt.transaction.records), polled, strict=True))
        if attempt.transaction.commits and attempt.transaction.outcome is not SendOutcome.FAILED:
            unrefused |= {(partition, record.offset): record for partition, record in polled}
    processed = [sources[value] for value in outputs_of(run, settings.output_topic.name)]
    if may_lack_records(run, settings.output_topic):  # then only the processors know which outputs there were
        stored = {(partition, record.offset) for partition, record in processed}
        processed += ((key[0], record) for key, record in unrefused.items() if key not in stored)
    for partition, record in processed:
        if partition in readers:
            readers[partition].deliveries.append(facts.Delivery(name_of(record), record.offset, run.now, run.now))
    return readers


def may_lack_records(run: Run, topic: Topic) -> bool:
    """Whether the cleaner or an operator may have removed records of a topic."""
    log_tracker = run.log_tracker
    is_deleted = any(log_tracker.places[number].topic == topic.name for number in log_tracker.deleted)
    numbers = run.cluster.metadata.state().topics.get(topic.name, ())
    return is_deleted or topic.is_compacted or any(leading_replica(run, n).log.state().start_offset for n in numbers)


def outputs_of(run: Run, topic: str) -> list[bytes | None]:
    """The values of the committed outputs that the logs have."""
    numbers = run.cluster.metadata.state().topics.get(topic, ())
    return [record.value for number in numbers for record in visible_records(leading_replica(run, number))]
