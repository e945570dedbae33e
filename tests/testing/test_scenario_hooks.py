"""The run of a scripted test is saved if it fails, or on request, and `logproof replay` tells and draws it."""

import json
import re
import shlex

import pytest

from logproof.simulator import Pause, save_run, start_cluster
from tests.command_line import logproof
from tests.reports.pages.parsed_page import Page

pytest_plugins = ["pytester"]
TESTS = """
from logproof.simulator import Isolate, start_cluster

def test_wrong_belief():
    with start_cluster("orders", acks=1) as cluster:
        cluster.apply(Isolate(0))
        cluster.send()
        cluster.run_for(500)
        cluster.end_faults()
        cluster.run_for(500)
        assert cluster.replica(0).log == [0]

def test_right_belief():
    with start_cluster("orders") as cluster:
        cluster.send()
"""


def test_pytest_names_the_command_for_a_failed_run_and_draws_a_passing_one_on_request(pytester):
    pytester.makepyfile(test_beliefs=TESTS)
    result = pytester.runpytest_subprocess("--save-runs", "runs", "-p", "no:xdist")
    result.assert_outcomes(passed=1, failed=1)
    command = re.search(r"logproof (replay .* --html run\.html)", result.stdout.str())[1]
    code, output = logproof(*shlex.split(command))
    assert code == 2
    assert output[0].startswith("the test has failed: assert [] == [0]")
    assert "drops m0" in (pytester.path / "run.html").read_text(encoding="utf-8")
    page = re.search(r"test_right_belief: drew (.*)", result.stdout.str())[1]
    assert "Broker 0 appends m0" in (pytester.path / page).read_text(encoding="utf-8")


OTHER_FAILURES = """
import pytest
from logproof.simulator import start_cluster

@pytest.fixture(scope="module")
def started():
    with start_cluster("orders") as cluster:
        yield cluster

def test_first_use(started):
    started.send()

def test_in_a_fixture(started):
    assert started.messages.stored == []

def test_after_the_with():
    with start_cluster("orders") as cluster:
        cluster.send()
    assert cluster.messages.stored == []

def test_other_error():
    with start_cluster("orders") as cluster:
        cluster.send()
        {}["missing"]

def test_an_expected_error_keeps_its_message():
    with pytest.raises(ValueError, match=r"the members are ..$"), start_cluster("orders") as cluster:
        cluster.owned_by(99)

def test_without_a_cluster():
    assert False
"""


def test_each_failed_scenario_has_its_story_and_its_saved_run(pytester):
    pytester.makepyfile(test_failures=OTHER_FAILURES)
    output = pytester.runpytest_subprocess("-p", "no:xdist", "-rN").stdout.str()
    _, *parts = re.split(r"(?m)^_+ (test_\w+) _+$", output)
    stories = dict(zip(parts[::2], parts[1::2], strict=True))
    assert "logproof replay" not in stories.pop("test_without_a_cluster")
    assert list(stories) == ["test_in_a_fixture", "test_after_the_with", "test_other_error"]
    for story in stories.values():
        (file,) = re.findall(r"logproof replay (\S+)", story)
        assert "the test: Send" in story
        assert json.loads((pytester.path / file).read_text(encoding="utf-8"))["failure"]


def deliver_outdated_commit(bug):
    cluster = start_cluster("orders", members=2, protocol="eager", bug=bug)
    zombie, successor = cluster.members
    late_commit = cluster.hold("OffsetCommit", sender=zombie)
    cluster.apply(Pause(zombie))
    cluster.run_until(lambda: cluster.owned_by(successor))
    cluster.send(3)
    cluster.run_until(lambda: cluster.fetch_offsets() == {"orders-0": 3})
    late_commit.deliver()
    return cluster


def test_a_refused_commit_is_drawn_and_nothing_is_red(tmp_path):
    page = save_run(deliver_outdated_commit(None), tmp_path / "new" / "zombie").read_text(encoding="utf-8")
    assert "refuses the OffsetCommit (generation 1, offset 0 of orders-0) of consumer 202" in page
    assert not re.search(r'class="(box|row|cell|note) [^"]*wrong', page)
    assert logproof("replay", tmp_path / "new" / "zombie.json")[0] == 2


def test_an_accepted_commit_is_drawn_with_the_offset_that_it_overwrites(tmp_path):
    cluster = deliver_outdated_commit("unfenced_commit")
    assert cluster.has_failed()
    page = save_run(cluster, tmp_path / "zombie.html")
    caption = Page(page.read_text(encoding="utf-8")).texts_in("figcaption")[0]
    assert (
        "of consumer 202. That overwrites offset 3 of orders-0 with 0. It must refuse it: its sender is no" in caption
    )
    assert logproof("replay", tmp_path / "zombie.json", "--svg", tmp_path / "zombie.svg")[0] == 1


def test_a_tests_own_words_are_saved_and_stay_text(tmp_path):
    cluster = start_cluster("orders")
    cluster.note("<script>\u00a0\U0001f469\u200d\x1b")
    cluster.send()
    page = save_run(cluster, tmp_path / "run")
    assert "&lt;script&gt;" in page.read_text(encoding="utf-8")
    code, lines = logproof("replay", tmp_path / "run.json")
    assert code == 2
    assert "\x1b" not in "".join(lines)


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"version": 5}, "a newer logproof"),
        ({"events": [{"event": "poll", "client": 999, "at": 0}]}, "events[0]"),
        ({"calls": [{"at": 0}]}, "calls[0]"),
        ({"failure": 5}, "failure"),
    ],
)
def test_a_wrong_file_is_refused_with_its_place(change, message, tmp_path, capsys):
    file = save_run(start_cluster("orders"), tmp_path / "run").with_suffix(".json")
    file.write_text(json.dumps(json.loads(file.read_text(encoding="utf-8")) | change), encoding="utf-8")
    assert logproof("replay", file)[0] == 2
    assert message in capsys.readouterr().err
