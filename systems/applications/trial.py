"""Runs an application once, on a new cluster, through the faults of a scenario, until its outcome is certain.

A message counts as lost only if the application is idle without it, and does not fetch it again after a restart. So
a slow application may be called stuck, but is never accused of a loss.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

from logproof.systems.applications.application import PARTITIONS, Application, Breach, Message, Task, identity_of
from logproof.systems.applications.faults import COMMITS, WRITES, Point, Scenario
from logproof.systems.applications.instances import OUTPUT, Instance
from logproof.systems.applications.process import last_lines
from logproof.systems.applications.saboteur import Saboteur
from logproof.systems.wire.control import Control

TICK_SECONDS: Final = 0.05
BATCH_RECORDS: Final = 2
"""A fetch gets so many records of a partition, so that there are moments between them."""
COMMIT_SECONDS: Final = 6.0
"""So long the run without faults waits for a commit. Clients commit by themselves every 5 s."""


class Pace(NamedTuple):
    """After how many seconds without a request an application counts as idle, and how long a request is held."""

    idle: float = 2.0
    hold: float = 0.0


@dataclass(frozen=True, slots=True)
class Outcome:
    """What came of a trial."""

    scenario: Scenario
    happened: Scenario
    """The faults whose requests came."""
    breach: Breach | None
    outputs: Counter[str]
    requests: Sequence[tuple[float, Point]]
    events: Sequence[tuple[float, str]]
    joins: str | None
    has_connected: bool
    printed: str
    """The last lines of the application."""

    @property
    def pace(self) -> Pace:
        """That of an application that has run without faults."""
        times = [time for time, point in self.requests if point.api not in COMMITS]
        gaps = [later - earlier for earlier, later in pairwise(times)]
        first_write = next((time for time, point in self.requests if point.api in WRITES), 0.0)
        commit = next((time for time, point in self.requests if point.api in COMMITS and time > first_write), 0.0)
        return Pace(1.0 + 2 * max(gaps, default=0.0), 0.7 + 1.2 * max(commit - first_write, 0.0))


async def run_trial(application: Application, task: Task, scenario: Scenario, pace: Pace) -> Outcome:
    """Run an application through a scenario. No process and no file is left."""
    with TemporaryDirectory(prefix="logproof-app-", ignore_cleanup_errors=True) as directory:
        trial = Trial(application, task, scenario, pace, Path(directory))
        try:
            await trial.prepare()
            return trial.outcome(await trial.run())
        finally:
            closing = asyncio.ensure_future(trial.close())
            try:
                await asyncio.shield(closing)
            finally:  # a trial that is cancelled now must still be closed
                await closing


class Trial:
    """A cluster, the instances of an application, and what they have written."""

    def __init__(self, application: Application, task: Task, scenario: Scenario, pace: Pace, directory: Path) -> None:
        self.application, self.task, self.pace, self.directory = application, task, pace, directory
        self.control, self.saboteur = Control(), Saboteur(task, scenario, pace.hold, self.add_instance)
        self.clock = self.saboteur.clock
        self.instances: list[Instance] = []
        self.running = 1
        """So many of them are started."""
        self.offsets: dict[Message, int] = {}
        self.ends = Counter[int]()
        self.outputs: list[list[str]] = []
        self.counts, self.committed = Counter[str](), Counter[int]()
        self.advanced_at = self.clock()
        """When there was last a new message among the outputs, or a higher commit."""

    async def prepare(self) -> None:
        """Create the topics, fill the input, and open the ports."""
        control, task = self.control, self.task
        await control.start()
        await control.create_topic(task.input, PARTITIONS)
        for topic in task.outputs:
            await control.create_topic(topic)
        for partition in range(PARTITIONS):
            messages = [message for message in task.messages if message.partition == partition]
            self.offsets |= {message: offset for offset, message in enumerate(messages)}
            self.ends[partition] = len(messages)
            for first in range(0, len(messages), BATCH_RECORDS):
                entries = [(it.key.encode(), it.value.encode()) for it in messages[first : first + BATCH_RECORDS]]
                await control.write(task.input, partition, control.batch_of(entries))
        for number in range(1 + any(fault.action == "add instance" for fault in self.saboteur.scenario)):
            self.instances.append(Instance(number, self.application, control, self.directory, self.saboteur.intercept))
            await self.instances[-1].listeners.open()
        self.advanced_at = self.saboteur.started = self.clock()

    def add_instance(self) -> None:
        """Let the second instance run, too."""
        self.running = 2
        self.saboteur.rejoining.add(self.instances[1])

    async def close(self) -> None:
        """Kill the processes, and stop the cluster."""
        for instance in self.instances:
            instance.kill()
        for instance in self.instances:
            await instance.listeners.close()
        self.control.cluster.close()

    def outcome(self, breach: Breach | None) -> Outcome:
        """What came of the trial."""
        seen, printed = self.saboteur, last_lines(self.directory / OUTPUT)
        faults, joins = (seen.scenario, tuple(seen.happened)), min(seen.joins, default=None)
        return Outcome(*faults, breach, self.counts, seen.requests, seen.events, joins, seen.has_connected, printed)

    # -- the course of a trial

    async def run(self) -> Breach | None:
        """Wait until the application has kept its promises or broken one."""
        while True:
            await self.tick()
            missing, is_due = self.missing, self.task.forbids("lost")
            if breach := self.task.breach_in(self.outputs):
                return breach
            if not missing and not self.task.forbids("repeated") and self.saboteur.scenario:
                return None
            if self.is_idle and not (missing and is_due) and (self.saboteur.scenario or self.has_shown_all):
                return None
            is_skipped = missing and all(self.committed[it.partition] > self.offsets[it] for it in missing)
            if is_due and is_skipped and self.is_idle:
                return await self.restart_once_more(is_stuck=False)
            if self.is_out_of_patience:
                if not missing or not (self.counts or self.saboteur.scenario):  # the latter gets no verdict
                    return None
                if self.running == 1:
                    return await self.restart_once_more(is_stuck=True)
                self.stop_rival()

    async def restart_once_more(self, *, is_stuck: bool) -> Breach | None:
        """See whether a new process makes up for what is missing."""
        before = self.missing
        self.stop_rival()
        self.saboteur.note("nothing more happens: a last restart")
        self.instances[0].kill()
        self.saboteur.resumed.clear()
        self.saboteur.rejoining.clear()
        while self.missing and not self.is_idle and not self.is_out_of_patience:
            await self.tick()
        resumed = self.saboteur.resumed
        lost = tuple(it for it in self.missing if resumed.get(it.partition, -1) > self.offsets[it])
        if lost and self.task.forbids("lost"):
            return Breach("lost", lost)
        return self.task.breach_in(self.outputs) or (Breach("stuck", before) if is_stuck or self.missing else None)

    def stop_rival(self) -> None:
        """Go on with one instance, since two may keep each other from working."""
        for instance in self.instances[1:]:
            instance.kill()
        self.saboteur.rejoining -= set(self.instances[1:])
        self.running, self.advanced_at = 1, self.clock()

    async def tick(self) -> None:
        """Let a moment pass, look after the processes, and read what they have done."""
        for instance in self.instances[: self.running]:
            if news := instance.tend(self.clock()):
                self.saboteur.note(f"{'the application' if instance.number == 0 else 'the second instance'} {news}")
                self.saboteur.rejoining -= {instance} if instance.process is None else set()
        await asyncio.sleep(TICK_SECONDS)
        task, control, effects = self.task, self.control, self.application.effects
        written: list[Sequence[object]] = [[it.value for it in control.read(topic, 0)] for topic in task.outputs]
        if effects is not None:
            written.append(await asyncio.to_thread(lambda: list(effects(self.directory))))
        self.outputs = [[identity_of(value, task.id_field) for value in values] for values in written]
        counts, committed = Counter(identity for output in self.outputs for identity in output), Counter[int]()
        for group_id in self.saboteur.groups:
            committed |= Counter(control.committed(group_id, task.input))
        if counts != self.counts:
            self.saboteur.active_at = self.clock()
        missing, self.counts = len(self.missing), counts
        if len(self.missing) < missing or committed - self.committed:
            self.advanced_at = self.clock()
        self.committed |= committed

    @property
    def missing(self) -> tuple[Message, ...]:
        """The messages without an output."""
        return tuple(message for message in self.task.messages if not self.counts[message.identity])

    @property
    def is_idle(self) -> bool:
        """Whether the application waits at the end of its input, and has done nothing else for a while."""
        seen, instances = self.saboteur, self.instances[: self.running]
        is_at_end = all(any(it.positions.get(p, -1) >= end for it in instances) for p, end in (+self.ends).items())
        return is_at_end and not seen.holds and not seen.rejoining and self.clock() - seen.active_at > self.pace.idle

    @property
    def has_shown_all(self) -> bool:
        """Whether an application without faults has made all its requests, its last commit among them."""
        return not self.ends - self.committed or self.clock() - self.saboteur.active_at > COMMIT_SECONDS

    @property
    def is_out_of_patience(self) -> bool:
        """Whether the application has made no progress for too long."""
        since = max(self.advanced_at, self.saboteur.fault_at)
        return not self.saboteur.holds and self.clock() - since > self.application.patience
