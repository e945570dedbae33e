"""Makes a new cluster look as if it had run for years, and retention had removed all its records."""

from msgspec import structs

from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.partition import Partition
from logproof.model.events import CONTROLLER
from logproof.model.metadata import PartitionState
from logproof.model.quorum.log import QuorumLog
from logproof.model.quorum.messages import Entry
from logproof.model.quorum.quorum import Quorum

__all__ = ["age_quorum", "fill_quorum", "raise_leader_epochs", "skip_producer_ids", "start_logs_at"]


def skip_producer_ids(cluster: Cluster, count: int) -> None:
    for broker in cluster.brokers:
        broker.producer_ids_issued += count // len(cluster.brokers)


def raise_leader_epochs(cluster: Cluster, epochs: int) -> None:
    """Add to the leader epochs wherever a node has them."""

    def raised(state: PartitionState) -> PartitionState:
        return structs.replace(state, leader_epoch=state.leader_epoch + epochs)

    controller = cluster.controllers.active(CONTROLLER)
    assert controller is not None
    for metadata in cluster.metadata, *(broker.metadata for broker in cluster.brokers):
        metadata.partitions.update({number: raised(state) for number, state in metadata.partitions.items()})
    controller.metadata.partitions.update(cluster.metadata.partitions)
    for partition in cluster.partitions.values():
        partition.states = list(map(raised, partition.states))
        for replica in partition.replicas.values():
            replica.known = raised(replica.known)


def start_logs_at(partition: Partition, offset: int) -> None:
    partition.committed_offset = offset
    for replica in partition.replicas.values():
        replica.log.start_at(offset)
        replica.high_watermark = offset


def age_quorum(quorum: Quorum, epoch: int, offset: int) -> None:
    """Before the first event, give all nodes an epoch, and a snapshot that ends at an offset."""
    for node in quorum.nodes.values():
        node.epoch = epoch
        if offset:
            snapshot = node.log.snapshot._replace(offset=offset, epoch=epoch, size=offset)
            node.log = QuorumLog(snapshot, start_offset=offset, start_epoch=epoch, flushed=offset)
            node.high_watermark = offset
            node.applied = offset


def fill_quorum(quorum: Quorum, count: int) -> None:
    """Before the first event, give all nodes the same flushed entries, which none of them has applied yet."""
    quorum.values += count
    for node in quorum.nodes.values():
        node.log.entries += (Entry(node.epoch, value) for value in range(count))
        node.log.flushed = node.log.end_offset
