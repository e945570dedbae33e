"""Checks that the coordinator removes a member of a classic group when it is dead, and not before.

A timer may take twice its time, and `GRACE_MS` more.

Source: KIP-62 (the rebalance timeout), KIP-134 (the first rebalance), KIP-345 (static members), KIP-394.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from logproof.checkers.results.time_bounds import longest_ms
from logproof.checkers.results.violation import Property
from logproof.systems.apache_kafka.group_coordinator.classic.group import COMPLETING, PREPARING, STABLE, Change, Group
from logproof.systems.apache_kafka.group_coordinator.subject import KEEPS_MEMBERS, SYNC_ENDS

DEAD_MEMBERS_GO = Property("GRP-5", "dead_members_go", "a silent member is removed when its session is over")
JOINS_END = Property("GRP-5", "joins_end", "a group waits for a JoinGroup only for the rebalance timeout")
STATIC_MEMBERS_STAY = Property(
    "GRP-3.back", "static_members_stay", "a static member keeps its place for its session, also in a rebalance"
)
GRACE_MS: Final = 1_000
FIRST_DELAY_MS: Final = 3_000
"""group.initial.rebalance.delay.ms. The last such delay may begin just before the rebalance timeout ends."""
NEW_MEMBER_MS: Final = 300_000
"""How long a new member may wait for its first generation."""


@dataclass(slots=True)
class Session:
    """The times between which the session of a member ends, if the coordinator hears nothing more."""

    earliest_end_ms: int
    latest_end_ms: int
    has_synced: bool = True


class Deadlines:
    """The timers that a coordinator must have, by the requests that it has got."""

    def __init__(self) -> None:
        self.now_ms = 0
        self.sessions: dict[str, Session] = {}
        self.earliest_phase_end_ms = 0
        """From when on the members may be removed that have not joined, or have not asked for their assignment."""
        self.latest_phase_end_ms = 0
        self.generation_without_sync: int | None = None
        """The last generation in which a member was replaced that had not sent its SyncGroup."""

    def is_replaced_sync_due(self, group: Group) -> bool:
        return group.generation == self.generation_without_sync and self.now_ms >= self.earliest_phase_end_ms

    def coming(self) -> list[int]:
        """The times at which a timer may or must end."""
        ends = [end for one in self.sessions.values() for end in (one.earliest_end_ms, one.latest_end_ms + GRACE_MS)]
        ends += self.earliest_phase_end_ms, self.latest_phase_end_ms + GRACE_MS
        return sorted({end for end in ends if end > self.now_ms})

    def renew(self, name: str, session_ms: int) -> None:
        end_ms = self.now_ms + session_ms
        has_synced = name not in self.sessions or self.sessions[name].has_synced
        self.sessions[name] = Session(end_ms, self.now_ms + longest_ms(session_ms), has_synced)

    def may_renew(self, name: str, session_ms: int) -> None:
        session = self.sessions[name]
        session.earliest_end_ms = min(session.earliest_end_ms, self.now_ms + session_ms)
        session.latest_end_ms = max(session.latest_end_ms, self.now_ms + longest_ms(session_ms))

    def follow(self, change: Change, renewed: Iterable[str]) -> None:
        """`renewed` has the members whose heartbeat or SyncGroup has just got a regular response."""
        if not change.api:
            self.check_removals(change)
        after = change.after
        if change.member is not None and change.member not in self.sessions:
            self.admit(change.member, change)
        self.sessions = {name: session for name, session in self.sessions.items() if name in after.members}
        for name, member in change.before.members.items():
            is_addressed = name == change.request.get("memberId") or member.awaits_sync
            if is_addressed and name in self.sessions:
                self.may_renew(name, change.terms[name].session_ms)
        for name in renewed:
            self.renew(name, change.terms[name].session_ms)
        if change.api == "SyncGroup" and change.member is not None:
            self.sessions[change.member].has_synced = True
        self.follow_phase(change)
        self.check_overdue(after)

    def admit(self, name: str, change: Change) -> None:
        """Kafka gives the process that replaces a static member the old timeout for its first session."""
        self.renew(name, change.terms[name].session_ms)
        if change.replaced is None:
            self.sessions[name].earliest_end_ms = self.now_ms + NEW_MEMBER_MS
        else:
            self.may_renew(name, change.old_terms[change.replaced].session_ms)
            if not self.sessions[change.replaced].has_synced:
                self.generation_without_sync = change.before.generation

    def follow_phase(self, change: Change) -> None:
        after = change.after
        timeout_ms = max((change.terms[name].rebalance_ms for name in after.members), default=0)
        end_ms = self.now_ms + longest_ms(timeout_ms)
        if after.generation != change.before.generation:
            for name in after.members:
                is_waiting = name == change.member or change.before.members[name].awaits_join
                (self.renew if is_waiting else self.may_renew)(name, change.terms[name].session_ms)
                self.sessions[name].has_synced = False
        if after.generation != change.before.generation or after.state == PREPARING != change.before.state:
            self.earliest_phase_end_ms = self.now_ms + timeout_ms
            self.latest_phase_end_ms = end_ms if change.before.members else end_ms + 2 * FIRST_DELAY_MS
        elif after.state == PREPARING and not any(member.awaits_join for member in change.before.members.values()):
            old_timeout_ms = max((terms.rebalance_ms for terms in change.old_terms.values()), default=0)
            self.latest_phase_end_ms = max(self.latest_phase_end_ms, end_ms, self.now_ms + longest_ms(old_timeout_ms))

    def check_removals(self, change: Change) -> None:
        is_phase_over = self.now_ms >= self.earliest_phase_end_ms
        for name, member in change.before.members.items():
            session = self.sessions[name]
            has_missed_join = change.before.state == PREPARING and member.instance is None and not member.awaits_join
            has_missed_sync = change.before.state in {COMPLETING, STABLE} and not session.has_synced
            may_go = self.now_ms >= session.earliest_end_ms or (is_phase_over and (has_missed_join or has_missed_sync))
            rule = KEEPS_MEMBERS if member.instance is None else STATIC_MEMBERS_STAY
            early_ms = session.earliest_end_ms - self.now_ms
            rule.require(
                may_go or name in change.after.members, f"{name} is removed {early_ms} ms before its session ends"
            )

    def check_overdue(self, group: Group) -> None:
        for name, member in group.members.items():
            late_ms = self.now_ms - self.sessions[name].latest_end_ms
            is_waiting = member.awaits_join or member.awaits_sync
            DEAD_MEMBERS_GO.require(
                is_waiting or late_ms < GRACE_MS, f"{name} is a member {late_ms} ms after twice its session"
            )
        late_ms = self.now_ms - self.latest_phase_end_ms
        found = f"the group is in {group.state} {late_ms} ms after twice its rebalance timeout"
        if group.state == COMPLETING:
            SYNC_ENDS.require(late_ms < GRACE_MS, found)
        elif any(member.awaits_join for member in group.members.values()):
            JOINS_END.require(late_ms < GRACE_MS, found)
