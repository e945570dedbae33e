"""State that no crash resets. Each program counts its lives somewhere; only the right ones lose the count."""

import array
import asyncio
import collections
import contextvars
import enum
import fractions
import functools
import importlib
import itertools
import logging
import pathlib
import sys
import threading
import types
from dataclasses import dataclass, field

import pytest

from logproof.checkers.host.begun import NothingExamined
from logproof.checkers.host.memory.changes import Memory
from logproof.checkers.results.verdict import UserError
from logproof.simulator import Kill

pytestmark = pytest.mark.ignores_notes

LOG = []
EPOCH = 0
EPOCHS = itertools.count()
NESTED = {"logs": [bytearray()]}
CONSTANTS = {"limit": float("nan"), "ports": (1, 2)}
CONSTANTS["itself"] = CONSTANTS
LOGGER = logging.getLogger(__name__)
THIS_MODULE = sys.modules[__name__]


class Access(enum.Flag):
    """Python caches its combinations in the class."""

    READ = 1
    WRITE = 2


@dataclass(slots=True)
class Store:
    """It has its state in each object."""

    records: list = field(default_factory=list)

    def add(self):
        self.records.append(1)


class Broker:
    """All its objects share their state."""

    shared = []  # noqa: RUF012 - the mistake

    def add(self):
        self.shared.append(1)


class Singleton(type):
    """Each of its classes has one object."""

    instances = {}  # noqa: RUF012 - the mistake

    def __call__(cls):
        return cls.instances.setdefault(cls, Store())


class Offsets(metaclass=Singleton):
    """Its metaclass has its state."""


@dataclass(frozen=True)
class Config:
    """Its cache is no state."""

    @functools.cached_property
    def address(self):
        return "localhost", 7000


class Case:
    """Like a class of tests."""

    def __init__(self):
        self.seen = []

    def test_it(self):
        self.seen.append(1)


STORE = Store()
SESSIONS = collections.UserDict()
CURRENT = contextvars.ContextVar("current", default=[])  # noqa: B039 - the mistake
FROZEN = frozendict(log=[])
VIEW = types.MappingProxyType({"log": []})
OFFSETS = array.array("q", [0])
IDS = iter(range(9))
TURNS = (turn for turn in range(9))
READY = threading.Event()
TOTAL = fractions.Fraction(0)
DATA = pathlib.Path("data")
LOCK = threading.Lock()


def add_up():
    global TOTAL  # noqa: PLW0603 - the mistake
    TOTAL += 1


def append():
    LOG.append(1)


def rebind():
    global EPOCH  # noqa: PLW0603 - the mistake
    EPOCH += 1


def in_default(log=[]):  # noqa: B006 - the mistake
    log.append(1)


@functools.cache
def square(number):
    return number * number


@functools.cache
def table():
    return []


@functools.lru_cache
def recent_table():
    return []


@functools.singledispatch
def decorated(_value):
    LOG.append(1)


HANDLERS = {"append": append}


def of_a_factory():
    epoch = 0

    def main():
        nonlocal epoch
        epoch += 1

    return main


def of_older_object(store):
    return lambda: store.add()  # noqa: PLW0108 - a closure


def of_older_objects(stores):
    return lambda: stores["a"][0].add()  # noqa: PLW0108 - a closure


def observing(replies):
    return lambda: replies.append(Store())


def reading():
    with LOCK:
        LOGGER.debug("%s in %s", CONSTANTS, str(DATA))
    return square(3), ~Access.READ | Access.WRITE


PROGRAMS = {
    "a global": (append, "LOG"),
    "a global with a new value": (rebind, "EPOCH"),
    "a counter": (lambda: next(EPOCHS), "EPOCHS"),
    "deep inside": (lambda: NESTED["logs"][0].append(1), "NESTED"),
    "of a module": (lambda: THIS_MODULE.STORE.add(), "STORE"),  # noqa: PLW0108 - it must name the module
    "of a class": (lambda: Broker().add(), "shared"),
    "a default": (in_default, "log"),
    "by a table": (lambda: HANDLERS["append"](), "LOG"),  # noqa: PLW0108 - it must name the table
    "behind a decorator": (lambda: decorated(1), "LOG"),
    "of a metaclass": (lambda: Offsets().add(), "instances"),
    "a library's mapping": (lambda: SESSIONS.update(a=1), "SESSIONS"),
    "in a frozendict": (lambda: FROZEN["log"].append(1), "FROZEN"),
    "behind a view": (lambda: VIEW["log"].append(1), "VIEW"),
    "an array": (lambda: OFFSETS.insert(0, 1), "OFFSETS"),
    "an iterator": (lambda: next(IDS), "IDS"),
    "a generator": (lambda: next(TURNS), "TURNS"),
    "an event": (lambda: READY.set(), "READY"),  # noqa: PLW0108 - it must name the global
    "another value of a library's class": (add_up, "TOTAL"),
    "a context variable": (lambda: CURRENT.get().append(1), "CURRENT"),
    "a cached result": (lambda: table().append(1), "table"),
    "in a bounded cache": (lambda: recent_table().append(1), "recent_table"),
    "of a factory": (of_a_factory(), "epoch"),
    "a bound method": (Store().add, "records"),
    "a partial": (functools.partial(Store.add, Store()), "records"),
    "an older object": (of_older_object(Store()), "records"),
    "older objects": (of_older_objects({"a": [Store()]}), "records"),
    "a cached property": (functools.partial(getattr, Config(), "address"), None),
    "of a class of tests": (Case().test_it, None),
    "its own object": (lambda: Store().add(), None),
    "an observer": (observing([]), None),
    "constants and caches": (reading, None),
}


@pytest.mark.parametrize(("program", "name"), PROGRAMS.values(), ids=PROGRAMS)
def test_a_change_is_found_unless_it_is_named(program, name):
    memory, keeping = Memory(program, ()), Memory(program, [name])
    assert memory.compare() == set()
    program()
    assert [found.rpartition(".")[2] for found in memory.compare()] == ([name] if name else [])
    assert keeping.compare() == set()


@pytest.mark.parametrize(
    "program",
    [
        "def main():\n    from .registry import LOG\n    LOG.append(1)",
        "def main():\n    from . import registry\n    registry.LOG.append(1)",
        "def main():\n    import shop.registry\n    shop.registry.LOG.append(1)",
        "lazy from shop.registry import LOG\ndef main():\n    LOG.append(1)",
        "lazy import shop.registry\ndef main():\n    shop.registry.LOG.append(1)",
        "def main():\n    from .registry import LOG\n    LOG.append(1)\n    if not LOG:\n        from . import broken",
    ],
)
def test_a_change_is_found_in_a_module_that_the_program_imports_late(program, tmp_path, monkeypatch, request):
    folder = tmp_path / "shop"
    folder.mkdir()
    for name, text in {"server": program, "registry": "LOG = []", "broken": "1 / 0"}.items():
        (folder / f"{name}.py").write_text(text)
    monkeypatch.syspath_prepend(tmp_path)
    request.addfinalizer(lambda: [sys.modules.pop(name) for name in list(sys.modules) if name.startswith("shop")])
    main = importlib.import_module("shop.server").main
    memory = Memory(main, ())
    assert memory.compare() == set()
    main()
    assert [name.rpartition(".")[2] for name in memory.compare()] == ["LOG"]


async def remember(_node):
    NESTED["has started"] = True


async def crash(nodes, *, restarts=True, **arguments):
    nodes.start("broker", remember, **arguments)
    await asyncio.sleep(1)
    nodes.apply(Kill(0, duration_ms=100 if restarts else None))
    await asyncio.sleep(1)


@pytest.fixture
def fresh_global(monkeypatch):
    monkeypatch.setattr(THIS_MODULE, "NESTED", {})


@pytest.mark.xfail(raises=NothingExamined, strict=True, reason="the global survives the crash")
@pytest.mark.interleave(seeds=1)
@pytest.mark.usefixtures("fresh_global")
async def test_a_restart_with_state_in_a_global_has_no_verdict(nodes):
    await crash(nodes)


@pytest.mark.interleave(seeds=1)
@pytest.mark.usefixtures("fresh_global")
@pytest.mark.parametrize("arguments", [{"restarts": False}, {"keeps": "NESTED"}, {"keeps": [f"{__name__}.NESTED"]}])
async def test_a_global_may_change_without_a_restart_or_if_it_is_named(nodes, arguments):
    await crash(nodes, **arguments)
    assert NESTED == {"has started": True}


@pytest.mark.interleave(seeds=1)
async def test_keeps_takes_names(nodes):
    with pytest.raises(UserError, match=r"keeps=\{\}: must be the name of a variable"):
        nodes.start("broker", remember, keeps={})
