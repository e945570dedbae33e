"""Notices if a property of a main spec has been weakened. A proof of the weaker property would still succeed."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from pathlib import Path
from typing import Final, Literal

from logproof.checkers.prove.every_size.stored_claims import Claims, read_claims
from logproof.specs.catalogue import find_spec
from logproof.specs.language import Spec

ClaimKind = Literal["properties", "plain_properties", "steps"]
"""The plain properties have each switch of the spec off, since a switch that is on may excuse a violation."""
CLAIMS: Final = Path(__file__).with_name("proofs") / "claims"
INCLUDED: Final[Mapping[str, tuple[str, ...]]] = {
    "partition_log": (),
    "whole_replication": (),
    "group_offsets": (),
    "classic_group_offsets": ("logproof.specs.offsets.",),
    "consumer_group_offsets": ("logproof.specs.offsets.",),
    "end_to_end": ("logproof.specs.offsets.", "logproof.specs.log."),
    "exactly_once_processing": ("logproof.specs.offsets.", "logproof.specs.log."),
}
"""The specs that have stored claims, each with the modules of the properties that another main spec stores."""


def claims_file(spec: Spec, kind: ClaimKind) -> Path:
    return CLAIMS / f"{spec.name}.{kind}.json.zst"


def own_properties(spec: Spec) -> list[Callable[..., bool]]:
    promises: tuple[Callable[..., bool], ...] = *spec.invariants, *spec.step_properties
    return [one for one in promises if not one.__module__.startswith(INCLUDED[spec.name])]


def claims_of(spec: Spec, kind: ClaimKind, bounds: Mapping[str, int], fields: Collection[str] | None = None) -> Claims:
    """What a spec claims today. With `fields`, its steps say nothing about the other fields."""
    claims = Claims(spec, bounds)
    if kind == "steps":
        claims.add_steps(set(claims.fields if fields is None else fields))
    else:
        claims.add_properties(own_properties(spec))
    return claims


def lost_claims(spec: Spec, kind: ClaimKind = "properties") -> Iterator[str]:
    """Each stored claim that no longer follows, and each claim that is not stored."""
    stored = read_claims(claims_file(spec, kind))
    claims = claims_of(spec, kind, stored.bounds, stored.fields)
    for name in claims.formulas:
        if name not in stored.formulas:
            yield f"{name} is not stored; run `python tools/regenerate.py claims`"
    for loss in claims.losses_from(stored):
        yield f"{loss}; if that is intended, run `python tools/regenerate.py claims --allow-weaker`"


def weakened_properties(spec_name: str) -> list[str]:
    """The lost properties of a main spec. Any other spec has none."""
    if spec_name not in INCLUDED:
        return []
    spec = find_spec(spec_name)
    return list(lost_claims(spec, "properties")) or list(lost_claims(spec, "plain_properties"))
