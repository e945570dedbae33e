"""Apache Kafka's six assignors as functions, like those of the reference."""

from __future__ import annotations

from itertools import starmap
from pathlib import Path

import msgspec

from logproof.model.group.assignors.assignment import Assignment, AssignorFault, Group, TopicPartition
from logproof.systems.apache_kafka.classes.build import KafkaBuild
from logproof.systems.apache_kafka.classes.jvm import Jvm


class Response(msgspec.Struct):
    """The partitions of each member, or what the assignor has thrown."""

    partitions: dict[str, list[tuple[str, int]]] = {}
    exception: str | None = None


class KafkaAssignors(Jvm):
    """A JVM with the assignors of consumers and of the group coordinator."""

    def __init__(self, build: KafkaBuild) -> None:
        super().__init__(build, Path(__file__).with_name("AssignorDriver.java"))

    def assign(self, assignor: str, group: Group) -> Assignment:
        """Assign a group, whose members are passed in their order. Raises AssignorFault if the assignor throws."""
        event = {"assignor": assignor, "members": group.members, "topics": group.topics}
        response = msgspec.json.decode(self.exchange(event), type=Response)
        if response.exception is not None:
            raise AssignorFault(response.exception)
        return Assignment.of({member: starmap(TopicPartition, owned) for member, owned in response.partitions.items()})
