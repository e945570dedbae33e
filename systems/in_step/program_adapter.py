"""A program in any language in step with a spec. It reads one line of JSON for each step, and prints one."""

import json
import os
import selectors
import subprocess
import weakref
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import partial
from threading import Thread
from typing import IO, Any, Final, NoReturn

from logproof.checkers.host.clock import now
from logproof.checkers.host.masking import note_secrets, program_name, without_secrets
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError
from logproof.systems.faults.process_tree import kill_session

RESPONSE: Final = 'one line such as {"state": {...}} or {"refused": true, "state": {...}}'
LINE_BYTES_MAX: Final = 1 << 24
SHOWN_BYTES_MAX: Final = 2000
KEPT_BYTES: Final = 32 << 10
"""More output is masked than shown, since a secret that is cut in two would not be found."""
EXIT_SECONDS: Final = 1.0
"""How long a program may take to exit once it has closed a pipe."""
POLL_SECONDS: Final = 0.05
"""How soon an exit is noticed if a child of the program keeps its output open."""


def program_adapter(
    command: Sequence[str | os.PathLike[str]], *, hidden_actions: Collection[str] = (), timeout_seconds: float = 10
) -> ProgramAdapter:
    """Let a program in any language take the place of the class in `assert_in_step` and `state_machine`.

    Each sequence of steps starts the command anew. Its standard input gets the line `{"action": "initial"}`, and then
    one such as `{"action": "write", "parameters": {"token": 2}}` for each step, also for those that the spec refuses.
    It responds to each with the line `{"state": {...}}`, which also has `"refused": true` if it refuses the step.

    Args:
        command: The program and its arguments, as in `["node", "store.js"]`.
        hidden_actions: The actions that the program takes by itself within any step.
        timeout_seconds: How long the program may take for one response. The first one includes its start.

    Raises:
        UserError: The command is no list of words, or the timeout is not positive.

    """
    is_list = isinstance(command, list | tuple) and all(isinstance(word, str | os.PathLike) for word in command)
    if not is_list or not command:
        given = without_secrets(repr(command))
        raise UserError(f'program_adapter({given}): the command must be a list, such as ["node", "store.js"]')
    if type(timeout_seconds) not in (int, float) or not 0 < timeout_seconds < float("inf"):
        raise UserError(f"program_adapter: timeout_seconds={timeout_seconds!r}: must be a number above 0")
    return ProgramAdapter([os.fspath(word) for word in command], hidden_actions, timeout_seconds)


class ProgramAdapter:
    """Makes a new `RunningProgram` with each call, as a class makes objects."""

    def __init__(self, command: list[str], hidden_actions: Collection[str], timeout_seconds: float) -> None:
        self.command = command
        self.hidden_actions = hidden_actions
        self.timeout_seconds = timeout_seconds
        self.__name__ = f"program_adapter({program_name(command)})"

    def __call__(self) -> RunningProgram:
        return RunningProgram(self)


class RunningProgram:
    """Has a method for any action, which returns "taken" or "refused"."""

    refuses_with = "refused"

    def __init__(self, adapter: ProgramAdapter) -> None:
        __tracebackhide__ = True
        self.hidden_actions = adapter.hidden_actions
        self._process = Process(adapter.command, adapter.timeout_seconds)
        self._state = self._process.exchange({"action": "initial"})["state"]

    def __getattr__(self, action: str) -> Callable[..., str]:
        if action.startswith("_"):
            raise AttributeError(action)
        return partial(self._take, action)

    def _take(self, action: str, /, **parameters: object) -> str:
        __tracebackhide__ = True
        response = self._process.exchange({"action": action, "parameters": parameters})
        self._state = response["state"]
        return self.refuses_with if response.get("refused") else "taken"

    def state(self) -> Any:
        return self._state

    def teardown(self) -> None:
        self._process.end()


class Process:
    """A process with all that it starts. They are killed at `end`, at a failure, or when this object goes."""

    def __init__(self, command: list[str], timeout_seconds: float) -> None:
        __tracebackhide__ = True
        note_secrets(command, {})
        self._name = program_name(command)
        self._timeout_seconds = timeout_seconds
        self._request = ""
        try:
            self._process = subprocess.Popen(  # noqa: S603 - the command of the user
                command,
                0,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                start_new_session=True,
            )
        except (OSError, ValueError) as error:
            raise UserError(f"program_adapter: {self._name} can't be started: {without_secrets(str(error))}") from None
        self._errors = bytearray()
        """The end of its stderr."""
        self._reader = Thread(target=keep_end, args=(self._process.stderr, self._errors), daemon=True)
        self._reader.start()
        self.end = weakref.finalize(self, kill, self._process, self._reader)

    def exchange(self, step: dict[str, object]) -> dict[str, Any]:
        """Write a step, and read the response. Raises AssertionError if there is no right one."""
        __tracebackhide__ = True
        assert self._process.stdin is not None
        if surplus := self._read(within_seconds=0):
            self._fail(f"prints {quote_output(surplus)} besides {RESPONSE}")
        self._request = json.dumps(step, default=sorted)  # a set becomes a list
        with suppress(BrokenPipeError):  # the end of its output tells why
            self._process.stdin.write(f"{self._request}\n".encode())
        line = self._read_line()
        response = None
        with suppress(ValueError, RecursionError):
            response = json.loads(line)
        if not is_response(response, may_refuse=step["action"] != "initial"):
            self._fail(f"prints {quote_output(line)}, and not {RESPONSE}")
        return dict(response or {})

    def _read(self, within_seconds: float) -> bytes | None:
        """What the program prints next: nothing if it has closed its output, and None if the time is up first."""
        assert self._process.stdout is not None
        with selectors.DefaultSelector() as selector:
            selector.register(self._process.stdout, selectors.EVENT_READ)
            return os.read(self._process.stdout.fileno(), 1 << 16) if selector.select(within_seconds) else None

    def _read_line(self) -> bytes:
        __tracebackhide__ = True
        deadline = now() + self._timeout_seconds
        line = bytearray()
        while not line.endswith(b"\n") and len(line) < LINE_BYTES_MAX:
            has_exited = self._process.poll() is not None
            data = self._read(0 if has_exited else POLL_SECONDS)
            is_late = now() >= deadline
            if data is None and not (has_exited or is_late):
                continue
            if not data or (is_late and not data.endswith(b"\n")):
                so_far = f" (it has printed {quote_output(line)})" if line else ""
                slow = f"prints no whole line within {self._timeout_seconds:g} s; does it flush its output?"
                self._fail((self._describe_exit() if has_exited or data == b"" else slow) + so_far)
            line += data
        return bytes(line)

    def _describe_exit(self) -> str:
        try:
            code = self._process.wait(EXIT_SECONDS)
        except subprocess.TimeoutExpired:
            return "has closed its standard output"
        return f"exits with code {code}" if code >= 0 else f"is ended by signal {-code}"

    def _fail(self, problem: str) -> NoReturn:
        __tracebackhide__ = True
        self.end()
        errors = without_secrets(self._errors.decode(errors="replace"))[-SHOWN_BYTES_MAX:]
        lines = [f"    {printable(line)}" for line in errors.splitlines()]
        heading = "the end of its stderr:" if lines else "its stderr is empty"
        raise AssertionError("\n".join((f"after the line {self._request}, {self._name} {problem}", heading, *lines)))


def is_response(value: object, *, may_refuse: bool) -> bool:
    if not isinstance(value, dict) or not value.keys() <= {"state", "refused"}:
        return False
    is_refused = value.get("refused", False)
    has_decision = is_refused is False or (is_refused is True and may_refuse)
    return has_decision and isinstance(value.get("state"), dict) and bool(value["state"])


def quote_output(output: bytes | bytearray) -> str:
    return repr(without_secrets(output[:KEPT_BYTES].decode(errors="replace"))[:SHOWN_BYTES_MAX].removesuffix("\n"))


def keep_end(stream: IO[bytes], end: bytearray) -> None:
    with stream:
        while data := stream.read(1 << 16):
            end[:] = (end + data)[-KEPT_BYTES:]


def kill(process: subprocess.Popen[bytes], reader: Thread) -> None:
    kill_session(process.pid)
    reader.join(EXIT_SECONDS)
    process.stderr = None  # the reader closes it
    with process:  # this closes the other pipes, and waits
        pass
