"""Apache Kafka's coordinator reads the logs that simulated coordinators have written, and must know the same.

The logs are those that the brokers have after a run under faults: each broker has compacted its own, and some have
missed batches or copied compacted ones.

Source: `checkers.simulator`; GroupCoordinatorShard of Apache Kafka.
Left out: what only Apache Kafka has, such as subscriptions; the generation of a classic group that is empty.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from logproof.checkers.reference.log.fuzzers.group_log_writer import GroupLogWriter, simulated_names
from logproof.checkers.simulator.options import RunOptions, Size
from logproof.checkers.simulator.profiles import simulate
from logproof.model.cluster.observer import GroupObserver
from logproof.model.group.coordinator.classic_group import ClassicGroup
from logproof.model.group.coordinator.consumer_group import ConsumerGroup
from logproof.model.group.coordinator.encoding.messages import ASSIGNMENT, encode_record
from logproof.model.group.coordinator.encoding.names import GroupNames, id_text
from logproof.model.group.coordinator.log import Records, decode_batch
from logproof.model.group.coordinator.offsets import Offsets
from logproof.model.group.coordinator.outbox import Outbox
from logproof.model.group.coordinator.records import Kind
from logproof.model.group.partitions import PartitionSet, partitions_of
from logproof.model.group.settings import Protocol, Settings
from logproof.systems.apache_kafka.group_coordinator.consumers import GROUP, TOPIC
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import RawRecord, topic_id

State = dict[str, Any]


class SimulatedLog(NamedTuple):
    """The log of a broker after a run, as bytes, and what a simulated coordinator makes of it."""

    broker: int
    batches: list[list[RawRecord]]
    state: State


def simulated_logs(seed: int, events: int) -> Iterator[SimulatedLog]:
    """Yield the logs of all brokers that have one after the run of a seed."""
    run = simulate(seed, RunOptions("groups", events=events, size=Size(topics=1)), ())
    (settings,), log = run.scenario.system.cluster.groups, run.cluster.offsets_partition("g")
    for number, replica in log.replicas.items() if log else ():
        batches = [it.records for it in map(decode_batch, (batch.data for batch in replica.log.batches)) if it.group_id]
        names = simulated_names(GROUP, TOPIC, topic_id(TOPIC), run.cluster.metadata.next_partition, members=1000)
        writer = GroupLogWriter(names, settings)
        stored = [[writer.translate(record) for record in batch] for batch in batches]
        encoded = [[encode_record(record) for record in batch if record is not None] for batch in stored]
        if any(encoded):
            yield SimulatedLog(number, encoded, state_after(batches, names, settings))


def state_after(batches: Sequence[Records], names: GroupNames, settings: Settings) -> State:
    """What a simulated coordinator knows after it has read a log, in the words of `KafkaCoordinator.java`."""
    is_modern = settings.protocol is Protocol.CONSUMER
    group = (ConsumerGroup if is_modern else ClassicGroup)(settings, Outbox(), GroupObserver())
    offsets = Offsets()
    for number, batch in enumerate(batches):
        for record in batch:
            if record.key.kind is Kind.OFFSET:
                offsets.replay(record, number)
            else:
                group.replay(record)
    committed = {
        f"{TOPIC}-{partition}": f"{value.offset} at {value.committed_ms}"
        for partition, value in sorted(offsets.latest.items())
    }
    described = describe_modern(group, names) if isinstance(group, ConsumerGroup) else describe_classic(group, names)
    return described | {"offsets": committed}


def describe_modern(group: ConsumerGroup, names: GroupNames) -> State:
    """A group of KIP-848."""
    members = {
        names.members[number]: {
            "epoch": member.epoch,
            "previous epoch": member.previous_epoch,
            "instance": None if member.instance is None else names.instances[member.instance],
            "assigned": with_epochs(member.assigned, member.since),
            "pending revocation": with_epochs(member.pending_revocation, member.since),
        }
        for number, member in group.members.items()
    }
    target = {
        names.members[number]: f"{{{id_text(topic_id(TOPIC))}={list(partitions_of(partitions))}}}"
        if partitions
        else "{}"
        for number, partitions in group.target.items()
    }
    return {"epoch": group.epoch, "assignment epoch": group.target_epoch, "members": members, "target": target}


def with_epochs(partitions: PartitionSet, since: dict[int, int]) -> str:
    """Partitions, and since which epoch a member has each."""
    found = ", ".join(f"{partition}={since.get(partition, 0)}" for partition in partitions_of(partitions))
    return f"{{{id_text(topic_id(TOPIC))}={{{found}}}}}" if found else "{}"


def describe_classic(group: ClassicGroup, names: GroupNames) -> State:
    """A group of the classic protocol."""
    members = {}
    for number, member in group.members.items():
        partitions = list(partitions_of(member.assignment))
        assigned = [{"topic": TOPIC, "partitions": partitions}] if partitions else []
        members[names.members[number]] = {
            "instance": None if member.instance is None else names.instances[member.instance],
            "assignment": ASSIGNMENT.encode({"assigned_partitions": assigned}).hex(),
        }
    return {"members": members}


def differences(simulated: State, loaded: State) -> list[str]:
    """The names of what Apache Kafka knows differently. It may know more of a member."""
    wrong = []
    for name, value in simulated.items():
        if name != "members":
            wrong += [name] if loaded.get(name, {} if value == {} else None) != value else []
            continue
        others = loaded.get("members", {})
        wrong += ["members"] if set(others) != set(value) else []
        wrong += [
            f"{member}: {part}"
            for member, parts in value.items()
            for part in parts
            if parts[part] != others.get(member, {}).get(part)
        ]
    return wrong
