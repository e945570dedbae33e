"""When the KRaft quorum has a leader: pre-votes, check quorum, and networks in which only some voters reach each other.

A round of an election is one step here: a voter asks all voters that it reaches, and has their responses before any
other timer ends. The random timeouts do this in practice, and without it no election need ever succeed. A follower's
timer ends only if it does not reach its leader, or that one no longer leads. Only the order of epochs counts, and
whether one follows the other. So epochs are counted from the lowest one, and larger gaps are made smaller. This leaves
finitely many states, and an endless competition for leadership is a cycle of them.

Source: KIP-996, KIP-595; Ongaro, Consensus: Bridging Theory and Practice (2014), 6.2 and 9.6; KAFKA-15489, KAFKA-17641;
org.apache.kafka.raft.KafkaRaftClient and the states of org.apache.kafka.raft.QuorumState.
Left out: the log, which is equally complete everywhere; restarts; links that work in one direction only.
"""

from typing import Final

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    NONE,
    Array,
    Bool,
    Eventually,
    Expect,
    Fairness,
    Id,
    Int,
    Maybe,
    Record,
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    contains,
    count,
    insert,
    needs,
    remove,
)

VOTERS = bound("voters", 3, low=2, high=5, doc="voters of the quorum")
MAX_LINK_CHANGES = bound("max_link_changes", 3, low=0, high=8, doc="how often a link fails or works again")

VOTER = Id("voter", VOTERS)
EPOCH = Int(0, 2 * VOTERS)

NO_PRE_VOTE = ablation(
    "no_pre_vote",
    "K10, before KIP-996: a voter that hears of no leader starts an election without asking whether it would win.",
    Expect("working_leader_stays", 4, {}),
    Expect("leadership_settles", 16, {"max_link_changes": 1}),
)
FOLLOWER_REFUSES_PRE_VOTES = ablation(
    "follower_refuses_pre_votes",
    "K11, KAFKA-17641: a follower refuses pre-votes even if it has never reached its leader.",
    Expect("majority_has_a_leader", 7, {}),
)
NO_CHECK_QUORUM = ablation(
    "no_check_quorum",
    "K09, KAFKA-15489: a leader that reaches no majority leads on.",
    Expect("leaders_reach_a_majority", 4, {}),
    Expect("majority_has_a_leader", 7, {"voters": 4}),
)

UNATTACHED: Final = 0
FOLLOWER: Final = 1
CANDIDATE: Final = 2
LEADER: Final = 3
RESIGNED: Final = 4


class Voter(Record):
    """A voter. `links` has the voters that it reaches, and itself.

    `has_fetched` is whether a follower has reached its leader since it follows.
    """

    role = Int(UNATTACHED, RESIGNED, names=("UNATTACHED", "FOLLOWER", "CANDIDATE", "LEADER", "RESIGNED"))
    epoch = EPOCH
    leader = Maybe(VOTER)
    voted = Maybe(VOTER)
    has_fetched = Bool()
    links = SetOf(VOTER)


class State(Record):
    """The quorum."""

    voters = Array(Voter, VOTER)
    link_changes = Int(0, MAX_LINK_CHANGES)


def initial(s: State) -> None:
    """All voters reach each other, and there is no leader yet."""
    for v in range(VOTERS):
        for other in range(VOTERS):
            s.voters[v].links = insert(s.voters[v].links, other)


def is_majority(members: int) -> bool:
    """Whether a set has more than half of the voters."""
    return 2 * count(members) > VOTERS


def change_role(s: State, voter: int, role: int, epoch: int, leader: int) -> None:
    """A voter takes another role, perhaps in a later epoch."""
    if s.voters[voter].epoch != epoch:
        s.voters[voter].voted = NONE
    s.voters[voter].role = role
    s.voters[voter].epoch = epoch
    s.voters[voter].leader = leader
    s.voters[voter].has_fetched = False


def lower_epochs(s: State) -> None:
    """Count epochs from the lowest one, and let two successive ones differ by 2 at the most."""
    for epoch in range(2 * VOTERS):
        for _ in range(2 * VOTERS):  # each round narrows a gap at this epoch by one
            is_free = all(s.voters[v].epoch != epoch for v in range(VOTERS))
            if is_free and (epoch == 0 or all(s.voters[v].epoch != epoch + 1 for v in range(VOTERS))):
                for v in range(VOTERS):
                    if s.voters[v].epoch > epoch:
                        s.voters[v].epoch -= 1


# ---------------------------------------------------------------------------------------------------------- the network


@needs(MAX_LINK_CHANGES)
@action(voter=VOTER, other=VOTER)
def link_change(s: State, voter: int, other: int) -> bool:
    """The link between two voters fails, or works again."""
    if voter == other or s.link_changes >= MAX_LINK_CHANGES:
        return False
    s.link_changes += 1
    if contains(s.voters[voter].links, other):
        s.voters[voter].links = remove(s.voters[voter].links, other)
        s.voters[other].links = remove(s.voters[other].links, voter)
    else:
        s.voters[voter].links = insert(s.voters[voter].links, other)
        s.voters[other].links = insert(s.voters[other].links, voter)
    return True


@action(voter=VOTER, other=VOTER)
def voter_hear(s: State, voter: int, other: int) -> bool:
    """A voter hears of a later epoch from another one, or of the leader of its own epoch."""
    v = s.voters[voter]
    o = s.voters[other]
    is_news = o.epoch > v.epoch or (o.epoch == v.epoch and v.leader == NONE and o.leader not in (NONE, voter))
    if not contains(v.links, other) or not is_news:
        return False
    change_role(s, voter, UNATTACHED if o.leader in (NONE, voter) else FOLLOWER, o.epoch, o.leader)
    lower_epochs(s)
    return True


# -------------------------------------------------------------------------------------------------------- the followers


def is_served(s: State, follower: int) -> bool:
    """Whether a follower reaches its leader, which still leads the follower's epoch."""
    v = s.voters[follower]
    return (
        v.role == FOLLOWER
        and contains(v.links, v.leader)
        and s.voters[v.leader].role == LEADER
        and s.voters[v.leader].epoch == v.epoch
    )


@action(follower=VOTER)
def follower_fetch(s: State, follower: int) -> bool:
    """A follower fetches from its leader."""
    if not is_served(s, follower) or s.voters[follower].has_fetched:
        return False
    s.voters[follower].has_fetched = True
    return True


# ------------------------------------------------------------------------------------------------------------ elections


def enter_epoch(s: State, voter: int, epoch: int) -> None:
    """All voters that a voter reaches hear of its epoch."""
    for other in range(VOTERS):
        if contains(s.voters[voter].links, other) and s.voters[other].epoch < epoch:
            change_role(s, other, UNATTACHED, epoch, NONE)


def grants_pre_vote(s: State, voter: int) -> bool:
    """Whether a voter hears from no leader: it does not lead, and has not fetched from the leader that it follows."""
    v = s.voters[voter]
    return v.role != LEADER and not (v.role == FOLLOWER and (v.has_fetched or FOLLOWER_REFUSES_PRE_VOTES))


def would_win(s: State, voter: int) -> bool:
    """Whether a majority grants its pre-votes to a voter."""
    granted = insert(0, voter)
    for other in range(VOTERS):
        is_reached = contains(s.voters[voter].links, other) and s.voters[other].epoch == s.voters[voter].epoch
        if is_reached and grants_pre_vote(s, other):
            granted = insert(granted, other)
    return is_majority(granted)


def hold_election(s: State, voter: int) -> None:
    """A voter asks for votes in the next epoch, and leads it if it gets those of a majority."""
    epoch = s.voters[voter].epoch + 1
    change_role(s, voter, CANDIDATE, epoch, NONE)
    s.voters[voter].voted = voter
    enter_epoch(s, voter, epoch)
    granted = 0
    for other in range(VOTERS):
        o = s.voters[other]
        if (
            contains(s.voters[voter].links, other)
            and o.epoch == epoch
            and o.leader == NONE
            and o.voted in (NONE, voter)
        ):
            o.voted = voter
            granted = insert(granted, other)
    if is_majority(granted):
        change_role(s, voter, LEADER, epoch, voter)


def can_hold_election(s: State, voter: int) -> bool:
    """Whether a voter's timer can end, and would lead to an election."""
    v = s.voters[voter]
    return v.role not in (LEADER, RESIGNED) and not is_served(s, voter) and (NO_PRE_VOTE or would_win(s, voter))


@action(voter=VOTER)
def voter_time_out(s: State, voter: int) -> bool:
    """A voter hears from no leader for too long. It asks for pre-votes, and holds an election if it would win.

    Otherwise it returns to the leader that it knows, if any.
    """
    v = s.voters[voter]
    if v.role in (LEADER, RESIGNED) or is_served(s, voter):
        return False
    enter_epoch(s, voter, v.epoch)
    if NO_PRE_VOTE or would_win(s, voter):
        hold_election(s, voter)
    else:
        change_role(s, voter, UNATTACHED if v.leader == NONE else FOLLOWER, v.epoch, v.leader)
    lower_epochs(s)
    return True


@action(leader=VOTER)
def leader_resign(s: State, leader: int) -> bool:
    """No majority has fetched from a leader for too long, because it does not reach one."""
    v = s.voters[leader]
    if v.role != LEADER or is_majority(v.links) or NO_CHECK_QUORUM:
        return False
    change_role(s, leader, RESIGNED, v.epoch, leader)
    return True


@action(voter=VOTER)
def resigned_leave_epoch(s: State, voter: int) -> bool:
    """A voter that has resigned enters the next epoch, in which it can vote again."""
    if s.voters[voter].role != RESIGNED:
        return False
    change_role(s, voter, UNATTACHED, s.voters[voter].epoch + 1, NONE)
    lower_epochs(s)
    return True


# ----------------------------------------------------------------------------------------------------------- properties


def followers_of(s: State, leader: int) -> int:
    """A leader and the voters that fetch from it."""
    members = insert(0, leader)
    for v in range(VOTERS):
        if is_served(s, v) and s.voters[v].leader == leader and s.voters[v].has_fetched:
            members = insert(members, v)
    return members


def is_working(s: State, leader: int) -> bool:
    """Whether a leader can commit records, because a majority fetches from it."""
    return s.voters[leader].role == LEADER and is_majority(followers_of(s, leader))


def is_connected(s: State) -> bool:
    """Whether some voter reaches a majority, all of whose members reach each other."""
    return any(is_clique(s, members) and is_majority(members) for members in range(1 << VOTERS))  # all sets of voters


def is_clique(s: State, members: int) -> bool:
    """Whether all members of a set reach each other."""
    return all(members & ~s.voters[v].links == 0 for v in range(VOTERS) if contains(members, v))


def majority_has_a_leader(s: State) -> bool:
    """QUO-6: if the voters of a majority reach each other, a leader can commit records.

    Harm: A majority of the controllers is connected, but never gets a leader that can commit.
    """
    return not is_connected(s) or any(is_working(s, v) for v in range(VOTERS))


def leadership_settles(s: State) -> bool:
    """QUO-3.stays: once the network stays as it is, so does the leader, because nobody else can hold an election.

    Harm: The controllers hold elections again and again, although the network no longer changes.
    """
    return not is_connected(s) or any(
        is_working(s, leader)
        and all(v == leader or (s.voters[v].role != LEADER and not can_hold_election(s, v)) for v in range(VOTERS))
        for leader in range(VOTERS)
    )


def leaders_reach_a_majority(s: State) -> bool:
    """QUO-3.resigns: a leader that reaches no majority steps down.

    Harm: A controller that is cut off from the majority goes on leading for ever.
    """
    return all(s.voters[v].role != LEADER or is_majority(s.voters[v].links) for v in range(VOTERS))


def working_leader_stays(before: State, after: State) -> bool:
    """QUO-3.stays: no other voter deposes a leader from which a majority fetches.

    Harm: A voter deposes a leader from which a majority still fetches.
    """
    return all(after.voters[v].role == LEADER for v in range(VOTERS) if is_working(before, v))


SETTLES = (
    Fairness((voter_time_out, leader_resign, resigned_leave_epoch), each=True),
    Fairness((voter_hear, follower_fetch), strong=True, each=True),
)
"""Every timer ends, and messages that can arrive again and again do arrive."""

SPEC = Spec(
    name="quorum_availability",
    doc="When the KRaft quorum has a leader, with pre-votes and check quorum, KIP-996.",
    state=State,
    initial=initial,
    actions=(
        link_change,
        voter_hear,
        follower_fetch,
        voter_time_out,
        leader_resign,
        resigned_leave_epoch,
    ),
    step_properties=(working_leader_stays,),
    liveness=(
        Eventually("majority_has_a_leader", majority_has_a_leader, SETTLES),
        Eventually("leadership_settles", leadership_settles, SETTLES),
        Eventually("leaders_reach_a_majority", leaders_reach_a_majority, SETTLES),
    ),
    columns="voters",
)
LISTING = Listing()
