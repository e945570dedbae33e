"""Runs an application on a new cluster, round after round. Each round goes on until its outcome is certain.

A message counts as lost only if the application is past it, and is idle without it also after a restart. So a slow
application may be called stuck, but is never accused of a loss. Only with --feed, where no offset shows how far it
is, the patience decides that, too.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Collection, Mapping, Sequence
from contextlib import ExitStack, asynccontextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp
from typing import Final, NamedTuple

from logproof.checkers.host.masking import without_secrets
from logproof.checkers.results.verdict import UserError
from logproof.systems.applications.aim import Aim
from logproof.systems.applications.application import Application, Message, Task
from logproof.systems.applications.faults import (
    COMMIT_MARGIN,
    COMMITS,
    LASTING,
    ROUND_ACTIONS,
    SPLIT_INPUT,
    FaultSequence,
    Point,
    RequestFault,
    Script,
    Trait,
    is_orderly,
)
from logproof.systems.applications.injector import FaultInjector
from logproof.systems.applications.inputs import CommandInput, Input, TopicInput
from logproof.systems.applications.instances import Instance
from logproof.systems.applications.ledger import BrokenPromise, ExpectedOutput, Ledger, Output, expected_like_input
from logproof.systems.applications.patience import IDLE_SECONDS, STOPPED_SECONDS, Habits, Patience
from logproof.systems.applications.payloads import Codec
from logproof.systems.applications.process import CommandFailed, last_lines
from logproof.systems.applications.records import backlog, large_batch
from logproof.systems.applications.runtime import REAL_TIME, Runtime
from logproof.systems.applications.symptoms import LOOP_MIN, Symptom, crash_loop, symptom_in_requests
from logproof.systems.applications.topics import Topics
from logproof.systems.applications.traffic import Event, Traffic
from logproof.systems.wire.control import Control

DYING_SECONDS = 0.01
LAG_SECONDS = 0.4
"""If a tick is later than this, logproof was held up, and the excess does not count on the trial's clock."""
QUIET_SECONDS: Final = 0.3
"""How long an application that has committed all must be quiet before the next round."""
PARTITIONS_SECONDS: Final = 3.0
"""How long after its first fetch, an application has asked for all partitions that it wants."""
SPREAD_PARTITIONS: Final = 3
"""One for each broker."""
NO_FAULTS: Final = Script(())
HEALTH_CHECK_NOTE: Final = "after some faults, its consumer stops, and it relies on its health check"


@dataclass(frozen=True, slots=True)
class TrialResult:
    """What came of a trial. The script ends with the last round in which a fault happened."""

    script: Script
    happened: FaultSequence
    violation: BrokenPromise | None
    messages: int
    """How many outputs were expected in the last round."""
    requests: Sequence[Point]
    events: Sequence[Event]
    printed: str
    """The last lines of the process that got the fault."""
    traits: Collection[Trait] = ()
    refused: Mapping[str, int] = field(default_factory=dict)
    is_committed: bool = False
    """Whether the group has committed past a missing message."""
    is_dropped: bool = False
    """Whether a later process has fetched a missing message again, and has not tried to write it."""
    directory: Path | None = None
    """Where the trial's logs and topics are kept."""
    symptom: Symptom | None = None
    """What the application was doing, if it is stuck."""
    has_orderly_change: bool = False


class FaultyRound(NamedTuple):
    """The number of a round, the index of its first event, and the faults that have happened in it."""

    number: int
    first_event: int
    happened: FaultSequence


@asynccontextmanager
async def open_trial(  # noqa: PLR0913 - three are options
    application: Application,
    task: Task,
    habits: Habits,
    *,
    script: Script = NO_FAULTS,
    keep: Path | None = None,
    runtime: Runtime = REAL_TIME,
) -> AsyncIterator[Trial]:
    """A trial with a cluster for a script, before the application starts. It leaves nothing but files in `keep`."""
    if script.spreads_outputs and task.expect != "last-per-key":  # among partitions, no value is the last one
        task = replace(task, topics={**dict.fromkeys(task.outputs, SPREAD_PARTITIONS), **task.topics})
    with ExitStack() as stack:
        if keep is None:
            directory = stack.enter_context(TemporaryDirectory(prefix="logproof-app-", ignore_cleanup_errors=True))
        else:
            number = len(list(keep.iterdir())) + 1
            directory = mkdtemp(prefix=f"trial-{number:03}-", dir=keep)
        codec = Codec(task, application.decode, application.registry)
        topics = Topics(task, Control(script.transaction_version, is_checked=False), codec)
        trial = Trial(application, topics, habits, Path(directory).absolute(), runtime)
        trial.is_kept = keep is not None
        try:
            await trial.prepare()
            yield trial
        finally:
            closing = asyncio.ensure_future(trial.close())
            try:
                await asyncio.shield(closing)
            finally:  # a trial that is cancelled now must still be closed
                await closing


class Trial:
    """A cluster, the instances of an application, and what they have written."""

    def __init__(
        self, application: Application, topics: Topics, habits: Habits, directory: Path, runtime: Runtime
    ) -> None:
        self.runtime = runtime
        self.application = application
        self.topics = topics
        self.directory = directory
        self.task = topics.task
        self.traffic = Traffic(self.task, topics.codec)
        self.ledger = Ledger(self.task)
        has_one_instance = application.feed is not None or (application.port and not runtime.has_private_ports)
        self.instances = [
            Instance(number, application, topics.control, directory, note=self.traffic.note, runtime=runtime)
            for number in range(1 if has_one_instance else 2)
        ]
        self.injector = FaultInjector(self.traffic, topics, self.instances)
        self.clock = self.traffic.clock
        self.input: Input = (
            TopicInput(self.injector, self.ledger)
            if application.feed is None
            else CommandInput(application.feed, self.injector, self.ledger, habits.startup)
        )
        self.patience = Patience(application.patience, habits, self.injector, self.input, self.ledger)
        self._symptom: Symptom | None = None
        self.transaction_version = topics.control.cluster.transaction_version
        self.rounds: list[FaultSequence] = []
        self.is_kept = False
        self.has_orderly_change = False
        """Whether a round with faults has ended before any failure, so that its repeats would have counted."""
        self._are_outputs_unknown = False
        self.fed_at = 0.0
        """When the application has got the messages of this round."""
        self.output_times: list[float] = []
        self.notes = dict[str, None]()
        """What the user should know although it breaks no promise."""
        self.effects_error = ""
        self._effects: list[Output] = []
        self._next_effects_at = 0.0
        self._first_event = 0
        self._last_faulty_round: FaultyRound | None = None
        """The last round before this one in which faults happened."""

    @property
    def habits(self) -> Habits:
        """What is known of the application. The run without faults replaces it as it learns."""
        return self.patience.habits

    @habits.setter
    def habits(self, habits: Habits) -> None:
        self.patience.habits = habits

    async def prepare(self) -> None:
        """Create the topics, and open the ports."""
        (self.directory / "files").mkdir()
        await self.topics.create()
        for instance in self.instances:
            instance.listeners.intercept = partial(self.injector.intercept, instance)
            instance.listeners.warn = self._note_refusal
            await self.runtime.listen(instance.listeners, self.application.port)
        self.traffic.origin += self.clock()  # the clock starts now

    def _note_refusal(self, warning: str) -> None:
        _, _, reason = warning.partition(": ")
        self.traffic.refusals.setdefault(f"a request: {reason}")

    async def close(self) -> None:
        """Kill the processes, and stop the cluster."""
        self.input.close()
        for instance in self.instances:
            instance.kill()
        for instance in self.instances:
            await instance.listeners.close()
        while any(instance.is_dying for instance in self.instances):
            await asyncio.sleep(DYING_SECONDS)
        if self.is_kept:
            with suppress(OSError, UserError):
                self.topics.export(self.directory)
                lines = (f"{event.seconds:8.3f} s  {event.text}\n" for event in self.traffic.events)
                (self.directory / "events.txt").write_text("".join(lines), encoding="utf-8", errors="backslashreplace")
        self.topics.control.cluster.close()

    def outcome(self, violation: BrokenPromise | None) -> TrialResult:
        """What came of the trial so far."""
        last_round, first_event, happened = self._reported_round()
        first = self.instances[0]
        if happened:
            printed = last_lines(self.injector.victim_output)
        else:
            printed = last_lines(first.output) or last_lines(first.output.with_name("instance-0-process-1.txt"))
        symptom = self._symptom if violation is not None and violation.kind == "stuck" else None
        if symptom is not None and symptom.printed:
            printed = symptom.printed
        return TrialResult(
            script=Script(tuple(self.rounds[: last_round + 1]), self.transaction_version),
            happened=happened,
            violation=violation,
            messages=len(self.ledger.expected),
            requests=[point for _, point in self.traffic.requests],
            events=self.traffic.events[first_event:],
            printed=printed,
            traits=frozenset(self.traffic.traits),
            refused=self.injector.refused,
            is_committed=self.input.is_skipping,
            is_dropped=any(self._is_dropped(output) for output in self.ledger.missing),
            directory=self.directory if self.is_kept else None,
            symptom=symptom,
            has_orderly_change=self.has_orderly_change,
        )

    def _reported_round(self) -> FaultyRound:
        """The last round in which faults have happened, or else the current one."""
        if self._last_faulty_round is not None and not self.injector.happened:
            return self._last_faulty_round
        return FaultyRound(len(self.rounds) - 1, self._first_event, tuple(self.injector.happened))

    def _is_dropped(self, missing: ExpectedOutput) -> bool:
        if missing.message not in self.topics.offsets:
            return False
        writes = sum(missing.name in event.names for event in self.traffic.events[self._first_event :])
        if writes > 1:
            return False
        topic_partition, offset = self.topics.offsets[missing.message]
        return any(
            resumption.seconds > self.injector.fault_began_at
            and resumption.topic_partition == topic_partition
            and resumption.offset <= offset
            for resumption in self.traffic.resumptions
        )

    # -- the course of a round

    async def start(self, gives_up: Callable[[], bool] = lambda: False) -> bool:
        """Wait until the application reads, so that it gets its input wherever it begins. Returns whether it does."""
        if self.task.is_fed:  # only the command of --feed can tell
            await self.tick()
            await self.wait(lambda: self.instances[0].is_ready)
            return True
        first = self.instances[0]
        wanted = self.topics.messages_by_partition(self.task.messages).keys()
        await self.wait(lambda: first.is_ready or first.exits > 0 or gives_up())
        since = self.clock()

        def has_all() -> bool:
            return first.positions.keys() >= wanted or self.patience.has_waited(
                since, seconds=0, slack=PARTITIONS_SECONDS
            )

        await self.wait(lambda: first.exits > 0 or has_all() or gives_up())
        return first.is_ready or first.exits > 0

    async def play(self, scenario: FaultSequence) -> BrokenPromise | None:
        """Play the next round."""
        if self._are_outputs_unknown:
            return None
        await self.begin(scenario)
        if self.topics.added and self.task.depends_on_partitions:
            self._are_outputs_unknown = True
            return await self._check_new_partition()
        return await self.finish() or await self._check_that_it_reads_on()

    async def _check_new_partition(self) -> BrokenPromise | None:
        """The right outputs are not known from now on. But a message that is never fetched is lost in any case."""
        await self.wait(lambda: self.is_idle)
        (added,) = self.topics.added.items()
        if added not in self.traffic.lowest_fetches:
            return self._stuck()
        skipped = tuple(
            self.topics.name_of(message)
            for message, (topic_partition, offset) in self.topics.offsets.items()
            if topic_partition == added and offset < self.traffic.lowest_fetches[added]
        )
        if not skipped or not self.task.forbids("lost"):
            return None
        return BrokenPromise("lost", tuple(output.name for output in self.ledger.missing) or skipped)

    async def _check_that_it_reads_on(self) -> BrokenPromise | None:
        """Where no further round can follow, copies of the messages show whether the faults have stopped it."""
        is_fault_armed = self.injector.miss == "not reached"  # it must not strike where no output is checked
        if not self.habits.fetches_copies or is_fault_armed:
            return None
        former_ends = self.topics.ends.copy()
        await self.give_copies()

        def reads_on() -> bool:
            has_committed = bool(self.topics.committed - former_ends)
            return self.input.is_taken and (has_committed or not self.habits.commits_copies)

        await self.wait(lambda: reads_on() or self._fails_health_check)
        if self._fails_health_check:
            self.notes[HEALTH_CHECK_NOTE] = None
            return None
        return None if reads_on() or self._may_stop else self._stuck()

    async def give_copies(self) -> None:
        """Append the first messages again. The outputs show nothing from then on, so no round can follow."""
        await self.input.give(self.task.messages, ())
        self.patience.renew()

    async def begin(self, scenario: FaultSequence) -> None:
        """Give the application the messages of the next round."""
        habits = self.habits
        injector = self.injector
        number = len(self.rounds)
        actions = {fault.action for fault in scenario}
        if number and habits.awaits_commits:
            await self.wait(lambda: self.input.is_committed and self.is_quiet(QUIET_SECONDS))
        if "two instances" in actions:
            await self._start_second_instance()
        if injector.happened:
            self._last_faulty_round = FaultyRound(number - 1, self._first_event, tuple(injector.happened))
        messages = self._messages_of_round(number, actions)
        self.rounds.append(scenario)
        self.ledger.has_seen_failure |= not is_orderly(scenario)
        self._first_event = len(self.traffic.events) if number else 0
        self.ledger.begin(self.expected_for(messages, number))
        self.topics.begin(messages)
        self.traffic.begin()
        hold_seconds = 2 + 2 * habits.startup if "add instance" in actions else 0.7 + COMMIT_MARGIN * habits.commit
        injector.begin(scenario, hold_seconds)
        for fault in scenario:
            if fault.action in ROUND_ACTIONS and fault.action not in SPLIT_INPUT:
                injector.happen(fault, self.instances[0])
        self.instances[0].exits = 0
        self.output_times = []
        if splitting := next((fault for fault in scenario if fault.action in SPLIT_INPUT), None):
            await self._give_in_two_parts(messages, splitting)
        else:
            await self.input.give(messages, actions)
        self.fed_at = self.clock()
        self.patience.renew()

    def _messages_of_round(self, number: int, actions: Collection[str]) -> Sequence[Message]:
        if "backlog" in actions:
            return backlog(self.task, number)
        return large_batch(self.task, number) if "large batch" in actions else self.task.messages_of_round(number)

    def expected_for(self, messages: Sequence[Message], round_number: int) -> Sequence[ExpectedOutput]:
        """The outputs for the messages of a round, as far as they are known."""
        if self.task.expect == "input":
            return expected_like_input(self.task, messages, self.topics.codec)
        return self.habits.expected[round_number] if round_number < len(self.habits.expected) else ()

    async def _give_in_two_parts(self, messages: Sequence[Message], fault: RequestFault) -> None:
        injector = self.injector
        first = self.instances[0]
        early, late = self.input.split(messages, fault.action)
        await self.input.give(early, (fault.action,))
        self.patience.renew()

        def is_time() -> bool:
            is_last_fault = len(injector.happened) == len(injector.scenario) - 1
            if fault.action == "late input" and is_last_fault:
                return True
            return self.is_quiet(self.habits.idle) and not self._awaits_commit

        await self.wait(is_time)
        injector.happen(fault, first)
        if fault.action in ("restart", "add partition"):
            first.is_wanted = False
            first.terminate(self.clock())
            while first.process is not None:  # it is killed if it takes too long
                await self.tick()
        if fault.action == "add partition" and not self.task.is_fed:
            await self.topics.add_partition(self.task.inputs[0])
        await self.input.give(late, ())
        await self.wait(lambda: not self.input.is_giving)
        first.is_wanted = True

    def violation(self) -> BrokenPromise | None:
        """The violation that no later output can undo. A wrong commit counts if the application would go on from it."""
        commits_matter = self.task.forbids("lost") and self.traffic.has_offsets
        return self.ledger.violation() or (self.injector.commits.violation if commits_matter else None)

    async def finish(self) -> BrokenPromise | None:
        """Wait until the application has kept its promises in this round, or broken one."""
        violation = None
        while violation is None:
            await self.tick()
            violation = self.violation()
            if violation or self._is_over:
                break
            if self.task.forbids("lost") and self._has_left_a_message:
                violation = await self._restart(is_stuck=self.task.is_fed and not self._may_stop)
            elif self._fails_health_check:
                self.notes[HEALTH_CHECK_NOTE] = None
                self.traffic.note("the health check finds that the consumer has stopped: kill -9")
                self._kill(self.instances[0])
            elif self.patience.is_over and not self._stop_second_instance():
                if self.patience.is_in_crash_loop:
                    violation = self._stuck()
                elif self.ledger.missing or self._has_stopped:
                    violation = await self._restart(is_stuck=not self._may_stop)
                else:
                    break
        self.has_orderly_change |= bool(self.injector.happened) and not self.ledger.has_seen_failure
        self._stop_second_instance()
        if self.ledger.dead_lettered:
            self.notes["it writes what it can't deliver to a dead-letter topic, which keeps its promise"] = None
        return violation

    def _kill(self, instance: Instance) -> None:
        self.ledger.has_seen_failure = True
        instance.kill()

    def _stuck(self) -> BrokenPromise:
        """The violation if the application stays as it is now. This also notes its symptom."""
        crashes = self.instances[0].crashes
        if len(crashes) >= LOOP_MIN:
            self._symptom = crash_loop(crashes, self.topics, self.ledger)
        else:
            self._symptom = symptom_in_requests(self.traffic, self.input.error, has_stopped=self._has_stopped)
        return BrokenPromise("stuck", tuple(output.name for output in self.ledger.missing))

    async def _restart(self, *, is_stuck: bool) -> BrokenPromise | None:
        """See whether a new process makes up for what is missing."""
        first = self.instances[0]
        stuck = self._stuck() if is_stuck else None
        self._stop_second_instance()
        self.traffic.note("nothing more happens: kill -9, and a last restart")
        if is_stuck:
            first.note_places()
        self._kill(first)
        self.patience.renew()
        slack = self.application.patience if self.traffic.has_stages else IDLE_SECONDS
        seconds = self.habits.idle
        if self.task.is_fed:  # no offset shows whether it still has the message
            seconds += self.application.patience

        def is_done() -> bool:
            return self.is_idle and self.patience.has_waited(self.traffic.active_at, seconds, slack)

        await self.wait(lambda: not self.ledger.missing or is_done())
        await self._read_effects()
        await self.tick()
        is_retrying = self.task.is_fed and not self.is_idle
        has_settled = self.input.is_taken and not is_retrying
        if has_settled and self.task.forbids("lost"):
            lost = self.input.passed()
            if lost:
                return self.ledger.loss_of(lost)
        if self.ledger.missing and (self.task.forbids("lost") or not has_settled):
            stuck = stuck or self._stuck()
        return self.violation() or stuck

    async def _start_second_instance(self) -> None:
        """Wait until the second instance has partitions. There may be none for it."""
        second = self.instances[-1]
        second.is_wanted = True
        since = self.clock()
        self.patience.renew()
        await self.wait(
            lambda: bool(second.positions) or self.patience.has_waited(since, self.habits.startup, STOPPED_SECONDS)
        )

    def _stop_second_instance(self) -> bool:
        """Go on with one instance, since two may keep each other from working. Returns whether there were two."""
        second = self.instances[-1]
        is_running = second.number > 0 and second.is_wanted
        if is_running:
            second.is_wanted = False
            self._kill(second)
            self.patience.renew()
        return is_running

    # -- time

    async def wait(self, condition: Callable[[], bool]) -> None:
        """Wait for something, or until the patience ends."""
        while not condition() and not self.patience.is_over:
            await self.tick()

    async def tick(self) -> None:
        """Let a moment pass, look after the processes, and read what they have done."""
        before = self.clock()
        ledger = self.ledger
        for instance in self.instances:
            instance.tend(before)
        seconds = self.runtime.tick_seconds(before - self.traffic.active_at)
        await asyncio.sleep(seconds)
        self.traffic.origin += max(self.clock() - before - seconds - LAG_SECONDS, 0)

        aim = self._aim_at_effects()
        if aim is not None or self.clock() >= self._next_effects_at:
            await self._read_effects()
        missing_before = len(ledger.missing)
        if is_changed := ledger.see([*self.topics.read(self.task.outputs), *self._effects]):
            self.traffic.active_at = self.clock()
            self.output_times.append(self.clock())
        if aim is not None:
            aim.see_effects(len(ledger.missing), len(ledger.expected))
        if missing_before and self.habits.written is not None:
            self._read_dead_letters(usual_topics=self.habits.written)

        has_committed = self.input.tend()
        has_expected_output = len(ledger.missing) < missing_before
        has_output_to_learn = is_changed and not ledger.expected
        if has_committed or has_expected_output or has_output_to_learn:
            self.patience.renew()
        self.patience.tend()
        self.injector.tend(is_passed=self.input.is_skipping or bool(ledger.dead_lettered))

    def _read_dead_letters(self, usual_topics: Collection[str]) -> None:
        dead_letter_topics = sorted(self.traffic.written.difference(usual_topics))
        if letters := [output.value for output in self.topics.read(dead_letter_topics)]:
            self.ledger.see_dead_letters(letters, self.topics.messages, self.injector.refused)

    def _aim_at_effects(self) -> Aim | None:
        """A SIGTERM that was just sent to an application whose work no request shows."""
        aim = self.injector.aim
        return aim if aim is not None and aim.awaits_effects and not self.task.outputs else None

    async def _read_effects(self) -> None:
        if (effects := self.application.effects) is not None:
            started_at = self.clock()
            try:
                values = await self.runtime.read_effects(lambda: list(effects(self.directory / "files")))
                self._effects = [Output(topic="", partition=0, key=None, value=value) for value in values]
                self.effects_error = ""
            except CommandFailed as error:
                self.effects_error = without_secrets(str(error))
            self._next_effects_at = started_at + self.runtime.effects_interval(
                self.clock() - started_at, started_at - self.traffic.active_at
            )

    # -- what the application is doing

    def is_quiet(self, seconds: float) -> bool:
        """Whether the application has recovered, and has waited at the end of its input for some time."""
        running = [instance for instance in self.instances if instance.is_wanted]
        is_calm = (
            not any(instance.must_rejoin or instance.is_terminating for instance in running)
            and not self.injector.is_at_work
        )
        return is_calm and self.input.is_taken and self.clock() - self.traffic.active_at > seconds

    @property
    def is_idle(self) -> bool:
        """Whether the application has done all that it will do, but for a commit."""
        is_done = self.input.is_committed and not self.ledger.missing and not self.traffic.has_stages
        return self.is_quiet(min(self.habits.idle, IDLE_SECONDS) if is_done else self.habits.idle)

    @property
    def _has_left_a_message(self) -> bool:
        """Whether the application rests, although it has gone past a message. A relay may still come back to it."""
        if not self.input.is_skipping:
            return False
        if self.task.is_fed:
            return self.is_quiet(self.habits.idle + self.application.patience + self.injector.refusal_seconds)
        return self.is_idle

    @property
    def _awaits_commit(self) -> bool:
        """Whether a commit may still come that a fault is about, or that the run without faults has waited for."""
        is_expected = self.habits.is_commit_suspect or any(
            fault.action == "idle partition" or (fault.at.api in COMMITS and fault not in self.injector.happened)
            for fault in self.injector.scenario
        )
        quiet_seconds = COMMIT_MARGIN * self.habits.commit + 2 * IDLE_SECONDS
        return is_expected and not self.input.is_committed and not self.is_quiet(quiet_seconds)

    @property
    def _is_over(self) -> bool:
        """Whether this round can't go wrong any more. The right last value may be one on the way to a wrong one."""
        is_missing = bool(self.ledger.missing)
        if self._awaits_commit or (is_missing and self.task.forbids("lost")):
            return False
        if is_missing or self.ledger.forbids_repeats or self.task.expect == "last-per-key":
            return self.is_idle
        return self.is_quiet(QUIET_SECONDS)

    @property
    def _may_stop(self) -> bool:
        """Whether the application may wait for a restart. A record that is always refused needs a person anyway."""
        actions = {fault.action for fault in self.injector.happened}
        if self.application.has_health_check:
            return bool(actions) if self.task.is_fed else not actions.isdisjoint(LASTING)
        return "refuse always" in actions and not self._has_stopped

    @property
    def _fails_health_check(self) -> bool:
        return self.application.has_health_check and self._has_stopped

    @property
    def _has_stopped(self) -> bool:
        """Whether the process has closed its consumer after a fault, which a health check would see."""
        if self.task.is_fed:
            return False
        has_faults = bool(self.injector.happened or self._last_faulty_round)
        return has_faults and self.patience.is_consumer_silent
