"""Runs with transactions: both versions hold, and do enough to mean something."""

from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest

from logproof import simulator as s
from logproof.checkers.reference.transactions.checks.transactions import Transactions
from logproof.checkers.simulator.options import RunOptions, Size
from logproof.checkers.simulator.profiles import simulate
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.client.applications import Sent
from logproof.model.client.producer_batch import SendOutcome
from logproof.simulator import Every, Send, cluster_with
from tests.command_line import logproof


@pytest.mark.parametrize("version", [1, 2])
@pytest.mark.parametrize("seeds", [range(1, 3), pytest.param(range(30), marks=pytest.mark.deep)], ids=str)
def test_each_input_is_processed_once(version, seeds):
    outcomes = Counter()
    for seed in seeds:
        result = simulate(seed, RunOptions(events=1000, size=Size(transactions=version)))
        assert (seed, result.violation) == (seed, None)
        attempts = result.deployment.supervisor.attempts
        outcomes.update(attempt.transaction.outcome for attempt in attempts)
    assert min(outcomes[SendOutcome.ACKNOWLEDGED], outcomes[SendOutcome.FAILED]) > 0


def test_an_input_that_only_a_processor_has_seen_is_no_phantom():
    """Its producer has no response yet, and all replicas lose it."""
    run = Simulation(Scenario(cluster_with(consumers=0, transactions=2), [Send(when=Every(20, times=10))])).run()
    system = run.deployment
    first = next(
        attempt for attempt in system.supervisor.attempts if attempt.transaction.outcome is SendOutcome.ACKNOWLEDGED
    )
    system.supervisor.reported[:] = [reported for reported in system.supervisor.reported if reported.item is first]
    values = {int(record.value) for _, records in first.inputs for record in records}
    system.seen[:] = [next(it for it in system.seen if isinstance(it, Sent))._replace(tickets=range(max(values) + 1))]
    for partition in system.cluster.partitions.values():
        for replica in partition.replicas.values():
            replica.start_at(0)
    assert list(run.check(Transactions).finish(is_drained=False)) == []


@pytest.mark.parametrize(
    ("name", "rule"),
    [
        ("timeout_in_the_step_of_a_request", "responses_follow_commits"),
        ("heartbeat_after_the_clock_is_set_back", "members_keep_their_sessions"),
        ("handover_during_a_reset", "member_hand_over"),
    ],
)
def test_a_rare_order_of_events_raises_no_alarm(name, rule):
    _, lines = logproof("replay", Path(__file__).with_name("right_runs") / f"{name}.json")
    assert f"the run does not violate {rule};" in lines[0]


def test_processors_that_can_not_write_to_one_partition_keep_the_others_busy():
    """Followers hear of the high watermark so late that the next transaction has begun by then."""
    system = cluster_with(transactions=2)
    cluster, output = system.cluster, replace(system.cluster.transactions.output_topic, partitions=2)
    cluster = replace(
        cluster,
        topics=tuple(output if it.name == output.name else it for it in cluster.topics),
        transactions=replace(cluster.transactions, output_topic=output),
        replica_fetch_wait_max_ms=1500,
    )
    simulation = Simulation(Scenario(replace(system, cluster=cluster), [Send(records=3, when=s.At(1000))]))
    simulation.run_for(100)
    simulation.apply(s.MoveReplicas(s.Leader("out", 1), (0, 2)))
    simulation.run_for(100)
    simulation.apply(s.Stop(0, 3000))
    simulation.run_for(900)
    simulation.heal((0,), events_max=5000)
    assert (simulation.violation, simulation.verdict) == (None, "holds")


def test_the_command_says_which_version_it_has_run():
    code, lines = logproof("simulate", "cluster", "--set", "transactions=1", "--events", "200")
    assert (code, any("transactions of version 1" in line for line in lines)) == (0, True)


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ("simulate cluster --set transactions=3", "must be a number from 0 to 2"),
        ("simulate groups --set transactions=2", "transactions and share groups are for `simulate cluster`"),
        ("record mock --recipe hanging-transaction", "needs a known bug"),
    ],
)
def test_what_can_not_run_is_refused(capsys, tmp_path, monkeypatch, arguments, said):
    monkeypatch.chdir(tmp_path)
    assert logproof(*arguments.split())[0] == 2
    assert said in capsys.readouterr().err


@pytest.mark.parametrize(
    ("acks", "fault"), [(0, s.ShutDown(0)), (1, s.Isolate(0, 900)), (1, s.Isolate(0, 100, s.Role.CLIENTS, "sent"))]
)
def test_inputs_of_weak_producers_may_be_lost_or_repeated(acks, fault):
    system = s.cluster_with(acks=acks, transactions=1, consumers=0)
    simulation = s.Simulation(s.Scenario(system, [s.Send(when=s.Every(30))]), allow=["lost_write", "duplicate"])
    simulation.run_for(150)
    simulation.apply(fault)
    simulation.run_for(900)
    simulation.heal()
    assert simulation.verdict == "holds"
