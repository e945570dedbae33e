"""Imports another version of the model: with probes in it, or with a constant replaced. No file is changed."""

from __future__ import annotations

import ast
import sys
from collections.abc import Callable, Mapping, Sequence, Sized
from importlib.abc import MetaPathFinder
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import spec_from_file_location
from types import CodeType, ModuleType
from typing import Any, Final, TypeVar

from logproof.checkers.host.cache_key.code import PACKAGE, folders
from logproof.checkers.verify.edits.edit import Sources, Span, span_of
from logproof.checkers.verify.edits.probes import (
    CUTS_THE_END,
    CUTS_THE_START,
    HAS_AN_ITEM,
    IS_FALSE,
    IS_TRUE,
    REACHED,
    Mark,
    Probe,
)

T = TypeVar("T")
RECORDER: Final = "__recorder__"
"""The name by which a rewritten module calls the recorder."""


class Recorder:
    """What rewritten code calls. Each method takes the number of a probe, and leaves the values as they are."""

    def __init__(self) -> None:
        self.marks = set[Mark]()
        self._kept_values: dict[int, Any] = {}

    def reach(self, probe: int) -> None:
        self.marks.add((probe, REACHED))

    def condition(self, probe: int, value: T) -> T:
        self.reach(probe)
        self.marks.add((probe, IS_TRUE if value else IS_FALSE))
        return value

    def keep(self, probe: int, value: T) -> T:
        """Keep a value that is needed twice, and may be computed only once."""
        self._kept_values[probe] = value
        return value

    def recall(self, probe: int) -> object:
        return self._kept_values[probe]

    def extreme(self, probe: int, function: Callable[..., T], /, *arguments: T, **options: object) -> T:
        """Call `min` or `max`. An argument decides only if no other one is equal to it."""
        self.reach(probe)
        result = function(*arguments, **options)
        deciding = [place for place, argument in enumerate(arguments) if argument == result]
        if len(deciding) == 1:
            self.marks.add((probe, deciding[0]))
        return result

    def bounds(self, probe: int, lower: int | None, upper: int | None) -> slice:
        """The slice for the kept sequence."""
        self.reach(probe)
        items = self._kept_values[probe]
        if isinstance(items, Sized):
            start, end, _ = slice(lower, upper).indices(len(items))
            outcomes = {HAS_AN_ITEM: start < end, CUTS_THE_START: start > 0, CUTS_THE_END: end < len(items)}
            self.marks.update((probe, outcome) for outcome, has_happened in outcomes.items() if has_happened)
        return slice(lower, upper)


def call(method: str, probe: int, *arguments: ast.expr) -> ast.Call:
    function = ast.Attribute(ast.Name(RECORDER, ast.Load()), method, ast.Load())
    return ast.Call(function, [ast.Constant(probe), *arguments], [])


class Rewriter(ast.NodeTransformer):
    """Puts probes and other constants into the tree of a file."""

    def __init__(self, file: str, probes: Sequence[Probe], constants: Mapping[Span, int]) -> None:
        self.file = file
        self.numbers = {(probe.kind, probe.span): number for number, probe in enumerate(probes)}
        self.constants = constants

    def visit(self, node: ast.AST) -> ast.AST | list[ast.stmt]:
        if isinstance(node, ast.expr):
            return ast.copy_location(self.rewrite_expression(node), node)
        self.generic_visit(node)
        return self.rewrite_statement(node) if isinstance(node, ast.stmt) else node

    def rewrite_statement(self, node: ast.stmt) -> list[ast.stmt]:
        span = span_of(self.file, node)
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and ("function", span) in self.numbers:
            place = 0 if ast.get_docstring(node) is None else 1
            node.body.insert(place, ast.Expr(call("reach", self.numbers["function", span])))
        if ("statement", span) in self.numbers:
            return [ast.copy_location(ast.Expr(call("reach", self.numbers["statement", span])), node), node]
        return [node]

    def rewrite_expression(self, node: ast.expr) -> ast.expr:
        span = span_of(self.file, node)
        if span in self.constants:
            return ast.Constant(self.constants[span])
        self.generic_visit(node)
        match node:
            case ast.Compare() if ("link", span_of(self.file, node.comparators[0])) in self.numbers:
                return self.rewrite_chain(node)
            case ast.Call() if ("extreme", span) in self.numbers:
                extreme = call("extreme", self.numbers["extreme", span], node.func, *node.args)
                node.func = extreme.func
                node.args = extreme.args
            case ast.Subscript(slice=ast.Slice(lower=lower, upper=upper)) if ("slice", span) in self.numbers:
                probe = self.numbers["slice", span]
                node.value = call("keep", probe, node.value)
                node.slice = call("bounds", probe, lower or ast.Constant(None), upper or ast.Constant(None))
        return call("condition", self.numbers["condition", span], node) if ("condition", span) in self.numbers else node

    def rewrite_chain(self, chain: ast.Compare) -> ast.expr:
        """`a < b < c` becomes `a < b and b < c`, with a probe in each part."""
        probes = [self.numbers["link", span_of(self.file, operand)] for operand in chain.comparators]
        lefts = [chain.left, *(call("recall", probe) for probe in probes[:-1])]
        links: list[ast.expr] = [
            call("condition", probe, ast.Compare(left, [operator], [call("keep", probe, right)]))
            for probe, left, operator, right in zip(probes, lefts, chain.ops, chain.comparators, strict=True)
        ]
        return ast.BoolOp(ast.And(), links)


class RewrittenModel(MetaPathFinder):
    """Finds the modules of some files of the model, in place of those on the disk."""

    def __init__(self, sources: Sources, probes: Sequence[Probe], constants: Mapping[Span, int]) -> None:
        self.sources = sources
        self.probes = probes
        self.constants = constants
        self.recorder = Recorder()
        self._root = folders()[f"{PACKAGE}.model"].parent

    def install(self) -> None:
        """Use it for the rest of this process, which must not have imported the model yet."""
        assert not any(name.startswith(f"{PACKAGE}.model.") for name in sys.modules)
        sys.meta_path.insert(0, self)

    def find_spec(self, fullname: str, _path: object = None, _target: object = None) -> ModuleSpec | None:
        if not fullname.startswith(f"{PACKAGE}."):
            return None
        stem = fullname.removeprefix(f"{PACKAGE}.").replace(".", "/")
        for file in f"{stem}.py", f"{stem}/__init__.py":
            if file in self.sources:
                path = str(self._root / file)
                return spec_from_file_location(fullname, path, loader=Loader(fullname, path, self, file))
        return None

    def code_of(self, file: str) -> CodeType:
        tree = ast.parse(self.sources[file])
        Rewriter(file, self.probes, self.constants).visit(tree)
        return compile(ast.fix_missing_locations(tree), self._root / file, "exec", dont_inherit=True)


class Loader(SourceFileLoader):
    """Loads a rewritten module. It neither reads nor writes cached bytecode."""

    def __init__(self, fullname: str, path: str, model: RewrittenModel, file: str) -> None:
        super().__init__(fullname, path)
        self.model = model
        self.file = file

    def get_code(self, _fullname: str) -> CodeType:
        return self.model.code_of(self.file)

    def exec_module(self, module: ModuleType) -> None:
        vars(module)[RECORDER] = self.model.recorder
        super().exec_module(module)
