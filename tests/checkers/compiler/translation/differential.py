"""The same spec functions in plain Python, translated, and compiled: what each returns, and the state that it leaves.

A run either returns something or meets a fault; which fault is told by plain Python alone. Compiled code may also stop
at a value that leaves 64 bits; so must the translated functions in plain Python, and at no other.
"""

from __future__ import annotations

import importlib.util
import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import ModuleType
from typing import Any

import numpy as np

from logproof.checkers.compiler.llvm.module import CompiledModule
from logproof.checkers.compiler.specs.dtypes import dtype_of, fill_defaults, pad_dtype
from logproof.checkers.compiler.specs.runtime import NAMES
from logproof.checkers.compiler.specs.successors import ablation_names
from logproof.checkers.compiler.translation.overflow import TranslatedFunctions
from logproof.checkers.compiler.translation.translate import Translator
from logproof.checkers.counterexample.faults import FAULT_ERRORS
from logproof.checkers.explore.search.batch import FAULTS
from logproof.specs.language import Items, Record, Spec, SpecError
from logproof.specs.language.instance import Instance, at
from tests.checkers.compiler.translation.random_functions import module
from tests.checkers.compiler.translation.random_modules import ELSEWHERE, TEXT
from tests.checkers.prove.agreement import agreement
from tests.checkers.prove.sampling import states_in_range

FAULT, OVERFLOW = "fault", "overflow"
Outcome = str | tuple[int, Any]
"""What a run came to: a fault, a value beyond 64 bits, or what was returned and the values in the state."""


@dataclass
class Differences:
    """What was compared, and where the runs differ."""

    functions: int = 0
    runs: Counter[str] = field(default_factory=Counter)
    refused: list[str] = field(default_factory=list)
    found: list[str] = field(default_factory=list)


def load_module(path: Path, text: str) -> ModuleType:
    """Import a module from its source, which stays on disk for its functions to be read."""
    path.write_text(text, encoding="utf-8")
    location = importlib.util.spec_from_file_location(path.stem, path)
    assert location is not None
    assert location.loader is not None
    loaded = importlib.util.module_from_spec(location)
    sys.modules[path.stem] = loaded
    location.loader.exec_module(loaded)
    return loaded


def values_in(node: Any) -> Any:
    """The numbers in a state, as nested tuples."""
    if isinstance(node, Record):
        return tuple(values_in(node.values[name]) for name, _ in node.struct.fields)
    return tuple(map(values_in, node.values)) if isinstance(node, Items) else int(node)


def numbers_in(node: Any) -> Any:
    """The same of a compiled state."""
    if node.ndim:
        return tuple(map(numbers_in, node))
    return tuple(numbers_in(node[name]) for name in node.dtype.names) if node.dtype.names else int(node)


def write(record: Any, state: Record) -> None:
    """Copy a plain state into a compiled one."""
    for name, _ in state.struct.fields:
        value = state.values[name]
        if isinstance(value, Record):
            write(record[name], value)
        elif isinstance(value, Items):
            write_items(record[name], value)
        else:
            record[name] = value


def write_items(array: Any, items: Items[Any]) -> None:
    """Copy an array."""
    for index, value in enumerate(items.values):
        if isinstance(value, Record):
            write(array[index], value)
        else:
            array[index] = value


def plain(call: Callable[..., Any], instance: Instance, state: Record, parameter: int) -> Outcome:
    """What a call comes to in plain Python."""
    after = instance.struct.stored_copy(state, "state")
    try:
        returned = call(after, parameter)
    except OverflowError:
        return OVERFLOW
    except FAULT_ERRORS:
        return FAULT
    return int(returned), values_in(after)


class Compiled:
    """Functions as machine code."""

    def __init__(self, instance: Instance, functions: Sequence[Callable[..., Any]], path: Path) -> None:
        translator = Translator(instance.bounds, ablation_names(instance.spec), instance.storage_bits)
        names = [translator.name_of(function) for function in functions]
        p = "p, " if hasattr(functions[0], "domains") else ""
        calls = "".join(f"    if which == {k}:\n        return _int64({n}(s, {p}0))\n" for k, n in enumerate(names))
        run = f"def run(which, states, {p}):\n    s = states[0]\n{calls}    return 0\n"
        self.run = CompiledModule(path.stem, "\n\n".join([*translator.texts, run]), NAMES).run
        self.states = np.zeros(2, pad_dtype(dtype_of(instance.struct, instance.storage_bits)))
        fill_defaults(self.states[1], instance.struct)

    def outcome(self, which: int, state: Record, *parameters: int) -> Outcome:
        """What a call comes to."""
        self.states[0] = self.states[1]
        write(self.states[0], state)
        try:
            returned = self.run(which, self.states, *parameters)
        except FAULTS:
            return FAULT
        return int(returned), numbers_in(self.states[0])


def allowed(instance: Instance, functions: Sequence[Callable[..., Any]], found: Differences) -> Iterator[Any]:
    """The functions that are in the language."""
    for function in functions:
        try:
            Translator(instance.bounds, ablation_names(instance.spec)).name_of(function)
        except SpecError as error:
            found.refused += str(error).splitlines()
        else:
            yield function


def differences(
    folder: Path, seeds: Sequence[int], states: int, *, wide: int = 100, compiled: bool = True
) -> Differences:
    """Compare a function for each seed in so many states."""
    name, found = f"functions_{seeds[0]}_{wide}", Differences()
    load_module(folder / f"{ELSEWHERE}.py", TEXT)
    loaded = load_module(folder / f"{name}.py", module(seeds, wide))
    functions = [getattr(loaded, name) for name in vars(loaded) if re.fullmatch(r"f\d+", name)]
    spec = Spec("random", "", loaded.State, at_start, (loaded.move,), reachable=tuple(functions))
    instance = at(spec)
    functions = list(allowed(instance, functions, found))
    found.functions = len(functions)
    translation = TranslatedFunctions(instance)
    code = Compiled(instance, functions, folder / f"{name}_compiled.py") if compiled else None
    drawn = list(states_in_range(instance, seeds[0], states))
    for which, function in enumerate(functions):
        calls = instance.rebind(function), translation.function(function)
        for number, state in enumerate(drawn):
            wanted, translated = (plain(call, instance, state, number % 3) for call in calls)
            mine = translated if code is None else code.outcome(which, state, number % 3)
            found.runs[translated if isinstance(translated, str) else "returned"] += 1
            expected = FAULT if translated == OVERFLOW and code is not None else translated
            if mine != expected or translated not in (OVERFLOW, wanted):
                found.found.append(f"{function.__name__}({state}, {number % 3}): {wanted}, {translated}, {mine}")
                break
    return found


def symbolic_differences(folder: Path, seeds: Sequence[int], states: int) -> Differences:
    """Compare the symbolic run of simple functions with the plain one; what it can't run counts as refused."""
    name, found = f"simple_{seeds[0]}", Differences()
    load_module(folder / f"{ELSEWHERE}.py", TEXT)
    loaded = load_module(folder / f"{name}.py", module(seeds, 300, simple=True))
    for function in [getattr(loaded, name) for name in vars(loaded) if re.fullmatch(r"f\d+", name)]:
        spec = Spec("random", "", loaded.State, at_start, (function,))
        try:
            result = agreement(at(spec), list(states_in_range(at(spec), seeds[0], states)))
        except SpecError as error:
            found.refused.append(str(error))
            continue
        found.functions += 1
        found.runs += Counter(returned=result.fired, fault=result.faults)
        found.found += [result.difference] if result.difference is not None else []
    return found


def at_start(_s: Record) -> None:
    """Leave the state at its defaults."""
