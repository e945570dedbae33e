"""Translates one spec function: its calls, and the functions that replace quantifiers and `enabled`."""

from __future__ import annotations

import ast
import copy
from collections.abc import Iterable
from types import FunctionType
from typing import Any, cast

from logproof.checkers.explore.translation import comprehensions, tuples
from logproof.checkers.explore.translation.constants import FLAGS
from logproof.checkers.explore.translation.flow import check_flow
from logproof.checkers.explore.translation.refusals import NEW_RECORD, instead_of_method
from logproof.checkers.explore.translation.source import Source, source_of
from logproof.checkers.explore.translation.statement_translator import (
    CHECKED,
    PREFIX,
    Collection,
    RefusedError,
    StatementTranslator,
)
from logproof.checkers.explore.translation.syntax import name_expression, root_of, unparse
from logproof.checkers.explore.translation.unused_results import unused_results
from logproof.specs.language import Record, SpecError, enabled
from logproof.specs.language.instance import action_parameters
from logproof.specs.language.rebinding import is_from_python

BUILTINS = {abs: (1, 1), bool: (1, 1), int: (1, 1), len: (1, 1), max: (2, 99), min: (2, 99)}
"""The builtins that spec code may call, each with its minimum and maximum number of arguments."""
RESERVED = frozenset(
    {FLAGS, "_copy", "_end", "_int64", "_is_among", "_magnitude", "_same", "_scalar", "_step", "_uint64"}
    | {*CHECKED.values(), comprehensions.RESULT, comprehensions.DEFAULT, comprehensions.FOUND}
)
"""Names that translated functions use themselves, in addition to those that begin with RESERVED_PREFIXES."""
RESERVED_PREFIXES = (PREFIX, "_fit", "_value")


class FunctionTranslator(StatementTranslator):
    """Translates a complete function."""

    def __init__(self, translator: Collection, source: Source, name: str) -> None:
        super().__init__(translator, source)
        self.name = name
        self.inner: list[str] = []
        """The functions that replace its quantifiers."""

    def text(self) -> str:
        """The source of the function, after that of its quantifiers."""
        for name in sorted(self.locals):
            if name in RESERVED or name.startswith(RESERVED_PREFIXES):
                self.refuse(None, f"a local can't be called {name}: translated code needs the name")
        body = copy.deepcopy(list(self.source.body))
        self.translator.returned_values[self.name] = 0
        try:
            self.translator.returned_values[self.name] = tuples.count_returned_values(self, body)
        except RefusedError as error:
            self.note(error)
        body = self.block(body)
        for node, why in unused_results(self.source) if self.whole else ():
            self.refuse(node, why)
        for name in sorted(self.locals & set(self.source.defaults)):  # a parameter that is assigned later on
            body.insert(0, ast.Assign([ast.Name(name, ast.Store())], self.constant(None, self.source.defaults[name])))
        return "\n\n".join([*self.inner, self.function_text(self.name, [*self.source.parameters, FLAGS], body)])

    def function_text(self, name: str, parameters: Iterable[str], body: list[ast.stmt]) -> str:
        """The source of a compiled function. Reports locals that may be read before they have a value."""
        arguments = ast.arguments([], [ast.arg(p) for p in parameters], None, [], [], None, [])
        result = ast.FunctionDef(name, arguments, body, [], None, None, lineno=self.line)
        if self.whole:  # what stands for refused code says nothing
            check_flow(result, self.refuse, accepting=self.source.function in self.translator.accepting)
        text = unparse(result)
        self.translator.trees.append((self.source.function.__code__.co_filename, result))
        return text

    def visit_Call(self, node: ast.Call) -> ast.AST:
        return self.call(node)

    def callee_of(self, node: ast.Call) -> object:
        """The function that is called."""
        if isinstance(node.func, ast.Attribute) and (advice := instead_of_method(node.func, node.args)):
            raise self.refusal(node, f"containers have no methods: write {advice}")
        root = root_of(node.func)
        if isinstance(root, ast.Name) and not self.is_local(root.id):
            self.value_of(root)  # a module may not have it
        if not isinstance(node.func, ast.Name) or self.is_local(node.func.id):
            raise self.refusal(node, "only functions can be called: write f(...), or module.f(...)")
        return self.value_of(node.func)

    def call(self, node: ast.Call, returns: int = 0) -> ast.expr:
        """Translate a call. `returns` is the number of values that the caller expects, or 0 for a single one."""
        callee = self.callee_of(node)
        if any(callee is quantifier for quantifier in (all, any)):
            return comprehensions.quantifier(self, node, universal=callee is all)
        name = next((fold.__name__ for fold in (max, min, sum) if callee is fold), "")
        if name and comprehensions.is_fold(name, node):
            return comprehensions.fold(self, name, node)
        if any(callee is builtin for builtin in BUILTINS):
            return self.builtin(node, callee)
        return self.enabled_call(node) if callee is enabled else self.spec_call(node, callee, returns)

    def spec_call(self, node: ast.Call, callee: object, returns: int) -> ast.expr:
        """Translate the call of a spec function.

        Its parameters are in the order in which the arguments are computed.
        """
        name = cast("ast.Name", node.func).id
        if isinstance(callee, type) and issubclass(callee, Record):
            raise self.refusal(node, f"{name}(...) makes no record: {NEW_RECORD}")
        if not isinstance(callee, FunctionType) or is_from_python(callee):
            raise self.refusal(node, f"{name} is not a spec function: define one with `def`, in the spec language")
        if self.translator.is_being_translated(callee):
            raise self.refusal(node, f"{name} calls itself: write a loop")
        if any(isinstance(a, ast.Starred) for a in node.args) or any(k.arg is None for k in node.keywords):
            raise self.refusal(node, "`*` can't be used here: write each argument out")
        try:
            source = source_of(callee, [*(None for _ in node.args), *(k.arg for k in node.keywords)])
        except SpecError as error:
            raise self.refusal(node, str(error)) from error
        given = [self.visit(a) for a in (*node.args, *(k.value for k in node.keywords))]
        target = self.translator.translate(source)
        count = self.translator.returned_values[target]
        if count != returns:
            names = ", ".join("abcdefgh"[:count])
            right = f"{count} values: write {names} = {name}(...)" if count else f"one value, and not {returns}"
            raise self.refusal(node, f"{name} returns {right}")
        return ast.Call(name_expression(target), [*given, name_expression(FLAGS)], [])

    def builtin(self, node: ast.Call, callee: Any) -> ast.expr:
        """Translate the call of a Python builtin."""
        least, most = BUILTINS[callee]
        if node.keywords or not least <= len(node.args) <= most:
            raise self.refusal(node, f"{callee.__name__} takes {least}{' or more' if most > least else ''} values here")
        name = "_magnitude" if callee is abs else callee.__name__
        return ast.Call(name_expression(name), [self.visit(a) for a in node.args], [])

    def enabled_call(self, node: ast.Call) -> ast.expr:
        """Call a function that tries an action on copies of a state, for all values of the other parameters."""
        action = node.args[0] if len(node.args) > 1 and not node.keywords else None
        found = self.value_of(action) if isinstance(action, ast.Name) and not self.is_local(action.id) else 0
        if not isinstance(found, FunctionType) or self.translator.is_being_translated(found):
            raise self.refusal(node, "enabled takes an action, a state, and maybe parameters: enabled(action, state)")
        name, given = self.translator.unique_name(f"{self.name}_enabled"), [f"p{k}" for k in range(len(node.args) - 1)]
        state, *free = given
        call = f"{self.translator.translate(source_of(found))}(_copy({state}), {''.join(f'{p}, ' for p in free)}"
        lines, indent = [f"def {name}({', '.join(given)}, {FLAGS}):"], "    "
        for parameter, scalar in action_parameters(found, self.translator.bounds, self.name)[len(free) :]:
            lines.append(f"{indent}for a_{parameter} in range({scalar.low}, {scalar.high + 1}):")
            call, indent = f"{call}a_{parameter}, ", f"{indent}    "
        lines += [f"{indent}if {call}{FLAGS}):", f"{indent}    return True", "    return False"]
        self.inner.append("\n".join(lines))
        self.translator.trees += [("", function) for function in ast.parse(self.inner[-1]).body]
        return ast.Call(name_expression(name), [*(self.visit(a) for a in node.args[1:]), name_expression(FLAGS)], [])

    def visit_Return(self, node: ast.Return) -> ast.AST | list[ast.stmt]:
        call = node.value
        if isinstance(call, ast.Call):
            callee = self.callee_of(call)
            if any(callee is quantifier for quantifier in (all, any)):
                generator = comprehensions.quantifier_domain(self, call)
                return comprehensions.decisions(self, generator, universal=callee is all)
        if isinstance(call, ast.Tuple):
            return ast.Return(ast.Tuple(tuples.values_of(self, call), ast.Load()))
        nothing = isinstance(call, ast.Constant) and call.value is None
        return ast.Return(None) if nothing else self.generic_visit(node)
