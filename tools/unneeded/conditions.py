"""The conditions of a main spec's properties that could be deleted although the claims are stored."""

from collections.abc import Iterator
from typing import Final

from logproof.checkers.explore.property_parts.parts import Part, parts_of
from logproof.checkers.prove.claim_text import Stated
from logproof.checkers.prove.weakening import Claimed, ClaimKind, Function, formulas_of, stored_bounds

KINDS: Final[tuple[ClaimKind, ...]] = "properties", "plain_properties"


def unnoticed_conditions(claimed: Claimed) -> Iterator[tuple[str, str]]:
    """The name of a property, and a condition without which it is no weaker at the bounds at which it is compared."""
    for name, promise in (*claimed.stated.invariants.items(), *claimed.stated.step_properties.items()):
        parts = list(parts_of(promise))
        for kind in KINDS:
            parts = list(unnoticed_among(parts, claimed, promise, kind))
        yield from ((name, part.text) for part in parts)


def unnoticed_among(parts: list[Part], claimed: Claimed, promise: Function, kind: ClaimKind) -> Iterator[Part]:
    alone = {promise.__name__: promise}
    tables = ({}, alone) if promise in claimed.step_properties else (alone, {})
    stated = Stated(claimed.spec.state, claimed.spec.initial, {}, *tables)
    whole, claims = (formulas_of(claimed.spec, stated, kind, stored_bounds(claimed, kind)) for _ in range(2))
    for part in parts:
        own_copy = claims.symbolic.rebind(part.function)
        code = own_copy.__code__
        own_copy.__code__ = part.code_without
        claims.add_properties()
        own_copy.__code__ = code
        if not any("claims less" in loss for loss in claims.losses_from(whole)):
            yield part
