"""Reads the brokers of a Compose file as one cluster.

Source: the Compose specification (environment, env_file, interpolation); the manuals of the images.
Left out: overriding files, `extends`, mounted files of settings, and the environment of the shell.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterator
from dataclasses import replace
from pathlib import Path
from shlex import quote
from typing import Final

from logproof.checkers.host.files.properties import Properties, Property, below, parse_properties, read_text
from logproof.checkers.results.scope import NotExamined
from logproof.systems.audit.repository.containers import NO_SETTINGS_PATH, Container
from logproof.systems.audit.repository.declarations import (
    FURTHER_SETTINGS,
    Declaration,
    DeclaredCluster,
    DeclaredTopic,
    is_broker,
    items_of,
    number_in,
    text_in,
)
from logproof.systems.audit.settings.cluster import REPLICAS

SERVICE: Final = re.compile(r"services\.(.+?)\.(?:image|build|extends|environment)\b.*")
FOR_DEVELOPMENT: Final = re.compile(r"(?<![a-z])(dev|development|local|e2e|tests?|examples?|demos?|ci)(?![a-z])")
BROKER_CONFIG_PATH: Final = re.compile(r"(server|kafka)\.properties|/mnt/shared/config|/kafka/config\b")
VARIABLE: Final = re.compile(r"\$\{(\w+)(?::?-([^${}]*)|:?\?[^}]*)?\}|\$(\w+)")
"""${NAME}, ${NAME:-default}, ${NAME:?error} or $NAME."""


def read_compose(document: Properties, path: Path) -> Iterator[Declaration]:
    """The cluster, if a service is a broker, and the topics of KAFKA_CREATE_TOPICS."""
    nodes = {}
    containers = []
    unread: list[NotExamined] = []
    brokers = 0
    private_volumes = _private_volumes(document)
    for name, service in _services(document, path):
        variables = _environment(service, path)
        words = {key: setting for key, setting in service.items() if key.startswith(("command", "entrypoint"))}
        container = Container(text_in(service, "image"), words, variables, next(iter(service.values())).place)
        if not container.is_node:
            continue
        nodes[name] = container.settings()
        containers.append(container)
        if is_broker(nodes[name]):
            brokers += number_in(service.get("deploy.replicas")) or 1
        unread += _unread_settings(service, private_volumes, path)
        yield from _created_topics(variables.get("KAFKA_CREATE_TOPICS"), str(path))
    yield from unread
    if nodes:
        yield DeclaredCluster(
            name=str(path),
            place=containers[0].place,
            brokers=brokers,
            nodes=list(nodes.values()),
            is_for_development=brokers == 1,
            has_unread_settings=bool(unread),
            prefix=containers[-1].prefix,
            has_elr=containers[0].has_elr,
            services=list(nodes),
        )


def is_named_for_development(path: Path, top: Path) -> bool:
    """Whether the path of a file below the top of its repository says so. The folders above that top don't count."""
    return bool(FOR_DEVELOPMENT.search(str(path.relative_to(top)).lower()))


def mark_for_development(declaration: Declaration, development_files: Collection[Path]) -> Declaration:
    """Mark the cluster of a Compose file that is among these files. Any other declaration is returned as it is."""
    if (
        isinstance(declaration, DeclaredCluster)
        and declaration.services
        and Path(declaration.name) in development_files
    ):
        return replace(declaration, is_for_development=True)
    return declaration


def _services(document: Properties, path: Path) -> Iterator[tuple[str, Properties]]:
    """The name and the settings of each service, with the variables of the .env file filled in."""
    names = dict.fromkeys(match[1] for key in document if (match := SERVICE.fullmatch(key)))
    dotenv = _read_variables(path.with_name(".env")) if names else {}
    for name in names:
        service = below(document, f"services.{name}.")
        yield name, {key: _interpolate(setting, dotenv) for key, setting in service.items()}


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


def _source_of(mount: Property) -> str:
    """The volume or the path in SOURCE:TARGET."""
    return mount.value.partition(":")[0]


def _private_volumes(document: Properties) -> set[str]:
    """The named volumes without options that only one mount uses, so that nothing else puts files into them."""
    mounts = Counter(_source_of(setting) for key, setting in document.items() if ".volumes[" in key)
    if any(".volumes_from" in key or key.startswith("include") for key in document):
        return set()
    return {name for name, options in below(document, "volumes.").items() if not options.value and mounts[name] == 1}


def _unread_settings(service: Properties, private_volumes: set[str], path: Path) -> Iterator[NotExamined]:
    for file in _env_files(service):
        if not (path.parent / file.value).is_file():
            yield NotExamined(file.place, FURTHER_SETTINGS)
    for key, setting in service.items():
        mounts_settings = key.startswith(("volumes", "configs")) and BROKER_CONFIG_PATH.search(setting.value)
        if key.startswith("extends"):
            yield NotExamined(setting.place, FURTHER_SETTINGS)
        elif (
            mounts_settings
            and _source_of(setting) not in private_volumes
            and not NO_SETTINGS_PATH.search(setting.value)
        ):
            advice = "check that the mounted file is audited and that no variable overrides it"
            yield NotExamined(setting.place, f"{FURTHER_SETTINGS}; {advice}, and use --exclude {quote(str(path))}")


def _created_topics(setting: Property | None, cluster: str) -> Iterator[DeclaredTopic]:
    """The topics of KAFKA_CREATE_TOPICS, which lists each as name:partitions:replicas."""
    if setting is not None:
        for name, replicas in re.findall(r"([\w.-]+):[^:,]+:([^:,\s\"']+)", setting.value):
            yield DeclaredTopic(name, setting.place, {REPLICAS: Property(REPLICAS, replicas, setting.place)}, cluster)
