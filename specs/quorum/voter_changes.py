"""How the voters of `specs.quorum` change: a leader adds or removes one at a time (KIP-853).

A node uses the newest set of voters in its log, whether it is committed or not, until the record is truncated. Nodes
that are not in the set are observers: they fetch, and they vote if a candidate asks them. They start no election once
they know that the set is committed.

Source: KIP-853; Ongaro, Consensus: Bridging Theory and Practice (2014), chapter 4, and its erratum;
org.apache.kafka.raft.internals.AddVoterHandler and RemoveVoterHandler of Apache Kafka.
Left out: a new voter must have caught up, which matters only for availability; endpoints and versions; directory ids.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import action, contains, insert, needs, remove
from logproof.specs.quorum import ablations, replication, state
from logproof.specs.quorum.state import LOG_SIZE, VOTER, VOTER_CHANGES, State, Voter


def can_change_voters(leader: Voter) -> bool:
    """Whether a leader may change the voters: it has committed a record of its own epoch, and the last such change.

    Then any majority after the change shares a voter with any majority before it.
    """
    if not VOTER_CHANGES or leader.role != state.LEADER or leader.log_end_offset >= LOG_SIZE:
        return False
    if leader.high_watermark <= leader.epoch_start_offset and not ablations.VOTERS_CHANGED_BEFORE_COMMIT:
        return False
    return ablations.OVERLAPPING_VOTER_CHANGES or not has_uncommitted_voters(leader)


def has_uncommitted_voters(node: Voter) -> bool:
    """Whether a node has a Voters record that it does not know to be committed."""
    return any(node.entries[offset].voter_set != 0 for offset in range(node.high_watermark, node.log_end_offset))


@upholds("QUO-4")
@needs(VOTER_CHANGES)
@action(leader=VOTER, voter=VOTER)
def leader_add_voter(s: State, leader: int, voter: int) -> bool:
    """A leader adds an observer to the voters."""
    v = s.voters[leader]
    if not can_change_voters(v) or contains(v.voter_set, voter):
        return False
    replication.append_record(s, leader, insert(v.voter_set, voter))
    return True


@upholds("QUO-4")
@needs(VOTER_CHANGES)
@action(leader=VOTER, voter=VOTER)
def leader_remove_voter(s: State, leader: int, voter: int) -> bool:
    """A leader removes a voter. It may be the leader itself, which then leads on, but does not count."""
    v = s.voters[leader]
    if not can_change_voters(v) or not contains(v.voter_set, voter) or remove(v.voter_set, voter) == 0:
        return False
    replication.append_record(s, leader, remove(v.voter_set, voter))
    return True
