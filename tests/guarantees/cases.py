"""The checks of `logproof verify` as test cases: their ids, their areas, and which of them run by default."""

from collections import Counter

import pytest

from logproof.checkers.verify.catalogue import all_checks
from logproof.specs.catalogue.guarantees import GUARANTEES

CHECKS = tuple(check for check in all_checks() if check.effort != "deep" and not check.tries_all_pairs)
"""`test_deep_areas.py` runs the deep checks, and all pairs of faults."""


def guarantees_of(check):
    """The ids of the guarantees that a check supports, in the order of the catalogue."""
    supported = check.guarantees
    return [name for name in GUARANTEES if name in supported]


def area_of(check):
    """The area that has most of a check's guarantees."""
    areas = Counter(GUARANTEES[name].area for name in guarantees_of(check))
    return max(areas, key=areas.get)


def is_quick(check):
    """The scenes take over a minute, so plain `pytest` has only their controls."""
    return check.effort == "quick" and check.scene is None


def is_in_gate(check):
    return check.effort in ("quick", "gate") or check.name == "reference_log-crashes_leave_a_prefix"


def case_of(check):
    marks = [pytest.mark.guarantees(*guarantees_of(check))]
    if not is_in_gate(check):
        marks += pytest.mark.deep, pytest.mark.in_verify
    elif not is_quick(check):
        marks.append(pytest.mark.gate)
    return pytest.param(check, id=check.name, marks=marks)


def checks_of(area):
    """The cases of an area. Runs of the reference belong to none."""
    return [case_of(check) for check in CHECKS if not check.may_examine and area_of(check) == area]
