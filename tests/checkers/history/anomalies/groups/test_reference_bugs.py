"""Which of the reference's injectable bugs of groups and offsets `check` finds alone, in what the clients have seen."""

import pytest

from logproof.checkers.reference.bugs import all_bugs
from logproof.checkers.simulator.bugs import OF_FUZZERS, PARTS, bugs_with
from logproof.checkers.simulator.saved.file import known_run
from tests.checkers.history.anomalies.groups.reference_runs import (
    findings_in,
    random_run,
    run_without_expiry,
    saved_run,
)

OF_GUARANTEES = {bug.name for bug in all_bugs() if bug.guarantee.startswith(("OFF", "GRP")) and bug.name in PARTS}
OF_CLUSTERS = {name: part for name, part in PARTS.items() if name not in OF_FUZZERS}
BUGS = sorted(
    name for name, part in OF_CLUSTERS.items() if part == "group" or (name in OF_GUARANTEES and part != "share")
)
SEEDS = range(40)
MISSED = bugs_with("missed_by_histories")


def is_found(bug):
    """A random run counts only if its seed gives no finding without the bug: some settings allow duplicates."""
    if known_run(bug) is not None and findings_in(saved_run(bug)):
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
    findings = {seed: names for seed in seeds if (names := findings_in(run_without_expiry(seed))) is not None}
    assert findings
    assert findings == {seed: [] for seed in findings}


def test_only_bugs_of_groups_and_offsets_are_declared_as_missed():
    assert MISSED.keys() <= {*BUGS}
