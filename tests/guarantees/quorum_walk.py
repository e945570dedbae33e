"""A quorum alone, beside the rules of KIP-595, KIP-853 and KIP-996 for its timers and notices.

Its spec says what a node may do, and has no time. These rules say what a node must do, and when. In a cluster, the next
election hides a timer that was not set or a notice that was not sent.
"""

from collections import Counter
from copy import copy

from logproof.model.events import NEVER, Message
from logproof.model.quorum import events
from logproof.model.quorum.node import Role
from logproof.model.quorum.observer import Observer
from logproof.model.quorum.quorum import Quorum
from tests.guarantees.quorum_network import QuorumNetwork

STEPS = 400
NOMINEES = Role.PROSPECTIVE, Role.CANDIDATE
STARTS = events.Restart, events.LoseDisk
NOTICES = events.LearnEpoch, events.LearnLeader, events.AskLeader, events.HearResignation, events.RefuseFetch
OF_FETCHES = events.SendFetch, events.HandleFetch, events.RefuseFetch, events.TakeResponse


def is_majority(some, node):
    return len(node.log.voters & set(some)) > len(node.log.voters) / 2


def news_of(node, receiver):
    """What every response tells."""
    return (events.LearnEpoch if node.leader is None else events.LearnLeader)(receiver, node.epoch)


class Term:
    """What a leader has heard of the others in its epoch."""

    def __init__(self, node):
        self.start, self.ends, self.fetched_ms, self.heard = node.log.end_offset - 1, {}, {}, set()
        self.last_ends, self.caught_up = {}, set()

    def count(self, node, follower, offset, now):
        if offset >= min(node.log.end_offset, self.last_ends.get(follower, NEVER)):
            self.caught_up.add(follower)
        self.ends[follower], self.fetched_ms[follower], self.last_ends[follower] = offset, now, node.log.end_offset


class QuorumWalk:
    """`old` is a copy of a node before the event, and `node` the node after it."""

    def __init__(self, seed):
        self.network = QuorumNetwork(seed)
        self.settings = self.network.settings
        self.quorum = Quorum(self.settings, Observer(), self.network.effects)
        self.nodes, self.terms, self.lost, self.committed = self.quorum.nodes, {}, Counter(), {}
        self.states, self.fetched, self.refused = {}, set(), set()
        """The values of each state, the followers that hear from their leaders, and those whose fetch was refused."""
        self.network.collect()

    def walk(self):
        for _ in range(STEPS):
            self.step(self.network.next_event(self.nodes))

    def step(self, event):
        self.event, self.now = event, self.network.now
        self.fetches = {number: copy(it) for number, it in self.quorum.fetches.items()}
        fetch = self.fetches.get(event.node)
        node = self.nodes[fetch.receiver if isinstance(event, events.HandleFetch) and fetch else event.node]
        old, self.parked = copy(node), set(self.quorum.parked[node.number])
        old.log, old.granted, old.refused = copy(node.log), set(node.granted), set(node.refused)
        old.log.entries, old.log.voter_sets = node.log.entries[:], node.log.voter_sets[:]
        role, is_possible = self.next_role(old), self.is_possible(old)
        self.has_happened = self.quorum.perform(event, self.now)
        self.sent = [it.delivery for it in self.network.collect() if isinstance(it, Message)]
        assert is_possible in (None, self.has_happened), f"QUO-6: a node does what it can, and no more: {event}"
        if role[0] is Role.LEADER and not node.is_voter and node.log.voters_offset < node.high_watermark:
            role = Role.RESIGNED, old.epoch
        assert (node.role, node.epoch) == role, f"QUO-3: the role after {event}"
        has_majority = old.leads and self.count_fetches(old, node)
        is_new = (old.role, old.epoch) != role or (isinstance(event, STARTS) and self.has_happened)
        first, last = self.first_timer(old, node) if is_new else self.next_timer(old, node, has_majority)
        assert first <= node.timer <= last, f"QUO-3: the timer after {event}"
        self.check_notices(old, node, is_new)
        if node.leads and is_new:
            self.terms[node.number], self.lost[node.number] = Term(node), 0
        self.note_contacts(old, node, is_new)
        self.check_log(old, node)
        self.check_under_way(node)

    # -- roles

    def ballot(self):
        event = self.event
        return self.quorum.ballots.get(event.candidate if isinstance(event, events.HandleVote) else event.node)

    def answer(self, old):
        """The answer that the event brings to a nominee's present round, if it is new."""
        event, ballot = self.event, self.ballot()
        if isinstance(event, events.TakeVote) and old.role in NOMINEES and event.voter not in old.granted | old.refused:
            return ballot.answers.get(event.voter)
        return None

    def after_winning(self, old, role):
        if role is Role.PROSPECTIVE:
            return Role.LEADER if is_majority({old.number}, old) else Role.CANDIDATE, old.epoch + 1
        return Role.LEADER, old.epoch

    def after_timeout(self, old):
        if old.role in (Role.LEADER, Role.RESIGNED):
            return (Role.RESIGNED, old.epoch) if old.leads else (Role.UNATTACHED, old.epoch + 1)
        if old.role is Role.PROSPECTIVE:
            return Role.UNATTACHED if old.leader in (None, old.number) else Role.FOLLOWER, old.epoch
        if old.is_voter and is_majority({old.number}, old):
            return self.after_winning(old, Role.PROSPECTIVE)
        return Role.PROSPECTIVE if old.is_voter else old.role, old.epoch

    def after_restart(self, old):
        if old.leader is not None:
            return Role.RESIGNED if old.leader == old.number else Role.FOLLOWER, old.epoch
        return Role.CANDIDATE if old.voted == old.number else Role.UNATTACHED, old.epoch

    def next_role(self, old):  # noqa: PLR0911 - a table
        """With its epoch."""
        event, answer = self.event, self.answer(old)
        self.is_defeated = answer is False and not is_majority(old.log.voters - old.refused - {event.voter}, old)
        match event:
            case events.Poll() if old.timer <= self.now:
                return self.after_timeout(old)
            case events.TakeVote() if answer and is_majority({*old.granted, event.voter}, old):
                return self.after_winning(old, old.role)
            case events.TakeVote() if self.is_defeated and old.role is Role.PROSPECTIVE:
                return self.after_timeout(old)
            case events.HandleVote() if self.ballot().request.epoch > old.epoch:
                return Role.UNATTACHED, self.ballot().request.epoch
            case events.LearnEpoch(epoch=epoch) if epoch > old.epoch:
                return Role.UNATTACHED, min(epoch, max(it.epoch for it in self.nodes.values()))
            case events.LearnLeader(epoch=epoch) if self.quorum.leaders[epoch] != old.number:
                is_news = epoch > old.epoch or (epoch == old.epoch and old.leader is None)
                return (Role.FOLLOWER, epoch) if is_news else (old.role, old.epoch)
            case events.Resign() if old.leads:
                return Role.RESIGNED, old.epoch
            case events.Restart():
                return self.after_restart(old)
            case events.LoseDisk():
                return Role.UNATTACHED, 0
        return old.role, old.epoch

    def is_possible(self, old):  # noqa: PLR0911 - a table
        """None if no rule says."""
        event, term, log, fetch = self.event, self.terms.get(old.number), old.log, self.fetches.get(self.event.node)
        may_change = old.leads and term.start < old.high_watermark > log.voters_offset
        match event:
            case events.AddVoter(voter=voter):
                return may_change and voter in term.caught_up - log.voters
            case events.RemoveVoter(voter=voter):
                return may_change and voter in log.voters and len(log.voters) > 1
            case events.TakeSnapshot():
                return old.high_watermark > log.start_offset
            case events.Append() | events.Resign():
                return old.leads
            case events.Flush():
                return old.leads and log.flushed < log.end_offset
            case events.HandleFetch():
                return bool(fetch) and fetch.response is None and old.leads and fetch.request.epoch == old.epoch
            case events.TakeResponse():
                is_current = bool(fetch) and (old.role, old.epoch) == (Role.FOLLOWER, fetch.request.epoch)
                return is_current and fetch.response is not None
            case events.HearResignation(epoch=epoch):
                return (old.role, old.epoch) == (Role.FOLLOWER, epoch)
        return None

    # -- timers

    def election_timer(self, node):
        timeout_ms = self.settings.election_timeout_ms
        is_limited = node.is_voter or node.role is Role.RESIGNED
        return (self.now + timeout_ms, self.now + 2 * timeout_ms - 1) if is_limited else (NEVER, NEVER)

    def first_timer(self, old, node):
        """The earliest and the latest end of a new role. A new epoch alone gives a node no more time."""
        if node.role is Role.FOLLOWER:
            return (self.now + self.settings.fetch_timeout_ms,) * 2
        if node.leads:
            is_alone = node.log.voters == {node.number}
            return (NEVER if is_alone else self.now + self.settings.fetch_timeout_ms * 1.5,) * 2
        runs_on = old.role not in (Role.LEADER, Role.FOLLOWER) and old.timer > self.now
        has_voted = node.voted is not None and (node.voted, node.epoch) != (old.voted, old.epoch)
        if node.role is Role.UNATTACHED and runs_on and not has_voted and not isinstance(self.event, STARTS):
            return old.timer, old.timer
        return self.election_timer(node)

    def next_timer(self, old, node, has_majority):
        event, longest_ms = self.event, self.settings.election_backoff_max_ms
        if has_majority or (isinstance(event, events.TakeResponse) and self.has_happened):
            return self.first_timer(old, node)
        if node.voted != old.voted:
            return self.election_timer(node)
        if self.is_defeated:
            limit_ms, self.lost[node.number] = min(longest_ms, 50 << self.lost[node.number]), self.lost[node.number] + 1
            return min(old.timer, self.now + 1), min(old.timer, self.now + limit_ms)
        if isinstance(event, events.HearResignation) and self.has_happened:
            delay_ms = event.position and longest_ms // 2 ** (event.successors - 1) * 2 ** (event.position - 1)
            return (self.now + delay_ms,) * 2
        return (NEVER if isinstance(event, events.Poll) and old.timer <= self.now else old.timer,) * 2

    def count_fetches(self, old, node):
        """Note the fetches that a leader has looked at. Returns whether its time begins anew."""
        term, is_renewed = self.terms[node.number], node.log.voters != old.log.voters
        term.heard = set() if is_renewed else term.heard
        followers = [it.node for it in self.sent if isinstance(it, events.TakeResponse)]
        if isinstance(self.event, events.HandleFetch) and self.has_happened:
            followers = [self.event.node]
        for follower, request in ((it, self.fetches[it].request) for it in followers):
            response = self.quorum.fetches[follower].response
            if not request.is_impostor:
                term.heard.add(follower)
                if response is None or hasattr(response, "entries"):
                    term.count(node, follower, request.offset, self.now)
            if is_majority({*term.heard, node.number}, node) and not request.is_impostor:
                term.heard, is_renewed = set(), True
        return is_renewed

    # -- messages

    def check_notices(self, old, node, is_new):
        event, others, due = self.event, sorted(node.log.voters - {node.number}), []
        notice_ms, interval_ms, term = old.notice_ms, self.settings.fetch_timeout_ms // 2, self.terms.get(node.number)
        if isinstance(event, events.Poll) and notice_ms <= self.now:
            notice_ms = self.now + interval_ms
            silent = (it for it in others if term.fetched_ms.get(it, -NEVER) + interval_ms <= self.now) if term else ()
            due += (events.LearnLeader(it, old.epoch) for it in silent if old.leads)
            due += (events.AskLeader(it, node.number) for it in others if not old.leads)
        if is_new or (isinstance(event, events.Poll) and old.timer <= self.now):
            notice_ms = self.now if not is_new or node.role in (Role.UNATTACHED, Role.LEADER) else NEVER
        assert node.notice_ms == notice_ms, f"QUO-6: the time of the next notice after {event}"
        if old.leads and node.role is Role.RESIGNED and not isinstance(event, STARTS):
            successors = sorted(others, key=lambda it: -term.ends.get(it, 0))
            due += (events.HearResignation(it, old.epoch, at, len(others)) for at, it in enumerate(successors))
        due += self.responses(old, node)
        found = [it for it in self.sent if isinstance(it, NOTICES)]
        if is_new and old.leads:
            answered = {it.node for it in self.sent if isinstance(it, events.TakeResponse)}
            parked = self.parked | ({event.node} if isinstance(event, events.HandleFetch) else set())
            due += map(events.RefuseFetch, parked - answered)
        assert Counter(found) == Counter(due), f"QUO-6: the notices after {event}"

    def note_contacts(self, old, node, is_new):
        event = self.event
        if is_new or (isinstance(event, events.Poll) and old.timer <= self.now):
            self.fetched.discard(node.number)
        if is_new or isinstance(event, events.RefuseFetch):
            self.refused.discard(node.number)
        if isinstance(event, events.TakeResponse) and self.has_happened:
            self.fetched.add(node.number)
        self.refused.update(it.node for it in self.sent if isinstance(it, events.RefuseFetch))

    def responses(self, old, node):
        """A response tells the epoch and the leader to one who may not know them."""
        event, fetch = self.event, self.fetches.get(self.event.node)
        if isinstance(event, events.AskLeader):
            return [news_of(node, event.asker)]
        if isinstance(event, events.HandleFetch) and fetch and fetch.response is None and not self.has_happened:
            return [news_of(node, event.node), events.RefuseFetch(event.node)]
        if not isinstance(event, events.HandleVote):
            return []
        request, log = self.ballot().request, node.log
        is_complete = (request.last_epoch, request.end_offset) >= (log.last_epoch, log.end_offset)
        is_free = (old.voted, old.leader) == (None, None) and old.role is not Role.RESIGNED
        hears_a_leader = node.leads or (node.role is Role.FOLLOWER and node.number in self.fetched)
        is_due = not hears_a_leader if request.pre_vote else is_free or request.epoch > old.epoch
        if request.epoch == node.epoch and is_complete and is_due and not node.is_impostor:
            assert self.ballot().answers[node.number], "QUO-6: a free voter grants its vote"
        return [news_of(node, event.candidate)] * (request.epoch < node.epoch or node.leader is not None)

    def check_under_way(self, node):
        """Whatever a node waits for is on its way, or has a timer."""
        pending, number = {it[2]: it[0] for it in sorted(self.network.pending, reverse=True)}, node.number
        polls = [due for it, due in pending.items() if isinstance(it, events.Poll) and it.node == number]
        assert min(polls, default=NEVER) <= max(min(node.timer, node.notice_ms), self.now), "QUO-3: a node polls"
        if node.role is Role.FOLLOWER:
            fetch = self.quorum.fetches[number]
            assert (fetch.receiver, *fetch.request[:2]) == (node.leader, node.epoch, node.log.end_offset), "QUO-6: next"
            is_parked = (
                events.AnswerParked(node.leader, number) in pending and number in self.quorum.parked[node.leader]
            )
            is_sent = any(it(number) in pending for it in OF_FETCHES)
            assert is_parked or is_sent or number in self.refused, "QUO-6: a follower fetches"
        if node.role in NOMINEES:
            for it in node.log.voters - node.granted - node.refused:
                steps = events.SendVote(number, it), events.HandleVote(it, number), events.TakeVote(number, it)
                is_behind = self.nodes[it].epoch > node.epoch or self.nodes[it].has_lost_disk
                assert is_behind or any(map(pending.__contains__, steps)), "QUO-6: a nominee asks every voter"
        if node.leads:
            assert node.log.flushed == node.log.end_offset or events.Flush(number) in pending, "QUO-6: a leader flushes"
            waiting = (self.quorum.fetches[it].request.offset for it in self.quorum.parked[number])
            assert all(it == node.log.end_offset for it in waiting), "QUO-6: no fetch waits for what is there"

    # -- logs

    def check_log(self, old, node):
        event, log = self.event, node.log
        if old.leads and node.leads:
            term = self.terms[node.number]
            ends = {**term.ends, node.number: log.flushed}
            offsets = range(term.start + 1, log.flushed + 1)
            reached = [at for at in offsets if is_majority((it for it in ends if ends[it] >= at), node)]
            assert node.high_watermark <= max([old.high_watermark, *reached]), "QUO-2: a majority has what is committed"
            if isinstance(event, events.Flush) and self.has_happened:
                assert node.high_watermark >= max(reached, default=0), "QUO-6: what a majority has is committed"
        if isinstance(event, events.TakeResponse) and self.has_happened:
            told = getattr(self.fetches[node.number].response, "high_watermark", 0)
            assert node.high_watermark >= min(told, log.end_offset), "QUO-6: a follower learns what is committed"
        if isinstance(event, events.Restart):
            kept = old.log.end_offset - (event.lost if old.leads else 0)
            assert log.flushed == log.end_offset == max(kept, old.log.flushed), "QUO-2: a restart keeps what is flushed"
        assert node.applied == node.high_watermark, "QUO-6: what is committed is applied"
        for offset, entry in enumerate(log.entries[: node.applied - log.start_offset], log.start_offset):
            assert self.committed.setdefault(offset, entry) == entry, "QUO-2: committed entries never change"
        values = [it.value for offset, it in self.committed.items() if offset < node.applied and it.value >= 0]
        assert self.states.setdefault(node.state, values) == values, "QUO-5: a state stands for its entries"
