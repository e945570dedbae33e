"""The controllers on their quorum, without brokers. What they know and answer must follow from the committed log."""

from functools import partial

from logproof.model.cluster.controller_quorum import ControllerQuorum
from logproof.model.cluster.events import CheckSessions, ElectFirstLeaders, Register, WriteNoOp
from logproof.model.cluster.settings import Settings
from logproof.model.controller.metadata import BrokerChange, Metadata
from logproof.model.events import Timer
from logproof.model.quorum import events
from logproof.model.quorum.observer import Observer
from tests.guarantees.quorum_network import QuorumNetwork

STEPS, BROKERS = 500, range(3)


class ControllersWalk:
    """A decision registers a broker, or is a NoOpRecord. So the metadata count the registrations in a log."""

    def __init__(self, seed):
        self.network = QuorumNetwork(seed)
        settings, first = Settings(len(BROKERS), quorum=self.network.settings), Metadata([0] * len(BROKERS))
        self.controllers = ControllerQuorum(settings, first, self.take_effect, self.network.effects, Observer())
        self.nodes, self.causes, self.effective = self.controllers.quorum.nodes, [], []
        self.log, self.known, self.epochs = [], 0, {}
        """The causes of the committed entries, how many of them brokers know, and when each was last active."""
        self.owed, self.answered = {}, set()
        """Each request with its controller, the epoch and the end of the log, and those that were answered."""
        self.network.collect()

    def take_effect(self, records, cause):
        assert records == (BrokerChange(cause.broker, is_fenced=True, is_new_session=True),), "QUO-2: its records"
        self.effective.append(cause)

    def decide(self, number):
        node, broker = self.nodes[number], self.network.pick(None, *BROKERS)
        cause = WriteNoOp(number, node.epoch) if broker is None else Register(broker, len(self.causes), None)
        records = () if broker is None else (BrokerChange(broker, is_fenced=True, is_new_session=True),)
        if self.network.pick(0, 1, 1):
            self.causes.append(cause)
            self.known = len(self.log)
            self.controllers.append(number, records, cause)
        request = len(self.owed)
        self.owed[request] = number, node.epoch, node.log.end_offset
        self.controllers.answer(number, partial(self.answered.add, request))

    def causes_in(self, node, start, end):
        return [self.causes[it.value] if it.value >= 0 else None for it in node.log.read(start, end - start)]

    def walk(self):
        for _ in range(STEPS):
            event, answered = self.network.next_event(self.nodes), set(self.answered)
            if not isinstance(event, events.Append):
                self.controllers.perform(event, self.network.now)
            elif self.controllers.active(event.node):
                self.decide(event.node)
            timers = {it.event for it in self.network.collect() if isinstance(it, Timer)}
            for node in self.nodes.values():
                self.log += self.causes_in(node, len(self.log), node.applied) if node.applied > len(self.log) else ()
            for number, node in self.nodes.items():
                self.check_controller(number, node, timers)
            self.check_cluster(self.answered - answered)

    def check_controller(self, number, node, timers):
        def sessions(causes):
            return [sum(getattr(it, "broker", None) == broker for it in causes) for broker in BROKERS]

        known, active = self.log[: node.applied], self.controllers.active(number)
        assert self.controllers.members[number].committed.broker_epochs == sessions(known), "QUO-2: it has its log"
        assert self.controllers.is_up_to_date(number) == (known == self.log), "QUO-2: it knows whether that is all"
        is_due = node.leads and node.log.epoch_before(node.applied) == node.epoch
        assert bool(active) == is_due, "QUO-6: a leader is active once it has committed an entry of its epoch"
        if active:
            written = known + self.causes_in(node, node.applied, node.log.end_offset)
            assert (active.epoch, active.metadata.broker_epochs) == (node.epoch, sessions(written)), "QUO-2: its state"
        if active and self.epochs.get(number) != node.epoch:
            self.epochs[number] = node.epoch
            work = {CheckSessions(number, node.epoch), WriteNoOp(number, node.epoch), ElectFirstLeaders(number)}
            assert work <= timers, "QUO-6: a new controller begins its regular work"

    def check_cluster(self, answered):
        controllers = self.controllers
        assert self.effective == [it for it in self.log if isinstance(it, Register)], "QUO-2: decisions count once"
        assert controllers.newest == max(self.epochs, key=self.epochs.get, default=min(self.nodes)), "QUO-1: the newest"
        unread = {it.broker for it in self.log[self.known :] if isinstance(it, Register)}
        refused = {it for it in BROKERS if not controllers.can_unfence(controllers.newest, it)}
        assert refused == unread, "REP-8: a broker is unfenced once it has read its registration, and not before"
        assert controllers.has_news(controllers.newest) == bool(unread), "REP-8: it gets the next entry for that"
        for request, (number, epoch, end) in self.owed.items():
            node = self.nodes[number]
            is_due = node.leads and node.epoch == epoch and node.applied >= end
            if request in answered:
                assert node.epoch == epoch and node.applied >= end, "QUO-2: a response follows the commit"  # noqa: PT018
            assert request in self.answered or not is_due, "QUO-6: and does not wait for more"
