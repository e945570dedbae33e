"""The scenes of exactly-once processing: a partition moves to another transactional id, or a transaction fails.

For a handover, a message of the owner's transaction is held. So its application no longer polls, and its member leaves
the group. The other processor gets the partition, and has time to ask for its offset and to process the same input.
Then the message arrives. Each input must have one output.

Broker 0 coordinates the transactions. Broker 1 leads the outputs, and broker 2 coordinates the group.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final, Literal, NamedTuple

from logproof.checkers.reference.scenes.groups import KEYS, send_to_each_partition
from logproof.checkers.reference.scenes.scene import QUICK_BROKERS, Scene, deliver_unless_given_up
from logproof.checkers.reference.scenes.transactions import ENDS, GUARANTEES, ORDERS
from logproof.checkers.simulator.clusters import GroupProtocol, cluster_with
from logproof.checkers.simulator.faults.clients import Stall
from logproof.checkers.simulator.faults.network import Isolate
from logproof.checkers.simulator.scripted.cluster import DIRECTOR, ScriptedCluster, Setup, start_reference
from logproof.model.client.events import AbortTransaction, Disconnect
from logproof.model.protocol import OUTPUT_TOPIC, PartitionSet, Topic

INPUTS: Final = replace(ORDERS, partitions=len(KEYS))
FIRST_PARTITION: Final[PartitionSet] = 0b1
MARKERS: Final = "WriteTxnMarkers"
STALL_MS: Final = 120
TRANSACTION_COORDINATOR: Final = 0
OUTPUT_LEADER: Final = 1
GROUP_COORDINATOR: Final = 2
QUICK_GROUP: Final[Mapping[str, Any]] = {
    "heartbeat_interval_ms": 15,
    "processing_ms": 10,
    "group_initial_rebalance_delay_ms": 5,
}
IMPATIENT_MS: Final = 40
"""A group with this timeout hands a partition over sooner than a producer gives a request up."""
TRANSACTION_TIMEOUT_MS: Final = 100
TRANSACTION_MS: Final = 40
"""The time in which a new owner gets an offset, fetches an input, and commits its output."""


Version = Literal[1, 2]


class Stage(NamedTuple):
    """The message at which a transaction is held."""

    api: str
    receiver: int | None = None
    is_response: bool = False
    aborts: bool = False
    """Whether the application gives the transaction up once its partition has moved."""


STAGES: Final[Mapping[str, Stage]] = {
    "adding": Stage("AddOffsetsToTxn"),
    "writing": Stage("Produce", OUTPUT_LEADER),
    "staging": Stage("TxnOffsetCommit"),
    "aborting": Stage("TxnOffsetCommit", is_response=True, aborts=True),
    "ending": Stage("EndTxn"),
    "marking-offsets": Stage(MARKERS, GROUP_COORDINATOR),
    "marking-outputs": Stage(MARKERS, OUTPUT_LEADER),
    "ended": Stage("EndTxn", is_response=True),
}


def start_processors(
    version: Version, protocol: GroupProtocol, ids: str, transaction_timeout_ms: int = 1000, **group: Any
) -> ScriptedCluster:
    """A processor for each letter of `ids`. `start_cluster` has no arguments for their timeouts."""
    director = DIRECTOR.get()
    outputs = Topic(OUTPUT_TOPIC, replicas=(OUTPUT_LEADER, 2, 0))
    bug = None if director is None else director.bug
    system = cluster_with(
        INPUTS, outputs, consumers=0, transactions=version, protocol=protocol, bug=bug, corrected=True
    )
    cluster = replace(system.cluster, **QUICK_BROKERS)
    assert cluster.transactions is not None
    offsets = replace(cluster.offsets_topic, replicas=(GROUP_COORDINATOR, 0, 1))
    cluster = replace(
        cluster,
        topics=tuple(offsets if topic.name == offsets.name else topic for topic in cluster.topics),
        offsets_topic=offsets,
        transactions=replace(
            cluster.transactions,
            group=replace(cluster.transactions.group, **QUICK_GROUP, **group),
            transaction_timeout_ms=transaction_timeout_ms,
        ),
    )
    system = replace(system, cluster=cluster, processors=tuple(ids))
    return start_reference(Setup(system, seed=0, late_members=0, is_by_hand=False, kafka=None))


def owners(cluster: ScriptedCluster, partitions: PartitionSet) -> set[int]:
    """The processors that believe to own one of some partitions."""
    members = (processor.member for processor in cluster.deployment.processors)
    return {member.client for member in members if member is not None and member.state().owned & partitions}


def is_divided(cluster: ScriptedCluster) -> bool:
    """Whether each processor owns one partition."""
    first = owners(cluster, FIRST_PARTITION)
    second = owners(cluster, FIRST_PARTITION << 1)
    return len(first) == len(second) == 1 and first != second


def send_and_transform(cluster: ScriptedCluster) -> None:
    """Each partition gets an input, and all inputs get their outputs."""
    send_to_each_partition(cluster)
    cluster.run_until(lambda: len(set(cluster.messages.transformed)) == len(cluster.messages.sent))


def hand_over(stage: Stage, version: Version, protocol: GroupProtocol) -> None:
    """Each partition has an old offset. The former owner joins again in the end, and further inputs follow."""
    with start_processors(version, protocol, "ab", max_poll_interval_ms=IMPATIENT_MS) as cluster:
        with cluster.without_faults():
            send_and_transform(cluster)
            (former,) = owners(cluster, FIRST_PARTITION)
            cluster.send(2, key=KEYS[0], wait=False)
            held = cluster.hold(stage.api, receiver=stage.receiver, response=stage.is_response)
            if stage.api == MARKERS:  # the owner does not wait for them
                cluster.apply(Stall(former, STALL_MS))
            cluster.run_until(lambda: owners(cluster, FIRST_PARTITION) - {former})
            cluster.send(key=KEYS[1], wait=False)  # it ends the fetch that the new owner waits for
        cluster.run_for(TRANSACTION_MS)
        if stage.aborts:
            cluster.perform(AbortTransaction(former))
        else:
            deliver_unless_given_up(held)
        with cluster.without_faults():
            cluster.run_until(lambda: is_divided(cluster))
            send_and_transform(cluster)


def cut_off(version: Version, protocol: GroupProtocol) -> None:
    """The owner's session ends while it writes. It is in touch with the group again before it stages its offset."""
    with start_processors(version, protocol, "ab", session_timeout_ms=IMPATIENT_MS) as cluster:
        with cluster.without_faults():
            send_and_transform(cluster)
            (former,) = owners(cluster, FIRST_PARTITION)
            cluster.send(key=KEYS[0], wait=False)
            held = cluster.hold("Produce", former, response=True)
            cluster.apply(Isolate(former, from_=GROUP_COORDINATOR))
            cluster.run_until(lambda: owners(cluster, FIRST_PARTITION) - {former})
            cluster.send(key=KEYS[1], wait=False)
            cluster.run_for(TRANSACTION_MS)
            cluster.end_faults()
            cluster.perform(Disconnect(former, GROUP_COORDINATOR))
        cluster.run_for(TRANSACTION_MS)
        deliver_unless_given_up(held)
        cluster.run_for(TRANSACTION_MS)


def fail(how: str, version: Version) -> None:
    """A transaction with inputs of two partitions fails, and its processor stays their owner. It must go back."""
    with start_processors(version, "eager", "a", TRANSACTION_TIMEOUT_MS) as cluster:
        (processor,) = cluster.processors
        with cluster.without_faults():
            send_and_transform(cluster)
            cluster.apply(Stall(processor, TRANSACTION_MS))
            send_to_each_partition(cluster)
            held = cluster.hold("EndTxn" if how == "in-doubt" else "TxnOffsetCommit", response=how != "in-doubt")
        if how == "aborted":
            cluster.perform(AbortTransaction(processor))
        else:
            cluster.run_for(TRANSACTION_TIMEOUT_MS + TRANSACTION_MS)
            if how == "in-doubt":
                cluster.perform(Disconnect(processor, TRANSACTION_COORDINATOR))
            else:
                deliver_unless_given_up(held)
        send_and_transform(cluster)


def scene_of(step: str, name: str, script: Callable[..., None], version: Version, *protocol: GroupProtocol) -> Scene:
    variant = "-".join((name, f"v{version}", *protocol))
    return Scene(step, partial(script, version, *protocol), ENDS | {"OffsetFetch"}, GUARANTEES, variant)


HANDOVERS: Final[Sequence[tuple[str, Version, GroupProtocol]]] = (
    ("adding", 1, "cooperative"),
    ("writing", 2, "eager"),
    ("staging", 2, "consumer"),
    ("aborting", 2, "eager"),
    ("ending", 1, "cooperative"),
    ("marking-offsets", 2, "consumer"),
    ("marking-outputs", 1, "eager"),
    ("ended", 2, "cooperative"),
)
"""Each protocol and each version has a handover before its offsets are staged, and one while they are unstable."""
SCENES: Final = (
    *(
        scene_of("txn-handover", name, partial(hand_over, STAGES[name]), version, protocol)
        for name, version, protocol in HANDOVERS
    ),
    scene_of("txn-handover", "cut-off", cut_off, 2, "consumer"),
    scene_of("txn-failure", "aborted", partial(fail, "aborted"), 2),
    scene_of("txn-failure", "timed-out", partial(fail, "timed-out"), 1),
    scene_of("txn-failure", "in-doubt", partial(fail, "in-doubt"), 2),
)
