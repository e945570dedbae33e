"""One run of a test on a virtual loop, with the steps that its tasks have taken."""

from __future__ import annotations

import asyncio
import traceback
from collections.abc import Awaitable, Callable, Mapping
from contextlib import AsyncExitStack, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

import pytest

from logproof.checkers.environment.choices import Choices
from logproof.checkers.history.formats.json_lines_writer import Event
from logproof.checkers.history.formats.method_calls import CALL, without_tags
from logproof.checkers.history.labels import format_value
from logproof.checkers.host.begun import End, Judges, NothingExamined, begin, collecting, conclude
from logproof.checkers.host.paused_collector import paused_collector
from logproof.checkers.host.places import describe_line, is_users_frame, waiting_line, waiting_tasks
from logproof.checkers.host.watched_world import watching
from logproof.systems.event_loop.escapes import open_sockets, refuse_new_sockets
from logproof.systems.event_loop.loop import VirtualLoop
from logproof.systems.event_loop.network import Network
from logproof.systems.event_loop.own_tasks import rename_own_task
from logproof.systems.event_loop.replacements import enter
from logproof.systems.event_loop.threads import BackgroundThread, running_thread, started_threads, threads_of
from logproof.systems.event_loop.trace import TraceLine
from logproof.systems.event_loop.world import Deadlock, NoVerdict, World, choose_by_seed
from logproof.systems.interleave.fixtures import Fixtures
from logproof.systems.nodes.exceptions import Exceptions, Raised
from logproof.systems.nodes.late_steps import LateSteps
from logproof.systems.nodes.process import Process, is_crashing, process_of
from logproof.systems.traces.notes import TraceNotes
from logproof.testing.recorded_history import RecordedHistory
lazy from logproof.systems.nodes import connections, crash_points, disks, faults, fixture
lazy from logproof.systems.nodes.faults import Faults
lazy from logproof.systems.serve.broker_drivers import SimulatedBrokers
lazy from logproof.systems.serve.kafka_cluster import KafkaCluster
lazy from logproof.systems.traces.lines import Line
lazy from logproof.systems.traces.recorded_trace import RecordedTrace

RANDOM_SEEDS: Final = 1 << 20
CLEANING_TURNS: Final = 10_000
LATE_SERVER_SECONDS: Final = 60
SOCKET_WRITE_PREFIX: Final = "a connection gets"


@dataclass(frozen=True, slots=True)
class MarkedTest:
    """A test. `body` gets the values of all `fixtures`, and `kept_file` the ending of a file's name."""

    body: Callable[[Mapping[str, object]], Awaitable[object]]
    fixtures: Mapping[str, object]
    kept_file: Callable[[str], Path]
    cluster_mark: pytest.Mark
    delay: float
    may_raise: tuple[type[BaseException], ...] = ()
    """The exceptions that may end a task, a callback or a thread."""
    kill_before_step: bool = True
    """Whether a node may be killed after a write that it has not logged yet."""


class Run:
    """One run of a test. After `play`, `error` is what has failed the test, if anything."""

    def __init__(
        self, test: MarkedTest, choices: Choices, trace_notes: TraceNotes, *, is_careful: bool = False
    ) -> None:
        """`trace_notes` is shared by all runs of the test. For `is_careful`, see `LateSteps`."""
        self.late_steps = LateSteps(is_careful=is_careful)
        self.test = test
        self._trace_notes = trace_notes
        self.node_exceptions: dict[str, str] = {}
        """For each place where some code has raised an exception that nobody has handled, a sentence."""
        self.changed_memory: dict[str, set[str]] = {}
        """For each node, the variables that have changed and that no crash resets."""
        self.restarted: set[str] = set()
        self._running: Process | None = None
        self._choices = choices
        self.world = World(choices.choose, choices.choose(RANDOM_SEEDS, "random numbers"), test.delay)
        self.steps: list[TraceLine] = []
        self.error: BaseException | None = None
        self._loop = VirtualLoop(
            self.world, Network(on_write=lambda data: self._note(f"{SOCKET_WRITE_PREFIX} {len(data)} bytes"))
        )
        self._missing_ports: dict[int, str] = {}
        self._loop.network.missing_ports = self._missing_ports
        self._loop.run_handle = self._run_handle
        self._exceptions = Exceptions(self._loop)
        self._teardown = AsyncExitStack()
        self._judges: Judges = {}
        self._history: RecordedHistory | None = None
        self._trace: RecordedTrace | None = None
        self._trace_positions: list[int] = []
        """For each line of the trace, its position in `steps`."""
        self._faults: Faults | None = None
        self._test_task: asyncio.Task[Any] | None = None
        self._shown_tasks = set[str]()
        self._asserting_tasks: list[asyncio.Task[Any]] = []
        self._unhandled: list[BaseException] = []
        self._loop.set_exception_handler(self._note_unhandled)
        self.event_positions = set[int]()
        """The positions of the history's events in `steps`."""
        self.world.on_threads = self._watch_threads

    def play(self) -> None:
        """Run the test once. Raises NoVerdict, and what ends a test without a failure, such as a skip."""
        sockets = open_sockets()
        with enter(self.world), paused_collector(), collecting(self._judges):
            try:
                self._loop.run_until_complete(self._loop.create_task(self._test(), name="the test"))
                refuse_new_sockets(self.world, sockets)
            except Deadlock:
                self._keep_error(AssertionError(self._with_tasks("deadlock: nothing can wake any task")))
            except NoVerdict:
                self.world.doubt = self._with_tasks(self.world.doubt)
            except (Exception, pytest.fail.Exception) as error:  # noqa: BLE001 - of a fixture's teardown
                self._keep_error(error)
            finally:
                doubt = self.world.doubt  # cleaning up resets it
                self._note(f"the test fails with {self.failure}" if self.error else "the test passes")
                self._clean_up()
                doubt = next(iter(self._missing_ports.values()), doubt)
        if doubt:
            raise NoVerdict(doubt)
        if isinstance(self.error, pytest.xfail.Exception):
            raise self.error

    def _keep_error(self, error: BaseException | None) -> None:
        """Keep the first error. A later failure replaces `NothingExamined`, which it may have caused."""
        is_cause = isinstance(self.error, NothingExamined) and not isinstance(error, asyncio.CancelledError)
        if self.error is None or is_cause:
            self.error = error

    @property
    def failure(self) -> str:
        """The kind of the error and its line, which shrinking must keep."""
        assert self.error is not None
        frames = [(frame, line) for frame, line in traceback.walk_tb(self.error.__traceback__) if is_users_frame(frame)]
        kind = type(self.error).__name__
        if not frames:
            return kind
        frame, line = frames[-1]
        return f"{kind} at {describe_line(frame.f_code.co_filename, line)}"

    async def _test(self) -> None:
        __tracebackhide__ = True
        self._test_task = asyncio.current_task()
        stand_ins = {
            "history": self._new_history,
            "trace": self._new_trace,
            "nodes": self._new_nodes,
            "kafka_cluster": self._new_cluster,
            "tmp_path": self._new_folder,
        }
        async with self._teardown:
            try:
                await self.test.body(await Fixtures(self._teardown, stand_ins).values_of(self.test.fixtures))
                self._conclude(End.OF_THE_BODY)
            except (Exception, SystemExit, asyncio.CancelledError, pytest.fail.Exception) as error:  # noqa: BLE001
                self._keep_error(error)
                self._conclude(End.WITHOUT_PASS)
            self._note_memory()
            before_teardown = list(self._exceptions.unhandled())  # which takes the nodes' files away
        for task in self._asserting_tasks:
            if task._log_traceback:  # nobody has awaited it, so asyncio would only log the failure
                self._keep_error(task.exception())
        if self._unhandled:
            self._keep_error(self._unhandled[0])
        self._judge_exceptions([raised for raised in self._exceptions.unhandled() if raised in before_teardown])
        if self.error is None:
            self._conclude(End.OF_ALL)

    def _note_memory(self) -> None:
        """Call this before the fixtures end, which may restore globals."""
        if self._faults is None:
            return
        for node in self._faults.nodes:
            if node._memory is not None:
                self.changed_memory[node.name] = node._memory.compare()
            if node.restarts:
                self.restarted.add(node.name)

    def _judge_exceptions(self, unhandled: list[Raised]) -> None:
        for raised in unhandled:
            if not raised.is_harmless and not isinstance(raised.error, self.test.may_raise):
                option = f"may_raise={type(raised.error).__name__}"
                raised.error.add_note(f"Nobody has handled it. If that is as intended, give the marker {option}.")
                self._keep_error(raised.error)
                return

    def _conclude(self, end: End) -> None:
        __tracebackhide__ = True
        with watching(None):  # the judges are no part of the simulation
            conclude(self._judges, end)

    def _clean_up(self) -> None:
        """Cancel the tasks that are left, as `asyncio.run` does. That is no part of the run."""
        steps = list(self.steps)
        self.world.choose = choose_by_seed(0)
        self.world.doubt = ""
        self.world.turns_max = self.world.turns + CLEANING_TURNS
        for raised in self._exceptions.unhandled():
            self.node_exceptions.setdefault(raised.origin, str(raised))
        self._exceptions.silence()
        if self._faults is not None:
            self._faults.release_all()
            self._loop.set_exception_handler(lambda _loop, _context: None)  # their files are gone
        error = self.error
        self._wait_for_servers()
        tasks = asyncio.all_tasks(self._loop)
        for task in tasks:
            task.cancel()
        with suppress(Deadlock, NoVerdict, RuntimeError):
            if tasks:
                self._loop.run_until_complete(asyncio.gather(*tasks, return_exceptions=True))
            self._loop.run_until_complete(self._loop.shutdown_asyncgens())
        if (threads := started_threads(self.world)) is not None:
            threads.abandon()
        self._loop.close()
        if self._history is not None:
            self._history.close(keep=self.error is not None)
        self.steps = steps
        self.error = error

    def _wait_for_servers(self) -> None:
        """Let the tasks that are left go on. If one opens a port that a client has missed, no real server was meant."""

        async def wait() -> None:
            end = self.world.now + LATE_SERVER_SECONDS
            while self._missing_ports and self.world.now < end:
                await asyncio.sleep(1)

        if self._missing_ports:
            with suppress(Deadlock, NoVerdict, RuntimeError):
                self._loop.run_until_complete(wait())
            self.world.doubt = ""
            self.world.turns_max = self.world.turns + CLEANING_TURNS

    def _with_tasks(self, text: str) -> str:
        started = started_threads(self.world)
        threads = () if started is None else started.alive
        waiting_threads = (f"{thread.name} waits at {thread.line}" for thread in threads if thread.line)
        return "\n  ".join([text, *waiting_tasks(self._loop), *waiting_threads])

    def _watch_threads(self) -> None:
        threads = threads_of(self.world)
        threads.on_switch = self._note_switch
        threads.takes_error = self._take_error_of_thread
        threads.is_held = lambda context: self._faults is not None and self._faults.is_held(context)

    def _take_error_of_thread(self, error: BaseException) -> bool:
        thread = running_thread(self.world)
        process = None if thread is None or thread.context is None else process_of(thread.context)
        if is_failed_assertion(error):
            self._unhandled.append(error)
        elif not isinstance(error, SystemExit):  # that is how a thread may end
            self._exceptions.note(process, error)
        return True

    def _name_of_caller(self) -> str:
        """The name that the story has for the thread or the task that runs."""
        if (thread := running_thread(self.world)) is not None:
            return thread.name
        task = asyncio.current_task(self._loop)
        return "a callback" if task is None else task.get_name()

    # -- fixtures

    def _new_history(self) -> RecordedHistory:
        self._history = RecordedHistory(self.test.kept_file(".jsonl"))
        self._history.on_event = self._note_event
        self._history.processes.name_caller = self._name_of_caller
        begin(self._history._judge)
        return self._history

    def _new_trace(self) -> RecordedTrace:
        with watching(None):  # the first use of a name imports its module, which must happen outside the simulation
            _ = RecordedTrace
        self._trace = RecordedTrace(self.test.kept_file(".trace.jsonl"))
        self._trace._on_step = self._note_line
        self._trace._is_muted = is_crashing
        self._trace._notes = self._trace_notes
        self._trace._is_one_of_many = True
        self._trace._caused_situations = lambda: () if self._faults is None else tuple(self._faults.caused_situations)
        self.late_steps.has_trace = True
        begin(self._trace._judge)
        return self._trace

    def _new_nodes(self) -> object:
        with watching(None):  # as above
            _ = connections, crash_points, disks, faults, fixture
        router = connections.Router(self._loop, self._choices, self._note, partial(self._note, is_fault=True))
        self._loop.network.router = router
        points = crash_points.CrashPoints(self._choices, router.after, self.late_steps)
        self._loop.network.on_write = lambda _data: points.before("sends", "a message")
        self._loop.run_handle = self._run_handle_of_node
        node_disks = disks.Disks(self._teardown, points)
        self._teardown.callback(points.forget)
        self._faults = faults.Faults(router, node_disks, points, self._choices, self._fail)
        return fixture.Nodes(self._faults, node_disks, self._choices, self._exceptions)

    def _fail(self, error: BaseException) -> None:
        """End the test with an error that has happened outside of it."""
        if self._test_task is not None and self._test_task.cancel():
            self._keep_error(error)

    def _new_cluster(self) -> object:
        with watching(None):  # as above
            _ = SimulatedBrokers, KafkaCluster
        mark = self.test.cluster_mark
        driver = SimulatedBrokers(self._loop, self._note)
        cluster = KafkaCluster(self.test.kept_file(".brokers.jsonl"), *mark.args, **mark.kwargs, driver=driver)
        self._teardown.callback(lambda: cluster.close(keep=self.error is not None))
        return cluster

    def _new_folder(self) -> Path:
        with watching(None):
            return Path(self._teardown.enter_context(TemporaryDirectory(prefix="logproof-")))

    # -- steps

    @property
    def has_nodes(self) -> bool:
        return self._faults is not None

    @property
    def injected_faults(self) -> Mapping[str, bool]:
        """For each fault that must strike in some run, whether it has struck."""
        return {} if self._faults is None else self._faults.has_struck

    @property
    def files_outside(self) -> Mapping[str, str]:
        """For each node with files outside its folder that a crash did not reach, one of these."""
        return {} if self._faults is None else self._faults.disks.unreached

    @property
    def steps_until_failure(self) -> list[TraceLine]:
        """If a spec has refused a line of the trace, what came after that line does not matter."""
        refused = None if self._trace is None else self._trace._refused_line
        return self.steps if refused is None else self.steps[: self._trace_positions[refused.number - 1] + 1]

    def may_lack_step(self, other: Run | None = None) -> bool:
        """Whether a spec may have refused the trace only because a kill has kept a step out of it."""
        if self.error is None or self._trace is None or self._trace._refused_line is None:
            return False
        return self.late_steps.may_explain(self._trace._broken_rules, None if other is None else other.late_steps)

    def _note(self, text: str, *, is_fault: bool = False) -> None:
        self.steps.append(TraceLine(self.world.now, text, is_fault))

    def _note_line(self, line: Line) -> None:
        self.late_steps.note_step()
        self._trace_positions.append(len(self.steps))
        self._note(f"trace:{line.number}  {line}")
        if self._faults is not None:
            self._faults.note_step(line.action, line.parameters)

    def _note_event(self, event: Event) -> None:
        call: Any = event.fields.get(CALL) or {}
        values = [call["result"]] if "result" in call else call.get("arguments", [])
        words = [format_value(without_tags(value)) for value in values]
        self.event_positions.add(len(self.steps))
        self._note(" ".join([f"{event.process}:", event.type, event.function, *words]))

    def _note_switch(self, thread: BackgroundThread) -> None:
        line = thread.line
        if line and not self.has_nodes:
            self._note(f"{thread.name} waits at {line}")

    def _note_unhandled(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        """For a callback, asyncio would only log the failure."""
        if is_failed_assertion(context.get("exception")):
            self._unhandled.append(context["exception"])
        elif "exception" in context and (self._running is not None or "future" not in context):
            self._exceptions.note(self._running, context["exception"], is_of_future="future" in context)
        else:
            loop.default_exception_handler(context)

    def _run_handle_of_node(self, handle: Any) -> None:
        """With nodes, the story has faults and messages, and not where tasks wait."""
        assert self._faults is not None
        if self._faults.holds_back(handle):
            return
        task = getattr(handle._callback, "__self__", None)
        if isinstance(task, asyncio.Task):
            rename_own_task(task, self._loop)
        process = process_of(handle._context)
        self._running = process
        handle._run()
        self._running = None
        self.late_steps.end_callback()
        self._faults.crash_points.finish_kills()
        if not isinstance(task, asyncio.Task) or task._exception is None:
            return
        if process is not None and process.status == "crashed":
            task.exception()  # or asyncio would log it
        elif is_failed_assertion(task._exception):
            self._asserting_tasks.append(task)
        else:
            self._exceptions.note(process, task._exception, task)

    def _run_handle(self, handle: Any) -> None:
        task = getattr(handle._callback, "__self__", None)
        if isinstance(task, asyncio.Task):
            rename_own_task(task, self._loop)
        handle._run()
        if not isinstance(task, asyncio.Task):
            return
        if is_failed_assertion(task._exception):
            self._asserting_tasks.append(task)
        elif task._exception is not None:
            self._exceptions.note(None, task._exception, task)
        code = getattr(task.get_coro(), "cr_code", None)
        if code is not None and "/aiokafka/" in code.co_filename:  # most steps are these, and its writes stand for them
            return
        name = task.get_name()
        if line := waiting_line(task):
            self._shown_tasks.add(name)
            self._note(f"{name} waits at {line}")
        elif task.done() and name in self._shown_tasks:
            self._note(f"{name} {'is cancelled' if task.cancelled() else 'ends'}")


def is_failed_assertion(error: BaseException | None) -> bool:
    if isinstance(error, BaseExceptionGroup):
        return any(map(is_failed_assertion, error.exceptions))
    return isinstance(error, (AssertionError, pytest.fail.Exception))
