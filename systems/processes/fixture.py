"""What a test gets as the fixture `processes`."""

import shlex
import shutil
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from inspect import iscoroutinefunction
from math import inf
from pathlib import Path
from typing import Final

from logproof.checkers.host.begun import End, NothingExamined
from logproof.checkers.host.places import calling_line
from logproof.checkers.results.printable import printable
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import UserError
from logproof.checkers.simulator.actions import Action
from logproof.specs.contract_rules import Rule
from logproof.specs.contract_situations import Situation
from logproof.specs.language import Spec
from logproof.specs.language.instance import Instance
from logproof.systems.faults.command import NODES_MAX
from logproof.systems.faults.node_exit import NodeExit
from logproof.systems.faults.nodes import can_cut_links
from logproof.systems.faults.proxied_nodes import Command, ProcessNode, ProxiedNodes
from logproof.systems.faults.schedule import Armed, Schedule, require_supported, usual_faults
from logproof.systems.processes.clients import Clients, NoProgress, Read, Send
from logproof.systems.processes.history import Clock
from logproof.systems.processes.outsiders import OutsiderSearch
from logproof.systems.processes.timeline import excerpt, timeline
from logproof.systems.processes.unread import find_unread
from logproof.systems.traces.api import as_names, trace_instances
from logproof.systems.traces.check import check_logged
from logproof.systems.traces.lines import Line
from logproof.systems.traces.notes import TraceNotes
from logproof.systems.traces.reading.files import LoggedTrace, read_files
from logproof.systems.traces.recorded_trace import options_of_command
from logproof.systems.traces.report import counts_text, trace_lines
from logproof.systems.traces.results import TraceOptions, TraceResult
from logproof.systems.traces.wording import listed
from logproof.testing import notes
from logproof.testing.kept_files import shorten_path

CLIENTS_SPEC: Final = "log_contract"
CLIENTS_FILE: Final = "clients.jsonl"
NODE_EXITED: Final = "node_exited"
"""The name of the violation that a node ends by itself."""
DURABILITY: Final = "REP-1"
AIMS_BY_SEED: Final = (1, 1, 1, 0)
"""Every fourth seed has only random faults, which also reach what no plan aims at."""
SIGNAL_ADVICE: Final = "let the command run the node itself, as this user, and not in a container or as a service"
STRIKE_ADVICE: Final = "For a fault that need not strike, pass must_strike=False"
PROXY_ADVICE: Final = "let each node listen on {peer_port}, advertise {peer_address}, and reach the others at {peers}"


class Processes:
    """Any programs as the nodes of one replicated log, with their own ports and folders, and proxies between them."""

    def __init__(self, seed: int, kept_folder: Path, retry_command: str) -> None:
        """The fixture `processes` makes one for each test."""
        self.seed = seed
        self._kept_folder = kept_folder
        self._retry_command = retry_command
        self._cluster = ProxiedNodes()
        self._schedule = Schedule(self._cluster, seed)
        self._clients: Clients | None = None
        self._clock = Clock()
        self._lines: Sequence[Line] = ()
        """The steps of nodes and clients, once they are checked."""
        self._violated_places: set[str] = set()
        self._limits: list[str] = []
        """What a pass must say that it has not examined, or has assumed."""
        self._outsiders: OutsiderSearch | None = None
        self._exit_count: int | None = None
        """How many exits of nodes belong to the run, once it is over. The restarts after it may add more."""
        self._needs_a_fault = False
        self._required_faults: list[Armed] = []
        self._has_hit: dict[str, bool] = {}
        """For each line of the test that applies a fault which must strike, whether it ever has."""
        self._is_checked = False
        self._is_closed = False

    def start(
        self, command: Command, *, send: Send, read: Read, nodes: int = 3, patience: float = 60.0
    ) -> list[ProcessNode]:
        """Start the nodes, and wait until a write is acknowledged and each node returns it. Returns the nodes.

        Args:
            command: A command for `sh` with placeholders such as `{port}`. Or a function of the node, which returns
                such a command or a list of arguments. It runs until its node ends.
            send: `send(node, record)` writes a text through this node, and returns its offset once it is acknowledged.
                Any exception means that the outcome is unknown.
            read: `read(node)` returns all committed records of this node, each as a pair of its offset and its text.
            nodes: How many nodes there are.
            patience: The seconds that the nodes get to start, and to recover after the faults.

        """
        __tracebackhide__ = True
        if self._clients is not None:
            raise UserError("processes.start was called twice: one call starts all nodes")
        if type(nodes) is not int or not 1 <= nodes <= NODES_MAX:
            raise UserError(f"start(nodes={nodes!r}): must be an integer from 1 to {NODES_MAX}")
        require_seconds(patience, "start(patience")
        require_function(send, "start(send")
        require_function(read, "start(read")
        self._clients = Clients(self._cluster, send, read, patience)
        self._cluster.create(command, nodes)
        for number in range(nodes):
            self._cluster.start(number)
        try:
            self._clients.wait_until_serving()
        except NoProgress as problem:
            raise NothingExamined(self._as_kept([f"unknown: the nodes did not start: {problem}"])) from None
        return list(self._cluster.nodes)

    def inject(self, *faults: Action, every_ms: int = 2000, must_strike: bool = True) -> None:
        """Let faults strike during `run`, as their `when` says, until `heal`. They are those of `logproof.simulator`.

        Without any, the seed chooses kinds of faults, of which one strikes about every `every_ms`, and lasts up to
        twice as long. If the nodes log their steps, most seeds aim faults at the contracts' situations instead.

        A test has no verdict if one of its faults never strikes, unless `must_strike` is False.
        """
        __tracebackhide__ = True
        clients = self._require_running("inject")
        if type(every_ms) is not int or every_ms < 1:
            raise UserError(f"inject(every_ms={every_ms!r}): must be an integer from 1")
        schedule = self._schedule
        schedule.read_steps()
        nodes = len(self._cluster.nodes)
        knows_leader = "become_leader" in schedule.logged_actions
        for fault in faults or list(usual_faults(schedule.choices, every_ms, nodes, knows_leader=knows_leader)):
            schedule.arm(require_supported(fault, nodes), self, is_usual=not faults)
            if faults and must_strike:
                self._required_faults.append(schedule.armed[-1])
        self._needs_a_fault |= must_strike
        if not faults and not knows_leader:
            self._limits.append("no fault was aimed, since no node has logged become_leader")
        elif not faults and can_cut_links() and schedule.choices.in_turn(AIMS_BY_SEED, "aims"):
            schedule.start_plans(every_ms, clients.write_at_once)

    def apply(self, fault: Action, *, must_strike: bool = True) -> bool:
        """Let a fault strike now, whatever its `when` says. Returns False if there is nothing for it to hit.

        A test has no verdict if this line of it never hits anything, unless `must_strike` is False.
        """
        __tracebackhide__ = True
        self._require_running("apply")
        has_hit = self._schedule.apply(require_supported(fault, len(self._cluster.nodes)))
        if must_strike:
            line = calling_line() or str(fault)
            self._has_hit[line] = has_hit or self._has_hit.get(line, False)
        return has_hit

    def run(self, seconds: float) -> None:
        """Let faults begin and end for some time. From the first call on, clients write to all nodes and read."""
        __tracebackhide__ = True
        clients = self._require_running("run")
        require_seconds(seconds, "run(seconds")
        clients.start_workload()
        self._schedule.run(seconds)
        clients.require_right_use()

    def heal(self) -> None:
        """End all faults: killed nodes start, paused ones go on, and the network is whole. No more faults strike."""
        __tracebackhide__ = True
        self._require_running("heal")
        self._schedule.heal()

    def assert_follows(
        self,
        *specs: Spec | str,
        hidden: Collection[str] = (),
        require: Collection[str] = (),
        expected_failures: Collection[str] = (),
        **bounds: int,
    ) -> TraceResult:
        """Heal, write once more, read everything from each node, end the nodes, and check all steps.

        The clients' steps must follow `log_contract`. With `specs`, the nodes' steps are checked together with them.
        The arguments and the result are those of `check_trace`.
        """
        __tracebackhide__ = True
        clients = self._require_running("assert_follows")
        names = [spec if isinstance(spec, str) else spec.name for spec in specs]
        all_specs = specs if CLIENTS_SPEC in names else (*specs, CLIENTS_SPEC)
        instances = trace_instances(all_specs)
        options = TraceOptions(
            bounds,
            as_names(hidden),
            required=as_names(require),
            expected_failures=as_names(expected_failures),
        )
        self._is_checked = True
        clients.history.may_delete_records = Rule.FINAL_READ_IS_COMPLETE.label in options.expected_failures
        doubts = [*self._finish(clients), *self._doubts_about_faults()]
        try:
            files = self._trace_files(clients, instances)
            trace = read_files(files, instances)
            self._lines = trace.lines
            result = self._check(trace, instances, options)
        except UserError as error:
            kind = AssertionError if self._exits() else UserError
            raise kind(self._as_kept([*self._exit_lines(), str(error), *doubts])) from None
        if result.verdict == "holds" and Rule.CONSUMER_SKIPS_NOTHING.label not in options.expected_failures:
            doubts += self._doubts_about_reads(clients)
        if result.verdict == "holds" and not doubts and not self._exits():
            self._note_counts(clients, result)
            self._note_unexamined(result)
            return result
        kept = [shorten_path(self._kept_folder / file.name) for file in files]
        command = shlex.join(["logproof", "check", *kept, *options_of_command(all_specs, (), options)])
        raise self._failure(result, doubts, command)

    def _check(self, trace: LoggedTrace, instances: Sequence[Instance], options: TraceOptions) -> TraceResult:
        """Where no step shows a restart with records, a kill counts as one if that is required and confirmed."""
        result = check_logged(trace, instances, options)
        search = self._outsiders
        if search is not None and options.required and result.verdict == "unknown":
            with_restart = replace(options, caused_situations=[Situation.RESTART_WITH_RECORDS.label])
            result_with_restart = check_logged(trace, instances, with_restart)
            if result_with_restart.verdict == "holds":
                return result_with_restart if self._confirm_kill(search) else result
        if result.verdict == "holds" and self._schedule.ever_killed and DURABILITY in result.clauses_not_examined:
            self._limits.append(
                f'not examined: whether kills reach the nodes\' records; require=["{DURABILITY}"] finds that out'
            )
        return result

    def _confirm_kill(self, search: OutsiderSearch) -> bool:
        """Whether a killed node keeps its records itself. Each node has returned a record before the first fault."""
        is_confirmed = False
        for node in sorted(self._schedule.ever_killed):
            if doubt := search.restarts.doubt_about(node):
                self._limits.append(f"not examined: whether kills reach the records of node {node}, since {doubt}")
            else:
                files = listed(search.restarts.recovered_files(node))
                self._limits.append(printable(f"assumed: node {node} has its records in what it recovers: {files}"))
                is_confirmed = True
        if not is_confirmed:
            self._limits.append(f"without logged steps, {DURABILITY} needs the kill of a node that keeps its records")
        return is_confirmed

    def _failure(self, result: TraceResult, doubts: Sequence[str], command: str) -> AssertionError:
        self._violated_places = {one.line.place for spec in result.specs for one in spec.violations}
        failed = TraceResult(tuple(one for one in result.specs if one.verdict != "holds"))
        is_violated = result.verdict == "violated" or bool(self._exits())
        lines = [*self._exit_lines(), *(trace_lines(failed) if failed.specs else ())]
        lines += (f"{'also' if is_violated else 'unknown'}: {doubt}" for doubt in doubts)
        if result.verdict == "unknown" and not is_violated:
            lines += self._limits
        kind = AssertionError if is_violated else NothingExamined
        return kind(self._as_kept([*lines, f"The whole trace: {command}"]))

    def _exits(self) -> list[NodeExit]:
        return self._cluster.exits[: self._exit_count]

    def _exit_lines(self) -> list[str]:
        return [f"violated: {NODE_EXITED}: {one}" for one in self._exits()]

    def _require_running(self, call: str) -> Clients:
        __tracebackhide__ = True
        if self._clients is None or self._is_checked:
            raise UserError(f"processes.{call} must come after start, and before assert_follows, which ends the nodes")
        return self._clients

    # -- the end of a run

    def _finish(self, clients: Clients) -> list[str]:
        """Let the nodes recover, read from them, and end them. Returns why a pass would say too little."""
        self._schedule.heal()
        self._cluster.longest_delay = 0.0
        try:
            clients.wait_until_serving()
            clients.stop_workload()
            clients.history.log("settle")
            clients.write_once()
            clients.read_finally()
            problem = self._cluster.failure()
        except NoProgress as no_progress:
            problem = str(no_progress)
        self._outsiders = OutsiderSearch(self._cluster, clients, self._schedule.signalled)
        self._end_nodes()
        self._exit_count = len(self._cluster.exits)
        clients.history.close()
        if self._schedule.signalled:
            self._confirm_signals(self._outsiders)
        clients.require_right_use()
        return [f"the nodes did not recover: {problem}"] if problem and problem not in map(str, self._exits()) else []

    def _confirm_signals(self, search: OutsiderSearch) -> None:
        """See whether the processes that got the signals were those that serve the clients."""
        schedule = self._schedule
        if search.unidentified:
            self._limits.append(
                f"not examined: whether kills and pauses reach all of {schedule.names_of(search.unidentified)}, since "
                "no process of the command was seen to listen on a given TCP port"
            )
        schedule.miss = schedule.miss or search.find_sign()

    def _end_nodes(self) -> None:
        self._schedule.disarm()
        self._cluster.kill(list(self._cluster.services))
        if self._clients is not None:
            self._clients.stop_workload()

    def _doubts_about_faults(self) -> Iterator[str]:
        schedule = self._schedule
        has_plan_struck = schedule.runner is not None and bool(schedule.strikes)
        if self._needs_a_fault and not has_plan_struck and not any(armed.has_had_effect for armed in schedule.armed):
            faults = "; ".join(str(armed.fault) for armed in schedule.armed)
            logged = ", ".join(action[:40] for action, _ in schedule.logged_actions.most_common(20)) or "no steps"
            idle = f", and {quantity(schedule.idle_cuts, 'cut')} held nothing back" if schedule.idle_cuts else ""
            yield f"no fault has struck during processes.run{idle}: {faults}. The nodes have logged {logged}"
        elif idle_faults := [str(armed.fault) for armed in self._required_faults if not armed.has_had_effect]:
            yield f"these faults never struck: {'; '.join(idle_faults)}. {STRIKE_ADVICE}"
        if idle_lines := [line for line, has_hit in self._has_hit.items() if not has_hit]:
            yield f"a fault had nothing to hit at {'; '.join(idle_lines)}. {STRIKE_ADVICE}"
        if schedule.miss:
            yield f"a kill or a pause has missed its node, since {schedule.miss}: {SIGNAL_ADVICE}"
        if schedule.bypass:
            yield f"the cuts were not complete, since {schedule.bypass}: {PROXY_ADVICE}"
        elif schedule.has_cut and not self._cluster.has_seen_link:
            yield f"the cuts had no effect, since no node has reached another one through a proxy: {PROXY_ADVICE}"

    def _doubts_about_reads(self, clients: Clients) -> Iterator[str]:
        unread = find_unread(self._lines, may_delete_records=clients.history.may_delete_records)
        if unread.committed:
            yield (
                f"the nodes have committed {listed(unread.committed)}, which all reads have skipped. If your log may "
                f'drop committed entries, pass expected_failures=["{Rule.CONSUMER_SKIPS_NOTHING.label}"]'
            )
        if unread.gaps:
            self._limits.append(
                f"not examined: whether reads skip unacknowledged records at {quantity(unread.gaps, 'offset')} that no "
                "read has returned; that needs the nodes' steps, and a log that deletes nothing"
            )

    def _trace_files(self, clients: Clients, instances: Sequence[Instance]) -> list[Path]:
        """Save the clients' steps. Returns their file, after those of the nodes if a spec is about nodes."""
        files = []
        if len(instances) > 1:
            for trace in self._cluster.traces:
                trace.require_whole()
                files.append(trace.path)
            self._clock = clients.history.clock_of(read_files(files, instances))
        files.append(self._cluster.folder / CLIENTS_FILE)
        clients.history.save(files[-1], self._clock)
        return files

    def _note_counts(self, clients: Clients, result: TraceResult) -> None:
        steps = next(spec.actions for spec in result.specs if spec.spec == CLIENTS_SPEC)
        strikes = ", ".join(f"{count} {kind}" for kind, count in sorted(self._schedule.strikes.items()))
        notes.note(
            f"seed {self.seed}: {steps['acknowledge']} of {steps['send']} writes acknowledged, "
            f"{clients.history.reads} reads, {len(self._lines)} steps; faults that struck: {strikes or 'none'}"
        )
        if occurred := counts_text(result.situations):
            notes.note(f"situations that occurred: {occurred}")

    def _note_unexamined(self, result: TraceResult) -> None:
        trace_notes = TraceNotes()
        trace_notes.add(result)
        for sentence in (*trace_notes.sentences(), *self._limits):
            notes.note(sentence)
        schedule = self._schedule
        if schedule.idle_cuts:
            notes.note(f"cuts that held nothing back, and do not count: {schedule.idle_cuts}")
        due = [armed for armed in schedule.armed if not armed.is_usual or schedule.runner is None]
        if idle := [str(armed.fault) for armed in due if not armed.has_had_effect]:
            notes.note(f"faults that never struck: {'; '.join(idle)}")

    # -- what a failure leaves

    def _as_kept(self, lines: Sequence[str]) -> str:
        """A message that names the files where a failed test keeps them."""
        text = "\n".join(lines).replace(str(self._cluster.folder), shorten_path(self._kept_folder))
        return "\n".join(map(printable, text.splitlines()))

    def _describe(self) -> str:
        """Save the schedule and the logs, and return the section for the report of a failed test."""
        if self._clients is None or self._is_closed:
            return ""
        events = self._schedule.events
        shutil.rmtree(self._kept_folder, ignore_errors=True)
        self._kept_folder.mkdir(parents=True)
        for trace in self._cluster.traces:
            for path in filter(Path.exists, (trace.output, trace.trace)):
                shutil.copy(path, self._kept_folder)
        self._clients.history.save(self._kept_folder / CLIENTS_FILE, self._clock)
        schedule = [self._retry_command, *(f"armed: {armed.fault}" for armed in self._schedule.armed), *events]
        (self._kept_folder / "schedule.txt").write_text("\n".join(schedule) + "\n", encoding="utf-8")
        rows = timeline(self._schedule.moments, self._exits(), self._lines, self._clock, self._violated_places)
        rows = list(map(printable, rows))
        (self._kept_folder / "timeline.txt").write_text("".join(f"{row}\n" for row in rows), encoding="utf-8")
        return "\n".join(
            [
                *excerpt(rows),
                f"The timeline, the schedule and the logs are in {shorten_path(self._kept_folder)}",
                f"To try this schedule again: {self._retry_command}",
            ]
        )

    def _close(self) -> None:
        self._is_closed = True
        try:
            self._end_nodes()
        finally:
            self._cluster.close()

    def _judge(self, end: End) -> None:
        __tracebackhide__ = True
        if end is End.OF_ALL and self._clients is not None and not self._is_checked:
            raise AssertionError(
                "no verdict: the test has started processes, but not checked them: call processes.assert_follows()"
            )


def require_seconds(value: object, place: str) -> None:
    if not isinstance(value, int | float) or isinstance(value, bool) or not 0 < value < inf:
        raise UserError(f"{place}={value!r}): must be a number of seconds above 0")


def require_function(value: object, place: str) -> None:
    if not callable(value) or iscoroutinefunction(value):
        raise UserError(f"{place}={value!r}): must be a plain function, which may call asyncio.run")
