"""The history of applications with transactions, while planned things go wrong: what the recipes record.

Source: ours.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from msgspec import structs

from logproof.checkers.runs.cluster import ClusterRun
from logproof.checkers.runs.judges.transaction_history import events_of_transactions
from logproof.checkers.runs.scenarios.planned_faults import FaultInjector
from logproof.checkers.runs.scenarios.recording import (
    EVENTS_AT_ONCE,
    EVENTS_MAX,
    NETWORK,
    Applications,
    ClientRecording,
    Scenario,
    number_from_0,
)
from logproof.checkers.simulation.choices import Choices, choices_from_seed
from logproof.checkers.simulation.world.world import World
from logproof.model.client import events
from logproof.model.client.processor import Processor
from logproof.model.client.transactional_producer import Phase
from logproof.model.deployment import Deployment
from logproof.model.events import Event
from logproof.model.protocol import TransactionalProduceRequest

MILLION = 1_000_000
LAST_MS = 60_000
"""For so long after the last input, everybody may try to finish."""


@dataclass(frozen=True, slots=True)
class Mishaps:
    """The probability of each mishap of a processor, for each send of an input."""

    abort_share: float = 0.0
    crash_share: float = 0.0
    takeover_share: float = 0.0
    delays_a_record: bool = False
    """Whether one record arrives only when its transaction is aborted and its application has ended for good."""


class Users(Applications):
    """Applications that send inputs, and what happens to the processors."""

    def __init__(self, cluster: Deployment, scenario: Scenario, mishaps: Mishaps, choices: Choices) -> None:
        super().__init__(cluster, scenario, choices)
        self.mishaps = mishaps

    def next_request(self) -> Event | None:
        """Send, or let something happen to a processor that has a transaction."""
        busy, mishaps = [it for it in self.cluster.processors if it.attempt is not None], self.mishaps
        if busy and self.sends < self.scenario.sends:
            victim, draw = self.choices.pick(busy, "processor"), self.choices.choose(MILLION, "mishap") / MILLION
            twins = (it for it in self.cluster.processors if it.transactional_id == victim.transactional_id)
            for share, mishap in (
                (mishaps.abort_share, events.AbortTransaction(victim.number)),
                (mishaps.crash_share, events.RestartClient(victim.number)),
                (mishaps.takeover_share, events.TakeOver(next(it for it in twins if it is not victim).number)),
            ):
                if (draw := draw - share) < 0:
                    return mishap
        event = super().next_request()
        return structs.replace(event, topic="t") if isinstance(event, events.Send) else event


def delay_a_record(world: World, victim: Processor) -> None:
    """Let a processor abort while its next record is cut off, and end. Then deliver the record."""
    while victim.producer.phase is not Phase.ADDING or len(victim.producer.additions) > 1:
        world.run(len(world.plan) + 1)
    cut, world.cut = world.cut, frozenset((victim.number, broker) for broker in range(victim.brokers))
    late: list[Event] = []
    while not late:
        world.run(len(world.plan) + 1)
        sent = ((n, it) for n, it in victim.exchanges.items() if isinstance(it.request, TransactionalProduceRequest))
        late = [events.HandleRequest(victim.number, number, exchange.broker) for number, exchange in sent]
    world.cut = cut
    world.perform(events.AbortTransaction(victim.number))
    while victim.attempt is not None:
        world.run(len(world.plan) + 1)
    world.perform(events.Vanish(victim.number))
    world.after(1000, lambda: world.perform(late[0]))


def record_transactions(scenario: Scenario, mishaps: Mishaps, seed: int) -> ClientRecording:
    """Run a scenario to its end, and record what all applications see."""
    choices, run = choices_from_seed(seed), ClusterRun(scenario.system, has_specs=False)
    users = Users(run.system, scenario, mishaps, choices)
    world = World(run, users, NETWORK, choices)
    injector = FaultInjector(world, run.system, list(scenario.faults), lambda: users.sends, scenario.sends)
    if scenario.faults:
        injector.look()
    if mishaps.delays_a_record:
        delay_a_record(world, run.system.processors[0])
    while (users.sends < scenario.sends or injector.is_active) and len(world.plan) < EVENTS_MAX:
        world.run(len(world.plan) + EVENTS_AT_ONCE)
    end_ms = world.now + LAST_MS
    while run.pending() and world.now < end_ms:
        world.run(len(world.plan) + EVENTS_AT_ONCE)
    injector.note_missing(len(scenario.faults))
    found = events_of_transactions(run.system, run.watchers.keys, injector.notes)
    history = tuple((now, replace(event, process=number_from_0(event.process))) for now, event in found)
    return ClientRecording(history, scenario.system, NETWORK, mishaps.delays_a_record or not run.pending())
