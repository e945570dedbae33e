"""ITF has a form of its own for the numbers that JavaScript can't tell from their neighbours."""

import pytest

from logproof.checkers.counterexample.itf import scalar_of
from logproof.specs.language.schema import Scalar


@pytest.mark.parametrize("sign", [1, -1])
def test_plain_numbers_end_below_two_to_the_53(sign):
    shape, last = Scalar(-(2**60), 2**60, "int"), sign * (2**53 - 1)
    assert (scalar_of(shape, last), scalar_of(shape, last + sign)) == (last, {"#bigint": str(last + sign)})
