"""The snapshots of `specs.quorum`: a voter replaces the start of its log by the state that it leads to (KIP-630).

Source: KIP-630; kafka.raft.KafkaMetadataLog (createNewSnapshot, validateOffsetAndEpoch, truncateToLatestSnapshot) and
handleFetchSnapshotRequest of org.apache.kafka.raft.KafkaRaftClient.
Left out: a follower fetches a snapshot in several requests. Here the response to its fetch has the whole snapshot.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import action, needs
from logproof.specs.quorum import ablations, logs
from logproof.specs.quorum.state import OFFSET, SNAPSHOTS, VOTER, Fetch, Snapshot, State, Voter


@upholds("QUO-5")
@needs(SNAPSHOTS)
@action(voter=VOTER, size=OFFSET)
def voter_take_snapshot(s: State, voter: int, size: int) -> bool:
    """A voter saves the state that some committed records lead to, and deletes these records.

    The name of the snapshot is the offset after its last record. Readers continue there.
    """
    v = s.voters[voter]
    offset = size - 1 if ablations.SNAPSHOT_ID_OFF_BY_ONE else size
    if not SNAPSHOTS or size > v.high_watermark or offset <= v.snapshot.offset:
        return False
    epoch = logs.epoch_before(v, offset)
    voter_set = logs.newest_voter_set(v, offset)
    logs.clear_entries(v, v.snapshot.offset, offset)
    v.snapshot.offset = offset
    v.snapshot.epoch = epoch
    v.snapshot.size = size
    v.snapshot.voter_set = voter_set
    v.flushed_offset = max(v.flushed_offset, offset)
    return True


def needs_snapshot(leader: Voter, fetch: Fetch) -> bool:
    """Whether a leader cannot tell what a follower needs, because a snapshot has replaced these records."""
    start = leader.snapshot
    is_cut = fetch.offset < start.offset or (fetch.offset == start.offset and fetch.last_epoch != start.epoch)
    return is_cut or fetch.last_epoch < start.epoch


def load_snapshot(voter: Voter, snapshot: Snapshot) -> None:
    """A follower replaces its whole log by the leader's snapshot."""
    logs.clear_entries(voter, voter.snapshot.offset, voter.log_end_offset)
    voter.snapshot = snapshot
    voter.log_end_offset = snapshot.offset
    voter.flushed_offset = snapshot.offset
    voter.high_watermark = max(voter.high_watermark, snapshot.offset)
    voter.voter_set = snapshot.voter_set
