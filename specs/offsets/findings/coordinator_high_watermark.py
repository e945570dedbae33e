"""A new group coordinator responds only when all that it has loaded is committed.

What is modelled: the log of one partition of `__consumer_offsets`, whose leader coordinates a group. Each record is a
commit of the group. It is acknowledged when the coordinator learns that the high watermark has passed it.

Followers learn the high watermark later, with the response to a fetch. So a new leader has every acknowledged commit in
its log, but its own high watermark may be behind them. Its coordinator reads the whole log. Then it becomes active, and
is told from now on when the high watermark moves.

Two rules follow. The coordinator must not respond before the high watermark has reached the end of what it has loaded.
And when it becomes active, it must look where the high watermark is, since that may have moved after the log was read.
Apache Kafka 4.4 has neither rule (the findings `outdated-offsets` and `missed-high-watermark`).

Source: CoordinatorLoaderImpl, CoordinatorRuntime and GroupCoordinatorService.fetchOffsets of Apache Kafka.
Left out: replicas that are not in sync, commits that another leader replaces, and requests for stable offsets, which
wait for the high watermark in Apache Kafka, too.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import Array, Expect, Id, Int, Record, Spec, ablation, action, bound

REPLICAS = bound("replicas", 3, low=2, high=4, doc="replicas of the partition, all in sync")
COMMITS = bound("commits", 2, low=1, high=4, doc="commits of the group")
ELECTIONS = bound("elections", 2, low=1, high=4, doc="elections of another leader")

REPLICA = Id("replica", REPLICAS)

LOADING = 0
LOADED = 1
ACTIVE = 2

ANSWERS_AT_ONCE = ablation(
    "answers_at_once",
    "An active coordinator responds from its state at the high watermark, wherever that is (Apache Kafka 4.4).",
    Expect("answers_have_acknowledged_commits", 6, {"replicas": 2, "commits": 1, "elections": 1}),
)
HIGH_WATERMARK_MISSED = ablation(
    "high_watermark_missed",
    "A coordinator that becomes active waits for the next change of the high watermark (Apache Kafka 4.4).",
    Expect("active_coordinator_knows_high_watermark", 6, {"replicas": 2, "commits": 1, "elections": 1}),
)


class Replica(Record):
    """A replica: the end of its log, its high watermark, and the end that it has told the present leader."""

    end = Int(0, COMMITS)
    high_watermark = Int(0, COMMITS)
    told = Int(0, COMMITS)


class State(Record):
    """The partition and the coordinator, which is on the leader. All offsets are exclusive ends."""

    replicas = Array(Replica, REPLICA)
    leader = REPLICA
    elections = Int(0, ELECTIONS)
    coordinator = Int(LOADING, ACTIVE, names=("LOADING", "LOADED", "ACTIVE"))
    loaded = Int(0, COMMITS)
    """The end of the log when the coordinator read it."""
    committed = Int(0, COMMITS)
    """The high watermark that the coordinator knows. It responds from its state at this offset."""
    acknowledged = Int(0, COMMITS)
    """The end of the commits that the group was told of."""


@action(leader=REPLICA)
def initial(s: State, leader: int) -> None:
    """The log is empty, and the leader's coordinator is active."""
    s.leader = leader
    s.coordinator = ACTIVE


def learn_high_watermark(s: State) -> None:
    """The coordinator learns where the high watermark of its broker is, and acknowledges what is committed."""
    s.committed = s.replicas[s.leader].high_watermark
    s.acknowledged = max(s.acknowledged, s.committed)


@action()
def commit(s: State) -> bool:
    """The group commits an offset, and the coordinator appends it to the log."""
    leader = s.leader
    if s.coordinator != ACTIVE or s.replicas[leader].end >= COMMITS:
        return False
    s.replicas[leader].end = s.replicas[leader].end + 1
    return True


@action(follower=REPLICA)
def fetch(s: State, follower: int) -> bool:
    """A follower tells the leader the end of its log, which may move the high watermark, and copies what is new.

    The response was read before, so it has the high watermark from before.
    """
    leader = s.leader
    if follower == leader:
        return False
    end = s.replicas[leader].end
    high_watermark = s.replicas[leader].high_watermark
    s.replicas[follower].told = min(s.replicas[follower].end, end)
    everywhere = min(end if r == leader else s.replicas[r].told for r in range(REPLICAS))
    if everywhere > high_watermark:
        s.replicas[leader].high_watermark = everywhere
        if s.coordinator == ACTIVE:
            learn_high_watermark(s)
    s.replicas[follower].end = end
    s.replicas[follower].high_watermark = high_watermark
    return True


@action(replica=REPLICA)
def elect(s: State, replica: int) -> bool:
    """Another replica is elected. Its broker makes a new coordinator, which has to read the log."""
    if replica == s.leader or s.elections >= ELECTIONS:
        return False
    s.elections = s.elections + 1
    s.leader = replica
    for r in range(REPLICAS):
        s.replicas[r].told = 0
    s.coordinator = LOADING
    s.loaded = 0
    s.committed = 0
    return True


@action()
def read_log(s: State) -> bool:
    """The coordinator has read the log to its end, and sees where the high watermark is."""
    if s.coordinator != LOADING:
        return False
    s.coordinator = LOADED
    s.loaded = s.replicas[s.leader].end
    s.committed = s.replicas[s.leader].high_watermark
    return True


@action()
def activate(s: State) -> bool:
    """The coordinator becomes active: from now on, it is told when the high watermark moves."""
    if s.coordinator != LOADED:
        return False
    s.coordinator = ACTIVE
    if not HIGH_WATERMARK_MISSED:
        learn_high_watermark(s)
    return True


def may_answer(s: State) -> bool:
    """Whether the coordinator responds to a request for committed offsets now."""
    return s.coordinator == ACTIVE and (ANSWERS_AT_ONCE or s.committed >= s.loaded)


def answers_have_acknowledged_commits(s: State) -> bool:
    """OFF-1.last: the coordinator's response has every commit that was acknowledged.

    Harm: A commit was acknowledged, but the coordinator returns an older offset.
    """
    return not may_answer(s) or s.committed >= s.acknowledged


def active_coordinator_knows_high_watermark(s: State) -> bool:
    """GRP-5: an active coordinator knows the high watermark. So nobody waits for what is committed already.

    Harm: A coordinator does not notice what is committed, so its responses wait.
    """
    return s.coordinator != ACTIVE or s.committed == s.replicas[s.leader].high_watermark


def high_watermark_is_behind(s: State) -> bool:
    """A new coordinator is active, while the high watermark of its broker is behind an acknowledged commit."""
    return s.coordinator == ACTIVE and s.replicas[s.leader].high_watermark < s.acknowledged


def new_coordinator_answers(s: State) -> bool:
    """A coordinator that has loaded an acknowledged commit responds with it."""
    return may_answer(s) and s.loaded > 0 and s.committed == s.loaded and s.acknowledged > 0


SPEC = Spec(
    name="coordinator_high_watermark",
    doc="A new group coordinator responds only when all that it has loaded is committed.",
    state=State,
    initial=initial,
    actions=(commit, fetch, elect, read_log, activate),
    invariants=(answers_have_acknowledged_commits, active_coordinator_knows_high_watermark),
    reachable=(high_watermark_is_behind, new_coordinator_answers),
    columns="replicas",
)
LISTING = Listing()
