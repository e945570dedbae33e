"""Mistakes that the outputs of a plain run hide are found and named, and their corrected twins pass."""

import asyncio
import sys
from types import SimpleNamespace

import pytest

from logproof.systems.applications.aim import Aim, describe_miss, has_struck, next_attempt
from logproof.systems.applications.application import Application, Task
from logproof.systems.applications.causes import cause_of
from logproof.systems.applications.faults import Planner, Point, RequestFault, Script
from logproof.systems.applications.ledger import BrokenPromise
from logproof.systems.applications.records import with_input
from logproof.systems.applications.report import lines_of
from logproof.systems.applications.search import SearchOptions, search_application
from logproof.systems.applications.simulated.search import simulate_application
from logproof.systems.applications.traffic import Traffic
from logproof.systems.applications.trial import TrialResult
from tests.systems.applications.test_application import IN_A_GROUP, REQUESTS
from tests.systems.applications.test_search import WORKERS

FETCH, WRITE = Point("Fetch", 1), Point("Produce", 1)
LARGE, REFUSAL = RequestFault("large batch", FETCH), RequestFault("refuse", Point("Produce", 2), "INVALID_RECORD")
TASK = with_input(Task(("in",), ("out",), ("at-least-once",)), None)
SAME_RECORDS = with_input(Task(("in",), ("out",), ("at-least-once",)), [("", b"one"), ("", b"two")])
MISTAKES = {
    "inserts_once": (
        [RequestFault("kill before", Point("OffsetCommit", 1))],
        ['a crash loop of 6 starts at the message {"id": ', "exits with 1: FileExistsError", "idempotent"],
    ),
    "closes_its_consumer": ([REFUSAL], ["is stuck", "its consumer has stopped", "--health-check"]),
    "moves_idle_partitions": ([RequestFault("idle partition", FETCH)], ["beyond what it was served"]),
    "commits_in_each_task": (
        [LARGE, RequestFault("slow leader", WRITE, seconds=3)],
        ["of 30 messages", "out of order"],
    ),
    "drops_the_rest": ([LARGE, RequestFault("terminate before", WRITE)], ["of 30 messages are lost", "at shutdown"]),
    "keeps_its_producer": (
        [REFUSAL],
        ["writes were refused with OUT_OF_ORDER_SEQ", "}; refused with OUT_OF_ORDER_SEQ"],
    ),
    "has_no_group": (
        [RequestFault("restart", FETCH)],
        ["2 of 6 messages are lost", "after a restart, it begins beyond"],
    ),
}


def worker(*arguments, **options):
    return Application((sys.executable, str(WORKERS / "batches.py"), *arguments), **options)


def in_virtual_time(application, task, options):
    return simulate_application(application, task, options, seeds=1)


def report(application, faults, search=in_virtual_time, task=TASK):
    return "\n".join(lines_of(search(application, task, SearchOptions(script=Script((tuple(faults),))))))


@pytest.mark.parametrize("name", MISTAKES)
@pytest.mark.parametrize(
    "search",
    [in_virtual_time, pytest.param(search_application, marks=pytest.mark.deep)],
)
def test_a_mistake_is_named_and_its_twin_passes(name, search, monkeypatch):
    monkeypatch.setattr("logproof.systems.applications.search.REPEATS", 1)
    faults, phrases = MISTAKES[name]
    wrong = report(worker(name), faults, search)
    assert wrong.startswith("violated"), wrong
    assert [phrase for phrase in phrases if phrase not in wrong] == [], wrong
    right = report(worker(name, "fixed"), faults, search)
    assert right.startswith("holds"), right


def test_the_search_plans_the_scenarios_of_these_mistakes():
    planned = {script.rounds[0] for script in Planner(REQUESTS, IN_A_GROUP).plan()}
    assert {tuple(faults) for faults, _ in MISTAKES.values()} <= planned


def test_a_health_check_tolerates_a_closed_consumer_and_the_database_is_named():
    text = report(worker("closes_its_consumer", has_health_check=True, effects=lambda _: []), [REFUSAL])
    assert text.startswith("holds: at-least-once in 1 scenario, with 6 messages; the database got no faults")
    assert "it relies on its health check" in text


@pytest.mark.parametrize(
    ("application", "verdict"),
    [
        (worker("stops_at_its_commit", "closes"), "violated: the application is stuck"),
        (worker("stops_at_its_commit", "fetches"), "violated: the application is stuck"),
        (worker("stops_at_its_commit", "closes", has_health_check=True), "holds"),
        (worker("stops_at_its_commit", "fixed"), "holds"),
    ],
)
def test_an_application_that_drops_duplicates_must_read_on_after_a_fault(application, verdict):
    refusal = RequestFault("refuse", Point("OffsetCommit", 1), "REBALANCE_IN_PROGRESS")
    text = report(application, [refusal], task=SAME_RECORDS)
    assert text.startswith(verdict), text


@pytest.mark.parametrize("application", [worker("inserts_once"), worker("has_no_group", "fixed")])
def test_copies_of_the_input_are_not_held_against_one_that_ends_at_them_or_never_commits(application):
    text = report(application, [RequestFault("move leader", WRITE)], task=SAME_RECORDS)
    assert text.startswith("holds"), text


def test_a_program_without_a_group_gets_a_verdict():
    assert simulate_application(worker("has_no_group", "fixed"), TASK, SearchOptions(), seeds=3).verdict == "holds"


@pytest.mark.parametrize(
    ("aim", "exit_code", "miss"),
    [
        (Aim(0.1, 0.11, has_work_after=True), 0, None),
        (Aim(0.1, 0.11), 143, None),
        (Aim(0.1, 0.11), 0, "early"),
        (Aim(0.1, 0.11, has_work_before=True, has_work_after=True), 0, "late"),
        (Aim(0.1, 0.5, has_work_after=True), 0, "held up"),
    ],
)
def test_a_sigterm_must_strike_a_message_in_hand(aim, exit_code, miss):
    assert aim.miss(exit_code) == miss


@pytest.mark.parametrize(
    ("miss", "delays", "prevents_holds"), [("late", [0.27, 0.09, 0.03, 0.01], False), ("held up", [0.27] * 4, True)]
)
def test_a_sigterm_that_always_misses_is_not_examined(miss, delays, prevents_holds):
    attempts = [Script(((RequestFault("terminate after", FETCH, seconds=0.27),),))]
    while again := next_attempt(attempts[-1], [miss] * len(attempts)):
        attempts.append(again)
    assert [script.rounds[0][0].seconds for script in attempts] == delays
    assert not has_struck([miss] * len(attempts))
    assert (not describe_miss(attempts[-1]).rule) == prevents_holds


@pytest.mark.parametrize(
    ("seconds", "misses"),
    [
        (3.0, ["late"] * 6),
        (0.1, ["held up", "late", "held up", "held up", "late", "late"]),
        (0.1, ["not reached", "early", "late", "late", "late", "late"]),
    ],
)
def test_a_late_sigterm_is_corrected_until_no_delay_can_be_shorter(seconds, misses):
    script = Script(((RequestFault("terminate after", FETCH, seconds=seconds),),))
    for count in range(1, len(misses)):
        script = next_attempt(script, misses[:count])
        assert script is not None
    assert next_attempt(script, misses) is None
    assert describe_miss(script).rule == "no delay can hit a moment of less than 0.02 s"


@pytest.mark.parametrize(
    ("software", "version", "join", "is_blamed"),
    [
        ("apache-kafka-java", "4.2.0", "ConsumerGroupHeartbeat", True),
        ("apache-kafka-java", "4.10.0-SNAPSHOT", "ConsumerGroupHeartbeat", True),
        ("apache-kafka-java", "4.1.1", "ConsumerGroupHeartbeat", False),
        ("apache-kafka-java", "unknown", "ConsumerGroupHeartbeat", False),
        ("apache-kafka-java", "4.4.0", "JoinGroup", False),
        ("librdkafka", "4.4.0", "ConsumerGroupHeartbeat", False),
    ],
)
def test_an_early_commit_is_blamed_on_the_client_only_if_that_has_the_finding(software, version, join, is_blamed):
    async def traits():
        traffic = Traffic(TASK, codec=None)
        instance = SimpleNamespace(connected_at=0, is_ready=False, number=0)
        introduction = {"client_software_name": software, "client_software_version": version}
        for api, body in (("ApiVersions", introduction), (join, {}), ("OffsetCommit", {})):
            traffic.observe(instance, SimpleNamespace(api=api, body=body))
        return traffic.traits

    kill = (RequestFault("kill after", Point("OffsetCommit", 1)),)
    loss = BrokenPromise("lost", ("1",))
    result = TrialResult(Script((kill,)), kill, loss, 6, (), (), "", asyncio.run(traits()), is_committed=True)
    assert ("early-auto-commit" in cause_of(TASK, result).fix) == is_blamed
    assert not cause_of(TASK, result).is_shown
    assert "auto" not in cause_of(TASK, result).fix or is_blamed


@pytest.mark.parametrize(("groups", "is_shown"), [(["a", "b"], True), (["a", "a"], False), (["a", "b", "b"], False)])
def test_repeats_are_blamed_on_groups_only_if_the_instances_share_none(groups, is_shown):
    async def traits():
        traffic = Traffic(TASK, codec=None)
        for turn, group in enumerate(groups):
            instance = SimpleNamespace(connected_at=0, is_ready=False, number=turn % 2)
            traffic.observe(instance, SimpleNamespace(api="JoinGroup", body={"group_id": group}))
        return traffic.traits

    faults = (RequestFault("add instance", Point("OffsetCommit", 1)),)
    repeat = BrokenPromise("repeated", ("1",))
    cause = cause_of(TASK, TrialResult(Script((faults,)), faults, repeat, 6, (), (), "", asyncio.run(traits())))
    assert ("different groups" in cause.name) == cause.is_shown == is_shown
