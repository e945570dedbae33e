"""The observer of a partition sees every step, right after it happened. The base class does nothing."""

from logproof.model.cluster.messages import AnyFetchResponse
from logproof.model.declarations.hooks import Hooks

__all__ = ["PartitionObserver"]


class PartitionObserver(Hooks):
    """The observer of one partition. Each method is a step of `whole_replication`, and gets brokers' numbers."""

    def append(self, leader: int) -> None:
        """A leader has appended a batch with acks=all."""

    def append_with_acks_1(self, leader: int) -> None:
        """A leader has appended a batch whose producer does not wait for the ISR."""

    def advance_high_watermark(self, leader: int) -> None:
        """A leader's high watermark has passed one more batch."""

    def fetch(self, follower: int) -> None:
        """A follower has sent a fetch request."""

    def serve_fetch(self, leader: int, follower: int) -> None:
        """A leader has counted a fetch request, and has responded to it or holds it back."""

    def complete_parked_fetch(self, leader: int, follower: int) -> None:
        """A leader has responded to a fetch request that it had held back."""

    def take_response(self, follower: int, response: AnyFetchResponse) -> None:
        """A follower has adopted the response to its fetch."""

    def lose_fetch(self, follower: int) -> None:
        """A fetch request or its response is lost."""

    def remove_records(self, number: int) -> None:
        """Retention, compaction or DeleteRecords may have removed records from a replica's log."""

    def read_metadata(self, number: int) -> None:
        """A broker has read records of the metadata log."""

    def shrink_isr(self, leader: int, follower: int) -> None:
        """A leader has requested an ISR without a follower."""

    def expand_isr(self, leader: int, follower: int) -> None:
        """A leader has requested an ISR with another follower."""

    def alter_partition(self, leader: int) -> None:
        """The controller has accepted or refused a leader's request."""

    def take_refusal(self, leader: int) -> None:
        """A leader has learnt that its request was refused."""

    def take_isr_change(self, leader: int) -> None:
        """A leader has adopted the state of the partition from the response to its request."""

    def read_known_metadata(self, leader: int) -> None:
        """A leader has read the record of the metadata log that it knows from a response."""

    def elect(self, leader: int) -> None:
        """The controller has elected a leader without a failure."""

    def elect_uncleanly(self, leader: int) -> None:
        """The controller has elected a leader that may lack acknowledged records."""

    def fence(self, number: int, successor: int | None) -> None:
        """The controller has fenced a broker. If that was the leader, it has elected the successor, if there is one."""

    def unfence(self, number: int) -> None:
        """The controller has unfenced a broker."""

    def request_registration(self, number: int) -> None:
        """A broker has restarted, and waits for its registration. `restart` or `restart_uncleanly` follows that."""

    def restart(self, number: int) -> None:
        """A broker has restarted after a clean shutdown."""

    def restart_uncleanly(self, number: int) -> None:
        """A broker has restarted, and may have lost the end of its log."""

    def add_replica(self, number: int) -> None:
        """A broker is about to be assigned to the partition for the first time."""

    def reassign(self) -> None:
        """The controller has changed the replicas, or min.insync.replicas."""

    def delete_replica(self, number: int) -> None:
        """A broker that is no longer assigned to the partition has deleted its log."""

    def readd(self, number: int) -> None:
        """A follower was removed from the partition and added again, without data."""
