"""Reads what `terraform show -json` prints of a plan or of a state.

Source: the JSON output format in the manual of Terraform.
"""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from shlex import quote
from typing import Any, Final

from logproof.checkers.host.files.properties import Property, parse_properties
from logproof.checkers.results.verdict import UserError
from logproof.systems.audit.repository import msk
from logproof.systems.audit.repository.declarations import Declaration, DeclaredTopic, UnreadDeployment
from logproof.systems.audit.repository.leftovers import Leftovers
from logproof.systems.audit.repository.mentions import BROKER_CHART, KAFKA_MENTION
from logproof.systems.audit.repository.paths import TERRAFORM_JSON
from logproof.systems.audit.repository.terraform_resources import MANAGED, RESOURCES, is_unread_resource
from logproof.systems.audit.settings.cluster import MIN_ISR, REPLICAS, UNCLEAN

UNKNOWN: Final = "(known after apply)"
PLAN_NAME: Final = re.compile(r"(?i)(?:.*[._-])?(?:tf)?plan(?:[._-].*)?\.json")


def damage_of_plan(path: Path, text: str) -> str | None:
    """What is wrong with a file that has the name or the keys of a plan, but is no JSON.

    `terraform show -json PLAN > plan.json` leaves such a file if it fails. What is missing may be about Kafka.
    """
    if not (PLAN_NAME.fullmatch(path.name) or TERRAFORM_JSON.match(text)):
        return None
    try:
        json.loads(text)
    except ValueError, RecursionError:
        damage = "it is not the whole output of terraform show -json" if text.strip() else "it is empty"
        return f"{damage}; write the plan again, or if it is none, use --exclude {quote(str(path))}"
    return None


def read_terraform_json(text: str, name: str, leftovers: Leftovers) -> list[Declaration]:
    """The topics and clusters of all modules. All else goes to `leftovers`. Raises UserError."""

    def as_object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        members = dict(pairs)
        if len(members) < len(pairs):
            leftovers.gaps[name] = "an object repeats a key, which hides its first value"
        return members

    try:
        content = json.loads(text, object_pairs_hook=as_object)
        root = (content.get("planned_values") or content.get("values") or {}).get("root_module", {})
        unknown = {
            change["address"]: change["change"].get("after_unknown") for change in content.get("resource_changes", ())
        }
        if gap := gap_in(content, root):
            leftovers.gaps[name] = gap
        return list(declarations_in(root, unknown, name, leftovers))
    except (ValueError, KeyError, TypeError, AttributeError, RecursionError) as error:
        raise UserError(f"{name}: is not the whole output of terraform show -json: {type(error).__name__}") from None


def gap_in(content: dict[str, Any], root: dict[str, Any]) -> str | None:
    """Why a plan or a state may lack resources."""
    if content.get("errored"):
        return "the plan has failed; fix its error, and plan again"
    if content.get("complete") is False or content.get("deferred_changes"):
        return "the plan says that it is not complete; plan again without -target"
    planned = {re.sub(r"\[.*?\]", "", resource["address"]) for resource in resources_in(root)}
    if not planned:
        return "it has no resources; give terraform show the file of a plan"
    if content.get("complete"):  # only Terraform 1.8 and later say so
        return None
    configured = required_addresses(content.get("configuration", {}).get("root_module", {}))
    missing = next((address for address in configured if address not in planned), None)
    return missing and f"the plan lacks {missing} of its configuration; plan again without -target"


def resources_in(module: dict[str, Any]) -> Iterator[dict[str, Any]]:
    yield from module.get("resources", ())
    for child in module.get("child_modules", ()):
        yield from resources_in(child)


def required_addresses(module: dict[str, Any], prefix: str = "") -> Iterator[str]:
    """The resources of a configuration that have exactly one instance. With count or for_each, there may be none."""
    repetitions = {"count_expression", "for_each_expression"}
    for resource in module.get("resources", ()):
        if resource.get("mode") == "managed" and repetitions.isdisjoint(resource):
            yield prefix + resource["address"]
    for name, call in module.get("module_calls", {}).items():
        if repetitions.isdisjoint(call):
            yield from required_addresses(call.get("module", {}), f"{prefix}module.{name}.")


def flatten(value: object, name: str, place: str) -> Iterator[tuple[str, Property]]:
    """The settings in a value, with the dotted names that they would have in YAML."""
    if value and isinstance(value, dict):
        for key, item in value.items():
            yield from flatten(item, f"{name}.{key}", place)
    elif value and isinstance(value, list):
        for number, item in enumerate(value):
            yield from flatten(item, f"{name}[{number}]", place)
    else:
        yield name, Property(name, text_of(value), place)


def declarations_in(
    module: dict[str, Any], unknown: dict[str, Any], file: str, leftovers: Leftovers
) -> Iterator[Declaration]:
    clusters = []
    configurations = []
    for resource in module.get("resources", ()):
        if resource.get("mode") == "data":
            continue
        kind = resource["type"]
        place = f"{file}, {resource['address']}"
        values = resource.get("values") or {}
        unknown_values = unknown.get(resource["address"]) or {}
        if kind in RESOURCES:
            yield topic_of(resource, unknown_values, place)
        elif kind == msk.CLUSTER:
            clusters.append(cluster_of(values, unknown_values, place))
        elif kind == msk.CONFIGURATION:
            configurations.append(configuration_of(values, place))
        elif is_unread_resource(kind) or (kind == "helm_release" and BROKER_CHART.fullmatch(values.get("chart", ""))):
            yield UnreadDeployment(
                place, "it declares brokers or topics in a form that is not read; check it, and leave it out"
            )
        elif kind not in MANAGED and KAFKA_MENTION.search(json.dumps(values)):
            leftovers.documents.append((Path(file), dict(flatten(values, kind, place))))
    yield from msk.msk_clusters(clusters, configurations)
    for child in module.get("child_modules", ()):
        yield from declarations_in(child, unknown, file, leftovers)


def first_block(value: Any) -> Any:
    """Terraform prints a nested block as a list."""
    if isinstance(value, list) and value:
        return value[0]
    return value or {}


def text_of(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def topic_of(resource: dict[str, Any], unknown_values: dict[str, Any], place: str) -> DeclaredTopic:
    kind = resource["type"]
    values = resource.get("values") or {}
    config = {
        key: text_of(value) for key, value in first_block(values.get("config")).items() if value not in (None, "")
    }
    unknown_config = first_block(unknown_values.get("config"))
    if unknown_config is True:
        unknown_config = dict.fromkeys((MIN_ISR, UNCLEAN), True)
    config |= {key: UNKNOWN for key, is_unknown in unknown_config.items() if is_unknown is True}
    texts = RESOURCES[kind] | {key.replace("_", "."): value for key, value in config.items()}
    for key in ("replication_factor", "replication"):
        if unknown_values.get(key) or values.get(key) is not None:
            texts[REPLICAS] = text_of(values.get(key, UNKNOWN))
    settings = {name: Property(name, value, place) for name, value in texts.items()}
    name = values.get("name") or values.get("topic_name") or resource["name"]
    return DeclaredTopic(name, place, settings, cluster=None if kind == "kafka_topic" else kind)


def configuration_of(values: dict[str, Any], place: str) -> msk.Configuration:
    text = values.get("server_properties")
    parsed = None if text is None else parse_properties(text, place)
    settings = parsed and {name: Property(name, setting.value, place) for name, setting in parsed.items()}
    return msk.Configuration(values.get("arn") or place, place, settings)


def cluster_of(values: dict[str, Any], unknown_values: dict[str, Any], place: str) -> msk.Cluster:
    nodes = first_block(values.get("broker_node_group_info"))
    subnets = nodes.get("client_subnets") or first_block(unknown_values.get("broker_node_group_info")).get(
        "client_subnets"
    )
    configurations = values.get("configuration_info") or unknown_values.get("configuration_info")
    return msk.Cluster(
        name=values.get("cluster_name") or place,
        place=place,
        brokers=values.get("number_of_broker_nodes"),
        zones=len(subnets) if isinstance(subnets, list) else None,
        configuration=first_block(values.get("configuration_info")).get("arn") if configurations else "",
        storage_mode=values.get("storage_mode") or "",
        instance_type=nodes.get("instance_type", ""),
    )
