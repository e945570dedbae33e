"""A group coordinator responds only if it still is the coordinator.

What is modelled: the replicas of one partition of `__consumer_offsets`, each on a broker. The leader of the partition
coordinates a group. It acknowledges a commit when `min_isr` replicas have it. Each broker learns of an election at any
later time, for instance because it has paused. Until then, the old leader takes itself for the coordinator.

So what a coordinator remembers proves nothing. Before it responds to a request for the committed offset, enough
followers must fetch from it again. Followers that know of another leader don't. With 3 replicas and `min_isr` 2, one
follower is enough: two replicas have every newer commit, so the old leader and its follower can't both be without it.
Apache Kafka 4.4 responds from memory (the finding `paused-coordinator`).

The shortest way to go wrong: another leader is elected, and two brokers learn of it. A commit is acknowledged there.
Then a consumer asks the old coordinator.

Source: GroupCoordinatorService.fetchOffsets of Apache Kafka; for the rule, ReadIndex in section 6.4 of Diego Ongaro's
thesis on Raft.
Left out: the log itself, and how long a new coordinator takes to load it (see
`specs.offsets.findings.coordinator_high_watermark`).
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    NONE,
    Array,
    Expect,
    Id,
    Int,
    Maybe,
    Record,
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    count,
    insert,
)

REPLICAS = bound("replicas", 3, low=2, high=5, doc="replicas of the partition")
MIN_ISR = bound("min_isr", 2, low=1, high=5, doc="replicas that have a commit when it is acknowledged")
ELECTIONS = bound("elections", 2, low=1, high=4, doc="elections of another leader")
COMMITS = bound("commits", 2, low=1, high=4, doc="commits of the group")

REPLICA = Id("replica", REPLICAS)

ANSWERS_FROM_MEMORY = ablation(
    "answers_from_memory",
    "A coordinator responds without asking whether it was replaced (Apache Kafka 4.4).",
    Expect("answers_have_earlier_commits", 5, {"elections": 1, "commits": 1}),
)


class Broker(Record):
    """What a broker knows: the last epoch, the leader in it, and, as the coordinator, the commits of the group."""

    epoch = Int(0, ELECTIONS)
    leader = Maybe(REPLICA)
    commits = Int(0, COMMITS)


class State(Record):
    """The brokers, the present leader, and one request for the committed offset."""

    brokers = Array(Broker, REPLICA)
    epoch = Int(0, ELECTIONS)
    leader = REPLICA
    acknowledged = Int(0, COMMITS)
    asked = Maybe(REPLICA)
    """The broker that has got the request."""
    expected = Int(0, COMMITS)
    """The commits that were acknowledged before the request was sent."""
    confirmed_by = SetOf(REPLICA)
    """The followers that have fetched from the broker since it has got the request."""


@action(leader=REPLICA)
def initial(s: State, leader: int) -> None:
    """All brokers know the leader. The group has committed nothing."""
    s.leader = leader
    for r in range(REPLICAS):
        s.brokers[r].leader = leader


@action(replica=REPLICA)
def elect(s: State, replica: int) -> bool:
    """The controller elects another leader."""
    if replica == s.leader or s.epoch >= ELECTIONS:
        return False
    s.epoch = s.epoch + 1
    s.leader = replica
    return True


@action(replica=REPLICA)
def learn_leader(s: State, replica: int) -> bool:
    """A broker learns of the last election. The new leader loads the commits; the old one drops a request."""
    if s.brokers[replica].epoch == s.epoch:
        return False
    s.brokers[replica].epoch = s.epoch
    s.brokers[replica].leader = s.leader
    s.brokers[replica].commits = s.acknowledged if replica == s.leader else 0
    if s.asked == replica:
        s.asked = NONE
        s.expected = 0
        s.confirmed_by = 0
    return True


@action()
def commit(s: State) -> bool:
    """The coordinator acknowledges a commit when enough replicas that know of its election have it."""
    informed = sum(1 for r in range(REPLICAS) if s.brokers[r].epoch == s.epoch)
    if s.acknowledged >= COMMITS or s.brokers[s.leader].epoch != s.epoch or informed < MIN_ISR:
        return False
    s.acknowledged = s.acknowledged + 1
    s.brokers[s.leader].commits = s.acknowledged
    return True


@action(replica=REPLICA)
def ask(s: State, replica: int) -> bool:
    """A consumer asks a broker that takes itself for the coordinator."""
    if s.asked != NONE or s.brokers[replica].leader != replica:
        return False
    s.asked = replica
    s.expected = s.acknowledged
    return True


@action(follower=REPLICA)
def fetch(s: State, follower: int) -> bool:
    """A follower fetches from the broker that was asked, unless it knows of another leader."""
    if s.asked in (NONE, follower) or s.brokers[follower].epoch != s.brokers[s.asked].epoch:
        return False
    s.confirmed_by = insert(s.confirmed_by, follower)
    return True


@action()
def answer(s: State) -> bool:
    """The broker responds."""
    if not may_answer(s):
        return False
    s.asked = NONE
    s.expected = 0
    s.confirmed_by = 0
    return True


def may_answer(s: State) -> bool:
    """Whether the broker that was asked responds now."""
    return s.asked != NONE and (ANSWERS_FROM_MEMORY or count(s.confirmed_by) >= REPLICAS - MIN_ISR)


def answers_have_earlier_commits(s: State) -> bool:
    """OFF-1.last: a response has every commit that was acknowledged before the request was sent.

    Harm: A commit was acknowledged, but a coordinator returns an older offset.
    """
    return not may_answer(s) or s.brokers[s.asked].commits >= s.expected


def old_coordinator_is_asked(s: State) -> bool:
    """A consumer has asked a coordinator that was replaced, after a commit that it doesn't know."""
    return s.asked != NONE and s.brokers[s.asked].commits < s.expected


def new_coordinator_answers(s: State) -> bool:
    """A coordinator responds with a commit that an earlier one has acknowledged."""
    return may_answer(s) and s.asked == s.leader and s.epoch > 0 and s.expected > 0


SPEC = Spec(
    name="replaced_group_coordinator",
    doc="A group coordinator responds only if it still is the coordinator.",
    state=State,
    initial=initial,
    actions=(elect, learn_leader, commit, ask, fetch, answer),
    invariants=(answers_have_earlier_commits,),
    reachable=(old_coordinator_is_asked, new_coordinator_answers),
    columns="brokers",
)
LISTING = Listing()
