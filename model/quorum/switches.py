"""Known bugs that can be added to the quorum. Each is checked at the guard that it disables.

A bug has the same name as the ablation of `specs.quorum` that describes it.
"""

from dataclasses import dataclass

from logproof.model.declarations.bugs import bug

__all__ = ["Switches"]


@dataclass(frozen=True, slots=True)
class Switches:
    """The bugs that are present. By default, there are none."""

    leader_forgotten_on_restart: bool = bug(kafka_guard="QuorumState.initialize", spare_control_of="quorum")
    """A leader that restarts forgets that it has led its epoch, and may vote in it (KAFKA-10661)."""
    leader_resumes_epoch: bool = bug(kafka_guard="QuorumState.initialize")
    """A leader that restarts leads on in its epoch, though it may have lost entries (KAFKA-10527)."""
    fetch_before_flush: bool = bug(kafka_guard="KafkaRaftClient.appendAsFollower")
    """A follower fetches again before it has flushed what it has (KAFKA-10533)."""
    high_watermark_at_epoch_start: bool = bug(kafka_guard="LeaderState.maybeUpdateHighWatermark")
    """A leader commits entries of earlier epochs before it has committed one of its own (KAFKA-12619)."""
    commit_before_flush: bool = bug(
        kafka_guard="KafkaRaftClient.flushLeaderLog",
        kafka_lacks="run: a single controller acknowledged a new topic while a debugger held its flush, so a loss "
        "of power could undo that. Several voters were only read",
        faithful=False,
    )
    """A leader counts its own entries before it has flushed them."""
    no_pre_vote: bool = bug(kafka_guard="KafkaRaftClient.pollFollowerAsVoter", control_of="quorum")
    """A voter that hears of no leader starts an election at once (before KIP-996)."""
    follower_refuses_pre_votes: bool = bug(kafka_guard="FollowerState.canGrantVote")
    """A follower refuses all pre-votes, even if it has never reached its leader (KAFKA-17641)."""
    observer_refuses_pre_votes: bool = bug(
        kafka_lacks="run on three controllers: a new voter missed the record that added it, and the leader was "
        "killed. The other two had no leader for 60 s, until the new voter restarted. The control had "
        "one after 6 s",
        faithful=True,
    )
    """An observer refuses pre-votes long after it has fetched, though it may be a voter by now (Apache Kafka 4)."""
    no_check_quorum: bool = bug(kafka_guard="KafkaRaftClient.pollLeader")
    """A leader does not resign when it hears from no majority (KAFKA-15489)."""
    voters_changed_before_commit: bool = bug(kafka_guard="AddVoterHandler.handleAddVoterRequest")
    """A leader changes the voters before it has committed an entry of its epoch (KIP-853)."""
    overlapping_voter_changes: bool = bug(kafka_guard="AddVoterHandler.handleAddVoterRequest")
    """A leader changes the voters while the last change is not committed (KIP-853)."""
    removed_leader_counts_itself: bool = bug(kafka_guard="LeaderState.updateVoterAndObserverStates")
    """A leader counts itself as a voter, though it has removed itself (KAFKA-16530, KAFKA-16531)."""
    removed_leader_starts_no_election: bool = bug(
        kafka_lacks="run on two controllers: the leader removed itself, and restarted before the other one had that "
        "record. Both ran for 60 s without a leader. The control had one at once",
        faithful=True,
        in_old_runs=True,
    )
    """A leader that has removed itself starts no election, although nobody else has that record (Apache Kafka 4).

    The others still count it as a voter, and it refuses them its vote, since its log is longer than theirs.
    """
    removed_voter_is_refused: bool = bug(kafka_guard="LeaderState.getOrCreateReplicaState")
    """A leader responds to no fetch of a node that is not a voter."""
    directory_id_ignored: bool = bug(
        kafka_guard="LeaderState.getOrCreateReplicaState",
        kafka_lacks="K15, which is published: static voters are matched by their node id alone. Only read",
        faithful=False,
    )
    """A voter that has lost its disk counts as the voter that it was (KAFKA-12181, before KIP-853)."""
    observer_fetch_before_flush: bool = bug(kafka_guard="KafkaRaftClient.appendAsFollower")
    """An observer fetches again before it has flushed, though it may become a voter (KAFKA-17332)."""
    truncation_below_high_watermark: bool = bug(kafka_guard="KafkaRaftLog.truncateTo", needs_another_bug=True)
    """A follower truncates committed entries if a leader without them asks for it (KAFKA-12460).

    There is such a leader only with another bug.
    """
    snapshot_id_off_by_one: bool = bug(kafka_guard="MetadataProvenance.snapshotId", spare_control_of="quorum")
    """A snapshot is named after its last entry, not after the next one (KAFKA-14618)."""


NO_BUGS = Switches()
