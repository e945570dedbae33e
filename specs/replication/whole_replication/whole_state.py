"""The state of the main spec of replication, which `whole_protocol` lists. It extends that of `state`."""

from __future__ import annotations

from logproof.specs.catalogue import assumptions
from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.catalogue.hypotheses import assumed
from logproof.specs.language import NONE, Array, Bool, Record, SetOf, action, bound, count
from logproof.specs.replication.small import unclean_election
from logproof.specs.replication.whole_replication import properties, state
from logproof.specs.replication.whole_replication.state import LOG_SIZE, MAX_PARTITION_EPOCH, OFFSET, REPLICA, REPLICAS

GAPS = bound("gaps", 0, low=0, high=1, doc="1 if retention and compaction remove records")


class Prefix(Record):
    """The beginning of a leader's log, with the records that the leader has removed."""

    entries = Array(state.Entry, LOG_SIZE)
    log_end_offset = OFFSET
    intact_offset = OFFSET


class State(unclean_election.State):
    """The partition. An implementation has neither of the two further fields."""

    prefixes = Array(Prefix, REPLICA)
    """For each follower with a response of `gaps`, the part of the leader's log that the response stands for."""
    has_had_too_few_replicas = Bool()
    """Whether the creation or a reassignment has left fewer eligible replicas than min.insync.replicas."""


HISTORY = (
    "acknowledged",
    "fences",
    "lossy_restarts",
    "reassignments",
    "unclean_epoch",
    "prefixes",
    "has_had_too_few_replicas",
)
"""The fields of the state, at its end, that an implementation lacks."""


@upholds("REP-1")
@action(unassigned=SetOf(REPLICA))
def initial(s: State, unassigned: int) -> None:
    """A new partition. The brokers in `unassigned` are not in its ISR, since only a reassignment may add them."""
    state.initial(s)
    s.metadata[0].isr = s.metadata[0].isr & ~unassigned
    note_eligible_replicas(s)


def note_eligible_replicas(s: State) -> None:
    """Call this when an operator has changed the replicas."""
    if count(state.current(s).isr | s.controller.elr) < state.MIN_INSYNC_REPLICAS:
        s.has_had_too_few_replicas = True


def leads_or_will_lead(s: State, replica: int) -> bool:
    """Whether a broker is the leader in the record of the metadata log that it has read last, or in a later one."""
    return any(
        s.replicas[replica].partition_epoch <= change and s.metadata[change].leader == replica
        for change in range(MAX_PARTITION_EPOCH + 1)
    )


def may_drop_records(s: State, replica: int, end_offset: int) -> bool:
    """Whether nobody relies on the records that a replica has from an offset on.

    The replica can't be elected and has not been, and the leader of its epoch has counted no fetch beyond the offset.
    A fetch from before the replica's restart does not matter, since it can't bring the replica into the ISR.
    """
    if properties.is_electable(s, replica) or leads_or_will_lead(s, replica):
        return False
    return all(
        s.replicas[leader].followers[replica].log_end_offset <= end_offset
        for leader in range(REPLICAS)
        if state.view(s, leader).leader_epoch == state.view(s, replica).leader_epoch
        and s.replicas[leader].followers[replica].broker_epoch == s.replicas[replica].broker_epoch
    )


@assumed(assumptions.CLEAN_ELECTIONS)
def are_elections_clean(s: State) -> bool:
    """Whether no election has been unclean so far."""
    return s.unclean_epoch == NONE
