"""The bugs of `bugs.toml`, and how one is planted: its function gets other code in this process, not in its file."""

import ast
import inspect
import tomllib
from collections import defaultdict
from functools import cache
from importlib import import_module
from pathlib import Path
from types import CodeType, FunctionType
from typing import NamedTuple

REACHED = set()
"""The names of the watched bugs whose functions have run."""


class Bug(NamedTuple):
    """A line of `bugs.toml`."""

    file: str
    name: str
    old: str
    new: str
    why_harmless: str = ""

    @property
    def module(self):
        return import_module(f"logproof.model.{self.file.removesuffix('.py').replace('/', '.')}")

    @property
    def source(self):
        return Path(self.module.__file__).read_text()

    def changed_source(self):
        """Raises ValueError if the bug no longer applies."""
        if (count := self.source.count(self.old)) != 1:
            raise ValueError(f"{self.name}: model/{self.file} has {self.old!r} {count} times; it must have it once")
        return self.source.replace(self.old, self.new)

    @property
    def line(self):
        """The first one that the bug changes."""
        pairs = zip(self.source.splitlines(), self.changed_source().splitlines(), strict=False)
        return next(number for number, (old, new) in enumerate(pairs, 1) if old != new)


@cache
def all_bugs():
    files = tomllib.loads(Path(__file__).with_name("bugs.toml").read_text())
    return tuple(Bug(file, *row) for file, rows in files.items() for row in rows)


def codes_of(source, file):
    """The code of each function and method of a module, by its qualified name."""
    found, bodies = {}, [compile(source, file, "exec", dont_inherit=True)]
    while bodies:
        for code in (it for it in bodies.pop().co_consts if isinstance(it, CodeType) and "<" not in it.co_qualname):
            found[code.co_qualname] = code
            bodies.append(code)
    return found


def functions_in(module):
    """The functions that a module and its classes have, also those behind properties and other decorators."""
    classes = [it for it in vars(module).values() if isinstance(it, type)]
    members = (member for owner in (module, *classes) for member in vars(owner).values())
    found = (inspect.unwrap(it.fget if isinstance(it, property) else it) for it in members if not isinstance(it, type))
    return {it for it in found if isinstance(it, FunctionType)}


def install(module, source):
    """Let the functions of a module have the code of another source. Returns the code that they had."""
    codes, before = codes_of(source, module.__file__), {}
    for function in functions_in(module):
        if function.__code__.co_filename == module.__file__:
            before[function] = function.__code__
            function.__code__ = codes.get(function.__code__.co_qualname, function.__code__)
    return before


def plant(bug):
    """Returns the code that the functions had."""
    return install(bug.module, bug.changed_source())


def watch(bugs):
    """Let the function of each bug add the bug's name to `REACHED`. Returns the code that the functions had."""
    by_module, before = defaultdict(list), {}
    for bug in bugs:
        by_module[bug.module].append(bug)
    for module, own in by_module.items():
        tree = ast.parse(own[0].source)
        functions = [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)]
        for bug in own:
            line = bug.line
            function = next(node for node in functions if node.lineno <= line <= node.end_lineno)
            function.body.insert(0, ast.parse(f"REACHED.add({bug.name!r})").body[0])
        module.REACHED = REACHED
        before |= install(module, tree)
    return before


def restore(before):
    for function, code in before.items():
        function.__code__ = code
