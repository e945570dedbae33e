"""Detects what a file of settings is for. Only a file that is known to be a client's or a framework's is checked."""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from logproof.checkers.host.files.properties import LIBRDKAFKA_SETTING, Properties, parse_properties, read_text
from logproof.checkers.results.verdict import UserError
from logproof.systems.audit.settings.prefixes import CLOUD_STREAM, PROGRAMS
lazy from logproof.systems.audit.settings.yaml_files import parse_yaml

SPRING = "Spring Boot"
QUARKUS = "Quarkus"
CONNECT = "Kafka Connect"
STREAMS = "Kafka Streams"
PLAIN = "a client"
KINDS: Final[Mapping[str, str]] = {
    "a Compose file": r"services\.[^.]+\.(image|build|environment|ports)\b.*",
    "a manifest of Kubernetes": r"apiVersion",
    CLOUD_STREAM: PROGRAMS[CLOUD_STREAM].marks,
    SPRING: r"(?i:spring\.kafka\..*)",
    QUARKUS: r"(%[^.]+\.)?(mp\.messaging|(quarkus\.)?kafka-streams)\..*",
    "the file of a broker": r"(broker|node)\.id|process\.roles|log\.dirs?|zookeeper\.connect|advertised\.listeners"
    r"|controller\.quorum\..*|num\.(network|io)\.threads|default\.replication\.factor|log\.retention\..*",
    "the file of a connector, not of its worker": r"connector\.class",
    **{name: program.marks for name, program in PROGRAMS.items()},
    "the file of one of Confluent's servers": r"kafkastore\..*|ksql\..*",
    "an INI file, whose sections may be for several clients": r"\[[\w. -]+\]",
    CONNECT: r"offset\.storage\..*|(config|status)\.storage\.topic|(key|value)\.converter|plugin\.path",
    STREAMS: r"application\.id|processing\.guarantee|default\.(key|value)\.serde|num\.stream\.threads",
    "a file of Spring Boot without a setting of spring.kafka": r"spring\..*",
    "a file of Quarkus without a channel of mp.messaging": r"(%[^.]+\.)?quarkus\..*",
}
"""The names that give each kind away. The first kind that fits counts."""
AUDITED_KINDS: Final = (SPRING, QUARKUS, CONNECT, STREAMS, *PROGRAMS)
CLIENT_SETTING: Final = re.compile(
    r"acks|retries|debug|log\.level"
    r"|partitioner(\..*)?|(bootstrap|sasl|ssl|security|client|group|fetch|metadata|reconnect|socket"
    r"|compression|batch|linger|buffer|queue|queued|transactional|transaction|delivery|request|retry|heartbeat|session"
    r"|metrics?|interceptor|isolation|partition\.assignment|connections|receive\.buffer|send\.buffer|api\.version"
    r"|auto\.(offset|commit)|enable|max\.(block|poll|request|in|partition)|message\.(send|timeout|max))\.[a-z.]+"
    r"|(key|value)\.(de)?serializer|(check\.crcs|allow\.auto\.create\.topics|schema\.registry\..*|basic\.auth\..*)"
    r"|share\.acknowledgement\.mode"
)
"""The names of settings of the libraries, with dots in place of Python's underscores."""
YAML_NESTING: Final = re.compile(
    r"""^( *)["'%\w.-]+:[ \t]*(?:#.*)?\n(?:\s*#.*\n|[ \t]*\n)*\1(?: +["'\w.-]+:|\ *- )""", re.MULTILINE
)
NEXT_DOCUMENT: Final = re.compile(r"^[#!]---[ \t]*$", re.MULTILINE)


def read_documents(path: Path) -> list[Properties]:
    """The settings of each document in a file of YAML or of properties. Raises UserError."""
    text = read_text(path).replace("\r\n", "\n")
    if text.lstrip()[:1] in ("{", "<"):
        raise UserError(f"{path}: is {'XML' if text.lstrip()[0] == '<' else 'JSON'}; {what_is_right()}")
    if path.suffix.lower() in (".yml", ".yaml") or (path.suffix != ".properties" and YAML_NESTING.search(text)):
        return parse_yaml(text, str(path))
    if YAML_NESTING.search(text):
        raise UserError(f"{path}: has the layout of YAML, which programs would read line by line; name it .yml")
    starts = [0, *(match.start() for match in NEXT_DOCUMENT.finditer(text))]
    # Empty lines stand for the earlier documents, so that line numbers are those of the file.
    return [
        parse_properties("\n" * text.count("\n", 0, start) + text[start:end], str(path))
        for start, end in zip(starts, [*starts[1:], len(text)], strict=True)
    ]


def kind_of(path: Path, documents: Sequence[Properties]) -> str:
    """One of the `AUDITED_KINDS`, or `PLAIN`. Raises UserError for any other."""
    settings = {name: setting for document in documents for name, setting in document.items()}
    for kind, pattern in KINDS.items():
        if matching_name := next(filter(re.compile(pattern).fullmatch, settings), None):
            if kind in AUDITED_KINDS:
                return kind
            is_quarkus_without_channel = QUARKUS in kind
            if is_quarkus_without_channel and any(name.endswith("kafka.bootstrap.servers") for name in settings):
                return QUARKUS
            raise UserError(f"{settings[matching_name].place}: this is {kind}; {what_is_right()}")
    client_settings = sum(map(is_of_clients, settings))
    if not client_settings or 3 * client_settings < len(settings):  # at least a third must be of a client
        share = f"only {client_settings} of its {len(settings)} settings are" if client_settings else "has no setting"
        raise UserError(f"{path}: {share} of a Kafka client; {what_is_right()}")
    return PLAIN


def is_of_clients(name: str) -> bool:
    """Whether some library has a setting of this name, or of one like it."""
    return bool(CLIENT_SETTING.fullmatch(name.replace("_", ".")) or LIBRDKAFKA_SETTING.fullmatch(name))


def what_is_right() -> str:
    """The advice that ends the error for a file of the wrong kind."""
    return (
        f"--client takes a client's properties, such as acks=all, or the file of {', '.join(AUDITED_KINDS)}; "
        "for another program, say with --prefix what stands before the names"
    )
