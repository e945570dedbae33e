"""The gallery: for each bug of each spec, the shortest counterexample. A part is a spec."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from logproof.checkers.counterexample.file_format import from_violation, load, save
from logproof.checkers.counterexample.replay import Replayed, replay
from logproof.checkers.results.verdict import UserError, Violated
from logproof.checkers.verify.model_checking import ExpectedViolation, expected_violations, search_violation
from logproof.reports import gallery
from logproof.specs.catalogue import NAMES, find_spec
from tools.derived import DerivedFiles


def is_up_to_date(expected: ExpectedViolation) -> bool:
    """Whether the stored counterexample still violates the expected property, at the expected bounds and depth."""
    try:
        result = replay(load(gallery.path_of(expected)))
    except UserError:
        return False
    return (
        isinstance(result, Replayed)
        and result.violated.broken == expected.expect.breaks
        and result.violated.trace.depth == expected.expect.depth
        and result.instance.bounds == expected.instance.bounds
    )


def find_outdated() -> Iterator[str]:
    """A spec is also out of date if the gallery has a file for a bug that it no longer has."""
    for name in NAMES:
        violations = list(expected_violations(find_spec(name)))
        has_same_files = set(map(gallery.path_of, violations)) == set(gallery.FOLDER.glob(f"{name}-*.json"))
        if not has_same_files or not all(map(is_up_to_date, violations)):
            yield name


def write(names: Sequence[str]) -> Iterator[str]:
    """Search for each counterexample that is missing or no longer replays. The others keep their bytes."""
    for name in names:
        violations = list(expected_violations(find_spec(name)))
        for obsolete in set(gallery.FOLDER.glob(f"{name}-*.json")) - set(map(gallery.path_of, violations)):
            obsolete.unlink()
        for expected in violations:
            if not is_up_to_date(expected):
                yield from write_counterexample(expected)


def write_counterexample(expected: ExpectedViolation) -> Iterator[str]:
    verdict = search_violation(expected).verdict
    if not isinstance(verdict, Violated):
        yield f"{expected.name}: {verdict.verdict}, but it must break {expected.expect.breaks}"
        return
    gallery.path_of(expected).unlink(missing_ok=True)  # a damaged file would be taken for somebody else's
    save(from_violation(expected.instance, verdict, expected.spec), gallery.path_of(expected))
    if verdict.trace.depth != expected.expect.depth:
        yield f"{expected.name}: its `Expect` has {expected.expect.depth} steps, and must have {verdict.trace.depth}"


GALLERY = DerivedFiles(lambda: NAMES, find_outdated, write)
