"""Reads the brokers of a Compose file as one cluster.

Source: the Compose specification (environment, env_file, interpolation); the manuals of the images.
Left out: overriding files, `extends`, mounted files of settings, and the environment of the shell.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final

from logproof.checkers.audit.repository.declarations import (
    BROKER_DEFAULTS,
    Declaration,
    DeclaredCluster,
    DeclaredTopic,
    from_environment,
    is_broker,
    items_of,
    number_in,
    text_in,
)
from logproof.checkers.audit.settings.cluster import REPLICAS
from logproof.checkers.audit.settings.properties import Properties, Property, below, parse_properties, read_text
from logproof.checkers.results.scope import NotExamined

IMAGE: Final = re.compile(r"(.*/)?(kafka|kafka-native|cp-kafka|cp-enterprise-kafka|cp-server|confluent-local)([:@].*)?")
SERVICE: Final = re.compile(r"services\.(.+?)\.(?:image|build|extends|environment)\b.*")
BROKER_VARIABLE: Final = re.compile(r"KAFKA_(CFG_)?((NODE|BROKER)_ID|PROCESS_ROLES|(ADVERTISED_)?LISTENERS)")
TOOL: Final = re.compile(r"kafka-(topics|console|configs|acls)|connect-|zookeeper-server|\b(sleep|tail|cub) ")
SERVER: Final = re.compile(r"kafka-server-start|docker/run|run\.sh|start-kafka")
BROKER_CONFIG_PATH: Final = re.compile(r"(server|kafka)\.properties|/mnt/shared/config|/kafka/config\b")
VARIABLE: Final = re.compile(r"\$\{(\w+)(?::?-([^${}]*)|:?\?[^}]*)?\}|\$(\w+)")
"""${NAME}, ${NAME:-default}, ${NAME:?error} or $NAME."""


def read_compose(document: Properties, path: Path) -> Iterator[Declaration]:
    """The cluster, if a service is a broker, and the topics of KAFKA_CREATE_TOPICS."""
    nodes = {}
    places = []
    unread = []
    brokers = 0
    for name, service in _services(document, path):
        variables = _environment(service, path)
        if not _is_node(service, variables):
            continue
        prefix = _prefix(service, variables)
        nodes[name] = _settings(service, variables, prefix)
        places.append(next(iter(service.values())).place)
        if is_broker(nodes[name]):
            brokers += number_in(service.get("deploy.replicas")) or 1
        unread += _unread_settings(service, path)
        yield from _created_topics(variables.get("KAFKA_CREATE_TOPICS"), str(path))
    yield from unread
    if nodes:
        yield DeclaredCluster(
            name=str(path),
            place=places[0],
            brokers=brokers,
            nodes=list(nodes.values()),
            is_for_development=brokers == 1,
            has_unread_settings=bool(unread),
            prefix=prefix,
            services=list(nodes),
        )


def _services(document: Properties, path: Path) -> Iterator[tuple[str, Properties]]:
    """The name and the settings of each service, with the variables of the .env file filled in."""
    names = dict.fromkeys(match[1] for key in document if (match := SERVICE.fullmatch(key)))
    dotenv = _read_variables(path.with_name(".env")) if names else {}
    for name in names:
        service = below(document, f"services.{name}.")
        yield name, {key: _interpolate(setting, dotenv) for key, setting in service.items()}


def _command(service: Properties) -> str:
    return " ".join(setting.value for key, setting in service.items() if key.startswith(("command", "entrypoint")))


def _is_node(service: Properties, variables: Properties) -> bool:
    """Whether a service runs Kafka. Its image does not settle that: images of brokers also run tools."""
    if TOOL.search(_command(service)) and not SERVER.search(_command(service)):
        return False
    if any(map(BROKER_VARIABLE.fullmatch, variables)):
        return True
    has_settings = any(
        from_environment(variables, prefix).keys() & BROKER_DEFAULTS for prefix in ("KAFKA_", "KAFKA_CFG_")
    )
    if "image" not in service:
        return has_settings
    starts_server = not _command(service) or SERVER.search(_command(service))
    return bool(IMAGE.fullmatch(service["image"].value) and (has_settings or starts_server))


def _prefix(service: Properties, variables: Properties) -> str:
    """The prefix of the variables that the image of a service reads. It ignores those with another prefix."""
    image = text_in(service, "image")
    is_bitnami = "bitnami" in image
    if not re.search(r"bitnami|apache/|confluentinc/", image):
        is_bitnami = any(name.startswith("KAFKA_CFG_") for name in variables)
    return "KAFKA_CFG_" if is_bitnami else "KAFKA_"


def _settings(service: Properties, variables: Properties, prefix: str) -> Properties:
    settings = from_environment(variables, prefix)
    for name, value in re.findall(r"--override\s+([\w.]+)=([^\s\"']+)", _command(service)):
        place = next(setting.place for setting in service.values() if f"{name}=" in setting.value)
        settings[name] = Property(name, value, place)
    return settings


def _read_variables(path: Path) -> dict[str, Property]:
    if not path.is_file():
        return {}
    text = re.sub(r"(?m)^export | #.*", "", read_text(path))
    variables = parse_properties(text, str(path), has_escapes=False)
    return {name: replace(setting, value=setting.value.strip("\"'")) for name, setting in variables.items()}


def _interpolate(setting: Property, dotenv: Properties) -> Property:
    def fill(match: re.Match[str]) -> str:
        name_in_braces, default, bare_name = match.groups()
        return text_in(dotenv, name_in_braces or bare_name) or default or match[0]

    return replace(setting, value=VARIABLE.sub(fill, setting.value))


def _env_files(service: Properties) -> list[Property]:
    return [setting for key, setting in service.items() if re.fullmatch(r"env_file(\[[0-9]+\](\.path)?)?", key)]


def _environment(service: Properties, path: Path) -> Properties:
    """The environment variables of a service. One without a value is taken from the shell."""
    variables: dict[str, Property] = {}
    for file in _env_files(service):
        variables |= _read_variables(path.parent / file.value)
    variables |= below(service, "environment.")
    for item in items_of(service, "environment"):
        if "" in item:  # the item is a single value, NAME=value
            name, _, value = item[""].value.partition("=")
            variables[name] = Property(name, value, item[""].place)
    return {name: Property(name, setting.value or f"${name}", setting.place) for name, setting in variables.items()}


def _unread_settings(service: Properties, path: Path) -> list[NotExamined]:
    unread = [setting for setting in _env_files(service) if not (path.parent / setting.value).is_file()]
    for key, setting in service.items():
        mounts_settings = key.startswith(("volumes", "configs")) and BROKER_CONFIG_PATH.search(setting.value)
        if key.startswith("extends") or mounts_settings:
            unread.append(setting)
    return [NotExamined(setting.place, "the broker takes further settings from elsewhere") for setting in unread]


def _created_topics(setting: Property | None, cluster: str) -> Iterator[DeclaredTopic]:
    """The topics of KAFKA_CREATE_TOPICS, which lists each as name:partitions:replicas."""
    if setting is not None:
        for name, replicas in re.findall(r"([\w.-]+):[^:,]+:([^:,\s\"']+)", setting.value):
            yield DeclaredTopic(name, setting.place, {REPLICAS: Property(REPLICAS, replicas, setting.place)}, cluster)
