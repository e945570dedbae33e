"""The scenes of groups and their offsets. Those of a rebalance are played with all three protocols.

Brokers 0 and 1 have the group's log, and broker 0 coordinates first. Broker 2 has the records, and gets no faults.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final, get_args

from logproof.checkers.reference.scenes.scene import BROKER_SETTINGS, Scene
from logproof.checkers.simulator.actions import Coordinator
from logproof.checkers.simulator.clusters import GroupProtocol
from logproof.checkers.simulator.faults.clients import CloseConsumer
from logproof.checkers.simulator.faults.network import Isolate
from logproof.checkers.simulator.faults.nodes import Kill
from logproof.checkers.simulator.faults.operations import ElectLeader
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster, start_cluster
from logproof.checkers.simulator.workload import CreateTopic, DeleteTopic
from logproof.model.client.events import DeleteOffsets
from logproof.model.cluster.events import CleanLog
from logproof.model.outside_events import OutsideRequest
from logproof.model.protocol import NO_GENERATION, NO_MEMBER, OFFSETS_TOPIC, OffsetCommitRequest, PartitionOffset, Topic

ORDERS: Final = Topic("orders", partitions=2, replication_factor=1, min_insync_replicas=1, replicas=(2,))
OFFSETS_LOG: Final = Topic(
    OFFSETS_TOPIC, replication_factor=2, min_insync_replicas=1, replicas=(0, 1), is_compacted=True
)
POLL_INTERVAL_MS: Final = 15
QUICK_GROUP: Final = {
    "session_timeout_ms": 100,
    "heartbeat_interval_ms": 30,
    "request_timeout_ms": 80,
    "auto_commit_interval_ms": 30,
    "processing_ms": POLL_INTERVAL_MS,
    "group_initial_rebalance_delay_ms": 5,
    "commits_old_positions": False,
}
"""A member commits only what is new, so that a group at rest writes nothing."""
SELDOM_MS: Final = 150
"""An interval of commits that is longer than a rebalance, so that a member has something to commit in that."""
FOR_GOOD_MS: Final = 10_000
CLEANINGS_OF_A_TOMBSTONE: Final = 3
"""The first removes the value, the second sets the delete horizon, and the third may remove the tombstone."""
KEYS: Final = 0, 1
"""A key of each partition."""
GUARANTEES: Final = frozenset(
    {"END-1", "GRP-1", "GRP-2", "GRP-3", "GRP-4", "GRP-5", "OFF-1", "OFF-2", "OFF-3", "OFF-4", "OFF-5"}
)
MEMBERSHIP: Final = frozenset({"JoinGroup", "SyncGroup", "LeaveGroup", "ConsumerGroupHeartbeat"})
OFFSETS: Final = frozenset({"OffsetCommit", "OffsetFetch"})


def start_group(  # noqa: PLR0913 - those of `start_cluster`
    protocol: GroupProtocol,
    members: int,
    *,
    late_members: int = 0,
    instance_ids: Sequence[int] = (),
    consumer_settings: Mapping[str, object] | None = None,
    topic: Topic = ORDERS,
    offsets_log: Topic = OFFSETS_LOG,
    **settings: object,
) -> ScriptedCluster:
    return start_cluster(
        topic,
        consumers=0,
        members=members,
        protocol=protocol,
        late_members=late_members,
        instance_ids=instance_ids,
        broker_settings=BROKER_SETTINGS | {"offsets_topic": offsets_log},
        consumer_settings=consumer_settings and {"auto.offset.reset": "earliest", **consumer_settings},
        group_settings=QUICK_GROUP | settings,
        corrected=True,
    )


def send_to_each_partition(cluster: ScriptedCluster) -> None:
    for key in KEYS:
        cluster.send(key=key)


def wait_for_processing(cluster: ScriptedCluster) -> None:
    """One poll returns the records, and the next one shows that they are processed."""
    cluster.run_for(2 * POLL_INTERVAL_MS)


def commit_from_outside(cluster: ScriptedCluster, partition: int, offset: int = 0) -> None:
    """An operator sets an offset of the empty group at broker 0."""
    commit = OffsetCommitRequest(NO_MEMBER, None, NO_GENERATION, (PartitionOffset(partition, offset),), group_id="g")
    cluster.perform(OutsideRequest.of(0, len(cluster.events), commit))


def commit_and_fetch(protocol: GroupProtocol) -> None:
    """A member fetches the offsets of its predecessor, goes on from there, and commits twice.

    Commits are the same in both classic protocols. So the cooperative members commit before they process.
    """
    commits_first = protocol == "cooperative"
    with start_group(protocol, members=2, late_members=1, commits_before_processing=commits_first) as cluster:
        first, second = cluster.members
        with cluster.without_faults():
            send_to_each_partition(cluster)
            wait_for_processing(cluster)
            cluster.apply(CloseConsumer(first, downtime_ms=FOR_GOOD_MS))
            cluster.run_until(lambda: not cluster.owned_by(first))
            cluster.start_member(second)
        cluster.wait_for_rebalance()
        for key in KEYS:
            cluster.send(key=key)
            wait_for_processing(cluster)
        cluster.run_for(20)


def join(protocol: GroupProtocol) -> None:
    """A member joins, and gets a partition from the other one, which has yet to commit what it has processed."""
    with start_group(protocol, members=2, late_members=1, auto_commit_interval_ms=SELDOM_MS) as cluster:
        _, newcomer = cluster.members
        send_to_each_partition(cluster)
        cluster.start_member(newcomer)
        cluster.run_until(lambda: cluster.owned_by(newcomer))
        cluster.wait_for_rebalance()
        send_to_each_partition(cluster)


def handover(protocol: GroupProtocol) -> None:
    """A member commits and leaves while more records arrive. The other one goes on where it has stopped."""
    with start_group(protocol, members=2, auto_commit_interval_ms=SELDOM_MS) as cluster:
        leaving, staying = cluster.members
        send_to_each_partition(cluster)
        wait_for_processing(cluster)
        cluster.apply(CloseConsumer(leaving, downtime_ms=FOR_GOOD_MS))
        send_to_each_partition(cluster)
        cluster.run_until(lambda: len(cluster.owned_by(staying)) == ORDERS.partitions)
        cluster.wait_for_rebalance()


def static_restart(protocol: GroupProtocol) -> None:
    """A static member restarts, and gets its partition back in a full group. With KIP-848, it leaves first."""
    with start_group(protocol, members=2, instance_ids=(0, 1), session_timeout_ms=160, group_max_size=2) as cluster:
        restarting, _ = cluster.members
        with cluster.without_faults():
            send_to_each_partition(cluster)
            wait_for_processing(cluster)
        cluster.apply(CloseConsumer(restarting, 0) if protocol == "consumer" else Kill(restarting, duration_ms=10))
        cluster.run_for(15)
        cluster.wait_for_rebalance()
        send_to_each_partition(cluster)


def missed_generation(protocol: GroupProtocol) -> None:
    """A static member is cut off during a rebalance. It stays in the group, and comes back in an old generation."""
    timeouts: dict[str, Any] = {"session_timeout_ms": 160, "max_poll_interval_ms": 40}
    with start_group(protocol, members=2, late_members=1, instance_ids=(0, 1), **timeouts) as cluster:
        absent, newcomer = cluster.members
        with cluster.without_faults():
            send_to_each_partition(cluster)
            cluster.apply(Isolate(absent, from_=0))
            cluster.start_member(newcomer)
            cluster.run_until(lambda: cluster.owned_by(newcomer))
            cluster.end_faults()
        cluster.run_for(40)


def late_offsets(protocol: GroupProtocol) -> None:
    """The response to an OffsetFetch arrives after a rebalance, in which its member has given up the partitions.

    The member gets one of them back. It must ask again, since another member may have committed meanwhile.
    """
    with start_group(protocol, members=2, late_members=2, request_timeout_ms=200) as cluster:
        first, second = cluster.members
        with cluster.without_faults():
            cluster.start_member(first)
            offsets = cluster.hold("OffsetFetch", response=True)
            cluster.start_member(second)
            cluster.run_until(lambda: cluster.owned_by(second) and len(cluster.owned_by(first)) == 1)
            offsets.deliver()
        wait_for_processing(cluster)


def fail_over(protocol: GroupProtocol) -> None:
    """The coordinator changes while a member joins. The new one loads the group, and ends the rebalance."""
    with start_group(protocol, members=2, late_members=1) as cluster:
        _, newcomer = cluster.members
        with cluster.without_faults():
            send_to_each_partition(cluster)
            cluster.start_member(newcomer)
            cluster.run_until(lambda: (group := cluster.group()) and len(group.member_ids) == len(cluster.members))
            cluster.run_for(3)
        cluster.apply(ElectLeader(Coordinator("g")))
        cluster.run_for(35)  # each member has asked the new coordinator
        with cluster.without_faults():
            cluster.run_until(lambda: cluster.owned_by(newcomer))


def removal_of_offsets(protocol: GroupProtocol) -> None:
    """The offsets of an empty group expire, and an operator sets and deletes later ones."""
    retention: dict[str, Any] = {"offsets_retention_ms": 60, "offsets_retention_check_interval_ms": 20}
    with start_group(protocol, members=2, late_members=1, **retention) as cluster:
        first, second = cluster.members
        with cluster.without_faults():
            cluster.send(key=0)
            wait_for_processing(cluster)
            cluster.apply(CloseConsumer(first, downtime_ms=FOR_GOOD_MS))
            cluster.run_for(110)
            cluster.start_member(second)
            cluster.wait_for_rebalance()
            wait_for_processing(cluster)
            cluster.apply(CloseConsumer(second, downtime_ms=100))
            cluster.run_for(25)
            commit_from_outside(cluster, partition=0, offset=1)
            cluster.run_for(5)
        cluster.perform(DeleteOffsets(cluster.deployment.operator, "g", broker=0))
        cluster.run_for(10)


def missed_tombstone() -> None:
    """An offset is deleted and its log is compacted while a follower is away. That follower then coordinates."""
    offsets_log = replace(OFFSETS_LOG, delete_retention_ms=0)
    with start_group("eager", members=1, offsets_log=offsets_log) as cluster:
        with cluster.without_faults():
            cluster.send(key=0)
            cluster.run_until(cluster.fetch_offsets)
            cluster.apply(CloseConsumer(cluster.members[0], downtime_ms=FOR_GOOD_MS))
            cluster.run_for(25)
            cluster.apply(Isolate(1, from_=0))
            cluster.perform(DeleteOffsets(cluster.deployment.operator, "g", broker=0))
            cluster.run_until(lambda: cluster.partition(OFFSETS_TOPIC).isr == {0})
            for _ in range(CLEANINGS_OF_A_TOMBSTONE):
                cluster.run_for(5)
                commit_from_outside(cluster, partition=1)  # only a log with new records is cleaned
                cluster.perform(CleanLog(broker=0, partition=cluster.cluster.metadata.state().topics[OFFSETS_TOPIC][0]))
            cluster.end_faults()
        cluster.run_until(lambda: cluster.partition(OFFSETS_TOPIC).isr == {0, 1})
        cluster.apply(ElectLeader(Coordinator("g"), broker=1))
        cluster.fetch_offsets()


def compacted_records(protocol: GroupProtocol) -> None:
    """A member begins at offsets that compaction has emptied, and commits past them."""
    topic = replace(ORDERS, partitions=1, is_compacted=True)
    with start_group(protocol, members=1, late_members=1, topic=topic) as cluster:
        with cluster.without_faults():
            for _ in range(3):
                cluster.send(key=0)
            cluster.perform(CleanLog(broker=2, partition=0))
            cluster.start_member(cluster.members[0])
        cluster.run_until(cluster.fetch_offsets)


def new_topic(protocol: GroupProtocol) -> None:
    """A topic is deleted while a commit for it is under way, and another one gets its name."""
    consumer = {"metadata_max_age_ms": 40, "subscription": (ORDERS.name,)}
    with start_group(protocol, 1, consumer_settings=consumer, offsets_retention_check_interval_ms=50) as cluster:
        with cluster.without_faults():
            send_to_each_partition(cluster)
            wait_for_processing(cluster)
            cluster.run_for(30)
            cluster.send(key=0)
            commit = cluster.hold("OffsetCommit")
            cluster.apply(DeleteTopic(ORDERS.name))
            cluster.run_for(10)
            cluster.apply(CreateTopic(ORDERS.name))
            cluster.run_for(10)
            commit.deliver()
        cluster.run_for(100)


def former_coordinator(protocol: GroupProtocol, *, has_marks: bool = False) -> None:
    """A new member's fetch of offsets reaches a coordinator that has been replaced, and does not know it.

    Without marks, that coordinator answers, and the member begins there. With marks, the member gets no offsets.
    """
    settings: dict[str, Any] = {"request_timeout_ms": 400, "offset_fetch_waits_for_mark": has_marks}
    with start_group(protocol, members=1, late_members=1, **settings) as cluster:
        (newcomer,) = cluster.members
        with cluster.without_faults():
            send_to_each_partition(cluster)
            cluster.start_member(newcomer)
            fetch = cluster.hold("OffsetFetch", sender=newcomer)
            cluster.apply(ElectLeader(Coordinator("g"), unnoticed_ms=300))
            cluster.run_for(250)  # the new coordinator has expelled the member, and has committed that
            fetch.deliver()
        cluster.run_for(2)


def transaction(protocol: GroupProtocol) -> None:
    """A transaction commits the offset of the record that it has transformed."""
    with start_cluster(
        consumers=0, transactions=2, protocol=protocol, broker_settings=BROKER_SETTINGS, corrected=True
    ) as cluster:
        cluster.send()
        cluster.hold("EndTxn").deliver()


def for_protocols(
    step: str, script: Callable[[GroupProtocol], None], apis: frozenset[str], protocols: Sequence[GroupProtocol]
) -> list[Scene]:
    return [Scene(step, partial(script, protocol), apis, GUARANTEES, protocol) for protocol in protocols]


ALL_PROTOCOLS: Final[Sequence[GroupProtocol]] = get_args(GroupProtocol)
ONE_FOR_EACH_SPEC: Final[Sequence[GroupProtocol]] = "eager", "consumer"
SCENES: Final = (
    *for_protocols("commit", commit_and_fetch, OFFSETS, ALL_PROTOCOLS),
    *for_protocols("join", join, MEMBERSHIP | OFFSETS, ALL_PROTOCOLS),
    *for_protocols("handover", handover, MEMBERSHIP | OFFSETS, ONE_FOR_EACH_SPEC),
    *for_protocols("handover", handover, MEMBERSHIP | {"Heartbeat"}, ("cooperative",)),
    *for_protocols("static-restart", static_restart, MEMBERSHIP | {"OffsetCommit"}, ALL_PROTOCOLS),
    *for_protocols("fail-over", fail_over, MEMBERSHIP | {"OffsetCommit", "MetadataRecords"}, ALL_PROTOCOLS),
    *for_protocols("missed-generation", missed_generation, frozenset({"Heartbeat", "OffsetCommit"}), ("eager",)),
    *for_protocols("late-offsets", late_offsets, frozenset({"OffsetFetch"}), ("eager",)),
    *for_protocols("removal", removal_of_offsets, frozenset({"OffsetDelete"}), ONE_FOR_EACH_SPEC),
    Scene("missed-tombstone", missed_tombstone, frozenset({"AlterPartition"}), GUARANTEES | {"LOG-6"}),
    *for_protocols("compacted", compacted_records, frozenset({"OffsetCommit"}), ("eager",)),
    *for_protocols("new-topic", new_topic, frozenset({"OffsetFetch"}), ONE_FOR_EACH_SPEC),
    *for_protocols("former-coordinator", former_coordinator, frozenset({"OffsetFetch"}), ONE_FOR_EACH_SPEC),
    Scene("marks", partial(former_coordinator, "consumer", has_marks=True), frozenset({"OffsetFetch"}), GUARANTEES),
    *for_protocols("transaction", transaction, frozenset({"TxnOffsetCommit"}), ("eager",)),
)
