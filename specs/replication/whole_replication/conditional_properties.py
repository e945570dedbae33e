"""The properties of the main spec of replication that differ from those in `properties`.

Most hold only until the first unclean election. Those that `spec` takes from `properties` hold always.
"""

from __future__ import annotations

from logproof.specs.language import NONE, contains
from logproof.specs.replication.whole_replication import properties, state
from logproof.specs.replication.whole_replication.state import LOG_SIZE, State, are_elections_clean


def leader_completeness(s: State) -> bool:
    """REP-1, REP-9.rest: each replica that can be elected cleanly has each acknowledged record that was not lost.

    Harm: A record was committed, but a replica that leads or can be elected does not have it.
    """
    return properties.leader_completeness(s)


def no_acknowledged_record_lost(s: State) -> bool:
    """REP-6.loss: fewer lossy restarts than min.insync.replicas since the ISR had that size lose no record.

    Harm: A record was acknowledged, and now no replica has it any more.
    """
    return not are_elections_clean(s) or properties.no_acknowledged_record_lost(s)


def exposed_records_are_acknowledged(s: State) -> bool:
    """REP-2.safe, LOG-2.total: with clean elections, all leaders show the acknowledged records, and no others."""
    return not are_elections_clean(s) or properties.exposed_records_are_acknowledged(s)


def isr_has_what_leaders_expose(s: State) -> bool:
    """REP-3: with clean elections, the controller's ISR has every record below the high watermark of any leader.

    Harm: A replica that can be elected lacks a record that consumers may have read.
    """
    return not are_elections_clean(s) or properties.isr_has_what_leaders_expose(s)


def logs_agree_below_high_watermark(s: State) -> bool:
    """LOG-3.agree: with clean elections, two replicas have the same records below both of their high watermarks."""
    return not are_elections_clean(s) or properties.logs_agree_below_high_watermark(s)


def only_acknowledged_records_are_removed(s: State) -> bool:
    """LOG-7.bound: with clean elections, a log starts, and has gaps, only where its records are acknowledged.

    Harm: A replica removes a record that may still be replaced by another one.
    """
    return not are_elections_clean(s) or all(
        log.log_start_offset <= log.intact_offset
        and all(state.holds(log, offset, s.acknowledged[offset]) for offset in range(log.intact_offset))
        for log in s.replicas
    )


def is_within_unclean_election(before: State, after: State) -> bool:
    """Whether a step is an unclean election, or the elected broker drops records before it has read of that."""
    return after.unclean_epoch != before.unclean_epoch or any(
        after.replicas[r].log_end_offset < log.log_end_offset and state.has_unread_unclean_election(before, r)
        for r, log in enumerate(before.replicas)
    )


def acknowledged_records_are_final(before: State, after: State) -> bool:
    """LOG-1.final, REP-9.only: only an unclean election removes an acknowledged record, and none is replaced.

    It does so at once, or until the elected broker has read of it.
    """
    return all(
        before.acknowledged[offset] == NONE
        or after.acknowledged[offset] == before.acknowledged[offset]
        or (after.acknowledged[offset] == NONE and is_within_unclean_election(before, after))
        for offset in range(LOG_SIZE)
    )


def log_starts_never_go_back(before: State, after: State) -> bool:
    """LOG-7.forward: with clean elections, the log start offset of a replica never goes back.

    There are two exceptions. A crash may undo a removal, and the broker is then fenced. And a replica that can't be
    elected may delete its whole log.

    Harm: A log claims to have records that it has removed.
    """
    return not are_elections_clean(after) or all(
        log.log_start_offset >= before.replicas[r].log_start_offset
        or contains(after.controller.fenced, r)
        or (log.log_end_offset == 0 and not properties.is_electable(after, r))
        for r, log in enumerate(after.replicas)
    )
