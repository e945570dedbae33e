"""The reference controller, with Apache Kafka's harmful rules switched on, decides as Kafka 4.4.0 does."""

from contextlib import suppress
from itertools import count
from typing import get_args

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.host.files.json_input import read_json
from logproof.checkers.reference.harness import Harness
from logproof.checkers.reference.replication.fuzzers.controller import calls
from logproof.checkers.reference.replication.fuzzers.controller.calls import AnyCall, State
from logproof.checkers.reference.replication.fuzzers.controller.driver import ElectionsDriver
from logproof.checkers.reference.replication.fuzzers.controller.reference import CONTROLLER_BUGS, ReferenceController
from logproof.checkers.reference.replication.fuzzers.controller.world import World
from logproof.checkers.results.violation import PropertyViolated
from logproof.checkers.search.saved import read_choices
from logproof.checkers.search.scripts import choices_from_script
from logproof.checkers.simulator.bugs import KNOWN_RUNS
from logproof.systems.apache_kafka.classes.controller import KafkaController
from logproof.systems.apache_kafka.classes.controller_requests import run as run_of_requests
from logproof.systems.apache_kafka.classes.controller_requests.rules import check_metadata
from logproof.systems.apache_kafka.parts import start_controller
from tests.systems.apache_kafka.classes.agent import new_violations
from tests.systems.apache_kafka.classes.controllers_in_lock_step import LockStep, comparable
from tests.systems.apache_kafka.classes.traces import read_trace, write_trace

CALLS = 50_000
RECORDED_CALLS = 8_000


def first_difference(trace, *bugs):
    reference = ReferenceController(*bugs)
    return next((call for call, state in trace if comparable(reference.perform(call)) != comparable(state)), None)


@pytest.fixture(scope="module")
def recorded():
    return read_trace("controller", tuple[AnyCall, State])


def test_the_reference_repeats_the_recorded_calls(recorded):
    assert {type(call) for call, _ in recorded} == set(get_args(AnyCall))
    assert len(recorded) == RECORDED_CALLS
    assert first_difference(recorded, *CONTROLLER_BUGS) is None


@pytest.mark.parametrize("bug", CONTROLLER_BUGS)
def test_kafka_has_each_of_the_bugs(recorded, bug):
    assert first_difference(recorded, *(other for other in CONTROLLER_BUGS if other != bug)) is not None


def play(choices, controller):
    with suppress(PropertyViolated):
        ElectionsDriver(Harness(choices, None, lambda _: None), controller).run()


@pytest.mark.real
def test_the_controllers_run_in_lock_step(kafka_build, request):
    """With --rewrite-scenarios, it records the trace again."""
    with KafkaController(kafka_build) as kafka:
        both = LockStep(kafka)
        for bug in CONTROLLER_BUGS:
            play(choices_from_script(read_choices(read_json(KNOWN_RUNS / f"{bug}.json")).script), both)
        seeds = count()
        while len(both.trace) < CALLS:
            play(choices_from_seed(next(seeds)), both)
    if request.config.getoption("--rewrite-scenarios"):
        write_trace("controller", both.trace[:RECORDED_CALLS])
    assert first_difference(both.trace[:RECORDED_CALLS]) is not None, "without the bugs, the reference must differ"


LAST_LEADER_IS_REMOVED = (
    calls.Begin(brokers=4),
    calls.CreateTopic(((0,),), min_isr=1),
    calls.Reassign(0, (3, 2, 0)),
    calls.AlterPartition(
        1, 0, leader=0, leader_epoch=0, partition_epoch=1, isr=(0, 3), new_member=3, new_member_session=0
    ),
    calls.ExpireSession(0),
    calls.Configure(min_isr=1, allows_unclean=True),
    calls.Reassign(0, None),
)
LAST_CANDIDATE_HAS_CRASHED = calls.Register(0, is_clean=False)
ENDINGS_THAT_THROW = {
    "registration": (LAST_CANDIDATE_HAS_CRASHED,),
    "heartbeat": (calls.ExpireSession(3), LAST_CANDIDATE_HAS_CRASHED, calls.Heartbeat(3)),
    "failed disk": (calls.FailDisk(3), LAST_CANDIDATE_HAS_CRASHED),
}


def calls_that_throw(controller, ending):
    return [call for call in (*LAST_LEADER_IS_REMOVED, *ending) if controller.perform(call).exception]


@pytest.mark.parametrize("ending", ENDINGS_THAT_THROW.values(), ids=ENDINGS_THAT_THROW)
def test_a_removed_last_leader_makes_the_controller_throw_only_with_the_bug(ending):
    assert calls_that_throw(ReferenceController("last_known_leader_is_elected"), ending) == [ending[-1]]
    assert calls_that_throw(ReferenceController(), ending) == []


@pytest.mark.real
def test_both_controllers_throw_at_a_removed_last_leader(kafka_build):
    with KafkaController(kafka_build) as kafka:
        for ending in ENDINGS_THAT_THROW.values():
            assert calls_that_throw(LockStep(kafka), ending) == [ending[-1]]


@pytest.mark.real
def test_a_disabled_elr_or_a_new_directory_is_no_new_violation(kafka_build, monkeypatch):
    def check_without_directories(before, after, request):
        check_metadata(before, after, {"electionType": request.get("electionType")})

    seeds = 103_881, 106_175
    with start_controller(kafka_build) as run:
        assert [new_violations(run(choices_from_seed(seed))) for seed in seeds] == [set(), set()]
        # Each seed still has its situation, if it is violated without the excuse for that.
        monkeypatch.setattr(World, "has_kept_elr", property(lambda _: False, lambda *_: None), raising=False)
        monkeypatch.setattr(run_of_requests, "check_metadata", check_without_directories)
        assert [bool(new_violations(run(choices_from_seed(seed)))) for seed in seeds] == [True, True]


@pytest.mark.real
def test_an_election_from_a_disabled_elr_explains_an_isr_that_shrinks(kafka_build):
    with start_controller(kafka_build) as run:
        outcome = run(choices_from_seed(42_000_000_052))
    assert outcome.violation.property == "reassignments_keep_the_isr"
    assert outcome.reached == {"disabled-elr"}
