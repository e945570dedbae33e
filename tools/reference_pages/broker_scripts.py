"""The cases that the scripts for brokers try and leave out, from their declarations."""

from __future__ import annotations

from collections.abc import Iterator

from logproof.systems.blackbox.aspects import ASPECTS
from logproof.systems.blackbox.oracle import VISIBLE

from .tables import table


def index_of_cases() -> Iterator[str]:
    yield f"The scripts examine {', '.join(VISIBLE)}."


def describe_cases() -> Iterator[str]:
    rows = []
    for guarantee in VISIBLE:
        tried = [case for case, pattern in ASPECTS[guarantee].items() if pattern]
        untried = [case for case in ASPECTS[guarantee] if case not in tried]
        rows.append((guarantee, "; ".join(tried), "; ".join(untried)))
    yield table(("guarantee", "scripts try", "no script tries"), rows)
