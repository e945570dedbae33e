"""Simulated coordinators read the log of a real broker, and know the same as Apache Kafka's admin client.

Four groups used one partition of `__consumer_offsets` of Apache Kafka 4.4.0. The first has two classic members, the
second two of KIP-848, and the third one of each, so it was upgraded. One member of each of them is static. The fourth
group only commits. `kafka_admin.json` is what the broker then told of them.
"""

from __future__ import annotations

import json
from base64 import urlsafe_b64decode
from pathlib import Path
from typing import Any
from uuid import UUID

import pytest

from logproof.model.cluster.observer import GroupObserver
from logproof.model.group.coordinator.classic_group import ClassicGroup
from logproof.model.group.coordinator.consumer_group import ConsumerGroup
from logproof.model.group.coordinator.encoding.group_log_reader import GroupLogReader
from logproof.model.group.coordinator.encoding.messages import decode_record, encode_record
from logproof.model.group.coordinator.encoding.names import GroupNames
from logproof.model.group.coordinator.offsets import Offsets
from logproof.model.group.coordinator.outbox import Outbox
from logproof.model.group.coordinator.records import Kind, Record
from logproof.model.group.partitions import PartitionSet, partitions_of
from logproof.model.group.settings import Settings
from logproof.systems.apache_kafka.group_coordinator.stored_log import read_log

pytestmark = pytest.mark.guarantees("GRP-4")
DATA = Path(__file__).parents[2] / "model/group/coordinator"

FOLDER = DATA / "__consumer_offsets-0"
REPORTED: dict[str, Any] = json.loads((DATA / "kafka_admin.json").read_text("utf-8"))
TOPIC_IDS = {UUID(bytes=urlsafe_b64decode(f"{text}==")): topic for topic, text in REPORTED["topics"].items()}


def records_of(group: str, names: GroupNames) -> list[Record]:
    """The records of a group, as the simulation has them."""
    reader, found = GroupLogReader(names), list[Record]()
    for stored in read_log(FOLDER).records:
        assert isinstance(stored.key, bytes)
        record = decode_record(stored.key, stored.value)
        assert encode_record(record) == (stored.key, stored.value)
        translated = reader.translate(record) if record.key["group_id"] == group else None
        found += [] if translated is None else [translated]
    return found


@pytest.mark.parametrize("name", REPORTED["groups"])
def test_the_log_of_a_real_broker_is_understood(name: str) -> None:
    reported, names = REPORTED["groups"][name], GroupNames(name, TOPIC_IDS, [], [], [])
    classic = ClassicGroup(Settings(), Outbox(), GroupObserver())
    modern = ConsumerGroup(Settings(), Outbox(), GroupObserver())
    offsets = Offsets()
    for number, record in enumerate(records_of(name, names)):
        if record.key.kind is Kind.OFFSET:
            offsets.replay(record, number)
        elif record.key.kind is Kind.CLASSIC_GROUP:
            classic.replay(record)
        else:
            modern.replay(record)

    def named(partitions: PartitionSet) -> list[str]:
        return sorted("-".join(map(str, names.partitions[partition])) for partition in partitions_of(partitions))

    found = {
        names.members[number]: {
            "instance": None if member.instance is None else names.instances[member.instance],
            "assignment": named(assigned),
        }
        for number, member, assigned in (
            *((number, member, member.assignment) for number, member in classic.members.items()),
            *((number, member, member.assigned) for number, member in modern.members.items()),
        )
    }
    assert found == reported["members"]
    assert (bool(classic.members), bool(modern.members)) == (
        reported["type"] == "CLASSIC" and name != "simple",
        reported["type"] == "CONSUMER",
    )
    assert {named(1 << partition)[0]: value.offset for partition, value in offsets.latest.items()} == reported[
        "offsets"
    ]
