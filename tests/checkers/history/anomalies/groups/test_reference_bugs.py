"""Which of the reference's injectable bugs of groups and offsets `check` finds alone, in what the clients have seen."""

import pytest

from logproof.checkers.reference.bugs import all_bugs
from logproof.checkers.simulator.bugs import HARMLESS, PARTS
from tests.checkers.history.anomalies.groups.reference_runs import findings_in, random_run, saved_run
from tests.tree import ROOT

OF_GUARANTEES = {bug.name for bug in all_bugs() if bug.guarantee.startswith(("OFF", "GRP")) and bug.name in PARTS}
BUGS = sorted(name for name, part in PARTS.items() if part == "group" or (name in OF_GUARANTEES and part != "share"))
SEEDS = range(40)
MISSES = {
    "a refused request or a further rebalance, as after a fault": (
        "abandoned_join_replaces_member",
        "any_answer_ends_leaving",
        "commit_needs_current_epoch",
        "heartbeat_resets_joining_consumer",
        "instance_joins_twice",
        "named_partitions_taken_for_all",
        "own_revocation_awaited",
        "previous_epoch_refused",
        "replacement_not_logged",
        "returning_member_needs_room",
        "second_join_refused",
    ),
    "at most a repeat of records that were not committed": (
        "commits_stop_after_failure",
        "inherited_partitions_lack_epoch",
        "missed_generation_ignored",
        "processed_before_acknowledgement",
        "processing_while_revoking",
    ),
    "nothing: a history lacks the coordinator's members, generations and limits": (
        "generation_reused",
        "member_ids_not_checked",
        "unknown_member_joins",
    ),
    "unread records, but only if it lasts to the end while records wait, which these runs lack": (
        "owners_known_by_epoch",
        "preferred_replica_kept",
        "rebalance_forgotten",
        "replaced_without_rebalance",
        "unload_needs_later_epoch",
    ),
    "a repeat after a seek into a batch, which these recordings lack": ("fetch_returns_whole_batch",),
    "a skip in a recreated topic, but runs that delete a topic are left out": ("deleted_topic_keeps_offsets",),
}
"""What a client sees of each bug that `check` has not found in its saved run or in 20 random ones."""
MISSED = {bug for bugs in MISSES.values() for bug in bugs}


def is_found(bug):
    """A random run counts only if its seed gives no finding without the bug: some settings allow duplicates."""
    if bug not in HARMLESS and findings_in(saved_run(bug)):
        return True
    return any(
        findings_in(random_run(bug, seed)) and findings_in(random_run(bug, seed, has_bug=False)) == [] for seed in SEEDS
    )


@pytest.mark.parametrize(
    ("bug", "anomaly"),
    [
        ("assigned_at_once", "two_owners"),
        ("unfenced_commit", "zombie_write"),
        ("expiry_while_rebalancing", "committed_offset_regression"),
        ("commit_of_prefetched_records", "lost_write"),
    ],
)
def test_the_saved_run_of_a_bug_shows_its_anomaly(bug, anomaly):
    assert anomaly in findings_in(saved_run(bug))


@pytest.mark.deep
@pytest.mark.parametrize("bug", [bug for bug in BUGS if bug not in MISSED])
def test_check_alone_finds_a_bug(bug):
    assert is_found(bug)


@pytest.mark.parametrize("seeds", [range(4), pytest.param(range(4, 100), marks=pytest.mark.deep)], ids=["few", "many"])
def test_a_group_without_a_bug_has_no_finding(seeds):
    findings = {seed: names for seed in seeds if (names := findings_in(random_run(None, seed))) is not None}
    assert findings
    assert findings == {seed: [] for seed in findings}


def test_the_manual_lists_the_misses():
    page = (ROOT / "docs/reference/anomalies.md").read_text()
    assert MISSED <= {*BUGS}
    assert f"finds {len(BUGS) - len(MISSED)} of the {len(BUGS)} " in page
    for sign, bugs in MISSES.items():
        assert f"| {sign} | {', '.join(f'`{bug}`' for bug in bugs)} |" in page
