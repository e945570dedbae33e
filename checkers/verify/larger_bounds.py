"""Further bounds for specs and proofs, and longer programs before a crash.

Each check supports the same guarantees as the one at the default bounds. A deep check takes minutes.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from itertools import combinations
from typing import Final

from logproof.checkers.host.cache_key.used_modules import file_name
from logproof.checkers.reference.log.crash_consistency.crash_points import LARGE_SECTORS, SMALL_SECTORS, CrashBounds
from logproof.checkers.verify import proofs, storage
from logproof.checkers.verify.check import GuaranteeCheck
from logproof.checkers.verify.model_checking import evidence_of, explore_fixed, fixed_check
from logproof.checkers.verify.property_tests import PropertyTestResult, property_test_checks, tries
from logproof.specs.catalogue import NAMES, find_spec, listing_of
from logproof.specs.catalogue.listing import Search
from logproof.specs.followed import MAIN_SPECS
from logproof.specs.language.instance import at

LONGER_PROGRAMS: Final = (CrashBounds(4, medium=LARGE_SECTORS), CrashBounds(3, medium=SMALL_SECTORS))


def checks() -> Iterator[GuaranteeCheck]:
    """The further searches that the specs list, and all deep checks."""
    for name in NAMES:
        for effort, bounds in (*listing_of(name).larger, *searches_of_plain_explore(name), *paired_searches(name)):
            check = larger_check(name, bounds)
            yield deep(check) if effort == "deep" else replace(check, effort=effort, group=check.name)
    yield from map(deep, proofs.checks(is_deep=True))
    yield from map(deep, property_test_checks("S", storage.SUBJECT, crashes_of_longer_programs_leave_a_prefix))


def searches_of_plain_explore(name: str) -> Iterator[Search]:
    """The further searches of `explore` for a main spec, unless they are among its larger ones."""
    listing = listing_of(name)
    listed = [search.bounds for search in listing.larger]
    if name in MAIN_SPECS:
        yield from (Search("default", bounds) for bounds in listing.further if bounds not in listed)


def paired_searches(name: str) -> Iterator[Search]:
    """The searches that raise two dimensions of a spec, unless they are among its larger ones."""
    listing = listing_of(name)
    if listing.pairs is None:
        return
    for one, other in combinations(listing.pairs.each, 2):
        bounds = {**listing.pairs.smallest, **one, **other}
        values = at(find_spec(name), **bounds).bounds
        if all(at(find_spec(name), **search.bounds).bounds != values for search in listing.larger):
            yield Search("deep", bounds)


def deep(check: GuaranteeCheck) -> GuaranteeCheck:
    """A copy of a check for --deep alone and in its own process."""
    return replace(check, effort="deep", group=check.name, family=None)


def larger_check(name: str, bounds: Mapping[str, int]) -> GuaranteeCheck:
    """The check that a spec holds at larger bounds."""
    spec = find_spec(name)
    values = [f"{bound}={value}" for bound, value in bounds.items()]
    check = fixed_check(spec, evidence_of(spec))
    return replace(
        check,
        name="-".join((name, *values)),
        command=" ".join((check.command, *(f"--set {value}" for value in values))),
        run=partial(explore_fixed, name, **bounds),
        roots=(file_name(explore_fixed.__module__),),
    )


@tries("LOG-4.prefix")
def crashes_of_longer_programs_leave_a_prefix() -> PropertyTestResult:
    """Power fails at every point of all programs of up to three or four operations."""
    return storage.crash_programs(LONGER_PROGRAMS)
