"""Marks a property whose faults Hypothesis draws, with the strategies that `logproof.testing.strategies` ships."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.guarantees.driving import gate_settings, with_gate_seed

EXAMPLES = 8


def with_drawn_faults(*, about, fails_with):
    """Like `given_faults`, with the seed of the gate. `test_scenarios.py` checks that it finds the injected bug."""

    def decorate(test):
        drawing = gate_settings(max_examples=EXAMPLES)(with_gate_seed(given(data=st.data())(test)))
        drawing.fails_with = fails_with
        return pytest.mark.guarantees(about)(drawing)

    return decorate
