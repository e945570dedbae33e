"""The report for maintainers tells a needed part of a spec from one that is not."""

import runpy

import pytest

from logproof.simulator import start_cluster
from tools.unneeded import __main__ as report
from tools.unneeded.by_runs import FollowedRun, RunNeeds
from tools.unneeded.guards import name_of, own_parts_of, proof_needs

LOST_FETCH = "fetch_is_lost: s.fetches[follower].stage == state.NOTHING"


def part_of(spec, name):
    (part,) = (omission for omission in own_parts_of(spec) if name_of(omission) == name)
    return part


def test_the_proof_needs_a_guard_of_an_election_but_not_that_of_a_lost_fetch():
    needs = proof_needs("whole_replication")
    of_election = "controller_elect_leader: not can_change_partition(s, leader_epoch)"
    assert needs.is_needed(part_of("whole_replication", of_election))
    assert not needs.is_needed(part_of("whole_replication", LOST_FETCH))


def test_a_control_needs_an_effect_without_which_the_theorem_is_vacuous():
    needs = proof_needs("partition_log")
    effect = part_of("partition_log", "replica_move_log_start: s.log_starts[replica] = start")
    assert not needs.breaks_an_obligation(effect)
    assert needs.is_needed(effect)


def test_a_run_needs_the_record_that_it_reads_but_not_a_flag_that_stays_false():
    with start_cluster("orders") as cluster:
        cluster.send(2)
    journals = [one.states for one in cluster.spec_checkers if one.oracle.instance.spec.name == "partition_log"]
    needs = RunNeeds(list(map(FollowedRun, journals)), own_parts_of("partition_log"))
    assert needs.is_needed(part_of("partition_log", "log_commit: s.entries[offset].record = record"))
    assert not needs.is_needed(part_of("partition_log", "log_commit: s.entries[offset].is_optional = is_optional"))


def test_the_report_names_only_what_is_not_needed(monkeypatch):
    parts = own_parts_of("partition_log")
    monkeypatch.setattr(report, "is_needed", lambda part: part is not parts[0])
    _, guard, _, *conditions = report.report_on("partition_log")
    assert guard == f"  {parts[0]}"
    # Without it, the index is -1. That is a fault, so the property is false in the same states.
    assert conditions == ["  consumers_see_the_log: 0 < reader.position"]


def test_the_program_refuses_an_unknown_spec(monkeypatch, capsys):
    monkeypatch.setattr("sys.argv", ["unneeded", "partition_lag"])
    with pytest.raises(SystemExit, match="2"):
        runpy.run_path(report.__file__, run_name="__main__")
    assert "partition_log" in capsys.readouterr().err
