"""What the leader of a partition knows of one share group: which records are available, acquired or acknowledged.

Source: kafka.server.share.SharePartition of Apache Kafka; KIP-932.
Left out: the limits of deliveries and of locks; rejected records.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import NamedTuple

from msgspec import Struct

from logproof.model.declarations.hooks import Hooks
from logproof.model.declarations.interface import interface
from logproof.model.events import NEVER
from logproof.model.protocol import (
    NO_OFFSET,
    Error,
    ShareAcknowledgeRequest,
    ShareFetchRequest,
    ShareGroupStateResponse,
)

__all__ = ["Lock", "ShareObserver", "SharePartition", "SharePartitionState"]


class ShareObserver(Hooks):
    """Observes what the leader of a partition does for a share group, right after. The base class does nothing."""

    def begin(self, broker: int, share: SharePartition) -> None:
        """A leader knows nothing of the group, and asks for its state."""

    def learn(self, broker: int, share: SharePartition, response: ShareGroupStateResponse) -> None:
        """A coordinator has reported the state."""

    def acquire(
        self, broker: int, share: SharePartition, request: ShareFetchRequest, offsets: Sequence[int], now: int
    ) -> None:
        """A member has got records."""

    def hold(self, broker: int, share: SharePartition, request: ShareAcknowledgeRequest, error: Error) -> None:
        """A member's acknowledgement is about to be written, or is refused."""

    def confirm(self, broker: int, share: SharePartition, request: ShareAcknowledgeRequest, error: Error) -> None:
        """The member gets the response to its acknowledgement. The leader may have forgotten the group by now."""


class Lock(NamedTuple):
    """The member that has acquired a record, and until when."""

    member: int
    end_ms: int


class SharePartitionState(Struct, frozen=True):
    """What judges see of a group's records at the leader of a partition."""

    start_offset: int
    acknowledged: frozenset[int]
    locks: Mapping[int, Lock]


@interface(parts="leader_epoch", queries="is_held_by", operations="acquire hold release learn")
@dataclass(slots=True)
class SharePartition:
    """The records of a partition, from the group's start offset on. Locks are only in memory."""

    leader_epoch: int
    """The epoch in which the leader has asked for the group's state."""
    used_ms: int
    start_offset: int = NO_OFFSET
    """`NO_OFFSET` until the state is loaded."""
    acknowledged: set[int] = field(default_factory=set)
    locks: dict[int, Lock] = field(default_factory=dict)

    def state(self) -> SharePartitionState:
        return SharePartitionState(self.start_offset, frozenset(self.acknowledged), self.locks.copy())

    def acquire(self, lock: Lock, count: int, end_offset: int, now: int) -> tuple[int, ...]:
        """Lock the first records that are neither acknowledged nor locked. Returns their offsets."""
        self.locks = {offset: held for offset, held in self.locks.items() if now < held.end_ms}
        offsets = range(self.start_offset, end_offset)
        available = (offset for offset in offsets if offset not in self.acknowledged and offset not in self.locks)
        acquired = tuple(islice(available, count))
        self.locks.update(dict.fromkeys(acquired, lock))
        return acquired

    def is_held_by(self, member: int, offsets: Iterable[int]) -> bool:
        """Whether some records are a member's to accept or release. Those that `hold` has set aside are not."""
        return all(
            offset in self.locks and self.locks[offset].member == member and self.locks[offset].end_ms < NEVER
            for offset in offsets
        )

    def hold(self, offsets: Iterable[int]) -> None:
        """Give records to nobody while their acknowledgement is written."""
        self.locks.update((offset, self.locks[offset]._replace(end_ms=NEVER)) for offset in offsets)

    def release(self, offsets: Iterable[int]) -> None:
        """Unlock records. Unless they are acknowledged, any member may get them."""
        for offset in offsets:
            self.locks.pop(offset, None)

    def learn(self, start_offset: int, acknowledged: Iterable[int]) -> None:
        """Take over what the coordinator has committed. Its responses may overtake each other."""
        self.start_offset = max(self.start_offset, start_offset)
        self.acknowledged = {offset for offset in (*self.acknowledged, *acknowledged) if offset >= self.start_offset}
