"""The quorum of controllers as one system: its nodes, what is under way between them, and its events.

Messages are lost, delayed or reordered by the choice of events. The caller is responsible for randomness, time and
faults; `effects` tells it what is on its way.

Each node has at most one fetch and one round of vote requests in flight. A new one replaces the old one, which its
receivers have handled before, or never see. What a request or a response says about the epoch and its leader reaches
its receiver as `LearnEpoch` or `LearnLeader`. So does the request BeginQuorumEpoch.

Source: org.apache.kafka.raft.KafkaRaftClient and RequestManager of Apache Kafka; KIP-595, KIP-630, KIP-853, KIP-996.
Left out: a request that overtakes a newer one of the same sender, since connections keep their order.
"""

from collections.abc import Mapping
from typing import Final

from msgspec import Struct

from logproof.model.declarations.interface import interface
from logproof.model.events import CONTROLLER, NEVER, Effect, Event, Handlers, Message, Timer
from logproof.model.quorum import elections, events, replication, snapshots, voters
from logproof.model.quorum.log import QuorumLog
from logproof.model.quorum.messages import Ballot, Fetch, Snapshot
from logproof.model.quorum.node import Node, Progress, Role, Settings
from logproof.model.quorum.observer import Observer

__all__ = ["Quorum"]

NO_PROGRESS: Final = Progress()


class QuorumState(Struct, frozen=True):
    """What judges see of a quorum, besides its nodes and the messages in flight."""

    leaders: Mapping[int, int]
    parked: Mapping[int, frozenset[int]]


@interface(parts="settings observer nodes ballots fetches effects", operations="perform")
class Quorum:
    """The controllers of a cluster."""

    def __init__(self, settings: Settings, observer: Observer, effects: list[Effect] | None = None) -> None:
        """Create nodes with empty logs, and let them wait for a leader. A cluster shares its `effects`."""
        self.settings = settings
        self.observer = observer
        first_voters = frozenset(range(CONTROLLER, CONTROLLER + settings.voters))
        first = Snapshot(offset=0, epoch=0, voters=first_voters, state=0, size=0)
        numbers = range(CONTROLLER, CONTROLLER + settings.nodes)
        self.nodes = {number: Node(number, settings, QuorumLog(first)) for number in numbers}
        self.ballots: dict[int, Ballot] = {}
        """For each node that has been prospective or a candidate, its last round of vote requests."""
        self.fetches: dict[int, Fetch] = {}
        """For each node, its last fetch, until it has taken the response."""
        self.parked: dict[int, set[int]] = {number: set() for number in numbers}
        """For each leader, the followers whose fetches wait for new entries."""
        self.leaders: dict[int, int] = {}
        """The leader of each epoch that had one."""
        self.wakes = dict.fromkeys(numbers, NEVER)
        """For each node, when it polls next, by its own clock."""
        self.values = 0
        """How many values were appended so far, which is the next one."""
        self.effects: list[Effect] = [] if effects is None else effects
        for node in self.nodes.values():
            elections.start(node, now=0)
            self.follow_up(node, now=0)

    def state(self) -> QuorumState:
        """The leaders of all epochs so far, and the fetches that wait now."""
        return QuorumState(dict(self.leaders), {leader: frozenset(waiting) for leader, waiting in self.parked.items()})

    def perform(self, event: Event, now: int = 0) -> bool:
        """Carry out an event. Returns False, and changes nothing, if it is impossible now."""
        return QUORUM_HANDLERS[type(event)](self, event, now)

    # -- messages

    def follow_up(self, node: Node, now: int) -> None:
        """Let a node fetch if it follows a leader, and poll when its next time limit ends."""
        if node.role is Role.FOLLOWER:
            self.fetch(node.number)
        wake = min(node.timer, node.notice_ms)
        if wake < self.wakes[node.number]:
            self.wakes[node.number] = wake
            self.effects.append(Timer(node.number, max(wake - now, 0), events.Poll(node.number, wake)))

    def fetch(self, follower: int) -> bool:
        """Let a follower send a fetch to its leader, unless it waits for the same one. Returns whether it is sent."""
        node = self.nodes[follower]
        fetch = self.fetches.get(follower)
        if node.role is not Role.FOLLOWER:
            return False
        request = replication.request_fetch(node)
        if fetch is not None and fetch.request == request:
            return not fetch.is_awaited and self.send_fetch(follower)
        assert node.leader is not None
        if fetch is not None:
            self.parked[fetch.receiver].discard(follower)
        self.fetches[follower] = Fetch(node.leader, request)
        self.observer.fetch(follower)
        self.send_fetch(follower)
        return True

    def send_fetch(self, follower: int, _now: int = 0) -> bool:
        """Send a node's fetch, again if it or the response was lost."""
        fetch = self.fetches.get(follower)
        if fetch is None or self.nodes[follower].role is not Role.FOLLOWER:
            return False
        fetch.is_awaited = True
        if fetch.response is not None:
            self.fetches[follower] = Fetch(fetch.receiver, fetch.request)
            self.observer.fetch(follower)
        self.effects.append(Message(follower, fetch.receiver, events.HandleFetch(follower), events.SendFetch(follower)))
        return True

    def send(self, sender: int, receiver: int, event: Event) -> None:
        """Send a message that nobody waits for."""
        self.effects.append(Message(sender, receiver, event))

    def inform(self, sender: int, receiver: int) -> None:
        """Tell another node the epoch, and its leader if it is known, as every response does."""
        node = self.nodes[sender]
        event_type = events.LearnEpoch if node.leader is None else events.LearnLeader
        self.send(sender, receiver, event_type(receiver, node.epoch))

    def leave_role(self, number: int) -> None:
        """Ignore the response to an earlier fetch from now on, and refuse the fetches that wait for new entries."""
        fetch = self.fetches.get(number)
        if fetch is not None:
            fetch.is_awaited = False
            if fetch.response is not None:
                del self.fetches[number]
        for follower in sorted(self.parked[number]):
            self.send(number, follower, events.RefuseFetch(follower))
        self.parked[number].clear()

    # -- time

    def poll(self, number: int, wake: int, now: int) -> bool:
        """Let a node do what is due by its clock. Returns False if that is nothing. `wake` is when it meant to poll."""
        node = self.nodes[number]
        if wake == self.wakes[number]:
            self.wakes[number] = NEVER
        has_notice = now >= node.notice_ms
        has_ended = now >= node.timer
        if has_notice:
            self.give_notice(node, now)
        if has_ended:
            self.end_role(node, now)
        self.follow_up(node, now)
        return has_notice or has_ended

    def give_notice(self, node: Node, now: int) -> None:
        """Announce a leader to the voters that have not fetched lately, or ask all voters for the leader."""
        interval = node.settings.fetch_timeout_ms // 2
        node.notice_ms = now + interval
        for voter in sorted(node.log.voters - {node.number}):
            if not node.leads:
                self.send(node.number, voter, events.FindLeader(voter, node.number))
            elif voter not in node.progress or node.progress[voter].fetched_ms <= now - interval:
                self.send(node.number, voter, events.LearnLeader(voter, node.epoch))

    def find_leader(self, receiver: int, asker: int, _now: int = 0) -> bool:
        """Let a node tell another one which leader it knows."""
        self.inform(receiver, asker)
        return True

    def end_role(self, node: Node, now: int) -> None:
        """End an election without a winner, or an epoch without fetches."""
        if node.role is Role.LEADER:
            self.resign(node.number, now)
        elif node.role is Role.RESIGNED:
            self.leave_role(node.number)
            node.become_unattached(node.epoch + 1, now)
            self.observer.leave_epoch(node.number)
        elif node.role is Role.PROSPECTIVE:
            self.lose(node, now)
        elif node.starts_elections:
            self.leave_role(node.number)
            self.start_election(node, now)
        else:
            self.miss_leader(node, now)

    def miss_leader(self, node: Node, now: int) -> None:
        """Let an observer ask for the leader while it fetches on, and no longer refuse pre-votes.

        It may have become a voter without knowing it.
        """
        node.timer = NEVER
        node.notice_ms = now
        if node.has_fetched and not self.settings.switches.observer_refuses_pre_votes:
            node.has_fetched = False
            self.observer.miss_leader(node.number)

    # -- elections

    def start_election(self, node: Node, now: int) -> None:
        """Let a voter ask for pre-votes first."""
        if self.settings.switches.no_pre_vote:
            node.become_candidate(now)
        else:
            node.become_prospective(now)
        self.request_votes(node, now)
        self.observer.start_election(node.number)

    def request_votes(self, node: Node, now: int) -> None:
        """Send the requests of a round of votes or pre-votes, unless the node wins without the others."""
        self.ballots[node.number] = Ballot(elections.request_vote(node))
        if elections.has_won(node):
            self.win(node, now)
            return
        for voter in sorted(node.log.voters - {node.number}):
            self.send_vote(node.number, voter)

    def win(self, node: Node, now: int) -> None:
        """Become a candidate after a pre-vote, or the leader after a vote."""
        self.leave_role(node.number)
        if node.role is Role.PROSPECTIVE:
            node.become_candidate(now)
            self.request_votes(node, now)
        else:
            replication.start_epoch(node, now)
            self.leaders[node.epoch] = node.number
            self.effects.append(Timer(node.number, 1, events.Flush(node.number)))

    def lose(self, node: Node, now: int) -> None:
        """End a pre-vote, or wait a while before the next election."""
        if node.role is Role.PROSPECTIVE:
            self.leave_role(node.number)
            elections.lose_pre_vote(node, now)
            self.observer.lose_pre_vote(node.number)
        else:
            elections.back_off(node, now)

    def send_vote(self, candidate: int, voter: int, _now: int = 0) -> bool:
        """Send the request for a vote, again if it or its response was lost."""
        if not self.awaits_vote(candidate, voter):
            return False
        again = events.SendVote(candidate, voter)
        self.effects.append(Message(candidate, voter, events.HandleVote(voter, candidate), again))
        return True

    def awaits_vote(self, candidate: int, voter: int) -> bool:
        """Whether a response to a node's last vote request would count."""
        ballot = self.ballots.get(candidate)
        node = self.nodes[candidate]
        if node.role not in (Role.PROSPECTIVE, Role.CANDIDATE) or voter in node.granted or voter in node.refused:
            return False
        return ballot is not None and ballot.request == elections.request_vote(node)

    def handle_vote(self, voter: int, candidate: int, now: int) -> bool:
        """Deliver a request for a vote."""
        ballot = self.ballots.get(candidate)
        node = self.nodes[voter]
        if ballot is None:
            return False
        request = ballot.request
        if request.epoch < node.epoch:
            self.inform(voter, candidate)
            return False
        is_new_epoch = request.epoch > node.epoch
        had_vote = ballot.votes.get(voter)
        if is_new_epoch:
            self.leave_role(voter)
            node.become_unattached(request.epoch, now)
        ballot.votes[voter] = had_vote or elections.handle_vote(node, candidate, request, now)
        if is_new_epoch or ballot.votes[voter] != bool(had_vote):
            self.observer.handle_vote(voter, candidate)
        if node.leader is not None:
            self.inform(voter, candidate)
        again = events.SendVote(candidate, voter)
        self.effects.append(Message(voter, candidate, events.TakeVote(candidate, voter), again))
        self.follow_up(node, now)
        return True

    def take_vote(self, candidate: int, voter: int, now: int) -> bool:
        """Deliver the response to a request for a vote. A candidate that hears of a leader follows it instead."""
        ballot = self.ballots.get(candidate)
        node = self.nodes[candidate]
        if ballot is None or voter not in ballot.votes or not self.awaits_vote(candidate, voter):
            return False
        if ballot.votes[voter]:
            node.granted.add(voter)
            if elections.has_won(node):
                self.win(node, now)
            self.observer.take_vote(candidate, voter)
        else:
            node.refused.add(voter)
            if elections.has_lost(node):
                self.lose(node, now)
        self.follow_up(node, now)
        return True

    def learn_epoch(self, number: int, epoch: int, now: int) -> bool:
        """Let a node hear of an epoch that another one has entered.

        If events of a run were left out, there may be only earlier epochs. Then the last of them counts.
        """
        node = self.nodes[number]
        epoch = min(epoch, max(other.epoch for other in self.nodes.values()))
        if epoch <= node.epoch:
            return False
        self.leave_role(number)
        node.become_unattached(epoch, now)
        self.observer.learn_epoch(number, epoch)
        self.follow_up(node, now)
        return True

    def learn_leader(self, number: int, epoch: int, now: int) -> bool:
        """Let a node hear who leads an epoch. If events of a run were left out, it may be an earlier one."""
        if epoch not in self.leaders:
            epoch = max((earlier for earlier in self.leaders if earlier < epoch), default=0)
        node = self.nodes[number]
        leader = self.leaders.get(epoch)
        if leader is None or not elections.must_follow(node, epoch, leader):
            return False
        self.leave_role(number)
        node.become_follower(epoch, leader, now)
        self.observer.learn_leader(number, epoch)
        self.follow_up(node, now)
        return True

    def resign(self, leader: int, now: int) -> bool:
        """Let a leader resign, and name its successors to the other voters."""
        node = self.nodes[leader]
        if not node.leads:
            return False
        self.leave_role(leader)
        node.become_resigned(now)
        self.observer.resign(leader)
        for position, voter in enumerate(node.successors):
            self.send(leader, voter, events.HearResignation(voter, node.epoch, position, len(node.successors)))
        self.follow_up(node, now)
        return True

    def hear_resignation(self, voter: int, epoch: int, position: int, successors: int, now: int) -> bool:
        """Let a follower hear that its leader has resigned."""
        node = self.nodes[voter]
        if epoch not in self.leaders or (node.role, node.epoch) != (Role.FOLLOWER, epoch):
            return False
        node.timer = now + elections.succession_delay(node, position, successors)
        self.follow_up(node, now)
        return True

    # -- the leader's log

    def append(self, leader: int, now: int) -> bool:
        """Let a client write to a node that believes that it is the leader."""
        node = self.nodes[leader]
        if not node.leads:
            return False
        replication.append(node, (self.values,))
        self.values += 1
        self.observer.append(leader)
        self.publish(node, now)
        return True

    def publish(self, node: Node, now: int) -> None:
        """Flush what a leader has appended, and respond to the fetches that have waited for it."""
        self.effects.append(Timer(node.number, 1, events.Flush(node.number)))
        for follower in sorted(self.parked[node.number]):
            self.complete_parked(node.number, follower, now)

    def flush(self, leader: int, now: int) -> bool:
        """Let a leader flush its log."""
        node = self.nodes[leader]
        if not node.leads or node.log.flushed == node.log.end_offset:
            return False
        node.log.flush()
        replication.advance_high_watermark(node)
        self.observer.flush(leader)
        self.follow_commit(node, now)
        return True

    def follow_commit(self, node: Node, now: int) -> None:
        """Apply what a leader has committed. If that is its own removal, it resigns."""
        replication.apply_committed(node)
        if voters.is_removed(node):
            self.resign(node.number, now)

    def add_voter(self, leader: int, voter: int, now: int) -> bool:
        """Let an operator add a voter."""
        node = self.nodes[leader]
        if not voters.add_voter(node, voter, now):
            return False
        self.observer.add_voter(leader, voter)
        self.publish(node, now)
        return True

    def remove_voter(self, leader: int, voter: int, now: int) -> bool:
        """Let an operator remove a voter."""
        node = self.nodes[leader]
        if not voters.remove_voter(node, voter, now):
            return False
        self.observer.remove_voter(leader, voter)
        self.publish(node, now)
        return True

    # -- fetches

    def handle_fetch(self, follower: int, now: int) -> bool:
        """Deliver a fetch. If there is nothing to fetch yet, the leader counts it, and responds later."""
        fetch = self.fetches.get(follower)
        if fetch is None or fetch.response is not None:
            return False
        leader = self.nodes[fetch.receiver]
        is_refused = self.settings.switches.removed_voter_is_refused and follower not in leader.log.voters
        if not leader.leads or fetch.request.epoch != leader.epoch or is_refused:
            self.inform(leader.number, follower)
            self.send(leader.number, follower, events.RefuseFetch(follower))
            return False
        if replication.has_news(leader, fetch.request):
            return self.complete_parked(leader.number, follower, now)
        previous_offset = leader.progress.get(follower, NO_PROGRESS).end_offset
        replication.count_fetch(leader, follower, fetch.request, now)
        self.parked[leader.number].add(follower)
        self.observer.park_fetch(leader.number, follower)
        if fetch.request.offset != previous_offset and not fetch.request.is_impostor:
            self.observer.handle_fetch(leader.number, follower)
        wait_ms = self.settings.fetch_wait_max_ms
        self.effects.append(Timer(leader.number, wait_ms, events.CompleteParked(leader.number, follower)))
        self.follow_commit(leader, now)
        return True

    def complete_parked(self, number: int, follower: int, now: int) -> bool:
        """Respond to a fetch, with what there is."""
        fetch = self.fetches.get(follower)
        leader = self.nodes[number]
        if fetch is None or fetch.response is not None or fetch.receiver != number or not leader.leads:
            return False
        if fetch.request.epoch != leader.epoch:
            return False
        self.parked[number].discard(follower)
        fetch.response = replication.serve_fetch(leader, follower, fetch.request, now)
        self.observer.handle_fetch(number, follower)
        self.effects.append(Message(number, follower, events.TakeResponse(follower), events.SendFetch(follower)))
        self.follow_commit(leader, now)
        return True

    def refuse_fetch(self, follower: int, _now: int = 0) -> bool:
        """Let a follower hear that its fetch has failed. It tries again a little later."""
        self.effects.append(Timer(follower, self.settings.retry_backoff_ms, events.SendFetch(follower)))
        return True

    def take_response(self, follower: int, now: int) -> bool:
        """Deliver the response to a fetch."""
        fetch = self.fetches.get(follower)
        node = self.nodes[follower]
        if fetch is None or fetch.response is None:
            return False
        is_current = node.role is Role.FOLLOWER and fetch.request.epoch == node.epoch
        if not is_current or not replication.can_take(node, fetch.response):
            return False
        del self.fetches[follower]
        replication.take_response(node, fetch.response)
        replication.note_fetched(node, now)
        self.observer.take_response(follower, fetch.request.offset)
        replication.apply_committed(node)
        self.follow_up(node, now)
        return True

    # -- disks

    def take_snapshot(self, number: int, _now: int = 0) -> bool:
        """Let a node replace the start of its log by a snapshot."""
        if not snapshots.take_snapshot(self.nodes[number]):
            return False
        self.observer.take_snapshot(number)
        return True

    def restart(self, number: int, lost: int, now: int) -> bool:
        """Restart a node. It loses up to `lost` entries that it has not flushed."""
        node = self.nodes[number]
        self.leave_role(number)
        kept = max(node.log.flushed, node.log.end_offset - lost)
        replication.reopen_log(node, kept)
        if node.leader == number and self.settings.switches.leader_resumes_epoch:
            self.win(node, now)
        else:
            elections.start(node, now)
        self.wakes[number] = NEVER
        if node.role is Role.CANDIDATE:
            self.request_votes(node, now)
        self.observer.restart(number, kept)
        self.follow_up(node, now)
        return True

    def lose_disk(self, number: int, now: int) -> bool:
        """Restart a node with an empty disk. This can happen to it only once."""
        node = self.nodes[number]
        if node.has_lost_disk:
            return False
        self.leave_role(number)
        replication.replace_disk(node)
        fetch = self.fetches.get(number)
        if fetch is not None:  # what the lost disk has acknowledged does not count any more
            fetch.request = fetch.request._replace(is_impostor=node.is_impostor)
        elections.start(node, now)
        self.wakes[number] = NEVER
        self.observer.lose_disk(number)
        self.follow_up(node, now)
        return True


QUORUM_HANDLERS: Final = Handlers[Quorum]()
QUORUM_HANDLERS.on(events.Poll, lambda quorum, e, now: quorum.poll(e.node, e.wake, now))
QUORUM_HANDLERS.on(events.FindLeader, lambda quorum, e, now: quorum.find_leader(e.node, e.asker, now))
QUORUM_HANDLERS.on(events.SendVote, lambda quorum, e, now: quorum.send_vote(e.node, e.voter, now))
QUORUM_HANDLERS.on(events.HandleVote, lambda quorum, e, now: quorum.handle_vote(e.node, e.candidate, now))
QUORUM_HANDLERS.on(events.TakeVote, lambda quorum, e, now: quorum.take_vote(e.node, e.voter, now))
QUORUM_HANDLERS.on(events.LearnEpoch, lambda quorum, e, now: quorum.learn_epoch(e.node, e.epoch, now))
QUORUM_HANDLERS.on(events.LearnLeader, lambda quorum, e, now: quorum.learn_leader(e.node, e.epoch, now))
QUORUM_HANDLERS.on(events.Resign, lambda quorum, e, now: quorum.resign(e.node, now))
QUORUM_HANDLERS.on(
    events.HearResignation,
    lambda quorum, e, now: quorum.hear_resignation(e.node, e.epoch, e.position, e.successors, now),
)
QUORUM_HANDLERS.on(events.SendFetch, lambda quorum, e, now: quorum.send_fetch(e.node, now))
QUORUM_HANDLERS.on(events.HandleFetch, lambda quorum, e, now: quorum.handle_fetch(e.node, now))
QUORUM_HANDLERS.on(events.CompleteParked, lambda quorum, e, now: quorum.complete_parked(e.node, e.follower, now))
QUORUM_HANDLERS.on(events.RefuseFetch, lambda quorum, e, now: quorum.refuse_fetch(e.node, now))
QUORUM_HANDLERS.on(events.TakeResponse, lambda quorum, e, now: quorum.take_response(e.node, now))
QUORUM_HANDLERS.on(events.Append, lambda quorum, e, now: quorum.append(e.node, now))
QUORUM_HANDLERS.on(events.Flush, lambda quorum, e, now: quorum.flush(e.node, now))
QUORUM_HANDLERS.on(events.AddVoter, lambda quorum, e, now: quorum.add_voter(e.node, e.voter, now))
QUORUM_HANDLERS.on(events.RemoveVoter, lambda quorum, e, now: quorum.remove_voter(e.node, e.voter, now))
QUORUM_HANDLERS.on(events.TakeSnapshot, lambda quorum, e, now: quorum.take_snapshot(e.node, now))
QUORUM_HANDLERS.on(events.Restart, lambda quorum, e, now: quorum.restart(e.node, e.lost, now))
QUORUM_HANDLERS.on(events.LoseDisk, lambda quorum, e, now: quorum.lose_disk(e.node, now))
