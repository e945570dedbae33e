"""The properties of `whole_replication`, the states that must be reachable, and the mapping to `log.log_order`.

An invariant takes one state, and a step property takes the states before and after any action. A function whose
docstring begins with the id of a guarantee is a property; docs/reference/guarantees.md lists the ids.

An unclean election loses records by design. After one, the main spec no longer demands some of these properties;
`conditional_properties` says which. A *lossy restart* is one after a crash that may have lost records.

Source: KIP-966; Vanlightly's prose on the correctness of Kafka replication (leader candidate completeness, replication
quorum superset, unclean exclusion); Gustafson's published specs for the log properties.
Left out: liveness, such as an ISR that grows again, or a record that is acknowledged in the end.
"""

from __future__ import annotations

from logproof.specs.catalogue import assumptions
from logproof.specs.catalogue.hypotheses import assumed
from logproof.specs.language import NONE, contains, count, is_subset, needs
from logproof.specs.replication.replica_log import same_entry
from logproof.specs.replication.whole_replication import state
from logproof.specs.replication.whole_replication.state import LOG_SIZE, MIN_INSYNC_REPLICAS, REPLICAS, State
lazy from logproof.specs.log import log_order


def is_electable(s: State, replica: int) -> bool:
    """Whether a replica is in the controller's ISR or ELR, and may become leader, now or when its broker is back."""
    return contains(state.current(s).isr | s.controller.elr, replica)


def leader_completeness(s: State) -> bool:
    """REP-1: every replica that can be elected cleanly has every acknowledged record.

    Harm: A record was committed, but a replica that leads or can be elected does not have it.
    """
    return all(
        state.holds(s.replicas[r], offset, s.acknowledged[offset])
        for offset in range(LOG_SIZE)
        if s.acknowledged[offset] != NONE
        for r in range(REPLICAS)
        if is_electable(s, r)
    )


@assumed(assumptions.REPLICAS_SURVIVE)
def has_kept_enough_replicas(s: State) -> bool:
    """Whether fewer than min.insync.replicas eligible replicas have crashed since the ISR last had that many members.

    It is also false if a reassignment has left fewer eligible replicas than that minimum. If only one is left, a
    single crash can lose a record.
    """
    return s.recent_lossy_restarts < MIN_INSYNC_REPLICAS and not s.has_had_too_few_replicas


def no_acknowledged_record_lost(s: State) -> bool:
    """REP-6.loss: some replica has each acknowledged record, unless min.insync.replicas eligible replicas have crashed.

    Only the lossy restarts since the ISR last had that many members count. With a minimum of 2, this run is excused:
      1. The ISR is {0, 1}, and a record is acknowledged.
      2. Broker 0 loses its disk. Broker 1 loses its disk too, before any replica has caught up.

    Harm: A record was acknowledged, and now no replica has it any more.
    """
    return not has_kept_enough_replicas(s) or all(
        s.acknowledged[offset] == NONE
        or any(state.holds(s.replicas[r], offset, s.acknowledged[offset]) for r in range(REPLICAS))
        for offset in range(LOG_SIZE)
    )


def exposed_records_are_acknowledged(s: State) -> bool:
    """REP-2.safe: every record below a leader's high watermark is acknowledged, so all leaders show the same.

    That includes zombie leaders. Otherwise a consumer of a zombie could read a record that the true leader lacks.
    """
    return all(
        state.holds(s.replicas[leader], offset, s.acknowledged[offset])
        for leader in range(REPLICAS)
        if state.leads(s, leader)
        for offset in range(s.replicas[leader].high_watermark)
    )


def isr_has_what_leaders_expose(s: State) -> bool:
    """REP-3: if a broker believes that it leads, the controller's ISR has every record below its high watermark.

    Harm: A replica that can be elected lacks a record that consumers may have read.
    """
    return all(
        state.holds(s.replicas[r], offset, s.replicas[leader].entries[offset].id)
        for leader in range(REPLICAS)
        if state.leads(s, leader)
        for r in range(REPLICAS)
        if contains(state.current(s).isr, r)
        for offset in range(s.replicas[leader].high_watermark)
    )


def logs_agree_below_high_watermark(s: State) -> bool:
    """LOG-3.agree: two replicas agree on every record that is below both of their high watermarks.

    Otherwise a consumer would get another record at the same offset when it reads from another replica.
    """
    return all(
        same_entry(s.replicas[a], s.replicas[b], offset)
        for a in range(REPLICAS)
        for b in range(REPLICAS)
        if a != b
        for offset in range(min(s.replicas[a].high_watermark, s.replicas[b].high_watermark))
    )


def logs_start_below_high_watermark(s: State) -> bool:
    """LOG-7.bound: the log start offset of a replica is at most its high watermark.

    Harm: A replica removes records that it does not know to be committed.
    """
    return all(log.log_start_offset <= log.high_watermark for log in s.replicas)


def log_matching(s: State) -> bool:
    """LOG-3.epoch: if two replicas have records of the same epoch at an offset, their logs are equal up to there.

    The code compares only that offset and the one before. The records there are equal, so they have the same epoch too,
    and the property applies again one offset lower, down to offset 0.

    Harm: Two replicas have different records at the same offset and in the same epoch.
    """
    return all(
        same_entry(s.replicas[a], s.replicas[b], offset)
        and same_entry(s.replicas[a], s.replicas[b], max(offset - 1, 0))
        for a in range(REPLICAS)
        for b in range(REPLICAS)
        if a != b
        for offset in range(min(s.replicas[a].log_end_offset, s.replicas[b].log_end_offset))
        if s.replicas[a].entries[offset].epoch == s.replicas[b].entries[offset].epoch
    )


def epochs_never_decrease(s: State) -> bool:
    """LOG-3: leader epochs never decrease along a log. Every lookup of where two logs part relies on this.

    Harm: A follower has appended a record of an old leader after one of a newer leader.
    """
    return all(
        s.replicas[r].entries[offset - 1].epoch <= s.replicas[r].entries[offset].epoch
        for r in range(REPLICAS)
        for offset in range(1, s.replicas[r].log_end_offset)
    )


def follower_prefix(s: State) -> bool:
    """REP-4: a follower's log equals the leader's up to the offset that the leader has recorded for it.

    Harm: A follower does not have the records that its leader takes it to have, so their logs diverge.
    """
    return all(
        same_entry(s.replicas[leader], s.replicas[follower], offset)
        for leader in range(REPLICAS)
        if state.leads(s, leader)
        for follower in range(REPLICAS)
        if state.view(s, follower).leader_epoch == state.view(s, leader).leader_epoch
        and s.replicas[leader].followers[follower].broker_epoch == s.replicas[follower].broker_epoch
        for offset in range(s.replicas[leader].followers[follower].log_end_offset)
    )


def replication_quorum_covers_election_quorum(s: State) -> bool:
    """REP-6.commit: a leader that is up to date, and may commit, waits for every replica that can be elected.

    It may commit while the ISR that it knows has at least min.insync.replicas members. With a smaller ISR, the ELR may
    hold a replica that is not in the maximal ISR, and leaders don't know the ELR.

    Harm: A leader may commit records without a replica that can be elected.
    """
    return all(
        is_subset(state.current(s).isr | s.controller.elr, state.maximal_isr(s, leader))
        for leader in range(REPLICAS)
        if state.leads(s, leader)
        and state.view(s, leader).leader_epoch == state.current(s).leader_epoch
        and count(state.view(s, leader).isr) >= MIN_INSYNC_REPLICAS
    )


def isr_and_elr_are_valid(s: State) -> bool:
    """REP-6: ISR and ELR have no common member, and the ELR is empty while the ISR has min.insync.replicas members.

    With a large enough ISR, the leader commits records that members of the ELR lack. Electing one would lose them.
    """
    return state.current(s).isr & s.controller.elr == 0 and (
        s.controller.elr == 0 or count(state.current(s).isr) < MIN_INSYNC_REPLICAS
    )


def isr_is_unfenced(s: State) -> bool:
    """REP-5.fenced: no fenced replica is in the ISR, so any member that is elected is available.

    Harm: A fenced broker is in the ISR, so the controller may elect a broker that is down.
    """
    return state.current(s).isr & s.controller.fenced == 0


def leader_is_in_isr(s: State) -> bool:
    """REP-1: the controller's leader, if there is one, is in its ISR.

    `leader_completeness` speaks of the ISR. So without this property, the leader itself could lack a record.
    """
    return state.current(s).leader == NONE or contains(state.current(s).isr, state.current(s).leader)


def one_leader_per_epoch(s: State) -> bool:
    """REP-7: no two brokers believe that they lead in the same epoch.

    Harm: Two leaders have been elected in the same epoch.
    """
    return all(
        state.view(s, a).leader_epoch != state.view(s, b).leader_epoch
        for a in range(REPLICAS)
        if state.leads(s, a)
        for b in range(REPLICAS)
        if b != a and state.leads(s, b)
    )


def high_watermark_never_regresses(before: State, after: State) -> bool:
    """REP-2.forward: the high watermark of a leader does not go back within an epoch.

    Harm: A record that consumers could read is hidden again.
    """
    return all(
        after.replicas[r].high_watermark >= before.replicas[r].high_watermark
        for r in range(REPLICAS)
        if state.leads(before, r)
        and state.leads(after, r)
        and state.view(before, r).leader_epoch == state.view(after, r).leader_epoch
    )


def small_isrs_commit_nothing(before: State, after: State) -> bool:
    """REP-6.commit: a leader whose ISR is too small commits nothing, and appends only records with acks=1.

    Otherwise a record would be committed with fewer than min.insync.replicas copies. A record of the spec does not say
    which acks it has, so appends are checked only if all producers use acks=all (the bound `acks_1` is 0).
    """
    return all(
        after.replicas[r].high_watermark <= log.high_watermark
        and (state.ACKS_1 == 1 or after.replicas[r].log_end_offset <= log.log_end_offset)
        for r, log in enumerate(before.replicas)
        if state.leads(before, r) and count(state.view(before, r).isr) < MIN_INSYNC_REPLICAS
    )


def outdated_fetches_are_refused(before: State, after: State) -> bool:
    """REP-5.leader: a fetch is served only if a broker leads in the leader epoch of the fetch.

    Harm: A follower copies records from a leader whose epoch it does not know.
    """
    return all(
        any(
            state.leads(before, r) and state.view(before, r).leader_epoch == fetch.leader_epoch for r in range(REPLICAS)
        )
        for follower, fetch in enumerate(before.fetches)
        if fetch.stage in (state.REQUEST, state.PARKED)
        if after.fetches[follower].stage not in (fetch.stage, state.NOTHING)
    )


def outdated_isr_changes_are_refused(before: State, after: State) -> bool:
    """REP-5.isr: an accepted ISR change names the current partition epoch, and a new member's current broker epoch.

    Harm: A replica joins the ISR because of what it had before a restart.
    """
    return all(
        request.partition_epoch == before.controller.partition_epoch
        and all(
            before.replicas[r].broker_epoch == request.broker_epoch
            for r in range(REPLICAS)
            if contains(request.isr & ~state.current(before).isr, r)
        )
        for leader, request in enumerate(before.requests)
        if request.stage == state.REQUEST and after.requests[leader].stage == state.ACCEPTED
    )


def acknowledged_records_are_final(before: State, after: State) -> bool:
    """LOG-1.final: the acknowledged record at an offset never changes.

    Otherwise two producers could be told the same offset, and one of their records would be lost.
    """
    return all(
        before.acknowledged[offset] == NONE or after.acknowledged[offset] == before.acknowledged[offset]
        for offset in range(LOG_SIZE)
    )


# ------------------------------------------------------------------------------------------------- what must be met


def record_is_acknowledged(s: State) -> bool:
    """The high watermark of a leader has advanced."""
    return s.acknowledged[0] != NONE


def zombie_leader(s: State) -> bool:
    """Two brokers believe at the same time that they are the leader."""
    return any(state.leads(s, a) and state.leads(s, b) for a in range(REPLICAS) for b in range(REPLICAS) if a != b)


def log_diverges(s: State) -> bool:
    """A leader has told a follower that their logs diverge."""
    return any(s.fetches[r].stage == state.DIVERGING for r in range(REPLICAS))


@needs(state.MAX_FENCES)
def isr_is_empty(s: State) -> bool:
    """The controller has fenced the last member of the ISR."""
    return state.current(s).isr == 0


@needs(state.MAX_FENCES)
def replica_is_in_elr(s: State) -> bool:
    """A replica has left the ISR, but is known to have all acknowledged records."""
    return s.controller.elr != 0


@needs(state.MAX_FENCES)
def isr_change_is_refused(s: State) -> bool:
    """The controller has refused a leader's request to add a member to the ISR."""
    return any(s.requests[r].stage == state.REFUSED for r in range(REPLICAS))


# ----------------------------------------------------------------------------------------------- the refinement mapping


def committed_log(s: State, log: log_order.State) -> None:
    """LOG-1.final, LOG-2.total: at each offset, users see the record that was acknowledged there.

    This is a refinement mapping: it fills in `log` from the replicated state. The checker then demands that each step
    here is a step of the simple spec `log_order`, or changes nothing there.

    Harm: Consumers could read a record, and then that record disappears from the log.
    """
    log.produced = s.next_record_id
    for offset in range(LOG_SIZE):
        log.committed[offset] = s.acknowledged[offset]
        if s.acknowledged[offset] != NONE:
            log.high_watermark = offset + 1
