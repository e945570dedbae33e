"""What a variant breaks at some bounds, the fixed version keeps there: the variant is to blame, and not the bounds."""

from __future__ import annotations

from dataclasses import replace

import pytest

from logproof.checkers.results.verdict import Holds
from logproof.checkers.verify.model_checking import ExpectedViolation, expected_violations, search_violation
from logproof.specs.catalogue import MODULES, find_spec
from logproof.specs.language.instance import FIXED, at

SPECS = tuple(find_spec(name) for name, module in MODULES.items() if module.startswith(("rebalancing.", "offsets.")))
AT_OTHER_BOUNDS = {
    f"{spec.name}-{expected.expect.breaks}-{'/'.join(map(str, expected.instance.bounds.values()))}": expected
    for spec in SPECS
    for expected in expected_violations(spec)
    if expected.instance.bounds != at(spec).bounds
}
"""One violation for each property and bounds at which the fixed version is not explored by default."""
assert AT_OTHER_BOUNDS, "without cases, pytest would skip the test"


@pytest.mark.deep
@pytest.mark.parametrize("expected", AT_OTHER_BOUNDS.values(), ids=AT_OTHER_BOUNDS)
def test_the_fixed_version_keeps_what_a_variant_breaks(expected: ExpectedViolation) -> None:
    assert search_violation(replace(expected, variant=FIXED)).verdict == Holds()
