"""The claims: the properties, the steps and the premises of each proof. A part is a proof.

A file of formulas is replaced only if the spec means something else than the file says. If the spec now claims less,
what is lost is printed, and stored only with `--allow-weaker`.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache, partial
from typing import Final

import msgspec

from logproof.checkers.prove import stated_claims
from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.every_size.stored_claims import read_claims
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.stated_claims import DIGESTS, changed_claims, digest_of_module, stored_digests
from logproof.checkers.prove.weakening import (
    KINDS,
    Claimed,
    ClaimKind,
    Stored,
    claims_file,
    claims_of,
    digest_of_claims,
    premises_file,
    read_premises,
)
from logproof.specs.language.instance import FIXED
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


def is_up_to_date(claimed: Claimed, kind: ClaimKind) -> bool:
    file = claims_file(claimed, kind)
    return file.exists() and claims_of(claimed, kind, bounds_for(claimed, kind)).are_same_as(read_claims(file))


def todays_premises(claimed: Claimed) -> Stored:
    return Stored(digest_of_claims(claimed), claimed.premises)


def has_its_files(claimed: Claimed) -> bool:
    """The digest is stored only with formulas that mean the same as the code, so these need no comparison."""
    files = {kind: claims_file(claimed, kind) for kind in KINDS}
    if not all(file.exists() for file in (premises_file(claimed), *files.values())):
        return False
    has_bounds = all(read_claims(file).bounds == bounds_for(claimed, kind) for kind, file in files.items())
    return has_bounds and read_premises(claimed) == todays_premises(claimed)


@cache
def claims_by_name() -> dict[str, ProtocolProof]:
    pairs = ((proof, proof.claims(proof.theorem(FIXED))) for proof in protocol_proofs().values())
    return {claimed.proof: proof for proof, claims in pairs for claimed in claims}


def claimed_by(name: str) -> Claimed:
    proof = claims_by_name()[name]
    return next(claimed for claimed in proof.claims(proof.theorem(FIXED)) if claimed.proof == name)


def all_names() -> list[str]:
    return list(dict.fromkeys((*claims_by_name(), *proofs())))


def outdated_proofs(names: Iterable[str] | None = None) -> list[str]:
    """The proofs whose code is not that for which their claims were stored. Writes nothing."""
    return [name for name in names or all_names() if not is_stored(name)]


def is_stored(name: str) -> bool:
    if name in claims_by_name():
        return has_its_files(claimed_by(name))
    return not changed_claims(proofs()[name].stated_in)


def losses_of(claimed: Claimed, kind: ClaimKind) -> Iterator[str]:
    """What a new file would no longer claim. The diff of a compressed file does not show it."""
    file = claims_file(claimed, kind)
    if not file.exists():
        return
    stored = read_claims(file)
    for name, value in bounds_for(claimed, kind).items():
        if value < stored.bounds.get(name, value):
            yield f"{file.name} is stored for {name}={stored.bounds[name]}, and would be for {name}={value}"
    yield from claims_of(claimed, kind, stored.bounds, stored.fields).losses_from(stored)


def write_claims(claimed: Claimed, *, allows_weaker: bool = False) -> bool:
    """Replace the files of a spec that are out of date. Returns False, and writes none, if that loses too much."""
    outdated = [kind for kind in KINDS if not is_up_to_date(claimed, kind)]
    losses = [loss for kind in outdated for loss in losses_of(claimed, kind)]
    if premises_file(claimed).exists():
        losses += claimed.premises.losses_from(read_premises(claimed).premises)
    for loss in losses:
        print(f"{claimed.proof}: {loss}", flush=True)
    if losses and not allows_weaker:
        return False
    for kind in outdated:
        claims_of(claimed, kind, bounds_for(claimed, kind)).store(claims_file(claimed, kind))
        print(f"wrote {claims_file(claimed, kind).name}", flush=True)
    premises = msgspec.json.encode(todays_premises(claimed))
    premises_file(claimed).write_bytes(msgspec.json.format(premises, indent=1) + b"\n")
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
    for name in names:
        if name in claims_by_name():
            is_written = write_claims(claimed_by(name), allows_weaker=allows_weaker)
        else:
            is_written = write_digests(name, allows_weaker=allows_weaker)
        if not is_written:
            yield f"{name}: nothing is stored; if these losses are intended, add --allow-weaker"


def claims(*, allows_weaker: bool) -> DerivedFiles:
    return DerivedFiles(all_names, outdated_proofs, partial(write, allows_weaker=allows_weaker))
