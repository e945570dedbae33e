"""Reads the brokers that StatefulSets, Deployments and Pods run, with the ConfigMaps that these use.

The brokers of one folder and namespace count as one cluster.
Left out: Secrets, and scripts that write a file of settings. These make the verdict unknown.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path, PurePosixPath
from typing import Final

from logproof.checkers.host.files.properties import Properties, Property, below, split_place
from logproof.checkers.results.scope import NotExamined
from logproof.systems.audit.repository.containers import EXPORT, IMAGE, NO_SETTINGS_PATH, OVERRIDE, TOOL, Container
from logproof.systems.audit.repository.declarations import (
    BROKER_DEFAULTS,
    FURTHER_SETTINGS,
    Declaration,
    DeclaredCluster,
    is_broker,
    items_of,
    number_in,
    settings_in_text,
    text_in,
)
from logproof.systems.audit.repository.mentions import TOPIC_SETTING

POD_PREFIXES: Final = {"StatefulSet": "spec.template.spec.", "Deployment": "spec.template.spec.", "Pod": "spec."}
SETTINGS_FILE: Final = re.compile(r"(server|kafka|broker|controller)[\w.-]*\.properties")
SETTINGS_MOUNT: Final = re.compile(r"(server|kafka)[\w-]*\.properties|/mnt/shared/config|/secret-config\b")
DURABLE_VOLUME: Final = re.compile(r"(persistentVolumeClaim|hostPath|nfs|awsElasticBlockStore|gcePersistentDisk)\.")
USUAL_DATA_PATH: Final = re.compile(r"(/bitnami/kafka|/var/lib/kafka|/kafka)(/data)?/?|/data/?|/tmp/k\w+-[\w-]*logs/?")


@dataclass
class Node:
    """The pods of one workload that run Kafka."""

    container: Container
    replicas: int | None
    settings: dict[str, Property] = field(default_factory=dict)
    unread: list[NotExamined] = field(default_factory=list)
    has_disk: bool = True


class Workloads:
    """The clusters among the resources of Kubernetes. `understood` has the places of the resources that make them."""

    def __init__(self, resources: Sequence[Properties]) -> None:
        self.understood = set[str]()
        self._config_maps: dict[str, list[Properties]] = {}
        for resource in resources:
            if text_in(resource, "kind") == "ConfigMap":
                self._config_maps.setdefault(text_in(resource, "metadata.name"), []).append(resource)
        self._nodes: dict[tuple[Path, str], list[Node]] = {}
        for resource in resources:
            if (node := self._read_node(resource)) is not None:
                self.understood.add(place_of(resource))
                cluster = folder_of(resource), text_in(resource, "metadata.namespace")
                self._nodes.setdefault(cluster, []).append(node)

    def declarations(self) -> Iterator[Declaration]:
        for nodes in self._nodes.values():
            first = nodes[0].container
            brokers = [node.replicas for node in nodes if is_broker(node.settings)]
            unread = [omission for node in nodes for omission in node.unread]
            yield from unread
            why = "without a persistent volume, every pod that is replaced loses its data"
            yield from (NotExamined(node.container.place, why) for node in nodes if not node.has_disk)
            has_variables = any(name.startswith(first.prefix) for name in first.variables)
            has_file = any(setting.name == name for name, setting in nodes[0].settings.items())
            yield DeclaredCluster(
                name=split_place(first.place)[0],
                place=first.place,
                brokers=None if None in brokers else sum(filter(None, brokers)) or None,
                nodes=[node.settings for node in nodes],
                has_unread_settings=bool(unread),
                prefix=first.prefix if has_variables and not has_file else "",
                is_workload=True,
                has_elr=first.has_elr,
            )
        yield from self._unmounted_settings()

    def _unmounted_settings(self) -> Iterator[DeclaredCluster]:
        """The brokers' files in ConfigMaps whose workload is elsewhere. They can show a risk, but not prove safety."""
        config_maps = (found for namesakes in self._config_maps.values() for found in namesakes)
        for config_map in config_maps:
            for name, file in below(config_map, "data.").items():
                if place_of(config_map) in self.understood or not SETTINGS_FILE.fullmatch(name):
                    continue
                settings = settings_in_text(file)
                if settings.keys() & BROKER_DEFAULTS and "bootstrap.servers" not in settings:
                    yield DeclaredCluster(file.place, file.place, None, [settings], has_unread_settings=True)

    def _read_node(self, resource: Properties) -> Node | None:
        prefix = POD_PREFIXES.get(text_in(resource, "kind"))
        if prefix is None:
            return None
        pod = below(resource, prefix)
        for fields in items_of(pod, "containers"):
            unread: list[NotExamined] = []
            container = self._container(fields, resource, unread)
            is_scripted = IMAGE.fullmatch(container.image) and not TOOL.search(container.command)
            if container.is_node or (is_scripted and text_in(resource, "kind") == "StatefulSet"):
                replicas = number_in(resource["spec.replicas"]) if "spec.replicas" in resource else 1
                node = Node(container, replicas, unread=unread)
                self._read_files(pod, resource, node)
                node.settings |= container.settings()
                node.has_disk = has_durable_logs(resource, pod, fields, node.settings)
                node.unread += unread_commands(pod)
                return node
        return None

    def _container(self, fields: Properties, resource: Properties, unread: list[NotExamined]) -> Container:
        variables: dict[str, Property] = {}
        for source in items_of(fields, "envFrom"):
            data = self._data(text_in(source, "configMapRef.name"), resource)
            if data is None:
                unread.append(NotExamined(next(iter(source.values())).place, FURTHER_SETTINGS))
            for key, setting in (data or {}).items():
                name = text_in(source, "prefix") + key
                variables[name] = Property(name, setting.value, setting.place)
        for item in items_of(fields, "env"):
            name = text_in(item, "name")
            data = self._data(text_in(item, "valueFrom.configMapKeyRef.name"), resource) or {}
            given = item.get("value") or data.get(text_in(item, "valueFrom.configMapKeyRef.key"))
            value, place = (given.value, given.place) if given else (f"$({name})", place_of(item))
            variables[name] = Property(name, value, place)
        return Container(text_in(fields, "image"), command_words(fields), variables, place_of(fields))

    def _read_files(self, pod: Properties, resource: Properties, node: Node) -> None:
        """Add the settings in the files that the pod mounts."""
        mounts = [
            mount
            for kind in ("initContainers", "containers")
            for fields in items_of(pod, kind)
            for mount in items_of(fields, "volumeMounts")
        ]
        for volume in items_of(pod, "volumes"):
            paths = [mount for mount in mounts if text_in(mount, "name") == text_in(volume, "name")]
            if paths and all(NO_SETTINGS_PATH.search(text_in(mount, "mountPath")) for mount in paths):
                continue
            texts = [setting.value for fields in (volume, *paths) for setting in fields.values()]
            names = [setting.value for key, setting in volume.items() if key.endswith("configMap.name")]
            is_temporary = any(key.startswith("emptyDir") for key in volume) or volume.keys() == {"name"}
            sources = [self._data(name, resource) for name in names]
            may_have_settings = any(map(SETTINGS_MOUNT.search, texts)) or (names and "config" in " ".join(texts))
            if may_have_settings and not is_temporary and (not sources or None in sources):
                node.unread.append(NotExamined(place_of(volume), FURTHER_SETTINGS))
            mounted_files = [entry for data in sources for entry in (data or {}).items()]
            for name, file in mounted_files:
                if SETTINGS_FILE.fullmatch(name):
                    node.settings |= settings_in_text(file)
                elif not name.endswith((".yml", ".yaml")) and sets_deciding_setting(file.value):
                    node.unread.append(NotExamined(file.place, "it may change the settings of the broker"))

    def _data(self, name: str, user: Properties) -> Properties | None:
        """The data of the ConfigMap with a name, preferably in the folder of its user. None if that is not certain."""
        candidates = self._config_maps.get(name, [])
        namespace = text_in(user, "metadata.namespace")
        candidates = [found for found in candidates if text_in(found, "metadata.namespace") in (namespace, "")]
        candidates = [found for found in candidates if folder_of(found) == folder_of(user)] or candidates
        if len(candidates) != 1:
            return None
        self.understood.add(place_of(candidates[0]))
        return below(candidates[0], "data.")


def has_durable_logs(resource: Properties, pod: Properties, container: Properties, settings: Properties) -> bool:
    """Whether each log directory of a broker is on a volume that outlives its pod."""
    claims = items_of(resource, "spec.volumeClaimTemplates")
    volumes = [volume for volume in items_of(pod, "volumes") if any(map(DURABLE_VOLUME.match, volume))]
    durable = {text_in(claim, "metadata.name") for claim in claims} | {text_in(volume, "name") for volume in volumes}
    is_durable = {
        text_in(mount, "mountPath"): text_in(mount, "name") in durable for mount in items_of(container, "volumeMounts")
    }
    directories = text_in(settings, "log.dirs") or text_in(settings, "log.dir")
    if not directories.startswith("/"):  # the image or a variable decides
        return bool(durable) and all(is_durable[path] for path in filter(USUAL_DATA_PATH.fullmatch, is_durable))
    for directory in directories.split(","):
        enclosing = filter(PurePosixPath(directory.strip()).is_relative_to, is_durable)
        if not is_durable.get(max(enclosing, key=len, default="")):
            return False
    return True


def command_words(container: Properties) -> Properties:
    return {key: word for key, word in container.items() if key.startswith(("command", "args"))}


def unread_commands(pod: Properties) -> Iterator[NotExamined]:
    """The scripts of a pod that set a deciding setting in another way than by --override or export."""
    for kind in ("initContainers", "containers"):
        for fields in items_of(pod, kind):
            command = " ".join(word.value for word in command_words(fields).values())
            if kind == "containers":
                command = EXPORT.sub("", OVERRIDE.sub("", command))
            if sets_deciding_setting(command) and "kafka-topics" not in command:
                yield NotExamined(place_of(fields), "its command may change the settings of the broker")


def sets_deciding_setting(script: str) -> bool:
    return bool(TOPIC_SETTING.search(script)) or any(name in script for name in BROKER_DEFAULTS)


def place_of(settings: Properties) -> str:
    return next(iter(settings.values())).place


def folder_of(resource: Properties) -> Path:
    return Path(split_place(place_of(resource))[0]).parent
