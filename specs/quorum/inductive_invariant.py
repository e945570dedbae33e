"""Why the KRaft quorum loses no committed record: the conjuncts of its inductive invariant, each with its reason.

The spec is `specs.quorum.atomic_steps` with a fixed set of voters. The argument is that of section 5.4.3 of the Raft
paper: a majority has the committed records, and a majority votes for each leader, so one voter did both. Its vote shows
that the leader's log was at least as complete as its own. Every action preserves the conjuncts together, so they hold
after any number of steps and epochs. They are also invariants of the spec below, so a search checks them in all
reachable states.

Source: Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (2014), 5.4.3.
Left out: changes of the voters. That majorities before and after a change share a voter is proved for any number of
them.
"""

from __future__ import annotations

from dataclasses import replace
from typing import cast

from logproof.specs.language import NONE, Variant, count, insert
from logproof.specs.quorum import atomic_steps
from logproof.specs.quorum.atomic_steps import (
    LOG_SIZE,
    MAX_EPOCH,
    VOTERS,
    Log,
    State,
    has_prefix,
    last_epoch,
    leads,
)


def voters_are_fixed(s: State) -> bool:
    """No record changes the voters."""
    return all(
        s.committed.entries[offset].voter_set == 0
        and all(s.logs[v].entries[offset].voter_set == 0 for v in range(VOTERS))
        for offset in range(LOG_SIZE)
    )


def is_filled(log: Log) -> bool:
    """Whether a log has records up to its end and none after it, and their epochs never decrease."""
    return all(
        (log.entries[offset].epoch != 0) == (offset < log.end_offset)
        and (offset == 0 or offset >= log.end_offset or log.entries[offset - 1].epoch <= log.entries[offset].epoch)
        for offset in range(LOG_SIZE)
    )


def logs_are_filled(s: State) -> bool:
    """Every log has records up to its end, and so have the committed ones. Later records have no earlier epochs."""
    return is_filled(s.committed) and all(is_filled(s.logs[v]) for v in range(VOTERS))


def nobody_leads_at_first(s: State) -> bool:
    """Epoch 0 has no leader."""
    return s.elections[0].leader == NONE


def majority_entered_epochs(s: State) -> bool:
    """QUO-1: a majority has entered each epoch that has a leader, so it votes for no other leader of this epoch."""
    return all(s.elections[epoch].leader == NONE or majority_reached(s, epoch) for epoch in range(MAX_EPOCH + 1))


def majority_reached(s: State, epoch: int) -> bool:
    """Whether a majority is in an epoch or in a later one."""
    members = 0
    for v in range(VOTERS):
        if s.epochs[v] >= epoch:
            members = insert(members, v)
    return 2 * count(members) > VOTERS


def records_have_leaders(s: State) -> bool:
    """The epoch of a record has had a leader, and its holder is in this epoch or in a later one."""
    return all(
        s.elections[s.logs[v].entries[offset].epoch].leader != NONE and s.logs[v].entries[offset].epoch <= s.epochs[v]
        for v in range(VOTERS)
        for offset in range(LOG_SIZE)
        if offset < s.logs[v].end_offset
    )


def epochs_identify_prefixes(s: State) -> bool:
    """QUO-2: if two logs have records of one epoch, they are equal up to the first of the two."""
    return all(
        has_prefix(s.logs[a], s.logs[b], first + 1)
        for a in range(VOTERS)
        for b in range(VOTERS)
        if a != b
        for first in range(LOG_SIZE)
        for last in range(LOG_SIZE)
        if first <= last
        and s.logs[a].entries[first].epoch != 0
        and s.logs[a].entries[first].epoch == s.logs[b].entries[last].epoch
    )


def leaders_hold_their_records(s: State) -> bool:
    """A leader has every record of its epoch that is in any log, and its last record is of its epoch."""
    return all(
        last_epoch(s.logs[leader]) == s.epochs[leader]
        and all(
            has_prefix(s.logs[leader], s.logs[v], offset + 1)
            for v in range(VOTERS)
            for offset in range(LOG_SIZE)
            if s.logs[v].entries[offset].epoch == s.epochs[leader]
        )
        for leader in range(VOTERS)
        if leads(s, leader)
    )


def majority_holds_commits(s: State) -> bool:
    """A majority has all committed records, and is in the epoch of the last one or in a later one."""
    holders = 0
    for v in range(VOTERS):
        if s.epochs[v] >= last_epoch(s.committed) and has_prefix(s.logs[v], s.committed, s.committed.end_offset):
            holders = insert(holders, v)
    return 2 * count(holders) > VOTERS


def later_logs_hold_commits(s: State) -> bool:
    """QUO-2: every log with a record of a later epoch than the last committed one has all committed records."""
    return all(
        last_epoch(s.logs[v]) <= last_epoch(s.committed) or has_prefix(s.logs[v], s.committed, s.committed.end_offset)
        for v in range(VOTERS)
    )


CONJUNCTS = (
    voters_are_fixed,
    logs_are_filled,
    nobody_leads_at_first,
    majority_entered_epochs,
    records_have_leaders,
    epochs_identify_prefixes,
    leaders_hold_their_records,
    majority_holds_commits,
    later_logs_hold_commits,
)
"""The inductive invariant, together with the declared ranges of the fields."""
UNBOUNDED = ("max_epoch",)
"""The bounds for which the proof allows any value."""

SPEC = replace(
    atomic_steps.SPEC,
    name="quorum_induction",
    doc="The KRaft quorum in atomic steps with a fixed set of voters, and its inductive invariant.",
    actions=tuple(a for a in atomic_steps.SPEC.actions if a is not atomic_steps.leader_change_voters),
    invariants=(*CONJUNCTS, *atomic_steps.SPEC.invariants),
    reachable=(),
    variants=tuple(
        Variant(flag.name, flag.doc, (cast("bool", flag),))
        for flag in atomic_steps.SPEC.ablations
        if flag.name not in ("voters_changed_before_commit", "overlapping_voter_changes")
    ),
    vacuous_if_zero=(),
    defaults={"voters": 3, "log_size": 3},
)
