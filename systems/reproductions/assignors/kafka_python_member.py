"""A consumer of kafka-python as a member; `members` describes its arguments, input and output."""

import select
import sys
from pkgutil import resolve_name
from threading import Event
from typing import Any

lazy import kafka

ASSIGNORS = {
    "range": "range:RangePartitionAssignor",
    "roundrobin": "roundrobin:RoundRobinPartitionAssignor",
    "sticky": "sticky.sticky_assignor:StickyPartitionAssignor",
    "cooperative-sticky": "cooperative_sticky:CooperativeStickyAssignor",
}
REVOCATION_SECONDS = 3.0
"""The time that it takes to finish the work on a partition."""


def has_input() -> bool:
    """Whether the next command is waiting."""
    readable, _, _ = select.select([sys.stdin], [], [], 0)
    return bool(readable)


def main(servers: str, group: str, assignor: str, instance: str) -> None:
    """Consume until the process is killed."""

    class Listener(kafka.ConsumerRebalanceListener):  # type: ignore[misc]
        def on_partitions_assigned(self, assigned: Any) -> None:
            print("takes", *(f"{partition.topic}-{partition.partition}" for partition in assigned))

        def on_partitions_revoked(self, revoked: Any) -> None:
            if revoked and assignor == "cooperative-sticky":
                Event().wait(REVOCATION_SECONDS)
            self.on_partitions_lost(revoked)

        def on_partitions_lost(self, lost: Any) -> None:
            print("releases", *(f"{partition.topic}-{partition.partition}" for partition in lost))

    consumer = kafka.KafkaConsumer(
        bootstrap_servers=servers.split(","),
        group_id=group,
        group_instance_id=instance or None,
        partition_assignment_strategy=[resolve_name(f"kafka.coordinator.assignors.{ASSIGNORS[assignor]}")],
        session_timeout_ms=6_000,
        heartbeat_interval_ms=500,
    )
    print("ready")
    for line in sys.stdin:
        command, *topics = line.split()
        if command == "subscribe":
            consumer.subscribe(topics, listener=Listener())
        elif command == "unsubscribe":
            Listener().on_partitions_lost(consumer.assignment())  # the client does not report this
            consumer.unsubscribe()
        print("done")
        while command in ("subscribe", "resume") and not has_input():
            try:
                consumer.poll(10_000)
            except Exception as error:  # noqa: BLE001 - the story reports it
                print("fails", repr(error))
                Event().wait(1)


if __name__ == "__main__":
    main(*sys.argv[1:])
