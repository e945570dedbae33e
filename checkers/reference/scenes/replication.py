"""The scenes of replication: short scripts that each bring the reference cluster into one rare situation.

The command `logproof verify` plays each scene as it is. Then it plays it again many times, and injects a fault, such as
a loss or a crash, at one of its messages. The table `SCENES` at the end says which APIs get these faults.

The steps in a `without_faults` block prepare the situation, often with faults of their own. The search injects no
further fault there. A scene needs no assertion, since the specs and rules check each step, and the cluster must
converge when the `with` ends.

Broker 0 leads first. Leaders wait for min.insync.replicas, which is 2 for `ORDERS` and 1 for `PAIR`.
"""

from dataclasses import replace
from functools import partial
from typing import Any, Final

from logproof.checkers.reference.scenes.scene import BROKER_SETTINGS, Scene
from logproof.checkers.simulator.actions import ActiveController, Leader
from logproof.checkers.simulator.faults.network import Isolate
from logproof.checkers.simulator.faults.nodes import Kill, Pause
from logproof.checkers.simulator.faults.operations import ElectLeader, Resign
from logproof.checkers.simulator.run import Role
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster, start_cluster
from logproof.checkers.simulator.workload import AlterTopic, MoveReplicas
from logproof.model.cluster.events import CleanLog, FailDisk
from logproof.model.protocol import Topic

ORDERS: Final = Topic("orders", replicas=(0, 1, 2))
PAIR: Final = Topic("orders", replicas=(0, 1), replication_factor=2, min_insync_replicas=1)
LEADER: Final = Leader("orders")
ALL_BROKERS: Final = {0, 1, 2}


def start_brokers(topic: Topic, batch_size: int = 1, **options: Any) -> ScriptedCluster:
    producer = {"request_timeout_ms": 150, "batch_size": batch_size}
    brokers = BROKER_SETTINGS | options.pop("broker_settings", {})
    return start_cluster(topic, broker_settings=brokers, producer_settings=producer, corrected=True, **options)


def wait_for_outcomes(cluster: ScriptedCluster) -> None:
    cluster.run_until(lambda: not any(map(cluster.pending_sends, cluster.producers)))


def produce() -> None:
    """A batch is appended, replicated, acknowledged and read."""
    with start_brokers(ORDERS, batch_size=1000) as cluster:
        with cluster.without_faults():
            cluster.send()
            cluster.run_for(5)
        cluster.send(2)


def election() -> None:
    """The former leader has a record that the new one lacks. It truncates, and the producer tries again."""
    with start_brokers(ORDERS, producers=2) as cluster:
        first, second = cluster.producers
        with cluster.without_faults():
            cluster.send(producer=first)
            cluster.apply(Isolate(0, duration_ms=5, from_=(1, 2)))
            cluster.send(producer=first, wait=False)
            cluster.run_for(5)
        cluster.apply(ElectLeader(LEADER, broker=1))
        cluster.send(producer=second)


def shrink_of_the_isr() -> None:
    """A follower falls behind, and a record is committed without it."""
    with start_brokers(ORDERS) as cluster:
        with cluster.without_faults():
            cluster.apply(Isolate(2, from_=0))
            cluster.send(wait=False)
            cluster.run_for(20)
        wait_for_outcomes(cluster)


def growth_of_the_isr() -> None:
    """A follower catches up and joins the ISR, while a record is written."""
    with start_brokers(ORDERS) as cluster:
        with cluster.without_faults():
            cluster.apply(Isolate(2, from_=0))
            cluster.send()
            cluster.end_faults()
        cluster.run_until(lambda: cluster.replica(2).log)
        cluster.send()
        cluster.run_until(lambda: cluster.partition().isr == ALL_BROKERS)


def change_of_a_topic() -> None:
    """The leader reads a new configuration while it asks to add a follower. It must still wait for that follower."""
    with start_brokers(ORDERS, consumers=0) as cluster:
        with cluster.without_faults():
            cluster.apply(Isolate(2, from_=0))
            cluster.send()
            cluster.end_faults()
            growth = cluster.hold("AlterPartition")
            cluster.apply(Isolate(2, from_=0))
            cluster.apply(AlterTopic("orders"))
            cluster.run_for(10)
            cluster.send(wait=False)
            cluster.run_for(10)
        growth.deliver()
        cluster.run_for(5)


def overtaking_response() -> None:
    """A leader learns of one ISR change from the response, and reads it in the metadata log while it asks for the next.

    1. The ISR shrinks to leader 0. Both followers then catch up.
    2. The leader adds one follower, and learns of that from the response. Its metadata is held back.
    3. The leader asks to add the other follower, which is then cut off. That request is held back.
    4. The metadata arrives. If the leader now forgot its request, it would commit a record without that follower.
    5. The request arrives, and the follower joins the ISR. It must have each committed record.
    """
    with start_brokers(ORDERS, producers=2, consumers=0) as cluster:
        with cluster.without_faults():
            cluster.apply(Isolate(1, from_=0))
            cluster.apply(Isolate(2, from_=0))
            cluster.send(wait=False)
            cluster.run_until(lambda: cluster.partition().isr == {0})
            cluster.run_for(5)
            cluster.end_faults()
            first_growth = cluster.hold("MetadataRecords", receiver=0)
            second_growth = cluster.hold("AlterPartition")
            cluster.apply(Isolate(set(second_growth.request.isr).difference(cluster.partition().isr).pop(), from_=0))
        first_growth.deliver()
        cluster.send(wait=False)
        cluster.run_for(5)
        second_growth.deliver()
        cluster.run_for(5)


def quick_restart() -> None:
    """A leader loses a record that its followers have, and is back before its session has ended. It must not lead."""
    with start_brokers(ORDERS, consumers=0) as cluster:
        with cluster.without_faults():
            cluster.send()
            cluster.apply(Kill(0, duration_ms=1, loses="disk"))
            cluster.run_for(3)
            cluster.send(wait=False)
        cluster.run_until(lambda: cluster.replica(1).leads or cluster.replica(2).leads)
        with cluster.without_faults():
            cluster.run_until(lambda: cluster.partition().isr == ALL_BROKERS)


def fenced_follower() -> None:
    """A follower is fenced and goes on fetching. The controller refuses the leader's request to take it back."""
    with start_brokers(ORDERS, consumers=0) as cluster:
        with cluster.without_faults():
            cluster.apply(Isolate(2, from_=Role.CONTROLLERS, only="sent"))
            cluster.run_until(lambda: cluster.partition().isr != ALL_BROKERS)
        cluster.send()
        cluster.run_for(5)


def leader_returns() -> None:
    """Two leaders in a row write a record that nobody else gets, and then the first one leads again."""
    with start_brokers(ORDERS, acks=1, consumers=0) as cluster:
        with cluster.without_faults():
            cluster.apply(Isolate(0, from_=(1, 2)))
            cluster.apply(Isolate(1, from_=2))
            cluster.send()
            cluster.apply(ElectLeader(LEADER, broker=1))
            cluster.send()
            cluster.end_faults()
        cluster.apply(ElectLeader(LEADER, broker=0))
        cluster.run_for(3)


def controller_fails_over() -> None:
    """The active controller resigns just after it has decided on an election."""
    with start_brokers(ORDERS, controllers=3, consumers=0) as cluster:
        with cluster.without_faults():
            cluster.send()
            cluster.apply(ElectLeader(LEADER, broker=1))
            cluster.run_for(1)
            cluster.apply(Resign(ActiveController()))
        cluster.send()
        cluster.run_until(lambda: cluster.replica(1).leads)


def last_replica_fails() -> None:
    """The ISR shrinks to its leader, which loses its disk. An eligible leader replica takes over (KIP-966)."""
    with start_brokers(ORDERS) as cluster:
        with cluster.without_faults():
            cluster.send()
            cluster.apply(Pause((1, 2)))
            cluster.run_until(lambda: cluster.partition().isr == {0})
            cluster.run_for(2)
            cluster.send(wait=False)  # the leader must refuse it
            cluster.run_for(2)
            cluster.apply(Kill(0, loses="disk"))
            cluster.run_until(lambda: cluster.partition().leader is None)
            cluster.end_faults()
        cluster.run_until(lambda: len(cluster.partition().isr) >= ORDERS.min_insync_replicas)


def reassignment() -> None:
    """A partition moves from its leader to a fourth broker, while a record is written."""
    with start_brokers(ORDERS, brokers=4) as cluster:
        with cluster.without_faults():
            cluster.send()
        cluster.apply(MoveReplicas(LEADER, replicas=(1, 2, 3)))
        cluster.run_until(lambda: 3 in cluster.partition().isr)
        with cluster.without_faults():
            cluster.send()


def late_end_of_reassignment(*, is_quick: bool = False) -> None:
    """A reassignment is completed by the unclean restart of a broker in the ELR, and not by an AlterPartition request.

      1. The partition is to move from the brokers 0 and 1 to 2 and 3. Broker 3 is cut off, so the move does not end.
      2. Broker 2 joins the ISR, and broker 1 drops out. Then broker 2 drops out of the now too small ISR, into the ELR.
      3. The target becomes 0, 1 and 2, which needs broker 2 in the ISR. Leader 0 crashes, and broker 2 is elected.
      4. Broker 0 registers again and leaves the ELR. With that change, the controller also completes the reassignment.

    Random runs hardly ever reach this code of the controller. With `is_quick`, broker 0 restarts before it is fenced.
    """
    topic = replace(PAIR, min_insync_replicas=2)
    with start_brokers(topic, brokers=4, consumers=0, broker_settings={"restarts_before_fencing": is_quick}) as cluster:
        with cluster.without_faults():
            cluster.apply(Isolate(3, from_=Role.BROKERS))
            cluster.apply(MoveReplicas(LEADER, replicas=(2, 3)))
            cluster.run_until(lambda: 2 in cluster.partition().isr)
            cluster.apply(Isolate(1, from_=Role.BROKERS))
            cluster.send()
            cluster.apply(Isolate(2, from_=0))
            cluster.send(wait=False)
            cluster.run_until(lambda: cluster.partition().elr == {2})
            cluster.apply(MoveReplicas(LEADER, replicas=(0, 1, 2)))
            cluster.run_for(10)
            cluster.apply(Kill(0, duration_ms=10))
            cluster.run_until(lambda: cluster.partition().leader == 2 and not cluster.partition().elr)
            cluster.end_faults()
            cluster.run_until(lambda: len(cluster.partition().isr) > 1)
        cluster.run_until(lambda: cluster.partition().isr == ALL_BROKERS)


def failed_deletion() -> None:
    """The leader's disk fails while it deletes records. When the run heals, it restarts with an earlier log start."""
    with start_brokers(replace(PAIR, retention_ms=60_000), brokers=2, disks=True, consumers=0) as cluster:
        with cluster.without_faults():
            cluster.send(2)
            cluster.apply(Isolate(0, from_=1))
            cluster.perform(FailDisk(broker=0, fault=1))  # its next operation fails
        cluster.delete_records(before_offset=2)
        cluster.run_for(2)


def deletion_of_records() -> None:
    """Records are deleted up to the high watermark, and not beyond it. A follower that lacks them starts over."""
    with start_brokers(replace(ORDERS, retention_ms=60_000)) as cluster:
        with cluster.without_faults():
            cluster.apply(Isolate(2, from_=0))
            cluster.send(2)
            cluster.apply(Pause(1))
            cluster.send(wait=False)
            cluster.run_for(5)
            cluster.delete_records(before_offset=3)  # the last record is not committed
            cluster.run_for(5)
            cluster.end_faults()
        cluster.delete_records(before_offset=2)
        cluster.run_until(lambda: cluster.replica(2).log_start_offset == 2)


def retention() -> None:
    """All records are old, but the last one is not committed, so it stays."""
    with start_brokers(replace(ORDERS, retention_ms=10)) as cluster:
        with cluster.without_faults():
            cluster.send()
            cluster.apply(Pause(2))
            cluster.send(wait=False)
            cluster.run_for(20)
            cluster.perform(CleanLog(broker=0, partition=0))
            cluster.end_faults()
        wait_for_outcomes(cluster)


def compacted_batch() -> None:
    """A consumer reads a batch of which compaction has left only the last record."""
    with start_brokers(replace(ORDERS, is_compacted=True), batch_size=1000) as cluster:
        with cluster.without_faults():
            cluster.apply(Pause(cluster.consumers[0]))
            cluster.send(3, key=0)
            cluster.send(key=1)
            cluster.perform(CleanLog(broker=0, partition=0))
            cluster.end_faults()
        cluster.run_for(20)


def unclean_election() -> None:
    """A leader without the last records is elected. The former leader and the consumer must notice the truncation."""
    with start_brokers(replace(PAIR, unclean_leader_election_enable=True), brokers=2) as cluster:
        with cluster.without_faults():
            cluster.apply(Isolate(1, from_=0))
            cluster.send(2)
            cluster.apply(Isolate(0, from_=Role.CONTROLLERS))
            cluster.run_until(lambda: cluster.partition().leader == 1)
            cluster.end_faults()
        cluster.run_until(lambda: cluster.partition().isr == {0, 1})
        with cluster.without_faults():
            cluster.send(3)


def compacted_divergence() -> None:
    """A former leader diverges where compaction has since removed the records of the new leader."""
    with start_brokers(replace(ORDERS, is_compacted=True), producers=2, consumers=0) as cluster:
        first, second = cluster.producers
        with cluster.without_faults():
            cluster.send(producer=first, key=0)
            cluster.apply(Isolate(0, from_=(1, 2)))
            cluster.send(producer=first, key=0, wait=False)
            cluster.run_for(3)
            cluster.apply(ElectLeader(LEADER, broker=1))
            for _ in range(3):
                cluster.send(producer=second, key=0)
            cluster.perform(CleanLog(broker=1, partition=0))
            cluster.end_faults()
        cluster.run_until(lambda: cluster.replica(0).high_watermark == cluster.replica(1).high_watermark)


def emptied_follower() -> None:
    """Retention has emptied the log of a leader, which then follows an unclean leader with a shorter log.

    Retention empties the new leader's log too, so that neither has a record to compare. The follower must still rejoin.
    """
    topic = replace(PAIR, unclean_leader_election_enable=True, retention_ms=50)
    with start_brokers(topic, brokers=2, consumers=0) as cluster:
        with cluster.without_faults():
            cluster.apply(Isolate(1, from_=0))
            cluster.send(2)
            cluster.perform(CleanLog(broker=0, partition=0))
            cluster.apply(Kill(0))
            cluster.run_until(lambda: cluster.partition().leader == 1)
            cluster.send()
            cluster.run_for(60)
            cluster.perform(CleanLog(broker=1, partition=0))
            cluster.end_faults()
        cluster.run_until(lambda: cluster.partition().isr == {0, 1})


GUARANTEES: Final = frozenset({
    "LOG-1", "LOG-2", "LOG-3", "LOG-7", "LOG-9", "REP-1", "REP-2", "REP-3", "REP-4", "REP-5", "REP-6", "REP-7", "REP-8",
    "REP-9", "OFF-4", "TXN-1",
})  # fmt: skip
WRITES: Final = frozenset({"Produce", "Fetch"})
CHANGES: Final = frozenset({"Fetch", "AlterPartition", "MetadataRecords"})
SCENES: Final = (
    Scene("produce", produce, WRITES, GUARANTEES),
    Scene("election", election, CHANGES, GUARANTEES),
    Scene("isr-shrink", shrink_of_the_isr, CHANGES | WRITES, GUARANTEES),
    Scene("isr-growth", growth_of_the_isr, CHANGES, GUARANTEES),
    Scene("topic-change", change_of_a_topic, frozenset({"MetadataRecords"}), GUARANTEES),
    Scene("isr-response", overtaking_response, frozenset({"AlterPartition", "MetadataRecords"}), GUARANTEES),
    Scene("quick-restart", quick_restart, frozenset({"MetadataRecords"}), GUARANTEES),
    Scene("fenced-follower", fenced_follower, frozenset({"AlterPartition"}), GUARANTEES),
    Scene("leader-returns", leader_returns, frozenset({"MetadataRecords"}), GUARANTEES),
    Scene("controller-fail-over", controller_fails_over, frozenset({"MetadataRecords"}), GUARANTEES),
    Scene("last-replica", last_replica_fails, CHANGES, GUARANTEES),
    Scene("reassignment", reassignment, CHANGES, GUARANTEES),
    Scene("late-reassignment", late_end_of_reassignment, frozenset({"AlterPartition"}), GUARANTEES),
    Scene(
        "quick-reassignment",
        partial(late_end_of_reassignment, is_quick=True),
        frozenset({"AlterPartition"}),
        GUARANTEES,
    ),
    Scene("deletion", deletion_of_records, frozenset({"DeleteRecords", "Fetch"}), GUARANTEES),
    Scene("failed-deletion", failed_deletion, frozenset({"DeleteRecords"}), GUARANTEES),
    Scene("retention", retention, frozenset({"Produce"}), GUARANTEES),
    Scene("compacted-batch", compacted_batch, frozenset({"Fetch"}), GUARANTEES),
    Scene("unclean-election", unclean_election, CHANGES | {"OffsetForLeaderEpoch"}, GUARANTEES),
    Scene("compacted-divergence", compacted_divergence, frozenset({"Fetch"}), GUARANTEES),
    Scene("emptied-follower", emptied_follower, frozenset({"Fetch"}), GUARANTEES),
)
