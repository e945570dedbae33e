"""Which evidence there is for each guarantee, and which kinds of evidence are missing."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

from logproof.checkers.evidence.check import Check, CheckOutcome, Evidence
from logproof.specs.guarantees import GUARANTEES, KINDS, Guarantee, Kind
from logproof.specs.language import SpecError


@dataclass(frozen=True, slots=True)
class Coverage:
    """A guarantee with the evidence there is."""

    guarantee: Guarantee
    evidence: tuple[Evidence, ...]
    refuted: tuple[Evidence, ...] = ()
    """What was tried and does not count, since a check has failed or has no verdict."""
    left_out: tuple[Kind, ...] = ()
    """The kinds of evidence that it lacks only since their checks were not run."""

    @property
    def missing(self) -> tuple[Kind, ...]:
        """The kinds of evidence that it needs and lacks, in the order of KINDS."""
        there = {e.kind for e in self.evidence}
        return tuple(kind for kind in KINDS if kind in self.guarantee.needed and kind not in there)


def all_evidence(checks: Sequence[Check]) -> tuple[Evidence, ...]:
    """What the checks support, each piece of evidence once."""
    return tuple(dict.fromkeys(evidence for check in checks for evidence in check.evidence))


def coverage(
    evidence: Iterable[Evidence], refuted: Collection[Evidence] = (), left_out: Collection[Evidence] = ()
) -> tuple[Coverage, ...]:
    """Every guarantee in order, with its evidence or without. Raises SpecError for an id that is no guarantee.

    `refuted` is the part of the evidence that does not count, and `left_out` is further evidence that was not checked.
    """
    found: dict[str, list[Evidence]] = {name: [] for name in GUARANTEES}
    for one in evidence:
        if one.guarantee not in found:
            raise SpecError(f"{one.subject}.{one.property}: {one.guarantee} is no guarantee")
        found[one.guarantee].append(one)
    return tuple(
        Coverage(
            GUARANTEES[name],
            tuple(one for one in ones if one not in refuted),
            tuple(one for one in ones if one in refuted),
            tuple(sorted({one.kind for one in left_out if one.guarantee == name} - {one.kind for one in ones})),
        )
        for name, ones in found.items()
    )


def refuted_evidence(outcomes: Iterable[tuple[Check, CheckOutcome]]) -> frozenset[Evidence]:
    """The evidence that does not count: a check behind it has failed, or only injected bugs were checked."""
    failed, held = set[Evidence](), set[Evidence]()
    for check, outcome in outcomes:
        if outcome.complaint is not None:
            failed.update(check.evidence)
        elif outcome.caught is None:
            held.update(check.evidence)
    return frozenset(failed | {e for check, _ in outcomes for e in check.evidence if e not in held})
