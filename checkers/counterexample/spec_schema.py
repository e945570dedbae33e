"""The names that stored files use of a spec: today's, and those of each release.

`python tools/record_schemas.py` writes the file of a release to `schemas/`. Such a file never changes.
"""

from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any, Final

import msgspec

from logproof.checkers.host.files.format_versions import Release
from logproof.specs.language import Array, Bag, FieldType, Maybe, Nested, Record, Seq, SetOf, Spec

FOLDER: Final = Path(__file__).parent / "schemas"


class Schema(msgspec.Struct, frozen=True):
    """The bounds, the fields and the parameters of a spec."""

    bounds: tuple[str, ...]
    fields: tuple[str, ...]
    """The path of each number in the state, without indexes, such as "replicas.log_start_offset"."""
    parameters: dict[str, tuple[str, ...]]
    """For each action, also of a bug, and for "initial"."""


def content_of(declared: object) -> object:
    """The type of what a field contains, or None for a plain number."""
    match declared:
        case Nested():
            return declared.record
        case Array() | Seq() | SetOf():
            return declared.element
        case Bag():
            return declared.message
        case Maybe():
            return declared.inner
    return None


def fields_in(record: type[Record], prefix: str = "") -> Iterator[tuple[str, FieldType[Any]]]:
    """All fields of a record and of the records inside it, each with its path."""
    for name, declared in record.fields.items():
        yield prefix + name, declared
        inner, path = innermost(declared, prefix + name)
        if isinstance(inner, type):
            yield from fields_in(inner, f"{path}.")


def innermost(declared: object, path: str) -> tuple[object, str]:
    """The record class or the number that a field contains, with its path. A sequence has it in `items`."""
    while (content := content_of(declared)) is not None:
        path += ".items" if is_counted(declared) else ""
        declared = content
    return declared, path


def is_counted(declared: object) -> bool:
    """Whether a file has the field as a `count` and `items`."""
    has_records = isinstance(declared, Bag | Maybe | SetOf) and isinstance(content_of(declared), type)
    return has_records or isinstance(declared, Seq)


def paths_of_numbers(state: type[Record]) -> Iterator[str]:
    for path, declared in fields_in(state):
        inner, inner_path = innermost(declared, path)
        if inner_path != path:
            yield f"{path}.count"
        if not isinstance(inner, type):
            yield inner_path


def schema_of(spec: Spec) -> Schema:
    of_bugs = (action for bug in spec.variants for action in (*bug.adds, *(new for _, new in bug.replaces)))
    actions = {"initial": spec.initial}
    for action in (*spec.actions, *of_bugs):
        actions.setdefault(action.__name__, action)
    parameters = {name: tuple(getattr(action, "domains", ())) for name, action in actions.items()}
    return Schema(tuple(bound.name for bound in spec.bounds), tuple(paths_of_numbers(spec.state)), parameters)


def file_of(release: Release) -> Path:
    return FOLDER / "{}.{}.json".format(*release)


@cache
def releases() -> tuple[Release, ...]:
    """The releases with a stored file, the newest first."""
    numbers = (file.stem.partition(".") for file in FOLDER.glob("*.json"))
    return tuple(sorted(((int(major), int(minor)) for major, _, minor in numbers), reverse=True))


@cache
def schemas_of(release: Release) -> Mapping[str, Schema]:
    """The schema of each spec that a release had."""
    return msgspec.json.decode(file_of(release).read_bytes(), type=dict[str, Schema])


def as_text(schemas: Mapping[str, Schema]) -> str:
    """JSON with one spec in each line."""
    lines = (f'"{name}": {msgspec.json.encode(schemas[name]).decode()}' for name in sorted(schemas))
    return "{\n" + ",\n".join(lines) + "\n}\n"
