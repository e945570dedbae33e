"""Runs in which retention or compaction is always at work. The main spec follows them, and refuses harmful steps."""

from dataclasses import replace

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import draw_scenario, draw_scenario_of
from logproof.checkers.simulator.scenario import SPECS
from logproof.checkers.simulator.simulation import Simulation
from tests.checkers.reference.cluster.test_legal_choices import changed_model

LOOKUP = "        epoch, end = self.log.end_of_epoch(response.epoch)\n        self.truncate("
TO_THE_START = "        if self.log.start_offset > 0:\n            return self.truncate(self.log.start_offset)\n"
CLAMPED = "max(min(response.high_watermark, log.end_offset), log.start_offset)"


def run_with_retention(seed):
    return run_with_removals(seed, retention_ms=150)


def run_with_removals(seed, *, has_disk=False, **settings):
    options = RunOptions("replication")
    system = draw_scenario(seed, options, SPECS).system
    configs = (("message.timestamp.type", "LogAppendTime"),)
    topics = tuple(replace(topic, configs=configs, **settings) for topic in system.cluster.topics)
    disk = system.cluster.disk if has_disk else None
    cluster = replace(system.cluster, quorum=None, disk=disk, topics=topics, log_cleanup_interval_ms=50)
    scenario = draw_scenario_of(choices_from_seed(seed), replace(system, cluster=cluster), options, SPECS)
    return Simulation(scenario, seed).run()


def test_a_leader_with_an_empty_log_has_a_high_watermark_at_its_end():
    simulation = run_with_retention(9)
    assert simulation.violations == []
    taken = simulation.spec_checkers[0].spec_run().actions
    assert {"replica_advance_log_start", "leader_answer_with_log_start", "follower_start_over"} <= taken


@pytest.mark.parametrize(("seed", "has_disk"), [(1, False), (133, True)])
def test_a_follower_may_truncate_into_a_gap_of_compaction(seed, has_disk):
    simulation = run_with_removals(seed, has_disk=has_disk, is_compacted=True, retention_ms=None)
    assert simulation.violations == []
    assert "follower_truncate_in_gap" in simulation.spec_checkers[0].spec_run().actions


def test_an_empty_log_goes_on_after_an_unclean_election():
    simulation = run_with_retention(1)
    assert simulation.violations == []
    assert "follower_forget_lost_records" in simulation.spec_checkers[0].spec_run().actions


@pytest.mark.parametrize(
    ("old", "new", "seed", "action", "clause"),
    [
        (LOOKUP, TO_THE_START + LOOKUP, 23, "follower_take_response", "REP-4"),
        (
            CLAMPED,
            "min(response.high_watermark, log.end_offset)",
            2,
            "follower_append_with_other_high_watermark",
            "REP-2",
        ),
    ],
    ids=["a follower truncates to its log start", "a high watermark falls below the log start"],
)
def test_the_spec_refuses_a_harmful_follower(old, new, seed, action, clause):
    with changed_model("cluster/replica.py", old, new):
        violation = run_with_retention(seed).violation
    assert (violation.check, violation.property, violation.clause) == ("spec", action, clause)
