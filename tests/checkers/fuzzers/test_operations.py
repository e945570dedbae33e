"""Each public operation of a component is called by its fuzzers in the seeds of `verify`, or has a stated reason."""

import inspect
import tomllib
from importlib import import_module
from pathlib import Path

import pytest

from logproof.checkers.fuzzers.catalogue import FUZZERS
from logproof.checkers.search.seeds import run_seed
from logproof.checkers.search.watched_calls import name_in_model, record_calls

COMPONENTS = tomllib.loads(Path(__file__).with_name("operations.toml").read_text())["component"]


def operations_of(code):
    """The recorded name of each public function of a module, or of each public method and property of a class."""
    file, _, class_name = code.partition(":")
    module = import_module("logproof.model." + file.removesuffix(".py").replace("/", "."))
    if class_name:
        members = inspect.getmembers_static(getattr(module, class_name))
    else:
        members = [pair for pair in vars(module).items() if getattr(pair[1], "__module__", "") == module.__name__]
    for name, member in members:
        function = inspect.unwrap(getattr(member, "fget", None) or getattr(member, "func", member))
        if not name.startswith("_") and inspect.isfunction(function) and name_in_model(function.__code__):
            yield name_in_model(function.__code__)


def calls_of(fuzzers, wanted):
    """What the fuzzers call with the seeds of `verify`. The runs end as soon as they have called all that is wanted."""
    called = set()
    runs = sorted((seed, name) for name in fuzzers for seed in range(FUZZERS[name].seeds.default))
    for seed, name in runs:
        with record_calls() as functions:
            run_seed(FUZZERS[name].with_bug(), seed)
        called |= functions
        if wanted <= called:
            break
    return called


def short(operation):
    return operation.partition(":")[2]


def test_each_fuzzer_of_a_component_has_its_component():
    named = {name for component in COMPONENTS for name in component["fuzzers"]}
    assert named == {name for name, fuzzer in FUZZERS.items() if not fuzzer.is_whole_system}


@pytest.mark.slow
@pytest.mark.parametrize("component", COMPONENTS, ids=lambda component: component["code"][0].rpartition("/")[2])
def test_each_public_operation_is_called_or_has_a_reason(component):
    assert all(any(operations_of(code)) for code in component["code"])
    operations = {operation for code in component["code"] for operation in operations_of(code)}
    left_to = component.get("left_to", {})
    reasons = component.get("not_called", {})
    assert {*left_to, *reasons} <= set(map(short, operations)), "an entry names no operation"
    own = {operation for operation in operations if short(operation) not in {*left_to, *reasons}}
    missing = own - calls_of(component["fuzzers"], own)
    for fuzzer in set(left_to.values()):
        left = {operation for operation in operations if left_to.get(short(operation)) == fuzzer}
        missing |= left - calls_of([fuzzer], left)
    assert not missing, f"let a fuzzer call these, or give a reason in operations.toml: {sorted(map(short, missing))}"
