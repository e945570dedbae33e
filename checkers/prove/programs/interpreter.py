"""Follows the source of a Python function down one path, on unknown values."""

import ast
import dataclasses
import inspect
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache, partial
from operator import attrgetter
from pathlib import PurePath
from types import BuiltinFunctionType, FunctionType
from typing import NamedTuple, Protocol

from logproof.checkers.compiler.translation.source import definition_of
from logproof.checkers.prove.logic import terms
from logproof.checkers.prove.logic.terms import ONE, ZERO, Sort, Term
from logproof.checkers.prove.programs import library
from logproof.checkers.prove.programs.containers import Collection, Dict, Items, Object, Row, Run, Value
from logproof.checkers.prove.programs.contents import EMPTY, is_positive, scaled
from logproof.checkers.prove.programs.fingerprints import is_field, is_special, is_written_code
from logproof.checkers.prove.programs.loops import Changes, Invariant, Loop, Progress, any_round, at_end, start_of
from logproof.checkers.prove.programs.scalars import (
    Name,
    number_of,
    sort_of,
    term_of,
    value_of,
)
from logproof.checkers.prove.programs.variables import require_constant
from logproof.checkers.prove.translation.shapes import Unsupported
from logproof.specs.language.lazy_names import MISSING
from logproof.specs.language.rebinding import outer_value

LoopKey = tuple[Callable[..., object], int]
"""A function, and the number of one of its loops, counted from 0 in the order in which they begin."""
FLEETING = (Row, Items, partial)
"""Values that must be used at once. A generator is evaluated here when it is made, but by Python when it is used. A
`partial` is a lambda or a bound method, through which a loop could change a container that it does not name."""
UNUSUAL_CODE = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_VARARGS | inspect.CO_VARKEYWORDS


class Inputs(Protocol):
    """The immutable values of a program's input, which are terms of their own sorts."""

    def class_of(self, sort: Sort) -> type | None:
        """The class whose methods the values of a sort have."""

    def field(self, run: Run, owner: Term, name: str) -> Value:
        """A field of such a value."""


class Program(NamedTuple):
    """What a proof says about the code."""

    inputs: Inputs
    invariants: Mapping[LoopKey, Invariant]
    summaries: Mapping[object, Callable[..., Value]]
    """Trusted stand-ins for functions and classes. Each takes the run, and then the arguments."""
    replacements: Mapping[object, FunctionType]
    """Functions that are followed in place of others, for a negative control."""


class Leave(Exception):
    """A `return`, `break` or `continue`."""

    def __init__(self, statement: ast.stmt, value: Value = None) -> None:
        self.statement = statement
        self.value = value


class Target(NamedTuple):
    """The left side of an assignment. Python evaluates its owner and its key only once, also for `+=`."""

    node: ast.expr
    owner: Value = None
    key: Value = None


class Interpreter:
    """Calls functions and classes on one path."""

    def __init__(self, program: Program, run: Run, changes: defaultdict[LoopKey, Changes]) -> None:
        self.program = program
        self.run = run
        self.changes = changes

    def call(self, function: Value, *arguments: Value, **keywords: Value) -> Value:
        if isinstance(function, partial):
            return call_checked(function, arguments, keywords)
        if function in self.program.replacements:  # the replacement may call the original
            inner = Interpreter(self.program._replace(replacements={}), self.run, self.changes)
            return inner.call(self.program.replacements[function], *arguments, **keywords)
        stand_in = self.program.summaries.get(function) or library.FUNCTIONS.get(function)
        if stand_in is not None:
            return call_checked(stand_in, (self.run, *arguments), keywords)
        if any(isinstance(argument, FLEETING) for argument in (*arguments, *keywords.values())):
            raise Unsupported("a generator, a lambda, a method or a list of a dict is passed on")
        if isinstance(function, type):
            return self._construct(function, arguments, keywords)
        if not isinstance(function, FunctionType) or function.__code__.co_flags & UNUSUAL_CODE:
            raise Unsupported(f"{function!r} can't be called")
        bound = bind_arguments(function, arguments, keywords)
        defaults = {
            name: constant(one.default)
            for name, one in bound.signature.parameters.items()
            if name not in bound.arguments
        }
        return Statements(self, function, defaults | bound.arguments).run_function()

    def _construct(self, kind: type, arguments: Sequence[Value], keywords: Mapping[str, Value]) -> Value:
        require_plain_class(kind)
        if not dataclasses.is_dataclass(kind):
            made = Object(kind, {})
            self.run.objects.append(made)
            if self.call(inspect.getattr_static(kind, "__init__"), made, *arguments, **keywords) is not None:
                raise Unsupported(f"{kind.__name__}.__init__ returns a value")
            return made
        if "__init__" not in vars(kind):
            raise Unsupported(f"{kind.__name__} does not set its fields")
        given = bind_arguments(kind, arguments, keywords).arguments
        fields = {}
        for field in dataclasses.fields(kind):
            if field.name in given:
                fields[field.name] = given[field.name]
            elif field.default_factory is dataclasses.MISSING:
                fields[field.name] = constant(field.default)
            else:
                fields[field.name] = self.call(field.default_factory)
        return Object(kind, fields, is_frozen=vars(kind)["__dataclass_params__"].frozen)

    def attribute(self, owner: Value, name: str, reader: FunctionType) -> Value:
        """An attribute that the function `reader` reads."""
        if isinstance(owner, Collection | Dict):
            methods = library.DICT_METHODS if isinstance(owner, Dict) else library.METHODS.get(owner.kind, {})
            if name not in methods:
                raise Unsupported(f"the method `{name}` is not supported")
            return partial(methods[name], owner)
        if isinstance(owner, Object) and name in owner.fields:
            return owner.fields[name]
        if isinstance(owner, type):
            if type(owner) is not type:
                raise Unsupported(f"{owner.__name__} has a metaclass")
            member = inspect.getattr_static(owner, name, MISSING)
            if owner is dict or type(member) is staticmethod:
                member = getattr(owner, name, MISSING)
            require_constant(reader, name, member)
            return constant(member)
        if isinstance(owner, Name):
            raise Unsupported(f"`{name}` of a string is not supported")
        kind = owner.kind if isinstance(owner, Object) else self.program.inputs.class_of(term_of(owner).sort)
        method = inspect.getattr_static(kind, name, None)
        if isinstance(method, FunctionType):
            require_constant(reader, name, method)
            return partial(self.call, method, owner)
        return self.program.inputs.field(self.run, term_of(owner), name)


@lru_cache(maxsize=1024)
def signature_of(function: Callable[..., object]) -> inspect.Signature:
    return inspect.signature(function, follow_wrapped=False)


def bind_arguments(
    function: Callable[..., object], arguments: Sequence[Value], keywords: Mapping[str, Value]
) -> inspect.BoundArguments:
    try:
        return signature_of(function).bind(*arguments, **keywords)
    except TypeError as error:
        raise Unsupported(f"these arguments are not supported: {error}") from error


def call_checked(stand_in: Callable[..., Value], arguments: Sequence[Value], keywords: Mapping[str, Value]) -> Value:
    """Call what stands for a function of Python. It need not take all arguments that the function takes."""
    bind_arguments(stand_in, arguments, keywords)
    return stand_in(*arguments, **keywords)


def require_plain_class(kind: type) -> None:
    """Raise Unsupported if Python may run code of a class that the program does not call by name."""
    if kind.__bases__ != (object,) or type(kind) is not type:
        raise Unsupported(f"{kind.__name__} has a base class or a metaclass")
    for name, member in vars(kind).items():
        is_followed = name == "__init__" and not dataclasses.is_dataclass(kind)
        is_hook = is_special(name) and is_written_code(member) and not is_followed
        if is_hook or (inspect.isdatadescriptor(member) and not is_field(member)):
            raise Unsupported(f"{kind.__name__}.{name} is not supported")


def can_store(owner: Object, name: str) -> bool:
    """Whether an object may get an attribute. It must not hide a method, and with `__slots__` it must be one."""
    members = vars(owner.kind)
    if name in owner.fields or is_field(members.get(name)):
        return True
    return name not in members and "__slots__" not in members


def public_name(attribute: str) -> str:
    """Python renames an attribute such as `__count` inside a class, and gives a meaning to one such as `__class__`."""
    if attribute.startswith("__"):
        raise Unsupported(f"the attribute `{attribute}` is not supported")
    return attribute


def require_unshared(value: Value, variables: Sequence[Term]) -> Value:
    """An element of a comprehension is copied, so each list in it must be new, or one that never changes."""
    if isinstance(value, tuple | Object):
        for part in value if isinstance(value, tuple) else value.fields.values():
            require_unshared(part, variables)
    is_shared = isinstance(value, Collection) and not value.is_frozen and not set(variables) <= set(value.scope)
    if is_shared or isinstance(value, FLEETING):
        raise Unsupported("the elements of a comprehension share a list or a generator with something else")
    return value


def constant(value: object) -> Value:
    """A constant of the source or of a module."""
    if type(value) is bool:
        return terms.truth(value)
    if type(value) is int:
        return terms.number(value)
    if value is None or type(value) in (str, FunctionType, BuiltinFunctionType) or isinstance(value, type):
        return value
    raise Unsupported(f"the constant {value!r} is not supported")


class Expressions:
    """The expressions of one call."""

    def __init__(self, interpreter: Interpreter, function: FunctionType, names: dict[str, Value]) -> None:
        self._interpreter = interpreter
        self._run = interpreter.run
        self._function = function
        self._names = names

    def holds(self, node: ast.expr) -> bool:
        """Whether a condition is true on this path."""
        return self._run.decide(library.truth_of(self._run, self.value(node)))

    def bind(self, target: ast.expr, value: Value) -> None:
        """Assign to a name, or to a tuple of names."""
        if isinstance(target, ast.Name) and not isinstance(value, FLEETING):
            self._names[target.id] = value
        elif isinstance(target, ast.Tuple) and isinstance(value, tuple) and len(value) == len(target.elts):
            for inner, part in zip(target.elts, value, strict=True):
                self.bind(inner, part)
        else:
            raise Unsupported("this assignment is not supported")

    def value(self, node: ast.expr | None) -> Value:
        match node:
            case None | ast.Constant():
                return None if node is None else constant(node.value)
            case ast.Name(name):
                return self._run.note_read(self._variable(name))
            case ast.Attribute(owner, name):
                return self.attribute(self.value(owner), name)
            case ast.Subscript(container, index):
                return self._subscript(self.value(container), index)
            case ast.Call(function, arguments, keywords):
                return self._call(self.value(function), arguments, keywords)
        return self._operation(node)

    def attribute(self, owner: Value, name: str) -> Value:
        return self._run.note_read(self._interpreter.attribute(owner, public_name(name), self._function))

    def entry(self, entries: Dict, key: Value) -> Value:
        self._run.require(entries.has(entries.key(key)), "a dict has the key that is read")
        return entries.read(entries.key(key))

    def _call(self, callee: Value, arguments: Sequence[ast.expr], keywords: Sequence[ast.keyword]) -> Value:
        change_count = self._run.change_count
        values = self._values(arguments)
        named = {str(keyword.arg): self.value(keyword.value) for keyword in keywords}
        if isinstance(named.get("key"), FunctionType):
            named["key"] = partial(self._interpreter.call, named["key"])
        if self._run.change_count != change_count and any(isinstance(value, Items) for value in values):
            raise Unsupported("one argument changes what another, which is a generator, may read")
        return self._interpreter.call(callee, *values, **named)

    def _call_lambda(self, node: ast.Lambda, argument: Value) -> Value:
        parameter = ast.unparse(node.args)
        if not parameter.isidentifier():
            raise Unsupported("a lambda must have exactly one plain parameter")
        return Expressions(self._interpreter, self._function, self._names | {parameter: argument}).value(node.body)

    def _variable(self, name: str) -> Value:
        if name in self._names:
            return self._names[name]
        code = self._function.__code__
        value = MISSING if name in (*code.co_varnames, *code.co_cellvars) else outer_value(self._function, name)
        if value is MISSING:
            raise Unsupported(f"`{name}` has no known value here")
        parts = name.split(".")  # an attribute of a module has a name such as `log.LIMIT`
        for length, part in enumerate(parts, start=1):
            require_constant(self._function, part, outer_value(self._function, ".".join(parts[:length])))
        return constant(value)

    def _values(self, nodes: Sequence[ast.expr]) -> tuple[Value, ...]:
        values: list[Value] = []
        for node in nodes:
            value = self.value(node.value if isinstance(node, ast.Starred) else node)
            if isinstance(node, ast.Starred) and not isinstance(value, tuple):
                raise Unsupported("only a tuple can be unpacked")
            values += value if isinstance(node, ast.Starred) and isinstance(value, tuple) else [value]
        return tuple(values)

    def _subscript(self, container: Value, index: ast.expr) -> Value:
        if isinstance(container, Collection) and container.kind not in (set, frozenset):
            if isinstance(index, ast.Slice) and index.step is None:
                part = library.slice_of(container, self.value(index.lower), self.value(index.upper))
                return Collection(self._run, part, container.kind)
            return library.item_of(container, self.value(index))
        if isinstance(container, Dict):
            return self.entry(container, self.value(index))
        key = number_of(self.value(index))
        if not isinstance(container, tuple) or terms.known_number(key) not in range(len(container)):
            raise Unsupported("this subscript is not supported")
        return container[key.label]

    def _operation(self, node: ast.expr) -> Value:
        match node:
            case ast.IfExp(test, then, otherwise):
                return self.value(then if self.holds(test) else otherwise)
            case ast.BoolOp(operation, [*operands, last]):
                for operand in operands:
                    value = self.value(operand)
                    if self._run.decide(library.truth_of(self._run, value)) == isinstance(operation, ast.Or):
                        return value
                return self.value(last)
            case ast.UnaryOp(ast.Not() | ast.USub() as operation, operand):
                value = self.value(operand)
                return (
                    ~library.truth_of(self._run, value)
                    if isinstance(operation, ast.Not)
                    else ZERO - library.as_number(value)
                )
            case ast.BinOp(left, operation, right):
                return library.binary(self._run, operation, self.value(left), self.value(right))
        return self._comparison(node) if isinstance(node, ast.Compare) else self._display(node)

    def _comparison(self, node: ast.Compare) -> Value:
        left = self.value(node.left)
        for operation, operand in zip(node.ops[:-1], node.comparators, strict=False):
            right = self.value(operand)
            if not self._run.decide(library.compare(self._run, operation, left, right)):
                return terms.FALSE
            left = right
        return library.compare(self._run, node.ops[-1], left, self.value(node.comparators[-1]))

    def _display(self, node: ast.expr) -> Value:
        """A literal container, or a comprehension."""
        match node:
            case ast.Tuple(parts):
                values = self._values(parts)
                if any(isinstance(value, FLEETING) for value in values):
                    raise Unsupported("a tuple holds a generator, a lambda, a method or a list of a dict")
                return values
            case ast.List([]) | ast.Dict([]):
                return Collection(self._run, EMPTY) if isinstance(node, ast.List) else Dict(self._run)
            case ast.Lambda():
                return partial(self._call_lambda, node)
            case ast.DictComp(key, ast.expr() as value, clauses):  # `{**d for ...}` has no value
                return library.dict_of(self._run, self._comprehension(ast.Tuple([key, value]), clauses))
            case ast.GeneratorExp(element, clauses) | ast.ListComp(element, clauses) | ast.SetComp(element, clauses):
                first_read = len(self._run.containers_read)
                items = self._comprehension(element, clauses)
                generator = dataclasses.replace(items, reads=tuple(self._run.containers_read[first_read:]))
                if isinstance(node, ast.SetComp):
                    return library.new_set(set, self._run, items)
                return Collection(self._run, items) if isinstance(node, ast.ListComp) else generator
        raise Unsupported("this expression is not supported")

    def _comprehension(self, element: ast.expr, clauses: Sequence[ast.comprehension]) -> Items:
        clause, *further = clauses
        source = library.items_of(self.value(clause.iter))
        variables = tuple(terms.variable(variable.sort) for variable in source.variables)
        inner = Expressions(self._interpreter, self._function, dict(self._names))

        def for_one() -> Items:
            inner.bind(clause.target, source.instance(*variables)[1])
            if not all(map(inner.holds, clause.ifs)):
                return Items((), ZERO, None)
            if further:
                return inner._comprehension(element, further)
            return Items((), ONE, require_unshared(inner.value(element), variables))

        weight, _ = source.instance(*variables)
        if weight is ZERO:
            return Items(variables, ZERO, None)
        with self._run.for_all(variables, is_positive(weight)):
            merged = merge_sides(self._run.on_all_sides(for_one))
        items = Items((*variables, *merged.variables), scaled(weight, merged.weight), merged.element)
        items = dataclasses.replace(items, has_fixed_order=source.has_fixed_order and not further)
        if further or clause.ifs:
            return items
        return dataclasses.replace(items, length=source.length, at=source.at, is_range=source.is_range)


def merge_sides(sides: Sequence[tuple[Term, Items]]) -> Items:
    """The elements that the paths of a comprehension's body yield, as one."""
    yielding = [(condition, items) for condition, items in sides if items.weight is not ZERO]
    if not yielding:
        return Items((), ZERO, None)
    if len(yielding) > 1 and any(items.variables for _, items in yielding):
        raise Unsupported("a nested comprehension has several paths")
    *earlier, (_, last) = yielding
    element = last.element
    for condition, items in reversed(earlier):
        element = choose_value(condition, items.element, element)
    is_yielded = terms.TRUE if len(yielding) == len(sides) else terms.or_(*(condition for condition, _ in yielding))
    return Items(last.variables, terms.if_(is_yielded, last.weight, ZERO), element)


def choose_value(condition: Term, then: Value, otherwise: Value) -> Value:
    if isinstance(then, tuple) and isinstance(otherwise, tuple) and len(then) == len(otherwise):
        return tuple(choose_value(condition, *pair) for pair in zip(then, otherwise, strict=True))
    sort = sort_of(then)
    return value_of(terms.if_(condition, term_of(then), term_of(otherwise, sort)), sort)


class Statements:
    """The statements of one call."""

    def __init__(self, interpreter: Interpreter, function: FunctionType, names: dict[str, Value]) -> None:
        self._interpreter = interpreter
        self._run = interpreter.run
        self._function = function
        self._names = names
        self._expressions = Expressions(interpreter, function, names)
        self._definition = definition_of(function)
        self._progress: Progress | None = None

    def run_function(self) -> Value:
        if not isinstance(self._definition, ast.FunctionDef):
            raise Unsupported("a lambda can't be called")
        outer_line = self._run.line
        try:
            self._block(self._definition.body)
        except Leave as leave:
            returned = leave.value
        else:
            returned = None
        self._run.line = outer_line
        return returned

    def _block(self, statements: Sequence[ast.stmt]) -> None:
        for statement in statements:
            self._run.line = f"{PurePath(self._function.__code__.co_filename).name}:{statement.lineno}"
            self._statement(statement)

    def _statement(self, node: ast.stmt) -> None:
        expressions = self._expressions
        match node:
            case ast.Return(value):
                raise Leave(node, expressions.value(value))
            case ast.Break() | ast.Continue():
                raise Leave(node)
            case ast.If(test, body, otherwise):
                self._block(body if expressions.holds(test) else otherwise)
            case ast.For(orelse=[]) | ast.While(orelse=[]):
                self._loop(node)
            case ast.Assert(test):
                self._run.require(library.truth_of(self._run, expressions.value(test)), "the assertion holds")
            case ast.Pass():
                pass
            case ast.Expr(value):
                expressions.value(value)
            case _:
                self._assignment(node)

    def _assignment(self, node: ast.stmt) -> None:
        expressions = self._expressions
        match node:
            case ast.Assign([target], value) | ast.AnnAssign(target, _, ast.expr() as value):
                assigned = expressions.value(value)
                self._assign(self._target_of(target), assigned, is_new=isinstance(value, ast.List | ast.ListComp))
            case ast.AugAssign(target, operation, value):
                self._augment(self._target_of(target), operation, value)
            case ast.Delete([ast.Subscript(container, ast.Slice(None, ast.expr() as end, None))]):
                values = expressions.value(container)
                if not isinstance(values, Collection):
                    raise Unsupported("only a slice of a list can be deleted")
                values.change(library.slice_of(values, expressions.value(end), None))
            case _:
                raise Unsupported("this statement is not supported")

    def _target_of(self, node: ast.expr) -> Target:
        if not isinstance(node, ast.Attribute | ast.Subscript):
            return Target(node)
        owner = self._expressions.value(node.value)
        if isinstance(node, ast.Attribute) and isinstance(owner, Object):
            if not owner.is_frozen and can_store(owner, public_name(node.attr)):
                return Target(node, owner)
        elif isinstance(node, ast.Subscript) and isinstance(owner, Dict):
            return Target(node, owner, self._expressions.value(node.slice))
        raise Unsupported("this assignment is not supported")

    def _value_at(self, target: Target) -> Value:
        if isinstance(target.owner, Dict):
            return self._expressions.entry(target.owner, target.key)
        if isinstance(target.node, ast.Attribute):
            return self._expressions.attribute(target.owner, target.node.attr)
        return self._expressions.value(target.node)

    def _augment(self, target: Target, operation: ast.operator, value: ast.expr) -> None:
        old = self._value_at(target)
        change_count = self._run.change_count
        more = self._expressions.value(value)
        if not isinstance(old, Collection):
            self._assign(target, library.binary(self._run, operation, old, more))
        elif old.kind is not set and isinstance(operation, ast.Add) and self._run.change_count == change_count:
            library.extend(old, more)
        else:
            raise Unsupported("this change of a container is not supported")

    def _assign(self, target: Target, value: Value, *, is_new: bool = False) -> None:
        """`is_new` says that nothing else refers to the value."""
        node, owner, key = target
        if owner is None:
            self._expressions.bind(node, value)
            return
        self._run.before_change()
        if isinstance(node, ast.Attribute) and isinstance(owner, Object) and not isinstance(value, FLEETING):
            owner.fields[node.attr] = value
        elif isinstance(owner, Dict) and (is_new or isinstance(value, Term | Name)):
            library.store(owner, key, value)
        else:
            raise Unsupported("this assignment is not supported")

    def _loop(self, node: ast.For | ast.While) -> None:
        loops = sorted(
            (one for one in ast.walk(self._definition) if isinstance(one, ast.For | ast.While)),
            key=attrgetter("lineno"),
        )
        key = self._function, loops.index(node)
        name = f"{self._function.__name__}, loop {key[1]}"
        invariant = self._interpreter.program.invariants.get(key, Invariant())
        loop = Loop(self._run, self._names, name, invariant, self._interpreter.changes[key])
        if isinstance(node, ast.While):
            self._while(node, loop)
        else:
            self._for(node, loop)

    def _while(self, node: ast.While, loop: Loop) -> None:
        progress = Progress(outer=self._progress)
        loop.enter(progress)
        loop.assume(progress)
        if self._expressions.holds(node.test) and self._is_round_completed(node.body, progress):
            loop.end_round(progress)

    def _for(self, node: ast.For, loop: Loop) -> None:
        first_read = len(self._run.containers_read)
        source = self._expressions.value(node.iter)
        if isinstance(source, Row) or any(isinstance(part, ast.GeneratorExp) for part in ast.walk(node.iter)):
            raise Unsupported("a loop goes over a generator expression or a list of a dict: go over a copy")
        sources = self._run.containers_read[first_read:] if isinstance(source, Items) else [source]
        self._run.observe_order(library.items_of(source))
        start = start_of(self._run, library.items_of(source), self._progress)
        loop.enter(start)
        if not self._run.choose():
            loop.assume(at_end(start))
            return
        before, element, after = any_round(self._run, start)
        loop.assume(before)
        self._expressions.bind(node.target, element)
        if self._is_round_completed(node.body, after):
            loop.end_round(after, sources)

    def _is_round_completed(self, body: Sequence[ast.stmt], progress: Progress) -> bool:
        """Run the body of a loop. Returns False after a `break`."""
        self._progress = progress
        try:
            self._block(body)
        except Leave as leave:
            if isinstance(leave.statement, ast.Return):
                raise
            return isinstance(leave.statement, ast.Continue)
        finally:
            self._progress = progress.outer
        return True
