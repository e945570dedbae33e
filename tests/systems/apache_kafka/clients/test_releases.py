"""Old releases of the clients are the controls: each shows its bug, and the release with the fix does not."""

import shutil
from contextlib import closing
from dataclasses import replace
from itertools import count, islice

import pytest

from logproof.checkers.environment.choices import choices_from_seed, first_alternatives
from logproof.checkers.search.scripts import choices_from_script
from logproof.systems.apache_kafka.classes.build import KafkaBuild
from logproof.systems.apache_kafka.clients.part import Clients, judge
from logproof.systems.apache_kafka.clients.plan import draw_plan
from logproof.systems.apache_kafka.parts import CLIENTS
from logproof.systems.event_loop.trace import first_difference
from tests.systems.apache_kafka.classes.agent import fetch_jar
from tests.systems.apache_kafka.clients.test_strains import SAVED_BY_0_10

pytestmark = pytest.mark.real
RUNS_MAX = 400
RUNS_OF_FIX_MIN = 20
TICKETS = {
    9279: ("3.1.0", "3.2.3", "transactions", "transactions_are_whole"),
    12983: ("2.8.0", "2.8.1", "classic", "new_members_own_nothing"),
    13412: ("3.1.0", "3.1.1", "transactions", "no_kafka_exception_from_init_transactions"),
    13794: ("3.1.0", "3.1.1", "producer", "no_illegal_state_exception_from_own_thread"),
    14196: ("3.2.1", "3.2.3", "classic", "handovers_repeat_nothing"),
    16217: ("3.7.0", "3.7.1", "transactions", "producers_close"),
    16460: ("3.9.0", "4.0.0", "consumer", "handovers_repeat_nothing"),
    18641: ("3.9.0", "4.0.0", "consumer", "commits_cover_processed_records"),
    20321: ("4.2.0", "4.3.0", "consumer", "polls_return_own_partitions"),
}
SKIPPED_RUNS = {13794: 590}
"""A rare bug's search begins later, which only saves time."""
RESTLESS = {
    "workload.reading": "topics",
    "workload.commit": "auto",
    "workload.enforce": 1,
    "workload.calm.ms": 10**9,
    "workload.poll.ms": 1000,
    "workload.pause.ms": 400,
    "partition.assignment.strategy": "org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
}
"""A consumer that enforces a rebalance after each poll, for ever."""


def clients_of(version):
    if shutil.which("mvn") is None:
        pytest.skip("mvn is not on the path")
    jars = fetch_jar("org.apache.kafka", "kafka-clients", version), fetch_jar("org.slf4j", "slf4j-api", "1.7.36")
    return closing(Clients(KafkaBuild(version, version, jars)))


def plans_of(clients, family, skipped=0):
    plans = (draw_plan(choices_from_seed(seed), clients.release) for seed in count())
    return islice((plan for plan in plans if plan.family == family), skipped, None)


def violated(clients, plan):
    record, _ = clients.play(plan)
    judge(record)
    return {symptom.violation.property for symptom in record.symptoms}


@pytest.mark.parametrize("ticket", TICKETS)
def test_a_release_shows_its_bug_and_the_fixed_one_does_not(ticket):
    old, fixed, family, name = TICKETS[ticket]
    skipped = SKIPPED_RUNS.get(ticket, 0)
    with clients_of(old) as clients:
        plans = enumerate(islice(plans_of(clients, family, skipped), RUNS_MAX), 1)
        runs = next((number for number, plan in plans if name in violated(clients, plan)), None)
    assert runs is not None
    print(f"KAFKA-{ticket} is caught in run {skipped + runs} of its family")
    with clients_of(fixed) as clients:
        plans = islice(plans_of(clients, family, skipped), max(runs, RUNS_OF_FIX_MIN))
        assert not any(name in violated(clients, plan) for plan in plans)


@pytest.mark.parametrize(
    ("family", "settings", "names"),
    [
        ("classic", {"session.timeout.ms": 900}, {"consumers_catch_up", "consumers_rejoin"}),
        ("classic", {"workload.pause.ms": 10**9}, {"consumers_close"}),
        ("classic", {"workload.commit": "auto", "auto.commit.interval.ms": 10**9}, {"commits_recover"}),
        (
            "classic",
            {"workload.reading": "topics", "group.instance.id": "stays"},
            {"closing_members_leave"},
        ),
        (
            "classic",
            RESTLESS,
            {"rebalances_end"},
        ),
        ("producer", {"max.request.size": 1}, {"producers_recover"}),
        ("transactions", {"max.request.size": 1, "workload.pause.ms": 5000}, {"transactions_recover"}),
    ],
)
def test_a_client_that_does_nothing_does_not_pass(kafka_build, family, settings, names):
    with closing(Clients(kafka_build)) as clients:
        plain = (plan for plan in plans_of(clients, family) if not plan.option("backlog") and not plan.is_static)
        plan = replace(next(plain), actions=(), message_faults=())
        assert names.isdisjoint(violated(clients, plan))
        assert names <= violated(clients, replace(plan, settings={**plan.settings, **settings}))


def test_the_quick_seeds_find_the_early_commits_and_examine_each_guarantee(kafka_build):
    with CLIENTS.start(kafka_build) as run:
        outcomes = [run(choices_from_seed(seed)) for seed in range(2 * CLIENTS.runs["quick"])]
        assert run(first_alternatives()).violation is None
    assert any("early-auto-commit" in one.reached for outcome in outcomes for one in (outcome, *outcome.further))
    assert {rule.guarantee for outcome in outcomes for rule in outcome.examined} == set(CLIENTS.guarantees)


def findings_in(outcome):
    return {min(one.reached, default="new") for one in (outcome, *outcome.further) if one.violation}


def test_the_default_seeds_find_four_faults_that_need_a_strain_and_nothing_new(kafka_build):
    with CLIENTS.start(kafka_build) as run:
        found = set().union(*(findings_in(run(choices_from_seed(seed))) for seed in range(CLIENTS.runs["default"])))
    assert found >= {"rejoined-worker", "follower-reset", "stale-buffer", "uncounted-poll"}
    assert "new" not in found


@pytest.mark.parametrize(
    ("finding", "seed", "remedy"),
    [
        ("rejoined-worker", 7, {"workload.listener": "empty"}),
        ("missed-generation", 135, {"session.timeout.ms": 2500}),
        ("follower-reset", 3, {"client.rack": "none"}),
        ("uncounted-poll", 83, {"max.poll.interval.ms": 20_000}),
    ],
)
def test_a_seed_shows_a_finding_and_its_remedy_averts_it(kafka_build, finding, seed, remedy):
    with closing(Clients(kafka_build)) as clients:
        plan = draw_plan(choices_from_seed(seed), clients.release)
        record, _ = clients.play(plan)
        judge(record)
        harms = {symptom.violation.property for symptom in record.symptoms if symptom.finding == finding}
        assert harms
        assert harms.isdisjoint(violated(clients, plan.with_settings(remedy)))


def test_a_saved_run_of_an_earlier_release_has_the_same_events(kafka_build):
    with closing(Clients(kafka_build)) as clients:
        record, _ = clients.play(draw_plan(choices_from_script(SAVED_BY_0_10), clients.release))
    judge(record)
    assert record.symptoms[0].violation.found == "p0 commits offset 14 of a-1, before 1 are processed"
    assert " 11.319 s  p3 closed" in map(str, record.events)


def test_200_seeds_repeat_in_another_jvm_and_another_order(kafka_build):
    def play(seeds):
        with closing(Clients(kafka_build)) as clients:
            return {seed: clients.play(draw_plan(choices_from_seed(seed), clients.release)) for seed in seeds}

    first, second = play(range(200)), play(reversed(range(200)))
    for seed, (record, steps) in first.items():
        other, other_steps = second[seed]
        assert first_difference(steps, other_steps) == "", seed
        assert (record.events, record.logs) == (other.events, other.logs), seed
