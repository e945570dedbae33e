"""The checkers use only what the model declares, and a state does not change after it was taken.

mypy refuses each undeclared use that has a type. These tests watch runs, and so also see `Any` and `getattr`.
"""

import dataclasses
import inspect
import pkgutil
import sys
from collections.abc import Mapping
from enum import Enum
from functools import cache
from importlib import import_module

import pytest
from msgspec import Struct, structs
from mypy import api

import logproof.model
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.search.seeds import run_seed
from logproof.checkers.simulator.bugs import PROFILES
from logproof.checkers.simulator.saved.file import known_run
from logproof.checkers.simulator.story import build_story
from logproof.model.cluster.log import Log
from logproof.model.declarations.hooks import Hooks
from logproof.model.declarations.interface import DECLARED, ENVELOPES, MissingOperation, interface
from logproof.model.protocol import KnowsItsArguments
from tests.tree import ROOT, files_of_the_tree
from tools.model_interface import OPEN_MODULES, OUTSIDERS, imported_names

STATES_CHECKED = 200
IN_CI = "controllers", "disks", "group-member", "groups", "log-reads", "producer"


def is_frozen(kind):
    if issubclass(kind, Struct):
        return kind.__struct_config__.frozen
    return issubclass(kind, tuple | Enum | KnowsItsArguments) or (
        dataclasses.is_dataclass(kind) and kind.__dataclass_params__.frozen
    )


@cache
def components():
    modules = (import_module(one.name) for one in pkgutil.walk_packages(logproof.model.__path__, "logproof.model."))
    classes = (kind for module in modules for _, kind in inspect.getmembers(module, inspect.isclass))
    return {
        kind
        for kind in classes
        if kind.__module__.startswith("logproof.model.") and ".theory." not in kind.__module__
        if not (is_frozen(kind) or kind in ENVELOPES or issubclass(kind, Hooks | BaseException | Struct))
    }


@cache
def is_allowed(kind, name):
    """A subclass in the checkers may use what it adds."""
    own = [base for base in kind.__mro__ if not base.__module__.startswith(("logproof.model.", "builtins"))]
    is_own = any(
        name in vars(base) or f"self.{name}" in inspect.getsource(base)
        for base in own
        if base.__module__.startswith("logproof")
    )
    return (
        is_own
        or name == "state"
        or name.startswith("__")
        or any(name in DECLARED.get(base, ()) for base in kind.__mro__)
    )


def contents(value):
    """A deep copy of the containers in a state. A component or a mutable record in it is refused."""
    assert type(value) not in components(), f"a state holds a {type(value).__name__}"
    if isinstance(value, Struct):
        return contents(structs.astuple(value))
    if isinstance(value, Mapping):
        return {key: contents(one) for key, one in value.items()}
    return [contents(one) for one in value] if isinstance(value, tuple | list | set) else value


@pytest.fixture
def watched(monkeypatch):
    """The undeclared uses. At the end, the first states of each class must be as they were."""
    found = set()
    states = {}
    is_checker = cache(lambda path: bool(OUTSIDERS.search(path)) and "/tests/" not in path)

    def read(component, name):
        caller = sys._getframe(1)
        if is_checker(caller.f_code.co_filename) and not is_allowed(type(component), name):
            found.add(f"{type(component).__name__}.{name} in {caller.f_code.co_filename}:{caller.f_lineno}")
        member = object.__getattribute__(component, name)
        if (
            name == "state"
            and callable(member)
            and len(taken := states.setdefault(type(component), [])) < STATES_CHECKED
        ):
            taken.append(None)
            state = member()
            taken[-1] = state, contents(state)
        return member

    for kind in components():
        monkeypatch.setattr(kind, "__getattribute__", read, raising=False)
    yield found
    monkeypatch.undo()
    for state, before in (pair for taken in states.values() for pair in filter(None, taken)):
        assert is_frozen(type(state))
        assert contents(state) == before, f"a {type(state).__name__} has changed"


@pytest.mark.parametrize(
    "name", [one if one in IN_CI else pytest.param(one, marks=pytest.mark.deep) for one in FUZZERS]
)
def test_a_fuzzer_and_its_judges_use_only_the_interface(name, watched):
    run_seed(FUZZERS[name].with_bug(), 0)
    assert sorted(watched) == []


def test_stories_use_only_the_interface(watched):
    runs = list(filter(None, map(known_run, list(PROFILES)[::8])))
    assert all(build_story(run.replay()) for run in runs)
    assert (len(runs) > 10, sorted(watched)) == (True, [])


def test_an_undeclared_use_in_a_run_is_noticed(watched):
    peek = compile("log.state(), log.read(0, 1), log.ends", "/checkers/peek.py", "eval")
    type(lambda: None)(peek, {"log": Log()})()
    assert watched == {"Log.ends in /checkers/peek.py:1"}


def test_mypy_refuses_each_kind_of_undeclared_use(tmp_path):
    judge = tmp_path / "checkers/reference/log/checks/judge.py"
    judge.parent.mkdir(parents=True)
    judge.write_text(
        "from logproof.model.cluster.log import Log\n"
        "from logproof.model.group.coordinator.coordinator import RETRY_MS\n"
        "from logproof.model.quorum import voters\n"
        "WAIT_MS = max(RETRY_MS, voters.CAUGHT_UP_MS)\n"
        "def judge(log: Log) -> object:\n"
        "    log.files = None\n"
        "    log.truncate(log.state().end_offset)\n"
        "    log.clear(len(log.read(0, 1)))\n"
        "    return log.ends, log.batches\n"
    )
    tool = tmp_path / "systems/tool.py"
    tool.parent.mkdir()
    tool.write_text(
        "from logproof.model.cluster.log import Log\ndef serve(log: Log) -> object:\n    return log.batches, log.ends\n"
    )
    printed, _, _ = api.run(["--follow-imports=silent", f"--cache-dir={tmp_path / 'cache'}", str(judge), str(tool)])
    errors = [
        (line.partition(".py:")[0].rpartition("/")[2], line.partition("error: ")[2]) for line in printed.splitlines()
    ]
    assert sorted((file, error.split(";")[0].removesuffix("  [undeclared]")) for file, error in errors[:-1]) == [
        ("judge", "Log.batches is not declared"),
        ("judge", "Log.clear is not declared"),
        ("judge", "Log.ends is not declared"),
        ("judge", "Log.files is assigned outside the model"),
        ("judge", "Log.truncate is an operation, which no judge may call"),
        ("judge", "logproof.model.group.coordinator.coordinator.RETRY_MS is not declared"),
        ("judge", "logproof.model.quorum.voters.CAUGHT_UP_MS is not declared"),
        ("tool", "Log.ends is not declared"),
    ]


def test_each_import_from_the_model_is_declared():
    """The plugin of mypy sees no file without a call, such as one that has only a table."""
    modules = {one.name for one in pkgutil.walk_packages(logproof.model.__path__, "logproof.model.")}
    paths = (path.relative_to(ROOT).as_posix() for path in files_of_the_tree() if path.suffix == ".py")
    undeclared = [
        f"{path}:{line}: {module}.{name}"
        for path in paths
        if OUTSIDERS.match(path)
        for module, name, line in imported_names((ROOT / path).read_text(encoding="utf-8"), modules.__contains__)
        if not OPEN_MODULES.fullmatch(module) and name not in getattr(import_module(module), "__all__", ())
    ]
    assert undeclared == []


def test_a_declared_method_that_is_gone_is_named():
    with pytest.raises(MissingOperation, match="has no method append, which its @interface declares"):
        interface(operations="append")(type("Renamed", (), {}))
