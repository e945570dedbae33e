"""What readers of a replicated partition get: the consistency of each way to read, on `whole_replication`.

A read returns the records of a replica below its high watermark. It is linearizable if these are exactly the records
that were acknowledged so far, since then it takes effect at that moment. So it is at the true leader, once its high
watermark has reached the start of its epoch. Any other replica returns a prefix of them. A session that moves between
replicas never goes back, since a replica does not respond for a position that it has not reached.

Each ablation is a weaker way to read. Its counterexample is the history that sets it apart from the stronger one.

Source: Herlihy and Wing, Linearizability; Terry et al., Session Guarantees; KIP-207, KIP-392.
Left out: as in `specs.replication.small.messages`.
"""

from dataclasses import replace

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import NONE, Expect, ablation, action
from logproof.specs.language.redeclare import redeclare
from logproof.specs.replication.small import messages as protocol
from logproof.specs.replication.whole_replication import state
from logproof.specs.replication.whole_replication.state import LOG_SIZE, OFFSET, REPLICA, REPLICAS

FORMER_LEADER_ANSWERS = ablation(
    "former_leader_answers",
    "A leader that has been replaced and does not know it responds. Apache Kafka has no lease that would prevent that.",
    Expect("leader_reads_are_linearizable", 6, {}),
)
NEW_LEADER_ANSWERS_AT_ONCE = ablation(
    "new_leader_answers_at_once",
    "Before KIP-207: a new leader responds while its high watermark is still below that of its predecessor.",
    Expect("leader_reads_are_linearizable", 12, {}),
)
UNCOMMITTED_RECORDS_READ = ablation(
    "uncommitted_records_read",
    "A reader gets all records of a log, also those above the high watermark.",
    Expect("reads_are_a_prefix", 3, {}),
)
POSITION_NOT_CHECKED = ablation(
    "position_not_checked",
    "F01: a follower that lags sets a session back, instead of responding with OFFSET_NOT_AVAILABLE (KIP-392).",
    Expect("session_is_monotonic", 7, {}),
)


class State(state.State):
    """The partition, and how far a session has read."""

    position = OFFSET


def readable_end(s: State, replica: int) -> int:
    """How many records a reader gets from a replica."""
    return s.replicas[replica].log_end_offset if UNCOMMITTED_RECORDS_READ else s.replicas[replica].high_watermark


def answers_as_leader(s: State, replica: int) -> bool:
    """Whether a replica reports where the log ends."""
    is_in_office = state.view(s, replica).leader_epoch == state.current(s).leader_epoch
    has_caught_up = s.replicas[replica].high_watermark >= s.replicas[replica].epoch_start_offset
    return (
        state.leads(s, replica)
        and (is_in_office or FORMER_LEADER_ANSWERS)
        and (has_caught_up or NEW_LEADER_ANSWERS_AT_ONCE)
    )


@action(replica=REPLICA)
def read(s: State, replica: int) -> bool:
    """The session reads from any replica."""
    end = readable_end(s, replica)
    if end == s.position or (end < s.position and not POSITION_NOT_CHECKED):
        return False
    s.position = end
    return True


def leader_reads_are_linearizable(s: State) -> bool:
    """LOG-9.leader: the leader returns every record that was acknowledged so far.

    Harm: A consumer reads from a leader, and does not get a record that was acknowledged before.
    """
    return all(
        s.acknowledged[offset] == NONE or offset < readable_end(s, r)
        for r in range(REPLICAS)
        if answers_as_leader(s, r)
        for offset in range(LOG_SIZE)
    )


def reads_are_a_prefix(s: State) -> bool:
    """LOG-9.prefix: every replica returns a prefix of the acknowledged records.

    Harm: A consumer can read a record that is not committed, and that may still be lost.
    """
    return all(
        state.holds(s.replicas[r], offset, s.acknowledged[offset])
        for r in range(REPLICAS)
        for offset in range(readable_end(s, r))
    )


def session_is_monotonic(before: State, after: State) -> bool:
    """LOG-9.session: a session never reads less than it has read before.

    Harm: A consumer has read a record, and a later read of the same consumer does not have it.
    """
    return after.position >= before.position


def follower_read_is_stale(s: State) -> bool:
    """A follower returns less than the session has read, so its reads are not linearizable."""
    return any(state.follows(s, r) and readable_end(s, r) < s.position for r in range(REPLICAS))


SPEC = replace(
    protocol.SPEC,
    name="replica_reads",
    doc="Reads at leaders and followers: linearizable, a prefix, monotonic in a session, or none of these.",
    state=State,
    actions=(*protocol.SPEC.actions, read),
    invariants=(leader_reads_are_linearizable, reads_are_a_prefix),
    step_properties=(session_is_monotonic,),
    reachable=(follower_read_is_stale,),
    refines=(),
    variants=tuple(redeclare(flag, {}) for flag in protocol.SPEC.ablations),
    defaults={
        "max_lossy_restarts": 0,
        "max_clean_restarts": 0,
        "max_reassignments": 0,
        "max_fences": 1,
        "max_partition_epoch": 3,
    },
)
LISTING = Listing(larger=(Search("deep", {"max_fences": 2, "max_partition_epoch": 4}),))
