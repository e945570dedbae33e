"""Hypothesis makes the choices of each fuzzer of a component, and shrinks a failing run.

pytest tests/guarantees/test_components.py --hypothesis-show-statistics
pytest tests/guarantees/test_components.py --hypothesis-profile long    # many more examples, and fresh ones
"""

import pytest
from hypothesis import event, find, given, note, settings
from hypothesis import strategies as st

from logproof.checkers.fuzzers.catalogue import FUZZERS, is_of_cluster
from logproof.checkers.search.hypothesis_choices import runs_of
from logproof.checkers.search.saved import save
from logproof.testing.kept_files import shorten_path
from logproof.testing.pytest_plugin import kept_file
from tests.guarantees.conftest import blame
from tests.guarantees.driving import gate_settings, with_gate_seed

COMPONENTS = [
    pytest.param(fuzzer, id=fuzzer.name, marks=pytest.mark.guarantees(*sorted(fuzzer.guarantees)))
    for fuzzer in FUZZERS.values()
    if not is_of_cluster(fuzzer)
]


@pytest.mark.gate
@pytest.mark.parametrize("fuzzer", COMPONENTS)
@gate_settings(max_examples=12)
@with_gate_seed
@given(data=st.data())
def test_whatever_hypothesis_does_to_a_component(fuzzer, request, data):
    run = data.draw(runs_of(fuzzer.with_bug()))
    examined = {rule.guarantee for rule in run.outcome.examined}
    for guarantee in sorted(examined):
        event(f"examines {guarantee}")
    if run.failure is not None:
        file = kept_file(request, ".json")
        save(run.subject, run.failure, file)  # Hypothesis ends with the simplest run
        note(f"to replay: logproof replay {shorten_path(file)}")
        blame(request, run.failure.violation.guarantee, run.failure.violation.property)
        pytest.fail(str(run.failure.violation))


@pytest.mark.slow
def test_hypothesis_finds_a_control_and_shrinks_its_run():
    runs = runs_of(FUZZERS["client-metadata"].with_bug("metadata_forgotten"))
    run = find(runs, lambda run: run.failure is not None, settings=settings(derandomize=True, max_examples=12))
    assert run.outcome.size == 2  # a newer response, and then an older one
    assert "violated: " in repr(run)
