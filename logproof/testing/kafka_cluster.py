"""The class of the fixture `kafka_cluster`, which an outer tool has. The stub beside this file gives its type."""

from logproof.outer_tools import FIXTURE_CLASSES, load

KafkaCluster = load(FIXTURE_CLASSES["kafka_cluster"])
