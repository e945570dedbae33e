"""What the members were told about their commits, as history variables, and OFF-1 in these terms.

The properties of `specs.offsets` compare the coordinator with its log. They would also hold if the coordinator
acknowledged a commit without writing it.

Source: as `specs.offsets`.
"""

from __future__ import annotations

from dataclasses import replace

from logproof.specs.language import NONE, Bool, HistoryVariables, Maybe
from logproof.specs.offsets.small import protocol, state


class State(state.State):
    """The group with its history."""

    last_acknowledged = Maybe(state.OFFSET)
    """The last commit that a member was told is accepted. NONE before the first one, and after the offset expires."""
    is_in_doubt = Bool()
    """Whether the response to a later commit was lost, so that this commit may count instead."""


def note_commit(before: State, s: State, member: int, response_lost: bool) -> None:
    if response_lost:
        s.is_in_doubt = True
    elif s.members[member].phase != state.OUT:
        s.last_acknowledged = before.members[member].request
        s.is_in_doubt = False


def note_expiry(_before: State, s: State) -> None:
    s.last_acknowledged = NONE


def is_last_commit(s: State, offset: int) -> bool:
    """Whether an offset is that of the last acknowledged commit, or may be that of a later commit."""
    if s.last_acknowledged == NONE:
        return True
    return offset >= s.last_acknowledged if s.is_in_doubt else offset == s.last_acknowledged


def log_has_the_acknowledged_commit(s: State) -> bool:
    """The coordinator has written each commit that it has acknowledged."""
    return is_last_commit(s, s.log.committed)


def coordinator_serves_the_acknowledged_commit(s: State) -> bool:
    """OFF-1.last, OFF-1.kept: any coordinator returns the last commit that was acknowledged, or a later one."""
    coordinator = state.acting_coordinator(s)
    return coordinator == NONE or is_last_commit(s, s.brokers[coordinator].group.committed)


def owners_start_at_the_committed_offset(before: State, after: State) -> bool:
    """OFF-2.next: the owner in the current generation begins to read at the committed offset, if there is one."""
    return all(
        after.members[m].position == before.log.committed
        for m in range(state.MEMBERS)
        if before.members[m].generation < after.members[m].generation == before.log.generation
        and before.log.committed != NONE
    )


SPEC = replace(
    protocol.SPEC,
    history_variables=HistoryVariables(State, {protocol.take_commit: note_commit, protocol.expire_offset: note_expiry}),
)
