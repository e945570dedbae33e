"""Finds the files that change what other files declare: overrides of Compose, further Helm values, and patches.

Only the command that deploys says which of them apply, and in which order. So they are not merged: one that may change
a deciding setting makes the verdict unknown.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from logproof.checkers.host.files.properties import Properties, Property, below, read_text, split_place
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.verdict import UserError
from logproof.systems.audit.repository.compose import BROKER_CONFIG_PATH
from logproof.systems.audit.repository.declarations import (
    DEFAULT_REPLICAS,
    Declaration,
    DeclaredCluster,
    UnreadOverlay,
    items_of,
    text_in,
)
from logproof.systems.audit.repository.mentions import REPLICATION_SETTING
from logproof.systems.audit.repository.rendering import compose_advice, helm_advice, kustomize_advice
from logproof.systems.audit.settings.cluster import MIN_ISR
from logproof.systems.audit.settings.yaml_files import parse_yaml

PATCH_LISTS: Final = (
    "patches",
    "patchesStrategicMerge",
    "patchesJson6902",
    "replacements",
    "transformers",
    "configMapGenerator",
    "spec.patches",
)
OVERLAY_KEY: Final = re.compile(
    r"(?i)\b(services|kraft|listeners|patches\w*|replacements|transformers|replicas|configMapGenerator|provisioning|persistence|replicaCount|extraEnvVars"
    r"|(extra|secret|existing|override)\w*Config\w*|config)[\"']?:"
)
"""A file without one of these keys is no overlay, and need not be parsed."""
SERVICE_KEYS: Final = re.compile(r"image|env_file|extends|command|entrypoint|scale|deploy\.replicas")
VARIABLES: Final = re.compile(r"REPLICATION_FACTOR|MIN_INSYNC|MIN_ISR|UNCLEAN|AUTO_CREATE|PROCESS_ROLES")
CHART_KEYS: Final = re.compile(
    r"(controller\.|broker\.)?(config|extraConfig(Yaml)?|secretConfig|overrideConfiguration|existing\w*Config\w*"
    r"|extraEnvVars\w*|replicaCount|controllerOnly|persistence\.enabled)(\[.*)?"
)
RESOURCE_FIELDS: Final = re.compile(r"\b(replicas|config|ephemeral)\b|/spec(/kafka)?(?![\w/])|\$patch")
WORKLOAD_FIELDS: Final = re.compile(r"\b(replicas|env|envFrom|command|args|volumes|volumeClaimTemplates|image)\b")
KINDS: Final = re.compile(r"Kafka(Topic|NodePool)?|.*[*|].*")
"""A target's kind may be a regular expression."""


def with_overlays(
    declarations: Sequence[Declaration], files: Sequence[Path], development_files: Collection[Path]
) -> list[Declaration]:
    """The declarations, and a doubt for each of these YAML files that may change them."""
    clusters = [cluster for cluster in declarations if isinstance(cluster, DeclaredCluster)]
    overlays = dict(overlay for path in files for overlay in _overlays_in(path, clusters, development_files))
    result: list[Declaration] = [*overlays.values()]
    for declaration in declarations:
        if isinstance(declaration, DeclaredCluster) and _file_of(declaration) in overlays:
            # What an overlay leaves out has the value of its base, and not Kafka's default.
            result.append(replace(declaration, brokers=None, has_unread_settings=True))
        else:
            result.append(declaration)
    return result


def _file_of(cluster: DeclaredCluster) -> Path:
    return Path(split_place(cluster.place)[0]).resolve()


def _doubt(setting: Property, base: str, advice: str) -> NotExamined:
    return UnreadOverlay(setting.place, f"it may change {base}, and overlays are not merged; {advice}")


def _overlays_in(
    path: Path, clusters: Sequence[DeclaredCluster], development_files: Collection[Path]
) -> Iterator[tuple[Path, NotExamined]]:
    try:
        text = read_text(path)
        documents = parse_yaml(text, str(path), splits_lists=True) if OVERLAY_KEY.search(text) else []
    except UserError:
        return  # the search names such a file if it concerns Kafka
    own_cluster = next((cluster for cluster in clusters if cluster.name == str(path)), None)
    bases = [cluster for cluster in clusters if cluster is not own_cluster]
    for document in documents:
        yield from _patches(document, path, has_workloads=any(cluster.is_workload for cluster in clusters))
        for base in bases:
            is_for_development = base.is_for_development and (".override." in path.name or path in development_files)
            if not is_for_development and (changes := _changed_services(document, path, base, text)):
                yield path.resolve(), _doubt(changes[0], base.name, compose_advice(Path(base.name), path))
            if changes := _changed_values(document, path, base, own_cluster):
                yield path.resolve(), _doubt(changes[0], base.name, helm_advice(Path(base.name), path))


def _changed_services(document: Properties, path: Path, base: DeclaredCluster, text: str) -> list[Property]:
    """What a Compose file changes in the brokers of another. A file with all their images stands for itself."""
    services = [below(document, f"services.{name}.") for name in base.services]
    if not any(services):
        return []
    is_variant = str(path).startswith(str(Path(base.name).with_suffix("")))
    is_overlay = is_variant and (".override." in path.name or not all(services))
    replaces_settings = re.search(r"(environment|env_file|command): *!(reset|override)", text)
    changes = []
    for service in services:
        if is_overlay or not any(key.startswith(("image", "build")) for key in service):
            for key, setting in service.items():
                is_deciding = SERVICE_KEYS.match(key) or VARIABLES.search(key + setting.value)
                if is_deciding or replaces_settings or BROKER_CONFIG_PATH.search(setting.value):
                    changes.append(setting)
    return changes


def _changed_values(
    document: Properties, path: Path, base: DeclaredCluster, own_cluster: DeclaredCluster | None
) -> list[Property]:
    """What a file changes in the values of a chart. Helm replaces a text or a list as a whole.

    `own_cluster` is the cluster that the file itself declares, if any.
    """
    if base.values_prefix is None or (path.name == "values.yaml" and path.with_name("Chart.yaml").exists()):
        return []
    values = below(document, base.values_prefix)
    base_file = Path(base.name)
    is_near = path.is_relative_to(base_file.parent)
    if own_cluster is not None:
        is_complete = all({DEFAULT_REPLICAS, MIN_ISR} <= node.keys() for node in own_cluster.nodes)
        extends_base = is_near and base_file.stem == "values"
        return list(values.values()) if extends_base and not is_complete else []
    is_related = is_near or "kafka" in base.values_prefix + path.parent.name + path.name
    changes = [setting for key, setting in values.items() if CHART_KEYS.fullmatch(key)]
    return changes if is_related or any("extraConfig" in setting.name for setting in changes) else []


def _patches(document: Properties, path: Path, *, has_workloads: bool) -> Iterator[tuple[Path, NotExamined]]:
    """The patches of Kustomize or Flux that may reach a cluster or a topic, as pairs of a file and a doubt."""
    if path.stem.lower() != "kustomization" and "kustomize" not in text_in(document, "apiVersion"):
        return
    resizings = items_of(document, "replicas") if has_workloads else ()
    for resized in resizings:
        yield path.resolve(), _doubt(next(iter(resized.values())), "a cluster", kustomize_advice(path.parent))
    patches = (item for name in PATCH_LISTS for item in items_of(document, name))
    for patch in patches:
        text = "\n".join(f"{key}: {setting.value}" for key, setting in patch.items())
        name = text_in(patch, "path") or text_in(patch, "")
        file = path.parent / name if re.fullmatch(r"[\w./-]{1,200}", name) else path
        if file != path:
            try:
                text += "\n" + read_text(file)
            except UserError:
                yield file, NotExamined(str(file), f"this patch of {path} can't be read")
        kinds = re.findall(r"(?<!source\.)\bkind[\"']?: *[\"']?([^\s\"',}]+)", text)
        is_generator = any(key.startswith(("literals", "files", "envs")) for key in patch)
        may_reach = (not kinds and not is_generator) or any(map(KINDS.fullmatch, kinds))
        looks_like_cluster = file != path and "Kafka" in kinds and "apiVersion" in text
        reaches_workload = "StatefulSet" in kinds and WORKLOAD_FIELDS.search(text) and has_workloads
        sets_variable = VARIABLES.search(text) or REPLICATION_SETTING.search(text)
        if looks_like_cluster or reaches_workload or sets_variable or (may_reach and RESOURCE_FIELDS.search(text)):
            yield (
                file.resolve(),
                _doubt(next(iter(patch.values())), "a cluster or a topic", kustomize_advice(path.parent)),
            )
