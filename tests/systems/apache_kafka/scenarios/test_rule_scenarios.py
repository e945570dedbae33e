"""Each rule that is declared faithful has its evidence on Apache Kafka, or is listed as having none."""

import re
from pathlib import Path

import pytest

from logproof.checkers.simulator.kafka_rules import RULES
from tests.systems.apache_kafka.classes import test_controller, test_groups
from tests.systems.apache_kafka.scenarios.drawn_programs import KAFKA
from tests.systems.apache_kafka.scenarios.rule_scenarios import SCENARIOS, play, play_both, read_answers

pytestmark = pytest.mark.ignores_notes
ANSWERS = read_answers()
SHOWN_BY = {
    "follower_state_kept_by_returning_leader": "returning_leader",
    "known_metadata_ends_request": "forgotten_expansion",
    "removed_epoch_ends_at_log_start": "deleted_divergence",
    "removed_replica_stays_in_elr": "removed_replica",
    "reassignment_keeps_old_lists": "second_reassignment",
    "last_known_leader_is_elected": "last_known_leader",
    "topic_id_ignored": "reused_topic_name",
    "in_flight_limit_per_connection": "overtaken_batches",
    "doubtful_batches_written_again": "batch_behind_an_expired_one",
    "buffer_kept_for_new_leader": "stale_buffer",
    "connected_broker_is_asked": "isolated_leader",
    "waiting_poll_returns_at_once": "idle_member",
    "last_batch_only": "suspended_producer",
    "inherited_partitions_lack_epoch": "inherited_commit",
    "epoch_kept_on_unsubscribe": "kept_epoch",
    "empty_commit_succeeds": "empty_commit",
    "commit_sent_without_epoch": "epochless_commit",
    "queued_assignment_survives": "outdated_assignment",
    "expiry_by_commit_time": "expired_offsets",
    "missed_generation_ignored": "missed_generation",
    "rebalance_forgotten": "abandoned_partition",
    "full_heartbeat_omits_untaken": "untaken_partition",
    "dropped_topics_go_first": "dropped_topic",
    "rebootstrap_begins_rebalance": "outage_of_all_brokers",
    "returning_member_needs_room": "full_group",
    "second_join_refused": "second_join",
    "revoked_without_commit": "uncommitted_handover",
    "poll_leaves_timer_running": "uncounted_poll",
    "poll_commits_its_records": "early_auto_commit",
    "any_epoch_fences": "fenced_successor",
    "late_commit_is_invalid": "fatal_late_commit",
    "late_end": "late_end",
    "late_marker": "delayed_marker",
    "loaded_decision_sent_at_once": "uncommitted_decision",
    "leaderless_marker_skipped": "skipped_marker",
}
IN_LOCK_STEP = (
    *("abandoned_join_replaces_member", "generation_reused", "min_isr_change_keeps_partition_epoch"),
    *("min_isr_change_clears_elr", "min_isr_of_first_partition", "elr_kept_when_disabled", "elr_index_is_stale"),
    "directory_index_is_stale",
)
"""Without one of these, the reference departs from the stored answers of Kafka's group coordinator or controller."""
WITHOUT_STORED_ANSWER = {
    "follower_state_kept_on_readd": "it decides nothing beside follower_state_kept_by_returning_leader",
    "refused_request_arrives_again": "a held AlterPartition can't arrive after its retry",
    "observer_refuses_pre_votes": "a scenario on Kafka can't change the voters",
    "removed_leader_starts_no_election": "a scenario on Kafka can't change the voters",
    "load_activates_any_coordinator": "only Kafka has a thread to hold, and its load takes no time otherwise",
    "owners_known_by_epoch": "a scenario on Kafka can't compact the log of offsets",
    "any_previous_epoch_is_retry": "the successor must use version 1, and the fenced producer version 2",
    "memory_kept_on_reelection": "a scenario on Kafka has no share group",
    "start_offset_in_memory": "a scenario on Kafka has no share group",
}
"""Only runs on real processes have shown these harms. Nothing compares the reference's rule with Kafka's."""
DIFFERENCES = {
    ("late_end", "rule"): {"verdict": "violated"},
    ("last_known_leader", "rule"): {"verdict": "violated"},
}
"""What the reference shows in the place of Kafka's answer. docs/reference/differences.md lists each."""
HIDDEN_BY = {"poll_leaves_timer_running": ["early-auto-commit"]}
"""The findings that a scenario meets only once its own rule is corrected."""
NEVER_RECOVER = "skipped_marker", "abandoned_partition"
"""Their healing takes long."""


def expected(name, case):
    return ANSWERS[name][case] | DIFFERENCES.get((name, case), {})


def test_each_faithful_rule_has_one_entry():
    assert sorted([*SHOWN_BY, *IN_LOCK_STEP, *WITHOUT_STORED_ANSWER]) == sorted(RULES)
    assert set(IN_LOCK_STEP) <= {*test_groups.RULES, *test_controller.CONTROLLER_BUGS}
    assert list(ANSWERS) == list(SCENARIOS)


def test_the_manual_lists_each_difference():
    page = (Path(__file__).parents[4] / "docs/reference/differences.md").read_text(encoding="utf-8")
    section = page.partition("## Kafka's rules in a scenario")[2].partition("\n## ")[0]
    assert re.findall(r"\d+", section)[:3] == [str(len(rules)) for rules in (RULES, SHOWN_BY, IN_LOCK_STEP)]
    listed = re.findall(r"\w+", " ".join(re.findall(r"(?m)^\| (`.*?) \|", section)))
    assert sorted(listed) == sorted(name for name, _ in DIFFERENCES)
    for (name, case), own in DIFFERENCES.items():
        assert all(ANSWERS[name][case][key] != value for key, value in own.items())


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.deep) if name in NEVER_RECOVER else name for name in SCENARIOS]
)
def test_the_reference_gives_kafkas_answer(name):
    assert play(name, is_control=False) == expected(name, "rule")


@pytest.mark.one_by_default("untaken_partition")
@pytest.mark.parametrize("name", SCENARIOS)
def test_the_reference_gives_kafkas_answer_to_the_control(name):
    assert play(name, is_control=True) == expected(name, "control")


@pytest.mark.parametrize("rule", SHOWN_BY)
@pytest.mark.one_by_default
def test_the_answer_is_another_without_the_rule(rule):
    name = SHOWN_BY[rule]
    assert ANSWERS[name]["rule"] != ANSWERS[name]["control"]
    assert ANSWERS[name]["control"]["verdict"] == "holds"
    assert "fails its assertion" not in ANSWERS[name]["control"]
    corrected = play(name, is_control=False, corrected=[RULES[rule], *HIDDEN_BY.get(rule, ())])
    assert corrected not in (ANSWERS[name]["rule"], expected(name, "rule"))
    assert corrected["verdict"] != "violated"


@pytest.mark.real
@pytest.mark.usefixtures("on_kafka")
@pytest.mark.parametrize("name", SCENARIOS)
def test_kafka_gives_the_stored_answers(name):
    assert play_both(name, KAFKA) == ANSWERS[name]
