"""Each clause of the core has a scenario, and the scenario's own assertions fail with the clause's injected bug."""

import inspect
import re
from functools import partial
from importlib import import_module
from pathlib import Path

import pytest
from hypothesis import Phase, settings

from logproof.checkers.host.begun import collecting
from logproof.checkers.reference.bugs import all_bugs, further_runs
from logproof.checkers.reference.spec_controls import controls_of, find_refusal
from logproof.checkers.simulator.bugs import bugs_with
from logproof.checkers.simulator.scripted import cluster as scripted
from logproof.simulator import cluster_with
from logproof.specs.catalogue.guarantees import CORE_GUARANTEES, GUARANTEES, guarantee_id

FILES = sorted(file for file in Path(__file__).parent.glob("test_*.py") if b"\n@scenario(" in file.read_bytes())
AREAS = [import_module(f"tests.guarantees.{file.stem}") for file in FILES]
TESTS = [test for area in AREAS for test in vars(area).values()]
SCENARIOS = [test.scenario for test in TESTS if callable(test) and "scenario" in getattr(test, "__dict__", ())]
WITH_BUGS = [pytest.param(one, id=one.clause) for one in SCENARIOS if one.bug]
PROPERTIES = [test for test in TESTS if "fails_with" in getattr(test, "__dict__", ())]


def test_each_clause_of_the_core_has_a_scenario():
    of_cluster = (GUARANTEES[name] for name in CORE_GUARANTEES if not name.startswith("ASSIGN"))
    assert {one.clause for one in SCENARIOS} >= {clause.id for guarantee in of_cluster for clause in guarantee.clauses}


def test_each_scenario_of_a_group_takes_its_group_from_its_kind():
    for one in (one for one in SCENARIOS if guarantee_id(one.clause) in CORE_GUARANTEES):
        source = inspect.getsource(one.test)
        assert not re.search(r"\b(members|protocol|instance_ids)(=|\":)", source), one.clause
        assert ("kind.group_of" in source) == bool(one.kinds), one.clause


@pytest.mark.parametrize("scenario", WITH_BUGS)
def test_a_scenario_fails_with_its_bug(scenario, monkeypatch):
    monkeypatch.setattr(scripted, "cluster_with", partial(cluster_with, bug=scenario.bug))
    with pytest.raises(AssertionError) as failure:
        scenario.test(*filter(None, [scenario.fails_in]))
    assert failure.traceback[-1].name == scenario.test.__name__  # one of its own assertions, and not only a spec
    saved_runs = (run for run in (*all_bugs(), *further_runs()) if run.name == scenario.bug)
    broken = *(run.guarantee for run in saved_runs), bugs_with("breaks").get(scenario.bug, "")
    violated = " ".join((*getattr(failure.value, "__notes__", ()), *broken))
    if scenario.clause.startswith("END") and (scenario.bug,) in controls_of("end_to_end")[1:]:
        _, refusal = find_refusal("end_to_end", [scenario.bug])  # the saved run names a part of the theorem
        violated = {refusal.guarantee}
    assert guarantee_id(scenario.clause) in violated  # so the bug is one of this guarantee


@pytest.mark.parametrize("test", PROPERTIES, ids=lambda test: test.__name__)
def test_hypothesis_finds_the_bug_of_each_property(test, monkeypatch):
    monkeypatch.setattr(scripted, "cluster_with", partial(cluster_with, bug=test.fails_with))
    patient = settings(test._hypothesis_internal_use_settings, max_examples=100, phases=[Phase.generate], database=None)
    monkeypatch.setattr(test, "_hypothesis_internal_use_settings", patient)
    with collecting({}), pytest.raises(AssertionError) as failure:  # nobody is to judge the cluster with the bug
        test()
    assert failure.traceback[-1].name == test.__name__
