"""Sends requests to one classic group, and has the spec, the deadlines and the responses checked after each."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import count
from typing import Final

from logproof.checkers.reference.rebalancing.rules import GROUPS_MATCH_THE_LOG
from logproof.model.protocol import Error
from logproof.systems.apache_kafka.classes.exchanges import Exchange, Received
from logproof.systems.apache_kafka.classes.random_requests import Data, Drawn
from logproof.systems.apache_kafka.group_coordinator.classic.deadlines import Deadlines
from logproof.systems.apache_kafka.group_coordinator.classic.group import STABLE, Change, Group, Terms, read_group
from logproof.systems.apache_kafka.group_coordinator.classic.responses import (
    MEMBERS_ARE_TOLD_THEIR_GENERATION,
    REPLACED,
    check_joined,
    check_request,
    check_synced,
)
from logproof.systems.apache_kafka.group_coordinator.classic.spec import Explanation, Numbers
from logproof.systems.apache_kafka.group_coordinator.consumers import GROUP
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import KafkaCoordinator, Reply
from logproof.systems.apache_kafka.group_coordinator.mirrored_group import refusals_violate
from logproof.systems.apache_kafka.group_coordinator.subject import FOLLOWS_SPEC

WAITING_APIS: Final = "JoinGroup", "SyncGroup"
Receiver = Callable[[str, Data], None]
"""Takes the name of an API, and a response."""


class CheckedGroup:
    """Its methods raise PropertyViolated and CoordinatorCrash."""

    def __init__(self, coordinator: KafkaCoordinator, log_step: Callable[[object], None]) -> None:
        self.coordinator = coordinator
        self.log_step = log_step
        self.group = Group()
        self.terms: dict[str, Terms] = {}
        self.logged: tuple[Group, dict[str, Terms]] = Group(), {}
        """The group and the terms of its members at the last write of the group."""
        self.deadlines = Deadlines()
        self.numbers = Numbers()
        self.handed_out = set[str]()
        self.senders = map(str, count())
        self.open_requests: dict[str, tuple[Drawn, Receiver]] = {}
        self.waiting: dict[tuple[str, str], str] = {}
        """The sender of the last request of each API and member that has no response yet."""
        self.names: dict[str, str] = {}
        """Short names for the member ids."""
        coordinator.begin()

    def send(self, request: Drawn, receive: Receiver) -> None:
        sender = next(self.senders)
        self.open_requests[sender] = request, receive
        data = request.data
        if request.api == "JoinGroup":  # a broker fills this in for version 0
            data = {"rebalanceTimeoutMs": data["sessionTimeoutMs"]} | data
        reply = self.coordinator.request(request.api, request.version, data, "c", sender)
        response = dict(reply.responses).get(sender)
        self.log_step(Exchange(f"{request.api} v{request.version}", request.data, response, self.names))
        after = read_group(self.coordinator.classic_group(GROUP))
        member = self.find_taken(request, response, after)
        terms = {name: terms for name, terms in self.terms.items() if name in after.members}
        if member is not None and request.api == "JoinGroup":
            terms[member] = self.terms_after(request, member, after)
        change = Change(request.api, request.data, self.group, after, member, old_terms=self.terms, terms=terms)
        check_request(change, response, self.handed_out)
        if member is not None and response is None:
            self.waiting[request.api, member] = sender
        self.handed_out.discard(member or "")
        self.follow(change, reply, sender)

    def terms_after(self, join: Drawn, member: str, after: Group) -> Terms:
        """A JoinGroup that changes nothing else leaves the timeouts as they are."""
        is_unchanged = member in self.terms and after == self.group and not after.members[member].awaits_join
        return self.terms[member] if is_unchanged else Terms.of(join.data)

    def find_taken(self, request: Drawn, response: Data | None, after: Group) -> str | None:
        """The member whose JoinGroup or SyncGroup has succeeded, or waits."""
        if request.api not in WAITING_APIS or (response is not None and response["errorCode"]):
            return None
        new_members = [name for name in after.members if name not in self.group.members]
        name = request.data["memberId"] or next(
            iter(new_members), self.group.holder_of(request.data.get("groupInstanceId"))
        )
        MEMBERS_ARE_TOLD_THEIR_GENERATION.require(
            name in after.members, f"the {request.api} is not refused, and its sender is no member"
        )
        return str(name)

    def wait(self, ms: int) -> None:
        end_ms = self.deadlines.now_ms + ms
        has_effect = True
        while has_effect:
            self.deadlines.now_ms, reply = self.coordinator.wait_for_timer(end_ms - self.deadlines.now_ms)
            after = read_group(self.coordinator.classic_group(GROUP))
            has_effect = self.deadlines.now_ms < end_ms or after != self.group
            self.log_step(f"at {self.deadlines.now_ms} ms, the group is {after.state}, with {self.short(after)}")
            terms = {name: terms for name, terms in self.terms.items() if name in after.members}
            self.follow(Change("", {}, self.group, after, None, old_terms=self.terms, terms=terms), reply)

    def short(self, group: Group) -> str:
        return ", ".join(self.names.get(name, name) for name in group.members) or "no members"

    def follow(self, change: Change, reply: Reply, sender: str = "") -> None:
        for name in change.after.members:
            self.names.setdefault(name, f"m{len(self.names)}")
        self.group = change.after
        self.terms = dict(change.terms)
        is_deleted = not change.before.members and change.after == Group()
        if not is_deleted and (change.member is not None or change.before != change.after):
            is_due = self.deadlines.is_replaced_sync_due(change.before)
            with refusals_violate(FOLLOWS_SPEC):
                Explanation(change, self.numbers).explain(is_replaced_sync_due=is_due)
        if reply.written and change.api != "OffsetCommit":
            self.logged = (change.after, self.terms) if change.after.state == STABLE else (Group(), {})
        self.deadlines.follow(change, list(self.deliver(change, reply, sender)))
        for (api, name), waiting_sender in list(self.waiting.items()):
            member = change.after.members.get(name)
            if member is None or not (member.awaits_join if api == "JoinGroup" else member.awaits_sync):
                del self.waiting[api, name]
                is_told = waiting_sender not in self.open_requests or (member is None and name != change.replaced)
                (REPLACED if name == change.replaced else MEMBERS_ARE_TOLD_THEIR_GENERATION).require(
                    is_told, f"the {api} of {name} gets no response"
                )

    def deliver(self, change: Change, reply: Reply, sender: str) -> Iterator[str]:
        """Check and deliver the responses. Yields the members whose sessions they have renewed."""
        for receiver, response in reply.responses:
            request, receive = self.open_requests.pop(receiver)
            error = response.get("errorCode")
            if receiver != sender:
                self.log_step(Received(response, self.names))
            if error == Error.MEMBER_ID_REQUIRED:
                self.handed_out.add(response["memberId"])
                self.names.setdefault(response["memberId"], f"m{len(self.names)}")
            elif error == Error.NONE and request.api == "JoinGroup":
                check_joined(change, request.version, response)
            elif error == Error.NONE and request.api == "SyncGroup":
                check_synced(change.after, request.data, response)
            if request.api == "Heartbeat" and error in {Error.NONE, Error.REBALANCE_IN_PROGRESS}:
                yield request.data["memberId"]
            receive(request.api, response)

    def fail_over(self) -> None:
        """The log has only the protocol that the group has chosen."""
        self.log_step("another coordinator loads the group")
        live = self.group
        logged, terms = self.logged
        self.coordinator.fail_over()
        self.group = read_group(self.coordinator.classic_group(GROUP))
        right = live if live.state == STABLE else logged
        if right.members or self.group.members:
            GROUPS_MATCH_THE_LOG.require_equal("the loaded group", self.group, right)
        self.terms = {
            name: one._replace(protocols=tuple(pair for pair in one.protocols if pair[0] == logged.protocol))
            for name, one in terms.items()
        }
        self.open_requests.clear()
        self.waiting.clear()
        self.handed_out.clear()
        self.deadlines.sessions.clear()
        for name in self.group.members:
            self.deadlines.renew(name, self.terms[name].session_ms)
