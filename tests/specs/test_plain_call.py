"""Each included spec holds with the plain call, which has its refinements and its liveness too."""

import pytest

import logproof
from logproof.specs.catalogue import NAMES, find_spec
from logproof.specs.language.properties import properties
from logproof.specs.replication.whole_replication.liveness import ONE_FAULT

QUICK = "last_commit", "group_size", "resubscription", "first_position", "protocol_upgrade", "quorum_availability"
"""Small specs with liveness. `verify` checks all specs, but the liveness of the main ones at smaller bounds."""
NO_FAULTS = {"max_fences": 0, "max_lossy_restarts": 0, "max_reassignments": 0, "max_leader_epoch": 1}


@pytest.mark.parametrize("name", QUICK)
def test_a_small_spec_holds(name):
    assert set(logproof.assert_holds(name).properties) == set(properties(find_spec(name)))


@pytest.mark.deep
def test_each_spec_holds():
    verdicts = {name: logproof.explore(name).verdict for name in NAMES}
    assert {name: verdict for name, verdict in verdicts.items() if verdict.verdict != "holds"} == {}


def test_a_partition_that_is_created_without_a_replica_in_sync_need_not_get_a_leader():
    logproof.assert_holds("whole_replication", **NO_FAULTS, replica_changes=1)


@pytest.mark.deep
@pytest.mark.parametrize("switch", ["replica_changes", "slow_restarts", "rare_choices"])
def test_these_excuses_hide_no_bug(switch):
    bounds = {**ONE_FAULT, "max_clean_restarts": 1, switch: 1}
    found = logproof.explore("whole_replication", variant="refused_change_stays_pending", **bounds)
    assert found.verdict.broken == "isr_grows_back"


def test_a_transaction_need_not_end_if_the_bound_leaves_no_room_for_its_marker():
    logproof.assert_holds("transactions", log_size=3, max_coordinator_epoch=0, max_expirations=0)


@pytest.mark.deep
@pytest.mark.parametrize(
    ("name", "bounds"),
    [
        ("whole_replication", {"slow_restarts": 1}),
        ("whole_replication", {"min_insync_replicas": 2, "max_reassignments": 0}),
        ("whole_replication", {"rare_choices": 1}),
        ("classic_group_offsets", {"max_commits": 2}),
        ("consumer_group_offsets", {"max_commits": 2, "delays": 0}),
    ],
)
def test_liveness_does_not_fail_for_what_only_the_bounds_allow(name, bounds):
    logproof.assert_holds(name, **bounds)
