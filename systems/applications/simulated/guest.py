"""Runs in the Python of an application: makes a process for each start, and runs the program in virtual time."""

import asyncio
import atexit
import gc
import importlib
import importlib.util
import io
import json
import math
import os
import runpy
import signal
import socket
import sys
import traceback
from contextlib import suppress
from functools import partial
from pathlib import Path
from types import FrameType, ModuleType
from typing import Any, Final, NoReturn

from logproof.checkers.host.places import calling_line, is_users, is_users_frame, waiting_tasks
from logproof.checkers.host.watched_world import WATCHED
from logproof.systems.applications.simulated.channel import Channel, Item, Kind
from logproof.systems.event_loop.escapes import open_sockets, refuse_new_sockets
from logproof.systems.event_loop.loop import VirtualLoop
from logproof.systems.event_loop.network import Network, Send
from logproof.systems.event_loop.replacements import enter, replacements
from logproof.systems.event_loop.stalls import modules_in
from logproof.systems.event_loop.threads import started_threads
from logproof.systems.event_loop.world import World, choose_by_seed

FORK = b"F"
PRELOAD = b"P"
REAL_EXIT: Final = os._exit
DELAY_MAX: Final = 0.005
DESCRIPTORS_MAX: Final = 1024
WAITS_BEFORE_SOCKET_CHECK: Final = 16
TIMER_SECONDS_MIN: Final = 10
TIMER_SECONDS_MAX: Final = 3600
FILE_CHANGES: Final = ("os.rename", "os.remove")
"""Python's audit events."""
LIBRARIES: Final = frozenset({
    "aiohttp", "aiokafka", "anyio", "click", "fast_depends", "fastapi", "faststream", "httpx", "pydantic",
    "pydantic_core", "rich", "sqlalchemy", "starlette", "typer", *sys.stdlib_module_names,
})  # fmt: skip
"""The libraries that are imported once for all processes.

Any other module may read its instance's environment when it is loaded.
"""


def serve(descriptor: int) -> None:
    """Make a process for each socket that arrives, until logproof is gone."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    requests = socket.socket(fileno=descriptor)
    preload(["anyio", "ast", "pkgutil"])
    with replacements():
        while True:
            request, descriptors, _, _ = socket.recv_fds(requests, bufsize=1, maxfds=1)
            if not request:
                break
            gc.freeze()  # each process then collects garbage at the same moments, and copies fewer pages
            with socket.socket(fileno=descriptors[0]) as connection:
                if request == PRELOAD:
                    preload(connection.makefile().read().split())
                elif os.fork() == 0:
                    requests.close()
                    Guest(Channel(connection)).run()
            reap_children(os.WNOHANG)
    reap_children(options=0)  # waits for all of them
    REAL_EXIT(0)


def preload(modules: list[str]) -> None:
    for name in modules:
        with suppress(Exception):  # the program will meet the error itself, if it matters
            importlib.import_module(name)


def reap_children(options: int) -> None:
    with suppress(ChildProcessError):
        while os.waitpid(-1, options)[0]:
            pass


class Guest:
    """One process of the application."""

    def __init__(self, channel: Channel) -> None:
        self.channel = channel
        now, items = self.receive()
        self.settings: dict[str, Any] = json.loads(items[0].data)  # the first item is START
        timing = choose_by_seed(self.settings["timing"])
        self.world = World(timing, self.settings["seed"], DELAY_MAX)
        self.world.now = now
        self.world.wait = self.wait
        self.world.on_doubt = self.give_up
        self.network = Network({port: partial(self.connect, port) for port in self.settings["ports"]})
        self.connections: list[Send] = []
        self.loops: list[VirtualLoop] = []
        self.waits = 0
        self.modules = set(sys.modules) if self.settings["reports_modules"] else None
        self.sockets = open_sockets()
        self.has_written = False
        self.writes_until_kill = 0
        self.world.on_timer = self.note_timer
        self.world.before_local_write = self.count_write
        self.handle_items(items[1:])

    def run(self) -> NoReturn:
        os.environ.update(self.settings["environment"])
        os._exit = self.exit
        self.replace_event_loops()
        if self.settings["is_debugged"]:
            stop_at_first_line()
        else:
            redirect_output(self.settings["output"])
            sys.breakpointhook = lambda *_arguments, **_options: None
        sys.addaudithook(self.notice_file_change)
        with enter(self.world):
            code = run_program(self.settings["arguments"])
            if (threads := started_threads(self.world)) is not None:
                threads.finish()
            atexit._run_exitfuncs()
            flush_files()
            self.exit(code)

    def replace_event_loops(self) -> None:
        def new_loop(*_policy: object) -> VirtualLoop:
            self.loops.append(VirtualLoop(self.world, self.network))
            return self.loops[-1]

        policy: Any = asyncio.unix_events._UnixDefaultEventLoopPolicy
        policy._loop_factory = new_loop
        if importlib.util.find_spec("uvloop") is not None:
            uvloop = ModuleType("uvloop")
            sys.modules["uvloop"] = uvloop
            vars(uvloop).update(run=asyncio.run, install=lambda: None, new_event_loop=new_loop, EventLoopPolicy=policy)

    def connect(self, port: int, to_client: Send) -> Send:
        self.channel.add(Kind.CONNECT, port)
        self.connections.append(to_client)
        return partial(self.channel.add_packet, len(self.connections) - 1)

    def wait(self, deadline: float) -> None:
        """Give way to the brokers and the other instance."""
        self.waits += 1
        # Only at powers of two, since the check is slow.
        if self.waits >= WAITS_BEFORE_SOCKET_CHECK and self.waits.bit_count() == 1:
            refuse_new_sockets(self.world, self.sockets)
        self.report_modules()
        WATCHED.world = None  # the time that others take is no stall
        with suppress(ConnectionError):
            self.channel.send(deadline)
        now, items = self.receive()
        while items and items[0].kind == Kind.PLACES:
            self.channel.send_alone(Kind.PLACES, "\n".join(self.places()).encode(errors="backslashreplace"))
            now, items = self.receive()
        WATCHED.world = self.world
        self.world.now = max(self.world.now, now)
        self.handle_items(items)

    def note_timer(self, seconds: float) -> None:
        """Tell logproof of a long timer that the user's own code has set."""
        if TIMER_SECONDS_MIN <= seconds <= TIMER_SECONDS_MAX and calling_line():
            self.channel.add(Kind.TIMER, math.ceil(self.world.now + seconds))

    def notice_file_change(self, event: str, arguments: tuple[Any, ...]) -> None:
        is_change = event in FILE_CHANGES or (event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR))
        if (
            is_change
            and WATCHED.world is not None
            and "importlib._bootstrap_external" not in modules_in(sys._getframe())
        ):
            self.count_write()

    def count_write(self) -> None:
        """A local write is about to happen. Those of the start-up don't count."""
        if self.connections and not self.has_written:
            self.has_written = True
            self.channel.add(Kind.LOCAL_WRITE)
        if self.writes_until_kill == 1:
            place = calling_line() or "a line of a library"
            self.channel.add(Kind.KILL_AT_WRITE, data=place.encode(errors="backslashreplace"))
            self.exit(128 + signal.SIGKILL)
        self.writes_until_kill = max(self.writes_until_kill - 1, 0)

    def receive(self) -> tuple[float, list[Item]]:
        try:
            return self.channel.receive()
        except ConnectionError:
            self.die()

    def handle_items(self, items: list[Item]) -> None:
        for kind, number, data in items:
            if kind == Kind.DATA:
                self.connections[number](data)
            elif kind == Kind.RESET:
                self.connections[number](None)
            elif kind == Kind.KILL_AT_WRITE:
                self.writes_until_kill = number
            elif kind == Kind.CLOSED_PORTS:
                self.network.closed.difference_update(self.settings["ports"])
                self.network.closed.update(json.loads(data))
        if any(item.kind == Kind.TERMINATE for item in items):  # last, since its handler may raise an exception
            if signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
                self.exit(128 + signal.SIGTERM)  # the exit code that a shell reports for a signal
            signal.raise_signal(signal.SIGTERM)

    def places(self) -> list[str]:
        lines = [line for loop in self.loops for line in waiting_tasks(loop)]
        if not lines and (line := calling_line()):
            return [f"it waits at {line}"]
        return lines

    def report_modules(self) -> None:
        if self.modules is not None and len(self.modules) != len(sys.modules):
            new = [name for name in sys.modules if name not in self.modules and not name.endswith("__main__")]
            self.modules = set(sys.modules)
            self.channel.add(Kind.MODULES, data=" ".join(filter(is_library, new)).encode())

    def give_up(self, reason: str) -> NoReturn:
        if ", at " not in reason.partition(" (in the package")[0]:  # it names no line of the program yet
            reason = "; ".join([reason, *self.places()])
        self.channel.add(Kind.DOUBT, data=reason.encode(errors="backslashreplace"))
        self.exit(1)

    def exit(self, status: int) -> NoReturn:
        self.channel.add(Kind.EXIT, status % 256)
        with suppress(ConnectionError):
            self.channel.send(self.world.now)
        self.die()

    def die(self) -> NoReturn:
        """End like `kill -9`. The channel closes last, so the next process finds no lock of this one."""
        channel_descriptor = self.channel.connection.fileno()
        os.closerange(0, channel_descriptor)
        os.closerange(channel_descriptor + 1, DESCRIPTORS_MAX)
        os.close(channel_descriptor)
        REAL_EXIT(0)


def is_library(name: str) -> bool:
    """Whether a module can be preloaded. One of the user's may have the name of a library."""
    file = getattr(sys.modules[name], "__file__", None) or "<built-in>"
    return name.partition(".")[0] in LIBRARIES and not is_users(file, name)


def stop_at_first_line() -> None:
    """Enter the debugger when the user's own code begins."""
    debugger = importlib.import_module("pdb").Pdb()

    def on_call(frame: FrameType, event: str, _argument: object) -> None:
        if event == "call" and is_users_frame(frame):
            sys.setprofile(None)
            debugger.set_trace(frame)

    sys.setprofile(on_call)


def redirect_output(path: str) -> None:
    with Path(os.devnull).open("rb") as nothing, Path(path).open("ab") as output:
        os.dup2(nothing.fileno(), 0)
        os.dup2(output.fileno(), 1)
        os.dup2(output.fileno(), 2)


def run_program(arguments: list[str]) -> int:
    """Do what Python does with a file or with `-m`. Returns the exit code."""
    try:
        if arguments[0] == "-m":
            sys.argv = arguments[1:]
            sys.path.insert(0, str(Path.cwd()))
            runpy.run_module(arguments[1], run_name="__main__", alter_sys=True)
        else:
            sys.argv = arguments
            sys.path.insert(0, str(Path(arguments[0]).resolve().parent))
            runpy.run_path(str(Path(arguments[0]).absolute()), run_name="__main__")
    except SystemExit as error:
        if error.code is None or isinstance(error.code, int):
            return error.code or 0
        print(error.code, file=sys.stderr)
        return 1
    except BaseException as error:  # noqa: BLE001 - as Python does
        frames = error.__traceback__
        while frames is not None and not is_users_frame(frames.tb_frame):
            frames = frames.tb_next
        traceback.print_exception(error.with_traceback(frames))
        return 1
    return 0


def flush_files() -> None:
    """Flush all open files, as Python does at a normal exit."""
    for file in gc.get_objects():
        if type(file) in (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom):
            with suppress(OSError, ValueError):
                file.flush()
