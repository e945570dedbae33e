"""Notices if the theorem about a spec has been weakened. A proof of the weaker theorem would still succeed.

To compare formulas takes seconds, so only the functions whose text is not the stored one are compared.
`stated_claims` has the proofs that are about code.
"""

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Final, Literal, get_args

import msgspec

from logproof.checkers.prove.claim_text import Stated, read_text, same_entries, write_text
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.every_size.stored_claims import Claims
from logproof.checkers.prove.every_size.stored_premises import Premises, premises_of
from logproof.checkers.prove.stated_claims import CLAIMS, with_advice
from logproof.specs.catalogue.guarantees import ID_PATTERN
from logproof.specs.language import Record, Spec, SpecError
from logproof.specs.language.constants import Bound

ClaimKind = Literal["properties", "plain_properties", "steps"]
"""The plain properties have each switch of the spec off, since a switch that is on may excuse a violation."""
KINDS: Final[tuple[ClaimKind, ...]] = get_args(ClaimKind)
Function = Callable[..., bool]


@dataclass(frozen=True)
class Claimed:
    """What a proof claims. The rest of its inductive invariant only serves the proof, and may change freely."""

    proof: str
    theorem: Theorem
    bases: tuple[Claimed, ...] = ()
    """The claims whose functions and records this one only names. Each loss of one of them is a loss here, too."""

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

    @cached_property
    def of_parts(self) -> dict[str, object]:
        """What the bases have stored, as this spec has it, by the labels of `claim_text`."""
        labelled: dict[str, object] = {}
        for base in self.bases:
            stored = base.stored_values()
            labelled |= base.of_parts | {f"{base.proof}.{name}": value for name, value in stored.items()}
            for part in self.spec.parts:
                if part.name == base.spec.name:
                    for name, value in stored.items():
                        included = part.substitute(value) if isinstance(value, type) else part[value]
                        labelled[f"{part.under or 'included'}.{name}"] = included
        return labelled

    def stored_values(self) -> dict[str, Callable[..., object]]:
        """The functions and the record classes for which this claim answers, by their names."""
        spec = self.spec
        values: dict[str, Callable[..., object]] = {"initial": spec.initial, "State": spec.state}
        inherited = (base for base in spec.state.__mro__[1:] if issubclass(base, Record) and base is not Record)
        for number, base in enumerate(inherited, 2):
            values[f"State_{number}"] = base
        named: list[Callable[..., object]] = [*spec.actions, *spec.invariants, *spec.step_properties]
        named += [*self.invariants, *self.step_properties]
        named += [one for live in spec.liveness for one in (live.goal, live.trigger) if one is not None]
        named += spec.records
        for value in named:
            values.setdefault(value.__name__, value)
        return values

    @cached_property
    def stated(self) -> Stated:
        """The claim without the actions and properties that it takes from a base as they are."""
        of_parts = set(map(id, self.of_parts.values()))

        def own(functions: list[Function]) -> dict[str, Function]:
            return {one.__name__: one for one in functions if id(one) not in of_parts}

        return Stated(
            self.spec.state,
            self.spec.initial,
            actions=own(self.actions),
            invariants=own(self.invariants),
            step_properties=own(self.step_properties),
            goals={eventually.name: eventually.goal for eventually in self.spec.liveness},
            triggers={eventually.name: eventually.trigger for eventually in self.spec.liveness},
        )

    @cached_property
    def text(self) -> str:
        return write_text(self.stated, self.of_parts)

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
    """What is stored for a proof beside its text."""

    bounds: dict[ClaimKind, dict[str, int]]
    """At which each kind of claims is compared."""
    premises: Premises


def text_file(claimed: Claimed) -> Path:
    return CLAIMS / f"{claimed.proof}.claim"


def premises_file(claimed: Claimed) -> Path:
    return CLAIMS / f"{claimed.proof}.json"


def is_stored(claimed: Claimed) -> bool:
    return text_file(claimed).exists() and premises_file(claimed).exists()


def read_premises(claimed: Claimed) -> Stored:
    return msgspec.json.decode(premises_file(claimed).read_bytes(), type=Stored)


def read_stated(claimed: Claimed) -> Stated:
    """The stored claim. If the spec now has its own version of what it took from a base, it has the base's version."""
    stored = read_premises(claimed)
    values = {name: value for bounds in stored.bounds.values() for name, value in bounds.items()}
    former = {name: Bound(name, value, 0, 2**31, "a bound that is gone") for name, value in values.items()}
    todays = {bound.name: bound for bound in replace(claimed.spec, defaults={}).bounds}
    stated = read_text(text_file(claimed), claimed.of_parts, former | todays)
    for name, action in (*stated.actions.items(), (claimed.spec.initial.__name__, stated.initial)):
        if action not in claimed.of_parts.values():
            action.__name__ = name  # the formulas name the parameters after it
    of_parts = {getattr(one, "__name__", ""): one for one in claimed.of_parts.values()}
    for kind in "actions", "invariants", "step_properties":
        table = getattr(stated, kind)
        inherited = (getattr(claimed.stated, kind).keys() - table.keys()) & of_parts.keys()
        table |= {name: of_parts[name] for name in sorted(inherited) if name in stored.premises.proved}
    return stated


def formulas_of(
    spec: Spec, stated: Stated, kind: ClaimKind, bounds: Mapping[str, int], stored: Claims | None = None
) -> Claims:
    """With `stored`, the steps say nothing about the fields that it lacks."""
    claims = Claims(stated, bounds, spec.ablations)
    if kind == "steps":
        claims.add_steps(set((stored or claims).fields))
    else:
        claims.add_properties()
    return claims


def stored_bounds(claimed: Claimed, kind: ClaimKind) -> dict[str, int]:
    """A bound that is new has its default."""
    return {bound.name: bound.default for bound in claimed.spec.bounds} | read_premises(claimed).bounds[kind]


def lost_claims(claimed: Claimed, *, deep: bool = False) -> Iterator[str]:
    """Each stored claim that no longer follows. A new claim is no loss; `regenerate.py --check` asks to store it."""
    yield from claimed.premises.losses_from(read_premises(claimed).premises)
    text = text_file(claimed).read_text(encoding="utf-8")
    if text == claimed.text and not deep:
        return
    try:
        stored = read_stated(claimed)
        today = claimed.stated
        if not deep:
            unchanged = same_entries(text, claimed.text)
            stored, today = stored.without(unchanged), today.without(unchanged)
        losses: dict[str, str] = {}
        for kind in KINDS:
            bounds = stored_bounds(claimed, kind)
            formulas = formulas_of(claimed.spec, stored, kind, bounds)
            for loss in formulas_of(claimed.spec, today, kind, bounds, formulas).losses_from(formulas):
                losses.setdefault(loss.partition(";")[0], loss)  # one example is enough
        yield from losses.values()
    except SpecError as error:
        yield f"{text_file(claimed).name} can't be compared with today's spec: {error}"


def weakened_claims(claimed: Claimed, *, deep: bool = False) -> list[str]:
    """What a proof and its bases no longer claim. A deep run compares the proof's own formulas, whatever their text."""
    if not is_stored(claimed):
        return [f"the claims of {claimed.proof} are not stored; run `python tools/regenerate.py claims`"]
    own = map(with_advice, lost_claims(claimed, deep=deep))
    return list(dict.fromkeys((*own, *(loss for base in claimed.bases for loss in weakened_claims(base)))))
