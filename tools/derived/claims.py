"""The claims: the properties, the steps and the premises of each proof. A part is a proof.

A claim is out of date only if its spec means something else than it says. A change of an included spec does not count,
and neither does code that is only rewritten. If the spec now claims less, what is lost is printed, and stored only with
`--allow-weaker`.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Final

import msgspec

from logproof.checkers.prove import stated_claims
from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.claim_text import same_entries
from logproof.checkers.prove.stated_claims import DIGESTS, changed_claims, digest_of_module, stored_digests
from logproof.checkers.prove.weakening import (
    KINDS,
    Claimed,
    ClaimKind,
    Stored,
    formulas_of,
    is_stored,
    lost_claims,
    premises_file,
    read_premises,
    read_stated,
    text_file,
)
from logproof.specs.language import SpecError
from tools.derived import DerivedFiles
from tools.derived.hints import protocol_proofs

KEPT_BOUNDS: Final = "watched_offset", "first_epoch", "renumbered", "balanced"
"""A higher value of these bounds gives the spec other steps, and not more of them."""
BOUNDS_OF_PROPERTIES: Final[Mapping[str, Mapping[str, int]]] = {
    "partition_log": {"log_size": 3, "max_records": 3},
    "whole_replication": {"replicas": 3, "max_partition_epoch": 4},
    "classic_group_offsets": {"members": 3},
    "consumer_group_offsets": {"members": 3},
}
"""Where the properties are stored at higher bounds than the steps, since a violation may need a third party."""


def bounds_for(claimed: Claimed, kind: ClaimKind) -> dict[str, int]:
    """Each switch is on, and each size is at least 2, since no formula can depend on a field with only one value.

    The plain properties have each switch off, and the default sizes.
    """
    spec = claimed.spec
    fixed = claimed.premises.fixed
    defaults = {bound.name: bound.default for bound in spec.bounds} | fixed
    free = [bound for bound in spec.bounds if bound.name not in (*KEPT_BOUNDS, *fixed)]
    if kind == "plain_properties":
        return defaults | {bound.name: bound.low for bound in free if bound.high == 1}
    bounds = defaults | {bound.name: max(bound.default, min(bound.high, 2)) for bound in free}
    return bounds if kind == "steps" else {**bounds, **BOUNDS_OF_PROPERTIES.get(spec.name, {})}


def is_up_to_date(claimed: Claimed) -> bool:
    if not is_stored(claimed):
        return False
    stored = read_premises(claimed).premises
    if stored.liveness != claimed.premises.liveness or any(claimed.premises.losses_from(stored)):
        return False
    return text_file(claimed).read_text(encoding="utf-8") == claimed.text or has_same_meaning(claimed)


def has_same_meaning(claimed: Claimed) -> bool:
    unchanged = same_entries(text_file(claimed).read_text(encoding="utf-8"), claimed.text)
    try:
        stored = read_stated(claimed).without(unchanged)
        for kind in KINDS:
            bounds = read_premises(claimed).bounds[kind] | bounds_for(claimed, kind)
            today = formulas_of(claimed.spec, claimed.stated.without(unchanged), kind, bounds)
            if not today.are_same_as(formulas_of(claimed.spec, stored, kind, bounds)):
                return False
    except SpecError:
        return False
    return True


def with_bases(claimed: Claimed) -> Iterator[Claimed]:
    for base in claimed.bases:
        yield from with_bases(base)
    yield claimed


def claims_by_name() -> dict[str, Claimed]:
    """Each claim comes after its bases."""
    return {claimed.proof: claimed for proof in protocol_proofs().values() for claimed in with_bases(proof.claim())}


def all_names() -> list[str]:
    return list(dict.fromkeys((*claims_by_name(), *proofs())))


def outdated_proofs(names: Iterable[str] | None = None) -> Iterator[str]:
    """The proofs that claim something else than is stored. Writes nothing."""
    of_specs = claims_by_name()
    for name in names or all_names():
        if not is_up_to_date(of_specs[name]) if name in of_specs else changed_claims(proofs()[name].stated_in):
            yield name


def losses_of(claimed: Claimed) -> Iterator[str]:
    """What new files would no longer claim."""
    for kind, stored in read_premises(claimed).bounds.items():
        for name, value in bounds_for(claimed, kind).items():
            if value < stored.get(name, value):
                yield f"the {kind} are compared at {name}={stored[name]}, and would be at {name}={value}"
    yield from lost_claims(claimed)


def write_claims(claimed: Claimed, *, allows_weaker: bool = False) -> bool:
    """Returns False, and writes nothing, if that loses too much."""
    losses = list(losses_of(claimed)) if is_stored(claimed) else []
    for loss in losses:
        print(f"{claimed.proof}: {loss}", flush=True)
    if losses and not allows_weaker:
        return False
    stored = Stored({kind: bounds_for(claimed, kind) for kind in KINDS}, claimed.premises)
    text_file(claimed).write_text(claimed.text, encoding="utf-8")
    premises_file(claimed).write_bytes(msgspec.json.format(msgspec.json.encode(stored), indent=1) + b"\n")
    return True


def write_digests(name: str, *, allows_weaker: bool) -> bool:
    """Store the modules of a proof about code. Returns False, and writes nothing, if a stored one has changed."""
    stored = stored_digests()
    losses = changed_claims(module for module in proofs()[name].stated_in if module in stored)
    for loss in losses:
        print(f"{name}: {loss}", flush=True)
    if losses and not allows_weaker:
        return False
    stored |= {module: digest_of_module(module) for module in proofs()[name].stated_in}
    in_use = {module for proof in proofs().values() for module in proof.stated_in}
    text = json.dumps({module: stored[module] for module in sorted(in_use & stored.keys())}, indent=0)
    (stated_claims.CLAIMS / DIGESTS).write_text(f"{text}\n", encoding="utf-8")
    return True


def write(names: Sequence[str], *, allows_weaker: bool) -> Iterator[str]:
    of_specs = claims_by_name()
    for name in names:
        if name in of_specs:
            is_written = write_claims(of_specs[name], allows_weaker=allows_weaker)
        else:
            is_written = write_digests(name, allows_weaker=allows_weaker)
        if not is_written:
            yield f"{name}: nothing is stored; if these losses are intended, add --allow-weaker"


def claims(*, allows_weaker: bool) -> DerivedFiles:
    return DerivedFiles(all_names, outdated_proofs, partial(write, allows_weaker=allows_weaker))
