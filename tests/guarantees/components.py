"""Lets Hypothesis make the choices of the fuzzers of components, and shrink a failing run."""

from dataclasses import dataclass, field

import pytest
from hypothesis import event, given
from hypothesis import strategies as st
from hypothesis.control import current_build_context

from logproof.checkers.reference.fuzzers import FUZZERS, is_of_cluster
from logproof.checkers.search.saved import save
from logproof.testing.kept_files import shorten_path
from logproof.testing.pytest_plugin import kept_file
from tests.checkers.search.hypothesis_choices import DrawnRun, runs_of
from tests.guarantees.cases import area_of
from tests.guarantees.conftest import blame
from tests.guarantees.driving import gate_settings, with_gate_seed


@dataclass
class Unprinted:
    """A drawn run that Hypothesis does not print, since the message of the failure begins with its story."""

    run: DrawnRun = field(repr=False)


def drive_components(area=None, *, examples):
    """A test with a case for each component that examines mostly one area, or for all of them."""
    cases = [
        pytest.param(fuzzer.name, id=fuzzer.name, marks=pytest.mark.guarantees(*sorted(fuzzer.guarantees)))
        for fuzzer in FUZZERS.values()
        if not is_of_cluster(fuzzer) and area in (None, area_of(fuzzer))
    ]

    @pytest.mark.parametrize("name", cases)
    @gate_settings(max_examples=examples)
    @with_gate_seed
    @given(data=st.data())
    def test(name, request, data):
        subject = FUZZERS[name].with_bug()
        run = data.draw(runs_of(subject).map(Unprinted)).run
        examined = {rule.guarantee for rule in run.outcome.examined}
        for guarantee in sorted(examined):
            event(f"examines {guarantee}")
        if run.failure is not None:
            is_simplest = current_build_context().is_final
            pytest.fail(report_run(request, run) if is_simplest else "", pytrace=False)

    return test


def report_run(request, run):
    """Save a failing run, and return its story."""
    file = kept_file(request, ".json")
    save(run.subject, run.failure, file)
    blame(request, run.failure.violation.guarantee, run.failure.violation.property)
    return f"{repr(run).lstrip()}\nto replay: logproof replay {shorten_path(file)}"
