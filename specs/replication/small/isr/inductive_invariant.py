"""Why ISR replication is safe: the conjuncts of its inductive invariant, each with its reason.

The properties of `specs.replication.small.isr.properties` are not inductive by themselves: an action may break them in
a state that can't be reached. Together with these conjuncts, every action preserves them. The conjuncts are checked in
all reachable states, as invariants of the spec below, and proved for any number of steps, epochs and records.

The spec is `specs.replication` with one history variable, which no action reads: the epoch in which a leader last
advanced its high watermark. The argument is that of Raft's leader completeness. A leader of epoch e advances its high
watermark only while every member of its ISR is in epoch e. The ISR of every later request is a subset of that ISR, or a
member of that ISR is in a later epoch, which stops the leader from advancing. So every replica that can become leader
after epoch e has the committed records.

Source: the proof idea of leader completeness in Ongaro and Ousterhout (2014), section 5.4.3; history variables after
Abadi and Lamport, The Existence of Refinement Mappings (1991). The conjuncts follow that argument.
Left out: liveness, and whatever `specs.replication` leaves out.
"""

from __future__ import annotations

from dataclasses import replace

from logproof.specs.language import NONE, Maybe, action, contains, is_subset
from logproof.specs.replication.replica_log import same_entry
from logproof.specs.replication.small.isr import properties, state
from logproof.specs.replication.small.isr import protocol as replication
from logproof.specs.replication.small.isr.properties import follower_prefix, leader_completeness, strong_isr
from logproof.specs.replication.small.isr.protocol import leader_advance_high_watermark as advance_high_watermark
from logproof.specs.replication.small.isr.state import EPOCH, LOG_SIZE, REPLICA, REPLICAS, Replica, State


class StateWithHistory(State):
    """The partition, with the epoch in which a leader last advanced its high watermark."""

    commit_epoch = Maybe(EPOCH)


@action(leader=REPLICA)
def leader_advance_high_watermark(s: StateWithHistory, leader: int) -> bool:
    """Advance the high watermark, and store the leader's epoch in `commit_epoch`."""
    if not advance_high_watermark(s, leader):
        return False
    s.commit_epoch = s.replicas[leader].leader_epoch
    return True


# ------------------------------------------------------------------------------------------------- epochs and requests


def epochs_are_numbered(s: StateWithHistory) -> bool:
    """The quorum is in the epoch of the last request and has its leader, and no replica is in a later epoch."""
    epoch = s.quorum.leader_epoch
    if s.next_leader_epoch != epoch + 1:
        return False
    if epoch != NONE and s.quorum.leader != s.requests[epoch].leader:
        return False
    if epoch == NONE and s.quorum.leader != NONE:
        return False
    return all(s.replicas[r].leader_epoch <= epoch for r in range(REPLICAS))


def replicas_obey_requests(s: StateWithHistory) -> bool:
    """A replica follows the leader that the request of its epoch names, and no leader before its first request."""
    return all(obeys_its_request(s, r) for r in range(REPLICAS))


def obeys_its_request(s: StateWithHistory, replica: int) -> bool:
    """Whether one replica follows the leader that its epoch's request names."""
    epoch = s.replicas[replica].leader_epoch
    if epoch == NONE:
        return s.replicas[replica].leader == NONE
    leader = s.replicas[replica].leader
    return epoch < s.next_leader_epoch and leader != NONE and leader == s.requests[epoch].leader


def leaders_come_first(s: StateWithHistory) -> bool:
    """The leader of a replica has applied the request of that epoch too, because nobody can follow it before it has."""
    return all(
        s.replicas[s.replicas[r].leader].leader_epoch >= s.replicas[r].leader_epoch
        for r in range(REPLICAS)
        if s.replicas[r].leader != NONE
    )


# ------------------------------------------------------------------------------------------------------------- the ISR


def requests_name_members(s: StateWithHistory) -> bool:
    """The leader of a request is a member of the ISR of that request."""
    return all(
        s.requests[epoch].leader == NONE or contains(s.requests[epoch].isr, s.requests[epoch].leader)
        for epoch in range(s.next_leader_epoch)
    )


def presumed_leaders_are_members(s: StateWithHistory) -> bool:
    """A replica that believes it is the leader is in its own ISR, and the quorum's leader is in the true ISR."""
    if s.quorum.leader != NONE and not contains(s.quorum.isr, s.quorum.leader):
        return False
    return all(contains(s.replicas[r].isr, r) for r in range(REPLICAS) if state.presumes_leadership(s, r))


def quorum_isr_is_known(s: StateWithHistory) -> bool:
    """The true ISR is the true leader's ISR or, until it has applied the last request, the ISR of that request."""
    leader = s.quorum.leader
    if leader != NONE and s.replicas[leader].leader_epoch == s.quorum.leader_epoch:
        return s.quorum.isr == s.replicas[leader].isr
    return s.quorum.leader_epoch == NONE or s.quorum.isr == s.requests[s.quorum.leader_epoch].isr


def overtaken(s: StateWithHistory, isr: int, epoch: int) -> bool:
    """Whether a member of an ISR is in a later epoch, so that this epoch's leader can't advance any more."""
    return any(contains(isr, r) and s.replicas[r].leader_epoch > epoch for r in range(REPLICAS))


def true_isr_is_within_leaders(s: StateWithHistory) -> bool:
    """The true ISR is a subset of the ISR of any presumed leader, unless a later epoch has overtaken it."""
    return all(
        is_subset(s.quorum.isr, s.replicas[r].isr) or overtaken(s, s.replicas[r].isr, s.replicas[r].leader_epoch)
        for r in range(REPLICAS)
        if state.presumes_leadership(s, r)
    )


def later_isrs_are_within_leaders(s: StateWithHistory) -> bool:
    """The ISR of every later request is a subset of a presumed leader's ISR, unless a later epoch has overtaken it."""
    return all(
        is_subset(s.requests[later].isr, s.replicas[r].isr)
        or overtaken(s, s.replicas[r].isr, s.replicas[r].leader_epoch)
        for later in range(s.next_leader_epoch)
        for r in range(REPLICAS)
        if state.presumes_leadership(s, r) and s.replicas[r].leader_epoch < later
    )


def is_pending(s: StateWithHistory, epoch: int) -> bool:
    """Whether the leader that a request names has not applied the request yet."""
    leader = s.requests[epoch].leader
    return leader != NONE and s.replicas[leader].leader_epoch < epoch


def true_isr_is_within_pending(s: StateWithHistory) -> bool:
    """The true ISR is a subset of the ISR of a pending request, because only the leader it names could add members."""
    return all(
        is_subset(s.quorum.isr, s.requests[epoch].isr) or overtaken(s, s.requests[epoch].isr, epoch)
        for epoch in range(s.next_leader_epoch)
        if is_pending(s, epoch)
    )


def later_isrs_are_within_pending(s: StateWithHistory) -> bool:
    """The ISR of every request after a pending one is a subset of the pending request's ISR."""
    return all(
        is_subset(s.requests[later].isr, s.requests[epoch].isr) or overtaken(s, s.requests[epoch].isr, epoch)
        for epoch in range(s.next_leader_epoch)
        for later in range(s.next_leader_epoch)
        if epoch < later and is_pending(s, epoch)
    )


# ------------------------------------------------------------------------------------------------------------ the logs


def logs_are_filled(s: StateWithHistory) -> bool:
    """Every log has records up to its end and none after it, and its high watermark is not past its end."""
    return all(is_filled(s.replicas[r]) for r in range(REPLICAS))


def is_filled(log: Replica) -> bool:
    """Whether one log has records up to its end and none after it."""
    if log.high_watermark > log.log_end_offset:
        return False
    for offset in range(LOG_SIZE):
        if (offset < log.log_end_offset) != (log.entries[offset].epoch != NONE):
            return False
        if (offset < log.log_end_offset) != (log.entries[offset].id != NONE):
            return False
    return True


def records_have_writers(s: StateWithHistory) -> bool:
    """The epoch of a record is not later than its holder's epoch, and that epoch's leader has applied its request."""
    return all(
        has_writer(s, r, s.replicas[r].entries[offset].epoch)
        for r in range(REPLICAS)
        for offset in range(LOG_SIZE)
        if offset < s.replicas[r].log_end_offset
    )


def has_writer(s: StateWithHistory, holder: int, epoch: int) -> bool:
    """Whether a record of an epoch can be in the log of a replica."""
    if epoch == NONE or epoch > s.replicas[holder].leader_epoch or epoch >= s.next_leader_epoch:
        return False
    writer = s.requests[epoch].leader
    return writer != NONE and s.replicas[writer].leader_epoch >= epoch


def records_identify_prefixes(s: StateWithHistory) -> bool:
    """LOG-3: if two logs have a record of the same epoch at an offset, they are equal up to this offset."""
    return all(
        agree_up_to(s.replicas[a], s.replicas[b], offset)
        for a in range(REPLICAS)
        for b in range(REPLICAS)
        if a < b
        for offset in range(LOG_SIZE)
        if offset < s.replicas[a].log_end_offset
        and offset < s.replicas[b].log_end_offset
        and s.replicas[a].entries[offset].epoch == s.replicas[b].entries[offset].epoch
    )


def agree_up_to(a: Replica, b: Replica, last: int) -> bool:
    """Whether two logs hold the same records up to and including an offset."""
    return all(same_entry(a, b, offset) for offset in range(LOG_SIZE) if offset <= last)


def leaders_hold_their_records(s: StateWithHistory) -> bool:
    """A replica that believes it is the leader has every record of its epoch that is in any log."""
    return all(
        same_entry(s.replicas[leader], s.replicas[r], offset)
        for leader in range(REPLICAS)
        if state.presumes_leadership(s, leader)
        for r in range(REPLICAS)
        for offset in range(LOG_SIZE)
        if offset < s.replicas[r].log_end_offset
        and s.replicas[r].entries[offset].epoch == s.replicas[leader].leader_epoch
    )


def followers_are_behind(s: StateWithHistory) -> bool:
    """A follower in the same epoch as its leader has no more records than the leader."""
    return all(
        s.replicas[follower].log_end_offset <= s.replicas[leader].log_end_offset
        for leader in range(REPLICAS)
        for follower in range(REPLICAS)
        if state.follows(s, follower, leader, unfenced=False)
    )


# --------------------------------------------------------------------------------------------------- what is committed


def commits_have_an_epoch(s: StateWithHistory) -> bool:
    """Nothing is committed before the first advance, and the leader that advanced last has reached that epoch."""
    epoch = s.commit_epoch
    if epoch == NONE:
        return all(s.replicas[r].high_watermark == 0 for r in range(REPLICAS))
    if epoch >= s.next_leader_epoch or s.requests[epoch].leader == NONE:
        return False
    return s.replicas[s.requests[epoch].leader].leader_epoch >= epoch


def members_reached_commits(s: StateWithHistory) -> bool:
    """Every member of the true ISR has reached the epoch of the last advance."""
    return all(s.replicas[r].leader_epoch >= s.commit_epoch for r in range(REPLICAS) if contains(s.quorum.isr, r))


def later_members_reached_commits(s: StateWithHistory) -> bool:
    """Every member of the ISR of a request after the last advance has reached the epoch of the advance."""
    return all(
        s.replicas[r].leader_epoch >= s.commit_epoch
        for epoch in range(s.next_leader_epoch)
        if epoch > s.commit_epoch
        for r in range(REPLICAS)
        if contains(s.requests[epoch].isr, r)
    )


def later_members_hold_commits(s: StateWithHistory) -> bool:
    """Every member of the ISR of such a request has all committed records, so every future leader has them."""
    return all(
        holds_commits(s, r)
        for epoch in range(s.next_leader_epoch)
        if epoch > s.commit_epoch
        for r in range(REPLICAS)
        if contains(s.requests[epoch].isr, r)
    )


def holds_commits(s: StateWithHistory, replica: int) -> bool:
    """Whether a replica has every record that is below the high watermark of any replica."""
    return all(
        same_entry(s.replicas[replica], s.replicas[r], offset)
        for r in range(REPLICAS)
        for offset in range(LOG_SIZE)
        if offset < s.replicas[r].high_watermark
    )


def true_leader_exposes_its_commits(s: StateWithHistory) -> bool:
    """A committed record of the true leader's own epoch is below the true leader's high watermark."""
    return all(
        offset < s.replicas[leader].high_watermark
        for leader in range(REPLICAS)
        if state.is_true_leader(s, leader)
        for r in range(REPLICAS)
        for offset in range(LOG_SIZE)
        if offset < s.replicas[r].high_watermark
        and s.replicas[r].entries[offset].epoch == s.replicas[leader].leader_epoch
    )


CONJUNCTS = (
    epochs_are_numbered,
    replicas_obey_requests,
    leaders_come_first,
    requests_name_members,
    presumed_leaders_are_members,
    quorum_isr_is_known,
    true_isr_is_within_leaders,
    later_isrs_are_within_leaders,
    true_isr_is_within_pending,
    later_isrs_are_within_pending,
    logs_are_filled,
    records_have_writers,
    records_identify_prefixes,
    leaders_hold_their_records,
    follower_prefix,
    followers_are_behind,
    commits_have_an_epoch,
    members_reached_commits,
    later_members_reached_commits,
    later_members_hold_commits,
    true_leader_exposes_its_commits,
    leader_completeness,
)
"""The inductive invariant, together with the declared ranges of the fields."""


SPEC = replace(
    replication.SPEC,
    name="replication_induction",
    doc="ISR replication with the epoch of the last advance of a high watermark, and its inductive invariant.",
    state=StateWithHistory,
    actions=tuple(
        leader_advance_high_watermark if a is advance_high_watermark else a for a in replication.SPEC.actions
    ),
    invariants=(*CONJUNCTS, properties.one_leader_per_epoch, strong_isr),
    variants=(),
)
