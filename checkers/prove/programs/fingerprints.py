"""Fingerprints of the code that a proof trusts, so that an edit of this code voids the proof.

A fingerprint covers a function, the constants that it reads, and all code that it can call. Comments, docstrings,
annotations of parameters, layout, and the names of functions are not part of it. A value that is not understood is
refused, since it could hide code or state.
"""

import ast
import builtins
import dataclasses
import dis
import hashlib
import inspect
import re
import sys
import textwrap
from collections.abc import Collection, Iterable, Iterator
from enum import Enum
from functools import cache, cached_property, partial
from types import CodeType, FunctionType, ModuleType
from typing import Any, Final, NamedTuple

from logproof.checkers.compiler.bytecode import codes_in
from logproof.checkers.compiler.code_text import text_of_code
from logproof.checkers.prove.programs.variables import require_constant
from logproof.checkers.prove.translation.shapes import Unsupported
from logproof.specs.language.lazy_names import MISSING
from logproof.specs.language.rebinding import names_read, outer_value

DIGITS: Final = 12
PLAIN_TYPES: Final = (type(None), bool, int, float, str, bytes)
CACHED_FUNCTION: Final = type(cache(len))
REFLECTIVE_NAMES: Final = frozenset(
    {"getattr", "globals", "vars", "eval", "exec", "__import__", "import_module", "modules", "__dict__"}
    | {"attrgetter", "methodcaller", "__getattribute__", "__globals__", "__subclasses__"}
)
"""With these, code can reach other code without naming it."""
BUILT_IN: Final = builtins, int, str, bytes, list, tuple, dict, set, range
STRING_OR_WORD: Final = re.compile(r"""'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|\w+""")


def fingerprint(root: object, classes: Collection[type] = (), without: Collection[object] = ()) -> str:
    """The fingerprint of a function or a class. Raises Unsupported for a value that is not understood.

    A class counts with its fields, its special methods, and the members that some of the code names. `classes` are
    those of the arguments. What is in `without` counts only with its place there.
    """
    texts = Reachable(classes, without).texts_from(root)
    return hashlib.sha256("\n".join(texts).encode()).hexdigest()[:DIGITS]


class Source(NamedTuple):
    """The text of a function or a class."""

    text: str

    def in_order(self, names: Iterable[str]) -> list[str]:
        """Some names as they first appear. The order in the bytecode depends on the version of Python."""
        places = {word: place for place, word in enumerate(dict.fromkeys(re.findall(r"\w+", self.text)))}
        return sorted(names, key=lambda name: (places.get(name, -1), name))


class Reachable:
    """Collects what the behaviour of some code depends on."""

    def __init__(self, classes: Collection[type], without: Collection[object]) -> None:
        self._without = without
        self._owners: list[type | ModuleType] = list(classes)
        """The classes and modules whose members count if some of the code names them."""
        self._names: dict[str, None] = {}
        self._functions: dict[str, None] = {}
        """The names of the functions, in the order in which they were met."""
        self._taken = {name for value in BUILT_IN for name in dir(value)}
        """The names that mean something in the standard library, so that the code may depend on them."""
        self._texts: list[str] = []
        self._numbers: dict[int, int] = {}
        """The order in which the functions and classes were met, by their ids."""
        self._reader: FunctionType | None = None

    def texts_from(self, root: object) -> list[str]:
        self._add("root", root)
        done = set[tuple[int, str]]()
        while members := [member for member in self._named_members() if member not in done]:
            done.update(members)
            for number, name in members:
                value = vars(self._owners[number])[name]
                if self._reader is not None:
                    require_constant(self._reader, name, getattr(self._owners[number], name))
                self._add(f"{self._owners[number].__name__}.{name}", value)
        return self._with_numbered_functions()

    def _with_numbered_functions(self) -> list[str]:
        """The texts with a number for the name of each function, unless that name also has another meaning."""
        fields = {name for owner in self._owners for name in getattr(owner, "__annotations__", ())}
        names = (name for name in self._functions if not (name in self._taken or name in fields or is_special(name)))
        numbers = {name: f"#{number}" for number, name in enumerate(names)}
        return [STRING_OR_WORD.sub(lambda word: numbers.get(word[0], word[0]), text) for text in self._texts]

    def _named_members(self) -> Iterator[tuple[int, str]]:
        for number, owner in enumerate(self._owners):
            names = (name for name in self._names if name in vars(owner) and not is_special(name))
            yield from ((number, name) for name in names if not is_field(vars(owner)[name]))

    def _add(self, name: str, value: object) -> None:
        if places := [place for place, excluded in enumerate(self._without) if value is excluded]:
            self._texts.append(f"{name} = left out {places}")
            if isinstance(value, FunctionType):
                self._functions[value.__name__] = None
        elif type(value) is Source:
            self._texts.append(value.text)
        elif type(value) in PLAIN_TYPES:
            self._texts.append(f"{name} = {value!r}")
        elif is_standard_code(value):
            self._taken.update((name, *dir(value)))
            self._texts.append(f"{name} = {getattr(value, '__name__', value)}")
        elif id(value) in self._numbers:
            self._texts.append(f"{name} = number {self._numbers[id(value)]}")
        else:
            if isinstance(value, FunctionType | type | ModuleType):
                self._numbers[id(value)] = len(self._numbers)
            self._texts.append(f"{name} = {type(value).__name__}")
            for part in self._parts_of(name, value):
                self._add(*part)

    def _add_owner(self, owner: type) -> None:
        if owner not in self._owners:
            self._owners.append(owner)

    def _parts_of(self, name: str, value: Any) -> Iterator[tuple[str, object]]:
        kind = type(value)
        if kind is FunctionType:
            yield from self._parts_of_function(value)
        elif isinstance(value, type):
            self._add_owner(value)
            yield from parts_of_class(value)
        elif kind is ModuleType:
            self._owners.append(value)
        elif kind in (staticmethod, classmethod, CACHED_FUNCTION):
            yield name, value.__wrapped__
        elif kind is cached_property:
            yield name, value.func
        elif kind is property:
            yield name, (value.fget, value.fset, value.fdel)
        elif kind is partial:
            yield name, (value.func, value.args, tuple(value.keywords.items()))
        elif kind in (tuple, frozenset):
            yield from ((name, part) for part in (value if kind is tuple else sorted(value, key=repr)))
        elif isinstance(value, Enum):
            yield name, (kind, value.name, value.value)
        else:
            raise Unsupported(f"`{name}` is a {kind.__name__}, which may change or hide code")

    def _parts_of_function(self, function: FunctionType) -> Iterator[tuple[str, object]]:
        code = function.__code__
        self._reader = self._reader or function
        source = Source("")
        if not is_standard(function.__globals__["__name__"]):  # else it is the wrapper of a decorator
            source = Source(essential_source(code))
            self._names |= dict.fromkeys(source.in_order(names_in(code)))
            self._functions[code.co_name] = None
            yield "source", source
        yield "defaults", (function.__defaults__, tuple((function.__kwdefaults__ or {}).items()))
        for name in source.in_order({path[0] for path in names_read(code)}):
            value = outer_value(function, name)
            if value is MISSING:
                raise Unsupported(f"`{name}` has no value yet in {function.__name__}")
            require_constant(function, name, value)
            yield name, value
        yield from ((name, value) for name, value in vars(function).items() if not is_special(name))


def names_in(code: CodeType) -> set[str]:
    """The globals and attributes that a function names. Raises Unsupported if it can reach code in another way."""
    codes = (code, *codes_in(code))
    names = {name for inner in codes for name in inner.co_names}
    if any(instruction.opname == "IMPORT_NAME" for inner in codes for instruction in dis.get_instructions(inner)):
        raise Unsupported(f"{code.co_name} has an import of its own")
    if reflective := sorted(names & REFLECTIVE_NAMES):
        raise Unsupported(f"{code.co_name} uses `{reflective[0]}`, which finds code by a computed name")
    return names


def parts_of_class(kind: type) -> Iterator[tuple[str, object]]:
    """Its definition, and the code that runs without being named, even if that was set after the definition."""
    source = Source(essential_source(kind))
    yield "source", source
    yield "bases", (*kind.__bases__, type(kind))
    for name in source.in_order(vars(kind)):
        member = vars(kind)[name]
        is_generated = type(member).__module__ == dataclasses.__name__  # such as its docstring, which is made on demand
        is_special_code = is_special(name) and is_written_code(member) and not is_generated
        if is_special_code or (inspect.isdatadescriptor(member) and not is_field(member)):
            yield name, member
    yield "defaults", tuple(getattr(kind, "_field_defaults", {}).values())
    if not dataclasses.is_dataclass(kind):
        return
    for field in dataclasses.fields(kind):
        yield field.name, tuple(one for one in (field.default, field.default_factory) if one is not dataclasses.MISSING)


def is_special(name: str) -> bool:
    return name.startswith("__") and name.endswith("__")


def is_field(member: object) -> bool:
    """Whether a member of a class only stores a value of each instance."""
    return inspect.isdatadescriptor(member) and type(member) is not property and is_standard(type(member).__module__)


def is_written_code(member: object) -> bool:
    """Whether a member of a class can be called, and is not one that Python has added, as `dataclass` does."""
    code = member.__wrapped__ if isinstance(member, staticmethod | classmethod) else member
    if not isinstance(code, FunctionType):
        return (callable(code) or hasattr(code, "__get__")) and not is_standard_code(code) and not is_field(code)
    inner = inspect.unwrap(code)
    has_no_source = inner.__code__.co_filename == "<string>" or inner.__name__.startswith("__annotate")
    return not has_no_source and not is_standard(inner.__globals__["__name__"])


def is_standard(module: str | None) -> bool:
    return str(module).partition(".")[0] in sys.stdlib_module_names


def is_standard_code(value: object) -> bool:
    """Whether a value is a module, a class or a function of the standard library, with nothing else inside."""
    if isinstance(value, ModuleType):
        return is_standard(value.__name__)
    if isinstance(value, FunctionType):
        return is_standard(value.__globals__["__name__"]) and value.__closure__ is None
    if inspect.isbuiltin(value):
        return value.__self__ is None or is_standard_code(value.__self__)
    return isinstance(value, type) and is_standard(value.__module__)


def source_of(definition: CodeType | type) -> str:
    return inspect.getsource(definition) if isinstance(definition, type) else text_of_code(definition)


def essential_source(definition: CodeType | type) -> str:
    try:
        tree = ast.parse(textwrap.dedent(source_of(definition)))
    except (OSError, TypeError, SyntaxError) as error:
        raise Unsupported(f"the source of {definition} can't be read") from error
    for node in ast.walk(tree):
        if isinstance(node, ast.ClassDef) and isinstance(definition, type):
            node.body = [statement for statement in node.body if not is_ordinary_method(statement)]
        if isinstance(node, ast.ClassDef | ast.FunctionDef):
            node.body = [statement for statement in node.body if not is_docstring(statement)]
        if isinstance(node, ast.FunctionDef):
            node.returns = None
        if isinstance(node, ast.arg):
            node.annotation = None
    return ast.unparse(tree)


def is_docstring(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)


def is_ordinary_method(statement: ast.stmt) -> bool:
    """Whether a statement defines a method that runs only if it is called by its name."""
    if not isinstance(statement, ast.FunctionDef) or is_special(statement.name):
        return False
    return all(ast.unparse(decorator) == "staticmethod" for decorator in statement.decorator_list)
