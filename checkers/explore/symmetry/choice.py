"""Chooses the kinds of ids that a search renames: by default, all that the code of the spec treats alike."""

import json
from collections.abc import Sequence
from dataclasses import astuple, dataclass
from functools import lru_cache
from itertools import islice
from pathlib import Path

from logproof.checkers.compiler.specs.cache_key import ABLATIONS, local_cache_key_of
from logproof.checkers.compiler.specs.compile import Form, generate_module, translator_version
from logproof.checkers.compiler.specs.renaming import INITIAL_MAX, NO_SYMMETRY, Symmetry, symmetry_of
from logproof.checkers.compiler.specs.successors import Options
from logproof.checkers.host.cache_folder import cached_result
from logproof.checkers.host.cache_key import digest_of, digest_of_modules
from logproof.specs.language import SpecError
from logproof.specs.language.instance import Instance
lazy from logproof.checkers.explore.symmetry.scalarsets import check_code, examine

OFF = "symmetry is off for ids of kind"
FORCED = "symmetry is on, but may hide errors, because the code does not treat alike the ids of kind"
CHECKED = "symmetry is checked in every state, which takes time"


@dataclass(frozen=True, slots=True)
class Choice:
    """The symmetry of a search."""

    symmetry: Symmetry
    doubted: tuple[str, ...] = ()
    """The names of the functions that the search must check in each state."""
    notes: tuple[str, ...] = ()
    """Every place that keeps ids from being renamed or needs that check, with what to write instead."""


def choose_symmetry(
    instance: Instance, *, wanted: bool | None = None, kinds: Sequence[str] | None = None, allows_doubts: bool = True
) -> Choice:
    """Choose the symmetry for a search. Raises SpecError with all errors in the code.

    `wanted` False: no symmetry. True: all kinds, whatever the code does. None: those that the code treats alike, among
    all or the given `kinds`.
    """
    try:
        if wanted is False:
            cached_choice(instance, kinds=(), allows_doubts=False)  # only to raise the errors in the code
            return Choice(NO_SYMMETRY)
        if wanted:
            notes = cached_choice(instance, kinds=None, allows_doubts=False).notes
            return Choice(symmetry_of(instance.struct), notes=tuple(note.replace(OFF, FORCED, 1) for note in notes))
        choice = cached_choice(instance, kinds=None, allows_doubts=allows_doubts)
        if kinds is None or all(kind in kinds for kind, _ in choice.symmetry.kinds):
            return choice
        left_out = ", ".join(kind for kind, _ in choice.symmetry.kinds if kind not in kinds)
        note = f"{OFF} {left_out}, to continue a search that was saved without it"
        choice = cached_choice(instance, kinds, allows_doubts=allows_doubts)
        return Choice(choice.symmetry, choice.doubted, (*choice.notes, note))
    except SpecError:
        require_valid_code(instance)  # which reports all errors at once
        raise


def require_valid_code(instance: Instance) -> None:
    """Raise SpecError with all errors in the code of a spec, unless the cache says that it has none."""

    def compute() -> bytes:
        check_code(instance)
        return b"no errors"

    try:
        cache_key = local_cache_key_of(instance).without(ABLATIONS) | {"examiner": examiner_version()}
    except SpecError:
        compute()  # which adds the other errors
        raise
    cached_result("specs/checked", cache_key, compute)


def cached_choice(instance: Instance, kinds: Sequence[str] | None, *, allows_doubts: bool) -> Choice:
    """The result of `examine_code`, from the cache if it is there."""
    cache_key = local_cache_key_of(instance).without(ABLATIONS)
    cache_key |= {"examiner": examiner_version(), "asked": f"{kinds} {allows_doubts}"}
    if kinds != () and symmetry_of(instance.struct).kinds:
        first = islice(instance.initial_states(), INITIAL_MAX + 1)
        cache_key |= {"initial states": digest_of(str(instance.encode(state)) for state in first)}

    def compute() -> bytes:
        return json.dumps(astuple(examine_code(instance, kinds, allows_doubts=allows_doubts))).encode()

    (sizes,), doubted, notes = json.loads(cached_result("symmetry/examined", cache_key, compute))
    return Choice(Symmetry(tuple((kind, size) for kind, size in sizes)), tuple(doubted), tuple(notes))


def examine_code(instance: Instance, kinds: Sequence[str] | None, *, allows_doubts: bool) -> Choice:
    """The symmetry that the code of a spec allows. Raises SpecError."""
    result = examine(instance, checks_code=True, allows_doubts=allows_doubts, kinds=kinds)
    doubted = tuple(dict.fromkeys(name for name, _ in result.doubts))
    # This raises for code that can't be translated. Most searches need the same module afterwards.
    generate_module(Form(instance, Options(result.symmetry, doubted=doubted)))
    notes = [f"{OFF} {kind}: {reason}; {reason.obstacle.value}" for kind, reason in result.reasons]
    one_per_line = {(doubt.file, doubt.line): doubt for doubt in sorted(doubt for _, doubt in result.doubts)}
    notes += [f"{CHECKED}: {doubt}; to avoid that, {doubt.obstacle.value}" for doubt in one_per_line.values()]
    return Choice(result.symmetry, doubted, tuple(notes))


@lru_cache(maxsize=1)
def examiner_version() -> str:
    """The version of the symmetry check and of what it builds on, so that a new one does not use old results."""
    return digest_of([digest_of_modules(Path(__file__).parent), translator_version()])
