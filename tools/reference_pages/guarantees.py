"""The page of the guarantees, from their catalogue."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from logproof.checkers.reference.assumed import clauses_assuming
from logproof.specs.catalogue.assumptions import ASSUMPTIONS
from logproof.specs.catalogue.guarantees import AREAS, CORE_GUARANTEES, GUARANTEES, KINDS

from .tables import table


def rows_of_area(area: str, with_clauses: Collection[str]) -> Iterator[tuple[str, str, str]]:
    for guarantee in GUARANTEES.values():
        if guarantee.area != area:
            continue
        needs = "".join(kind for kind in KINDS if kind in guarantee.needed)
        yield f"**{guarantee.id}**", f"**{guarantee.title}**", needs
        if guarantee.id in with_clauses:
            yield from ((f"`{clause.id}`", clause.sentence, "") for clause in guarantee.clauses)


def describe_areas(with_clauses: Collection[str]) -> Iterator[str]:
    yield table(("kind", "evidence"), KINDS.items())
    for area, title in AREAS.items():
        yield f"## {area}: {title}"
        yield table(("id", "guarantee and clauses", "needs"), rows_of_area(area, with_clauses))


def describe_guarantees() -> Iterator[str]:
    yield from describe_areas(with_clauses=GUARANTEES)
    yield "## Assumptions"
    rows = [
        (f"`{name}`", assumption.sentence, ", ".join(clauses_assuming(name)), f"{assumption.share_max:.0%}")
        for name, assumption in ASSUMPTIONS.items()
    ]
    yield table(("name", "assumption", "clauses", "largest share of excused runs"), rows)


def index_of_guarantees() -> Iterator[str]:
    yield from describe_areas(with_clauses=CORE_GUARANTEES)
    yield "## Assumptions"
    rows = [(f"`{name}`", assumption.sentence) for name, assumption in ASSUMPTIONS.items()]
    yield table(("name", "assumption"), rows)
