"""The fixture `trace`: records the steps of an implementation in Python, and checks them against specs."""

import shlex
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from threading import Lock
from typing import Any

import msgspec

from logproof.checkers.host.begun import End, NothingExamined
from logproof.checkers.host.files.outputs import TRACE, check_output, write_output
from logproof.checkers.host.watched_world import watching
from logproof.cli.trace_options import TRIES_MAX
from logproof.specs.language import Spec
from logproof.specs.language.instance import Instance
from logproof.systems.traces.api import as_names, trace_instances
from logproof.systems.traces.check import check_logged, unmet_requirements
from logproof.systems.traces.contracts.coverage import IDLE, requirable_names
from logproof.systems.traces.lines import Line, as_logged
from logproof.systems.traces.notes import TraceNotes
from logproof.systems.traces.reading.files import read_steps
from logproof.systems.traces.report import trace_lines
from logproof.systems.traces.results import TraceOptions, TraceResult
from logproof.testing.kept_files import shorten_path
from logproof.testing.last_checks import LastChecks, repeated_at_the_end
from logproof.testing.message import subject_of


class RecordedTrace:
    """The steps that an implementation has taken, from any thread or task, in the order of their calls."""

    def __init__(self, kept_file: Path) -> None:
        """`kept_file` is where a trace is saved that a spec does not allow. The fixture `trace` supplies it."""
        self._kept_file = kept_file
        self._lines: list[Line] = []
        self._lock = Lock()
        self._last_checks = LastChecks(self._lines.__len__)
        self._on_step: Callable[[Line], None] = lambda _line: None
        self._refused_line: Line | None = None
        self._broken_rules: list[str] = []
        self._is_muted: Callable[[], bool] = lambda: False
        """Whether the caller belongs to a node that has just crashed."""
        self._notes = TraceNotes()
        self._is_one_of_many = False
        """Whether the test has other runs. A required clause or situation need then be in only one of them."""
        self._caused_situations: Callable[[], Collection[str]] = tuple

    def step(self, action: str, /, state: Mapping[str, object] | None = None, **parameters: object) -> None:
        """Log a step with those of its parameters that are known.

        `state` has any fields of the spec as they are after the step, such as `{"replicas[0].log_end_offset": 1}`. All
        values are copied at once.
        """
        __tracebackhide__ = True
        if self._is_muted():
            return
        logged_parameters = as_logged(parameters)
        logged_state = as_logged(state or {})
        with self._lock:
            line = Line("trace", len(self._lines) + 1, action, logged_parameters, logged_state)
            self._lines.append(line)
        self._on_step(line)

    @repeated_at_the_end  # type: ignore[arg-type]  # no bound is called `self`
    def assert_follows(  # noqa: PLR0913 - as the options of the command
        self,
        *specs: Spec | str,
        hidden: Collection[str] = (),
        bugs: Collection[str] = (),
        max_steps: int = TRIES_MAX,
        require: Collection[str] = (),
        expected_failures: Collection[str] = (),
        partial: bool = False,
        **bounds: int,
    ) -> TraceResult:
        """Assert that the steps so far follow the specs. The arguments and the result are those of `check_trace`.

        If they don't, or if that is unknown, the trace is saved, and the message has the command that checks it again.
        """
        __tracebackhide__ = True
        lines = list(self._lines)
        options = TraceOptions(
            bounds,
            as_names(hidden),
            max_steps,
            required=as_names(require),
            expected_failures=as_names(expected_failures),
            is_partial=partial,
            caused_situations=self._caused_situations(),
        )
        with watching(None):  # the check is no part of a simulation
            instances = trace_instances(specs, as_names(bugs))
            result = self._check(lines, instances, options)
            if result.verdict == "holds":
                return result
            self.save(self._kept_file)
        refused = [one.mismatch.line for one in result.specs if one.mismatch is not None]
        self._refused_line = min(refused, key=lambda line: line.number, default=None)
        self._broken_rules = [one.mismatch.rule for one in result.specs if one.mismatch is not None]
        words = options_of_command(specs, as_names(bugs), options)
        command = shlex.join(["logproof", "check", shorten_path(self._kept_file), *words])
        failed = TraceResult(tuple(one for one in result.specs if one.verdict != "holds"))
        error = NothingExamined if all(one.reason.startswith(IDLE) for one in failed.specs) else AssertionError
        raise error("\n".join([*trace_lines(failed), f"The whole trace: {command}"]))

    def _check(self, lines: Sequence[Line], instances: Sequence[Instance], options: TraceOptions) -> TraceResult:
        requirable = {name for instance in instances for name in requirable_names(instance)}
        of_any_run = [name for name in options.required if self._is_one_of_many and name in requirable]
        of_this_run = [name for name in options.required if name not in of_any_run]
        trace = read_steps(map(as_json, lines), "trace", instances)
        result = check_logged(trace, instances, replace(options, required=of_this_run))
        self._notes.add(result)
        self._notes.add_requirements(of_any_run, unmet_requirements(result, of_any_run))
        return result

    def save(self, path: str | Path) -> None:
        """Write the steps so far as JSON lines, for `logproof check --spec`."""
        check_output(Path(path), TRACE)
        lines = list(self._lines)
        self._last_checks.note_saved()
        write_output(Path(path), TRACE, b"".join(msgspec.json.encode(as_json(line)) + b"\n" for line in lines))

    def _judge(self, end: End) -> None:
        """Raise AssertionError unless all steps have been saved, or pass the test's last checks."""
        __tracebackhide__ = True
        if end is End.OF_ALL and not self._last_checks.repeat():
            raise AssertionError(
                "no verdict: the test has logged steps, but not checked them: end it with trace.assert_follows(SPEC)"
            )


def options_of_command(specs: Sequence[Spec | str], bugs: Collection[str], options: TraceOptions) -> list[str]:
    values = {
        "--spec": [spec if isinstance(spec, str) else subject_of(spec) or "FILE.py:SPEC" for spec in specs],
        "--hidden": options.hidden,
        "--bug": bugs,
        "--require": options.required,
        "--expected-failures": options.expected_failures,
        "--set": [f"{name}={value}" for name, value in options.bounds.items()],
    }
    words = [word for option, texts in values.items() for text in texts for word in (option, text)]
    return [*words, "--partial"] if options.is_partial else words


def as_json(line: Line) -> dict[str, Any]:
    step = {"action": line.action, "parameters": line.parameters}
    return step | {"state": line.state} if line.state else step
