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
    return all((log.entries[offset].epoch != 0) == (offset < log.end_offset) for offset in range(LOG_SIZE)) and all(
        log.entries[early].epoch <= log.entries[late].epoch
        for early in range(LOG_SIZE)
        for late in range(LOG_SIZE)
        if early <= late < log.end_offset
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


def holds_commits(s: State, voter: int) -> bool:
    """Whether a voter has all committed records. While the voters are fixed, a record consists of its epoch."""
    log = s.logs[voter]
    return s.committed.end_offset <= log.end_offset and all(
        log.entries[offset].epoch == s.committed.entries[offset].epoch
        for offset in range(LOG_SIZE)
        if offset < s.committed.end_offset
    )


def majority_holds_commits(s: State) -> bool:
    """A majority has all committed records, and is in the epoch of the last one or in a later one."""
    holders = 0
    for v in range(VOTERS):
        if s.epochs[v] >= last_epoch(s.committed) and holds_commits(s, v):
            holders = insert(holders, v)
    return 2 * count(holders) > VOTERS


def later_logs_hold_commits(s: State) -> bool:
    """QUO-2: every log with a record of a later epoch than the last committed one has all committed records."""
    return all(last_epoch(s.logs[v]) <= last_epoch(s.committed) or holds_commits(s, v) for v in range(VOTERS))


def is_elected(before: State, after: State, voter: int) -> bool:
    """Whether a step makes a voter the leader of an epoch that it was not in."""
    return leads(after, voter) and after.epochs[voter] != before.epochs[voter]


def elections_are_for_new_epochs(before: State, after: State) -> bool:
    """The majority that elects a leader shares a voter with any that has entered the epoch, so there is no such one."""
    return all(before.elections[after.epochs[v]].leader == NONE for v in range(VOTERS) if is_elected(before, after, v))


def new_leaders_hold_commits(before: State, after: State) -> bool:
    """The majority that elects a leader shares a voter with the one that has the committed records."""
    return all(
        holds_commits(before, v) and after.epochs[v] > last_epoch(before.committed)
        for v in range(VOTERS)
        if is_elected(before, after, v)
    )


def only_the_newest_leader_commits(before: State, after: State) -> bool:
    """The majority that has a new commit is in its epoch, and shares a voter with any that has entered a later one."""
    return after.committed.end_offset == before.committed.end_offset or all(
        before.elections[epoch].leader == NONE for epoch in range(MAX_EPOCH + 1) if epoch > last_epoch(after.committed)
    )


STEP_LEMMAS = (elections_are_for_new_epochs, new_leaders_hold_commits, only_the_newest_leader_commits)
"""The places where two majorities share a voter. With these lemmas, most other obligations need no counting."""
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
    vacuous_if_zero=(),  # not those of the actions that are left out
    defaults={"voters": 3, "log_size": 3},
)
