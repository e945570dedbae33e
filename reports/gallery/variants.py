"""The counterexamples of the gallery. The files only save time: one that is missing or stale is searched again."""

from contextlib import suppress
from pathlib import Path

from logproof.checkers.counterexample.file_format import from_violation, load, save
from logproof.checkers.counterexample.replay import Replayed, replay
from logproof.checkers.host.cache_folder import cache_folder
from logproof.checkers.results.verdict import UserError, Violated
from logproof.reports import gallery
from logproof.specs.catalogue import NAMES, find_spec
lazy from logproof.checkers.verify.model_checking import ExpectedViolation, expected_violations, search_violation


def expected_by_name(name: str) -> ExpectedViolation | None:
    """What a name such as `replication-kip_279-strong_isr` stands for, if a spec has that bug today."""
    spec = name.partition("-")[0]
    of_spec = expected_violations(find_spec(spec)) if spec in NAMES else ()
    return next((expected for expected in of_spec if expected.name == name), None)


def stored_entry(name: str) -> Replayed | None:
    with suppress(UserError):
        if isinstance(result := replay(load(gallery.FOLDER / f"{name}.json")), Replayed):
            return result
    return None


def searched_entry(expected: ExpectedViolation) -> Replayed:
    verdict = search_violation(expected).verdict
    if not isinstance(verdict, Violated):
        raise UserError(
            f"{expected.name}: the search says {verdict.verdict}, but it must break {expected.expect.breaks}"
        )
    return Replayed(expected.instance, verdict)


def entry_of(name: str) -> Replayed:
    """The counterexample with a name. Raises UserError if no spec has that bug."""
    stored = stored_entry(name)
    if stored is not None:
        return stored
    if (expected := expected_by_name(name)) is None:
        raise UserError(f"{name}: no spec has this bug; `logproof gallery` lists the included counterexamples")
    return searched_entry(expected)


def current_names(spec: str | None = None) -> list[str]:
    """The names of today's counterexamples, whichever files there are."""
    specs = map(find_spec, NAMES if spec is None else [spec])
    return sorted(expected.name for one in specs for expected in expected_violations(one))


def searched_file(expected: ExpectedViolation) -> Path:
    """A new counterexample, in the cache."""
    found = searched_entry(expected)
    file = cache_folder() / "gallery" / f"{expected.name}.json"
    file.parent.mkdir(parents=True, exist_ok=True)
    save(from_violation(found.instance, found.violated, expected.spec), file)
    return file


def counterexample_of(spec: str, variant: str) -> Replayed:
    """The first counterexample of a variant."""
    return entry_of(next(one.name for one in expected_violations(find_spec(spec)) if one.variant == variant))
