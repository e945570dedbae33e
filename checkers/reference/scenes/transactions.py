"""The scenes of transactions, each with both versions of the protocol.

Broker 0 coordinates the transactions and the group of the processors. Broker 1 leads the outputs.
"""

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Final

from logproof.checkers.reference.scenes.scene import BROKER_SETTINGS, Scene
from logproof.checkers.simulator.actions import Leader
from logproof.checkers.simulator.faults.clients import AbortTransaction, TakeOver
from logproof.checkers.simulator.faults.operations import ElectLeader
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster, start_cluster
from logproof.model.protocol import OUTPUT_TOPIC, TRANSACTIONS_TOPIC, Topic

ORDERS: Final = Topic("orders", replicas=(2, 1, 0))
GUARANTEES: Final = frozenset({"TXN-2", "TXN-3", "TXN-4", "TXN-5", "TXN-6"})
WRITES: Final = frozenset({"AddPartitionsToTxn", "Produce", "AddOffsetsToTxn", "TxnOffsetCommit"})
ENDS: Final = frozenset({"EndTxn", "WriteTxnMarkers"})


def start_with_input(version: int) -> ScriptedCluster:
    """A cluster whose processor is about to get message 0."""
    cluster = start_cluster(
        ORDERS, consumers=0, transactions=version, protocol="eager", broker_settings=BROKER_SETTINGS, corrected=True
    )
    with cluster.without_faults():
        cluster.apply(ElectLeader(Leader(OUTPUT_TOPIC), broker=1))
        cluster.send()
    return cluster


def wait_for_output(cluster: ScriptedCluster, message: int = 0) -> None:
    cluster.run_until(lambda: message in cluster.messages.transformed)


def commit(version: int) -> None:
    """A transaction writes an output and an offset, and commits. Its late messages meet the next transaction."""
    with start_with_input(version) as cluster:
        wait_for_output(cluster)
        with cluster.without_faults():
            cluster.send()
            cluster.hold("TxnOffsetCommit").deliver(within_ms=0)


def abort(version: int) -> None:
    """A transaction aborts after its writes. Its late messages meet the transaction that repeats the work."""
    with start_with_input(version) as cluster:
        with cluster.without_faults():
            offsets = cluster.hold("TxnOffsetCommit")
            cluster.apply(AbortTransaction())
            with suppress(ValueError):  # with version 1, the reference drops a request that is given up
                offsets.deliver(within_ms=0)
        cluster.hold("TxnOffsetCommit").deliver(within_ms=0)


def takeover(version: int) -> None:
    """A second processor takes the transactional id, while the commit of the first one is under way."""
    with start_with_input(version) as cluster:
        with cluster.without_faults():
            end = cluster.hold("EndTxn")
            cluster.apply(TakeOver())
        cluster.run_for(20)
        end.deliver()


def fail_over(version: int) -> None:
    """The coordinator changes between its decision and a marker. The new one loads the decision, and completes it."""
    with start_with_input(version) as cluster:
        with cluster.without_faults():
            marker = cluster.hold("WriteTxnMarkers", receiver=1)
        cluster.apply(ElectLeader(Leader(TRANSACTIONS_TOPIC), broker=2))
        wait_for_output(cluster)
        with cluster.without_faults():
            cluster.send()
            end = cluster.hold("EndTxn")
            marker.deliver()
            end.deliver()


def for_versions(step: str, script: Callable[[int], None], apis: frozenset[str]) -> list[Scene]:
    return [Scene(step, partial(script, version), apis, GUARANTEES, f"v{version}") for version in (1, 2)]


SCENES: Final = (
    *for_versions("txn-commit", commit, WRITES | ENDS),
    *for_versions("txn-abort", abort, ENDS),
    *for_versions("txn-takeover", takeover, ENDS | {"InitProducerId"}),
    *for_versions("txn-fail-over", fail_over, ENDS | {"MetadataRecords"}),
)
