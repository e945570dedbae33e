"""What a role has if a scenario gives it no settings. A scenario that gives some adds these to keep them."""

EARLIEST = {"auto.offset.reset": "earliest"}
KIP_848 = EARLIEST | {"group.protocol": "consumer"}
"""For `consumer_settings`. The argument `protocol` wins over it."""
ASSIGNS_AT_ONCE = {"group.consumer.assignment.interval.ms": 0}
"""For `group_settings`."""
SINGLE_RECORDS = {"batch.size": 1}
"""For `producer_settings`."""
SAFE_BROKERS = ASSIGNS_AT_ONCE | {
    "default.replication.factor": 3,
    "min.insync.replicas": 2,
    "auto.create.topics.enable": False,
}
