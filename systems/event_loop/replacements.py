"""Makes Python's clocks, random numbers and threads follow the world of the calling thread.

Code that belongs to no world gets the real ones.
"""

import asyncio
import importlib
import os
import random  # noqa: TID251 - it is seeded here
import socket
import sqlite3
import sys
import time  # noqa: TID251 - it is replaced here
import uuid
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from contextvars import copy_context
from datetime import UTC, date, datetime  # noqa: TID251 - it is replaced here
from functools import partial
from types import ModuleType
from typing import Any, Final

from logproof.checkers.host.watched_world import WATCHED, watching
from logproof.systems.event_loop import sqlite
from logproof.systems.event_loop.early_locks import free_early_locks, simulate_early_locks
from logproof.systems.event_loop.escapes import LIBRDKAFKA, escape, install_audit_hook, limit_stalls
from logproof.systems.event_loop.hosts import look_up
from logproof.systems.event_loop.loop import VirtualLoop
from logproof.systems.event_loop.own_tasks import REAL_TASK, TaskStandIn
from logproof.systems.event_loop.thread_replacements import SUBSTITUTES, thread_replacements
from logproof.systems.event_loop.type_methods import replace_methods
from logproof.systems.event_loop.world import EPOCH_SECONDS, World

REAL_TIME_MODULES: Final = ("subprocess", "selectors", "_pytest.", "_thread", "_queue", "_sqlite3", __package__ or "")
"""The modules that keep the real clock and the real locks, because they wait in real time."""


def sleep(world: World, seconds: float) -> None:
    if seconds < 0:
        raise ValueError("sleep length must be non-negative")
    world.on_timer(seconds)
    world.block(seconds)


def seed_generator(generator: random.Random, a: Any = None, version: int = 2) -> None:
    """Seed a generator from the world. Without a seed, Python would ask the system for one."""
    if a is None and WATCHED.world is not None:
        a = WATCHED.world.generator_seeds.getrandbits(64)
    REAL_SEED(generator, a, version)


def at_virtual_date(convert: Callable[[float], object], world: World, seconds: float | None = None) -> object:
    return convert(EPOCH_SECONDS + world.now if seconds is None else seconds)


def format_date(world: World, pattern: str, fields: Any = None) -> str:
    return REAL_STRFTIME(pattern, fields or time.localtime(EPOCH_SECONDS + world.now))


def read_clock(world: World, clock: int) -> float:
    """`time.clock_gettime` in a world. The clocks of processor time are not simulated."""
    if clock in (time.CLOCK_PROCESS_CPUTIME_ID, time.CLOCK_THREAD_CPUTIME_ID):
        return REAL_CLOCK(clock)
    return EPOCH_SECONDS + world.now if clock == time.CLOCK_REALTIME else world.now


REAL_SEED: Final = random.Random.seed
REAL_STRFTIME: Final = time.strftime
REAL_ASCTIME: Final = time.asctime
REAL_CLOCK: Final = time.clock_gettime
SIMULATED: Final[dict[Callable[..., Any], Callable[..., Any]]] = {
    time.time: lambda world: EPOCH_SECONDS + world.now,
    time.time_ns: lambda world: EPOCH_SECONDS * 10**9 + round(world.now * 1e9),
    time.monotonic: lambda world: world.now,
    time.monotonic_ns: lambda world: round(world.now * 1e9),
    time.perf_counter: lambda world: world.now,
    time.perf_counter_ns: lambda world: round(world.now * 1e9),
    time.gmtime: partial(at_virtual_date, time.gmtime),
    time.localtime: partial(at_virtual_date, time.localtime),
    time.ctime: partial(at_virtual_date, time.ctime),
    time.asctime: lambda _world, fields=None: REAL_ASCTIME(fields or time.localtime()),
    time.strftime: format_date,
    time.clock_gettime: read_clock,
    time.clock_gettime_ns: lambda world, clock: round(read_clock(world, clock) * 1e9),
    time.sleep: sleep,
    os.urandom: lambda world, size: world.entropy.randbytes(size),
    socket.getaddrinfo: look_up,
    socket.getfqdn: lambda _world, _name="": "localhost",
    sqlite3.connect: sqlite.connect,
    uuid.uuid1: lambda world, *_node, **_options: uuid.UUID(bytes=world.entropy.randbytes(16), version=1),
}


class Replacement:
    """A callable that stands in for a built-in. A function would become a method where a class keeps it."""

    def __init__(self, real: Callable[..., Any], simulated: Callable[..., Any]) -> None:
        self._real = real
        self._simulated = simulated
        self.__name__ = real.__name__

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        if (world := WATCHED.world) is None:
            return self._real(*arguments, **options)
        return self._simulated(world, *arguments, **options)


STAND_INS: Final = {id(real): Replacement(real, simulated) for real, simulated in SIMULATED.items()}
"""The replacement of each simulated function, by the id of the real one."""


def replace_attribute(stack: ExitStack, owner: object, name: str, value: object) -> None:
    stack.callback(setattr, owner, name, vars(owner)[name])
    setattr(owner, name, value)


def replace_in_modules(stack: ExitStack) -> None:
    """Replace the functions in every module, since `from time import time` gives a module its own reference."""
    simulated: dict[Any, Callable[..., Any]] = {}
    clients = ("confluent_kafka", "Producer"), ("confluent_kafka", "Consumer"), ("confluent_kafka.admin", "AdminClient")
    for module_name, name in clients:
        if module_name in sys.modules:
            simulated[getattr(sys.modules[module_name], name)] = lambda world, *_, **__: escape(world, LIBRDKAFKA)
    replacements: dict[int, object] = dict(STAND_INS)
    replacements |= {id(real): Replacement(real, function) for real, function in simulated.items()}
    replacements |= {id(real): substitute for real, substitute in SUBSTITUTES.items()}
    replacements[id(REAL_TASK)] = TaskStandIn
    kinds = {type(real) for real in (*SIMULATED, *simulated, *SUBSTITUTES, REAL_TASK)}
    for module_name, module in list(sys.modules.items()):
        if type(module) is ModuleType and not module_name.startswith(REAL_TIME_MODULES):
            for name, value in list(vars(module).items()):
                if type(value) in kinds and id(value) in replacements:
                    replace_attribute(stack, module, name, replacements[id(value)])


def replace_dates(stack: ExitStack) -> None:
    """Patch `date` and `datetime`, which read the clock in C. A subclass would break libraries that compare types."""

    def now(kind: type[datetime], tz: Any = None) -> datetime:
        return kind.fromtimestamp(time.time(), tz)

    def utcnow(kind: type[datetime]) -> datetime:
        return now(kind, UTC).replace(tzinfo=None)

    def today(kind: type[date]) -> date:
        return kind.fromtimestamp(time.time())

    replace_methods(stack, date, {"today": classmethod(today)})
    replace_methods(stack, datetime, {"now": classmethod(now), "utcnow": classmethod(utcnow)})


def replace_threads_of_anyio(stack: ExitStack) -> None:
    """Give the jobs of anyio to the loop's executor, whose threads don't stop with the node that has started them."""
    backend = getattr(importlib.import_module("anyio._backends._asyncio"), "AsyncIOBackend", None)
    if backend is None:  # before version 4
        return

    async def run(_world: World, function: Any, arguments: Any, limiter: Any = None, **_options: Any) -> Any:
        loop = asyncio.get_running_loop()
        assert isinstance(loop, VirtualLoop)
        async with limiter or backend.current_default_thread_limiter():
            return await loop.run_in_executor(None, partial(copy_context().run, function, *arguments))

    replace_attribute(stack, backend, "run_sync_in_worker_thread", Replacement(backend.run_sync_in_worker_thread, run))


@contextmanager
def replacements() -> Iterator[None]:
    """Within this context, worlds can be entered. It takes a few ms, so many runs should share it."""
    install_audit_hook()
    with ExitStack() as stack:
        if "anyio" in sys.modules:
            replace_threads_of_anyio(stack)
        replace_in_modules(stack)
        replace_dates(stack)
        simulate_early_locks(stack)
        for owner, name, value in thread_replacements():
            replace_attribute(stack, owner, name, value)
        replace_attribute(stack, random.Random, "seed", seed_generator)
        stack.callback(random.setstate, random.getstate())
        yield


@contextmanager
def enter(world: World) -> Iterator[None]:
    """Within this context, the calling thread lives in a world."""
    random.seed(world.seed)
    with ExitStack() as stack, limit_stalls(world), watching(world):
        stack.callback(free_early_locks, world)
        for latest_time in ("_last_timestamp_v6", "_last_timestamp_v7"):  # no new id is older than an earlier one
            replace_attribute(stack, uuid, latest_time, None)
        if "aiokafka" in sys.modules:
            make_aiokafka_repeat(stack, sys.modules["aiokafka"])
        yield


def make_aiokafka_repeat(stack: ExitStack, aiokafka: ModuleType) -> None:
    """Make aiokafka deterministic.

    It numbers its producers with a global counter, which is reset. It keeps its brokers in a set, whose order depends
    on their hashes. That of a host's name differs between processes, so brokers are hashed by their port.
    Its C extension stamps a record with the real clock, so each record is given the virtual time.
    """
    aiokafka.AIOKafkaProducer._PRODUCER_CLIENT_ID_SEQUENCE = 0
    broker = aiokafka.structs.BrokerMetadata
    stack.callback(setattr, broker, "__hash__", broker.__hash__)
    broker.__hash__ = lambda metadata: metadata.port
    builder = aiokafka.producer.message_accumulator.BatchBuilder
    append = builder.append

    def append_with_time(batch: object, *, timestamp: int | None, **record: object) -> object:
        return append(batch, timestamp=time.time_ns() // 10**6 if timestamp is None else timestamp, **record)

    replace_attribute(stack, builder, "append", append_with_time)
