"""The journals of offsets and of groups report what members do, and the specs of groups follow their commits."""

from dataclasses import replace

import pytest

from logproof.checkers.oracle.spec_checker import SpecChecker
from logproof.checkers.reference.offsets.mapping.offset_states import MANY_COMMITS, Offset, OffsetStates
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import draw_scenario
from logproof.checkers.simulator.scenario import SPECS
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.client.group_member import GroupMember
from logproof.model.group.settings import Protocol, Settings

CLIENT = 7


def run_groups(seed, **settings):
    scenario = draw_scenario(seed, RunOptions("groups"), SPECS)
    groups = tuple(replace(group, **settings) for group in scenario.system.cluster.groups)
    system = replace(scenario.system, cluster=replace(scenario.system.cluster, groups=groups))
    simulation = Simulation(replace(scenario, system=system), seed)
    simulation.run()
    return simulation


def checker_of_the_group(simulation):
    (checker,) = (one for one in simulation.spec_checkers if one.oracle.instance.spec.name.endswith("_group_offsets"))
    return checker


def journal_with_three_committed_records():
    journal = OffsetStates((), Settings(commits_before_processing=True), first_offset=0, now_ms=0)
    journal.take(CLIENT)
    journal.answer_fetch(CLIENT, Offset(), is_former=False)
    journal.begin(CLIENT, Offset().offset, Offset().leader_epoch)
    journal.write("member_receive", journal.member_of(CLIENT), 3)
    commit = journal.send_commit(CLIENT, Offset(3))
    journal.write_commit(commit, Offset(3))
    journal.store_commit(commit, Offset(3), committed_ms=0)
    journal.acknowledge(commit)
    return journal


def refused_clause(journal):
    checker = SpecChecker("offset", journal)
    wrong_step = checker.find_wrong_step()
    return wrong_step and checker.rule_of(wrong_step).clause


@pytest.mark.parametrize(("offsets", "clause"), [([0, 1, 2], None), ([0, 1, 1], "OFF-2.once"), ([3], "OFF-2.once")])
def test_each_processed_record_is_a_step(offsets, clause):
    journal = journal_with_three_committed_records()
    journal.process(CLIENT, offsets)
    assert refused_clause(journal) == clause


def test_held_records_may_be_processed_after_a_reset():
    journal = journal_with_three_committed_records()
    journal.write("member_reset_position", journal.member_of(CLIENT), 9)
    journal.process(CLIENT, [0, 1, 2])
    assert refused_clause(journal) is None


@pytest.mark.parametrize(("offset", "clause"), [(Offset(), None), (Offset(3), "OFF-5")])
def test_a_new_topic_does_not_get_the_offset_of_the_deleted_one(offset, clause):
    journal = journal_with_three_committed_records()
    journal.write("operator_delete_topic")
    journal.write("operator_create_topic")
    journal.answer_for_new_topic(offset)
    assert refused_clause(journal) == clause


def test_the_specs_alone_refuse_a_member_that_keeps_held_records_of_a_lost_partition(monkeypatch):
    drop_partitions = GroupMember.drop_partitions

    def keep_held_records(member, partitions):
        held = dict(member.held)
        drop_partitions(member, partitions)
        member.held = held

    monkeypatch.setattr(GroupMember, "drop_partitions", keep_held_records)
    runs = (run_groups(seed, commits_before_processing=True) for seed in range(20))
    violation = next(violation for simulation in runs for violation in simulation.violations)
    assert violation.property == "member_process"


def test_a_run_with_many_commits_is_followed_to_its_end():
    for seed in range(40):
        simulation = run_groups(seed, auto_commit_interval_ms=1, processing_ms=1, commits_old_positions=True)
        assert simulation.violations == []
        checker = checker_of_the_group(simulation)
        is_widened = MANY_COMMITS.items() <= checker.oracle.instance.bounds.items()
        if is_widened and not checker.spec_run().outside_proof:
            return
    pytest.fail("no run has needed room for many commits")


def test_the_spec_of_a_group_follows_the_expiry_of_its_offset():
    """The members poll too seldom, so the group is often empty, and need not settle."""
    settings = {"offsets_retention_ms": 1, "offsets_retention_check_interval_ms": 5}
    for seed in range(40):
        simulation = run_groups(seed, **settings, max_poll_interval_ms=30, processing_ms=40)
        assert [violation for violation in simulation.violations if violation.check != "time"] == []
        checker = checker_of_the_group(simulation)
        if "coordinator_expire_offset" in checker.spec_run().actions:
            return
    pytest.fail("no offset has expired")


@pytest.mark.parametrize("protocol", [Protocol.COOPERATIVE, Protocol.CONSUMER])
def test_the_spec_of_a_group_follows_its_fenced_writes_and_its_fail_overs(protocol):
    wanted = {"member_send_commit", "coordinator_write_commit", "log_store_commit", "coordinator_fail_over"}
    scenarios = {seed: draw_scenario(seed, RunOptions("groups"), SPECS) for seed in range(40)}
    for seed in (seed for seed, one in scenarios.items() if one.system.cluster.groups[0].protocol is protocol):
        simulation = run_groups(seed)
        assert simulation.violations == []
        checker = checker_of_the_group(simulation)
        wanted -= checker.spec_run().actions
        if not wanted:
            break
    assert wanted == set()
