"""Reads the values of Bitnami's Helm chart for Kafka, alone or as the subchart `kafka`.

Source: the chart's values.yaml. Before version 24, settings have keys of their own; later they are in `extraConfig`,
`extraConfigYaml` or `overrideConfiguration`.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final

from logproof.checkers.host.files.properties import (
    Properties,
    Property,
    below,
    read_text,
)
from logproof.checkers.results.scope import NotExamined
from logproof.systems.audit.repository.declarations import (
    AUTO_CREATE,
    DEFAULT_REPLICAS,
    FURTHER_SETTINGS,
    OFFSETS_REPLICAS,
    TRANSACTIONS_MIN_ISR,
    TRANSACTIONS_REPLICAS,
    Declaration,
    DeclaredCluster,
    DeclaredTopic,
    from_environment,
    items_of,
    number_in,
    settings_in_text,
    text_in,
)
from logproof.systems.audit.settings.cluster import REPLICAS

OLD_KEYS: Final = {
    "defaultReplicationFactor": DEFAULT_REPLICAS,
    "offsetsTopicReplicationFactor": OFFSETS_REPLICAS,
    "transactionStateLogReplicationFactor": TRANSACTIONS_REPLICAS,
    "transactionStateLogMinIsr": TRANSACTIONS_MIN_ISR,
    "autoCreateTopicsEnable": AUTO_CREATE,
}
CHART_KEY: Final = re.compile(r"listeners\.(client|interbroker)\.protocol|provisioning\.topics\[.*")
EXTRA_CONFIG_KEYS: Final = ("extraConfig", "extraConfigYaml", "overrideConfiguration", "secretConfig")
"""The keys that add settings. A later one overrides an earlier one."""
SWITCHED_OFF_BY_CONFIG: Final = ("extraConfig", "extraConfigYaml")
KEYS_BESIDE_KRAFT: Final = ("controller.", "broker.", "zookeeper.", "listeners.", "replicaCount", *EXTRA_CONFIG_KEYS)
EXTERNAL_SETTINGS_KEY: Final = re.compile(
    r"(controller\.|broker\.)?(existing(Configmap|SecretConfig)|extraEnvVars(CM|Secret))"
)


def read_helm(document: Properties, path: Path) -> Iterator[Declaration]:
    """The cluster and its provisioned topics, if these are values of the chart."""
    file = str(path)
    chart = path.with_name("Chart.yaml")
    if chart.is_file() and "bitnami" not in read_text(chart):
        return
    # The values are at the top of the file, under the subchart's name, or within a HelmRelease of Flux.
    for prefix in ("", "kafka.", "spec.values."):
        values = below(document, prefix)
        is_subchart = prefix == "kafka." and bool({"replicaCount", "controller.replicaCount"} & values.keys())
        if (is_subchart or _is_of_chart(values)) and text_in(values, "enabled") != "false":
            yield from _read_cluster(values, file, prefix)
            yield from _read_topics(values, file)


def _is_of_chart(values: Properties) -> bool:
    if any(key in OLD_KEYS or CHART_KEY.fullmatch(key) for key in values):
        return True
    if "kraft.enabled" in values and any(key.startswith(KEYS_BESIDE_KRAFT) for key in values):
        return True
    keys = (role + key for role in ("", "controller.", "broker.") for key in ("config", *EXTRA_CONFIG_KEYS))
    setting_names = [*_settings(values), *(name for key in keys for name in _config(values, key))]
    has_chart_keys = any(key.endswith("replicaCount") or key.startswith(EXTRA_CONFIG_KEYS) for key in values)
    has_settings = has_chart_keys and any(
        re.match(r"min\.insync|default\.replication|unclean\.leader", name) for name in setting_names
    )
    return has_settings or bool(re.fullmatch(r"bitnami\w*/kafka", text_in(values, "image.repository")))


def _settings(values: Properties, role: str = "") -> dict[str, Property]:
    """The settings of a role. Its own `config` replaces the common one, and its other keys add to theirs."""
    settings = {name: values[key] for key, name in OLD_KEYS.items() if key in values}
    config = _config(values, f"{role}config") or _config(values, "config")
    settings |= config
    for key in EXTRA_CONFIG_KEYS:
        if not (config and key in SWITCHED_OFF_BY_CONFIG):
            settings |= _config(values, key) | _config(values, role + key)
    # A variable may have no `value`, as with `valueFrom`. It still overrides the setting, so its name stands in.
    variables = {
        item["name"].value: replace(item.get("value", item["name"]), name=item["name"].value)
        for item in items_of(values, "extraEnvVars") + items_of(values, f"{role}extraEnvVars")
        if "name" in item
    }
    return settings | from_environment(variables, "KAFKA_CFG_")


def _config(values: Properties, key: str) -> dict[str, Property]:
    """The settings under a key, which has a map or the text of a file."""
    return settings_in_text(values[key]) if key in values else below(values, f"{key}.")


def _read_cluster(values: Properties, file: str, prefix: str) -> Iterator[Declaration]:
    place = next(iter(values.values())).place
    nodes: list[Properties]
    is_before_version_24 = "replicaCount" in values or OLD_KEYS.keys() & values.keys()
    if is_before_version_24:
        defaults = {name: Property(key, "1", place) for key, name in OLD_KEYS.items() if name != AUTO_CREATE}
        nodes = [defaults | _settings(values)]
        brokers = number_in(values.get("replicaCount", Property("", "1", place)))
    else:
        controller = _settings(values, "controller.")
        brokers = number_in(values.get("broker.replicaCount")) or 0
        nodes = [controller, _settings(values, "broker.")] if brokers else [controller]
        controllers = number_in(values.get("controller.replicaCount", Property("", "3", place)))
        if text_in(values, "controller.controllerOnly") == "true" or controllers == 0:
            controller["process.roles"] = Property("process.roles", "controller", place)
        else:
            brokers += controllers or 0  # the controllers are brokers, too
    for key in ("persistence.enabled", "controller.persistence.enabled", "broker.persistence.enabled"):
        if text_in(values, key) == "false":
            yield NotExamined(values[key].place, "without persistence, every pod that is replaced loses its data")
    unread = [setting for key, setting in values.items() if EXTERNAL_SETTINGS_KEY.fullmatch(key) and setting.value]
    yield from (NotExamined(setting.place, FURTHER_SETTINGS) for setting in unread)
    yield DeclaredCluster(file, place, brokers or None, nodes, has_unread_settings=bool(unread), values_prefix=prefix)


def _read_topics(values: Properties, file: str) -> Iterator[DeclaredTopic]:
    if text_in(values, "provisioning.enabled") == "false":
        return
    for topic in items_of(values, "provisioning.topics"):
        place = next(iter(topic.values())).place
        default = values.get("provisioning.replicationFactor", Property("replicationFactor", "1", place))
        settings = below(topic, "config.") | {REPLICAS: topic.get("replicationFactor", default)}
        yield DeclaredTopic(text_in(topic, "name") or "(unnamed)", place, settings, file)
