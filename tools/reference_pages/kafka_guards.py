"""The guards of the reference that Apache Kafka lacks, from the declarations of the injectable bugs."""

from __future__ import annotations

from collections.abc import Iterator

from logproof.checkers.simulator.bugs import FACTS
from logproof.model.declarations.bugs import Facts

from .tables import table


def row_of(name: str, facts: Facts) -> tuple[str, ...]:
    finding = facts.get("finding")
    known = facts["kafka_lacks"] if finding is None else f"[{finding}](../findings/{finding}.md)"
    guard = f"`{facts['kafka_guard']}`" if "kafka_guard" in facts else "none"
    return f"`{name}`", guard, known


def index_of_lacking_guards() -> Iterator[str]:
    lacking = {name: facts for name, facts in FACTS.items() if "finding" in facts or "kafka_lacks" in facts}
    in_part = sum("kafka_guard" in facts for facts in lacking.values())
    yield (
        f"Of the {len(FACTS)} guards, Kafka has {len(FACTS) - len(lacking)}. It has {in_part} in part, and lacks "
        f"{len(lacking) - in_part}:"
    )
    rows = (row_of(name, facts) for name, facts in lacking.items())
    yield table(("bug", "Kafka's guard", "the finding, or what is known"), rows)
