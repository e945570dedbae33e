"""`majority_contract` alone, on the quorum of the reference: which injectable bugs it catches, and no false alarm."""

import json
from collections import Counter
from dataclasses import fields

import pytest

from logproof import check_trace
from logproof.checkers.simulator.bugs import KNOWN_RUNS
from logproof.model.quorum.switches import Switches
from tests.seed_blocks import deep_blocks
from tests.systems.traces.reference_runs import trace_of_quorum, trace_of_quorum_bug
from tests.systems.traces.short_traces import broken_rules

LIVENESS = "QUO-3", "QUO-6"
SEEDS = 100
CAUGHT_IN_THE_KEPT_RUN = {
    "leader_forgotten_on_restart": "one_leader_per_epoch",
    "leader_resumes_epoch": "logs_match",
    "fetch_before_flush": "majority_keeps_committed",
    "high_watermark_at_epoch_start": "leader_has_committed",
    "commit_before_flush": "majority_keeps_committed",
    "voters_changed_before_commit": "leader_has_committed",
    "removed_leader_counts_itself": "majority_has_committed",
    "directory_id_ignored": "one_leader_per_epoch",
}
CAUGHT_IN_RANDOM_RUNS = {"snapshot_id_off_by_one": "states_agree", "overlapping_voter_changes": "voters_have_committed"}
MISSED = {"observer_fetch_before_flush": "a trace has no flushes, and no crash in these runs has lost such a record"}


def rules_broken_by(trace):
    return broken_rules(check_trace(trace, "majority_contract"))


def test_each_safety_bug_is_caught_or_has_a_reason():
    paths = (KNOWN_RUNS / f"{switch.name}.json" for switch in fields(Switches))
    broken = {path.stem: json.loads(path.read_bytes())["violation"]["guarantee"] for path in paths if path.exists()}
    safety_bugs = {bug for bug, guarantee in broken.items() if guarantee not in LIVENESS}
    assert safety_bugs == {*CAUGHT_IN_THE_KEPT_RUN, *CAUGHT_IN_RANDOM_RUNS, *MISSED}


@pytest.mark.parametrize(("bug", "rule"), CAUGHT_IN_THE_KEPT_RUN.items())
def test_the_kept_run_of_a_bug_breaks_its_rule(bug, rule):
    assert rule in rules_broken_by(trace_of_quorum_bug(bug))


@pytest.mark.parametrize(("bug", "rule"), CAUGHT_IN_RANDOM_RUNS.items())
def test_a_random_run_with_a_bug_breaks_its_rule(bug, rule):
    assert any(rule in rules_broken_by(trace_of_quorum(seed, bug)) for seed in range(SEEDS))


@pytest.mark.parametrize("seeds", [range(15), *deep_blocks(range(500), 100)])
def test_runs_without_a_bug_hold_with_their_snapshots_and_changes_of_voters(seeds):
    actions = Counter()
    has_changed_voters = False
    for seed in seeds:
        trace = trace_of_quorum(seed)
        (result,) = check_trace(trace, "majority_contract").specs
        assert result.verdict == "holds", seed
        actions.update(result.actions)
        voter_sets = {str(line["parameters"]["voters"]) for line in trace if line["action"] == "change_voters"}
        has_changed_voters |= len(voter_sets) > 1
    assert ([action for action, count in actions.items() if not count], has_changed_voters) == ([], True)
