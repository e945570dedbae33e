"""Reads Strimzi's resources Kafka, KafkaNodePool and KafkaTopic.

Source: Strimzi's reference of custom resources (KafkaClusterSpec, KafkaNodePoolSpec, KafkaTopicSpec).
Left out: node pools in another file than their cluster, whose size is then unknown.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from logproof.checkers.host.files.properties import Properties, below
from logproof.checkers.results.scope import NotExamined
from logproof.systems.audit.repository.declarations import (
    Declaration,
    DeclaredCluster,
    DeclaredTopic,
    items_of,
    number_in,
    text_in,
)
from logproof.systems.audit.settings.cluster import REPLICAS

CLUSTER_LABEL: Final = "metadata.labels.strimzi.io/cluster"


def read_strimzi(documents: Sequence[Properties]) -> Iterator[Declaration]:
    """The clusters and topics."""
    resources = [document for document in documents if text_in(document, "apiVersion").startswith("kafka.strimzi.io/")]
    for resource in resources:
        kind = text_in(resource, "kind")
        name = text_in(resource, "spec.topicName") or text_in(resource, "metadata.name") or "(unnamed)"
        place = resource["apiVersion"].place
        if kind == "KafkaTopic":
            settings = below(resource, "spec.config.")
            if "spec.replicas" in resource:
                settings[REPLICAS] = resource["spec.replicas"]
            yield DeclaredTopic(name, place, settings, text_in(resource, CLUSTER_LABEL) or None)
        elif kind == "Kafka":
            brokers = _brokers_in_pools(name, resources) or number_in(resource.get("spec.kafka.replicas"))
            yield DeclaredCluster(
                name, place, brokers, [below(resource, "spec.kafka.config.")], prefix="spec.kafka.config."
            )
        for key, setting in resource.items():
            if key.endswith(".type") and ".storage." in key and setting.value == "ephemeral":
                yield NotExamined(setting.place, "with ephemeral storage, every pod that is replaced loses its data")
            elif key.endswith(".config") and setting.value:
                yield NotExamined(setting.place, "its settings come from a template that can't be resolved")


def _brokers_in_pools(cluster: str, resources: Sequence[Properties]) -> int | None:
    sizes = [
        number_in(pool.get("spec.replicas"))
        for pool in resources
        if text_in(pool, CLUSTER_LABEL) == cluster
        and any(text_in(role, "") == "broker" for role in items_of(pool, "spec.roles"))
    ]
    return None if None in sizes else sum(filter(None, sizes))
