"""The places of an edit that have several outcomes: conditions, `min`, `max` and slices, and what may not run at all.

Left out: assertions, and the code of injected bugs, which no run without a bug may reach.
"""

from __future__ import annotations

import ast
from collections.abc import Collection, Iterator, Sequence
from itertools import pairwise
from typing import Final, Literal, NamedTuple

from logproof.checkers.verify.edits.edit import Definition, Edit, Span, span_of

Kind = Literal["function", "statement", "condition", "link", "extreme", "slice"]
"""A link is one comparison of a chain such as `low < offset < high`."""
Mark = tuple[int, int]
"""The number of a probe, and that of an outcome which a run has had there."""
REACHED: Final = -1
"""The outcome that each visit of a probe has."""
IS_TRUE, IS_FALSE = range(2)
HAS_AN_ITEM, CUTS_THE_START, CUTS_THE_END = range(3)
TEXT_LENGTH_MAX: Final = 80


class Probe(NamedTuple):
    """A place whose outcomes are recorded."""

    kind: Kind
    span: Span
    """For a link, that of its right operand."""
    function: str
    """A name such as `model/log/segment.py:Segment.flush`."""
    text: str
    outcomes: dict[int, str]
    """For each outcome, what to say if no run has had it."""


def probes_of(edit: Edit) -> list[Probe]:
    """A probe for each changed function, followed by those for what is new in it."""
    return [probe for definition in edit.added for probe in FunctionProbes(edit, definition).all()]


class FunctionProbes:
    """Finds the probes of one definition, roughly in the order in which they run."""

    def __init__(self, edit: Edit, definition: Definition) -> None:
        self.edit = edit
        self.definition = definition

    def all(self) -> Iterator[Probe]:
        function = self.definition.node
        if isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef):
            yield self.probe("function", function, {}, text=self.definition.name)
            for statement in function.body:
                yield from self.below(statement, is_condition=False)

    def below(self, node: ast.AST, *, is_condition: bool) -> Iterator[Probe]:
        if isinstance(node, ast.Assert | ast.JoinedStr) or is_switch(node) or is_docstring(node):
            return
        if isinstance(node, ast.stmt) and self.is_new(node) and not isinstance(node, ast.Global | ast.Nonlocal):
            yield self.probe("statement", node, {})
        if isinstance(node, ast.expr) and self.is_new(node):
            yield from self.at(node, is_condition=is_condition)
        conditions = conditions_in(node, is_condition=is_condition)
        for child in children_without_bugs(node):
            yield from self.below(child, is_condition=child in conditions)

    def at(self, node: ast.expr, *, is_condition: bool) -> Iterator[Probe]:
        truth = {IS_TRUE: "is never true", IS_FALSE: "is never false"}
        match node:
            case ast.Compare(ops=[_, _, *_]):
                for operator, (left, right) in zip(node.ops, pairwise([node.left, *node.comparators]), strict=True):
                    yield self.probe("link", right, truth, text=ast.unparse(ast.Compare(left, [operator], [right])))
            case ast.BoolOp() | ast.UnaryOp(op=ast.Not()) | ast.Constant():
                pass  # their operands have the outcomes
            case _ if is_condition or isinstance(node, ast.Compare):
                yield self.probe("condition", node, truth)
        match node:
            case ast.Call(func=ast.Name(id="min" | "max"), args=[_, _, *_]) if not has_star(node):
                texts = (f"is never decided by `{shortened(ast.unparse(argument))}`" for argument in node.args)
                yield self.probe("extreme", node, dict(enumerate(texts)))
            case ast.Subscript(slice=ast.Slice(lower=lower, upper=upper, step=None)) if lower or upper:
                outcomes = {HAS_AN_ITEM: "never has an item"}
                if lower is not None and ast.unparse(lower) != "0":
                    outcomes[CUTS_THE_START] = "never leaves out an item at the start"
                if upper is not None:
                    outcomes[CUTS_THE_END] = "never leaves out an item at the end"
                yield self.probe("slice", node, outcomes)

    def is_new(self, node: ast.expr | ast.stmt) -> bool:
        return self.edit.is_new(self.definition.file, node)

    def probe(self, kind: Kind, node: ast.expr | ast.stmt, outcomes: dict[int, str], text: str = "") -> Probe:
        file, name, _ = self.definition
        return Probe(kind, span_of(file, node), f"{file}:{name}", shortened(text or ast.unparse(node)), outcomes)


def shortened(code: str) -> str:
    line = code.partition("\n")[0]
    return line if len(line) <= TEXT_LENGTH_MAX else line[: TEXT_LENGTH_MAX - 4] + " ..."


def is_docstring(node: ast.AST) -> bool:
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)


def has_star(call: ast.Call) -> bool:
    return any(isinstance(argument, ast.Starred) for argument in call.args)


def conditions_in(node: ast.AST, *, is_condition: bool) -> Sequence[ast.AST | None]:
    """The children of a node whose truth decides something. In `given or default`, that is only the first."""
    match node:
        case ast.If() | ast.IfExp() | ast.While():
            return [node.test]
        case ast.comprehension():
            return node.ifs
        case ast.match_case():
            return [node.guard]
        case ast.BoolOp():
            return node.values if is_condition else node.values[:-1]
        case ast.UnaryOp(op=ast.Not()):
            return [node.operand]
    return []


def is_switch(node: ast.AST) -> bool:
    """Whether an expression is false unless a bug is injected."""
    if isinstance(node, ast.BoolOp):
        return (any if isinstance(node.op, ast.And) else all)(map(is_switch, node.values))
    return isinstance(node, ast.Attribute) and ast.unparse(node.value).endswith("switches")


def children_without_bugs(node: ast.AST) -> Sequence[ast.AST]:
    match node:
        case ast.If() if is_switch(node.test):
            return node.orelse
        case ast.IfExp() if is_switch(node.test):
            return [node.orelse]
    return list(ast.iter_child_nodes(node))


def missing_marks(probes: Sequence[Probe], seen: Collection[Mark]) -> list[Mark]:
    """The outcomes that no run has had. What is not reached is left out after another gap in its function."""
    missing = list[Mark]()
    functions_with_gaps = set[str]()
    for number, probe in enumerate(probes):
        if (number, REACHED) in seen:
            own = [(number, outcome) for outcome in probe.outcomes if (number, outcome) not in seen]
        else:
            own = [] if probe.function in functions_with_gaps else [(number, REACHED)]
        missing += own
        if own:
            functions_with_gaps.add(probe.function)
    return missing
