"""A broker loads a thousand compacted logs at once, and tells the same of their groups as its coordinator alone.

This shows that the coordinator without a broker, on which the other tests rely, is the one that brokers have (marker
`real`). The logs are written into the folder of a stopped broker.
"""

from __future__ import annotations

import re
from base64 import urlsafe_b64decode
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any
from uuid import UUID

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.model.group.coordinator.encoding.messages import ASSIGNMENT, decode_record, encode_record
from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.record import Record
from logproof.systems.apache_kafka.group_coordinator.compaction import Compaction, Log, compact, load
from logproof.systems.apache_kafka.group_coordinator.consumers import GROUP, PARTITIONS, TOPIC
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import KafkaCoordinator, RawRecord
from logproof.systems.apache_kafka.group_coordinator.search import draw_plan, perform
from logproof.systems.brokers.kafka_cluster import Broker, KafkaCluster
from logproof.systems.kafka_client import requests
from logproof.systems.kafka_client.library import admin_client
from logproof.systems.reproductions.apache_kafka import coordinators

RUNS, LOGS_OF_A_RUN = 250, 4
OFFSETS = "__consumer_offsets"
LONG_MS = 1_800_000
SETTINGS = {
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "min.insync.replicas": "1",
    "group.consumer.max.session.timeout.ms": str(LONG_MS),
    "group.consumer.session.timeout.ms": str(LONG_MS),
}
"""One broker has all groups, and regards no member as gone before the test is over."""
pytestmark = pytest.mark.real


def logs(coordinator: KafkaCoordinator) -> Iterator[tuple[Log, Mapping[str, Any]]]:
    """Logs that random consumers have left and that were compacted, and what the coordinator knows of their groups."""
    for seed in range(RUNS):
        choices = choices_from_seed(seed)
        log = perform(coordinator, draw_plan(choices)).log
        for _ in range(LOGS_OF_A_RUN if log else 0):
            start = choices.choose(len(log), "begin of the stretch")
            end = start + 1 + choices.choose(len(log) - start, "length of the stretch")
            left = compact(log, Compaction(start, end, removes_tombstones=False))
            loaded = load(coordinator, left, GROUP)
            if loaded.failed_at is None:
                yield left, loaded.state


def rename(record: RawRecord, group: str, topic_id: UUID) -> RawRecord:
    """The record of another group, whose topic has another id and whose classic members have more time."""

    def renamed(value: Any, name: str = "") -> Any:
        if isinstance(value, dict):
            return {key: renamed(part, key) for key, part in value.items()}
        if isinstance(value, list):
            return [renamed(part) for part in value]
        if name.startswith("session_timeout"):
            return LONG_MS
        return topic_id if isinstance(value, UUID) and value.int else value

    stored = decode_record(*record)
    return encode_record(stored._replace(key=stored.key | {"group_id": group}, value=renamed(stored.value)))


def partitions_of(state: Mapping[str, Any]) -> dict[str, list[int]]:
    """The partitions of each member, by the coordinator's words, also those that it has yet to give up."""
    found = {}
    for name, member in state.get("members", {}).items():
        if "assigned" in member:
            owned = member["assigned"] + member["pending revocation"]
            found[name] = sorted(int(number) for number in re.findall(r"(\d+)=-?\d+", owned))
        else:
            topics = ASSIGNMENT.decode(bytes.fromhex(member["assignment"]))[1]["assigned_partitions"]
            found[name] = [number for topic in topics for number in topic["partitions"]]
    return found


def reported_by(cluster: KafkaCluster, groups: list[str]) -> dict[str, tuple[str, dict[str, list[int]]]]:
    """What a broker tells of groups: the type of each, and the partitions of its members."""
    reported, admin = {}, admin_client(cluster.endpoint)
    for group, future in admin.describe_consumer_groups(groups, request_timeout=60).items():
        response = future.result()
        members = {
            member.member_id: sorted(each.partition for each in member.assignment.topic_partitions)
            for member in response.members
        }
        reported[group] = response.type.name.lower(), members
    return reported


def write_log(folder: Path, batches: list[list[RawRecord]]) -> None:
    """Replace the log of a partition. Its broker makes new indexes when it starts."""
    for path in folder.iterdir():
        if path.name != "partition.metadata":
            path.unlink()
    (folder.parent / ".kafka_cleanshutdown").unlink(missing_ok=True)
    offset, data = 0, bytearray()
    for batch in batches:
        if batch:
            data += encode(Batch(offset, [Record(offset + n, 0, *record) for n, record in enumerate(batch)], 0))
            offset += len(batch)
    (folder / f"{0:020}.log").write_bytes(data)


def test_a_broker_agrees() -> None:
    with KafkaCluster("4.4.0", SETTINGS) as cluster, KafkaCoordinator({TOPIC: PARTITIONS}) as coordinator:
        two = cluster.brokers[2]
        requests.create_topic(two.port, TOPIC, [(2,)] * PARTITIONS)
        home: Broker = cluster.brokers[coordinators.retry(lambda: requests.find_coordinator(two.port, GROUP))]
        text = (cluster.folder / f"data-2/{TOPIC}-0/partition.metadata").read_text().split("topic_id: ")[1].strip()
        topic_id = UUID(bytes=urlsafe_b64decode(f"{text}=="))
        batches, expected = list[list[RawRecord]](), {}
        for number, (log, state) in enumerate(logs(coordinator)):
            group = f"{GROUP}{number}"
            batches += [[rename(record, group, topic_id) for record in batch] for batch in log]
            if "type" in state:
                expected[group] = state["type"], partitions_of(state)
        assert len(expected) > RUNS
        home.stop()
        write_log(cluster.folder / f"data-{home.number}/{OFFSETS}-0", batches)
        begin = home.log.end()
        cluster.wait_until_up()
        home.log.wait_for(rf"Finished loading of metadata from {OFFSETS}-0 ", begin, 120.0)
        assert reported_by(cluster, list(expected)) == expected
