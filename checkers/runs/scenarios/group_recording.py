"""Records what the applications of a consumer group see while its members die and brokers fail.

The history has the same operations as one of a real cluster: records are sent and polled, consumers get and lose
partitions, and commit offsets. Each consumer has a letter. What it reads of a partition from one assignment to the
next is a process of its own, and so is each commit, since they overlap.

Left out: transactions; producers that wait for an answer.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from logproof.checkers.history.formats.json_lines_writer import Event
from logproof.checkers.history.missing_faults import FAULTS, MISSING_FAULTS, describe_missing
from logproof.checkers.runs.judges.convergence import is_done
from logproof.checkers.runs.judges.group_history import PRODUCER, HistoryWriter
from logproof.checkers.runs.judges.ledger import Ledger
from logproof.checkers.runs.scenarios.planned_faults import PlannedFault
from logproof.checkers.runs.scenarios.questions import Settings, name_of
from logproof.checkers.runs.scenarios.rebalances import OneGroup, system_of, write
from logproof.checkers.runs.users import Nobody
from logproof.checkers.simulation.choices import choices_from_seed
from logproof.checkers.simulation.world.recipes import CALM
from logproof.checkers.simulation.world.world import World
from logproof.model.client.fetcher import Records
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.settings import KAFKA
from logproof.model.cluster.settings import Settings as ClusterSettings
from logproof.model.deployment import Deployment
from logproof.model.group.partitions import PartitionSet, partitions_of
from logproof.model.protocol import Request

LOOK_MS: Final = 50
"""How often it is decided whether something goes wrong now."""
DOWNTIME_MS_MAX: Final = 2_000
EVENTS_AT_ONCE: Final = 200
EVENTS_MAX: Final = 2_000_000
"""If a run has not ended after so many events, the group does not process records any more."""
KINDS: Final = ("kill", "pause")
"""The faults of the broker that coordinates the group."""


@dataclass(frozen=True, slots=True)
class GroupWorkload:
    """A group, how much it does, and what goes wrong."""

    settings: Settings
    polls: int
    """So many polls return records, and then nothing new is sent."""
    crashes: int = 0
    """How many consumers die. A new process soon takes the place of each."""
    faults: tuple[PlannedFault, ...] = ()
    brokers: ClusterSettings = KAFKA


@dataclass(frozen=True, slots=True)
class GroupRecording:
    """What applications saw, with the time of each event in ms."""

    events: tuple[tuple[int, Event], ...]
    settings: Settings
    is_complete: bool
    """Whether all records are processed."""


class GroupRecorder(HistoryWriter):
    """Writes down when things happen, and gives the processes names that people can read."""

    def __init__(self, ledger: Ledger, clock: Callable[[], int]) -> None:
        """`clock` tells the time, which is the same for everybody."""
        super().__init__(ledger)
        self.clock, self.times = clock, list[int]()
        self.names: dict[int | str, str] = {PRODUCER: "producer"}
        self.uses = Counter[str]()
        """How many processes have had a name."""
        self.polls = 0

    def note(self, event: Event) -> None:
        """Add an event."""
        super().note(event)
        self.times.append(self.clock())

    def name(self, process: int, name: str) -> None:
        """Give a process a name that no other one has."""
        self.uses[name] += 1
        self.names[process] = name if self.uses[name] == 1 else f"{name} #{self.uses[name]}"

    def poll(self, consumer: GroupMember, records: list[Records]) -> None:
        """An application has received records, and has processed those of its last poll."""
        super().poll(consumer, records)
        self.polls += len(records) > 0

    def take(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        """A consumer begins to read partitions."""
        super().take(consumer, partitions)
        letter = self.names[-consumer.client] = name_of(consumer.client)
        for partition in partitions_of(partitions):
            self.name(self.readers[consumer.client, partition], f"{letter} reads {self.keys[partition]}")

    def send(self, consumer: GroupMember, number: int, request: Request) -> None:
        """A commit or a fetch of offsets begins."""
        first = self.processes + 1
        super().send(consumer, number, request)
        for process in range(first, self.processes + 1):
            self.name(process, f"{name_of(consumer.client)} asks the coordinator")

    def recording(self, settings: Settings, *, is_complete: bool) -> GroupRecording:
        """All that was written down."""
        named = (replace(event, process=self.names.get(event.process, event.process)) for event in self.events)
        return GroupRecording(tuple(zip(self.times, named, strict=True)), settings, is_complete)


class Misfortune:
    """Lets consumers die at random times, and brokers fail as planned."""

    def __init__(self, world: World, group: Deployment, recorder: GroupRecorder, workload: GroupWorkload) -> None:
        """Nothing has gone wrong yet."""
        self.world, self.group, self.recorder, self.workload = world, group, recorder, workload
        self.crashes, self.faults = 0, list(workload.faults)
        self.back_ms = dict[int, int]()
        """When a new process takes the place of each consumer that has died last."""
        self.ends_ms = 0
        """When the last fault ends."""

    @property
    def is_over(self) -> bool:
        """Whether nothing goes wrong any more."""
        return self.recorder.polls >= self.workload.polls and self.world.now >= self.ends_ms

    def look(self) -> None:
        """Let something go wrong if it is due."""
        polls, workload = self.recorder.polls, self.workload
        if polls < workload.polls:
            if self.crashes < workload.crashes * polls // workload.polls:
                self.crash_consumer()
            leader = self.group.cluster.partitions[workload.settings.partitions].state.leader
            is_calm = self.world.now >= self.ends_ms and leader is not None
            if self.faults and is_calm and polls >= self.faults[0].after_sends:
                assert leader is not None
                self.fail(leader, self.faults.pop(0))
        if not self.is_over:
            self.world.after(LOOK_MS, self.look)

    def crash_consumer(self) -> None:
        """Let the process of a consumer die."""
        choices, now = self.world.choices, self.world.now
        client = choices.pick([consumer.number for consumer in self.group.consumers], "consumer that dies")
        if self.back_ms.get(client, 0) < now:
            downtime_ms = choices.between(100, DOWNTIME_MS_MAX, "downtime in ms")
            self.back_ms[client] = now + downtime_ms
            self.crashes += 1
            self.recorder.note(Event("info", name_of(client), "crash"))
            self.world.crash_node(client, downtime_ms)

    def fail(self, leader: int, fault: PlannedFault) -> None:
        """Let the coordinator's broker fail for a while."""
        self.ends_ms = self.world.now + fault.duration_ms
        if fault.kind == "pause":
            self.world.pause_node(leader, fault.duration_ms)
        else:
            self.world.crash_node(leader, fault.duration_ms)
        did = "paused" if fault.kind == "pause" else "killed"
        self.note("fault", f"{did} broker {leader}, the coordinator")
        self.world.after(fault.duration_ms, partial(self.note, "heal", "all faults ended"))

    def note(self, function: str, text: str) -> None:
        """Add an event about faults to the history."""
        self.recorder.note(Event("info", FAULTS, function, text))


def record_group(workload: GroupWorkload, seed: int) -> GroupRecording:
    """Let a group do its work, and then let it process what is left."""
    settings, choices = workload.settings, choices_from_seed(seed)
    watcher = OneGroup(lambda ledger: GroupRecorder(ledger, lambda: world.now))
    group, recorder = Deployment(system_of(settings, workload.brokers), watcher), watcher.group
    assert isinstance(recorder, GroupRecorder)
    world = World(group, Nobody(), replace(CALM, timeout_ms=1000), choices)
    misfortune = Misfortune(world, group, recorder, workload)

    def produce() -> None:
        partition = choices.choose(settings.partitions, "partition")
        offset = watcher.ends[partition]
        write(world, group, (partition,))
        if watcher.ends[partition] > offset:
            recorder.produce(partition, offset)
        if not misfortune.is_over:
            world.after(choices.between(1, 2 * interval_ms, "time until the next record"), produce)

    interval_ms = max(settings.processing_ms // settings.partitions, 1)
    produce()
    misfortune.look()
    while (not misfortune.is_over or not is_done(group)) and len(world.plan) < EVENTS_MAX:
        world.run(len(world.plan) + EVENTS_AT_ONCE)
    missing = describe_missing(len(workload.faults), len(workload.faults) - len(misfortune.faults))
    if missing:
        misfortune.note(MISSING_FAULTS, missing)
    return recorder.recording(settings, is_complete=is_done(group))
