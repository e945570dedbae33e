"""The check of guards and effects tells a needed part from one that is not, and its reasons name real parts."""

import pytest

from logproof.checkers.prove.proof import WHOLE
from logproof.checkers.verify.needed_parts import checks
from logproof.checkers.verify.needed_parts.by_runs import FollowedRun, RunNeeds
from logproof.checkers.verify.needed_parts.checks import PROOFS, find_problems, name_of, own_parts_of, proof_needs
from logproof.simulator import start_cluster

LOST_FETCH = "fetch_is_lost: s.fetches[follower].stage == state.NOTHING"


def part_of(spec, name):
    (part,) = (omission for omission in own_parts_of(spec) if name_of(omission) == name)
    return part


@pytest.mark.parametrize("spec", PROOFS)
def test_each_reason_is_about_a_part_of_its_spec(spec):
    assert checks.parts_with_reasons(spec)
    assert list(find_problems(spec, [])) == []


def test_a_deleted_part_is_noticed_by_its_reason(monkeypatch):
    others = [omission for omission in own_parts_of("whole_replication") if name_of(omission) != LOST_FETCH]
    monkeypatch.setattr(checks, "own_parts_of", lambda _spec: others)
    (problem,) = find_problems("whole_replication", [])
    assert problem.startswith(f"whole_replication no longer has `{LOST_FETCH}`")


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


def test_a_guard_without_a_reason_gives_no_pass(monkeypatch):
    part = part_of("whole_replication", LOST_FETCH)
    monkeypatch.setattr(checks, "own_parts_of", lambda _spec: [part])
    monkeypatch.setattr(checks, "parts_with_reasons", lambda _spec: {LOST_FETCH})
    assert checks.check_share("whole_replication", WHOLE).verdict == "holds"
    monkeypatch.setattr(checks, "parts_with_reasons", lambda _spec: set())
    outcome = checks.check_share("whole_replication", WHOLE)
    assert outcome.verdict == "unknown"
    assert outcome.problem.startswith("nothing needs the guard `s.fetches[follower].stage == state.NOTHING`")
