"""The clusters and topics that files declare, by Kafka's names for their settings.

Source: Apache Kafka's documentation of the brokers' settings, for the defaults.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from logproof.checkers.audit.settings.cluster import MIN_ISR, UNCLEAN
from logproof.checkers.audit.settings.properties import Properties, Property
from logproof.checkers.results.scope import NotExamined

DEFAULT_REPLICAS: Final = "default.replication.factor"
OFFSETS_REPLICAS: Final = "offsets.topic.replication.factor"
TRANSACTIONS_REPLICAS: Final = "transaction.state.log.replication.factor"
TRANSACTIONS_MIN_ISR: Final = "transaction.state.log.min.isr"
AUTO_CREATE: Final = "auto.create.topics.enable"
BROKER_DEFAULTS: Final = {
    DEFAULT_REPLICAS: "1",
    MIN_ISR: "1",
    UNCLEAN: "false",
    OFFSETS_REPLICAS: "3",
    TRANSACTIONS_REPLICAS: "3",
    TRANSACTIONS_MIN_ISR: "2",
    AUTO_CREATE: "true",
}


@dataclass(frozen=True, slots=True)
class DeclaredCluster:
    """The settings of each node of a cluster, or of each kind of node."""

    name: str
    place: str
    brokers: int | None
    nodes: Sequence[Properties]
    is_for_development: bool = False
    has_unread_settings: bool = False
    """Whether some settings could not be read. If so, a missing setting need not have Kafka's default."""
    prefix: str = ""
    """What the declaration's file puts before the name of a setting. One that ends with _ is that of a variable."""
    services: Sequence[str] = ()
    """The names of its nodes, if it is in a Compose file."""
    values_prefix: str | None = None
    """What stands before the chart's keys, if it is in Helm values."""

    def setting(self, name: str) -> Property:
        """The least safe value that a node has, since any node may become the leader or the controller."""
        spelled = name.upper().replace(".", "_") if self.prefix.endswith("_") else name
        default = Property(self.prefix + spelled, "" if self.has_unread_settings else BROKER_DEFAULTS[name], self.place)
        values = [node.get(name, default) for node in self.nodes if name in node or is_broker(node)]
        return min(values, key=_safety, default=default)


@dataclass(frozen=True, slots=True)
class DeclaredTopic:
    """A topic with its own settings, among them replication.factor."""

    name: str
    place: str
    settings: Properties
    cluster: str | None = None
    """The name of its cluster, if the file has that."""


Declaration = DeclaredCluster | DeclaredTopic | NotExamined


def _safety(setting: Property) -> float:
    """A rank, lowest for the least safe value. An unresolved value comes right after those that are surely unsafe."""
    ranks_of_flags = {"true": 1, "false": 2}  # unclean elections are as unsafe as one replica
    unresolved = 1.5
    return number_in(setting) or ranks_of_flags.get(setting.value.lower(), unresolved)


def number_in(setting: Property | None) -> int | None:
    """The value, if it is a number of brokers."""
    return int(setting.value) if setting is not None and re.fullmatch(r"[0-9]{1,4}", setting.value) else None


def text_in(settings: Properties, name: str) -> str:
    """The value of a setting; empty if it is missing."""
    return settings[name].value if name in settings else ""


def is_broker(node: Properties) -> bool:
    """Whether a node is more than a controller."""
    return text_in(node, "process.roles") != "controller"


def from_environment(variables: Properties, prefix: str) -> dict[str, Property]:
    """The settings that an image makes of variables such as KAFKA_MIN_INSYNC_REPLICAS."""
    stripped = {name.removeprefix(prefix): setting for name, setting in variables.items() if name.startswith(prefix)}
    return {name.lower().replace("_", "."): setting for name, setting in stripped.items()}


def items_of(settings: Properties, name: str) -> list[dict[str, Property]]:
    """The settings of each item of a list in YAML. An item that is a single value has the name ""."""
    items: dict[str, dict[str, Property]] = {}
    for key, setting in settings.items():
        if key.startswith(f"{name}["):
            number, _, rest = key.removeprefix(name).partition("]")
            items.setdefault(number, {})[rest.lstrip(".")] = setting
    return list(items.values())
