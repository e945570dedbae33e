"""Notices if the theorem about a spec has been weakened. A proof of the weaker theorem would still succeed.

To compare the formulas takes seconds. So a digest says for which code they were stored, and that code is not compared.
`stated_claims` has the proofs that are about code.
"""

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Literal, get_args

import msgspec

from logproof.checkers.compiler.specs.cache_key import cache_key_of, portable_digest
from logproof.checkers.host.cache_key import digest_of
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.every_size.stored_claims import Claims, read_claims
from logproof.checkers.prove.every_size.stored_premises import Premises, premises_of
from logproof.checkers.prove.stated_claims import CLAIMS, with_advice
from logproof.specs.catalogue.guarantees import ID_PATTERN
from logproof.specs.language import Spec
from logproof.specs.language.instance import FIXED, Instance, variants

ClaimKind = Literal["properties", "plain_properties", "steps"]
"""The plain properties have each switch of the spec off, since a switch that is on may excuse a violation."""
KINDS: Final[tuple[ClaimKind, ...]] = get_args(ClaimKind)
Function = Callable[..., bool]


@dataclass(frozen=True, slots=True)
class Claimed:
    """What a proof claims. The rest of its inductive invariant only serves the proof, and may change freely."""

    proof: str
    theorem: Theorem

    @property
    def spec(self) -> Spec:
        return self.theorem.instance.spec

    @property
    def invariants(self) -> list[Function]:
        generalised = (general.claimed for general in self.theorem.generalised)
        return self._own((*self.spec.invariants, *generalised), self.theorem.state_predicates)

    @property
    def step_properties(self) -> list[Function]:
        return self._own((*self.spec.step_properties, *self.theorem.step_properties), self.theorem.step_lemmas)

    @property
    def actions(self) -> list[Function]:
        """Those that the proof of the theorem's part has not stored."""
        part = self.theorem.part
        return [action for action in self.spec.actions if part is None or action not in part.actions]

    @property
    def premises(self) -> Premises:
        properties = (one for one in (*self.invariants, *self.step_properties) if self._is_proved(one))
        fixed = {name: self.theorem.instance.bounds[name] for name in self.theorem.fixed}
        return premises_of(self.spec, (one.__name__ for one in (*properties, *self.spec.actions)), fixed)

    def _own(self, declared: Collection[Function], of_proof: Collection[Function]) -> list[Function]:
        """The declared properties, and the predicates that name a clause. A part's proof stores its own."""
        named = (one for one in of_proof if re.match(ID_PATTERN, one.__doc__ or ""))
        has_part = self.theorem.part is not None
        return [one for one in dict.fromkeys((*declared, *named)) if not has_part or self._is_proved(one)]

    def _is_proved(self, promise: Function) -> bool:
        theorem = self.theorem
        is_generalised = any(promise is general.claimed for general in theorem.generalised)
        return is_generalised or promise in (*theorem.state_predicates, *theorem.step_predicates)


class Stored(msgspec.Struct, frozen=True):
    """What is stored for a proof beside its formulas."""

    digest: str
    """Of the formulas, together with the code that they stand for."""
    premises: Premises


def premises_file(claimed: Claimed) -> Path:
    return CLAIMS / f"{claimed.proof}.premises.json"


def read_premises(claimed: Claimed) -> Stored:
    return msgspec.json.decode(premises_file(claimed).read_bytes(), type=Stored)


def digest_of_claims(claimed: Claimed) -> str:
    """Comments and docstrings don't change it. Any other edit of what the spec's functions read does."""
    spec = claimed.spec
    parts = [f"{bound.name} {bound.default}" for bound in spec.bounds]
    for kind in KINDS:
        file = claims_file(claimed, kind)
        stored = read_claims(file).bounds
        bounds = {bound.name: stored.get(bound.name, bound.default) for bound in spec.bounds}
        instance = Instance(spec, bounds, variants(spec)[FIXED])
        if kind == "steps":
            parts.append(cache_key_of(instance).digest)
        else:
            goals = [(eventually.goal, eventually.trigger) for eventually in spec.liveness]
            parts.append(portable_digest(instance, (claimed.invariants, claimed.step_properties, goals)))
        parts.append(file.read_bytes().hex())
    return digest_of(parts)


def claims_file(claimed: Claimed, kind: ClaimKind) -> Path:
    return CLAIMS / f"{claimed.proof}.{kind}.json.zst"


def claims_of(
    claimed: Claimed, kind: ClaimKind, bounds: Mapping[str, int], fields: Collection[str] | None = None
) -> Claims:
    """What a proof claims today. With `fields`, its steps say nothing about the other fields."""
    claims = Claims(claimed.spec, bounds)
    if kind == "steps":
        claims.add_steps(claimed.actions, set(claims.fields if fields is None else fields))
    else:
        claims.add_properties(claimed.invariants, claimed.step_properties)
    return claims


def lost_claims(claimed: Claimed, kind: ClaimKind = "properties") -> Iterator[str]:
    """Each stored claim that no longer follows. A new claim is no loss; `regenerate.py --check` asks to store it."""
    stored = read_claims(claims_file(claimed, kind))
    claims = claims_of(claimed, kind, stored.bounds, stored.fields)
    yield from map(with_advice, claims.losses_from(stored))


def weakened_claims(claimed: Claimed, *, deep: bool = False) -> list[str]:
    """What a proof no longer claims. A deep run does not trust the digest."""
    if not premises_file(claimed).exists():
        return [f"the claims of {claimed.proof} are not stored; run `python tools/regenerate.py claims`"]
    stored = read_premises(claimed)
    if losses := list(claimed.premises.losses_from(stored.premises)):
        return list(map(with_advice, losses))
    if not deep and stored.digest == digest_of_claims(claimed):
        return []
    return next(filter(None, (list(lost_claims(claimed, kind)) for kind in KINDS)), [])
