"""In a run, a reset needs a cause, and an answer to OffsetFetch counts from when its offsets are read."""

import json
from pathlib import Path

import pytest

from logproof.checkers.reference.end_to_end.assumptions import value_in
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.reference.scenes.groups import commit_from_outside, former_coordinator
from logproof.checkers.search.scripts import choices_from_script
from logproof.checkers.simulator.scripted.surroundings import ON_START, setting
from logproof.model.client.fetcher import Position
from logproof.model.group.coordinator.coordinator import Coordinator
from logproof.model.protocol import OffsetCommitResponse, OffsetFetchResponse
from logproof.simulator import CloseConsumer, start_cluster
from tests.checkers.reference.cluster.test_offset_specs import run_groups
from tests.usual_settings import ASSIGNS_AT_ONCE, KIP_848


def checker_of(cluster, spec):
    return next(one for one in cluster.spec_checkers if one.oracle.instance.spec.name == spec)


def steps_of(cluster, spec):
    checker = checker_of(cluster, spec)
    assert checker.find_wrong_step() is None
    return checker.trace_check.steps_by_action()


@pytest.mark.parametrize(("has_marks", "answers"), [(False, 1), (True, 0)])
def test_a_replaced_coordinator_answers_only_without_marks(has_marks, answers):
    clusters = []
    with setting(ON_START, clusters.append):
        former_coordinator("consumer", has_marks=has_marks)
    steps = steps_of(clusters[0], "group_offsets")
    assert steps["former_coordinator_answer_fetch"] == steps["member_begin_at_outdated_answer"] == answers


def test_an_admin_client_gets_its_offsets_with_marks():
    with start_cluster(members=1, group_settings=ASSIGNS_AT_ONCE | {"offset_fetch_waits_for_mark": True}) as cluster:
        cluster.send()
        cluster.run_until(lambda: cluster.fetch_offsets() == {"orders-0": 1})


@pytest.mark.parametrize("seed", range(6))
def test_random_runs_hold_with_marks(seed):
    assert run_groups(seed, offset_fetch_waits_for_mark=True).violation is None


def test_a_response_may_wait_behind_the_acknowledgement_of_a_later_commit(monkeypatch):
    take_responses = Coordinator.take_responses
    held = []
    overtaken = []

    def hold_offsets_until_a_commit(self):
        if any(isinstance(response, OffsetCommitResponse) for _, response in self.ready):
            self.ready += held
            overtaken.extend(held)
            held.clear()
        elif not overtaken:
            held.extend(one for one in self.ready if isinstance(one[1], OffsetFetchResponse))
            self.ready = [one for one in self.ready if one not in held]
        return take_responses(self)

    checks = {"offsets_check_interval_ms": 20, "commits_old_positions": False, "auto_commit_interval_ms": 20}
    with start_cluster(members=1, group_settings=ASSIGNS_AT_ONCE | checks) as cluster:
        cluster.run_for(100)
        monkeypatch.setattr(Coordinator, "take_responses", hold_offsets_until_a_commit)
        cluster.run_until(lambda: held)
        cluster.send()
        cluster.run_until(lambda: overtaken)
    assert overtaken[0][1].offsets[0].offset == 0


def test_a_reset_to_latest_without_a_committed_offset_excuses_the_records_that_it_passes():
    with start_cluster(
        members=1, late_members=1, consumer_settings=KIP_848 | {"auto.offset.reset": "latest"}
    ) as cluster:
        cluster.send()
        cluster.start_member(cluster.members[0])
        cluster.run_for(300)
    assert steps_of(cluster, "end_to_end")["member_skip"] == 1
    assert value_in(checker_of(cluster, "end_to_end"), "outcomes", 0, "is_reset_over")


def test_a_position_from_a_seek_that_the_leader_refuses_is_a_cause():
    settings = {"auto.offset.reset": "latest", "enable.auto.commit": False}
    with start_cluster(
        members=2,
        late_members=1,
        consumers=0,
        by_hand=True,
        consumer_settings=KIP_848 | settings,
        allow=["missed_by_group"],
    ) as cluster:
        first, second = cluster.members
        cluster.run_for(100)
        cluster.seek(first, "orders-0", 1)
        cluster.commit(first)
        cluster.apply(CloseConsumer(first))
        cluster.run_for(100)
        cluster.start_member(second)
        reset = cluster.hold("ListOffsets", sender=second)
        cluster.send(3)
        reset.deliver()
        cluster.run_for(100)
    steps = steps_of(cluster, "end_to_end")
    assert (steps["leader_refuse_position"], steps["member_skip"]) == (1, 1)


def test_a_reset_without_a_cause_is_refused(monkeypatch):
    cluster = start_cluster(members=1, consumers=0, consumer_settings=KIP_848 | {"auto.offset.reset": "latest"})
    cluster.run_for(100)
    cluster.send()
    cluster.run_until(lambda: cluster.messages.processed)
    monkeypatch.setattr(Position, "handle_fetch", lambda self, result, _now: result.records and self.reset())
    cluster.wanted = "member_skip"
    cluster.send()
    cluster.run_for(200)
    checker = checker_of(cluster, "end_to_end")
    assert checker.rule_of(checker.find_wrong_step()).clause == "END-1.processed"
    assert cluster.has_failed()


@pytest.mark.parametrize("offset", [1, 99])
def test_a_refused_commit_from_outside_excuses_nothing(offset):
    with start_cluster(members=1) as cluster:
        cluster.send()
        commit_from_outside(cluster, 0, offset)
        cluster.send()
        cluster.run_until(lambda: len(cluster.messages.processed) == 2)
    steps = steps_of(cluster, "end_to_end")
    assert (steps["client_send_commit"], steps["member_process"]) == (1, 2)
    assert not value_in(checker_of(cluster, "end_to_end"), "outcomes", 0, "is_committed_over")


def test_a_group_that_begins_before_its_coordinator_has_committed_anything_has_had_no_fail_over():
    """In this run, a new coordinator appends the first commits of a group before any batch of its epoch commits."""
    script = json.loads(Path(__file__).with_name("first_commits_of_a_new_coordinator.json").read_text())
    assert FUZZERS["group-offsets"].with_bug().run(choices_from_script(script)).violation is None
