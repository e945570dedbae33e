"""The plans vary what applications vary, and each finding that this shows explains only its own runs. No Java."""

from dataclasses import replace

import pytest

from logproof.checkers.environment.choices import choices_from_seed, first_alternatives
from logproof.checkers.results.violation import count_examined
from logproof.checkers.search.scripts import choices_from_script
from logproof.systems.apache_kafka.clients.judge import judge
from logproof.systems.apache_kafka.clients.known_faults import are_abandoned
from logproof.systems.apache_kafka.clients.plan import CALM_SECONDS, UNCLEAN, draw_plan
from logproof.systems.apache_kafka.clients.record import Event, Record
from tests.systems.apache_kafka.clients.test_checks import MODERN, wrong_and_right

RELEASE = (4, 4)
PLANS = [draw_plan(choices_from_seed(seed), RELEASE) for seed in range(400)]
SAVED_BY_0_10 = {
    "family": [3], "request.timeout.ms": [1], "max.poll.records": [2], "timeout of poll": [1], "look": [1],
    "resubscribe": [1], "wakeup": [1], "poison": [1],
    "gap": [3, 0, 3, 5, 2, 1, 2, 1, 5, 1, 3, 3, 4, 3, 1, 1, 1, 1, 2, 4, 1, 1, 1, 2, 5],
    "action": [3, 3, 0, 0, 0, 0, 0, 0, 3, 2, 2, 4, 2, 3, 3, 3, 4, 0, 3, 0, 1, 0, 2, 4],
    "target": [0, 2, 4, 3, 0, 0, 4, 3, 0, 3, 4, 1, 2, 4, 3, 1, 1, 0, 4, 3, 1, 5, 4, 3],
    "duration": [2, 0, 2, 0, 2, 2, 2, 1, 1, 0, 1, 1, 0, 0, 1, 2, 1, 2, 1, 2, 2, 0, 1],
    "version of transactions": [1], "timing": [600075],
}  # fmt: skip
LOG = {0: "x", 1: "y", 2: "z"}
COOPERATIVE = {"partition.assignment.strategy": "CooperativeStickyAssignor"}
SLOW = MODERN | {"max.poll.interval.ms": 6000, "workload.work.ms": 4000}
NO_LISTENER = MODERN | {"workload.listener": "none", "workload.metadata": "at the end"}
FENCED = "p hears UNKNOWN_MEMBER_ID at ConsumerGroupHeartbeat"
COPIES = "q opens; q begins; q sends x out-0; q sends y out-0; q commits"


def record_of(family, lines, settings, **fields):
    """A line `at 3` sets the time of the next events."""
    events = []
    seconds = 0.0
    for words in filter(None, map(str.split, lines.split(";"))):
        if words[0] == "at":
            seconds = float(words[1])
        else:
            events.append(Event(seconds, words[0], words[1], words[2:]))
    options = {"max.poll.records": 1, "workload.commit": "async", **settings}
    plan = replace(draw_plan(first_alternatives(), RELEASE), family=family, settings=options, **fields)
    return Record(plan, RELEASE, events, {"a": LOG})


def symptoms_of(record):
    with count_examined():
        judge(record)
    return {(symptom.violation.property, symptom.finding) for symptom in record.symptoms}


def copied_twice(lines, settings, **fields):
    """The finding for each value, of which all have two copies."""
    record = record_of("pipeline", lines, settings, **fields)
    record.logs = {"a": {0: "x", 1: "y"}, "out-0": dict(enumerate("xyxy"))}
    symptoms_of(record)
    return [symptom.finding for symptom in record.symptoms]


def test_plans_draw_each_habit_and_each_strain():
    assert {plan.option("listener") for plan in PLANS} == {None, "empty", "none", "commits"}
    assert {plan.option("metadata") for plan in PLANS} == {None, "at the end", "after the poll"}
    assert {plan.settings.get("client.rack") for plan in PLANS} == {None, 0, 1, 2}
    assert {plan.option("backpressure.ms") for plan in PLANS} == {None, 2000, 4000}
    assert {action.kind for plan in PLANS for action in plan.actions} >= {"cut process", UNCLEAN}
    shares = [plan.number("workload.work.ms") / plan.number("max.poll.interval.ms") for plan in PLANS if plan.has_group]
    assert 0.75 < max(shares) < 1


def test_all_faults_end_before_the_calm_and_none_is_in_a_gentle_plan():
    for plan in PLANS:
        assert [action.at_seconds for action in plan.actions] == sorted(action.at_seconds for action in plan.actions)
        assert all(0 < action.at_seconds + action.seconds < CALM_SECONDS for action in plan.actions)
        if plan.is_gentle:
            assert {action.kind for action in plan.actions} <= {"start", "stop"}
            assert "client.rack" not in plan.settings


def test_the_choices_of_an_earlier_release_give_no_strain_and_no_new_habit():
    member = draw_plan(choices_from_script(SAVED_BY_0_10), RELEASE)
    assert (member.option("backlog"), member.option("work.ms"), len(member.actions)) == (None, None, 15)
    pipeline = draw_plan(choices_from_script(SAVED_BY_0_10 | {"family": [4]}), RELEASE)
    assert [pipeline.option(name) for name in ("listener", "metadata", "enforce")] == ["empty", "at the end", None]


@pytest.mark.parametrize(
    "lines",
    [
        "at 4; p polls; p gets a 1 y; at [6.1|5.9]; p leaves",
        "at 4; p polls; p gets a 1 y; at [6.1|10.1]; p leaves",
        "at 4; p polls; [p gets a 1 y|]; at 6.1; p leaves",
        "at 4; p polls; p gets a 1 y; at [8|5]; p polls; at 8",
    ],
)
def test_only_two_polls_that_are_too_long_together_explain_lost_partitions(lines):
    twins = wrong_and_right(f"p assigned 1 a; p polls; p gets a 0 x; {lines}; p lost a")
    found = [symptoms_of(record_of("consumer", twin, SLOW, is_gentle=True)) for twin in twins]
    assert found == [{("members_lose_nothing", "uncounted-poll")}, {("members_lose_nothing", None)}]


def test_an_uncounted_poll_explains_nothing_before_its_release():
    lines = "p assigned 1 a; p polls; p gets a 0 x; at 4; p polls; p gets a 1 y; at 6.1; p leaves; p lost a"
    record = replace(record_of("consumer", lines, SLOW, is_gentle=True), release=(4, 1))
    assert symptoms_of(record) == {("members_lose_nothing", None)}


@pytest.mark.parametrize(
    ("seconds", "work_ms", "finding"), [(7.1, 4000, "slow-rebalance"), (6.9, 4000, None), (7.1, 2000, None)]
)
def test_only_a_rebalance_that_times_out_during_slow_work_explains_two_owners(seconds, work_ms, finding):
    lines = f"p assigned 1 a; at 1; p is-reassigned; at {seconds}; q assigned 2 a"
    record = record_of("consumer", lines, SLOW | {"workload.work.ms": work_ms}, is_gentle=True)
    assert symptoms_of(record) == {("listeners_have_one_owner", finding)}


@pytest.mark.parametrize(
    "lines",
    [
        "[p follower-lacks a 2|]; at 1.5; p asks-leader a 0; p gets a 0 x",
        "p follower-lacks a 2; at [1.5|0.5]; p asks-leader a 0; p gets a 0 x",
        "[p|q] follower-lacks a 2; at 1.5; p asks-leader a 0; p gets a 0 x",
        "p follower-lacks a 2; at [1.5|0.5]; p is-sent-to-follower a 2; at 1.6; p asks-leader a 0; p gets a 0 x",
        "p follower-lacks a 2; at 1.5; p asks-leader a 0; p gets a [0 x|1 y]",
    ],
)
def test_only_a_followers_error_after_the_end_of_the_preference_explains_a_reset(lines):
    twins = wrong_and_right(f"p assigned 1 a; p is-sent-to-follower a 0; p gets a 0 x; p gets a 1 y; {lines}")
    found = [symptoms_of(record_of("classic", twin, {"metadata.max.age.ms": 1000})) for twin in twins]
    assert found == [{("polls_repeat_nothing", "follower-reset")}, {("polls_repeat_nothing", None)}]


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("p hears-of-election; p gets a 1 old; p gets a 2 z", {("polls_skip_nothing", "stale-buffer")}),
        ("p gets a 1 old; p hears-of-election; p gets a 2 z", {("polls_skip_nothing", None)}),
        ("p hears-of-election; p gets a 2 z", {("polls_skip_nothing", None)}),
        ("p gets a 1 old; p hears-of-election; p gets a 0 x", {("polls_repeat_nothing", None)}),
        ("p gets a 1 other", {("polls_return_the_log", None)}),
        ("p gets a 1 old; p hears-of-election; p gets a 1 y", set()),
    ],
)
def test_after_an_unclean_election_a_consumer_goes_on_where_the_logs_diverge(lines, expected):
    record = record_of("classic", f"p assigned 1 a; p gets a 0 x; {lines}", {})
    record.removed = {"a": {1: "old"}}
    assert symptoms_of(record) == expected


@pytest.mark.parametrize(
    ("settings", "before", "within", "finding"),
    [
        ({}, "", f"{FENCED}; p joins-anew", "rejoined-worker"),
        ({"workload.metadata": "after the poll"}, f"{FENCED}; p joins-anew", "", "rejoined-worker"),
        ({"workload.metadata": "after the poll"}, "", f"{FENCED}; p joins-anew", None),
        ({"workload.listener": "empty"}, "", f"{FENCED}; p joins-anew", None),
        ({}, f"{FENCED}; p joins-anew; p polls", "", None),
        ({}, "p joins-anew", "", None),
        ({}, "", FENCED, None),
    ],
)
def test_only_a_join_between_the_poll_and_the_epoch_explains_copies(settings, before, within, finding):
    lines = f"p opens; p polls; {before}; p begins; p sends x out-0; {COPIES}; {within}; p commits"
    assert copied_twice(lines, NO_LISTENER | settings) == [finding, None]


def test_a_stale_commit_also_explains_what_is_copied_again_after_it():
    lines = f"p opens; p begins; p sends x out-0; {COPIES}; {FENCED}; p joins-anew; p commits; q sends y out-0"
    assert copied_twice(lines, NO_LISTENER) == ["rejoined-worker", "rejoined-worker"]


@pytest.mark.parametrize(
    "lines",
    [
        "q listener assigned 2 a; p listener [revoked 3|lost 1] a",
        "q listener assigned 2 [a|b]; p listener revoked 3 a",
        "q listener assigned 2 a; p listener revoked [3|2] a",
        "q listener assigned 2 a; p listener revoked 3 a; [|p listener assigned 3]",
    ],
)
def test_only_a_partition_that_another_had_in_a_missed_generation_explains_copies(lines):
    twins = wrong_and_right(f"p opens; p listener assigned 1 a; {COPIES}; {lines}; p begins; p sends x out-0")
    found = [copied_twice(twin, COOPERATIVE, is_static=True) for twin in twins]
    assert found == [["missed-generation", None], [None, None]]
    assert copied_twice(twins[0], COOPERATIVE, is_static=False) == [None, None]


@pytest.mark.parametrize("lines", ["p assigned [2|3] b", "p assigned 2 [b|a]", "p assigned 2 b; [|q assigned 3]"])
def test_only_a_return_into_the_last_generation_explains_a_partition_without_an_owner(lines):
    twins = wrong_and_right(f"p assigned 1 a b; q assigned 2; p lost a b; p joins-anew; {lines}")
    records = [record_of("classic", twin, COOPERATIVE, is_static=True) for twin in twins]
    assert [are_abandoned(record, ["a"]) for record in records] == [True, False]
