"""The fuzzer of the controller finds each of Apache Kafka's harmful rules, and tells them from other faults."""

from contextlib import nullcontext

import pytest
from msgspec import structs

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.host.files.json_input import read_json
from logproof.checkers.reference.bugs import all_bugs
from logproof.checkers.reference.harness import Harness
from logproof.checkers.reference.replication.fuzzers.controller import calls
from logproof.checkers.reference.replication.fuzzers.controller.driver import ElectionsDriver
from logproof.checkers.reference.replication.fuzzers.controller.reference import CONTROLLER_BUGS, ReferenceController
from logproof.checkers.reference.replication.fuzzers.controller.world import THE_CONTROLLER_DECIDES, Decision, World
from logproof.checkers.results.violation import PropertyViolated
from logproof.checkers.search.saved import read_choices
from logproof.checkers.search.scripts import choices_from_script
from logproof.checkers.simulator.bugs import KNOWN_RUNS
from logproof.model.cluster.switches import Switches
from logproof.systems.apache_kafka.classes.controller_causes import find_cause


def play(choices, controller):
    """The property that a run violates, and its cause. None without a violation."""
    story = []
    try:
        ElectionsDriver(Harness(choices, None, story.append), controller).run()
    except PropertyViolated as error:
        return error.violation.property, find_cause(error.violation, story)
    return None


def saved_choices(bug):
    return choices_from_script(read_choices(read_json(KNOWN_RUNS / f"{bug}.json")).script)


@pytest.mark.parametrize("bug", [bug.name for bug in all_bugs() if bug.name in CONTROLLER_BUGS])
def test_the_saved_run_of_a_bug_fails_only_because_of_it_and_is_attributed_to_it(bug):
    breaks = next(known.breaks for known in all_bugs() if known.name == bug)
    assert play(saved_choices(bug), ReferenceController(bug)) == (breaks, bug)
    assert play(saved_choices(bug), ReferenceController()) is None


@pytest.mark.deep
@pytest.mark.parametrize("bug", CONTROLLER_BUGS)
def test_seeds_find_a_bug_and_blame_no_other(bug):
    results = {play(choices_from_seed(seed), ReferenceController(bug)) for seed in range(2000)} - {None}
    assert {cause for _, cause in results} == {bug}


class WithAnotherBug(ReferenceController):
    """All of Apache Kafka's rules, and a bug that it does not have."""

    def __init__(self, bug):
        self.switches = Switches(**{bug: True})
        super().__init__(*CONTROLLER_BUGS)

    def begin(self, brokers):
        super().begin(brokers)
        self.controller.switches = self.switches


@pytest.mark.parametrize(
    ("bug", "broken"),
    [
        ("last_replica_standing", "leaders_have_acknowledged_records"),
        ("alter_partition_without_partition_epoch", "outdated_isr_changes_are_refused"),
        ("fenced_replica_rejoins_isr", "fenced_brokers_join_no_isr"),
    ],
)
def test_a_new_fault_is_not_taken_for_a_known_one(bug, broken):
    results = (play(choices_from_seed(seed), WithAnotherBug(bug)) for seed in range(1000))
    assert (broken, None) in results


class WithAnotherResult(ReferenceController):
    """Its decisions are the reference's, but it tells them wrongly."""

    def __init__(self, change):
        super().__init__()
        self.change = change

    def state(self, error, exception=None):
        state = super().state(error, exception)
        return structs.replace(state, partitions=tuple(map(self.change, state.partitions)))


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        (lambda it: structs.replace(it, elr=frozenset()), r"the ELR is \[\], where the spec has \[1\]"),
        (lambda it: structs.replace(it, partition_epoch=0), "the spec begins a partition epoch"),
        (
            lambda it: structs.replace(it, leader=min(it.replicas, key=lambda one: one in it.isr)),
            "the leader is broker 1",
        ),
        (lambda it: structs.replace(it, leader_epoch=it.partition_epoch), None),
    ],
)
def test_the_spec_refuses_a_decision_before_it_does_any_harm(change, problem):
    world = World(WithAnotherResult(change), brokers=3, log_step=lambda _: None)
    world.create_topic(((0, 1),), min_isr=2)
    world.expire_session(world.brokers[1])
    with pytest.raises(PropertyViolated, match=problem) if problem else nullcontext():
        world.refusal.raise_if_any()


def state_with(leader, replicas, exception=None):
    nobody = frozenset()
    partition = calls.Partition(leader, 0, 0, replicas, isr=nobody, elr=nobody, adding=nobody, removing=nobody)
    settings = {"min_isr": 1, "allows_unclean": False, "has_elr": True, "unfenced": nobody}
    return calls.State("NONE", exception, topic=1, partitions=(partition,), **settings)


@pytest.mark.parametrize(("named", "cause"), [(3, "last_known_leader_is_elected"), (2, None)])
def test_an_exception_at_a_heartbeat_is_known_if_it_names_the_removed_last_leader(named, cause):
    leaderless = state_with(None, (0, 1))
    thrown = state_with(None, (0, 1), f"Replica {named} is not assigned to this partition.")
    story = [
        Decision("a move is cancelled", calls.Reassign(0, None), state_with(3, (3, 0, 1)), leaderless),
        Decision("broker 3 is unfenced", calls.Heartbeat(3), leaderless, thrown),
    ]
    assert find_cause(THE_CONTROLLER_DECIDES.violated("it throws"), story) == cause
