"""What the settings make of the topics.

A field that `Topic(...)` names wins. Then come the settings of topics, and then those of brokers. A topic that is only
named also has the sizes that the brokers give it, and Kafka's defaults for what the settings omit.

Source: LogConfig and ServerTopicConfigSynonyms of Apache Kafka; the topic configs of its three coordinators.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from logproof.checkers.simulator.scripted.settings.given import Given
from logproof.model.cluster.settings import Settings as ClusterSettings
from logproof.model.protocol import OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC, Topic

PARTITIONS_MAX: Final = 1000
SIZES: Final = "partitions", "replication_factor"
OF_DURABILITY: Final = "replication_factor", "min_insync_replicas", "unclean_leader_election_enable"
CONFIGS: Final = {"max.message.bytes": "message.max.bytes", "message.timestamp.type": "log.message.timestamp.type"}
"""What the model has in `Topic.configs`, each with its name in the settings of brokers."""
PREFIXES: Final = {
    OFFSETS_TOPIC: "offsets.topic",
    TRANSACTIONS_TOPIC: "transaction.state.log",
    SHARE_STATE_TOPIC: "share.coordinator.state.topic",
}


def with_topic_settings(cluster: ClusterSettings, arguments: Sequence[Topic | str], given: Given) -> ClusterSettings:
    """`arguments` are the topics that the test has passed. Raises ValueError."""
    if given.roles.keys().isdisjoint(("broker", "topic")):
        return cluster
    chosen = {one.name: one.chosen_fields() for one in arguments if isinstance(one, Topic)}
    transactions = cluster.transactions
    share = cluster.share

    def configured(topic: Topic) -> Topic:
        if topic.name in PREFIXES:
            return topic if topic.name in chosen else coordinators_topic(topic, given, cluster.brokers)
        changes = changes_for(topic, chosen.get(topic.name), given)
        if transactions is not None and topic == transactions.output_topic:
            changes = changes_for(topic, chosen.get(topic.name), given.only("broker"))
            changes = {name: changes[name] for name in OF_DURABILITY if name in changes}
        return resized(topic, changes, cluster.brokers, is_only_named=topic.name not in chosen)

    has_own_offsets_topic = given.get("broker", "offsets.topic") is not None
    uses_offsets_topic = bool(cluster.all_groups) and not has_own_offsets_topic
    return replace(
        cluster,
        topics=tuple(
            one if one.name == OFFSETS_TOPIC and not uses_offsets_topic else configured(one) for one in cluster.topics
        ),
        offsets_topic=configured(cluster.offsets_topic) if uses_offsets_topic else cluster.offsets_topic,
        transactions=transactions
        and replace(
            transactions, topic=configured(transactions.topic), output_topic=configured(transactions.output_topic)
        ),
        share=share and replace(share, topic=configured(share.topic)),
    )


def changes_for(topic: Topic, chosen: set[str] | None, given: Given) -> dict[str, Any]:
    """`chosen` has the fields that `Topic(...)` has named, and is None for a topic that is only named."""
    changes = given.fields("broker", "topic")
    if chosen is not None:
        changes = {name: value for name, value in changes.items() if name not in SIZES}
    elif given.roles.keys() & {"broker", "topic"}:
        changes.setdefault("min_insync_replicas", given.value("topic", "min.insync.replicas"))
        if "broker" in given.roles:
            changes.setdefault("replication_factor", given.value("broker", "default.replication.factor"))
    changes |= given.fields("topic", "topic")
    chosen = chosen or set()
    own_policy = given.get("topic", "cleanup.policy")
    policy = own_policy or given.get("broker", "log.cleanup.policy")
    words = None if policy is None else policy.value
    if "is_compacted" in chosen and own_policy is None:
        words = ("compact",) if topic.is_compacted else ("delete",)
    if words is not None:
        changes.setdefault("is_compacted", "compact" in words)
        if "delete" not in words:
            changes["retention_ms"] = None
    kept = chosen | {"replication_factor"} if "replicas" in chosen else chosen
    configs = configs_in(given) | dict(changes.get("configs", ())) | dict(topic.configs)
    return {name: value for name, value in changes.items() if name not in kept} | {"configs": tuple(configs.items())}


def configs_in(given: Given) -> dict[str, str]:
    """Those that differ from Kafka's defaults."""
    settings = {name: given.get("topic", name) or given.get("broker", other) for name, other in CONFIGS.items()}
    return {name: str(one.value) for name, one in settings.items() if one and one.value != Given().value("topic", name)}


def coordinators_topic(topic: Topic, given: Given, brokers: int) -> Topic:
    """Kafka's default of three replicas yields to the argument `brokers`."""
    if "broker" not in given.roles:
        return topic
    prefix = PREFIXES[topic.name]
    of_brokers = given.fields("broker", "topic")
    changes = dict[str, Any]()
    if factor := given.get("broker", f"{prefix}.replication.factor"):
        changes["replication_factor"] = factor.value
    if topic.name == OFFSETS_TOPIC:
        changes["min_insync_replicas"] = given.value("broker", "min.insync.replicas")
    elif min_isr := given.get("broker", f"{prefix}.min.isr"):
        changes["min_insync_replicas"] = min_isr.value
    if topic.name != TRANSACTIONS_TOPIC and of_brokers.get("unclean_leader_election_enable"):
        changes["unclean_leader_election_enable"] = True
    return resized(topic, changes, brokers, is_only_named=True)


def resized(topic: Topic, changes: Mapping[str, Any], brokers: int, *, is_only_named: bool) -> Topic:
    """A named topic of one partition is on the first brokers. The controller spreads several partitions."""
    topic = replace(topic, **changes)
    factor = topic.replication_factor
    if "replication_factor" in changes and factor > brokers:
        raise ValueError(f"the settings give {topic.name} {factor} replicas, but brokers={brokers}; pass more brokers")
    if "partitions" in changes and topic.partitions > PARTITIONS_MAX:
        raise ValueError(f"the settings give {topic.name} {topic.partitions} partitions; the most is {PARTITIONS_MAX}")
    if is_only_named and "replicas" not in changes:
        return replace(topic, replicas=tuple(range(factor)) if topic.partitions == 1 else ())
    return topic
