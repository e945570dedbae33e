"""Which injected bugs of the served cluster the written scripts show, and why they don't show the others."""

import pytest

from logproof.checkers.simulator.bugs import PARTS, bugs_with
from logproof.systems.blackbox.expected import Entry
from logproof.systems.blackbox.oracle import VISIBLE
from logproof.systems.blackbox.runner import Runner
from logproof.systems.blackbox.scripts import READ_EACH_REPLICA
from logproof.systems.blackbox.steps import parse_script
from logproof.systems.blackbox.suite import verify
from tests.systems.blackbox.served import ServedNodes

SHOWN = bugs_with("scripts")
MISSED = bugs_with("missed_by_scripts")
INVISIBLE = bugs_with("invisible_to_scripts")


def violated(runner, guarantee):
    verdicts, _ = verify(runner, [guarantee], "quick", 0, print, expected=[Entry(name) for name in VISIBLE])
    return {it.guarantee for it in verdicts if it.status == "violated"}


def test_each_bug_is_in_one_class():
    names = [*SHOWN, *MISSED, *INVISIBLE]
    assert len(set(names)) == len(names)
    assert {name for name, part in PARTS.items() if part == "cluster"} <= set(names) <= set(PARTS)


@pytest.mark.parametrize(("bug", "rule"), [(None, None), ("kip_101_lookup", "read_then_lost")])
def test_logs_that_diverge_in_two_elections_are_told_apart(tmp_path, bug, rule):
    text = (
        "plain send 0; lag-1; plain acks 1; stall; admin elect 1; plain acks 1; admin elect 2; "
        f"heal; {READ_EACH_REPLICA}"
    )
    with Runner(ServedNodes(tmp_path, bug)) as runner:
        (played,) = runner.play([parse_script(text)])
    assert (played.violation and played.violation.property, played.stuck, played.skipped) == (rule, "", "")


@pytest.mark.deep
@pytest.mark.parametrize("bug", SHOWN)
def test_an_injected_bug_fails_its_guarantee(tmp_path, bug):
    size = 2 if bug == "returning_member_needs_room" else 100
    version = 1 if bug == "timeout_keeps_epoch" else 2  # with version 2, every abort raises the epoch
    with Runner(ServedNodes(tmp_path, bug, group_max_size=size, transaction_version=version)) as runner:
        assert SHOWN[bug].split()[-1] in violated(runner, SHOWN[bug].split()[0])


@pytest.mark.deep
def test_a_full_group_is_no_violation(tmp_path):
    with Runner(ServedNodes(tmp_path, group_max_size=2)) as runner:
        assert [it.status for it in verify(runner, ["GRP-3"], "quick", 0, print).verdicts] == ["holds"]


@pytest.mark.deep
def test_a_leader_that_ignores_the_epoch_of_a_fetch_violates_fencing(tmp_path):
    async def ignore_epoch(call, serve):
        for topic in call.body["topics"] if call.api == "Fetch" else ():
            for partition in topic["partitions"]:
                partition["current_leader_epoch"] = -1
        return await serve()

    target = ServedNodes(tmp_path)
    target.cluster._listeners.intercept = ignore_epoch
    with Runner(target) as runner:
        assert violated(runner, "REP-5") == {"REP-5"}


@pytest.mark.deep
def test_a_replica_that_never_catches_up_is_a_violation(tmp_path):
    target = ServedNodes(tmp_path)
    target.cut = lambda *_: target.cluster._run(target.set_cuts, target.live.down | target.lagging, set())
    with Runner(target, 3) as runner:
        (played,) = runner.play([parse_script("plain send 0; kill; plain send 0; reader replicas")])
    assert played.violation.property == "isr_stays_small"
