"""Reads the topics of Terraform's providers for Kafka, Confluent Cloud and Aiven.

Source: the providers' manuals of kafka_topic, confluent_kafka_topic and aiven_kafka_topic.
Left out: expressions other than literals, variables, locals and `merge`. Such a value stays as it is written.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

import hcl2
from lark import LarkError, Token, Tree

from logproof.checkers.audit.repository.declarations import DeclaredTopic
from logproof.checkers.audit.settings.cluster import MIN_ISR, REPLICAS, UNCLEAN
from logproof.checkers.audit.settings.properties import Property, read_text
from logproof.checkers.results.verdict import UserError

RESOURCES: Final = {
    "kafka_topic": {},
    "aiven_kafka_topic": {},
    "confluent_kafka_topic": {REPLICAS: "3", MIN_ISR: "2", UNCLEAN: "false"},
}
"""The kinds of resources, each with the defaults of its service."""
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
        return Node(hcl2.parses_to_tree(text), text, path).parts()[0]
    except (LarkError, RecursionError) as error:
        raise UserError(f"{path}, line {getattr(error, 'line', 1)}: is not valid HCL") from None


def _definitions(folder: Path, *, is_called: bool) -> dict[str, Node]:
    """The locals and variables of a module, but not those that its caller or a choice of -var-file decides."""
    definitions: dict[str, Node] = {}
    is_root = not is_called and "modules" not in folder.parts
    for path in sorted(folder.glob("*.tf")):
        for block in _parse(path).parts():
            kind, *labels, body = block.parts()
            if kind.text == "locals":
                definitions |= {f"local.{name}": expression for name, expression in body.entries().items()}
            elif kind.text == "variable" and is_root and labels and "default" in body.entries():
                definitions[f"var.{labels[0].text}"] = body.entries()["default"]
    automatic_files = [*folder.glob("terraform.tfvars"), *sorted(folder.glob("*.auto.tfvars"))]
    for path in automatic_files:
        definitions |= {f"var.{name}": expression for name, expression in _parse(path).entries().items()}
    set_by_var_file = {
        f"var.{name}"
        for file in sorted(folder.rglob("*.tfvars"))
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


def read_terraform(path: Path, *, is_called: bool) -> Iterator[DeclaredTopic]:
    """The topics of a file. Raises UserError if it, or another file of its module, is not valid.

    `is_called` says that another module calls this one, so that its variables need not have their defaults.
    """
    root = _parse(path)
    has_references = re.search(r"\b(var|local)\.", root.source)
    definitions = _definitions(path.parent, is_called=is_called) if has_references else {}
    for block in root.parts():
        *labels, body = block.parts()
        if len(labels) != 3 or labels[0].text != "resource" or labels[1].text not in RESOURCES:
            continue
        _, resource_type, resource_name = labels
        entries = body.entries()
        settings = _topic_settings(resource_type.text, entries, definitions, block.place)
        topic = _resolve(entries.get("name") or entries.get("topic_name") or resource_name, definitions).text
        is_literal = re.fullmatch(r"(?!(var|each|local)\.)[\w.-]+", topic)
        yield DeclaredTopic(
            topic if is_literal else resource_name.text,
            block.place,
            settings,
            cluster=None if resource_type.text == "kafka_topic" else resource_type.text,
        )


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
