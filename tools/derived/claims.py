"""The claims: the properties, the steps and the premises of each main spec. A part is a main spec.

A file of formulas is replaced only if the spec means something else than the file says. If the spec now claims less,
what is lost is printed, and stored only with `--allow-weaker`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Final

import msgspec

from logproof.checkers.prove.every_size.stored_claims import read_claims
from logproof.checkers.prove.every_size.stored_premises import premises_of
from logproof.checkers.prove.weakening import (
    INCLUDED,
    KINDS,
    ClaimKind,
    Stored,
    claims_file,
    claims_of,
    digest_of_claims,
    premises_file,
    read_premises,
)
from logproof.specs.catalogue import find_spec
from logproof.specs.language import Spec
from tools.derived import DerivedFiles

KEPT_BOUNDS: Final = "watched_offset", "first_epoch", "renumbered", "balanced"
"""A higher value of these bounds gives the spec other steps, and not more of them."""
BOUNDS_OF_PROPERTIES: Final[Mapping[str, Mapping[str, int]]] = {
    "partition_log": {"log_size": 3, "max_records": 3},
    "whole_replication": {"replicas": 3, "max_partition_epoch": 4},
    "classic_group_offsets": {"members": 3},
    "consumer_group_offsets": {"members": 3},
}
"""Where the properties are stored at higher bounds than the steps, since a violation may need a third party."""


def bounds_for(spec: Spec, kind: ClaimKind) -> dict[str, int]:
    """Each switch is on, and each size is at least 2, since no formula can depend on a field with only one value.

    The plain properties have each switch off, and the default sizes.
    """
    defaults = {bound.name: bound.default for bound in spec.bounds}
    free = [bound for bound in spec.bounds if bound.name not in KEPT_BOUNDS]
    if kind == "plain_properties":
        return defaults | {bound.name: bound.low for bound in free if bound.high == 1}
    bounds = defaults | {bound.name: max(bound.default, min(bound.high, 2)) for bound in free}
    return bounds if kind == "steps" else {**bounds, **BOUNDS_OF_PROPERTIES.get(spec.name, {})}


def is_up_to_date(spec: Spec, kind: ClaimKind) -> bool:
    file = claims_file(spec, kind)
    return file.exists() and claims_of(spec, kind, bounds_for(spec, kind)).are_same_as(read_claims(file))


def todays_premises(spec: Spec) -> Stored:
    return Stored(digest_of_claims(spec), premises_of(spec))


def has_its_files(spec: Spec) -> bool:
    """The digest is stored only with formulas that mean the same as the code, so these need no comparison."""
    files = {kind: claims_file(spec, kind) for kind in KINDS}
    if not all(file.exists() for file in (premises_file(spec), *files.values())):
        return False
    has_bounds = all(read_claims(file).bounds == bounds_for(spec, kind) for kind, file in files.items())
    return has_bounds and read_premises(spec) == todays_premises(spec)


def outdated_specs(names: Iterable[str] = INCLUDED) -> list[str]:
    """The specs whose code is not that for which their claims were stored. Writes nothing."""
    return [name for name in names if not has_its_files(find_spec(name))]


def losses_of(spec: Spec, kind: ClaimKind) -> Iterator[str]:
    """What a new file would no longer claim. The diff of a compressed file does not show it."""
    file = claims_file(spec, kind)
    if not file.exists():
        return
    stored = read_claims(file)
    for name, value in bounds_for(spec, kind).items():
        if value < stored.bounds.get(name, value):
            yield f"{file.name} is stored for {name}={stored.bounds[name]}, and would be for {name}={value}"
    yield from claims_of(spec, kind, stored.bounds, stored.fields).losses_from(stored)


def write_claims(spec: Spec, *, allows_weaker: bool = False) -> bool:
    """Replace the files of a spec that are out of date. Returns False, and writes none, if that loses too much."""
    outdated = [kind for kind in KINDS if not is_up_to_date(spec, kind)]
    losses = [loss for kind in outdated for loss in losses_of(spec, kind)]
    if premises_file(spec).exists():
        losses += premises_of(spec).losses_from(read_premises(spec).premises)
    for loss in losses:
        print(f"{spec.name}: {loss}", flush=True)
    if losses and not allows_weaker:
        return False
    for kind in outdated:
        claims_of(spec, kind, bounds_for(spec, kind)).store(claims_file(spec, kind))
        print(f"wrote {claims_file(spec, kind).name}", flush=True)
    premises_file(spec).write_bytes(msgspec.json.format(msgspec.json.encode(todays_premises(spec)), indent=1) + b"\n")
    return True


def write(names: Sequence[str], *, allows_weaker: bool) -> Iterator[str]:
    for name in names:
        if not write_claims(find_spec(name), allows_weaker=allows_weaker):
            yield f"{name}: nothing is stored; if these losses are intended, add --allow-weaker"


def claims(*, allows_weaker: bool) -> DerivedFiles:
    return DerivedFiles(lambda: INCLUDED, outdated_specs, partial(write, allows_weaker=allows_weaker))
