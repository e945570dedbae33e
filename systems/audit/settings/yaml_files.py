"""Reads YAML as Spring Boot and Quarkus do: each document becomes settings with dotted names. No error quotes a line.

Source: Spring's YamlProcessor.buildFlattenedMap.
"""

import re
from collections.abc import Iterator
from typing import Final

import yaml

from logproof.checkers.host.files.properties import Properties, Property
from logproof.checkers.results.verdict import UserError

NODES_MAX: Final = 100_000
"""Aliases can make a small file stand for any number of nodes."""
MAVEN_PLACEHOLDER: Final = re.compile(r"(?<=\s)@([\w.-]+)@")
"""Maven replaces these before Spring reads the file. They are no valid YAML."""
QUOTED_NAME: Final = re.compile(r"(?:(?<=alias)|(?<=anchor)|(?<=handle)) '[^']*'")
"""What PyYAML quotes of a file may be a password that begins with *, & or !."""
TAG: Final = "tag:yaml.org,2002:"
MERGE: Final = f"{TAG}merge"


def parse_yaml(
    text: str, name: str, *, splits_lists: bool = False, repeated_keys: list[str] | None = None
) -> list[Properties]:
    """The settings of each document. With `splits_lists`, each word of a list is a setting. Raises UserError.

    `repeated_keys` gets the place of each key that gives an earlier key of its mapping another value.
    """
    documents: list[Properties] = []
    nodes_left = NODES_MAX
    try:
        for root in yaml.compose_all(MAVEN_PLACEHOLDER.sub(r"$\1", text.replace("\xa0", " ")), yaml.SafeLoader):
            collections: dict[yaml.Node, int] = {}
            nodes_left -= _count_nodes(root, collections)
            if repeated_keys is not None:
                repeated_keys += (f"{name}, line {line}" for node in collections for line in _repeated_keys(node))
            if nodes_left < 0:
                raise UserError(f"{name}: has more than the limit of {NODES_MAX:,} settings")
            documents.append({setting.name: setting for setting in _flatten(root, "", name, splits_lists=splits_lists)})
    except yaml.MarkedYAMLError as error:
        line = f", line {error.problem_mark.line + 1}" if error.problem_mark else ""
        cause = ", ".join(filter(None, (error.context, error.problem)))
        raise UserError(f"{name}{line}: is not valid YAML: {QUOTED_NAME.sub('', cause)}") from None
    except yaml.YAMLError:
        raise UserError(f"{name}: is not valid YAML: it has a control character") from None
    except RecursionError:
        raise UserError(f"{name}: is nested too deeply, or an alias contains itself") from None
    return documents


def _repeated_keys(node: yaml.Node) -> Iterator[int]:
    """The lines at which a mapping repeats a key with another value."""
    if not isinstance(node, yaml.MappingNode):
        return
    values: dict[str, object] = {}
    for key, value in node.value:
        is_plain = isinstance(key, yaml.ScalarNode) and key.tag != MERGE
        if is_plain and values.setdefault(key.value, value.value) != value.value:
            yield key.start_mark.line + 1


def _count_nodes(node: yaml.Node, counts: dict[yaml.Node, int]) -> int:
    """How many nodes a node stands for, without expanding its aliases."""
    if isinstance(node, yaml.ScalarNode):
        return 1
    if node not in counts:
        children = [value for _, value in node.value] if isinstance(node, yaml.MappingNode) else node.value
        counts[node] = 1 + sum(_count_nodes(child, counts) for child in children)
    return counts[node]


def _flatten(node: yaml.Node, dotted_name: str, file: str, *, splits_lists: bool) -> Iterator[Property]:
    """Yield the settings below a node. Lists of words get commas."""
    place = f"{file}, line {node.start_mark.line + 1}"
    if isinstance(node, yaml.ScalarNode):
        if dotted_name:
            yield Property(dotted_name, _text_of(node), place)
    elif isinstance(node, yaml.MappingNode):
        for key, value in _entries(node):
            inner_name = dotted_name if key == "~" else f"{dotted_name}.{key}".lstrip(".")
            yield from _flatten(value, inner_name, file, splits_lists=splits_lists)
    elif not splits_lists and all(isinstance(item, yaml.ScalarNode) for item in node.value):
        yield Property(dotted_name, ",".join(map(_text_of, node.value)), place)
    else:
        for number, item in enumerate(node.value):
            yield from _flatten(item, f"{dotted_name}[{number}]", file, splits_lists=splits_lists)


def _entries(mapping: yaml.MappingNode) -> list[tuple[str, yaml.Node]]:
    """The keys and values of a mapping. A merge (<<) is shallow: it adds only the keys that are not there yet."""
    own = [(key.value, value) for key, value in mapping.value if isinstance(key, yaml.ScalarNode) and key.tag != MERGE]
    merged: dict[str, yaml.Node] = {}
    for key, value in mapping.value:
        if key.tag != MERGE:
            continue
        sources = value.value if isinstance(value, yaml.SequenceNode) else [value]
        for source in sources:
            if isinstance(source, yaml.MappingNode):
                merged = dict(_entries(source)) | merged
    own_keys = {key for key, _ in own}
    return [*((key, value) for key, value in merged.items() if key not in own_keys), *own]


def _text_of(node: yaml.ScalarNode) -> str:
    if node.tag == f"{TAG}bool":
        return str(node.value.lower() in ("true", "yes", "on")).lower()
    return "" if node.tag == f"{TAG}null" else str(node.value).strip()
