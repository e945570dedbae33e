"""Rules that no spec has, since they are about time, or about what a node remembers. Each is checked when it applies.

- A controller fences only a broker that it has not heard for a whole session, counted from when it became active.
- After a restart or a truncation, a replica remembers the last batches of each producer in its log.
- After a consumer has checked its position, the epoch of this position is that of a record before it.
- A controller that no longer leads refuses the fetches that it holds back.
"""

from __future__ import annotations

from collections.abc import Callable, Sized

from logproof.checkers.refinement.oracle import Oracle
from logproof.checkers.refinement.quorum_states import QuorumStates
from logproof.checkers.runs.judges.ledger import Ledger
from logproof.model.client.fetcher import Position
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica
from logproof.model.cluster.settings import Settings
from logproof.model.events import Message
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.quorum.events import RefuseFetch
from logproof.model.quorum.messages import Fetch

Complain = Callable[[str], None]


class WatchedQuorum(QuorumStates):
    """The journal of a quorum, and the fetches that its leaders hold back."""

    def __init__(self, oracle: Oracle, events: Sized, complain: Complain) -> None:
        """No fetch waits."""
        super().__init__(oracle, events)
        self.complain, self.waiting = complain, dict[int, Fetch]()

    def park_fetch(self, leader: int, follower: int) -> None:
        """A fetch waits."""
        del leader
        self.waiting[follower] = self.quorum.fetches[follower]

    def write(self, action: str, arguments: tuple[int, ...], *parts: tuple[int, ...]) -> None:
        """Append a step, after which a leader may be none any more."""
        super().write(action, arguments, *parts)
        quorum = self.quorum
        for follower in [n for n, fetch in self.waiting.items() if not quorum.nodes[fetch.receiver].leads]:
            fetch, refusal = self.waiting.pop(follower), RefuseFetch(follower)
            is_refused = any(isinstance(it, Message) and it.delivery == refusal for it in quorum.effects[-50:])
            if fetch is quorum.fetches.get(follower) and fetch.response is None and not is_refused:
                self.complain("a deposed controller has left a fetch without an answer")


class Rules(Ledger):
    """Watches a cluster."""

    def __init__(self, settings: Settings, complain: Complain) -> None:
        """Nothing has happened yet."""
        super().__init__()
        self.session_ms, self.complain = settings.broker_session_timeout_ms, complain
        self.heard: dict[tuple[int, int, int | None], int] = {}
        """When a controller has last heard each broker in an epoch, and (None) when it began to listen."""
        self.epoch_starts: dict[tuple[int, int], int] = {}
        """The first offset of each leader epoch of each partition."""

    def hear_broker(self, controller: int, epoch: int, broker: int | None, now: int) -> None:
        """Note the time."""
        self.heard.setdefault((controller, epoch, None), now)
        if broker is not None:
            self.heard[controller, epoch, broker] = now

    def expire_session(self, controller: int, epoch: int, broker: int, now: int) -> None:
        """The broker must have been silent."""
        if now - self.heard.get((controller, epoch, broker), self.heard[controller, epoch, None]) <= self.session_ms:
            self.complain("a broker was fenced before its session had ended")

    def reload_producers(self, replica: Replica) -> None:
        """What the replica remembers must be the end of what its log has."""
        if replica.log.intact_offset or replica.producers.switches.state_kept_on_truncation:
            return
        last = dict[int, tuple[int, list[int]]]()
        for header in (batch.header for batch in replica.log.batches if batch.header.producer_id >= 0):
            epoch, offsets = last.get(header.producer_id, (header.producer_epoch, []))
            last[header.producer_id] = header.producer_epoch, offsets if epoch == header.producer_epoch else []
            last[header.producer_id][1].append(header.base_offset)
        for producer, (_, offsets) in last.items():
            entry = replica.producers.states.entries.get(producer)
            known = [] if entry is None else [batch.first_offset for batch in entry.batches]
            if known != offsets[-len(known) :]:
                self.complain("a replica has restored other batches of a producer than its log has")

    def append(self, partition: Partition, batch: EncodedBatch) -> None:
        """Note where epochs begin."""
        self.epoch_starts.setdefault((partition.id, batch.header.leader_epoch), batch.header.base_offset)

    def truncate_position(self, position: Position) -> None:
        """The epoch of the position must have begun before it."""
        start = self.epoch_starts.get((position.partition, position.offset_epoch), -1)
        if not self.topics[position.partition].removes_records and start >= position.offset:
            self.complain("the position of a consumer has an epoch that begins after it")
