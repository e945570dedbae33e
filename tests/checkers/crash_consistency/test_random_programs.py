"""Long random programs agree with the plain model of a log. `tests/guarantees` has short ones, and the controls."""

from typing import get_args

import pytest

from logproof.checkers.crash_consistency.random_programs import Focus, run_programs


@pytest.mark.deep
@pytest.mark.parametrize("focus", get_args(Focus))
def test_a_log_agrees_with_its_model_for_long(focus):
    assert run_programs(focus, range(1000, 1400), 60).finding == ""
