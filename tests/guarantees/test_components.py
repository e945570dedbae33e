"""Hypothesis makes the choices of each fuzzer of a component, and shrinks a failing run.

pytest tests/guarantees/test_components.py --hypothesis-show-statistics
pytest tests/guarantees/test_components.py --hypothesis-profile long    # many more examples, and fresh ones
"""

import pytest
from hypothesis import find, settings

from logproof.checkers.reference.fuzzers import FUZZERS
from tests.checkers.search.hypothesis_choices import runs_of
from tests.guarantees.components import drive_components

test_whatever_hypothesis_does_to_a_component = pytest.mark.gate(drive_components(examples=12))


def test_hypothesis_finds_a_control_and_shrinks_its_run():
    runs = runs_of(FUZZERS["client-metadata"].with_bug("metadata_forgotten"))
    run = find(runs, lambda run: run.failure is not None, settings=settings(derandomize=True, max_examples=12))
    assert run.outcome.size == 2  # a newer response, and then an older one
    assert "violated: " in repr(run)
