"""The checks of `logproof verify` as test cases: their ids, their areas, and which of them run by default."""

from collections import Counter

import pytest

from logproof.checkers.verify.catalogue import all_checks
from logproof.checkers.verify.core import is_in_quick_core
from logproof.checkers.verify.fuzzing import CROWDED_SUFFIX
from logproof.checkers.verify.proofs import CONTROLS_SUFFIX
from logproof.specs.catalogue.guarantees import CORE_GUARANTEES, GUARANTEES

CHECKS = tuple(check for check in all_checks() if check.effort != "deep" and check.pairs == "some")
"""`test_deep_areas.py` runs the deep checks, and the further pairs of faults."""
CORE_CHECKS = frozenset(check.name for check in CHECKS if is_in_quick_core(check))


def guarantees_of(check):
    """The ids of the guarantees that a check supports, in the order of the catalogue."""
    supported = check.guarantees
    return [name for name in GUARANTEES if name in supported]


def area_of(check):
    """The area that has most of a check's guarantees."""
    areas = Counter(GUARANTEES[name].area for name in guarantees_of(check))
    return max(areas, key=areas.get)


def is_needed_by(guarantee, check):
    """Whether a guarantee holds only if a check has run. These are the checks of `verify core --quick` for the core."""
    return check.name in CORE_CHECKS if guarantee in CORE_GUARANTEES else check.effort == "quick"


def is_in_gate(check):
    is_cheap = check.effort in ("quick", "gate") or check.name == "reference_log-crashes_leave_a_prefix"
    return is_cheap or check.name in CORE_CHECKS


def is_in_ci(check):
    """CI has `verify --quick`, and the controls, single faults and crowded seeds that the first command leaves."""
    is_left_over = check.is_control or check.scene is not None or check.name.endswith(CROWDED_SUFFIX)
    is_of_core_proof = check.name.endswith(CONTROLS_SUFFIX) and check.name.removesuffix(CONTROLS_SUFFIX) in CORE_CHECKS
    return check.effort == "quick" or (check.effort == "gate" and is_left_over) or is_of_core_proof


def case_of(check):
    marks = [pytest.mark.in_catalogue, pytest.mark.guarantees(*guarantees_of(check))]
    if check.name not in CORE_CHECKS:
        marks.append(pytest.mark.gate if is_in_gate(check) or is_in_ci(check) else pytest.mark.deep)
        marks += () if is_in_ci(check) else (pytest.mark.in_verify,)
    return pytest.param(check, id=check.name, marks=marks)


def checks_of(area):
    """The cases of an area. Runs of the reference belong to none."""
    return [case_of(check) for check in CHECKS if not check.may_examine and area_of(check) == area]
