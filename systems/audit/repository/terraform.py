"""Reads the topics of Terraform's providers for Kafka, Confluent Cloud and Aiven, and the clusters of Amazon MSK.

Source: the providers' manuals of kafka_topic, confluent_kafka_topic and aiven_kafka_topic.
Left out: expressions other than literals, variables, locals and `merge`. Such a value stays as it is written.
"""

import json
import re
from collections.abc import Iterable, Iterator
from functools import cached_property
from pathlib import Path
from typing import Final, NamedTuple

import hcl2
from lark import LarkError, Token, Tree

from logproof.checkers.host.files.properties import Property, parse_properties, read_text
from logproof.checkers.results.verdict import UserError
from logproof.systems.audit.repository import mentions, msk
from logproof.systems.audit.repository.declarations import (
    Declaration,
    DeclaredTopic,
    UnreadDeployment,
    number_in,
    unread_place,
)
from logproof.systems.audit.repository.rendering import terraform_advice
from logproof.systems.audit.repository.terraform_resources import RESOURCES, is_unread_resource
from logproof.systems.audit.settings.cluster import MIN_ISR, REPLICAS, UNCLEAN

KAFKA_MODULE: Final = re.compile(r"[^.].*(kafka|msk|redpanda).*")
"""The source of a module from elsewhere that may create brokers or topics."""
LETTER_BEYOND_ASCII: Final = re.compile(r"[^\W\x00-\x7f]")
"""Terraform allows these in names, but the parser does not."""
PLAIN_STRING: Final = re.compile(r'"(?:[^"\\$%]|\\n)*"')
"""A string without a template, whose only escapes are line ends."""
REFERENCES_MAX: Final = 5
NESTED_MERGES_MAX: Final = 2


class Node(NamedTuple):
    """A part of the syntax tree of a file."""

    tree: Tree[Token]
    source: str
    path: Path

    @property
    def text(self) -> str:
        """The text as it is written, without quotes."""
        return self.source[self.tree.meta.start_pos : self.tree.meta.end_pos].strip().strip('"')

    @property
    def place(self) -> str:
        """The node's file and line."""
        return f"{self.path}, line {self.tree.meta.line}"

    def parts(self) -> list[Node]:
        """The node's children, without punctuation and comments."""
        trees = (
            child for child in self.tree.children if isinstance(child, Tree) and child.data != "new_line_or_comment"
        )
        return [self._replace(tree=tree) for tree in trees]

    def entries(self) -> dict[str, Node]:
        """The attributes and blocks of a body, or the items of an object. Labels are joined by dots."""
        entries = {}
        for entry in self.parts():
            *names, value = entry.parts()
            entries[".".join(name.text for name in names)] = value
        return entries


def _parse(path: Path) -> Node:
    """The body of a file. Raises UserError."""
    text = read_text(path).replace("\r\n", "\n").replace("\xa0", " ") + "\n"
    try:
        if path.suffix == ".json":
            text = "".join(f"{name} = {json.dumps(value)}\n" for name, value in json.loads(text).items())
        # Nodes take their text from the original, by position.
        return Node(hcl2.parses_to_tree(LETTER_BEYOND_ASCII.sub("x", text)), text, path).parts()[0]
    except (ValueError, AttributeError) as error:
        raise UserError(f"{path}: is not a JSON object of variables") from error
    except (LarkError, RecursionError) as error:
        raise UserError(f"{path}, line {getattr(error, 'line', 1)}: is not valid HCL") from None


def _definitions(folder: Path, bodies: Iterable[Node], *, is_called: bool) -> dict[str, Node]:
    """The locals and variables of a module, but not those that its caller or a choice of -var-file decides."""
    definitions: dict[str, Node] = {}
    is_root = not is_called and "modules" not in folder.parts
    for file_body in bodies:
        for block in file_body.parts():
            kind, *labels, body = block.parts()
            if kind.text == "locals":
                definitions |= {f"local.{name}": expression for name, expression in body.entries().items()}
            elif kind.text == "variable" and is_root and labels and "default" in body.entries():
                definitions[f"var.{labels[0].text}"] = body.entries()["default"]
    automatic_files = [
        *folder.glob("terraform.tfvars"),
        *folder.glob("terraform.tfvars.json"),
        *sorted((*folder.glob("*.auto.tfvars"), *folder.glob("*.auto.tfvars.json"))),
    ]
    for path in automatic_files:
        definitions |= {f"var.{name}": expression for name, expression in _parse(path).entries().items()}
    set_by_var_file = {
        f"var.{name}"
        for file in sorted((*folder.rglob("*.tfvars"), *folder.rglob("*.tfvars.json")))
        if file not in automatic_files
        for name in _parse(file).entries()
    }
    return {name: expression for name, expression in definitions.items() if name not in set_by_var_file}


def _resolve(node: Node, definitions: dict[str, Node]) -> Node:
    """Follow references to locals and variables, also those in `${...}` or `tostring(...)`."""
    for _ in range(REFERENCES_MAX):
        node = definitions.get(re.sub(r"^(?:\$\{|tostring\()([\w.-]+)[})]$", r"\1", node.text), node)
    return node


def _config(node: Node, definitions: dict[str, Node], depth: int = 0) -> dict[str, Node]:
    """The settings in a block or an expression. An expression that is not understood stands for all of them."""
    if node.tree.data != "body":
        node = _resolve(node, definitions)
        if len(node.parts()) == 1:
            (node,) = node.parts()
    if node.tree.data in ("body", "object"):
        return {name.replace("_", "."): expression for name, expression in node.entries().items()}
    if node.tree.data == "function_call" and node.text.startswith("merge(") and depth < NESTED_MERGES_MAX:
        arguments = node.parts()[-1].parts()
        return {
            name: expression
            for argument in arguments
            for name, expression in _config(argument, definitions, depth + 1).items()
        }
    return dict.fromkeys((MIN_ISR, UNCLEAN), node)


class Module:
    """The files of one folder, each of which is parsed once.

    `is_called` says that another module calls this one, so that its variables need not have their defaults.
    """

    def __init__(self, folder: Path, *, is_called: bool) -> None:
        self._folder = folder
        self._is_called = is_called
        self._bodies: dict[Path, Node] = {}
        self._clusters: list[msk.Cluster] = []
        self._configurations: list[msk.Configuration] = []

    def _body_of(self, path: Path) -> Node:
        if path not in self._bodies:
            self._bodies[path] = _parse(path)
        return self._bodies[path]

    @cached_property
    def _all_definitions(self) -> dict[str, Node]:
        bodies = map(self._body_of, sorted(self._folder.glob("*.tf")))
        return _definitions(self._folder, bodies, is_called=self._is_called)

    def read(self, path: Path) -> list[Declaration]:
        """The topics of a file, and what is not read. Raises UserError if a file of the module is not valid."""
        root = self._body_of(path)
        definitions = self._all_definitions if re.search(r"\b(var|local)\.", root.source) else {}
        return [declaration for block in root.parts() for declaration in self._read_block(block, definitions)]

    def clusters(self) -> Iterator[Declaration]:
        """The clusters of all files that were read."""
        for cluster in msk.msk_clusters(self._clusters, self._configurations):
            yield cluster
            if cluster.has_unread_settings:
                yield UnreadDeployment(cluster.place, f"its configuration can't be resolved; {terraform_advice()}")

    def _read_block(self, block: Node, definitions: dict[str, Node]) -> Iterator[Declaration]:
        *labels, body = block.parts()
        padded_labels = [*(label.text for label in labels), "", ""]
        block_type, kind, name = padded_labels[:3]
        if block_type not in ("resource", "module"):
            return
        entries = body.entries()
        if kind in RESOURCES and block_type == "resource":
            topic = _resolve(entries.get("name") or entries.get("topic_name") or labels[2], definitions).text
            is_literal = re.fullmatch(r"(?!(var|each|local)\.)[\w.-]+", topic)
            settings = _topic_settings(kind, entries, definitions, block.place)
            yield DeclaredTopic(
                topic if is_literal else name, block.place, settings, None if kind == "kafka_topic" else kind
            )
        elif kind == msk.CLUSTER:
            self._clusters.append(_msk_cluster(name, block.place, entries, definitions))
        elif kind == msk.CONFIGURATION:
            self._configurations.append(msk.Configuration(name, block.place, _server_properties(entries, definitions)))
        elif "source" in entries and KAFKA_MODULE.fullmatch(entries["source"].text):
            yield UnreadDeployment(block.place, f"it calls a module from elsewhere; {terraform_advice()}")
        elif is_unread_resource(kind) or (
            "chart" in entries and mentions.BROKER_CHART.fullmatch(entries["chart"].text)
        ):
            yield UnreadDeployment(block.place, unread_place(block.place, block.path).reason)
        elif block_type == "resource" and _has_deciding_setting(body.text):
            yield unread_place(block.place, block.path)


def _has_deciding_setting(text: str) -> bool:
    patterns = mentions.PRODUCER_SETTING, mentions.REPLICATION_SETTING, mentions.OTHER_COMMAND, mentions.TOPICS_COMMAND
    code = re.sub(r"(?m)(^|\s)(#|//).*", "", text)
    has_resource = "KafkaTopic" in code or bool(mentions.RESOURCE_IN_TEXT.search(code))
    return has_resource or any(pattern.search(code) for pattern in (*patterns, mentions.CONNECT_WORKER))


def _msk_cluster(name: str, place: str, entries: dict[str, Node], definitions: dict[str, Node]) -> msk.Cluster:
    def text_of(fields: dict[str, Node], key: str) -> str:
        return _resolve(fields[key], definitions).text if key in fields else ""

    nodes = entries["broker_node_group_info"].entries() if "broker_node_group_info" in entries else {}
    subnets = re.fullmatch(r"\[((?:[^][*()#]|\[[^][*]+\])*)\]", text_of(nodes, "client_subnets"))
    is_list = subnets is not None and not re.match(r"\s*for\b", subnets[1])
    configuration = entries["configuration_info"].entries() if "configuration_info" in entries else {}
    return msk.Cluster(
        name=name,
        place=place,
        brokers=number_in(Property("", text_of(entries, "number_of_broker_nodes"), place)),
        zones=len(re.findall(r"[^,\s][^,]*", subnets[1])) if subnets and is_list else None,
        configuration=None if "dynamic.configuration_info" in entries else text_of(configuration, "arn"),
        storage_mode=text_of(entries, "storage_mode"),
        instance_type=text_of(nodes, "instance_type"),
    )


def _server_properties(entries: dict[str, Node], definitions: dict[str, Node]) -> dict[str, Property] | None:
    """The settings in a heredoc or a plain string. None for other expressions, and for a template that adds lines."""
    if "server_properties" not in entries:
        return None
    node = _resolve(entries["server_properties"], definitions)
    if PLAIN_STRING.fullmatch(node.source[node.tree.meta.start_pos : node.tree.meta.end_pos].strip()):
        settings = parse_properties(node.text.replace("\\n", "\n"), str(node.path))
        return {name: Property(name, setting.value, node.place) for name, setting in settings.items()}
    if not node.text.startswith("<<") or re.search(r"(?m)^\s*[$%]\{", node.text):
        return None

    def fill(reference: re.Match[str]) -> str:
        return _resolve(definitions[reference[1]], definitions).text if reference[1] in definitions else reference[0]

    text = re.sub(r"\$\{([\w.-]+)\}", fill, node.text)
    return dict(parse_properties("\n" * (node.tree.meta.line - 1) + text, str(node.path)))


def _topic_settings(
    resource_type: str, entries: dict[str, Node], definitions: dict[str, Node], place: str
) -> dict[str, Property]:
    """The deciding settings in the entries of a resource, over the defaults of its service."""
    expressions = _config(entries["config"], definitions) if "config" in entries else {}
    if replicas := entries.get("replication_factor") or entries.get("replication"):
        expressions[REPLICAS] = replicas

    settings = {name: Property(name, default, place) for name, default in RESOURCES[resource_type].items()}
    if "dynamic.config" in entries:
        settings |= {name: Property(name, "dynamic", place) for name in (MIN_ISR, UNCLEAN)}
    for name in expressions.keys() & {REPLICAS, MIN_ISR, UNCLEAN}:
        value = _resolve(expressions[name], definitions)
        settings[name] = Property(name, value.text, value.place)
    return settings
