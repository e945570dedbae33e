"""The run that is kept of each known bug shows it, by the checker that should, and only because of the bug."""

from __future__ import annotations

from dataclasses import replace

import pytest

from logproof.checkers.host.files.json_input import parse_json
from logproof.checkers.reference.bugs import all_bugs
from logproof.checkers.reference.cluster.checks.brokers_alone import BROKER_CHECKS
from logproof.checkers.simulator.bugs import HARMLESS, KNOWN_RUNS, PROFILES
from logproof.checkers.simulator.plan import Plan
from logproof.checkers.simulator.reproduce import Search, Stage
from logproof.checkers.simulator.saved.file import known_run
from logproof.checkers.simulator.saved.settings import read_quorum, read_system
from logproof.checkers.simulator.story import build_story
from logproof.checkers.simulator.story.text import story_lines
from logproof.model.deployment import System
from tools.refresh_known_runs import is_harm

WITHOUT_A_RUN = {"truncation_below_high_watermark"}
"""It shows only after another bug, at which a run ends. tests/model/quorum/test_replication.py has both."""
WITHOUT_HARM = {
    "append_below_min_isr": "the high watermark stands still below min.insync.replicas, so nothing is acknowledged",
    "preferred_replica_kept": "the consumer forgets the replica after metadata.max.age.ms, and skips nothing",
    "late_commit_is_invalid": "only the error code differs; the transaction is aborted, and its producer is told so",
    "other_partitions_keep_sequences": "the broker refuses the batch, and the producer sends it again in a new epoch",
    "batches_given_up_leave_no_gap": "the broker refuses the next batch, which fails; no guarantee forbids that",
    "any_answer_ends_leaving": "the member owns nothing meanwhile, and joins again when the coordinator has removed it",
    "heartbeat_resets_joining_consumer": "it costs one rebalance; only an endless run of late responses never settles",
    "missed_generation_ignored": "the assignors move no partition that an absent member claims; the spec's leader may",
    "unknown_member_joins": "the member has missed a generation, so it gives up its old partitions by itself",
    "instance_joins_twice": "the spec alone states that an instance id is one member",
    "previous_epoch_refused": "the spec alone states that a member is not fenced for a lost response",
    "position_at_end_of_batch": "the spec alone refuses the skip itself, and the saved run ends there",
    "timeout_keeps_epoch": "a processor adds its partitions before it writes, so a broker refuses its late records",
}
"""The bugs whose runs end at the first difference from a spec, and why no run is known that breaks another check."""
SHOWN_BY = {
    "revocation_forgotten": "former_owners_commit_nothing",
    "old_assignment_applied": "owners_read_alone",
    "returning_member_needs_room": "static_members_get_back_in",
    "position_not_validated": "no_record_is_skipped",
    "expiry_while_rebalancing": "offsets_stay",
    "named_partitions_taken_for_all": "members_revoke_what_moves",
    "follower_state_kept_by_returning_leader": "leaders_have_acknowledged_records",
    "refusal_means_no_offset": "committed_offset_regression",
    "any_answer_ends_leaving": "consumer_",
    "processing_while_revoking": "member_hand_over",
    "commit_needs_current_epoch": "coordinator_refuse_stale_commit",
    "missed_generation_ignored": "consumer_handle_join_response",
    "generation_of_user_data_ignored": "two_owners",
    "member_ids_not_checked": "group_keeps_its_size",
    "commit_of_prefetched_records": "lost_write",
    "unfenced_commit": "zombie_write",
    "one_batch_remembered": "duplicate",
    "last_batch_only": "duplicate",
    "preferred_replica_kept": "ask",
    "follower_out_of_range_resets": "nonmonotonic_poll",
    "old_batch_confirmed_at_once": "responses_follow_commits",
    "abandoned_join_replaces_member": "static_members_keep_their_place",
}


WITH_A_RUN = [name for name in PROFILES if name not in WITHOUT_A_RUN | HARMLESS]


def test_each_run_goes_on_to_the_harm() -> None:
    assert {bug.name for bug in all_bugs() if not is_harm(bug.read_violation())} == WITHOUT_HARM.keys()


def test_nine_of_ten_runs_have_at_most_40_events() -> None:
    lengths = [len(known_run(bug).fields["events"].value) for bug in WITH_A_RUN]
    assert sum(length <= 40 for length in lengths) >= 0.9 * len(lengths)


@pytest.mark.parametrize("bug", WITH_A_RUN)
@pytest.mark.slow
def test_a_known_bug_is_found_in_its_run_and_told(bug: str) -> None:
    failure = known_run(bug).replay()
    assert SHOWN_BY.get(bug, "") in failure.violation.property
    assert max(map(len, story_lines(build_story(failure)))) <= 120


@pytest.mark.parametrize("bug", WITH_A_RUN)
@pytest.mark.slow
def test_the_same_events_are_right_without_the_bug(bug: str) -> None:
    text = (KNOWN_RUNS / f"{bug}.json").read_text().replace(f'"{bug}": true', f'"{bug}": false')
    saved, fields = known_run(bug), parse_json(text.encode(), bug).mapping()
    plan = saved.read_plan()
    system = (read_system if "cluster" in fields["settings"].mapping() else read_quorum)(fields["settings"])
    assert system != plan.system
    has_timers = not (isinstance(system, System) and system.cluster.one_step_per_event)  # or else it can't heal
    stages = tuple(Stage) if has_timers else (Stage.AT_AN_EVENT, Stage.IN_HISTORIES)
    search = Search(missing=saved.missing, stages=stages)
    if saved.search.checks == BROKER_CHECKS:  # an outside client has no history
        search = replace(saved.search, name="")
    assert search.reproduce(Plan(system, plan.steps)) is None


def test_a_run_of_release_0_9_still_fails_if_its_rule_was_split():
    """That release saved a group that stops committing as a violation of `groups_catch_up`."""
    saved = known_run("commits_stop_after_failure")._replace(broken="groups_catch_up")
    assert saved.replay().violation.property == "commits_keep_up"
