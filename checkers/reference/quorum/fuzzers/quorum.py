"""A quorum alone, beside the rules of KIP-595, KIP-853 and KIP-996 for its timers and notices.

Its spec says what a node may do, and has no time. These rules say what a node must do, and when. In a cluster, the next
election hides a timer that was not set or a notice that was not sent.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from copy import copy
from dataclasses import dataclass
from functools import reduce
from typing import Final

from msgspec import structs

from logproof.checkers.reference.harness import Harness
from logproof.checkers.reference.quorum.fuzzers.quorum_network import QuorumNetwork
from logproof.checkers.reference.quorum.fuzzers.quorum_roles import (
    NOMINEES,
    RoleAndEpoch,
    is_defeated,
    is_majority,
    is_removed,
    legal_roles,
    must_stand,
    next_role,
)
from logproof.checkers.results.conventions import SLACK, note_convention
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import PropertyViolated
from logproof.model.aging import age_quorum, fill_quorum
from logproof.model.events import NEVER, Event, Message
from logproof.model.quorum import events
from logproof.model.quorum.events import QuorumEvent
from logproof.model.quorum.messages import Entry, Fetch, FetchResponse
from logproof.model.quorum.node import NodeState, Role
from logproof.model.quorum.observer import Observer
from logproof.model.quorum.quorum import Quorum
from logproof.model.quorum.replication import apply

COMMITTED_ENTRIES_STAY = rule_of("QUO-2.disk", "what is committed is on a majority, and never changes")
ROLES_FOLLOW_THE_RULES = rule_of(
    "QUO-3",
    "a node leaves its leader, enters an epoch and leads only for a cause, and acts on each such cause",
    supports="QUO-3.stays",
)
TIMERS_FOLLOW_THE_RULES = rule_of("QUO-3", "each role has its time limit, and a timer for it", supports="QUO-3.stays")
STATES_STAND_FOR_THEIR_ENTRIES = rule_of("QUO-5", "equal states come from equal entries")
AWAITED_MESSAGES_ARE_UNDER_WAY = rule_of("QUO-6", "what a node waits for is on its way, or has a timer")
FREE_VOTERS_VOTE = rule_of("QUO-6", "a free voter grants its vote to a candidate with a complete log")
NODES_DO_WHAT_THEY_CAN = rule_of("QUO-6", "a node carries out an event if and only if the rules allow it")
NOTICES_ARE_SENT = rule_of("QUO-6", "a node tells others of its epoch and its leader when that is due")
REPLICATED_ENTRIES_COMMIT = rule_of("QUO-6", "what a majority has is committed and applied")
name_rules(globals())


STEPS: Final = 400
FIRST_BACKOFF_MS: Final = 50
"""The longest backoff after one lost election. It doubles with each further one."""
RESTART_EVENTS: Final = events.Restart, events.LoseDisk
NOTICE_EVENTS: Final = (
    events.LearnEpoch,
    events.LearnLeader,
    events.FindLeader,
    events.HearResignation,
    events.RefuseFetch,
)
FETCH_EVENTS: Final = events.SendFetch, events.HandleFetch, events.RefuseFetch, events.TakeResponse


def news_of(node: NodeState, receiver: int) -> Event:
    """What every response reports: the node's epoch, and its leader if it knows one."""
    if node.leader is None:
        return events.LearnEpoch(receiver, node.epoch)
    return events.LearnLeader(receiver, node.epoch)


def without_rank(notice: Event) -> Event:
    """A leader that resigns may rank its successors in any order."""
    return structs.replace(notice, position=0) if isinstance(notice, events.HearResignation) else notice


def exactly(time_ms: int) -> range:
    return range(time_ms, time_ms + 1)


class Term:
    """What a leader has heard of the others in its epoch."""

    def __init__(self, start_offset: int) -> None:
        self.start_offset = start_offset
        self.ends: dict[int, int] = {}
        """Where the log of each follower ended at its last fetch."""
        self.fetched_ms: dict[int, int] = {}
        self.own_ends: dict[int, int] = {}
        """Where the leader's log ended at the last fetch of each follower."""
        self.heard = set[int]()
        """The followers that have fetched since the leader's timer last started over."""
        self.caught_up = set[int]()

    def note_fetch(self, leader: NodeState, follower: int, offset: int, now: int) -> None:
        if offset >= min(leader.log.end_offset, self.own_ends.get(follower, NEVER)):
            self.caught_up.add(follower)
        self.ends[follower] = offset
        self.fetched_ms[follower] = now
        self.own_ends[follower] = leader.log.end_offset


@dataclass(frozen=True, slots=True)
class TriedEvent:
    """An event that was tried. `old`, `fetches` and `parked` are from before it."""

    event: QuorumEvent
    now: int
    old: NodeState
    node: NodeState
    fetches: dict[int, Fetch]
    parked: frozenset[int]
    is_defeat: bool
    has_happened: bool
    sent: list[Event]

    def was(self, *kinds: type[QuorumEvent]) -> bool:
        """Whether an event of one of some kinds has happened."""
        return self.has_happened and isinstance(self.event, kinds)

    @property
    def has_new_role(self) -> bool:
        """Whether the node has another role or epoch, or has begun the same role again."""
        has_changed = (self.old.role, self.old.epoch) != (self.node.role, self.node.epoch)
        return has_changed or self.was(*RESTART_EVENTS) or self.repeats_pre_vote

    @property
    def repeats_pre_vote(self) -> bool:
        return self.is_timeout and self.old.role is self.node.role is Role.PROSPECTIVE

    @property
    def is_timeout(self) -> bool:
        return isinstance(self.event, events.Poll) and self.old.timer <= self.now

    @property
    def served_followers(self) -> list[int]:
        return [message.node for message in self.sent if isinstance(message, events.TakeResponse)]


def check_role(step: TriedEvent, usual: RoleAndEpoch) -> None:
    """The role and the epoch of a node must be legal. `usual` is what `next_role` has predicted."""
    node = step.node
    found = node.role, node.epoch
    legal = legal_roles(step.old, node, step.event, usual, step.now)
    if rule := ROLES_FOLLOW_THE_RULES.fails_if(found not in legal):
        choices = " or ".join(sorted(f"{role.name} in epoch {epoch}" for role, epoch in legal))
        problem = f"{node.number} is {node.role.name} in epoch {node.epoch}, where {choices} would be right"
        raise PropertyViolated(rule.violated(problem))
    if step.repeats_pre_vote:
        ROLES_FOLLOW_THE_RULES.require(
            node.timer > step.now and not node.refused, f"the pre-vote of {node.number} neither ends nor begins again"
        )
    if usual[0] is Role.LEADER and is_removed(node):
        usual = Role.RESIGNED, step.old.epoch
    note_convention(f"the role and epoch of {node.number}", found, usual)


class QuorumDriver:
    """Performs the events of a `QuorumNetwork`, and checks the node of each."""

    def __init__(self, harness: Harness) -> None:
        self.network = QuorumNetwork(harness)
        self.settings = self.network.settings
        self.quorum = Quorum(self.settings, Observer(), self.network.effects)
        age_quorum(self.quorum, self.network.first_epoch, harness.scale.first_offset(approach=6))
        fill_quorum(self.quorum, harness.scale.count("entries of the metadata log", 0, above=8192))
        self.nodes = {number: node.state() for number, node in self.quorum.nodes.items()}
        self.parked = self.quorum.state().parked
        self.logs = {number: self.entries_of(node) for number, node in self.nodes.items()}
        self.terms = {number: Term(start_offset=0) for number in self.nodes}
        self.lost_elections = Counter[int]()
        self.committed: dict[int, Entry] = {}
        self.values_of_states: dict[object, list[int]] = {}
        """For each state of a state machine, the values of the entries that first led to it."""
        self.in_contact_with_leader = set[int]()
        self.refused_followers = set[int]()
        self.network.schedule_effects()

    def run(self) -> None:
        for _ in range(STEPS):
            step = self.perform(self.network.next_event(self.nodes))
            node = step.node
            has_majority = step.old.leads and self.count_fetches(step)
            is_renewed = step.has_new_role or has_majority or step.was(events.TakeResponse)
            self.check_timer(step, self.first_timer(step) if is_renewed else self.next_timer(step))
            self.check_notices(step)
            if node.leads and step.has_new_role:
                self.terms[node.number] = Term(node.log.end_offset - 1)  # it has just appended its first entry
                self.lost_elections[node.number] = 0
            self.note_contacts(step)
            self.check_high_watermark(step)
            self.check_log(step)
            self.check_under_way(node)

    def perform(self, event: QuorumEvent) -> TriedEvent:
        """Try an event, and check the role that it leads to."""
        quorum = self.quorum
        now = self.network.now

        # Copy what the event may change.
        fetches = {number: copy(fetch) for number, fetch in quorum.fetches.items()}
        old = self.node_of(event)
        parked = self.parked[old.number]

        # The rules predict from the state before the event.
        usual_role = next_role(quorum, old, event, now)
        is_defeat = is_defeated(quorum, old, event)
        is_possible = self.is_possible(old, event)

        # Perform it, and compare.
        has_happened = quorum.perform(event, now)
        node = quorum.nodes[old.number].state()
        self.nodes[old.number] = node
        self.parked = quorum.state().parked
        sent = self.send_messages()
        if is_possible is not None:
            NODES_DO_WHAT_THEY_CAN.require_equal("the event is possible", has_happened, is_possible)
        step = TriedEvent(event, now, old, node, fetches, parked, is_defeat, has_happened, sent)
        check_role(step, usual_role)
        return step

    def node_of(self, event: QuorumEvent) -> NodeState:
        """The node at which an event happens. HandleFetch names the follower, but happens where its fetch arrives."""
        fetches = self.quorum.fetches
        is_at_leader = isinstance(event, events.HandleFetch) and event.node in fetches
        return self.nodes[fetches[event.node].receiver if is_at_leader else event.node]

    def send_messages(self) -> list[Event]:
        """Schedule the effects of the last event. Returns the events by which its messages would arrive."""
        return [effect.delivery for effect in self.network.schedule_effects() if isinstance(effect, Message)]

    def is_possible(self, node: NodeState, event: QuorumEvent) -> bool | None:
        """Whether an event is possible, or None if no rule decides that."""
        term = self.terms[node.number]
        log = node.log
        fetch = self.quorum.fetches.get(event.node)
        is_current = fetch is not None and fetch.request.epoch == node.epoch
        has_response = fetch is not None and fetch.response is not None
        may_change = node.leads and node.high_watermark > max(term.start_offset, log.voters_offset)
        if isinstance(event, events.AddVoter):
            return may_change and event.voter in term.caught_up - log.voters
        if isinstance(event, events.RemoveVoter):
            return may_change and event.voter in log.voters and len(log.voters) > 1
        if isinstance(event, events.HearResignation):
            return (node.role, node.epoch) == (Role.FOLLOWER, event.epoch)
        rules: dict[type, bool] = {
            events.TakeSnapshot: node.high_watermark > log.start_offset,
            events.Append: node.leads,
            events.Resign: node.leads,
            events.Flush: node.leads and log.flushed < log.end_offset,
            events.HandleFetch: node.leads and is_current and not has_response,
            events.TakeResponse: node.role is Role.FOLLOWER and is_current and has_response,
        }
        return rules.get(type(event))

    # -- timers

    def check_timer(self, step: TriedEvent, usual: range) -> None:
        """A running timer is not put off, and a new one is finite. A leader and its followers get their full time."""
        node = step.node
        note_convention(f"whether the timer of {node.number} is in {usual}", node.timer in usual, usual=True)
        settings = self.settings
        is_new = node.timer != step.old.timer
        has_given_up = step.is_defeat or (step.has_new_role and node.epoch == step.old.epoch)
        may_be_new = usual != exactly(step.old.timer) or has_given_up
        longest_ms = max(settings.fetch_timeout_ms, settings.election_timeout_ms, settings.election_backoff_max_ms)
        latest_ms = max(usual[-1], step.now + SLACK * longest_ms) if is_new and may_be_new else usual[-1]
        if step.is_defeat:  # it need not try again before the time of its election is up
            latest_ms = max(latest_ms, step.old.timer)
        earliest_ms = 0
        if node.leads or (node.role is Role.FOLLOWER and not step.was(events.HearResignation)):
            earliest_ms = min(usual[0], step.now + settings.fetch_timeout_ms)
        problem = f"the time of {node.number} ends at {node.timer}, not from {earliest_ms} to {latest_ms}"
        TIMERS_FOLLOW_THE_RULES.require(earliest_ms <= node.timer <= latest_ms, problem)

    def election_timer(self, step: TriedEvent) -> range:
        timeout_ms = self.settings.election_timeout_ms
        is_limited = must_stand(step.node) or step.node.role is Role.RESIGNED
        return range(step.now + timeout_ms, step.now + 2 * timeout_ms) if is_limited else exactly(NEVER)

    def first_timer(self, step: TriedEvent) -> range:
        """When a new role may end. A new epoch alone gives a node no more time."""
        old = step.old
        node = step.node
        if node.role is Role.FOLLOWER:
            return exactly(step.now + self.settings.fetch_timeout_ms)
        if node.leads:
            is_alone = node.log.voters == {node.number}
            return exactly(NEVER if is_alone else step.now + self.settings.fetch_timeout_ms * 3 // 2)
        is_timer_running = old.role not in (Role.LEADER, Role.FOLLOWER) and old.timer > step.now
        has_voted = node.voted is not None and (node.voted, node.epoch) != (old.voted, old.epoch)
        if node.role is Role.UNATTACHED and is_timer_running and not has_voted and not step.was(*RESTART_EVENTS):
            return exactly(old.timer)
        return self.election_timer(step)

    def next_timer(self, step: TriedEvent) -> range:
        """When the role may end, if the step has not renewed it."""
        event = step.event
        old = step.old
        longest_ms = self.settings.election_backoff_max_ms
        if step.node.voted != old.voted:
            return self.election_timer(step)
        if step.is_defeat:
            backoff_ms = min(longest_ms, FIRST_BACKOFF_MS << self.lost_elections[old.number])
            self.lost_elections[old.number] += 1
            return range(min(old.timer, step.now + 1), min(old.timer, step.now + backoff_ms) + 1)
        if isinstance(event, events.HearResignation) and step.has_happened:
            # The first successor starts at once. From the third on, each waits twice as long as the one before.
            shortest_ms = longest_ms >> (event.successors - 1)
            delay_ms = shortest_ms << (event.position - 1) if event.position else 0
            return exactly(step.now + delay_ms)
        return exactly(NEVER if step.is_timeout else old.timer)

    def count_fetches(self, step: TriedEvent) -> bool:
        """Note the fetches that a leader has looked at. Returns whether its time starts over."""
        leader = step.node
        term = self.terms[leader.number]
        is_renewed = leader.log.voters != step.old.log.voters
        if is_renewed:
            term.heard.clear()
        followers = [step.event.node] if step.was(events.HandleFetch) else step.served_followers
        for follower in followers:
            request = step.fetches[follower].request
            if request.is_impostor:
                continue
            term.heard.add(follower)
            if isinstance(self.quorum.fetches[follower].response, FetchResponse | None):
                term.note_fetch(leader, follower, request.offset, step.now)
            if is_majority({*term.heard, leader.number}, leader):
                term.heard.clear()
                is_renewed = True
        return is_renewed

    # -- messages

    def check_notices(self, step: TriedEvent) -> None:
        node = step.node
        notice_ms = step.old.notice_ms
        expected = Counter(self.responses(step))
        if isinstance(step.event, events.Poll) and notice_ms <= step.now:
            notice_ms = step.now + self.settings.fetch_timeout_ms // 2
            expected.update(self.regular_notices(step))
        if step.has_new_role:
            notice_ms = step.now if node.role in (Role.UNATTACHED, Role.LEADER) else NEVER
        elif step.is_timeout:
            notice_ms = step.now
        is_soon_enough = node.notice_ms <= max(notice_ms, step.now + self.settings.fetch_timeout_ms)
        NOTICES_ARE_SENT.require(is_soon_enough, f"{node.number} sends its next notices only at {node.notice_ms} ms")
        note_convention(f"the time of the next notice of {node.number}", node.notice_ms, notice_ms)
        if step.old.leads and step.has_new_role:
            expected.update(self.last_notices(step))
        sent = Counter(message for message in step.sent if isinstance(message, NOTICE_EVENTS))
        note_convention(f"the notices of {node.number}", sent, expected)
        needed = {without_rank(notice) for notice in expected if not self.may_wait(step, notice)}
        missing = needed.difference(map(without_rank, sent))
        NOTICES_ARE_SENT.require_equal(f"the notices that {node.number} leaves out", sorted(map(str, missing)), [])

    def may_wait(self, step: TriedEvent, notice: Event) -> bool:
        """Whether a notice only reminds a voter that has fetched within the fetch timeout."""
        if not (isinstance(step.event, events.Poll) and isinstance(notice, events.LearnLeader)):
            return False
        fetched_ms = self.terms[step.node.number].fetched_ms.get(notice.node)
        return fetched_ms is not None and fetched_ms > step.now - self.settings.fetch_timeout_ms

    def regular_notices(self, step: TriedEvent) -> Iterator[Event]:
        """A leader reminds silent voters, and a node without a leader asks for one."""
        number = step.node.number
        fetched_ms = self.terms[number].fetched_ms
        silent_since_ms = step.now - self.settings.fetch_timeout_ms // 2
        for voter in sorted(step.node.log.voters - {number}):
            if not step.old.leads:
                yield events.FindLeader(voter, number)
            elif voter not in fetched_ms or fetched_ms[voter] <= silent_since_ms:
                yield events.LearnLeader(voter, step.old.epoch)

    def last_notices(self, step: TriedEvent) -> Iterator[Event]:
        """A leader that ends refuses the fetches that it holds. If it resigns, it names its successors."""
        node = step.node
        if node.role is Role.RESIGNED and not step.was(*RESTART_EVENTS):
            ends = self.terms[node.number].ends
            successors = sorted(node.log.voters - {node.number}, key=lambda voter: (-ends.get(voter, 0), voter))
            for position, voter in enumerate(successors):
                yield events.HearResignation(voter, step.old.epoch, position, len(successors))
        waiting = set(step.parked)
        if isinstance(step.event, events.HandleFetch):
            waiting.add(step.event.node)
        yield from map(events.RefuseFetch, waiting.difference(step.served_followers))

    def responses(self, step: TriedEvent) -> Iterator[Event]:
        """A response reports the epoch and the leader to a node that may not know them."""
        event = step.event
        node = step.node
        fetch = step.fetches.get(event.node)
        if isinstance(event, events.FindLeader):
            yield news_of(node, event.asker)
        elif isinstance(event, events.HandleFetch) and fetch and fetch.response is None and not step.has_happened:
            yield news_of(node, event.node)
            yield events.RefuseFetch(event.node)
        elif isinstance(event, events.HandleVote):
            self.check_vote(step, event.candidate)
            if self.quorum.ballots[event.candidate].request.epoch < node.epoch or node.leader is not None:
                yield news_of(node, event.candidate)

    def check_vote(self, step: TriedEvent, candidate: int) -> None:
        old = step.old
        node = step.node
        ballot = self.quorum.ballots[candidate]
        request = ballot.request
        is_complete = (request.last_epoch, request.end_offset) >= (node.log.last_epoch, node.log.end_offset)
        is_free = (old.voted, old.leader) == (None, None) and old.role is not Role.RESIGNED
        hears_a_leader = node.leads or (node.role is Role.FOLLOWER and node.number in self.in_contact_with_leader)
        has_vote_left = is_free or request.epoch > old.epoch
        must_grant = not hears_a_leader if request.pre_vote else has_vote_left
        if request.epoch == node.epoch and is_complete and must_grant and not node.is_impostor:
            FREE_VOTERS_VOTE.require(ballot.votes[node.number], f"{node.number} refuses {candidate}: {request}")

    def note_contacts(self, step: TriedEvent) -> None:
        number = step.node.number
        if step.has_new_role or step.is_timeout:
            self.in_contact_with_leader.discard(number)
        if step.has_new_role or isinstance(step.event, events.RefuseFetch):
            self.refused_followers.discard(number)
        if step.was(events.TakeResponse):
            self.in_contact_with_leader.add(number)
        self.refused_followers.update(sent.node for sent in step.sent if isinstance(sent, events.RefuseFetch))

    def check_under_way(self, node: NodeState) -> None:
        """Whatever a node waits for in its role must be among the events that are to come."""
        # In reverse, so that an event that is scheduled twice keeps its earliest time.
        pending = {scheduled.event: scheduled.due_ms for scheduled in sorted(self.network.pending, reverse=True)}
        self.check_next_poll(node, pending)
        if node.role is Role.FOLLOWER:
            self.check_follower_fetches(node, pending)
        elif node.role in NOMINEES:
            self.check_votes_are_requested(node, pending)
        elif node.leads:
            self.check_leader_goes_on(node, pending)

    def check_next_poll(self, node: NodeState, pending: Mapping[QuorumEvent, int]) -> None:
        """A node must be polled by the time at which its role ends, or its next notice is due."""
        number = node.number
        polls_ms = (
            due_ms for event, due_ms in pending.items() if isinstance(event, events.Poll) and event.node == number
        )
        needed_ms = max(min(node.timer, node.notice_ms), self.network.now)
        TIMERS_FOLLOW_THE_RULES.require(
            min(polls_ms, default=NEVER) <= needed_ms, f"no timer of {number} ends by {needed_ms} ms"
        )

    def check_follower_fetches(self, node: NodeState, pending: Mapping[QuorumEvent, int]) -> None:
        """A follower's fetch is for the end of its log. It is under way, waits at the leader, or was refused."""
        number = node.number
        fetch = self.quorum.fetches[number]
        actual = fetch.receiver, fetch.request.epoch, fetch.request.offset
        expected = node.leader, node.epoch, node.log.end_offset
        AWAITED_MESSAGES_ARE_UNDER_WAY.require_equal(
            f"the leader, epoch and offset in the fetch of {number}", actual, expected
        )
        leader = fetch.receiver
        is_parked = events.CompleteParked(leader, number) in pending and number in self.parked[leader]
        is_sent = any(kind(number) in pending for kind in FETCH_EVENTS)
        AWAITED_MESSAGES_ARE_UNDER_WAY.require(
            is_parked or is_sent or number in self.refused_followers, f"{number} does not fetch"
        )

    def check_votes_are_requested(self, node: NodeState, pending: Mapping[QuorumEvent, int]) -> None:
        """A nominee has a request or a response under way for each voter that can still vote in its epoch."""
        number = node.number
        for voter in sorted(node.log.voters - node.granted - node.refused):
            steps = events.SendVote(number, voter), events.HandleVote(voter, number), events.TakeVote(number, voter)
            if self.nodes[voter].epoch <= node.epoch and not self.nodes[voter].has_lost_disk:
                AWAITED_MESSAGES_ARE_UNDER_WAY.require(
                    pending.keys() & steps, f"{number} does not ask {voter} for its vote"
                )

    def check_leader_goes_on(self, node: NodeState, pending: Mapping[QuorumEvent, int]) -> None:
        """A leader is going to flush its log, and holds back only the fetches for which it has no entries."""
        number = node.number
        is_flushed = node.log.flushed == node.log.end_offset
        AWAITED_MESSAGES_ARE_UNDER_WAY.require(
            is_flushed or events.Flush(number) in pending, f"{number} does not flush its log"
        )
        for follower in self.parked[number]:
            offset = self.quorum.fetches[follower].request.offset
            AWAITED_MESSAGES_ARE_UNDER_WAY.require_equal(
                f"the offset at which {follower} waits", offset, node.log.end_offset
            )

    # -- logs

    def check_high_watermark(self, step: TriedEvent) -> None:
        node = step.node
        problem = f"{node.number} has high watermark {node.high_watermark}"
        if step.old.leads and node.leads:
            term = self.terms[node.number]
            ends = {**term.ends, node.number: node.log.flushed}
            replicated = 0
            for offset in range(term.start_offset + 1, node.log.flushed + 1):
                if is_majority((voter for voter, end in ends.items() if end >= offset), node):
                    replicated = offset
            COMMITTED_ENTRIES_STAY.require(
                node.high_watermark <= max(step.old.high_watermark, replicated), f"{problem} with {ends}"
            )
            if step.was(events.Flush):
                REPLICATED_ENTRIES_COMMIT.require(
                    node.high_watermark >= replicated, f"{problem}, and the logs end at {ends}"
                )
        response = step.fetches[node.number].response if step.was(events.TakeResponse) else None
        if isinstance(response, FetchResponse):
            lowest = min(response.high_watermark, node.log.end_offset)
            REPLICATED_ENTRIES_COMMIT.require(
                node.high_watermark >= lowest, f"{problem}, and was told {response.high_watermark}"
            )
        REPLICATED_ENTRIES_COMMIT.require_equal(
            f"the entries that {node.number} has applied", node.applied, node.high_watermark
        )

    def entries_of(self, node: NodeState) -> tuple[Entry, ...]:
        log = node.log
        return self.quorum.nodes[node.number].log.read(log.start_offset, log.end_offset - log.start_offset)

    def check_log(self, step: TriedEvent) -> None:
        old = step.old
        node = step.node
        log = node.log
        if isinstance(step.event, events.Restart):
            lost = step.event.lost if old.leads else 0
            expected_end = max(old.log.end_offset - lost, old.log.flushed)
            kept_end = node.epoch_start_offset if node.leads else log.end_offset
            COMMITTED_ENTRIES_STAY.require_equal(
                "the flushed and the end offset", (log.flushed, kept_end), (expected_end, expected_end)
            )
        old_entries, self.logs[node.number] = self.logs[node.number], self.entries_of(node)
        if (node.applied, node.machine, self.logs[node.number]) == (old.applied, old.machine, old_entries):
            return
        applied = dict(enumerate(self.logs[node.number][: node.applied - log.start_offset], log.start_offset))
        first_applied = {offset: self.committed.setdefault(offset, entry) for offset, entry in applied.items()}
        if applied:
            COMMITTED_ENTRIES_STAY.require_equal(f"the committed entries of {node.number}", applied, first_applied)
        # Negative values belong to the quorum's own entries, which state machines ignore.
        values = [entry.value for offset, entry in self.committed.items() if offset < node.applied and entry.value >= 0]
        entries = (entry for offset, entry in self.committed.items() if offset < node.applied)
        STATES_STAND_FOR_THEIR_ENTRIES.require_equal(
            f"the state of {node.number}", node.machine, reduce(apply, entries, 0)
        )
        expected = self.values_of_states.setdefault(node.machine, values)
        STATES_STAND_FOR_THEIR_ENTRIES.require_equal(f"the values behind the state of {node.number}", values, expected)
