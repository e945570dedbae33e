"""The stories of docs/learn on the reference cluster: what clients see with each rule, and what goes wrong without."""

import pytest

import logproof
from logproof import simulator as s

LEADER = s.Leader("orders")


def begin(*topics, faults=(), allow=(), **features):
    """A cluster to which a producer has been sending for 200 ms."""
    scenario = s.Scenario(s.cluster_with(*topics, **features), [s.Send(when=s.Every(20))], faults)
    simulation = s.Simulation(scenario, allow=allow)
    simulation.run_for(200)
    return simulation


def end(simulation, duration_ms):
    """Go on, and heal. Returns the verdict or the broken guarantee, and the messages."""
    simulation.run_for(duration_ms)
    simulation.heal()
    violation = simulation.violation
    return violation.guarantee if violation else simulation.verdict, simulation.messages


def repeated(numbers):
    return len(numbers) - len(set(numbers))


def orders(**settings):
    return s.Topic("orders", replicas=(0, 1, 2), **settings)


# ---------------------------------------------------------------------------------------------------------- replication


@pytest.mark.parametrize(("acks", "loses"), [("all", False), (1, True)])
def test_a_leader_that_is_cut_off_loses_what_it_has_acknowledged_alone(acks, loses):
    simulation = begin(acks=acks, allow=["lost_write"] * loses)
    simulation.apply(s.Isolate(LEADER))
    verdict, messages = end(simulation, 800)
    assert (verdict, bool(messages.lost)) == ("holds", loses)
    assert messages.consumed == messages.stored
    assert ("a producer has no acks=all" in s.explain(simulation)) == loses
    assert (f"as this run allows: {len(simulation.messages.lost)} of " in s.explain(simulation)) == loses
    assert ("lost_write" in logproof.check_history(simulation.history).anomalies) == loses


@pytest.mark.parametrize(("min_insync_replicas", "goes_on"), [(1, True), (2, False)])
def test_min_insync_replicas_stops_a_leader_that_is_alone(min_insync_replicas, goes_on):
    simulation = begin(orders(min_insync_replicas=min_insync_replicas))
    simulation.apply(s.Stop((1, 2)))
    simulation.run_for(10)
    before = simulation.messages.acknowledged
    simulation.run_for(800)
    assert (simulation.messages.acknowledged != before) == goes_on
    verdict, messages = end(simulation, 0)
    assert (verdict, messages.lost) == ("holds", [])


@pytest.mark.parametrize(("bug", "expected"), [(None, "holds"), ("high_watermark_below_min_isr", "REP-3")])
def test_the_high_watermark_stands_still_below_min_insync_replicas(bug, expected):
    simulation = begin(acks=1, bug=bug)
    simulation.apply(s.Stop((1, 2)))
    simulation.run_for(10)
    before = simulation.messages.consumed
    simulation.run_for(800)
    assert (simulation.messages.consumed == before) == (bug is None)
    assert end(simulation, 0)[0] == expected


@pytest.mark.parametrize("is_unclean", [False, True])
def test_an_unclean_election_trades_acknowledged_records_for_availability(is_unclean):
    topic = orders(min_insync_replicas=1, unclean_leader_election_enable=is_unclean)
    simulation = begin(topic, allow=["lost_write"] * is_unclean)
    simulation.apply(s.Stop((1, 2), 700))
    simulation.run_for(690)
    simulation.apply(s.Stop(LEADER))
    simulation.run_for(10)
    before = simulation.messages.acknowledged
    simulation.run_for(800)
    assert (simulation.messages.acknowledged != before) == is_unclean
    verdict, messages = end(simulation, 0)
    assert (verdict, bool(set(messages.lost) & set(messages.consumed))) == ("holds", is_unclean)
    assert ("orders-0 keeps its records: it had an unclean election" in s.explain(simulation)) == is_unclean


@pytest.mark.parametrize(("bug", "expected"), [(None, "holds"), ("truncate_to_own_high_watermark", "REP-4")])
def test_a_follower_does_not_trust_its_own_high_watermark(bug, expected):
    simulation = begin(bug=bug)
    count, replicas = len(simulation.messages.stored), simulation.cluster.partitions[0].replicas
    simulation.run_until(lambda: len(simulation.messages.stored) > count)
    simulation.apply(s.Isolate(0, from_=(1, 2)))
    simulation.apply(s.ElectLeader(LEADER, broker=1))
    simulation.run_until(lambda: replicas[2].known.leader == 1)
    assert (replicas[2].log.end_offset > count) == (bug is None)
    assert end(simulation, 100)[0] == expected


# ------------------------------------------------------------------------------------------------------------ elections


def test_records_flow_while_the_controllers_elect_another_leader():
    simulation = begin(controllers=3)
    first, before = simulation.cluster.controllers.newest, simulation.messages.acknowledged
    simulation.apply(s.Kill(s.ActiveController()))
    simulation.run_until(lambda: simulation.cluster.controllers.newest != first)
    assert len(simulation.messages.acknowledged) > len(before)
    verdict, messages = end(simulation, 100)
    assert (verdict, messages.consumed) == ("holds", messages.sent)


@pytest.mark.parametrize(("bug", "disturbs"), [(None, False), ("no_pre_vote", True)])
def test_a_voter_asks_before_it_disturbs(bug, disturbs):
    simulation = begin(controllers=3, bug=bug)
    nodes = simulation.cluster.controllers.quorum.nodes
    leader = nodes[simulation.cluster.controllers.newest]
    epoch = leader.epoch
    simulation.apply(s.Isolate(min(nodes.keys() - {leader.number}), 400))
    verdict, messages = end(simulation, 600)
    assert (verdict != "holds", leader.epoch > epoch, messages.lost) == (disturbs, disturbs, [])


# ------------------------------------------------------------------------------------------- producers and transactions


@pytest.mark.parametrize(("acks", "repeats"), [("all", False), (1, True)], ids=["idempotent", "not idempotent"])
def test_a_retry_after_a_lost_response_is_written_once(acks, repeats):
    simulation = begin(acks=acks, allow=["duplicate"] * repeats)
    simulation.apply(s.Isolate(LEADER, 100, from_=s.Role.CLIENTS, only="sent"))
    verdict, messages = end(simulation, 500)
    assert (verdict, messages.acknowledged) == ("holds", messages.sent)
    assert bool(repeated(messages.consumed)) == repeats


@pytest.mark.parametrize(("bug", "expected"), [(None, "holds"), ("aborted_list_missing", "TXN-3")])
def test_nobody_reads_an_aborted_transaction(bug, expected):
    abort = s.AbortTransaction(when=s.OnRequest("TxnOffsetCommit", times=2))
    verdict, messages = end(begin(transactions=2, bug=bug, faults=[abort]), 100)
    assert (verdict, bool(repeated(messages.transformed))) == (expected, bug is not None)


@pytest.mark.parametrize("version", [1, 2])
def test_a_zombie_is_fenced_and_each_input_has_one_output(version):
    at_commit = s.OnRequest("EndTxn", times=1)
    simulation = begin(transactions=version, faults=[s.TakeOver(when=at_commit), s.DelayRequest(100, when=at_commit)])
    verdict, messages = end(simulation, 200)
    assert (verdict, messages.transformed) == ("holds", messages.sent)
    assert "_FENCED" in [event.error for _, event in simulation.recorder.events()]


@pytest.mark.parametrize(("bug", "skips"), [(None, False), ("position_kept_after_abort", True)])
def test_after_an_abort_the_application_goes_back_to_the_committed_offset(bug, skips):
    abort = s.AbortTransaction(when=s.OnRequest("TxnOffsetCommit", times=1))
    verdict, messages = end(begin(transactions=2, bug=bug, faults=[abort]), 100)
    assert (verdict != "holds", 0 not in messages.transformed) == (skips, skips)


# ------------------------------------------------------------------------------------------------------ consumer groups


@pytest.mark.parametrize("protocol", ["eager", "cooperative", "consumer"])
@pytest.mark.parametrize(("fault", "repeats"), [(s.CloseConsumer, False), (s.Kill, True)])
def test_the_next_owner_repeats_what_was_not_committed(protocol, fault, repeats):
    simulation = begin(consumers=0, members=2, protocol=protocol)
    simulation.run_for(90)
    simulation.apply(fault(s.Role.MEMBERS, 100))
    verdict, messages = end(simulation, 500)
    assert (verdict, sorted(set(messages.processed))) == ("holds", messages.sent)
    assert bool(repeated(messages.processed)) == repeats


@pytest.mark.parametrize(("bug", "expected"), [(None, "holds"), ("unfenced_commit", "OFF-1")])
def test_the_commit_of_a_zombie_is_refused(bug, expected):
    late = s.DelayRequest(900, when=s.OnRequest("OffsetCommit", times=1))
    simulation = begin(consumers=0, members=1, protocol="eager", bug=bug, faults=[late])
    simulation.apply(s.Kill(s.Role.MEMBERS, 100))
    verdict, messages = end(simulation, 1000)
    assert verdict == expected
    assert bug or sorted(set(messages.processed)) == messages.sent


@pytest.mark.parametrize(("bug", "expected"), [(None, "holds"), ("assigned_at_once", "GRP-1")])
def test_an_owner_gives_up_before_the_next_one_begins(bug, expected):
    simulation = begin(orders(partitions=2), consumers=0, members=2, protocol="cooperative", bug=bug)
    simulation.apply(s.CloseConsumer(202, 200))
    verdict, messages = end(simulation, 500)
    assert verdict == expected
    assert bug or sorted(messages.processed) == messages.sent
