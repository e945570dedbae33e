"""`logproof verify --deep`, one area at a time. An area reuses the cached results that it shares with others."""

import pytest

from logproof.specs.catalogue.guarantees import AREAS
from tests.command_line import logproof

CHEAP_AREA = "CLI"
"""It is the case of the first pass."""


@pytest.mark.deep
@pytest.mark.parametrize("area", sorted(AREAS, key=lambda area: area != CHEAP_AREA))
def test_the_deep_checks_of_an_area_hold(area):
    code, lines = logproof("verify", "--deep", area)
    assert code == 0, "\n".join(lines)
