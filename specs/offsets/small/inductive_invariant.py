"""Why committed offsets are safe: the conjuncts of their inductive invariant, each with its reason.

Every action preserves these conjuncts together with the properties of `specs.offsets`. So they hold for any
number of records, generations and coordinator epochs, and for any retention time and clock. They are also invariants of
the spec below, so a search checks them in all reachable states.

Source: as `specs.offsets`; the conjuncts were found from counterexamples to induction.
"""

from __future__ import annotations

from dataclasses import replace

from logproof.specs.language import NONE
from logproof.specs.offsets.small import properties, state
from logproof.specs.offsets.small import protocol as offsets
from logproof.specs.offsets.small.state import BROKERS, MAX_RECORDS, MEMBERS, OUT, OWNER, State

# ------------------------------------------------------------------------------------------- coordinators and their log


def every_epoch_has_a_coordinator(s: State) -> bool:
    """Every epoch up to the current one has a coordinator."""
    return all(
        s.elections[e].coordinator != NONE for e in range(state.MAX_COORDINATOR_EPOCH + 1) if e <= s.coordinator_epoch
    )


def brokers_hear_of_past_epochs(s: State) -> bool:
    """No broker knows an epoch that has not begun."""
    return all(s.brokers[b].epoch <= s.coordinator_epoch for b in range(BROKERS))


def coordinator_knows_the_log(s: State) -> bool:
    """The acting coordinator knows everything in the log, because only the acting coordinator appends to it."""
    coordinator = state.acting_coordinator(s)
    if coordinator == NONE:
        return True
    group = s.brokers[coordinator].group
    return (
        group.generation == s.log.generation
        and group.owner == s.log.owner
        and group.empty_since == s.log.empty_since
        and group.committed == s.log.committed
        and group.commit_time == s.log.commit_time
    )


def group_has_an_owner_or_is_empty(s: State) -> bool:
    """A group without an owner has been empty since some time in the past. A group with an owner is not empty."""
    if s.log.owner != NONE:
        return s.log.empty_since == NONE and s.log.generation > 0
    return 0 <= s.log.empty_since <= s.now


def generations_are_in_the_log(s: State) -> bool:
    """No member and no broker is in a generation that has not begun."""
    return all(s.members[m].generation <= s.log.generation for m in range(MEMBERS)) and all(
        s.brokers[b].group.generation <= s.log.generation for b in range(BROKERS)
    )


def stale_coordinator_knows_the_owner(s: State) -> bool:
    """A stale coordinator that knows the current generation also knows its owner.

    It also knows the committed offset until the owner has fetched it, because only the owner can commit in this
    generation.
    """
    return all(
        s.brokers[b].group.owner == s.log.owner
        and (
            s.brokers[b].group.committed == s.log.committed
            or any(s.log.owner == m and s.members[m].generation == s.log.generation for m in range(MEMBERS))
            or s.log.owner == NONE
        )
        for b in range(BROKERS)
        if state.presumes_to_coordinate(s, b) and s.brokers[b].group.generation == s.log.generation
    )


# ---------------------------------------------------------------------------------------------------------- the members


def only_the_owner_is_in_the_generation(s: State) -> bool:
    """A member in the current generation owns the partition, unless it has never been in a generation."""
    return all(
        s.log.owner == m if s.members[m].generation > 0 else s.members[m].phase == OUT
        for m in range(MEMBERS)
        if s.members[m].generation == s.log.generation or s.members[m].generation == 0
    )


def request_is_of_the_phase(s: State) -> bool:
    """Only an owner has a commit in flight, and a member that is revoking its partition always has one."""
    return all(
        s.members[m].phase == OWNER
        or (
            s.members[m].phase == state.REVOKING
            and s.members[m].request == s.members[m].position
            and not s.at_most_once
        )
        or (s.members[m].phase != state.REVOKING and s.members[m].request == NONE)
        for m in range(MEMBERS)
    )


def at_least_once_commits_what_is_processed(s: State) -> bool:
    """At least once: a commit in flight is not above the member's position.

    The commit or, without one, the position of the owner is not below the committed offset.
    """
    return s.at_most_once or all(
        s.members[m].request <= s.members[m].position
        and (
            s.members[m].generation < s.log.generation
            or s.members[m].generation == 0
            or s.log.committed <= (s.members[m].position if s.members[m].request == NONE else s.members[m].request)
        )
        for m in range(MEMBERS)
    )


def at_most_once_is_one_ahead(s: State) -> bool:
    """At most once: a member may process at most one record more, and commits only when it may process none.

    The committed offset is at most one past the owner's position. If the offset has expired, the owner has no record to
    process.
    """
    return not s.at_most_once or all(
        s.members[m].position <= s.members[m].acknowledged <= s.members[m].position + 1
        and s.members[m].phase != state.REVOKED
        and (
            s.members[m].request == NONE
            or (
                s.members[m].request == s.members[m].position + 1 and s.members[m].acknowledged == s.members[m].position
            )
        )
        and (
            s.members[m].generation < s.log.generation
            or s.members[m].generation == 0
            or s.members[m].acknowledged <= s.log.committed <= s.members[m].position + 1
            or (s.log.committed == NONE and s.members[m].position == MAX_RECORDS)
        )
        for m in range(MEMBERS)
    )


# ---------------------------------------------------------------------------------------------------------- the records


def positions_are_processed(s: State) -> bool:
    """At least once: every record below a member's position or below any broker's committed offset was processed."""
    return all(
        s.consumed[o].times > 0
        for o in range(MAX_RECORDS)
        for m in range(MEMBERS)
        for b in range(BROKERS)
        if not s.at_most_once and (o < s.log.committed or o < s.members[m].position or o < s.brokers[b].group.committed)
    )


def processed_records_are_committed(s: State) -> bool:
    """At most once: every processed record is below the committed offset, unless the offset has expired."""
    return all(
        o < s.log.committed
        for o in range(MAX_RECORDS)
        if s.at_most_once and s.log.committed != NONE and s.consumed[o].times > 0
    )


def permitted_records_are_committed(s: State) -> bool:
    """At most once: a record that a member may process is below the committed offset, and was not processed yet."""
    return all(
        s.consumed[o].times == 0 and (s.log.committed == NONE or o < s.log.committed)
        for o in range(MAX_RECORDS)
        for m in range(MEMBERS)
        if s.at_most_once and o == s.members[m].position and o < s.members[m].acknowledged
    )


def permission_is_exclusive(s: State) -> bool:
    """At most once: no two members may process the same record."""
    return all(
        s.members[a].position != s.members[b].position
        for a in range(MEMBERS)
        for b in range(MEMBERS)
        if s.at_most_once
        and a != b
        and s.members[a].position < s.members[a].acknowledged
        and s.members[b].position < s.members[b].acknowledged
    )


def owner_is_ahead(s: State) -> bool:
    """At most once: no record from the owner's position on has been processed, and no other member may process one."""
    return all(
        s.consumed[o].times == 0
        and all(a == m or o != s.members[a].position or o >= s.members[a].acknowledged for a in range(MEMBERS))
        for o in range(MAX_RECORDS)
        for m in range(MEMBERS)
        if s.at_most_once
        and s.members[m].generation == s.log.generation
        and s.members[m].generation > 0
        and o >= s.members[m].position
    )


CONJUNCTS = (
    every_epoch_has_a_coordinator,
    brokers_hear_of_past_epochs,
    coordinator_knows_the_log,
    group_has_an_owner_or_is_empty,
    generations_are_in_the_log,
    stale_coordinator_knows_the_owner,
    only_the_owner_is_in_the_generation,
    request_is_of_the_phase,
    at_least_once_commits_what_is_processed,
    at_most_once_is_one_ahead,
    positions_are_processed,
    processed_records_are_committed,
    permitted_records_are_committed,
    permission_is_exclusive,
    owner_is_ahead,
    properties.nothing_is_seen_twice,
    properties.handover_is_exact,
)
"""The inductive invariant. The properties in `SAFETY` follow from it."""
SAFETY = (properties.coordinator_serves_the_committed_offset, properties.nothing_is_skipped)

SPEC = replace(offsets.SPEC, invariants=(*SAFETY, *CONJUNCTS))
"""The spec with every conjunct as an invariant."""
