"""A history that a test records while it uses any client, from any thread or asyncio task, and then checks.

    with history.call("send", "orders", 17) as call:
        call.ok(client.send("orders", 17))
    history.assert_no("lost_write")

The calls of one thread or task count as those of one client, one after the other. A thread that uses several clients
names them: `history.call("poll", client="reader")`. After a call with an unknown outcome, the same client counts as a
new one, because the old call may still take effect.

Source: the processes of Jepsen's histories.
"""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from itertools import count
from pathlib import Path
from threading import Lock, current_thread
from types import TracebackType
from typing import Any, Self, Unpack
from weakref import WeakKeyDictionary

from logproof.checkers.history.check_history import CheckOptions
from logproof.checkers.history.check_recordings import check_recordings
from logproof.checkers.history.check_result import CheckResult
from logproof.checkers.history.events.completeness import declaration, parse_kinds
from logproof.checkers.history.events.history import History, Json
from logproof.checkers.history.events.process_names import name_of_process
from logproof.checkers.history.findings.failure_rule import EVERY_SEVERITY
from logproof.checkers.history.formats.json_lines_writer import LINE_FIELDS, Completion, Event, Recorder
from logproof.checkers.history.formats.method_calls import (
    CALL,
    encode,
    reading_calls,
)
from logproof.checkers.history.linearizability.models.own_model import OwnModel, resolve_model
from logproof.checkers.history.log_options import LogOptions, as_tuple, request_of
from logproof.checkers.history.logs.producers import PRODUCER_NAME
from logproof.checkers.history.reading.detect import read_history
from logproof.checkers.host.begun import End, NothingExamined
from logproof.checkers.host.files.outputs import HISTORY, check_output, write_output
from logproof.checkers.host.masking import without_secrets
from logproof.checkers.host.places import calling_line
from logproof.checkers.host.watched_world import watching
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError
from logproof.specs.language import Spec
from logproof.testing.call_values import Invocation, encode_if_possible, invocation_of, plain_value, return_result
from logproof.testing.history_message import (
    check_command,
    describe_failure,
    has_examined_nothing,
    require_anomalies,
)
from logproof.testing.last_checks import LastChecks, repeated_at_the_end
from logproof.testing.message import subject_of, subject_of_class
from logproof.testing.notes import note, note_missing

NO_RESULT: Any = object()


class Call:
    """A call of a client, as a context. Its beginning and its end are recorded.

    If the block raises an exception, the call may or may not have taken effect. If the block just ends, the call has
    succeeded, unless its function returns something: then `ok` must be called with the result.
    """

    def __init__(self, history: RecordedHistory, function: str, invocation: Invocation, client: str | None) -> None:
        self._history = history
        self._function = function
        self._invocation = invocation
        self._client = client
        self._process: str | None = None

    def ok(self, result: Any = NO_RESULT, **fields: Json) -> None:
        """The call has succeeded and returned `result`. `fields` are further fields of the event, such as `version`."""
        if result is NO_RESULT and self._invocation.result != "required":
            self._end("ok", self._invocation.completed(None), error=None, fields=fields)
            return
        if result is NO_RESULT:
            result = None
        if self._invocation.result == "none":
            value = self._invocation.value
            exact = encode_if_possible(result)
        else:
            value = self._invocation.completed(plain_value(result))
            exact = encode(result)
        self._end("ok", value, error=None, fields={**fields, CALL: {"result": exact}})

    def fail(self, error: object = None) -> None:
        """The call has certainly not taken effect, and never will."""
        self._end("fail", self._invocation.value, error, fields={})

    def unknown(self, error: object = None) -> None:
        """The call may or may not have taken effect, or may still do so."""
        self._end("info", self._invocation.value, error, fields={})

    def _end(self, outcome: Completion, value: Json, error: object, fields: Mapping[str, Json]) -> None:
        if self._process is None:
            raise UserError(
                f"history.call({self._function!r}): the outcome of a call is recorded once, within its block"
            )
        process = self._process
        self._process = None
        text = None
        if error is not None:
            text = without_secrets(str(error)) or type(error).__name__
        fields = {**self._invocation.fields, CALL: {}, **fields}
        self._history.record(Event(outcome, process, self._function, value, text, fields))
        if outcome != "info":
            self._history.processes.give_back(process)

    def __enter__(self) -> Self:
        self._process = self._history.processes.take(self._client)
        fields = self._invocation.fields
        if self._function == "send" and (producer := self._history.processes.producer_of(self._process)):
            fields = {PRODUCER_NAME: producer, **fields}
        self._history.record(Event("invoke", self._process, self._function, self._invocation.value, fields=fields))
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._process is None:
            return
        if error is not None:
            self.unknown(f"{type(error).__name__}: {without_secrets(str(error))}")
        elif self._invocation.result != "required":
            self.ok()
        else:
            self.unknown("the test recorded no result")
            advice = "end it with call.ok(RESULT), call.fail() or call.unknown()"
            raise UserError(f"history.call({self._function!r}): the block ended without a result; {advice}")


class Processes:
    """The names under which clients appear in the history. A process has one open call at a time."""

    def __init__(self) -> None:
        self._lock = Lock()
        self._callers: WeakKeyDictionary[object, str] = WeakKeyDictionary()
        numbers = count()
        self.name_caller: Callable[[], str] = lambda: f"client-{next(numbers)}"
        self._free: dict[str, list[str]] = defaultdict(list)
        self._counts: dict[str, int] = defaultdict(int)
        self._client_of: dict[str, str] = {}
        self._sending_thread: dict[str, object] = {}

    def take(self, client: str | None) -> str:
        """A process of a client that has no open call; by default, of the current task or thread."""
        with self._lock:
            if client is None:
                client = self._caller()
            if self._free[client]:
                return self._free[client].pop()
            self._counts[client] += 1
            process = name_of_process(client, self._counts[client])
            self._client_of[process] = client
            return process

    def producer_of(self, process: str) -> str | None:
        """The client of a process that sends, unless another thread has sent for it first: threads have no order."""
        client = self._client_of[process]
        return client if self._sending_thread.setdefault(client, current_thread()) is current_thread() else None

    def give_back(self, process: str) -> None:
        """The process can make another call."""
        with self._lock:
            self._free[self._client_of[process]].append(process)

    def _caller(self) -> str:
        """The client that stands for the current task or thread."""
        caller: object = current_thread()
        with suppress(RuntimeError):  # no event loop is running in this thread
            caller = asyncio.current_task() or caller
        if caller not in self._callers:
            name = self.name_caller()
            is_taken = name in self._counts  # two tasks may have one name
            self._callers[caller] = f"{name} ({len(self._counts)})" if is_taken else name
        return self._callers[caller]


class RecordedHistory:
    """The fixture `history`. Its file has every event at once, also if the test is killed."""

    def __init__(self, path: Path) -> None:
        self.path = path
        """The file in which the history of a failed test is kept."""
        self.processes = Processes()
        self._recorder = Recorder(path)
        self.on_event: Callable[[Event], None] = lambda _event: None
        self._has_reported = False
        self._declarations = 0
        self._last_checks = LastChecks(lambda: len(self._recorder) - self._declarations)
        self._argument_error: UserError | None = None
        """The error of a call whose arguments only a user's class can take. Checking another model raises it."""

    def call(self, function: str, *arguments: Any, client: str | None = None, **fields: Json) -> Call:
        """A call that begins now. Use it in a `with` statement.

        Args:
            function: What is called: `send`, `poll`, `read`, `write` or another function of the format of histories, or
                a method of your own class, or an action of your own specification.
            *arguments: Its arguments, such as the key and the value.
            client: The name of the client, if one thread uses several.
            **fields: Further fields of the event, such as `group` or `generation`. A class gets them as keywords.

        """
        try:
            invocation = invocation_of(function, plain_value(arguments))
        except UserError as error:
            self._argument_error = self._argument_error or UserError(f"{error}; at {calling_line() or function}")
            invocation = Invocation(plain_value(arguments), return_result, result="optional")
        if reserved := [name for name in fields if name in LINE_FIELDS]:
            self._argument_error = UserError(
                f"history.call({function!r}): only a class can take the keyword {reserved[0]}"
            )
        named = {name: plain_value(value) for name, value in fields.items() if name not in reserved}
        exact = {"arguments": encode(list(arguments)), "keywords": encode(fields)}
        return Call(self, function, replace(invocation, fields={**invocation.fields, **named, CALL: exact}), client)

    def observe(self, function: str, value: Json, *, client: str = "observer", **fields: Json) -> None:
        """Record something that is no call, such as `high_watermark` with `{key: offset}`."""
        self.record(Event("ok", client, function, value, fields=fields))

    def declare_complete(self, *kinds: str) -> None:
        """Say that the history has every event of these kinds, also if it has none.

        The kinds are "sends", "seeks", "pauses", "rebalances" and "processing". For example, a consumer that goes back
        in its log is a violation only if its seeks are declared. Raises UserError for another kind.
        """
        declared = sorted(parse_kinds(kinds, "history.declare_complete"))
        self.record(Event("info", "recorder", "declare", fields=declaration(*declared)))
        self._declarations += 1

    def record(self, event: Event) -> None:
        """Record an event. Raises UserError if it has something that JSON can't express."""
        try:
            self._recorder.record(event)
        except (TypeError, ValueError) as error:
            advice = "use numbers, text, lists and dicts that stand for the values"
            raise UserError(f"history.call({event.function!r}) with {event.value!r}: {error}; {advice}") from error
        self.on_event(event)

    @repeated_at_the_end
    def check(
        self,
        model: str | Spec | type | None = None,
        *,
        level: str | None = None,
        initial: Json = None,
        **options: Unpack[LogOptions],
    ) -> CheckResult:
        """Check what was recorded so far. The arguments are those of `logproof.check_history`."""
        _, result = self._check(CheckOptions(resolve_model(model), level=level, initial=initial), options)
        return result

    @repeated_at_the_end
    def assert_linearizable(
        self, model: str | Spec | type | None = None, *, initial: Json = None, **options: Unpack[LogOptions]
    ) -> None:
        """Assert that the history holds, as for `logproof check`, and has no stale end offset.

        So some order of the calls explains all results and agrees with real time, and no log has an anomaly. `model` is
        the kind of object, such as "register", "log" or "queue", or your own class or spec. By default, it follows from
        the functions. Raises AssertionError also if there is no verdict.
        """
        __tracebackhide__ = True
        self._assert_holds(model, CheckOptions(resolve_model(model), initial=initial, rule=EVERY_SEVERITY), options)

    @repeated_at_the_end
    def assert_no(self, *anomalies: str, **options: Unpack[LogOptions]) -> None:
        """Assert that the history holds, as for `logproof check`. With names, as for `--fail-on` with these names.

        The options are those of `logproof.check_history`, such as `partial=True` or `pipeline="in:out"`. Raises
        AssertionError also if the history could not show the anomalies, for example because nobody polled. What the
        names leave out, and the history has, is listed at the end of the session.
        """
        __tracebackhide__ = True
        require_anomalies(anomalies, options)
        if anomalies:
            options["fail_on"] = ",".join((*anomalies, *as_tuple(options.get("fail_on") or ())))
        self._assert_holds(None, CheckOptions(), options)

    def _assert_holds(self, model: str | Spec | type | None, how: CheckOptions, options: LogOptions) -> None:
        __tracebackhide__ = True
        history, result = self._check(how, options)
        assessment = result.assessment
        if assessment.verdict == "holds":
            if tolerated := ", ".join(finding.name for finding in assessment.tolerated):
                note(f"found in the history, and left out by the assertion: {tolerated}")
            return
        if any(finding.severity == "staleness" for finding in assessment.failures):
            options["fail_on"] = str(assessment.rule)
        kind = NothingExamined if has_examined_nothing(result) else AssertionError
        self._fail_if(describe_failure(history, result), model, how.initial, options, kind)

    def save(self, path: str | Path) -> None:
        """Copy what was recorded so far to a file of JSON lines, which `logproof check` can check later."""
        check_output(Path(path), HISTORY)
        write_output(Path(path), HISTORY, self._recorder.partial.read_bytes())
        self._last_checks.note_saved()

    def _judge(self, end: End) -> None:
        """Raise AssertionError unless all that was recorded has been saved, or passes the test's last checks."""
        __tracebackhide__ = True
        if end is End.OF_ALL and not self._last_checks.repeat():
            advice = "end the test with history.assert_linearizable(), history.assert_no() or history.save(PATH)"
            self._fail_if(f"no verdict: the history has calls that were never checked; {advice}")

    def describe(self) -> str:
        """Where the history of a failed test is, unless the message of an assertion has said so."""
        if self._has_reported or not len(self._recorder):
            return ""
        return check_command(self.path, model=None, initial=None)

    def close(self, *, keep: bool) -> None:
        """End the recording. The file stays only if it is kept."""
        if keep:
            self._recorder.finish()
        else:
            self._recorder.discard()
            if self.path.is_file():
                self.path.unlink()  # an earlier run has kept it

    def _read(self, model: str | OwnModel | None = None) -> History:
        __tracebackhide__ = True
        if len(self._recorder) == self._declarations:
            raise NothingExamined("no verdict: the history is empty; record calls with history.call(...)")
        if self._argument_error is not None and not isinstance(model, type):
            raise self._argument_error
        with reading_calls(is_wanted=isinstance(model, type)):
            return read_history(self._recorder.partial, "json-lines")

    def _check(self, how: CheckOptions, options: LogOptions) -> tuple[History, CheckResult]:
        __tracebackhide__ = True
        history = self._read(how.model)
        with watching(None):  # the checker is no part of a simulated test
            checked, result = check_recordings(history, request_of(how, options))
        note_missing("never happened", map(printable, result.never_happened))
        return checked or history, result

    def _fail_if(
        self,
        message: str | None,
        model: str | Spec | type | None = None,
        initial: Json = None,
        options: LogOptions | None = None,
        kind: type[AssertionError] = AssertionError,
    ) -> None:
        __tracebackhide__ = True
        if message:
            self._has_reported = True
            if isinstance(model, type):
                model = subject_of_class(model)
            name = subject_of(model) if isinstance(model, Spec) else model
            raise kind(f"{message}\n\n{check_command(self.path, name, initial, options)}")
