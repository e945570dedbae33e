"""Kafka takes the routes to `uncommitted-decision` that the spec `transaction_loading` finds besides a quick restart.

No killed broker starts again before its session has ended. In a control, each follower copies the decision.
"""

from contextlib import closing
from functools import partial

import pytest
from msgspec.structs import replace

from logproof.systems.apache_kafka.servers import cluster, recovery
from logproof.systems.apache_kafka.servers.known_faults import explain
from logproof.systems.apache_kafka.servers.part import play_and_judge
from logproof.systems.apache_kafka.servers.runner import Servers
from logproof.systems.apache_kafka.servers.script import Script, ServerStep
from logproof.systems.reproductions.apache_kafka.simulated import (
    TRANSACTIONAL,
    WAIT_MS,
    await_output,
    begin_transaction,
    end_transaction,
)
from tests.systems.apache_kafka.servers.real_world import play_with_real_processes

pytestmark = pytest.mark.real
KAFKA_DEFAULTS = {
    "broker.session.timeout.ms": 9000,
    "replica.lag.time.max.ms": 30_000,
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 10_000,
}
SLOW_START_MS = 180_000
"""Five JVMs can take over a minute to start on a busy machine."""
TORN = "the transaction of p0.2 lacks p0.1"
on_states = partial(ServerStep, subject="__transaction_state-0")
SECOND = ServerStep("sleep", ms=1000)
"""Longer than a leader keeps the last fetch of a follower waiting."""
COMMIT_AND_DIE = ServerStep("tell", "p0", "commit"), SECOND, ServerStep("kill", "p0")
RESTART_PRODUCER = ServerStep("heal", "p0"), ServerStep("await output", "p0", "ready", ms=2 * WAIT_MS)


def await_isr(*brokers):
    return on_states("await isr", brokers=brokers, ms=WAIT_MS)


def await_coordinator(broker):
    return on_states("await leader", brokers=(broker,), ms=WAIT_MS)


def with_open_transaction(steps, partitions, producer=TRANSACTIONAL):
    """Before the steps, n1 becomes the coordinator, and a transaction writes to both partitions."""
    before = [on_states("reassign", brokers=(1, 2, 3)), await_isr(1, 2, 3), SECOND, SECOND]
    before += on_states("elect"), await_coordinator(1), SECOND
    before += *begin_transaction(), *end_transaction(commits=False)  # only an EndTxn finds the new coordinator
    before += *begin_transaction(), ServerStep("tell", "p0", "send a-1"), await_output("p0", "acknowledged")
    return Script(
        brokers=4,
        settings=KAFKA_DEFAULTS,
        topics={"a": partitions},
        programs=(producer,),
        steps=(*before, *steps),
    )


def reassignment(*, lags):
    """The move begins early and waits for n4, since the operator might send its request to the paused n2."""
    steps = [ServerStep("pause", "n4"), ServerStep("sleep", ms=18_000), on_states("reassign", brokers=(1, 2, 4))]
    steps.append(ServerStep("await operator", ms=WAIT_MS))
    if lags:
        steps.append(ServerStep("pause", "n2"))
    steps += SECOND, *COMMIT_AND_DIE, ServerStep("heal", "n4"), await_isr(1, 2, 4), SECOND, SECOND
    steps += (
        ServerStep("kill", "n1"),
        ServerStep("heal", "n2"),
        await_coordinator(2),
        ServerStep("heal", "n1"),
        *RESTART_PRODUCER,
    )
    return with_open_transaction(steps, ((1, 2), (3, 2)))


def two_fail_overs(*, lags):
    steps = [ServerStep("cut", "n3", peer="n1"), ServerStep("cut", "n3", peer="n2")] if lags else []
    steps += SECOND, *COMMIT_AND_DIE, ServerStep("kill", "n1"), await_coordinator(2), SECOND
    steps += (
        ServerStep("kill", "n2"),
        ServerStep("heal", "n3"),
        await_coordinator(3),
        ServerStep("heal", "n1"),
        ServerStep("heal", "n2"),
    )
    return with_open_transaction([*steps, *RESTART_PRODUCER], ((2, 3), (4, 3)))


def abort_at_the_timeout(*, lags):
    """The producer stays, and commits after the coordinator has decided to abort."""
    steps = [ServerStep("cut", "n2", peer="n1")] if lags else []
    steps += ServerStep("sleep", ms=18_000), on_states("reassign", brokers=(1, 2, 4)), SECOND, SECOND, SECOND
    steps += (
        ServerStep("kill", "n1"),
        ServerStep("heal", "n2"),
        await_coordinator(2),
        ServerStep("tell", "p0", "commit"),
        SECOND,
    )
    producer = replace(TRANSACTIONAL, settings={"transaction.timeout.ms": 10_000})
    return with_open_transaction(steps, ((3, 4), (4, 3)), producer)


@pytest.fixture(scope="module")
def servers(kafka_build):
    with closing(Servers(kafka_build)) as started:
        yield started


def harms_in(record):
    assert [event for event in record.events if event.kind == "missed:"] == []
    return [(symptom.violation.found, symptom.finding) for symptom in explain(record)]


@pytest.mark.parametrize("route", [reassignment, two_fail_overs])
def test_a_route_tears_a_transaction_and_its_control_does_not(servers, route):
    assert harms_in(play_and_judge(servers, route(lags=True))) == [(TORN, "uncommitted-decision")]
    assert harms_in(play_and_judge(servers, route(lags=False))) == []


def test_a_commit_succeeds_after_a_lost_abort_and_is_refused_in_the_control(servers):
    record = play_and_judge(servers, abort_at_the_timeout(lags=True))
    assert harms_in(record) == [("a committed transaction lacks p0.1", "uncommitted-decision")]
    assert record.stored == {"a-0": [], "a-1": []}
    control = play_and_judge(servers, abort_at_the_timeout(lags=False))
    assert [finding for _, finding in harms_in(control)] == ["fatal-late-commit"]


@pytest.mark.parametrize("lags", [True, False], ids=["bug", "control"])
def test_a_reassignment_tears_a_transaction_on_real_brokers(kafka_build, tmp_path, monkeypatch, lags):
    monkeypatch.setattr(cluster, "START_MS_MAX", SLOW_START_MS)
    monkeypatch.setattr(recovery, "PATIENCE_MS", SLOW_START_MS)
    record = play_with_real_processes(kafka_build, reassignment(lags=lags), tmp_path)
    values = [entry.value for log in record.stored.values() for entry in log]
    assert sorted(values) == (["p0.2"] if lags else ["p0.1", "p0.2"])
    assert harms_in(record) == ([(TORN, "uncommitted-decision")] if lags else [])
