"""Findings as scenarios. Each fails on Apache Kafka 4.4.0 and with its rules on the reference. Its control passes."""

import re
import runpy
from contextlib import nullcontext, suppress
from functools import partial
from pathlib import Path

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.checkers.simulator.scripted.failures import ImpossibleStep, RunDoesNotHold
from logproof.checkers.simulator.scripted.surroundings import DEFAULT_KAFKA, setting
from logproof.simulator import (
    AbortTransaction,
    Coordinator,
    CreateTopic,
    DeleteTopic,
    ElectLeader,
    Isolate,
    Kill,
    Leader,
    MoveReplicas,
    Pause,
    Stop,
    Topic,
    explain,
    start_cluster,
)
from logproof.systems.apache_kafka.classes.build import find_build
from logproof.systems.apache_kafka.scenarios.stage import stage_for
from tests.guarantees.scenarios import GroupKind
from tests.guarantees.test_scenarios import SCENARIOS
from tests.usual_settings import SAFE_BROKERS

pytestmark = pytest.mark.ignores_notes
LEADER = Leader("orders")
OUTPUTS = Leader("out")
STATES = Leader("__transaction_state")
SHORT_SESSIONS = {"broker_session_timeout_ms": 100}


def returning_leader(*, is_control):
    """In the control, broker 0 hears of each election at once."""
    with start_cluster("orders", consumers=0) as cluster:
        cluster.send()
        cluster.apply(Isolate(1, from_=0))
        cluster.send(wait=False)
        cluster.run_for(5)  # broker 0 knows that broker 2 has message 1
        cluster.apply(Isolate(2, from_=0))
        cluster.apply(ElectLeader(LEADER, broker=1, unnoticed_ms=None if is_control else 80))
        cluster.run_until(lambda: cluster.replica(2).log == [0])  # broker 2 has truncated it
        cluster.apply(MoveReplicas(LEADER, replicas=(0, 2)))  # broker 0 leads again
        cluster.run_for(90)  # it reads both elections at once, and acknowledges message 1
        cluster.apply(Kill(0))
        cluster.run_until(lambda: cluster.partition().leader == 2)


def forgotten_expansion(*, is_control):
    """In the control, broker 0 reads the first growth of the ISR before it asks for the second one."""
    with start_cluster("orders", consumers=0) as cluster:
        cluster.send()
        fetch_of_1, fetch_of_2 = (cluster.hold("Fetch", sender=broker) for broker in (1, 2))
        cluster.apply(Pause((1, 2), duration_ms=300))
        cluster.run_for(500)  # only broker 0 is in the ISR
        fetch_of_1.deliver(within_ms=0)
        first_growth = cluster.hold("MetadataRecords", receiver=0)  # broker 0 knows of it from the response
        if is_control:
            first_growth.deliver()
        fetch_of_1 = cluster.hold("Fetch", sender=1)
        cluster.send(wait=False)
        cluster.run_for(5)
        cluster.apply(Isolate(2, from_=0))
        fetch_of_2.deliver(within_ms=0)  # broker 2 is at the high watermark, and lacks message 1
        second_growth = cluster.hold("AlterPartition")
        if not is_control:
            first_growth.deliver()  # broker 0 forgets that it is adding broker 2
        fetch_of_1.deliver()
        cluster.run_for(5)
        second_growth.deliver()
        cluster.apply(ElectLeader(LEADER, broker=2))


def deleted_divergence(*, is_control):
    """The control deletes nothing."""
    with start_cluster("orders", producers=2) as cluster:
        first, second = cluster.producers
        cluster.send(producer=first)
        cluster.apply(Isolate(0, duration_ms=50, from_=(1, 2)))
        cluster.send(producer=first, wait=False)
        cluster.run_for(5)  # only broker 0 has message 1, at offset 1
        cluster.apply(Pause(first))
        cluster.apply(Kill(0, duration_ms=700))
        cluster.send(producer=second)  # the next leader has message 2 at offset 1
        cluster.run_until(lambda: cluster.messages.consumed == [0, 2])
        if not is_control:
            cluster.delete_records(before_offset=2)
        cluster.run_until(lambda: cluster.partition().isr == {0, 1, 2})
        cluster.apply(ElectLeader(LEADER, broker=0))  # it takes the retry of message 1 for a duplicate


def removed_replica(*, is_control):
    """In the control, broker 1 stops only after the cancellation."""
    with start_cluster(Topic("orders", replicas=(0, 1), replication_factor=2), brokers=4, consumers=0) as cluster:
        cluster.send()
        cluster.apply(Isolate(3, from_=0))
        cluster.apply(MoveReplicas(LEADER, replicas=(0, 2, 3)))
        cluster.run_until(lambda: cluster.partition().isr == {0, 1, 2})
        if is_control:
            cluster.cancel_reassignment()
            cluster.run_until(lambda: cluster.partition().isr == {0, 1})
        cluster.apply(Stop(1))
        cluster.run_until(lambda: 1 not in cluster.partition().isr)
        if not is_control:
            cluster.cancel_reassignment()  # broker 2 enters the ELR, and deletes its log
        cluster.run_for(20)
        cluster.apply(Isolate(2, from_=0))
        cluster.apply(MoveReplicas(LEADER, replicas=(0, 2)))
        cluster.apply(Stop(0))
        cluster.run_until(lambda: cluster.partition().leader != 0)
        cluster.run_for(20)


def skipped_marker(*, is_control):
    """In the control, the outputs have a leader when the transaction commits."""
    with start_cluster(
        brokers=4, consumers=0, transactions=2, broker_settings=SAFE_BROKERS | SHORT_SESSIONS
    ) as cluster:
        cluster.apply(MoveReplicas(OUTPUTS, replicas=(3,)))
        cluster.run_until(lambda: cluster.partition("out").isr == {3})
        cluster.send()
        commit = cluster.hold("EndTxn")
        if is_control:
            commit.deliver()
            cluster.run_for(10)
        cluster.apply(Stop(3, duration_ms=200))
        cluster.run_until(lambda: cluster.partition("out").leader is None)
        cluster.run_for(5)
        if not is_control:
            commit.deliver()  # the coordinator sends no marker to the outputs
        cluster.run_until(lambda: cluster.partition("out").leader == 3)
        cluster.send()
        offsets = cluster.hold("TxnOffsetCommit")
        cluster.apply(AbortTransaction())  # its marker also ends the output of message 0
        offsets.deliver()


def delayed_marker(*, is_control):
    """The control has version 2 of transactions."""
    with start_cluster(consumers=0, transactions=2 if is_control else 1) as cluster:
        cluster.apply(ElectLeader(OUTPUTS, broker=1))
        cluster.send()
        offsets = cluster.hold("TxnOffsetCommit")
        cluster.apply(AbortTransaction())
        with suppress(ImpossibleStep):  # the reference's processor has given this request up, and Kafka's waits for it
            offsets.deliver(within_ms=0)
        abort_marker = cluster.hold("WriteTxnMarkers", receiver=1)  # the coordinator sends it again
        cluster.hold("TxnOffsetCommit").deliver(within_ms=0)
        commit = cluster.hold("EndTxn")
        with suppress(ImpossibleStep):  # the corrected rule is that it can't arrive
            abort_marker.deliver()  # it aborts the output of the second transaction
        commit.deliver()


def uncommitted_decision(*, is_control):
    """In the control, broker 2 copies the decision."""
    with start_cluster(brokers=4, consumers=0, transactions=2) as cluster:
        cluster.apply(MoveReplicas(OUTPUTS, replicas=(3,)))
        cluster.run_until(lambda: cluster.partition("out").isr == {3})
        cluster.send()
        commit = cluster.hold("EndTxn")
        if not is_control:
            cluster.apply(Isolate(2, from_=(0, 1)))
        commit.deliver(within_ms=5)
        cluster.apply(Kill(cluster.processors[0]))
        cluster.apply(ElectLeader(STATES, broker=1))  # it loads the decision, and sends the markers
        cluster.run_for(60)
        cluster.apply(ElectLeader(STATES, broker=2))  # for it, the transaction is still open
        cluster.apply(ElectLeader(Coordinator("processors"), broker=2))  # it lacks the marker of the offset


def reused_topic_name(*, is_control):
    """In the control, the coordinator hears of the deletion."""
    settings = {"offsets.retention.check.interval.ms": 100}
    with start_cluster(members=2, late_members=1, consumers=0, protocol="eager", group_settings=settings) as cluster:
        first, second = cluster.members
        cluster.send(2)
        cluster.run_until(lambda: cluster.fetch_offsets() == {"orders-0": 2})
        cluster.apply(Kill(first))
        cluster.run_for(400)
        if not is_control:
            cluster.apply(Isolate(cluster.coordinator, duration_ms=600))
        cluster.apply(DeleteTopic("orders"))
        cluster.run_for(800)
        cluster.apply(CreateTopic("orders"))
        cluster.run_for(600)
        cluster.send(3)
        cluster.start_member(second)
        cluster.run_until(lambda: cluster.polled_by(second))

        assert cluster.polled_by(second)[0] == (0, 2)


def second_reassignment(*, is_control):
    """In the control, the first move has ended."""
    with start_cluster(Topic("orders", replicas=(0, 1), replication_factor=2), consumers=0) as cluster:
        cluster.send()
        if not is_control:
            cluster.apply(Isolate(2, from_=0, duration_ms=100))
        cluster.apply(MoveReplicas(LEADER, replicas=(0, 2)))
        cluster.run_for(60)
        cluster.apply(MoveReplicas(LEADER, replicas=(0, 2, 1)))
        cluster.run_for(500)

        assert cluster.partition().isr == {0, 1, 2}


def last_known_leader(*, is_control):
    """In the control, broker 1 stops cleanly, so it stays eligible."""
    topic = Topic("orders", replicas=(0, 1), replication_factor=2, min_insync_replicas=2)
    with start_cluster(topic, consumers=0) as cluster:
        cluster.send()
        cluster.apply((Stop if is_control else Kill)(1, duration_ms=900))
        cluster.run_for(400)
        cluster.apply(Kill(0, duration_ms=400, loses="disk"))
        cluster.run_for(1200)

        assert cluster.replica(1).log == [0]


def uncommitted_handover(*, is_control):
    """The control has an eager group."""
    group = {"members": 2, "late_members": 1, "protocol": "eager" if is_control else "cooperative"}
    with start_cluster(Topic("orders", partitions=2), consumers=0, **group) as cluster:
        cluster.start_member(cluster.members[1])
        for number in range(60):
            cluster.send(key=number % 2)
        cluster.wait_for_rebalance()
        cluster.run_for(200)

        assert sorted(cluster.messages.processed) == list(range(60))


OF_ASSERTIONS = reused_topic_name, second_reassignment, last_known_leader, uncommitted_handover
"""These fail at an assertion of their own."""
LOST_RECORD = "leaders_have_acknowledged_records", "orders-0 has message 1 at the offsets [], and not at 1"
FINDINGS = {
    returning_leader: LOST_RECORD,
    forgotten_expansion: LOST_RECORD,
    deleted_divergence: LOST_RECORD,
    removed_replica: ("leaders_have_acknowledged_records", "orders-0 has message 0 at the offsets [], and not at 0"),
    skipped_marker: ("inputs_are_not_passed_over", "message 1 of orders-0 is copied, but not message 0"),
    delayed_marker: ("inputs_are_not_passed_over", "committed offset 1 of orders-0, but out-0 lacks message 0"),
    uncommitted_decision: ("inputs_are_copied_once", "out-0 has message 0 2 times"),
}


def name_of(scenario):
    return scenario.__name__.replace("_", "-")


def named_in(error):
    text = "\n".join((str(error), *getattr(error, "__notes__", ())))
    return re.findall(r"has changed this run: (\S+)", text)


@pytest.mark.one_by_default("second_reassignment")
@pytest.mark.parametrize("scenario", [*FINDINGS, *OF_ASSERTIONS])
def test_the_reference_fails_by_the_rule_of_the_finding(scenario, monkeypatch):
    monkeypatch.setitem(globals(), "start_cluster", partial(start_cluster, corrected=False))
    with pytest.raises(AssertionError) as failure:
        scenario(is_control=False)
    assert isinstance(failure.value, RunDoesNotHold) == (scenario in FINDINGS)
    assert named_in(failure.value) == [name_of(scenario)]
    scenario(is_control=True)

    monkeypatch.setitem(globals(), "start_cluster", partial(start_cluster, corrected=[name_of(scenario)]))
    waits_for_operator = pytest.raises(RunDoesNotHold, match=r"(?s)^unknown.*No leader can be elected")
    with waits_for_operator if scenario is last_known_leader else nullcontext():
        scenario(is_control=False)


@pytest.mark.real
@pytest.mark.usefixtures("on_kafka")
@pytest.mark.parametrize("scenario", OF_ASSERTIONS)
def test_a_failed_assertion_on_kafka_names_its_finding(scenario):
    with pytest.raises(AssertionError) as failure:
        scenario(is_control=False)
    assert not isinstance(failure.value, RunDoesNotHold)
    assert named_in(failure.value) == [name_of(scenario)]
    assert re.search(rf"page: +docs/findings/{name_of(scenario)}.md.*\n +remedy: ", failure.value.__notes__[0])


@pytest.mark.real
@pytest.mark.usefixtures("on_kafka")
@pytest.mark.parametrize(
    ("clause", "protocol", "finding"),
    [("GRP-5.owned", "cooperative", "abandoned-partition"), ("GRP-3.back", "eager", "returning_member_needs_room")],
)
def test_a_failed_scenario_of_a_static_member_names_its_finding(clause, protocol, finding):
    (scenario,) = (one for one in SCENARIOS if one.clause == clause)
    with pytest.raises(AssertionError) as failure:
        scenario.test(GroupKind(protocol, is_static=True))
    assert named_in(failure.value) == [finding]


@pytest.mark.real
@pytest.mark.parametrize("scenario", FINDINGS)
def test_the_judge_finds_the_loss_and_names_its_finding(scenario, on_kafka):
    rule, harm = FINDINGS[scenario]
    with pytest.raises(RunDoesNotHold, match=rule) as failure:
        scenario(is_control=False)
    assert harm in str(failure.value)
    assert "finding:    none" not in str(failure.value)
    assert f"finding:    {name_of(scenario)}" in str(failure.value)
    with pytest.raises(RunDoesNotHold):  # and no skip, although only the reference can shrink a run
        explain(stage_for(on_kafka.argument).cluster)


@pytest.mark.real
@pytest.mark.parametrize("scenario", [*FINDINGS, *OF_ASSERTIONS])
def test_the_control_holds_and_names_no_finding(scenario, on_kafka):
    scenario(is_control=True)
    assert "known fault" not in stage_for(on_kafka.argument).cluster.describe_run()


@pytest.mark.real
@pytest.mark.usefixtures("on_kafka")
def test_the_example_of_the_guide_fails_only_on_the_release_with_the_bug(tmp_path):
    text = (Path(__file__).parents[4] / "docs/guides/kafka-servers.md").read_text(encoding="utf-8")
    (example,) = re.findall(r"An old bug as a scenario.*?```python\n(.*?)```", text, re.DOTALL)
    (tmp_path / "example.py").write_text(example, encoding="utf-8")
    test = runpy.run_path(str(tmp_path / "example.py"))["test_a_replaced_coordinator_acknowledges_no_lost_commit"]
    test()
    try:
        old = find_build("4.0.0")
    except UserError as error:
        pytest.skip(str(error))
    with setting(DEFAULT_KAFKA, old.argument), pytest.raises(RunDoesNotHold) as failure:
        test()
    shown = re.findall(r"(?m)^    (violated: .*|  found: .*)$", text)
    assert len(shown) == 2
    assert [line for line in shown if line not in str(failure.value)] == []
