"""A simulation says "holds" only of what it has checked, and tolerates only what the injected faults explain."""

from dataclasses import replace

import pytest

import logproof
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import draw_scenario, simulate
from logproof.checkers.simulator.profiles.systems import without_starvation
from logproof.checkers.simulator.result import Result
from logproof.model.cluster.controller import Controller
from logproof.simulator import (
    At,
    Every,
    GrowTopic,
    Isolate,
    Kill,
    Leader,
    OnRequest,
    Role,
    Scenario,
    Send,
    Simulation,
    Stop,
    Topic,
    cluster_with,
    explain,
)


def begin(*faults, topics=(), **features):
    simulation = Simulation(Scenario(cluster_with(*topics, **features), [Send(when=Every(10))], faults))
    simulation.run_for(300)
    return simulation


def test_a_run_holds_only_when_it_ends_healed():
    simulation = begin()
    verdicts = [simulation.verdict]
    simulation.heal()
    verdicts.append(simulation.verdict)
    simulation.apply(Kill(0))
    verdicts.append(simulation.verdict)
    assert verdicts == ["unknown", "holds", "unknown"]
    assert "the run does not end with `heal`" in explain(simulation)


@pytest.mark.parametrize("when", [At(5000), OnRequest("EndTxn", times=1), OnRequest("EndTxn"), Every(10**6)], ids=str)
def test_a_fault_that_never_came_leaves_the_verdict_unknown(when):
    simulation = begin(Kill(0, when=when))
    simulation.heal()
    assert (simulation.verdict, "it has not happened" in explain(simulation)) == ("unknown", True)


def test_a_run_without_checks_is_no_pass():
    simulation = Simulation(Scenario(cluster_with(), [Send()], checks=())).run()
    assert simulation.verdict == "unknown"


def test_a_scenario_whose_actions_end_runs_until_they_have():
    simulation = Simulation(
        Scenario(cluster_with(), [Send(when=Every(10, times=30))], [Stop(0, 400, when=At(100))])
    ).run()
    assert (simulation.verdict, simulation.deployment.applications.tickets) == ("holds", 30)
    assert simulation.now > 500


@pytest.mark.parametrize(("acks", "verdict"), [("all", "holds"), (1, "violated")])
def test_the_history_shows_what_acks_1_loses(acks, verdict):
    simulation = begin(acks=acks)
    simulation.apply(Isolate(Leader("orders")))
    simulation.run_for(1000)
    simulation.heal()
    assert (simulation.verdict, logproof.check_history(simulation.history).verdict) == (verdict, verdict)


def test_a_condition_that_never_comes_true_ends_the_wait():
    with pytest.raises(TimeoutError, match="still false after 500 ms"):
        begin().run_until(lambda: False, within_ms=500)


def stall_one_partition(fault):
    """Both replicas of the first topic go down. The other topic is on other brokers."""
    topics = Topic("orders", 1, 2, 2, replicas=(0, 1)), Topic("other", 1, 2, 1, replicas=(2, 3))
    simulation = begin(topics=topics, brokers=4)
    simulation.apply(fault)
    simulation.run_for(1000)
    return simulation


def test_a_partition_may_stay_offline_if_its_complete_replicas_were_killed():
    simulation = stall_one_partition(Kill((0, 1)))
    simulation.heal()
    assert (simulation.violation, list(simulation.state.expected_stalls)) == (None, ["the convergence of orders-0"])
    assert simulation.verdict == "unknown"


@pytest.mark.parametrize(("has_grown", "stalls"), [(False, ["the convergence of orders-1"]), (True, [])])
def test_a_partition_that_began_with_one_replica_in_sync_may_stay_offline_if_that_is_killed(has_grown, stalls):
    simulation = begin(topics=[Topic("orders", 1, 3, 2)])
    simulation.apply(Stop((0, 1), 2000))
    simulation.run_for(1000)
    simulation.apply(GrowTopic("orders"))
    simulation.run_for(3000 if has_grown else 300)
    assert simulation.cluster.partitions[1].states[0].isr == {2}
    simulation.apply(Kill(2))
    simulation.run_for(1000)
    simulation.heal()
    assert (simulation.result.violation, list(simulation.state.expected_stalls)) == (None, stalls)


@pytest.mark.parametrize(("adjust", "found"), [(replace, "it does not reach the end"), (without_starvation, None)])
def test_a_consumer_starves_if_it_forgets_its_follower_during_a_fetch(adjust, found):
    """Broker 0 leads the empty topic, and follows in the other."""
    system = cluster_with(Topic("busy", 1, 2, 1, replicas=(1, 0)), Topic("empty", 1, 1, 1, replicas=(0,)))
    consumer = replace(system.consumers[0], client_rack=0, fetch_max_wait_ms=100, metadata_max_age_ms=98)
    simulation = Simulation(Scenario(replace(system, consumers=(adjust(consumer),)), [Send("busy", when=At(300))]))
    simulation.run_for(400)
    simulation.heal(events_max=2000)
    assert (simulation.violation and simulation.violation.found) == found


def test_the_other_partitions_must_converge_all_the_same(monkeypatch):
    simulation = stall_one_partition(Kill((0, 1)))
    monkeypatch.setattr(simulation.cluster.partitions[1], "expand_isr", lambda *_: False)
    simulation.apply(Stop(3))
    simulation.run_for(1000)
    simulation.heal(events_max=2000)
    assert str(simulation.violation) == "REP-8 (isr_grows_back) at other-0: the ISR stays [2]"


def test_a_controller_that_takes_clean_restarts_for_unclean_is_not_tolerated(monkeypatch):
    register = Controller.register
    monkeypatch.setattr(Controller, "register", lambda self, broker, **_: register(self, broker, is_clean=False))
    simulation = stall_one_partition(Stop(Role.BROKERS))
    simulation.wanted = "partitions_have_leaders"
    simulation.heal()
    assert "partitions_have_leaders" in [violation.property for violation in simulation.violations]


def test_the_sum_of_runs_keeps_only_counts():
    results = [simulate(seed, RunOptions(events=300)).result for seed in range(3)]
    total = sum(results, Result())
    assert (total.runs, total.events, total.plan) == (3, sum(result.events for result in results), None)
    assert total.verdict == "holds"
    assert replace(total, stalled_runs=2, stalls={"a reason": 2}).verdict == "unknown"
    assert replace(total, followed=total.watched // 3, stops={"a reason": 2}).verdict == "unknown"


def test_plain_runs_combine_every_feature_with_every_other():
    pairs = set()
    for seed in range(1000):
        scenario = draw_scenario(seed)
        system, kinds = scenario.system, {type(action).__name__ for action in scenario.workload}
        own = [topic for topic in system.cluster.topics if not topic.name.startswith("__")]
        features = {
            "transactions": system.processors, "share groups": system.share_members, "groups": system.cluster.groups,
            "compaction": any(it.is_compacted for it in own), "retention": any(it.retention_ms for it in own),
            "unclean": any(it.unclean_leader_election_enable for it in own), "changes": "GrowTopic" in kinds,
            "disks": system.cluster.disk, "quorum": system.cluster.quorum,
        }  # fmt: skip
        pairs |= {(one, other) for one in features for other in features if features[one] and features[other]}
    assert len(pairs) == len(features) ** 2


def test_an_action_for_zero_times_never_happens():
    sends = [Send(when=Every(10, times=30)), Send(when=Every(10, times=0, from_ms=50))]
    simulation = Simulation(Scenario(cluster_with(), sends)).run()
    assert (simulation.deployment.applications.tickets, simulation.verdict) == (30, "unknown")
