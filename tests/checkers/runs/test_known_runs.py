"""The run that is kept of each known bug shows it, by the judge that should, and only because of the bug."""

from __future__ import annotations

import pytest

from logproof.checkers.files.json_input import parse_json
from logproof.checkers.runs import share_groups, transactions
from logproof.checkers.runs.judged_run import Plan
from logproof.checkers.runs.known_runs import FOLDER, known_run
from logproof.checkers.runs.known_switches import PRESETS, bugs_of
from logproof.checkers.runs.random_runs import Order, simulate
from logproof.checkers.runs.saved.saved_run import replay
from logproof.checkers.runs.saved.saved_settings import read_system

WITHOUT_A_RUN = {
    "deposed_controller_refuses",
    "in_flight_limit_per_connection",
    "doubtful_batches_written_again",
    "retries_go_first",
    "other_partitions_keep_sequences",
    "follower_out_of_range_resets",
    "preferred_replica_kept",
    "old_batch_confirmed_at_once",
    "any_first_sequence",
    "observer_refuses_pre_votes",
    "truncation_below_high_watermark",
    "leader_epoch_not_persisted",
}
"""The bugs of which no run is kept, since random runs hardly ever show them."""
SHOWN_BY = {
    "revocation_forgotten": "coordinator_handle_heartbeat",
    "old_assignment_applied": "consumer_",
    "named_partitions_taken_for_all": "consumer_revoke",
    "refusal_means_no_offset": "committed_offset_regression",
    "returning_member_needs_room": "coordinator_handle_heartbeat",
    "any_answer_ends_leaving": "consumer_",
    "own_revocation_awaited": "coordinator_handle_heartbeat",
    "processing_while_revoking": "records were read after the last commit",
    "commit_needs_current_epoch": "an owner may not commit",
    "missed_generation_ignored": "consumer_handle_join_response",
    "generation_of_user_data_ignored": "two_owners",
    "member_ids_not_checked": "more members have joined than may",
    "commit_of_prefetched_records": "lost_write",
    "unfenced_commit": "zombie_write",
    "one_batch_remembered": "duplicate",
    "last_batch_only": "duplicate",
    "position_not_validated": "a consumer has skipped records",
    "abandoned_join_replaces_member": "a static member was fenced by its own request",
}


@pytest.mark.parametrize("mutant", [name for name in PRESETS if name not in WITHOUT_A_RUN])
@pytest.mark.slow
def test_a_known_bug_is_found_in_its_run(mutant: str) -> None:
    saved = known_run(mutant)
    assert saved is not None
    wrong = replay(saved)
    assert wrong is not None
    assert SHOWN_BY.get(mutant, "") in saved.broken == (wrong.step or wrong.problem)


@pytest.mark.parametrize("mutant", ["commit_of_prefetched_records", "one_batch_remembered", "revocation_forgotten"])
def test_the_same_events_are_right_without_the_bug(mutant: str) -> None:
    text = (FOLDER / f"{mutant}.json").read_text().replace(f'"{mutant}": true', f'"{mutant}": false')
    saved, settings = known_run(mutant), read_system(parse_json(text.encode(), mutant).mapping()["settings"])
    assert saved is not None
    assert replay(saved._replace(plan=Plan(settings, saved.plan.events))) is None


@pytest.mark.deep
@pytest.mark.parametrize("mutant", [name for name in PRESETS if name not in WITHOUT_A_RUN])
def test_random_runs_find_every_known_bug(mutant: str) -> None:
    own = {"transactions": (transactions.simulate, 200), "share_groups": (share_groups.simulate, 200)}
    run, seeds = own.get(PRESETS[mutant], (simulate, 1000))
    assert any(run(seed, Order(PRESETS[mutant], bugs_of(mutant))).wrong for seed in range(seeds))
