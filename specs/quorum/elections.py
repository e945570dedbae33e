"""The elections of `specs.quorum`: timeouts, votes, and how voters hear of epochs and leaders.

A candidate sends one request to all voters. It may arrive at each of them at any time, again and again, or never, until
the candidate replaces it in a later epoch. So every request and every response may be lost, late or repeated.

Source: KIP-595; Ongaro and Ousterhout, Raft, 5.2 and 5.4.1; handleVoteRequest, handleVoteResponse and maybeTransition
of org.apache.kafka.raft.KafkaRaftClient; initialize of org.apache.kafka.raft.QuorumState.
Left out: timeouts and backoffs, which may end at any time; so EndQuorumEpoch, which only makes them shorter, is left
out too. A request of a candidate that has replaced it counts as lost.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, action, contains, count, insert, needs
from logproof.specs.quorum import ablations, logs, replication, state
from logproof.specs.quorum.state import EPOCH, LOG_SIZE, MAX_EPOCH, OFFSET, VOTER, VOTERS, State
from logproof.specs.quorum.voter_changes import has_uncommitted_voters


@upholds("QUO-3")
@action(voter=VOTER)
def voter_start_election(s: State, voter: int) -> bool:
    """A voter has heard of no leader for too long, or has not won an election in time.

    It asks the others whether it would win one (KIP-996). A voter that does not know pre-votes becomes a candidate at
    once, and so does a single voter. A node that an uncommitted record has removed may stand too, without its own vote.
    """
    v = s.voters[voter]
    if v.role in (state.PROSPECTIVE, state.LEADER, state.RESIGNED) or v.epoch >= MAX_EPOCH:
        return False
    if state.is_impostor(s, voter) or not (contains(v.voter_set, voter) or has_uncommitted_voters(v)):
        return False
    if state.is_majority(insert(0, voter), v.voter_set):  # it is the only voter
        if v.log_end_offset >= LOG_SIZE:
            return False
        become_candidate(s, voter)
        become_leader(s, voter)
    elif state.PRE_VOTES:
        state.change_role(s, voter, state.PROSPECTIVE, v.epoch, v.leader)
        send_vote_requests(s, voter, state.PRE_VOTE)
    else:
        become_candidate(s, voter)
    return True


def become_candidate(s: State, voter: int) -> None:
    """A voter enters the next epoch, votes for itself, and asks the others for their votes."""
    v = s.voters[voter]
    state.change_role(s, voter, state.CANDIDATE, v.epoch + 1, NONE)
    v.voted = voter
    send_vote_requests(s, voter, state.VOTE)


def send_vote_requests(s: State, voter: int, stage: int) -> None:
    """Send the same request to all other voters."""
    v = s.voters[voter]
    request = s.vote_requests[voter]
    request.stage = stage
    request.epoch = v.epoch
    request.last_epoch = logs.epoch_before(v, v.log_end_offset)
    request.end_offset = v.log_end_offset
    request.granted = v.granted


def can_grant_vote(s: State, voter: int, candidate: int) -> bool:
    """Whether a voter grants a vote or a pre-vote to a candidate of its epoch.

    The candidate's log must be at least as complete as the voter's: its last record has a later epoch, or the same
    epoch and an offset that is not lower. A vote needs a voter that has not voted for another candidate, and knows no
    leader. A pre-vote needs one that does not hear from a leader: neither the leader itself nor a follower that has
    fetched from it.
    """
    v = s.voters[voter]
    request = s.vote_requests[candidate]
    last_epoch = logs.epoch_before(v, v.log_end_offset)
    is_up_to_date = (request.last_epoch, request.end_offset) >= (last_epoch, v.log_end_offset)
    if request.stage == state.PRE_VOTE:
        return is_up_to_date and v.role != state.LEADER and not v.has_fetched
    return v.voted == candidate or (is_up_to_date and v.voted == NONE and v.leader == NONE)


@upholds("QUO-1")
@action(voter=VOTER, candidate=VOTER)
def voter_handle_vote_request(s: State, voter: int, candidate: int) -> bool:
    """A voter enters the candidate's epoch if that is later than its own, and grants its vote or pre-vote, or does not.

    It has its vote on disk before it responds. A pre-vote is no promise, and the voter does not remember it.
    """
    v = s.voters[voter]
    request = s.vote_requests[candidate]
    if request.stage == state.NOTHING or request.epoch < v.epoch:
        return False
    is_new = request.epoch > v.epoch
    if is_new:
        state.change_role(s, voter, state.UNATTACHED, request.epoch, NONE)
    if contains(request.granted, voter) or state.is_impostor(s, voter) or not can_grant_vote(s, voter, candidate):
        return is_new  # without a vote, this is a step only if the voter has entered the epoch
    if request.stage == state.VOTE:
        v.voted = candidate
    request.granted = insert(request.granted, voter)
    return True


@upholds("QUO-1")
@action(candidate=VOTER, voter=VOTER)
def candidate_handle_vote_response(s: State, candidate: int, voter: int) -> bool:
    """A candidate or a prospective voter receives a vote or a pre-vote.

    With the votes of a majority a candidate becomes the leader. With their pre-votes, a prospective voter becomes a
    candidate.
    """
    v = s.voters[candidate]
    if v.role not in (state.PROSPECTIVE, state.CANDIDATE) or contains(v.granted, voter):
        return False
    if not contains(s.vote_requests[candidate].granted, voter):
        return False
    granted = insert(v.granted, voter)
    if not state.is_majority(granted, v.voter_set):
        v.granted = granted
    elif v.role == state.PROSPECTIVE:
        become_candidate(s, candidate)
    elif v.log_end_offset >= LOG_SIZE:
        return False
    else:
        become_leader(s, candidate)
    return True


@upholds("QUO-3")
@needs(state.PRE_VOTES)
@action(voter=VOTER)
def prospective_lose_pre_vote(s: State, voter: int) -> bool:
    """A prospective voter has had no majority in time, or a majority has refused. It returns to its leader, if any.

    A candidate may give up in the same way. It keeps its vote, and asks for pre-votes before it stands again.
    """
    v = s.voters[voter]
    if not state.PRE_VOTES or v.role not in (state.PROSPECTIVE, state.CANDIDATE):
        return False
    state.change_role(s, voter, state.UNATTACHED if v.leader == NONE else state.FOLLOWER, v.epoch, v.leader)
    return True


def become_leader(s: State, voter: int) -> None:
    """A candidate leads its epoch, and appends a LeaderChange record. It no longer needs its vote on disk."""
    v = s.voters[voter]
    state.change_role(s, voter, state.LEADER, v.epoch, voter)
    v.voted = NONE
    v.epoch_start_offset = v.log_end_offset
    s.leaders[v.epoch] = voter
    replication.append_record(s, voter, 0)  # 0 is the empty set: the record does not change the voters


# -------------------------------------------------------------------------------------- who hears of epochs and leaders


@upholds("QUO-1")
@action(voter=VOTER, epoch=EPOCH)
def voter_learn_epoch(s: State, voter: int, epoch: int) -> bool:
    """A voter hears of a later epoch, but not of its leader. All requests and responses have their sender's epoch."""
    if epoch <= s.voters[voter].epoch or all(s.voters[other].epoch < epoch for other in range(VOTERS)):
        return False
    state.change_role(s, voter, state.UNATTACHED, epoch, NONE)
    return True


@upholds("QUO-1")
@action(voter=VOTER, epoch=EPOCH)
def voter_learn_leader(s: State, voter: int, epoch: int) -> bool:
    """A voter hears who leads its epoch or a later one, and follows.

    Leaders send BeginQuorumEpoch to the voters that don't fetch, and every response names the leader of its epoch.
    """
    v = s.voters[voter]
    leader = s.leaders[epoch]
    if epoch < v.epoch or leader in (NONE, voter) or (epoch == v.epoch and v.leader != NONE):
        return False
    state.change_role(s, voter, state.FOLLOWER, epoch, leader)
    return True


@upholds("QUO-1")
@needs(state.PRE_VOTES)
@action(voter=VOTER)
def observer_miss_leader(s: State, voter: int) -> bool:
    """An observer has heard nothing from its leader for too long. It follows on, but no longer refuses pre-votes.

    It may have become a voter without knowing it, and then others may need its vote. Apache Kafka 4 lacks this step.
    A voter may take it too, for example when it hears that its leader has resigned.
    """
    v = s.voters[voter]
    if not v.has_fetched:
        return False
    v.has_fetched = False
    return True


# ------------------------------------------------------------------------------------------------ the end of leadership


@upholds("QUO-3")
@action(leader=VOTER)
def leader_resign(s: State, leader: int) -> bool:
    """A leader shuts down, or has heard from no majority for too long. It still knows that it has led the epoch."""
    if s.voters[leader].role != state.LEADER:
        return False
    state.change_role(s, leader, state.RESIGNED, s.voters[leader].epoch, leader)
    return True


@upholds("QUO-1")
@action(voter=VOTER)
def resigned_leave_epoch(s: State, voter: int) -> bool:
    """A voter that has resigned has heard of no new leader. It enters the next epoch, in which it can vote again."""
    v = s.voters[voter]
    if v.role != state.RESIGNED or v.epoch >= MAX_EPOCH:
        return False
    state.change_role(s, voter, state.UNATTACHED, v.epoch + 1, NONE)
    return True


# ------------------------------------------------------------------------------------------------------------- restarts


@upholds("QUO-1", snapshot="QUO-5", entries="QUO-2", high_watermark="QUO-2")
@action(voter=VOTER, kept=OFFSET)
def voter_restart(s: State, voter: int, kept: int) -> bool:
    """A voter restarts, cleanly or after a power failure. Its log may have lost any records that were not flushed.

    A leader starts as resigned. If it led on, and had lost records, others could take their offsets in the same epoch.
    A voter that has voted for itself starts as a candidate, and asks for all votes again.
    """
    v = s.voters[voter]
    if not v.flushed_offset <= kept <= v.log_end_offset:
        return False
    led = v.leader == voter
    reopen_log(s, voter, kept)
    if led and ablations.LEADER_RESUMES_EPOCH and v.log_end_offset < LOG_SIZE:
        become_leader(s, voter)
    elif led and ablations.LEADER_FORGOTTEN_ON_RESTART:
        state.change_role(s, voter, state.UNATTACHED, v.epoch, NONE)
    elif led:
        state.change_role(s, voter, state.RESIGNED, v.epoch, voter)
    elif v.leader != NONE:
        state.change_role(s, voter, state.FOLLOWER, v.epoch, v.leader)
    elif v.voted == voter:
        state.change_role(s, voter, state.CANDIDATE, v.epoch, NONE)
        send_vote_requests(s, voter, state.VOTE)
    else:
        state.change_role(s, voter, state.UNATTACHED, v.epoch, NONE)
    return True


@upholds("QUO-1", snapshot="QUO-5", entries="QUO-2", high_watermark="QUO-2")
@needs(state.PRE_VOTES)
@action(voter=VOTER, kept=OFFSET)
def voter_restart_unattached(s: State, voter: int, kept: int) -> bool:
    """A voter that has not led its epoch restarts with only its epoch and its vote, as in the Raft paper.

    Apache Kafka also remembers the leader, and that it was a candidate. Only searches with pre-votes have this step,
    which keeps the others small.
    """
    v = s.voters[voter]
    if not state.PRE_VOTES or v.leader == voter or not v.flushed_offset <= kept <= v.log_end_offset:
        return False
    reopen_log(s, voter, kept)
    state.change_role(s, voter, state.UNATTACHED, v.epoch, NONE)
    return True


def reopen_log(s: State, voter: int, kept: int) -> None:
    """A voter starts with its log up to an offset, and knows only its snapshot to be committed."""
    v = s.voters[voter]
    logs.truncate(v, kept)
    v.flushed_offset = kept
    v.high_watermark = v.snapshot.offset


@upholds("QUO-1")
@needs(state.MAX_LOST_DISKS)
@action(voter=VOTER)
def voter_lose_disk(s: State, voter: int) -> bool:
    """A voter restarts with an empty disk. Its directory id is a new one, so it no longer counts as a voter.

    It has forgotten what it has voted and acknowledged. Adding it again under its new key is left out.
    """
    if count(s.lost_disks) >= state.MAX_LOST_DISKS or contains(s.lost_disks, voter):
        return False
    v = s.voters[voter]
    logs.clear_entries(v, v.snapshot.offset, v.log_end_offset)
    v.log_end_offset = 0
    v.snapshot.offset = 0
    v.snapshot.epoch = 0
    v.snapshot.size = 0
    logs.truncate(v, 0)
    state.change_role(s, voter, state.UNATTACHED, 0, NONE)
    v.voted = NONE
    s.lost_disks = insert(s.lost_disks, voter)
    return True
