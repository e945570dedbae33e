"""A scenario that does not do what its author meant gets an error or the verdict unknown, and never a pass."""

import re
from dataclasses import replace

import pytest

from logproof import simulator as s
from logproof.checkers.simulator.bugs import PARTS, bugs_of, version_for
from logproof.checkers.simulator.simulation import Simulation
from logproof.checkers.simulator.story import Line, Narrative
from logproof.checkers.simulator.story.text import story_lines

SENDS = (s.Send(when=s.Every(10)),)


def drive(*steps, topics=(), workload=SENDS, **features):
    """Each step is a time to run for, an action, or "heal"."""
    simulation = Simulation(s.Scenario(s.cluster_with(*topics, **features), workload))
    for step in (*steps, "heal"):
        if isinstance(step, s.Action):
            simulation.apply(step)
        elif step == "heal":
            simulation.heal()
        else:
            simulation.run_for(step)
    return simulation


@pytest.mark.parametrize(
    ("make", "reason"),
    [
        (lambda: drive(s.Isolate(s.Leader("orders")), 50), "(the leader of orders-0): it was not possible at 0 ms"),
        (lambda: drive(50, s.Kill(s.Leader("orders", 5))), "(the leader of orders-5): it was not possible at 50 ms"),
        (lambda: drive(50, s.FailDisk(0)), "FailDisk(0): it was not possible"),
        (lambda: drive(50, "heal", s.Stop(0), 50), "the workload under Stop(0): `heal` had ended it"),
        (lambda: drive(50, workload=()), "no record was committed"),
        (lambda: drive(50, workload=(), members=1), "no record was committed"),
        (
            lambda: drive(50, topics=[s.Topic("orders", configs=(("max.message.bytes", "1"),))]),
            "no record was committed",
        ),
    ],
)
def test_what_was_not_tried_is_no_pass(make, reason):
    simulation = make()
    assert simulation.verdict == "unknown"
    assert reason in s.explain(simulation)


def test_an_action_may_be_tried_until_it_is_possible():
    pause = s.Pause(s.Leader("orders"), 10)
    assert drive(pause, 50, pause, 50).verdict == "holds"


def test_lists_disks_and_the_name_classic_are_taken():
    assert s.Kill([1, 2]) == s.Kill((1, 2))
    assert s.cluster_with(members=1, protocol="classic") == s.cluster_with(members=1, protocol="eager")
    assert drive(50, s.FailDisk(1), 50, disks=True).verdict == "holds"


@pytest.mark.parametrize(
    ("make", "message"),
    [
        (lambda: s.Kill("orders"), "Kill: target='orders': must be a whole number or Role or "),
        (lambda: s.Kill(0, when=100), "when=100: must be a trigger, such as At(100)"),
        (lambda: s.Kill(0, 0.5), "duration_ms=0.5: must be a whole number"),
        (lambda: s.Kill(0, -1), "duration_ms=-1: must not be negative"),
        (lambda: s.Pause(0, range(5, 5)), "a range that is not empty"),
        (lambda: s.Isolate(0, only="send"), "only='send': must be one of sent, received"),
        (lambda: s.ElectLeader(1), "target=1: must be Leader or Coordinator"),
        (lambda: s.SplitNetwork("halves"), "shapes='halves': must be a tuple"),
        (lambda: s.AnyOf("brokers"), "nodes=('brokers',): must be a tuple of (Role or a whole number)"),
        (lambda: s.Leader(0), "topic=0: must be a name or None"),
        (lambda: s.At(0.5), "ms=0.5: must be a whole number"),
        (lambda: s.Every(10, times=-1), "times=-1: must not be negative"),
        (lambda: drive(-100), "run_for(-100): must be a whole number of ms"),
        (lambda: drive(s.Send(when=s.Every(5))), "an action with `when` belongs in the Scenario"),
        (lambda: drive(s.Kill(s.Coordinator("grp")), members=1), "there is no group 'grp'; this system has g"),
        (lambda: drive(s.WriteMetadata()), "for a system of controllers alone"),
        (lambda: drive(s.ChangeVoters(100)), "for a system of controllers alone"),
        (lambda: drive(s.FailDisk(100)), "only for brokers, and not for controller 100"),
        (lambda: drive(s.ShutDown(200)), "only for brokers, and not for producer 200"),
        (lambda: drive(s.RestartInTurn(100)), "only for brokers, and not for controller 100"),
        (lambda: drive(s.Stall(0, 10)), "only for members, and not for broker 0"),
        (lambda: drive(s.CloseConsumer(201)), "only for members, and not for consumer 201"),
        (lambda: drive(s.Resign(0)), "only for controllers, and not for broker 0"),
        (lambda: drive(s.TakeSnapshot(0)), "only for controllers, and not for broker 0"),
        (lambda: s.cluster_with(members=-1), "members=-1: must be 0 to 100"),
        (lambda: s.cluster_with(bug="aborted_list_missing"), "lacks the part that has the bug; add transactions=2"),
        (lambda: s.cluster_with(bug="late_end", transactions=2), "add transactions=1"),
        (lambda: s.cluster_with(bug="no_pre_vote"), "add controllers=3"),
        (lambda: s.cluster_with(bug="unfenced_commit"), "add members=2"),
        (lambda: s.cluster_with(bug="start_offset_in_memory"), "add share_members=2"),
        (lambda: s.cluster_with(bug="last_batch_only", acks=1), 'add acks="all"'),
    ],
)
def test_a_mistake_is_named(make, message):
    with pytest.raises(ValueError, match=re.escape(message)):
        make()


def test_a_cluster_with_all_parts_takes_every_bug():
    for bug in PARTS:
        version = version_for(bugs_of(bug)) or 2
        parts = {"controllers": 3, "members": 2, "share_members": 2, "transactions": version}
        assert s.cluster_with(bug=bug, **parts) != s.cluster_with(**parts), bug


@pytest.mark.parametrize("action", [s.Send(), s.Kill(s.Leader("orders")), s.Kill(s.Coordinator("g"))], ids=str)
def test_controllers_alone_have_no_topics(action):
    with pytest.raises(TypeError, match="only controllers"):
        Simulation(s.Scenario(s.QuorumSettings())).apply(action)


def test_a_story_says_why_its_times_go_back():
    line = Line(1, 50, "resigns", 100, None)
    for at, is_said in ((60, False), (40, True)):
        story = Narrative("3 controllers", {100: "controller 100"}, (line, replace(line, number=2, at=at)))
        assert ("by the clock of its node" in "".join(story_lines(story))) == is_said
