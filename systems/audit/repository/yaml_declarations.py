"""Hands each document of a YAML file to its reader, and names the settings that no reader has understood."""

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from logproof.checkers.host.files.properties import Properties, Property
from logproof.checkers.results.verdict import UserError
from logproof.systems.audit.repository import mentions
from logproof.systems.audit.repository.compose import read_compose
from logproof.systems.audit.repository.declarations import (
    Declaration,
    DeclaredCluster,
    UnreadDeployment,
    items_of,
    place_in,
    text_in,
)
from logproof.systems.audit.repository.helm import read_helm
from logproof.systems.audit.repository.rendering import chart_of, helm_advice
from logproof.systems.audit.repository.scripts import read_script
from logproof.systems.audit.repository.strimzi import read_strimzi
from logproof.systems.audit.settings.yaml_files import parse_yaml

TEMPLATE_LINE: Final = re.compile(r"(?m)^[ \t]*\{[{%].*[}%]\}[ \t]*$")
EXPRESSION: Final = re.compile(r"\{\{(.{0,300}?)\}\}")
METRICS: Final = re.compile(r"(?m)^( *)metrics:.*\n(?:\1 .*\n|\n)*")
"""The `metrics` section of Helm values. The chart's own values have templates there, which don't reach the brokers."""
DOCUMENT_START: Final = re.compile(r"(?m)^(?=---(?:\s|$))")
DEFINITION: Final = re.compile(r"(?m)^kind: *[\"']?(?:CustomResourceDefinition|ClusterRole|Role|Secret)\b")
BROKER_TEMPLATE: Final = re.compile(
    r"kafka\.strimzi\.io[^\n]*\nkind: *Kafka(?:Topic|NodePool)?\s|KAFKA_(?:CFG_)?(?:NODE_ID|BROKER_ID|PROCESS_ROLES"
    r"|ADVERTISED_LISTENERS)|kafka-server-start|kafka-topics[^\n]*--create"
)
STRIMZI_KINDS: Final = ("Kafka", "KafkaTopic", "KafkaNodePool")


def relevant_documents(text: str) -> str:
    """A file with empty lines in place of the documents that can't matter. A rendered chart has many of these."""

    def is_relevant(document: str) -> bool:
        has_mention = mentions.KAFKA_MENTION.search(document) or mentions.TOPIC_SETTING.search(document)
        is_definition = DEFINITION.search(document) and len(re.findall(r"(?m)^kind:", document)) == 1
        return bool(has_mention or mentions.PRODUCER_SETTING.search(document)) and not is_definition

    documents = DOCUMENT_START.split(text)
    return "".join(document if is_relevant(document) else "\n" * document.count("\n") for document in documents)


def is_chart_template(path: Path) -> bool:
    return "templates" in path.parts and chart_of(path) is not None


class YamlFile:
    """What a YAML file declares. The expressions of a template become variables, which stay unresolved.

    Raises UserError if the file is no template, and not valid.
    """

    def __init__(self, path: Path, text: str, *, is_rendered: bool = False) -> None:
        self.path = path
        self.declarations: list[Declaration] = []
        self.documents: list[Properties] = []
        """Of each document, the settings that no reader has understood."""
        self.repeated_keys: list[str] = []
        """The places at which a key replaces an earlier one, as when two documents lack the --- between them."""
        text = METRICS.sub(lambda section: TEMPLATE_LINE.sub("", section[0]), relevant_documents(text))
        plain = text if is_rendered else EXPRESSION.sub(as_variable, TEMPLATE_LINE.sub("", text))
        self.is_parsed = True
        try:
            documents = parse_yaml(plain, str(path), splits_lists=True, repeated_keys=self.repeated_keys)
        except UserError:
            if plain == text:
                raise
            self.is_parsed = False
            documents = []
        listed = [item for document in documents if "items[0].kind" in document for item in items_of(document, "items")]
        self._read([document for document in documents if document and "items[0].kind" not in document] + listed, plain)
        if plain != text:
            self.repeated_keys = []  # the branches of a template may have the same keys
            self._note_template(text)

    def _read(self, documents: Sequence[Properties], text: str) -> None:
        self.declarations += read_strimzi(documents)
        for document in documents:
            declarations = [*read_compose(document, self.path), *read_helm(document, self.path)]
            self.declarations += declarations
            self.documents.append(not_understood(document, declarations))
        has_cluster = any(cluster.name == str(self.path) for cluster in clusters_in(self.declarations))
        if self.is_parsed:
            self.declarations += read_script(text, str(self.path), cluster=str(self.path) if has_cluster else None)

    def _note_template(self, text: str) -> None:
        is_of_chart = is_chart_template(self.path)
        if is_of_chart and (self.declarations or BROKER_TEMPLATE.search(text)):
            deciding = TEMPLATE_LINE.search(text) or EXPRESSION.search(text)
            is_resolved = bool(self.declarations) and not TEMPLATE_LINE.search(text) and not has_template_value(text)
        else:
            deciding = TEMPLATE_LINE.search(text) if self.declarations else None
            is_resolved = False
        if deciding is None or is_resolved:
            return
        place = place_in(self.path, text, deciding)
        advice = helm_advice(self.path) if is_of_chart else "pipe the rendered file to logproof audit . -"
        self.declarations = [
            replace(found, has_unread_settings=True) if isinstance(found, DeclaredCluster) else found
            for found in self.declarations
        ]
        self.declarations.append(UnreadDeployment(place, f"the template can't be resolved; {advice}"))
        self.documents = []


def has_template_value(text: str) -> bool:
    """Whether an expression stands for a setting that may decide the verdict."""
    lines = (line for line in text.splitlines() if "{{" in line)
    return any(
        mentions.TOPIC_SETTING.search(line) or re.search(r"replicas|config|min\.isr|type:", line) for line in lines
    )


def as_variable(expression: re.Match[str]) -> str:
    return "$" + re.sub(r"[^\w.]+", "_", expression[1]).strip("_")


def clusters_in(declarations: Sequence[Declaration]) -> list[DeclaredCluster]:
    return [declaration for declaration in declarations if isinstance(declaration, DeclaredCluster)]


def not_understood(document: Properties, declarations: Sequence[Declaration]) -> Properties:
    """A document without the parts that have given these declarations, and without commands of kafka-topics."""
    is_of_strimzi = text_in(document, "apiVersion").startswith("kafka.strimzi.io/")
    if is_of_strimzi and text_in(document, "kind") in STRIMZI_KINDS:
        return {}
    clusters = clusters_in(declarations)
    prefixes = [f"services.{name}." for cluster in clusters for name in cluster.services]
    if prefixes:
        prefixes.append("x-")
    for cluster in clusters:
        if cluster.values_prefix is not None:
            prefixes += [cluster.values_prefix, "spec.chart."]
    commands = [key.rpartition("[")[0] or key for key, word in document.items() if "kafka-topics" in word.value]

    def is_understood(key: str, setting: Property) -> bool:
        is_read = key.startswith((*prefixes, *commands)) or (
            "--" in setting.value and bool(commands) and "args[" in key
        )
        has_more = mentions.PRODUCER_SETTING.search(f"{key}={setting.value}") or mentions.OTHER_COMMAND.search(
            setting.value
        )
        return is_read and not has_more

    return {key: setting for key, setting in document.items() if not is_understood(key, setting)}
