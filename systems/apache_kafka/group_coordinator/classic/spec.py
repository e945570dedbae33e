"""Lets the main spec of classic groups judge what Kafka's coordinator has done with one request, or with a timer.

One request may be several steps of the spec: a member joins or is replaced, others are expelled, and the next
generation begins. A rebalance that the spec would not begin is a difference, unless a static member has restarted.

Source: `classic_group`.
"""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Hashable, Mapping
from typing import Final

from logproof.checkers.oracle.single_step import NO_LIMIT, Refused, SmallSpec
from logproof.checkers.reference.rebalancing.mapping import classic_step
from logproof.checkers.reference.rebalancing.mapping.classic_step import ClassicStep, Snapshot, Translation
from logproof.checkers.results.excuses import excuses
from logproof.specs.rebalancing.classic_group_offsets import coordinator, joining, protocol, state
from logproof.systems.apache_kafka.classes.assumptions import STATIC_MEMBERS_SYNC_FIRST
from logproof.systems.apache_kafka.classes.reference_differences import note_difference
from logproof.systems.apache_kafka.group_coordinator.classic.group import (
    COMPLETING,
    EMPTY,
    PREPARING,
    STABLE,
    Change,
    Group,
    Terms,
)

COMPARED: Final = "state", "awaiting_", "group.generation", "group.members", "group.assignment", "group.instance_ids"
SPEC: Final = SmallSpec(protocol.SPEC, {"max_generation": NO_LIMIT}, COMPARED)
STATES: Final = {
    EMPTY: state.EMPTY,
    PREPARING: state.PREPARING_REBALANCE,
    COMPLETING: state.COMPLETING_REBALANCE,
    STABLE: state.STABLE,
}
EXTRA_REBALANCE: Final = "a JoinGroup that changes nothing begins a rebalance"
REBALANCE_FOR_NOBODY: Final = "a LeaveGroup begins a rebalance, though its member id has never joined"


class Numbers:
    """Numbers for the member ids, instance ids, protocols and assignments of one run. Nothing has the number 0."""

    def __init__(self) -> None:
        self.numbers: dict[Hashable, int] = {"": 0}

    def __getitem__(self, value: Hashable) -> int:
        return self.numbers.setdefault(value, len(self.numbers))

    def maybe(self, value: str | None) -> int | None:
        return None if value is None else self[value]

    def snapshot_of(self, group: Group, terms: Mapping[str, Terms]) -> Snapshot:
        """Kafka keeps the assignments of the last generation during a rebalance, and tells them to nobody."""
        members = tuple(
            classic_step.Member(
                number=self[name],
                instance=self.maybe(member.instance),
                claims=(self[terms[name].protocols] if name in terms else 0, 0),
                assignment=self[member.assignment] if group.state == STABLE else 0,
                awaits_join=member.awaits_join,
                awaits_sync=member.awaits_sync,
            )
            for name, member in group.members.items()
        )
        return Snapshot(STATES[group.state], group.generation, group.generation, self.maybe(group.leader), members)


class Explanation:
    """The steps of the spec for one change. `explain` raises Refused."""

    def __init__(self, change: Change, numbers: Numbers) -> None:
        self.change = change
        self.numbers = numbers
        request = change.request
        self.step = ClassicStep("coordinator_handle_join", (numbers.maybe(change.member),))
        if change.member is not None and change.api == "JoinGroup":
            claims = numbers[Terms.of(request).protocols], 0
            self.step = self.step._replace(instance=numbers.maybe(request.get("groupInstanceId")), claims=claims)
        elif change.member is not None:
            given = {one["memberId"]: b64decode(one["assignment"]).hex() for one in request["assignments"]}
            assignments = tuple((numbers[name], numbers[assignment]) for name, assignment in given.items())
            self.step = self.step._replace(
                action="coordinator_handle_sync", generation=request["generationId"], assignments=assignments
            )
        before = numbers.snapshot_of(change.before, change.old_terms)
        after = numbers.snapshot_of(change.after, change.terms)
        self.states = Translation(before, self.step, after)
        self.expected = self.states.state_of(before)
        self.reached = self.states.state_of(after)

    def index_of(self, member: str | None) -> int:
        return self.states.ids[self.numbers.maybe(member)]

    def take(self, action: str, *members: str | None) -> None:
        SPEC.take(self.states.instance, self.expected, action, *map(self.index_of, members))

    def explain(self, *, is_replaced_sync_due: bool) -> None:
        change = self.change
        if change.member is not None:
            self.handle_request(change.member)
        for name in change.before.members:
            if name not in change.after.members and name != change.replaced:
                self.expel(name)
        is_undisturbed = self.expected.state in {state.STABLE, state.COMPLETING_REBALANCE}
        if change.api == "LeaveGroup" and change.has_rebalanced and is_undisturbed:
            note_difference(REBALANCE_FOR_NOBODY)
            self.states.instance.rebind(coordinator.prepare_rebalance)(self.expected)
        is_excused = is_replaced_sync_due and not change.api and change.has_rebalanced and is_undisturbed
        excuses(STATIC_MEMBERS_SYNC_FIRST, is_broken=is_excused)
        if is_excused:
            self.states.instance.rebind(coordinator.prepare_rebalance)(self.expected)
        if change.after.generation != change.before.generation:
            self.expected.last_generation = max(self.expected.last_generation, change.after.generation - 1)
            self.take("coordinator_complete_join", change.after.leader if change.after.members else None)
        SPEC.compare(self.states.instance, self.reached, self.expected)

    def handle_request(self, member: str) -> None:
        s = self.expected
        bit = 1 << self.index_of(member)
        self.states.send(s, self.step)
        if self.change.api == "SyncGroup":
            s.awaiting_sync &= ~bit  # a second request takes the place of the first
            self.take("coordinator_handle_sync", member)
            return
        s.awaiting_join &= ~bit
        if (old := self.change.replaced) is not None:
            self.replace(member, old)
        elif self.change.has_rebalanced and self.is_answered_at_once(member):
            note_difference(EXTRA_REBALANCE)
            self.states.instance.rebind(coordinator.prepare_rebalance)(s)
        if old is None or s.state == state.PREPARING_REBALANCE:
            self.take("coordinator_handle_join", member)

    def is_answered_at_once(self, member: str) -> bool:
        is_answered_at_once = self.states.instance.rebind(joining.is_answered_at_once)
        return bool(is_answered_at_once(self.expected, self.index_of(member)))

    def replace(self, member: str, old: str) -> None:
        """The spec has one protocol. Where members have several, the new process may change the result of the vote."""
        change = self.change
        self.take("coordinator_replace_member", member, old)
        names = [[name for name, _ in terms.protocols] for terms in change.terms.values()]
        may_vote_again = any(own != [change.before.protocol] for own in names)
        must_vote_again = change.before.protocol not in dict(change.terms[member].protocols)
        if change.before.state == STABLE and (must_vote_again or (may_vote_again and change.has_rebalanced)):
            self.states.instance.rebind(coordinator.prepare_rebalance)(self.expected)

    def expel(self, name: str) -> None:
        """A request removes only the members that it names. `deadlines` checks those that a timer removes."""
        change = self.change
        instance = change.before.members[name].instance
        leaving = change.request["members"] if change.api == "LeaveGroup" else ()
        is_named = any(
            (one["memberId"] == name and one["groupInstanceId"] in {None, instance})
            or (not one["memberId"] and instance is not None and one["groupInstanceId"] == instance)
            for one in leaving
        )
        if change.api and not is_named:
            raise Refused(f"{change.api} removes {name}, which has not left")
        self.expected.consumers[self.index_of(name)].state = state.ABSENT
        self.take("coordinator_expel", name)
