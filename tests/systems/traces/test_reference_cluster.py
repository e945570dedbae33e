"""The contracts alone, on traces of the reference cluster: which injectable bugs they catch, and no false alarm."""

import json

import pytest

from logproof.checkers.simulator.bugs import KNOWN_RUNS, PARTS, PROFILES
from tests.seed_blocks import deep_blocks
from tests.systems.traces.reference_runs import judge, run_of_bug, run_of_seed
from tests.systems.traces.short_traces import broken_rules

AREAS = "LOG", "REP", "GRP", "OFF"
LIVENESS = "REP-8", "GRP-5"
SEEDS = 100
"""How many random runs a bug gets if the contracts miss it in the run that is kept for it."""
MISSES = {
    "a request is refused or a member is fenced without need, and a refusal is no step": (
        "abandoned_join_replaces_member",
        "commit_needs_current_epoch",
        "previous_epoch_refused",
        "replacement_not_logged",
        "returning_member_needs_room",
        "second_join_refused",
    ),
    "a client waits, starts over, revokes or reads again without need, which the contracts allow": (
        "any_answer_ends_leaving",
        "heartbeat_resets_joining_consumer",
        "named_partitions_taken_for_all",
        "preferred_replica_kept",
        "processing_while_revoking",
    ),
    "the wrong step is inside the protocol, and has led to no wrong result in these runs": (
        "append_below_min_isr",
        "generation_reused",
        "instance_joins_twice",
        "missed_generation_ignored",
        "unknown_member_joins",
    ),
    "the contracts know neither the retention time nor group.max.size": (
        "empty_since_lost_on_load",
        "expiry_by_commit_time",
        "member_ids_not_checked",
    ),
    "the trace of a partition ends at an unclean election, and when its topic is deleted": (
        "deleted_topic_keeps_offsets",
        "position_not_validated",
        "unclean_election_fills_isr",
    ),
    "the trace has no offset in `seek`, so a consumer's first read may be anywhere": ("fetch_returns_whole_batch",),
    "the early acknowledgement has no offset, so it is not logged": ("old_batch_confirmed_at_once",),
}
SAMPLE = {
    "fetch_returns_nothing": "final_read_is_complete",
    "newest_batch_goes_first": "producer_order",
    "fetch_beyond_high_watermark": "clients_see_committed",
    "high_watermark_is_furthest": "isr_has_committed",
    "assigned_at_once": "one_consumer_at_a_time",
    "unfenced_commit": "stale_commit_is_fenced",
}


def safety_bugs():
    """The bugs of brokers, clients and consumer groups whose kept run breaks a safety guarantee of the four areas."""
    for bug, part in PARTS.items():
        path = KNOWN_RUNS / f"{bug}.json"
        if path.exists() and part not in ("share", "transactions", "quorum"):
            guarantee = json.loads(path.read_bytes())["violation"]["guarantee"]
            if guarantee.startswith(AREAS) and not guarantee.startswith(LIVENESS):
                yield bug


def is_caught(bug):
    random_runs = (run_of_seed(PROFILES[bug], seed, bug) for seed in range(SEEDS))
    return bool(broken_rules(judge(run_of_bug(bug)))) or any(broken_rules(judge(run)) for run in random_runs)


@pytest.mark.slow
@pytest.mark.parametrize("bug", SAMPLE)
def test_a_bug_of_each_area_breaks_its_rule(bug):
    assert SAMPLE[bug] in broken_rules(judge(run_of_bug(bug)))


@pytest.mark.deep
def test_each_safety_bug_is_caught_or_has_a_reason():
    bugs = set(safety_bugs())
    explained = {bug for missed in MISSES.values() for bug in missed}
    assert explained <= bugs
    assert [bug for bug in sorted(bugs - explained) if not is_caught(bug)] == []
    print(f"\nthe contracts catch {len(bugs - explained)} of {len(bugs)} bugs")


@pytest.mark.parametrize("seeds", [pytest.param(range(2), marks=pytest.mark.slow), *deep_blocks(range(334), 22)])
@pytest.mark.parametrize(
    ("profile", "clause"), [("cluster", "LOG-1.final"), ("replication", "REP-3"), ("groups", "GRP-1.owner")]
)
def test_runs_without_a_bug_raise_no_alarm(profile, clause, seeds):
    examined = set()
    for seed in seeds:
        simulation = run_of_seed(profile, seed)
        result = judge(simulation)
        assert (simulation.scheduler.error, broken_rules(result)) == (None, []), seed
        examined.update(result.clauses_examined)
    assert clause in examined


@pytest.mark.slow
def test_a_follower_that_starts_over_within_a_batch_raises_no_alarm():
    assert broken_rules(judge(run_of_seed("cluster", 128))) == []
