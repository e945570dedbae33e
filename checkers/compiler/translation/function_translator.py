"""Translates one spec function: its statements, operators and calls.

It hands tuples to the module `tuples`, and `all`, `any`, `sum`, `min` and `max` to `generator_expressions`.

Results that may exceed 64 bits are checked, and so are stores that may exceed the storage of a field, and indexes that
may be negative. Whatever Python computes once is computed once.
"""

import ast
from collections.abc import Iterable, Iterator
from types import FunctionType, ModuleType
from typing import Any, cast

from logproof.checkers.compiler.translation import generator_expressions, tuples
from logproof.checkers.compiler.translation.bindings import binding_loops
from logproof.checkers.compiler.translation.flow import ENDED, check_flow
from logproof.checkers.compiler.translation.generator_expressions import DEFAULT, FOUND, RESULT
from logproof.checkers.compiler.translation.interfaces import Collection, RefusedError
from logproof.checkers.compiler.translation.loops import LOOP_REFUSAL, Head, head_of, loop_over
from logproof.checkers.compiler.translation.purity import unused_results
from logproof.checkers.compiler.translation.records import copy_text
from logproof.checkers.compiler.translation.refusals import instead_of, instead_of_method
from logproof.checkers.compiler.translation.source import Source, source_of
from logproof.checkers.compiler.translation.syntax import (
    FLAGS,
    as_int,
    assigned_names,
    constant_of,
    copy_tree,
    counters_in,
    fold_constants,
    name_expression,
    root_of,
    unparse,
    walk,
)
from logproof.specs.language import Bound, SpecError, copy_of, enabled, members_of
from logproof.specs.language.elements import element_domains
from logproof.specs.language.indexes import written_from_end
from logproof.specs.language.instance import action_parameters
from logproof.specs.language.lazy_names import MISSING
from logproof.specs.language.rebinding import is_from_python, no_attribute
from logproof.specs.language.schema import is_record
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
CHECKED_OPERATORS: dict[type[ast.operator], str] = {
    ast.Add: "_plus", ast.Sub: "_minus", ast.Mult: "_times", ast.FloorDiv: "_quotient",
    ast.LShift: "_shift_left", ast.RShift: "_shift_right",
}  # fmt: skip
"""Operators whose result may exceed 64 bits, or that machines and Python define differently, with the function that
checks them."""
UNCHECKED_END_LIMIT = 1 << 60
"""A constant end or step of a range needs no check if its magnitude is below this."""
PREFIX = "spec_"
"""The prefix of the names of translated functions."""
BUILTINS = {abs: (1, 1), bool: (1, 1), int: (1, 1), len: (1, 1), max: (2, 99), min: (2, 99)}
"""The builtins that spec code may call, each with its minimum and maximum number of arguments."""
RESERVED = frozenset(
    {FLAGS, "_copy", "_end", "_int64", "_is_among", "_magnitude", "_same", "_scalar", "_step", "_uint64"}
    | {*CHECKED_OPERATORS.values(), "_from_end", "_member_end", RESULT, DEFAULT, FOUND}
)
"""Names that translated functions use themselves, in addition to those that begin with RESERVED_PREFIXES."""
RESERVED_PREFIXES = (PREFIX, "_fit", "_value")


class FunctionTranslator(ast.NodeTransformer):
    """Translates one function."""

    def __init__(self, translator: Collection, source: Source, name: str) -> None:
        self.translator = translator
        self.source = source
        self.name = name
        self.inner_functions: list[str] = []
        """The functions that replace its quantifiers."""
        self.line = source.function.__code__.co_firstlineno
        """The line of the current node. Operators have no line of their own."""
        nodes = walk(ast.Module(list(source.body), []))
        self.locals = set(source.parameters) | assigned_names(nodes)
        self.renamed: dict[str, str] = {}
        """The new names of the variables of the enclosing generator expressions and loops over containers."""
        self.variables: set[str] = set()
        """All such names so far. Each is used once, since a local can't change its type."""
        self.counters = counters_in(nodes) - set(source.parameters)
        """Locals that are never negative: variables of loops over range(n) that are not assigned elsewhere."""
        self.coverage_words = {} if translator.covered is None else translator.covered.words_of(source)
        """For each line that notes when it runs, the word in which it does."""
        self.is_complete = True
        """Whether no statement has been refused in the function so far."""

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
        self.translator.refusals.append(str(error))

    def visit(self, node: ast.AST) -> Any:
        """Translate a node. A refused node gives an arbitrary expression, so that all errors are found in one run."""
        self.line = getattr(node, "lineno", self.line)
        outer = self.renamed
        try:
            result = super().visit(node)
        except RefusedError as error:
            self.note(error)
            self.renamed = outer
            self.report_refusals_inside(node)
            if isinstance(node, ast.stmt):
                result = ast.Pass()
            elif isinstance(node, ast.expr):
                result = ast.Constant(0)
            else:
                result = node
        if isinstance(result, ast.expr | ast.stmt) and not hasattr(result, "lineno"):
            ast.copy_location(result, node)
        return result

    def report_refusals_inside(self, refused: ast.AST) -> None:
        """Report what else is refused in the blocks of a refused statement, or in the arguments of a refused call."""
        if isinstance(refused, ast.stmt | ast.NamedExpr):
            self.is_complete = False
        if isinstance(refused, ast.While):
            self.visit(refused.test)
        if isinstance(refused, ast.While | ast.For | ast.With | ast.Try):
            self.block([*refused.body, *getattr(refused, "orelse", ())])
        elif isinstance(refused, ast.Match):
            self.block(statement for case in refused.cases for statement in case.body)
        elif isinstance(refused, ast.Call):
            for argument in (*refused.args, *(keyword.value for keyword in refused.keywords)):
                if isinstance(argument, ast.BinOp | ast.Compare | ast.Subscript):
                    self.visit(argument)

    def generic_visit(self, node: ast.AST) -> ast.AST:
        if not isinstance(node, (*STATEMENTS, *EXPRESSIONS, *OPERATORS)):
            raise self.refusal(node, instead_of(node))
        return super().generic_visit(node)

    def block(self, statements: Iterable[ast.stmt]) -> list[ast.stmt]:
        """Translate a list of statements."""
        translated: list[ast.stmt] = []
        for statement in statements:
            word = self.coverage_words.get(getattr(statement, "lineno", 0))
            if word is not None:  # only the first time, or threads would fight for the word
                translated += ast.parse(f"if {FLAGS}[{word}] == 0:\n    {FLAGS}[{word}] = 1").body
            result = self.visit(statement)
            translated += result if isinstance(result, list) else [result]
        return translated or [ast.Pass()]

    def constant(self, node: ast.AST | None, value: object) -> ast.expr:
        """The expression for a value that is known before the run."""
        bound_words = self.translator.bound_words
        if bound_words and isinstance(value, Bound) and value.name in bound_words:
            return ast.Subscript(name_expression(FLAGS), ast.Constant(bound_words[value.name]), ast.Load())
        try:
            # With coverage or in an oracle, FLAGS is an array, whose first word has the ablations.
            flags = FLAGS if self.translator.covered is None and bound_words is None else f"{FLAGS}[0]"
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
            problem = "has no value" if value is MISSING else "is a function: call it"
            raise self.refusal(node, f"{node.id} {problem}; a spec computes with ints and bools")
        return self.constant(node, value)

    def value_of(self, node: ast.Name) -> object:
        """The value of a name that is not a local. Raises RefusedError for an attribute that a module does not have."""
        value = self.source.value_of(node.id)
        module, _, attribute = node.id.rpartition(".")
        if value is MISSING and module:
            raise self.refusal(node, no_attribute(self.source.value_of(module), attribute))
        return value

    def refuse_constant(self, target: ast.expr) -> None:
        """Raise RefusedError if a part of a constant or of a module is assigned."""
        root = root_of(target)
        if isinstance(root, ast.Name) and not self.is_local(root.id):
            raise self.refusal(target, f"{ast.unparse(target)} can't be assigned: keep what changes in the state")

    def head(self, loop: ast.For | ast.comprehension) -> tuple[Head, ast.expr]:
        """The head of a loop, and the translation of what it goes over."""
        head = head_of(loop.target, loop.iter, self.called_by)
        if head is None:
            is_star = isinstance(loop.iter, ast.Starred)
            raise self.refusal(loop.iter, instead_of(loop.iter) if is_star else LOOP_REFUSAL)
        over = self.range_of(head.over) if head.kind == "range" else self.visit(head.over)
        return head, over

    def unique_names(self, variables: Iterable[str]) -> Iterator[tuple[str, str]]:
        """Some variables, each with a name that is not used elsewhere in the function."""
        for name in variables:
            unique_name = name
            while unique_name in self.locals or unique_name in self.variables:
                unique_name += "_"
            self.variables.add(unique_name)
            yield name, unique_name

    def range_of(self, node: ast.expr) -> ast.expr:
        """The range of a loop."""
        assert isinstance(node, ast.Call)
        if node.keywords or not 1 <= len(node.args) <= 3:
            raise self.refusal(node, "range takes one to three values")
        ends = [self.visit(argument) for argument in node.args]
        if len(ends) > 1:  # with two ends, their difference or a step might exceed 64 bits
            checks = ("_end", "_end", "_step")
            are_safe = [isinstance(end, ast.Constant) and 0 < abs(as_int(end)) < UNCHECKED_END_LIMIT for end in ends]
            ends = [
                end if is_safe else ast.Call(name_expression(check), [end], [])
                for end, is_safe, check in zip(ends, are_safe, checks, strict=False)
            ]
        return ast.copy_location(ast.Call(name_expression("range"), ends, []), node)

    def called_by(self, node: ast.expr) -> object:
        """What an expression calls, or None."""
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and not self.is_local(node.func.id):
            return self.source.value_of(node.func.id)
        return None

    def visit_For(self, node: ast.For) -> list[ast.stmt]:
        if node.orelse:
            raise self.refusal(node, "a loop has no `else`: set a local in the loop and test it afterwards")
        head, over = self.head(node)
        outer = self.renamed
        names = [outer.get(name, name) for name in head.names]
        if head.kind == "range":
            return loop_over(head, over, names, self.block(node.body))
        self.renamed = outer | dict(self.unique_names(head.names))
        statements = loop_over(head, over, [self.renamed[name] for name in head.names], self.block(node.body))
        self.renamed = outer
        setattr(statements[-1], ENDED, names)
        return statements

    def visit_If(self, node: ast.If) -> ast.AST:
        test = self.visit(node.test)
        body = self.block(node.body)
        return ast.copy_location(ast.If(test, body, self.block(node.orelse) if node.orelse else []), node)

    def visit_Expr(self, node: ast.Expr) -> ast.AST:
        return ast.Pass() if isinstance(node.value, ast.Constant) else self.generic_visit(node)  # a docstring

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        self.generic_visit(node)
        folded = fold_constants(node)
        if folded is not None:
            return self.constant(node, folded)
        check = CHECKED_OPERATORS.get(type(node.op))
        return node if check is None else ast.Call(name_expression(check), [node.left, node.right], [])

    def visit_UnaryOp(self, node: ast.UnaryOp) -> ast.AST:
        if isinstance(node.op, ast.Not):
            return self.generic_visit(node)
        # -x is 0 - x, ~x is -1 - x, +x is 0 + x
        left = ast.Constant(-1 if isinstance(node.op, ast.Invert) else 0)
        operator = ast.Add() if isinstance(node.op, ast.UAdd) else ast.Sub()
        binary = ast.BinOp(left, operator, node.operand)
        return cast("ast.AST", self.visit(ast.copy_location(binary, node)))

    def visit_Subscript(self, node: ast.Subscript) -> ast.AST:
        is_from_end = written_from_end(node.slice) is not None
        index = self.visit(node.slice)
        if is_from_end:
            index = ast.Call(name_expression("_from_end"), [index], [])
        elif isinstance(index, ast.Constant) and as_int(index) < 0:
            self.refuse(node, f"index {as_int(index)} is negative: to count from the end, write [{as_int(index)}]")
        elif not (isinstance(node.slice, ast.Name) and node.slice.id in self.counters):
            index = ast.Call(name_expression("_uint64"), [index], [])  # a negative one is then out of range
        return ast.Subscript(self.visit(node.value), index, node.ctx)

    def visit_Compare(self, node: ast.Compare) -> ast.AST:
        return tuples.compare(self, node) or tuples.equality(cast("ast.Compare", self.generic_visit(node)))

    def visit_Assign(self, node: ast.Assign) -> ast.AST | list[ast.stmt]:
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
        has_calls = any(isinstance(child, ast.Call) for child in walk(node))
        target = self.with_computed_indexes(node.target, before) if has_calls else node.target
        load = copy_tree(target)
        load.ctx = ast.Load()  # type: ignore[attr-defined]
        value = self.visit(ast.copy_location(ast.BinOp(load, node.op, node.value), node))
        return [*before, self.assignment(target, value)]

    def with_computed_indexes(self, target: ast.expr, before: list[ast.stmt]) -> ast.expr:
        """The target of `+=` with its indexes in new locals.

        They are computed before the value, which may change the state.
        """
        if isinstance(target, ast.Attribute | ast.Subscript):
            target.value = self.with_computed_indexes(target.value, before)
        if isinstance(target, ast.Subscript) and not (
            isinstance(target.slice, ast.Constant) or written_from_end(target.slice)
        ):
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
        fits = isinstance(value, ast.Constant) and -128 <= as_int(value) < 128  # the narrowest storage has 8 bits
        if not isinstance(target, ast.Name) and not fits:
            value = ast.Call(name_expression(self.translator.fit), [value], [])
        return ast.copy_location(ast.Assign([self.visit(target)], value), target)

    def visit_Assert(self, node: ast.Assert) -> ast.AST:
        return ast.copy_location(ast.Assert(self.visit(node.test), None), node)

    # -- the whole function, and its calls

    def text(self) -> str:
        """The source of the function, after that of its quantifiers."""
        for name in sorted(self.locals):
            if name in RESERVED or name.startswith(RESERVED_PREFIXES):
                self.refuse(None, f"a local can't be called {name}: translated code needs the name")
        body = copy_tree(list(self.source.body))
        self.translator.returned_values[self.name] = 0  # in case the returns are refused
        try:
            self.translator.returned_values[self.name] = tuples.count_returned_values(self, body)
        except RefusedError as error:
            self.note(error)
            self.is_complete = False
        body = self.block(body)
        for node, why in unused_results(self.source):
            self.refuse(node, why)
        for name in sorted(self.locals & set(self.source.defaults)):  # a parameter that is assigned later on
            body.insert(0, ast.Assign([ast.Name(name, ast.Store())], self.constant(None, self.source.defaults[name])))
        own_text = self.function_text(self.name, [*self.source.parameters, FLAGS], body)
        return "\n\n".join([*self.inner_functions, own_text])

    def function_text(self, name: str, parameters: Iterable[str], body: list[ast.stmt]) -> str:
        """The source of a compiled function. Reports locals that may be read before they have a value."""
        arguments = ast.arguments(
            posonlyargs=[],
            args=[ast.arg(parameter) for parameter in parameters],
            kwonlyargs=[],
            kw_defaults=[],
            defaults=[],
        )
        result = ast.FunctionDef(name, arguments, body, decorator_list=[], returns=None, lineno=self.line)
        if self.is_complete:  # the placeholders for refused code would cause false errors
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
        if callee is all or callee is any:
            return generator_expressions.quantifier(self, node, universal=callee is all)
        name = next((builtin.__name__ for builtin in (max, min, sum) if callee is builtin), "")
        if name and generator_expressions.is_fold(name, node):
            return generator_expressions.fold(self, name, node)
        if any(callee is builtin for builtin in BUILTINS):
            return self.builtin(node, callee)
        if callee is copy_of or is_record(callee):
            return self.new_record(node, callee)
        return self.enabled_call(node) if callee is enabled else self.spec_call(node, callee, returns)

    def new_record(self, node: ast.Call, callee: Any) -> ast.expr:
        """Translate `copy_of(record, field=value)`, or `Record(field=value)`, which copies a blank record."""
        fields = [keyword.arg or "" for keyword in node.keywords]
        originals = ["record"] if callee is copy_of else []
        if len(node.args) != len(originals) or "" in fields:
            usage = ", ".join([*originals, "field=value", "..."])
            raise self.refusal(node, f"name each field: write {callee.__name__}({usage})")
        if callee is copy_of:
            original = self.visit(node.args[0])
        else:
            try:
                original = ast.Subscript(name_expression(self.translator.blank_of(callee)), ast.Constant(0), ast.Load())
            except SpecError as error:
                raise self.refusal(node, str(error)) from error
        make = self.translator.define_once("_".join(["copy", *fields]), copy_text(fields, self.translator.fit))
        values = [self.visit(keyword.value) for keyword in node.keywords]
        return ast.Call(name_expression(make), [original, *values], [])

    def spec_call(self, node: ast.Call, callee: object, returns: int) -> ast.expr:
        """Translate the call of a spec function.

        Its parameters are in the order in which the arguments are computed.
        """
        name = cast("ast.Name", node.func).id
        if callee is members_of:
            raise self.refusal(node, "members_of(...) is for loops: write contains(members, member) or count(members)")
        if not isinstance(callee, FunctionType) or is_from_python(callee):
            raise self.refusal(node, f"{name} is not a spec function: define one with `def`, in the spec language")
        if self.translator.is_being_translated(callee):
            raise self.refusal(node, f"{name} calls itself: write a loop")
        has_star = any(isinstance(argument, ast.Starred) for argument in node.args)
        has_double_star = any(keyword.arg is None for keyword in node.keywords)
        if has_star or has_double_star:
            raise self.refusal(node, "`*` can't be used here: write each argument out")
        try:
            source = source_of(callee, [*(None for _ in node.args), *(keyword.arg for keyword in node.keywords)])
        except SpecError as error:
            raise self.refusal(node, str(error)) from error
        arguments = [self.visit(argument) for argument in (*node.args, *(keyword.value for keyword in node.keywords))]
        target = self.translator.translate(source)
        count = self.translator.returned_values[target]
        if count != returns:
            names = ", ".join("abcdefgh"[:count])
            advice = f"{count} values: write {names} = {name}(...)" if count else f"one value, and not {returns}"
            self.refuse(node, f"{name} returns {advice}")
        return ast.Call(name_expression(target), [*arguments, name_expression(FLAGS)], [])

    def builtin(self, node: ast.Call, callee: Any) -> ast.expr:
        """Translate the call of a Python builtin."""
        least, most = BUILTINS[callee]
        if node.keywords or not least <= len(node.args) <= most:
            raise self.refusal(node, f"{callee.__name__} takes {least}{' or more' if most > least else ''} values here")
        name = "_magnitude" if callee is abs else callee.__name__
        return ast.Call(name_expression(name), [self.visit(argument) for argument in node.args], [])

    def enabled_call(self, node: ast.Call) -> ast.expr:
        """Call a function that tries an action on copies of a state, for all values of the other parameters."""
        action = node.args[0] if len(node.args) > 1 and not node.keywords else None
        callee = self.value_of(action) if isinstance(action, ast.Name) and not self.is_local(action.id) else None
        if not isinstance(callee, FunctionType) or self.translator.is_being_translated(callee):
            raise self.refusal(node, "enabled takes an action, a state, and maybe parameters: enabled(action, state)")
        name = self.translator.unique_name(f"{self.name}_enabled")
        parameters = [f"p{k}" for k in range(len(node.args) - 1)]
        state, *fixed_parameters = parameters
        for element in element_domains(callee):
            if element in list(vars(callee)["domains"])[: len(fixed_parameters)]:
                raise self.refusal(node, f"enabled tries every element for {element}: leave it out")
        free_parameters = action_parameters(callee, self.translator.bounds, self.name)[len(fixed_parameters) :]
        loops = binding_loops(free_parameters, "    ")
        fixed_arguments = "".join(f"{parameter}, " for parameter in fixed_parameters)
        arguments = f"_copy({state}), {fixed_arguments}{loops.arguments}{FLAGS}"
        lines = [f"def {name}({', '.join(parameters)}, {FLAGS}):", *loops.lines]
        action_name = self.translator.translate(source_of(callee))
        lines += [f"{loops.inside}if {action_name}({arguments}):", f"{loops.inside}    return True", "    return False"]
        self.inner_functions.append("\n".join(lines))
        self.translator.trees += [("", function) for function in ast.parse(self.inner_functions[-1]).body]
        values = [self.visit(argument) for argument in node.args[1:]]
        return ast.Call(name_expression(name), [*values, name_expression(FLAGS)], [])

    def visit_Return(self, node: ast.Return) -> ast.AST | list[ast.stmt]:
        value = node.value
        if isinstance(value, ast.Call):
            callee = self.callee_of(value)
            if callee is all or callee is any:
                generator = generator_expressions.quantifier_domain(self, value)
                return generator_expressions.decisions(self, generator, universal=callee is all)
        if isinstance(value, ast.Tuple):
            return ast.Return(ast.Tuple(tuples.values_of(self, value), ast.Load()))
        returns_none = isinstance(value, ast.Constant) and value.value is None
        return ast.Return(None) if returns_none else self.generic_visit(node)
