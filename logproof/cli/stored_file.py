"""Shows all that a stored file has, when today's spec or cluster can't repeat it."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import Any

from logproof.checkers.host.files.json_input import Node
from logproof.checkers.results.printable import printable
from logproof.cli.report import Report


def stored_file_report(node: Node, reason: str) -> Report:
    """The report without a verdict. Its text is the content of the file, and the caller prints the reason below it."""
    return Report(
        verdict="unknown",
        lines=lambda: map(printable, (f"{node.file} has:", *field_lines(node.mapping(), "  "), "")),
        json=lambda: {"verdict": "unknown", "reason": reason, "stored": node.value},
    )


def field_lines(fields: Mapping[str, Node], indent: str) -> Iterator[str]:
    """A line for each field. Each step or event has a line with its index, by which messages name it."""
    for name, node in fields.items():
        if is_sequence(node.value):
            yield from (f"{indent}{name}[{index}]: {as_text(item.value)}" for index, item in enumerate(node.items()))
        elif isinstance(node.value, dict) and any(map(is_sequence, node.value.values())):
            yield f"{indent}{name}:"
            yield from field_lines(node.mapping(), f"{indent}  ")
        else:
            yield f"{indent}{name}: {as_text(node.value)}"


def is_sequence(value: Any) -> bool:
    return isinstance(value, list) and any(isinstance(item, dict | list) for item in value)


def as_text(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False)
