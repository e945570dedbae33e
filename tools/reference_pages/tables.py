"""Tables in Markdown."""

from __future__ import annotations

from collections.abc import Iterable, Sequence


def row(cells: Iterable[str]) -> str:
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"


def table(head: Sequence[str], rows: Iterable[Iterable[str]]) -> str:
    return "\n".join([row(head), "|---" * len(head) + "|", *map(row, rows)])


def code_list(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def anchored(name: str) -> str:
    """A name in an index, with the anchor that its heading has in the site. So a link works in both."""
    return f'<a id="{name.lower()}"></a>`{name}`'
