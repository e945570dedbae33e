"""At the end of a test, all that it has begun is judged, and a failure counts as that of the test."""

import re
import shutil
from pathlib import Path

import pytest

from logproof.testing import scenario_hooks

pytest_plugins = ["pytester"]
OPTIONS = "-p", "no:benchmark", "-p", "no:asyncio", "--tb=short", "-rfEp"
STORIES = {
    "clusters": {
        "test_without_with": "violated: (?s:.*)logproof replay",
        "test_of_a_fixture_with_with": "violated: (?s:.*)logproof replay",
        "test_first_user": "violated: (?s:.*)logproof replay",
        "test_of_a_teardown": "violated: (?s:.*)logproof replay",
        "test_broken_producer": "every send has failed with MESSAGE_TOO_LARGE(?s:.*)sends_may_fail=True",
        "test_broken_fault_that_never_strikes": "it has not happened",
    },
    "recordings": {
        "test_calls_of_a_teardown": "logproof check (?s:.*)that check was repeated",
        "test_broken_calls_after_saving": "never checked",
        "test_steps_after_the_check": "does not allow trace:3",
        "test_broken_fault_of_a_shared_cluster": "no Produce came",
        "test_fault_before_a_subtest": "no Produce came",
    },
    "virtual_time": {
        "test_broken_exception_without_nodes": "may_raise=KeyError(?s:.*)Seed 0 fails",
        "test_fault_that_never_strikes": "never struck in 2 seeds(?s:.*)must_strike=False",
        "test_file_outside_the_folder": r"node changes \S+log outside its folder.*outside=PATH",
    },
}


@pytest.mark.parametrize(
    ("name", "processes"), [*((name, 0) for name in STORIES), pytest.param("clusters", 1, marks=pytest.mark.deep)]
)
def test_each_broken_test_fails_with_its_story_and_each_right_one_passes(pytester, name, processes):
    shutil.copy(Path(__file__).with_name("ends") / f"{name}.py", pytester.path / "test_it.py")
    result = pytester.runpytest_subprocess(*OPTIONS, f"-n{processes}")
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    output = result.stdout.str()
    outcomes = re.findall(r"(?m)^(PASSED|FAILED|ERROR) test_it.py::(\S+)", output)
    assert outcomes == [
        ("FAILED" if "broken" in test.replace("a_broken", "") else "PASSED", test) for _, test in outcomes
    ]
    _, *parts = re.split(r"(?m)^_+ (?:\w+\.)?(test_\w+)\S* _[_ ]*$", output)
    stories = dict(zip(parts[::2], parts[1::2], strict=True))
    assert [test for test, story in STORIES[name].items() if not re.search(story, stories[test])] == []


ON_KAFKA = """
import pytest
from logproof.checkers.simulator.scripted.not_on_kafka import NotOnKafka
from logproof.checkers.simulator.scripted.surroundings import ON_START

class Cluster:
    is_on_kafka = True
    add_story = id

def test_refused():
    ON_START.get()(Cluster())
    raise NotOnKafka("acks=0")

def test_other():
    pass

def test_on_kafka():
    ON_START.get()(Cluster())
"""


@pytest.mark.parametrize(
    ("arguments", "code", "named"),
    [
        (["refused or other", "--kafka=4.4.0"], 1, ["test_refused", "test_other"]),
        (["other", "--kafka=4.4.0"], 1, ["test_other"]),
        (["refused"], 1, ["test_refused"]),
        (["test", "--kafka=4.4.0"], 0, ["test_other"]),
        (["other"], 0, []),
    ],
)
def test_a_session_that_asks_for_kafka_fails_unless_a_test_has_run_there(pytester, monkeypatch, arguments, code, named):
    monkeypatch.setattr(scenario_hooks, "load", lambda _entry: str)  # no build is needed
    pytester.makepyfile(test_it=ON_KAFKA)
    result = pytester.runpytest_inprocess(*OPTIONS, "-k", *arguments)
    assert (result.ret, re.findall(r"logproof: test_it.py::(\w+)", result.stdout.str())) == (code, named)
