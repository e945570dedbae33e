"""Records what producers and consumers see, for as many operations as needed. No spec judges these runs.

A seed draws the cluster and its faults, or a scenario says what the cluster is like, and what goes wrong when. Then the
cluster and its clients have the timeouts of a real one, in simulated time, so that a run of a minute takes about a
second. The chance that is left decides the latencies, and who sends how much.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import chain
from operator import itemgetter
from typing import Final

from logproof.checkers.history.formats import json_lines_writer
from logproof.checkers.runs.cluster import HEALING_EVENTS
from logproof.checkers.runs.judges.client_history import events_of, place_events
from logproof.checkers.runs.judges.complaints import read_all
from logproof.checkers.runs.judges.convergence import is_done
from logproof.checkers.runs.judges.ledger import Ledger
from logproof.checkers.runs.known_switches import NO_BUGS, Bugs
from logproof.checkers.runs.random_runs import draw_clients, draw_cluster
from logproof.checkers.runs.scenarios.planned_faults import FaultInjector, PlannedFault
from logproof.checkers.runs.users import ClusterUsers, Nobody
from logproof.checkers.simulation.choices import Choices, choices_from_seed
from logproof.checkers.simulation.world.faults import Faults, draw_faults
from logproof.checkers.simulation.world.recipes import CALM
from logproof.checkers.simulation.world.world import World
from logproof.model.client.applications import Delivered
from logproof.model.client.events import Send
from logproof.model.cluster.events import Restart
from logproof.model.deployment import Deployment, System
from logproof.model.events import CLIENT, Event
from logproof.model.protocol import ACKS_ALL

EVENTS_PER_OPERATION_MAX: Final = 1000
"""With fewer operations than this allows, the cluster does not serve its clients any more."""
KEYS: Final = 1 << 16
NETWORK: Final = replace(CALM, timeout_ms=1000)
EVENTS_AT_ONCE: Final = 200
EVENTS_MAX: Final = 5_000_000
"""If a run has not ended after so many events, the cluster does not serve its clients any more."""


@dataclass(frozen=True, slots=True)
class ClientRecording:
    """A history with the time of each event in ms, and how it came about."""

    events: Sequence[tuple[int, json_lines_writer.Event]]
    system: System
    faults: Faults
    is_complete: bool
    """Whether every record has an outcome and every consumer has read everything."""


def record_clients(seed: int, operations: int, bugs: Bugs = NO_BUGS, acks: int = ACKS_ALL) -> ClientRecording:
    """Run a cluster until its clients have done so many operations. Then end the faults, and let them finish."""
    choices = choices_from_seed(seed)
    settings = replace(draw_cluster(seed, choices, bugs, choices.between(2, 4, "brokers")), disk=None, quorum=None)
    system, faults = Deployment(draw_clients(choices, settings, bugs, acks)), draw_faults(choices)
    world = World(system, ClusterUsers(system, choices), faults, choices)
    limit = operations * EVENTS_PER_OPERATION_MAX
    while len(world.plan) < limit and sum(not isinstance(item, Delivered) for item in system.seen) < operations:
        world.run(len(world.plan) + EVENTS_AT_ONCE)
    world.calm_down()
    limit = len(world.plan) + HEALING_EVENTS
    while not is_done(system) and len(world.plan) < limit:
        world.run(len(world.plan) + EVENTS_AT_ONCE)
    return ClientRecording(tuple(events_of(system.seen)), system.system, faults, is_done(system))


@dataclass(frozen=True, slots=True)
class Scenario:
    """A cluster, its clients, how busy they are, and what goes wrong."""

    system: System
    faults: tuple[PlannedFault, ...]
    sends: int
    """How often all applications together send records."""
    records_at_once_max: int = 4
    send_interval_ms: int = 10
    """The mean time from one send to the next, while an application is ready to send."""


class Applications(Nobody):
    """The users of the cluster: they only send records. See `world.Inhabitants`."""

    def __init__(self, cluster: Deployment, scenario: Scenario, choices: Choices) -> None:
        """Nobody has sent anything yet."""
        self.cluster, self.scenario, self.choices = cluster, scenario, choices
        self.request_interval_ms = scenario.send_interval_ms
        self.sends = 0

    def next_request(self) -> Event | None:
        """Let an application send, if it knows the outcome of all that it has sent before."""
        idle = [sender.number for sender in self.cluster.senders if not sender.pending]
        if not idle or self.sends == self.scenario.sends:
            return None
        self.sends += 1
        records = self.choices.between(1, self.scenario.records_at_once_max, "records")
        topic = self.choices.pick(self.scenario.system.cluster.topics, "topic")
        key = self.choices.choose(KEYS, "key") if topic.partitions > 1 else None
        return Send(self.choices.pick(idle, "producer"), records, topic.name, key)

    def restart(self, node: int) -> Event:
        """Restart a broker that was killed. Its machine went on, so its log has lost nothing."""
        return Restart(node, 0)


def number_from_0(process: int | str) -> int | str:
    """The number of a client in the history, where there are no other nodes. Names stay as they are."""
    return process - CLIENT if isinstance(process, int) else process


def record_scenario(scenario: Scenario, seed: int) -> ClientRecording:
    """Run a scenario to its end, and record what the clients see. At last, somebody reads all partitions."""
    choices = choices_from_seed(seed)
    ledger = Ledger()
    cluster = Deployment(scenario.system, ledger)
    applications = Applications(cluster, scenario, choices)
    world = World(cluster, applications, NETWORK, choices)
    injector = FaultInjector(world, cluster, list(scenario.faults), lambda: applications.sends, scenario.sends)
    if scenario.faults:
        injector.look()

    def goes_on() -> bool:
        has_work = applications.sends < scenario.sends or injector.is_active
        return (has_work or not is_done(cluster)) and len(world.plan) < EVENTS_MAX

    while goes_on():
        world.run(len(world.plan) + EVENTS_AT_ONCE)
    injector.note_missing(len(scenario.faults))
    cluster.seen += list(read_all(cluster, world.now))
    placed = sorted(chain(place_events(cluster.seen, ledger.keys, is_durable=True), injector.notes), key=itemgetter(0))
    events = tuple((now, replace(event, process=number_from_0(event.process))) for _, now, event in placed)
    return ClientRecording(events, scenario.system, NETWORK, is_done(cluster))
