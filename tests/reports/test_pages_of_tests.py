"""The page of a test's run names the test and its failed check, and blames only what is wrong."""

import json
import re

from logproof.simulator import Kill, save_run, start_cluster
from tests.command_line import logproof

pytest_plugins = ["pytester"]

LOSES_A_RECORD = """
from logproof.simulator import start_cluster, under_all_faults

def nothing_is_lost(cluster):
    assert cluster.messages.lost == [], "a receipt has vanished"

@under_all_faults(1, at_the_end=nothing_is_lost)
def test_acks_1():
    with start_cluster("orders", acks=1, consumers=0, allow=["lost_write"]) as cluster:
        cluster.send()
"""


def test_a_page_names_its_test_and_the_failed_check_and_marks_no_right_step(pytester):
    pytester.runpytest_subprocess("-p", "no:asyncio", "-p", "no:benchmark", pytester.makepyfile(test_a=LOSES_A_RECORD))
    (run,) = pytester.path.glob(".pytest_cache/d/logproof/*.run.json")
    logproof("replay", run, "--html", "run.html")
    page = (pytester.path / "run.html").read_text()
    assert re.search(r"<h1>The run of test_a\.py::test_acks_1, .*a receipt has vanished.*the faults: ", page)
    assert not re.search(r'<tr[^>]*class="wrong"', page)


def test_a_coordinator_keeps_a_member_that_has_restarted(tmp_path):
    with start_cluster("orders", members=2, consumers=0) as cluster:
        member = cluster.members[0]
        cluster.apply(Kill(member, duration_ms=10))
        cluster.run_for(60)
        page = save_run(cluster, tmp_path / "run").read_text()
    assert f"has consumer {member} as a member" in page
    assert f"no longer has consumer {member}" not in page
    assert json.loads((tmp_path / "run.json").read_text())["test"].endswith("that_has_restarted")
