"""Records what the clients of a scenario see, for `logproof record cluster`. No spec follows these runs.

The faults have the names and the effects of those that `logproof record kafka` causes.

Source: `systems.brokers.apache_kafka`, which does the same to real brokers.
"""

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from operator import itemgetter
from typing import Final

from logproof.checkers.history.formats.json_lines_writer import Event
from logproof.checkers.history.missing_faults import FAULT_BEGINS, MISSING_FAULTS, describe_missing
from logproof.checkers.simulator.actions import RETRY_MS, Action, Leader, When, name_nodes, nodes_of
from logproof.checkers.simulator.check import Check, combine
from logproof.checkers.simulator.history.groups import COORDINATOR, PRODUCER, GroupHistory
from logproof.checkers.simulator.history.recorder import Recorder
from logproof.checkers.simulator.network.links import both_ways
from logproof.checkers.simulator.rebalances.questions import name_of
from logproof.checkers.simulator.run import Role, Run
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.client import events
from logproof.model.client.applications import Delivered
from logproof.model.client.fetcher import Records
from logproof.model.client.group_member import GroupMember
from logproof.model.client.producer_batch import SendOutcome
from logproof.model.cluster.observer import GroupObserver
from logproof.model.declarations.hooks import listener
from logproof.model.deployment import System
from logproof.model.events import CLIENT
from logproof.model.protocol import TransactionalProduceRequest

EVENTS_AT_ONCE: Final = 200
EVENTS_UNTIL_A_SUCCESS: Final = 400
EVENTS_MAX: Final = 5_000_000
"""If a run has not ended after this many events, the cluster does not serve its clients any more."""
HEALING_EVENTS_MAX: Final = 500_000
ALONE_MS: Final = 2000
"""How long a leader serves clients as the last replica in sync, before it is paused."""


@dataclass(frozen=True)
class PauseLastReplica(Action):
    """Stop the replication until only the leader is in sync. Later, let it hang, and connect the others."""

    target: Leader
    duration_ms: int

    def apply(self, run: Run) -> bool:
        partition = self.target.partition(run)
        nodes = nodes_of(run, self.target)
        if partition is None or not nodes:
            return False
        links = both_ways((nodes[0], other) for other in run.roles[Role.BROKERS] if other != nodes[0])
        run.cut(links)
        run.note(FAULT_BEGINS, "pause_last_replica")
        connect = run.begin_fault(text=None, duration_ms=None, end=partial(run.connect, links))
        run.noted_faults += 1  # by hand, so that the history shows no healing between the cut and the pause

        def pause() -> None:
            connect()
            run.noted_faults -= 1
            run.scheduler.pause(nodes[0])
            text = f"stopped replication until only {name_nodes(run, self.target, nodes)}, was in sync, and paused it"
            run.begin_fault(text, self.duration_ms, partial(run.scheduler.resume, nodes[0]))

        def wait() -> None:
            if partition.newest.isr == set(nodes):
                run.scheduler.after(ALONE_MS, pause)
            else:
                run.scheduler.after(RETRY_MS, wait)

        wait()
        return True


@dataclass(frozen=True)
class OutliveTransaction(Action):
    """Hold back the request that triggers this until the first processor has aborted its transaction and is gone."""

    def apply(self, run: Run) -> bool:
        late = run.arriving
        victim = run.deployment.processors[0]
        if late is None or late.client != victim.number:
            return False
        assert isinstance(victim.exchanges[late.correlation_id].request, TransactionalProduceRequest)

        def end() -> None:
            if victim.attempt is None:
                run.scheduler.perform(events.Vanish(victim.number))
                run.scheduler.after(1000, partial(run.scheduler.perform, late))
            else:
                run.scheduler.after(1, end)

        run.arriving = None
        run.scheduler.perform(events.AbortTransaction(victim.number))
        end()
        return True


class Members(GroupObserver):
    """Counts the polls of a group that return records, and adds to its history when a consumer has died."""

    def __init__(self, run: Run, history: GroupHistory) -> None:
        self.run = run
        self.history = history

    @listener
    def poll(self, _consumer: GroupMember, records: list[Records]) -> None:
        """An application has polled."""
        if records:
            self.run.polls += 1

    @listener
    def stop(self, consumer: GroupMember) -> None:
        """An application stops, and is about to start again."""
        self.history.add(Event("info", name_of(consumer.client), "crash"))


class RecordedGroup(Check):
    """Records the history of a system's only group, and checks nothing."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.history = GroupHistory(run.log_tracker, run.system.cluster.groups[0], lambda: run.now)

    @listener
    def observe_group(self, _group_id: str) -> GroupObserver:
        return combine(GroupObserver, (Members(self.run, self.history), self.history))


@dataclass(frozen=True, slots=True)
class Recording:
    """A history, and how it came about."""

    recorder: Recorder
    system: System
    is_complete: bool
    """Whether every record has an outcome and every consumer has read everything."""


def record(scenario: Scenario, seed: int, is_done: Callable[[Simulation], bool], rest_ms: int = 0) -> Recording:
    """Run a scenario until its clients have done enough and its planned faults are over. Then let them finish.

    For `rest_ms` before that, the workload and the faults are over, too.
    """
    simulation = Simulation(scenario, seed)
    run = simulation.state
    planned = [fault for fault in scenario.faults if isinstance(fault.when, When) and fault.when.is_alone]

    def is_over() -> bool:
        return is_done(simulation) and not (planned and run.noted_faults)

    while not is_over() and len(run.events) < EVENTS_MAX:
        simulation.run_events(EVENTS_AT_ONCE)
    missing = describe_missing(len(planned), sum(fault not in simulation.unapplied for fault in planned))
    run.is_healed = True
    simulation.run_for(rest_ms)
    simulation.heal(events_max=HEALING_EVENTS_MAX)
    if missing:
        run.note(MISSING_FAULTS, missing)
    is_complete = not simulation.violations and not run.expected_stalls
    if not planned:
        run.notes.entries.clear()
    if run.system.cluster.groups:
        recorder = name_processes(simulation.check(RecordedGroup).history, run.notes)
    else:
        recorder = number_processes(in_time_order(simulation.recorder))
    return Recording(recorder, run.system, is_complete)


def has_early_success(scenario: Scenario, seed: int) -> bool:
    """Whether a send of a run is acknowledged soon."""
    simulation = Simulation(scenario, seed)
    simulation.run_events(EVENTS_UNTIL_A_SUCCESS)
    deliveries = (item.delivery for item in simulation.deployment.seen if isinstance(item, Delivered))
    return any(delivery.outcome is SendOutcome.ACKNOWLEDGED for delivery in deliveries)


@dataclass
class EnoughOperations:
    """Tells whether a run has had so many sends and polls."""

    missing: int
    counted: int = 0
    """How much of what the applications have seen is counted."""

    def __call__(self, simulation: Simulation) -> bool:
        new = simulation.deployment.seen[self.counted :]
        self.counted += len(new)
        self.missing -= sum(not isinstance(item, Delivered) for item in new)
        return self.missing <= 0


def in_time_order(recorder: Recorder) -> Recorder:
    """Sort by time the faults and the invokes of polls that lie between the same two things that clients have seen."""
    events = sorted(recorder.events(), key=itemgetter(0))
    return Recorder((position, now, event) for position, (now, event) in enumerate(events))


def number_processes(recorder: Recorder) -> Recorder:
    """Number the clients of a history from 0, since it has no other nodes."""
    return Recorder(
        (position, now, replace(event, process=event.process - CLIENT) if isinstance(event.process, int) else event)
        for position, now, event in recorder.entries
    )


def name_processes(history: GroupHistory, notes: Recorder) -> Recorder:
    """The history of a group, with the faults. A consumer has a letter, and each of its processes a name."""
    history.write_records()
    names: dict[int | str, str] = {-client: name_of(client) for client in history.identities}
    names[PRODUCER] = "producer"
    uses = Counter[str]()
    for process, (client, partition) in enumerate(history.processes, 1):
        doing = "asks the coordinator" if partition is None else f"reads {history.keys[partition]}"
        name = "the coordinator removes offsets" if client == COORDINATOR else f"{name_of(client)} {doing}"
        uses[name] += 1
        names[process] = name if uses[name] == 1 else f"{name} #{uses[name]}"
    all_events = (*history.recorder.events(), *notes.events())
    return Recorder(
        (now, now, replace(event, process=names.get(event.process, event.process))) for now, event in all_events
    )
