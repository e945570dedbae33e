"""The guards and the effects of the main specs, and whether a proof, a control or a recorded run needs one."""

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Final

from logproof.checkers.explore.omissions import Omission, omissions_of
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.proofs import (
    classic_group_offsets,
    consumer_group_offsets,
    end_to_end,
    exactly_once,
    group_offsets,
    main_specs,
    replication_messages,
)
from logproof.specs.catalogue import find_spec
from tools.unneeded.by_proofs import ProofNeeds
from tools.unneeded.by_runs import RunNeeds, recorded_runs

PROOFS: Final[Mapping[str, ProtocolProof]] = {
    "partition_log": main_specs.PARTITION_LOG,
    "whole_replication": replication_messages.EVERY_SIZE,
    "group_offsets": group_offsets.EVERY_SIZE,
    "classic_group_offsets": classic_group_offsets.EVERY_SIZE,
    "consumer_group_offsets": consumer_group_offsets.EVERY_SIZE,
    "end_to_end": end_to_end.ANY_GROUP,
    "exactly_once_processing": exactly_once.ANY_GROUP,
}
"""The proof of each main spec. A spec stands before those that include it."""


def name_of(omission: Omission) -> str:
    """A text that its function has twice gets a number the second time."""
    number = "" if omission.occurrence == 1 else f" ({omission.occurrence})"
    return f"{omission.function.__code__.co_name}: {omission.text}{number}"


@cache
def parts_of(spec: str) -> dict[tuple[str, str], Omission]:
    """The guards and the effects of a spec, by their file and their name."""
    return {(omission.file, name_of(omission)): omission for omission in omissions_of(find_spec(spec))}


def specs_with(omission: Omission) -> Iterator[tuple[str, Omission]]:
    """The main specs that have a part, each with the part as that spec has it."""
    key = omission.file, name_of(omission)
    return ((spec, parts_of(spec)[key]) for spec in PROOFS if key in parts_of(spec))


def own_parts_of(spec: str) -> list[Omission]:
    """The parts that a spec has not got from an earlier one."""
    return [omission for omission in parts_of(spec).values() if next(specs_with(omission)) == (spec, omission)]


@cache
def run_needs(spec: str) -> RunNeeds:
    runs = [run for run in recorded_runs() if run.oracle.instance.spec.name == spec]
    return RunNeeds(runs, list(parts_of(spec).values()))


@cache
def proof_needs(spec: str) -> ProofNeeds:
    return ProofNeeds(PROOFS[spec])


def is_needed(omission: Omission) -> bool:
    """Whether any main spec needs a part. A right run can't need a guard."""
    return any(
        (part.kind == "effect" and run_needs(spec).is_needed(part)) or proof_needs(spec).is_needed(part)
        for spec, part in specs_with(omission)
    )
