"""What to set after an audit of settings, and in which file and line."""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from logproof.checkers.host.files.properties import split_place
from logproof.checkers.results.printable import printable
from logproof.systems.audit.settings.audit import Assessment, Section, SettingsAudit
from logproof.systems.audit.settings.clients import IDEMPOTENCE, IN_FLIGHT, IN_FLIGHT_MAX, LIBRARIES, RETRIES, Client
from logproof.systems.audit.settings.cluster import MIN_ISR, REPLICAS, TopicFacts
from logproof.systems.audit.settings.risks import remedies_for

OWNERS: Final = ("producer", "topic", "cluster")
MORE_BROKERS: Final = "a cluster of at least 3 brokers"
RETRIES_MAX: Final = "2147483647"
"""The largest int of Java, which is the default of its producer."""


def advice_for(assessment: Assessment, client: Client | None) -> dict[str, list[str]]:
    """What to set, by where it is set."""
    advice = dict[str, list[str]]()
    for remedy in remedies_for(assessment.setup, assessment.cluster_size):
        name = remedy.name
        value = remedy.value
        if name == MIN_ISR and not assessment.is_topic_known:
            continue
        if name == REPLICAS and assessment.cluster_size == 1:
            advice["topic"] = [MORE_BROKERS]
        if name == IDEMPOTENCE and client is not None and client.resends:
            name = RETRIES
            value = RETRIES_MAX
        if client and remedy.owner == "producer":
            name = client.own_name(name)
        advice.setdefault(remedy.owner, []).append(f"{name}={value}")
    if client is not None and client.has_no_retries and assessment.setup.producer.does_retry:
        advice.setdefault("producer", []).append(f"{client.own_name(RETRIES)}={RETRIES_MAX}")
    if client is not None and IDEMPOTENCE not in LIBRARIES[client.library].names.values():
        advice["producer"] = ["a library that can be idempotent", *advice.get("producer", [])]
    if client is not None and client.in_flight > IN_FLIGHT_MAX:
        advice.setdefault("producer", []).append(f"{client.own_name(IN_FLIGHT)}={IN_FLIGHT_MAX}")
    return advice


def fixes_of(result: SettingsAudit) -> list[str]:
    """What to set, once for each producer and for the topics that need the same. What needs an upgrade comes last."""
    if result.cluster.is_declared:
        changes = [f"{change.file}:{change.line}: {change.text}" for change in changes_of(result)]
        without_file = [section for section in result.sections if section.client and not section.client.file]
        return changes + _fixes_by_owner(without_file, owners=["producer"])
    return _fixes_by_owner(result.sections, OWNERS)


class _Fix(NamedTuple):
    """Settings, and which of `OWNERS` has them."""

    owner: str
    settings: str


def _fixes_by_owner(sections: Sequence[Section], owners: Sequence[str]) -> list[str]:
    names_by_fix: dict[_Fix, dict[str, None]] = {}  # the inner dicts are ordered sets
    for section in sections:
        for assessment, topics in section.topics.items():
            for owner, settings in advice_for(assessment, section.client).items():
                names = [section.client.name] if section.client and owner == "producer" else topics
                fix = _Fix(owner, ", ".join(settings))
                names_by_fix.setdefault(fix, {}).update(dict.fromkeys(names))
    fixes = sorted(names_by_fix, key=lambda fix: OWNERS.index(fix.owner))
    return [
        _describe_fix(fix.owner, ", ".join(names_by_fix[fix]), fix.settings) for fix in fixes if fix.owner in owners
    ]


def _describe_fix(owner: str, names: str, settings: str) -> str:
    if owner == "cluster":
        command = f"kafka-features.sh upgrade --feature {settings}"
        return f"No setting replaces eligible leader replicas (KIP-966, Kafka 4): {command}"
    if owner == "topic":
        return f"Set for the topic {names}: {settings}"
    return f"Set for {names}: {settings}"


class Change(NamedTuple):
    """What to set at a line of a file."""

    file: str
    line: int
    text: str


def changes_of(result: SettingsAudit) -> list[Change]:
    """The fixes that have a place in a file, in the order of the files."""
    topics = {topic.name: topic for topic in result.cluster.topics if topic.declared}
    changes: set[Change] = set()
    for section in result.sections:
        for assessment, names in section.topics.items():
            advice = advice_for(assessment, section.client)
            for name in topics.keys() & names:
                changes.update(_topic_changes(topics[name], advice.get("topic", [])))
            if section.client is not None and section.client.file:
                changes.update(_client_change(section.client, text) for text in advice.get("producer", []))
    return sorted(changes)


def _topic_changes(topic: TopicFacts, advice: list[str]) -> Iterator[Change]:
    for text in advice:
        name, _, value = text.partition("=")
        if setting := topic.declared.get(name):
            condition = f", in {MORE_BROKERS}" if MORE_BROKERS in advice else ""
            if setting.name.startswith("KAFKA_") and not condition:  # an environment variable of a broker
                condition = " on each node"
            yield Change(*split_place(setting.place), f"set {setting.name} to {value}{condition}")


def _client_change(client: Client, text: str) -> Change:
    name, _, value = text.partition("=")
    setting = client.properties.get(name.removeprefix(client.prefix))
    if setting is not None:
        file, line = split_place(setting.place)
        if line:
            return Change(file, line, f"set {setting.name} to {value}")
    return Change(client.file, line=1, text=f"add {text}" if value else f"use {text}")


def annotations_of(result: SettingsAudit) -> Iterator[str]:
    """The changes, and the lines that were not understood, as workflow commands of GitHub Actions."""
    level = "error" if result.verdict == "violated" else "notice"
    annotations = [_annotation(level, change) for change in changes_of(result)]
    for gap in result.scope.gaps:
        start_of_reason = gap.reason.partition(": ")[0]
        for file, line in map(split_place, (gap.what, start_of_reason)):  # either may be FILE:LINE
            if line:
                annotations.append(_annotation("warning", Change(file, line, gap.reason)))
    yield from dict.fromkeys(annotations)


def _annotation(level: str, change: Change) -> str:
    file, text = (printable(part).replace("%", "%25") for part in (change.file, change.text))
    file = file.replace(":", "%3A").replace(",", "%2C")
    return f"::{level} file={file},line={change.line},title=logproof audit::{text}"
