"""Translates the statements, names and operators of a spec function.

Results that may exceed 64 bits are checked, and so are stores that may exceed the storage of a field, and indexes that
may be negative. Whatever Python computes once is computed once.
"""

from __future__ import annotations

import ast
import copy
from abc import abstractmethod
from collections.abc import Iterable
from types import FunctionType, ModuleType
from typing import Any, Protocol, cast

from logproof.checkers.explore.translation import tuples
from logproof.checkers.explore.translation.constants import FLAGS, constant_of, fold_constants
from logproof.checkers.explore.translation.covered_lines import CoveredLines
from logproof.checkers.explore.translation.refusals import instead_of
from logproof.checkers.explore.translation.source import MISSING, Source
from logproof.checkers.explore.translation.syntax import as_int, assigned_names, counters_in, name_expression, root_of
from logproof.specs.language import SpecError
from logproof.specs.language.rebinding import no_attribute
from logproof.specs.language.tables import is_table

STATEMENTS = (
    ast.Assign, ast.AnnAssign, ast.AugAssign, ast.For, ast.If, ast.Return, ast.Assert, ast.Break, ast.Continue,
    ast.Pass, ast.Expr,
)  # fmt: skip
EXPRESSIONS = (
    ast.BoolOp, ast.BinOp, ast.UnaryOp, ast.Compare, ast.IfExp, ast.Call, ast.Attribute, ast.Subscript, ast.Name,
    ast.Constant,
)  # fmt: skip
OPERATORS = (
    ast.boolop, ast.unaryop, ast.Eq, ast.NotEq, ast.Lt, ast.LtE, ast.Gt, ast.GtE, ast.expr_context, ast.Add, ast.Sub,
    ast.Mult, ast.FloorDiv, ast.Mod, ast.LShift, ast.RShift, ast.BitAnd, ast.BitOr, ast.BitXor,
)  # fmt: skip
CHECKED: dict[type[ast.operator], str] = {
    ast.Add: "_plus", ast.Sub: "_minus", ast.Mult: "_times", ast.FloorDiv: "_quotient",
    ast.LShift: "_shift_left", ast.RShift: "_shift_right",
}  # fmt: skip
"""Operators whose result may exceed 64 bits, or that machines and Python define differently, with the function that
checks them."""
PREFIX = "spec_"
"""The prefix of the names of translated functions."""


class RefusedError(SpecError):
    """A place in the code that is not in the spec language."""


class Collection(Protocol):
    """The translated functions of a spec, to which new ones are added."""

    bounds: dict[str, int]
    ablations: tuple[str, ...]
    fit: str
    """The name of the function that checks values before they are stored into a field."""
    trees: list[tuple[str, ast.stmt]]
    refusals: list[str]
    returned_values: dict[str, int]
    accepting: set[FunctionType]
    covered: CoveredLines | None

    def translate(self, source: Source) -> str:
        """Translate a function, and return its name."""

    def is_being_translated(self, function: FunctionType) -> bool:
        """Whether the translation of a function has begun and is not finished, so that a call of it is a recursion."""

    def unique_name(self, wanted: str) -> str:
        """A name that is not used elsewhere."""

    def define_once(self, wanted: str, text: str) -> str:
        """Add a definition, in which `{name}` stands for its name, unless it exists. Returns the name."""


class StatementTranslator(ast.NodeTransformer):
    """Translates the body of one function."""

    def __init__(self, translator: Collection, source: Source) -> None:
        self.translator, self.source = translator, source
        self.line = source.function.__code__.co_firstlineno
        """The line of the current node. Operators have no line of their own."""
        body = ast.Module(list(source.body), [])
        self.locals = set(source.parameters) | assigned_names(body)
        self.renamed: dict[str, str] = {}
        """The new names of the variables of the enclosing generator expressions."""
        self.counters = counters_in(body) - set(source.parameters)
        """Locals that are never negative: variables of loops over range(n) that are not assigned elsewhere."""
        self.words = {} if translator.covered is None else translator.covered.words_of(source)
        """For each line that notes when it runs, the word in which it does."""
        self.whole = True
        """Whether nothing has been refused in the function so far."""

    def refusal(self, node: ast.AST | None, why: str) -> RefusedError:
        """The error for a place that is not in the language."""
        function = self.source.function
        line = function.__code__.co_firstlineno if node is None else getattr(node, "lineno", self.line)
        return RefusedError(f"{function.__code__.co_filename}:{line}: {function.__name__}: {why}")

    def refuse(self, node: ast.AST | None, why: str) -> None:
        """Report a place that is not in the language, and continue."""
        self.note(self.refusal(node, why))

    def note(self, error: RefusedError) -> None:
        """Keep an error until the whole spec has been translated."""
        self.whole = False
        self.translator.refusals.append(str(error))

    def visit(self, node: ast.AST) -> Any:
        """Translate a node. A refused node gives an arbitrary expression, so that all errors are found in one run."""
        self.line = getattr(node, "lineno", self.line)
        try:
            result = super().visit(node)
        except RefusedError as error:
            self.note(error)
            result = (
                ast.Pass() if isinstance(node, ast.stmt) else ast.Constant(0) if isinstance(node, ast.expr) else node
            )
        if isinstance(result, ast.expr | ast.stmt) and not hasattr(result, "lineno"):
            ast.copy_location(result, node)
        return result

    def generic_visit(self, node: ast.AST) -> ast.AST:
        if not isinstance(node, (*STATEMENTS, *EXPRESSIONS, *OPERATORS)):
            raise self.refusal(node, instead_of(node))
        return super().generic_visit(node)

    @abstractmethod
    def call(self, node: ast.Call, returns: int = 0) -> ast.expr:
        """Translate a call. `returns` is the number of values that the caller expects, or 0 for a single one."""

    def block(self, statements: Iterable[ast.stmt]) -> list[ast.stmt]:
        """Translate a list of statements."""
        found: list[ast.stmt] = []
        for statement in statements:
            word = self.words.get(getattr(statement, "lineno", 0))
            if word is not None:  # only the first time, or threads would fight for the word
                found += ast.parse(f"if {FLAGS}[{word}] == 0:\n    {FLAGS}[{word}] = 1").body
            result = self.visit(statement)
            found += result if isinstance(result, list) else [result]
        return found or [ast.Pass()]

    def constant(self, node: ast.AST | None, value: object) -> ast.expr:
        """The expression for a value that is known before the run."""
        try:
            flags = FLAGS if self.translator.covered is None else f"{FLAGS}[0]"
            return constant_of(value, self.translator.bounds, self.translator.ablations, flags)
        except SpecError as error:
            raise self.refusal(node, str(error)) from error

    def is_local(self, name: str) -> bool:
        """Whether the function itself assigns a name."""
        return name in self.locals or name in self.renamed

    def visit_Constant(self, node: ast.Constant) -> ast.AST:
        return self.constant(node, node.value)

    def visit_Name(self, node: ast.Name) -> ast.AST:
        if node.id in self.renamed:
            return ast.Name(self.renamed[node.id], node.ctx)
        if node.id in self.locals:
            return node
        value = self.value_of(node)
        if is_table(value):
            return tuples.table(self, node, value)
        if isinstance(value, ModuleType):
            raise self.refusal(node, f"{node.id} is a module: call a function of it, or read a constant of it")
        if value is MISSING or isinstance(value, FunctionType):
            what = "has no value" if value is MISSING else "is a function: call it"
            raise self.refusal(node, f"{node.id} {what}; a spec computes with ints and bools")
        return self.constant(node, value)

    def value_of(self, node: ast.Name) -> object:
        """The value of a name that is not a local. Raises RefusedError for an attribute that a module does not have."""
        value, (module, _, attribute) = self.source.value_of(node.id), node.id.rpartition(".")
        if value is MISSING and module:
            raise self.refusal(node, no_attribute(self.source.value_of(module), attribute))
        return value

    def refuse_constant(self, target: ast.expr) -> None:
        """Raise RefusedError if a part of a constant or of a module is assigned."""
        root = root_of(target)
        if isinstance(root, ast.Name) and not self.is_local(root.id):
            raise self.refusal(target, f"{ast.unparse(target)} can't be assigned: keep what changes in the state")

    def range_of(self, node: ast.expr, target: ast.expr) -> ast.expr:
        """The range of a loop."""
        if not self.is_range(node) or not isinstance(target, ast.Name):
            raise self.refusal(node, "loops go over range(...), with one variable")
        assert isinstance(node, ast.Call)
        if node.keywords or not 1 <= len(node.args) <= 3:
            raise self.refusal(node, "range takes one to three values")
        ends = [self.visit(a) for a in node.args]
        if len(ends) > 1:  # between which a step might leave 64 bits
            checks = ("_end", "_end", "_step")
            known = [isinstance(e, ast.Constant) and 0 < abs(as_int(e)) < 1 << 60 for e in ends]
            ends = [
                e if k else ast.Call(name_expression(c), [e], []) for e, k, c in zip(ends, known, checks, strict=False)
            ]
        return ast.copy_location(ast.Call(name_expression("range"), ends, []), node)

    def is_range(self, node: ast.expr) -> bool:
        """Whether an expression is a call of Python's `range`."""
        called = isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and not self.is_local(node.func.id)
        return called and self.source.value_of(node.func.id) is range  # type: ignore[attr-defined]

    def visit_For(self, node: ast.For) -> ast.AST:
        if node.orelse:
            raise self.refusal(node, "a loop has no `else`: set a local in the loop and test it afterwards")
        span = self.range_of(node.iter, node.target)
        return ast.copy_location(ast.For(node.target, span, self.block(node.body), []), node)

    def visit_If(self, node: ast.If) -> ast.AST:
        test, body = self.visit(node.test), self.block(node.body)
        return ast.copy_location(ast.If(test, body, self.block(node.orelse) if node.orelse else []), node)

    def visit_Expr(self, node: ast.Expr) -> ast.AST:
        return ast.Pass() if isinstance(node.value, ast.Constant) else self.generic_visit(node)  # a docstring

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        self.generic_visit(node)
        known = fold_constants(node)
        if known is not None:
            return self.constant(node, known)
        check = CHECKED.get(type(node.op))
        return node if check is None else ast.Call(name_expression(check), [node.left, node.right], [])

    def visit_UnaryOp(self, node: ast.UnaryOp) -> ast.AST:
        if isinstance(node.op, ast.Not):
            return self.generic_visit(node)
        # -x is 0 - x, ~x is -1 - x, +x is 0 + x
        left, operator = ast.Constant(-1 if isinstance(node.op, ast.Invert) else 0), ast.Sub()
        same = ast.BinOp(left, ast.Add() if isinstance(node.op, ast.UAdd) else operator, node.operand)
        return cast("ast.AST", self.visit(ast.copy_location(same, node)))

    def visit_Subscript(self, node: ast.Subscript) -> ast.AST:
        index = self.visit(node.slice)
        if isinstance(index, ast.Constant) and as_int(index) < 0:
            raise self.refusal(node, f"index {as_int(index)} is negative: the last element is at len(...) - 1")
        if not (isinstance(node.slice, ast.Name) and node.slice.id in self.counters):
            index = ast.Call(name_expression("_uint64"), [index], [])
        return ast.Subscript(self.visit(node.value), index, node.ctx)

    def visit_Compare(self, node: ast.Compare) -> ast.AST:
        return tuples.compare(self, node) or tuples.equality(cast("ast.Compare", self.generic_visit(node)))

    def visit_Assign(self, node: ast.Assign) -> ast.AST | list[ast.stmt]:
        if len(node.targets) != 1:
            raise self.refusal(node, "one target an assignment: write two")
        if isinstance(node.targets[0], ast.Tuple | ast.List):
            return tuples.assign(self, node.targets[0], node.value)
        return self.assignment(node.targets[0], self.visit(node.value))

    def visit_AnnAssign(self, node: ast.AnnAssign) -> ast.AST:
        if node.value is None:
            raise self.refusal(node, "a declaration without a value: assign one")
        return self.assignment(node.target, self.visit(node.value))

    def visit_AugAssign(self, node: ast.AugAssign) -> list[ast.stmt]:
        self.refuse_constant(node.target)
        before: list[ast.stmt] = []
        calls = any(isinstance(n, ast.Call) for n in ast.walk(node))
        target = self.with_computed_indexes(node.target, before) if calls else node.target
        load = copy.deepcopy(target)
        load.ctx = ast.Load()  # type: ignore[attr-defined]
        value = self.visit(ast.copy_location(ast.BinOp(load, node.op, node.value), node))
        return [*before, self.assignment(target, value)]

    def with_computed_indexes(self, target: ast.expr, before: list[ast.stmt]) -> ast.expr:
        """The target of `+=` with its indexes in new locals.

        They are computed before the value, which may change the state.
        """
        if isinstance(target, ast.Attribute | ast.Subscript):
            target.value = self.with_computed_indexes(target.value, before)
        if isinstance(target, ast.Subscript) and not isinstance(target.slice, ast.Constant):
            target.slice = self.store_in_local(target.slice, before)
        return self.store_in_local(target, before) if isinstance(target, ast.Call) else target

    def temporary(self) -> str:
        """The name of a new local."""
        name = f"_value{len(self.locals)}"
        self.locals.add(name)
        return name

    def store_in_local(self, node: ast.expr, before: list[ast.stmt]) -> ast.expr:
        """Store a value in a new local, and return the expression that reads it."""
        name = self.temporary()
        before.append(ast.copy_location(ast.Assign([ast.Name(name, ast.Store())], self.visit(node)), node))
        return ast.copy_location(ast.Name(name, ast.Load()), node)

    def assignment(self, target: ast.expr, value: ast.expr) -> ast.stmt:
        """An assignment. Before a value is written to the state, it is checked against the storage of the field."""
        self.refuse_constant(target)
        fits = isinstance(value, ast.Constant) and -128 <= as_int(value) < 128
        if not isinstance(target, ast.Name) and not fits:
            value = ast.Call(name_expression(self.translator.fit), [value], [])
        return ast.copy_location(ast.Assign([self.visit(target)], value), target)

    def visit_Assert(self, node: ast.Assert) -> ast.AST:
        return ast.copy_location(ast.Assert(self.visit(node.test), None), node)
