"""The clusters and topics that files declare, by Kafka's names for their settings.

Source: Apache Kafka's documentation of the brokers' settings, for the defaults.
"""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from shlex import quote
from typing import Final

from logproof.checkers.host.files.properties import Properties, Property, parse_properties, split_place
from logproof.checkers.results.scope import NotExamined
from logproof.systems.audit.settings.clients import ACKS, IDEMPOTENCE, LIBRARIES
from logproof.systems.audit.settings.cluster import MIN_ISR, UNCLEAN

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
STANDARD_INPUT: Final = "(standard input)"
FURTHER_SETTINGS: Final = "the broker takes further settings from elsewhere"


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
    is_workload: bool = False
    """Whether it is made of StatefulSets, Deployments or Pods."""
    has_elr: bool | None = None
    """Whether its version has eligible leader replicas by default, if that is known."""

    def setting(self, name: str) -> Property:
        """The least safe value that a node has, since any node may become the leader or the controller."""
        spelled = name.upper().replace(".", "_") if self.prefix.endswith("_") else name
        default = Property(self.prefix + spelled, "" if self.has_unread_settings else BROKER_DEFAULTS[name], self.place)

        def default_in(node: Properties) -> Property:
            """The default, at the place where it must be overridden. A controller may have a file of its own."""
            place = self.place if is_broker(node) else node["process.roles"].place
            return default if split_place(place)[0] == split_place(self.place)[0] else replace(default, place=place)

        def least_safe(nodes: Iterable[Properties]) -> Property:
            return min((node.get(name) or default_in(node) for node in nodes), key=_safety, default=default)

        controllers = [node for node in self.nodes if not is_broker(node)]
        brokers = [node for node in self.nodes if is_broker(node)]
        if not controllers or not brokers or name not in (MIN_ISR, DEFAULT_REPLICAS):
            return least_safe(node for node in self.nodes if name in node or is_broker(node))
        if name == DEFAULT_REPLICAS:  # the controller creates topics, but a broker may ask for its own number
            return least_safe((*controllers, *(node for node in brokers if name in node)))
        # With eligible leader replicas, the controller publishes its value, and that overrides those of the brokers.
        of_controllers = least_safe(controllers)
        of_brokers = least_safe(brokers)
        if self.has_elr is False:
            return of_brokers
        if self.has_elr or _safety(of_controllers) <= _safety(of_brokers):
            return of_controllers
        return replace(of_brokers, value=f"{of_controllers.value} only since Kafka 4.1; set it on the brokers too")


@dataclass(frozen=True, slots=True)
class DeclaredTopic:
    """A topic with its own settings, among them replication.factor."""

    name: str
    place: str
    settings: Properties
    cluster: str | None = None
    """The name of its cluster, if the file has that."""


class UnreadDeployment(NotExamined):
    """A file that deploys brokers or topics, and that could not be read."""


class UnreadOverlay(NotExamined):
    """A file that may change what another one deploys."""


def place_in(path: Path, text: str, match: re.Match[str]) -> str:
    line = text.count("\n", 0, match.start()) + 1
    return f"{path}, line {line}"


def unread_place(place: str, path: Path, library: str | None = None) -> NotExamined:
    why = "it configures a broker, a topic or a producer in code, or in a form that is not read"
    option = f"--client {library or 'LIBRARY'}:FILE"
    if library is not None and library not in LIBRARIES:
        option = f"--client FILE (with both {ACKS} and {IDEMPOTENCE}, since the defaults of {library} are not known)"
    advice = f"check it yourself, give a producer's settings with {option}, and use --exclude {quote(str(path))}"
    return NotExamined(place, why if path.name == STANDARD_INPUT else f"{why}; {advice}")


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


def settings_in_text(text: Property) -> dict[str, Property]:
    """The settings in a value that is the text of a properties file."""
    file, line = split_place(text.place)
    # The empty lines give each setting the line number that it has in the outer file.
    return dict(parse_properties("\n" * line + text.value, file))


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
