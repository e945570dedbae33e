"""Replication of the log: appending, flushing, fetching, and the high watermark.

Source: handleFetchRequest, handleFetchResponse and appendAsFollower of org.apache.kafka.raft.KafkaRaftClient;
maybeUpdateHighWatermark and updateCheckQuorumForFollowingVoter of org.apache.kafka.raft.LeaderState;
validateOffsetAndEpoch of org.apache.kafka.raft.ReplicatedLog; KIP-595.
Left out: a leader of Apache Kafka flushes before it does anything else. Here it may do so while it flushes, and counts
only what it has flushed.
"""

from collections.abc import Sequence
from typing import Any, Final

from logproof.model.quorum.elections import is_majority
from logproof.model.quorum.log import QuorumLog
from logproof.model.quorum.messages import (
    LEADER_CHANGE,
    DivergingResponse,
    Entry,
    FetchRequest,
    FetchResponse,
    Response,
    Snapshot,
)
from logproof.model.quorum.node import Node, Progress

__all__ = ["apply"]

# The primes of the rolling hash that is the state of the state machine.
HASH_MULTIPLIER: Final = 1_000_003
HASH_MODULUS: Final = (1 << 61) - 1

# --------------------------------------------------------------------------------------------------------- the leader


def start_epoch(node: Node, now: int) -> None:
    """Become the leader, and append a record of the new epoch: nothing older can be committed without one."""
    node.become_leader(now)
    node.log.append((Entry(node.epoch, LEADER_CHANGE),))


def append(node: Node, values: Sequence[Any]) -> None:
    """Append batches as the leader."""
    node.log.append([Entry(node.epoch, value) for value in values])


def advance_high_watermark(node: Node) -> bool:
    """Raise the leader's high watermark to what a majority of the voters has on disk. Returns whether it has risen.

    It must pass the start of the epoch. An older entry can still be overwritten, even if a majority has it. The leader
    exposes only what it has on disk itself.
    """
    voters = node.log.voters
    progress = node.progress
    switches = node.settings.switches
    ends = [progress[voter].end_offset if voter in progress else 0 for voter in voters if voter != node.number]
    own_end = node.log.end_offset if switches.commit_before_flush else node.log.flushed
    if node.number in voters or switches.removed_leader_counts_itself:
        ends.append(own_end)
    ends.sort(reverse=True)
    # In descending order, a majority has at least the offset in the middle.
    reached = min(ends[len(ends) // 2], own_end)
    lowest = node.epoch_start_offset - 1 if switches.high_watermark_at_epoch_start else node.epoch_start_offset
    if reached <= max(lowest, node.high_watermark):
        return False
    node.high_watermark = reached
    return True


def find_mismatch(node: Node, request: FetchRequest) -> Response | None:
    """What a follower needs before it can have entries: a snapshot, or to truncate its log. None: nothing."""
    log = node.log
    offset = request.offset
    last_epoch = request.last_epoch
    is_before_log = offset < log.start_offset or (offset == log.start_offset and last_epoch != log.start_epoch)
    if is_before_log or last_epoch < log.start_epoch:
        return log.snapshot
    epoch, end = log.end_of_epoch(last_epoch)
    return DivergingResponse(epoch, end) if epoch != last_epoch or end < offset else None


def has_news(node: Node, request: FetchRequest) -> bool:
    """Whether a leader can respond to a fetch at once: it has entries, or the follower must do something else first."""
    has_entries = request.offset < node.log.end_offset
    return has_entries or find_mismatch(node, request) is not None


def serve_fetch(node: Node, follower: int, request: FetchRequest, now: int) -> Response:
    """Respond to a fetch in the leader's epoch.

    The follower has everything before the offset on disk, so this may raise the high watermark. A node with another
    disk than the voters name does not count.
    """
    mismatch = find_mismatch(node, request)
    if mismatch is not None:
        if not request.is_impostor:
            note_contact(node, follower, now)
        return mismatch
    count_fetch(node, follower, request, now)
    # A leader tells no high watermark before it has committed an entry of its own epoch.
    high_watermark = node.high_watermark if node.high_watermark > node.epoch_start_offset else 0
    return FetchResponse(node.log.read(request.offset, node.settings.entries_max), high_watermark)


def count_fetch(node: Node, follower: int, request: FetchRequest, now: int) -> None:
    """Count a fetch that fits the leader's log."""
    if not request.is_impostor and note_progress(node, follower, request.offset, now):
        advance_high_watermark(node)


def note_progress(node: Node, follower: int, offset: int, now: int) -> bool:
    """Remember a fetch. Returns whether its offset is new."""
    if follower not in node.progress:
        node.progress[follower] = Progress()
    progress = node.progress[follower]
    end_offset = node.log.end_offset
    is_new = progress.end_offset != offset
    progress.caught_up = progress.caught_up or offset >= min(end_offset, progress.leader_end_offset)
    progress.end_offset = offset
    progress.fetched_ms = now
    progress.leader_end_offset = end_offset
    note_contact(node, follower, now)
    return is_new


def note_contact(node: Node, follower: int, now: int) -> None:
    """Restart the time to the next check of the quorum if a majority has fetched, with the leader if it is a voter."""
    node.heard.add(follower)
    if is_majority(node.log.voters, node.heard | {node.number}):
        node.restart_check_quorum(now)


# ------------------------------------------------------------------------------------------------------- the followers


def request_fetch(node: Node) -> FetchRequest:
    """Request the entries after the log's last one."""
    return FetchRequest(node.epoch, node.log.end_offset, node.log.last_epoch, node.is_impostor)


def take_response(node: Node, response: Response) -> None:
    """Do what the leader's response asks for."""
    if isinstance(response, FetchResponse):
        take_entries(node, response)
    elif isinstance(response, DivergingResponse):
        node.log.truncate(truncation_offset(node, response))
        node.high_watermark = min(node.high_watermark, node.log.end_offset)
    else:
        load_snapshot(node, response)


def take_entries(node: Node, response: FetchResponse) -> None:
    """Append the fetched entries, and flush them: the next fetch tells the leader that they are on disk."""
    node.log.append(response.entries)
    switches = node.settings.switches
    is_observer = node.number not in node.log.voters
    if not switches.fetch_before_flush and not (switches.observer_fetch_before_flush and is_observer):
        node.log.flush()
    node.high_watermark = max(node.high_watermark, min(response.high_watermark, node.log.end_offset))


def truncation_offset(node: Node, response: DivergingResponse) -> int:
    """Where the log may still agree with the leader's."""
    epoch, end = node.log.end_of_epoch(response.last_epoch)
    return min(end, response.end_offset) if epoch == response.last_epoch else end


def can_take(node: Node, response: Response) -> bool:
    """Whether a follower does what the leader's response asks for. It refuses to truncate committed entries.

    Only a leader that lacks committed entries asks for that, and only another bug can make such a leader.
    """
    if not isinstance(response, DivergingResponse) or node.settings.switches.truncation_below_high_watermark:
        return True
    return truncation_offset(node, response) >= node.high_watermark


def note_fetched(node: Node, now: int) -> None:
    """The leader has responded: restart the time that the node waits for it."""
    node.has_fetched = True
    node.timer = now + node.settings.fetch_timeout_ms


# -------------------------------------------------------------------------------------------------- the state machine


def apply_committed(node: Node) -> None:
    """Hand all committed entries to the state machine."""
    if node.high_watermark > node.applied:
        entries = node.log.read(node.applied, node.high_watermark - node.applied)
        for entry in entries:
            node.machine = apply(node.machine, entry)
        node.applied = node.high_watermark
        node.size += len(entries)


def apply(state: int, entry: Entry) -> int:
    """The state after an entry: a rolling hash of the values so far, without the quorum's own, which are negative."""
    return (state * HASH_MULTIPLIER + entry.value + 1) % HASH_MODULUS if entry.value >= 0 else state


def load_snapshot(node: Node, snapshot: Snapshot) -> None:
    """Replace the log and the state of the state machine by a snapshot."""
    node.log.replace_by(snapshot)
    restore_state(node)


def reopen_log(node: Node, kept: int) -> None:
    """Start with what the disk has of the log. The state machine begins again with the snapshot."""
    node.log.truncate(kept)
    node.log.flush()
    restore_state(node)


def restore_state(node: Node) -> None:
    """Give the state machine the state of the snapshot."""
    snapshot = node.log.snapshot
    node.high_watermark = snapshot.offset
    node.applied = snapshot.offset
    node.machine = snapshot.state
    node.size = snapshot.size


def replace_disk(node: Node) -> None:
    """Start with an empty disk, which has another id."""
    node.log = QuorumLog(Snapshot(offset=0, epoch=0, voters=node.log.snapshot.voters, state=0, size=0))
    node.epoch = 0
    node.leader = None
    node.voted = None
    node.has_lost_disk = True
    restore_state(node)
