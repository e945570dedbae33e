"""A violation that is expected hides no other one."""

import pytest

from logproof.checkers.search.subject import Outcome
from logproof.model.protocol import Error
from logproof.reports.gallery import FOLDER
from logproof.systems.apache_kafka import parts
from logproof.systems.apache_kafka.group_coordinator import subject
from logproof.systems.apache_kafka.group_coordinator.checked_coordinator import Cases
from logproof.systems.apache_kafka.group_coordinator.search import CoordinatorViolation, GroupPlan, finding_of
from logproof.systems.apache_kafka.group_coordinator.sessions import Sessions
from logproof.systems.apache_kafka.search import Search


def test_each_fault_of_a_run_is_counted_once():
    unloadable = Outcome(subject.LOADS.violated("no group"), reached=frozenset({"missed-upgrade"}))
    outcomes = [
        Outcome(subject.RIGHT_EPOCH.violated("another epoch")),
        Outcome(subject.FOLLOWS_SPEC.violated("two owners")),
        unloadable,
        unloadable,
    ]
    search = Search(parts.list_parts(FOLDER)["groups"])
    search.run_seeds(lambda _: Outcome().with_violations(outcomes), range(3), must_stop=lambda: False)
    assert search.totals.runs == 3
    assert {fault.property: count for fault, count in search.counts.items()} == {
        "epochs_follow_the_spec": 3,
        "groups_follow_the_spec": 3,
        "logs_give_the_same_group": 3,
    }


@pytest.mark.parametrize(
    ("difference", "broken"),
    [
        ("epoch is 5, where 6 would be right", subject.RIGHT_EPOCH),
        ("epoch is 7, where 6 would be right", subject.RIGHT_EPOCH),
        ("members[0].epoch is 5, where 6 would be right", subject.FOLLOWS_SPEC),
    ],
)
def test_only_the_epoch_of_a_group_has_a_property_of_its_own(difference, broken):
    problem = CoordinatorViolation(f"KIP-848 is violated: {difference}", GroupPlan((), (), ()))
    assert subject.property_of(problem) == broken


@pytest.mark.parametrize(("modern", "finding"), [((True, False), "leftover-timer"), ((False, False), None)])
def test_a_late_timer_is_known_only_in_a_group_that_can_have_been_upgraded(modern, finding):
    reason = "Group g should be in one of [PreparingRebalance] states before moving to Empty state."
    assert CoordinatorViolation(reason, GroupPlan((False, False), modern, steps=())).finding == finding


def test_a_run_of_groups_counts_only_what_it_has_examined():
    assert subject.count_by_property(Cases(requests=3)) == {subject.THROWS_NOTHING: 3}


@pytest.mark.parametrize(
    ("is_upgraded", "later_ms", "instance", "finding"),
    [(True, 0, None, "leftover-timer"), (False, 0, None, None), (True, 61_000, None, None), (True, 0, "i", None)],
)
def test_an_early_removal_is_known_only_if_a_leftover_timer_can_hit_the_member(
    is_upgraded, later_ms, instance, finding
):
    sessions = Sessions()
    if is_upgraded:
        sessions.note_upgrade_in_rebalance()
    sessions.now_ms += later_ms
    sessions.renew({"memberId": "a", "groupInstanceId": instance}, is_in_classic_group=True)
    assert finding_of(sessions.problem_of("a", Error.UNKNOWN_MEMBER_ID)) == finding
