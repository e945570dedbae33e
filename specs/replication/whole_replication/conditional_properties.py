"""The properties of the main spec of replication that differ from those in `properties`.

Most hold only until the first unclean election. Those that `whole_protocol` takes from `properties` hold always.
"""

from __future__ import annotations

from logproof.specs.catalogue import assumptions
from logproof.specs.catalogue.hypotheses import assumed
from logproof.specs.replication.small import unclean_election
from logproof.specs.replication.whole_replication import properties, state
from logproof.specs.replication.whole_replication.whole_state import State, are_elections_clean


def leader_completeness(s: State) -> bool:
    """REP-1, REP-9.rest: each replica that can be elected cleanly has each acknowledged record that was not lost."""
    return properties.leader_completeness(s)


@assumed(assumptions.REPLICAS_SURVIVE)
def has_kept_enough_replicas(s: State) -> bool:
    """If a reassignment leaves one eligible replica, one crash can lose a record, whatever min.insync.replicas is."""
    return not s.has_had_too_few_replicas


def no_acknowledged_record_lost(s: State) -> bool:
    """REP-6.loss: if fewer than min.insync.replicas restarts lost records, some log has each acknowledged record."""
    return not (are_elections_clean(s) and has_kept_enough_replicas(s)) or properties.no_acknowledged_record_lost(s)


def exposed_records_are_acknowledged(s: State) -> bool:
    """REP-2.safe, LOG-2.total: with clean elections, all leaders show the acknowledged records, and no others."""
    return not are_elections_clean(s) or properties.exposed_records_are_acknowledged(s)


def isr_has_what_leaders_expose(s: State) -> bool:
    """REP-3: with clean elections, the controller's ISR has every record below the high watermark of any leader."""
    return not are_elections_clean(s) or properties.isr_has_what_leaders_expose(s)


def logs_agree_below_high_watermark(s: State) -> bool:
    """LOG-3.agree: with clean elections, two replicas have the same records below both of their high watermarks."""
    return not are_elections_clean(s) or properties.logs_agree_below_high_watermark(s)


def only_acknowledged_records_are_removed(s: State) -> bool:
    """LOG-7.bound: with clean elections, a log starts, and has gaps, only where its records are acknowledged."""
    return not are_elections_clean(s) or all(
        log.log_start_offset <= log.intact_offset
        and all(state.holds(log, offset, s.acknowledged[offset]) for offset in range(log.intact_offset))
        for log in s.replicas
    )


def acknowledged_records_are_final(before: State, after: State) -> bool:
    """LOG-1.final, REP-9.only: only an unclean election removes an acknowledged record, and none is replaced."""
    return unclean_election.acknowledged_records_are_final(before, after)
