"""Writes what a spec claims as text, and reads that text again. A diff of it shows which guard or property has changed.

The text is spec code that stands alone: the state, the actions and the properties, with all that they call and read.
It has no comments, docstrings or annotations, and each injected bug is switched off. What another claim has stored is
only named, as in `part("offsets.member_take")`, and stands for today's version. So a change of an included spec leaves
the text of the whole as it is.
"""

import ast
import builtins
import inspect
import re
import runpy
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, field, fields
from enum import IntEnum
from functools import partial, wraps
from itertools import count
from pathlib import Path
from types import FunctionType
from typing import Any, Final

from logproof.checkers.compiler.code_text import text_of_code
from logproof.checkers.compiler.specs.cache_key import is_docstring
from logproof.checkers.compiler.translation.source import definition_of
from logproof.checkers.compiler.translation.syntax import copy_tree, walk
from logproof.specs import language
from logproof.specs.language import Ablation, ElementOf, Expression, Record, SpecError
from logproof.specs.language.constants import Bound
from logproof.specs.language.fields import FieldType
from logproof.specs.language.generated import COMPOSED
from logproof.specs.language.joint_steps import join
from logproof.specs.language.rebinding import names_read, outer_value

Function = Callable[..., Any]
ARGUMENTS: Final[Mapping[type, tuple[str, ...]]] = {
    language.Int: ("low", "high"),
    language.OneOf: ("members",),
    language.Bool: (),
    language.Id: ("kind", "count"),
    language.Maybe: ("inner",),
    language.SetOf: ("element", "size"),
    language.Array: ("element", "length"),
    language.Nested: ("record",),
    language.Bag: ("message", "size"),
    language.Seq: ("element", "size"),
}
"""What decides the values of each type of field."""
GIVEN: Final[Mapping[str, object]] = {
    **{name: getattr(language, name) for name in language.__all__},
    "IntEnum": IntEnum,
    "wraps": wraps,
    "initially": lambda *steps: join(steps, "initial", is_initial=True),
}
"""The names that a text need not define, besides `part` and `bound`."""


@dataclass(frozen=True, slots=True)
class Stated:
    """The state of a spec, and the functions that a claim is about, by their names."""

    state: type[Record]
    initial: Function
    actions: Mapping[str, Function] = field(default_factory=dict)
    invariants: Mapping[str, Function] = field(default_factory=dict)
    step_properties: Mapping[str, Function] = field(default_factory=dict)
    goals: Mapping[str, Function] = field(default_factory=dict)
    triggers: Mapping[str, Function | None] = field(default_factory=dict)

    def without(self, entries: Collection[tuple[str, str]]) -> Stated:
        """Each entry is given as its table and its name."""
        tables = (
            {name: one for name, one in getattr(self, kind).items() if (kind, name) not in entries} for kind in TABLES
        )
        return Stated(self.state, self.initial, *tables)


TABLES: Final = tuple(one.name for one in fields(Stated))[2:]


def write_text(stated: Stated, of_parts: Mapping[str, object]) -> str:
    """`of_parts` has the functions and the record classes that other claims have stored, by their labels."""
    writer = Writer(of_parts)
    ending = [f"STATE = {writer.value(stated.state)}\nINITIAL = {writer.value(stated.initial, 'initial')}"]
    for kind in TABLES:
        lines = [f"    {name!r}: {writer.value(one, name)},\n" for name, one in getattr(stated, kind).items()]
        ending.append(f"{kind.upper()} = {{\n{''.join(lines)}}}" if lines else f"{kind.upper()} = {{}}")
    return "\n\n".join(("\n".join(sorted(writer.constants)), *writer.definitions, *ending)).lstrip() + "\n"


def read_text(file: Path, of_parts: Mapping[str, object], bounds: Mapping[str, Bound]) -> Stated:
    """Load one of our own files as the module that it is. Raises SpecError if it names what is gone."""

    def look_up(table: Mapping[str, object], name: str) -> object:
        if name not in table:
            raise SpecError(f"{name} is gone")
        return table[name]

    names = {**GIVEN, "part": partial(look_up, of_parts), "bound": partial(look_up, bounds)}
    module = runpy.run_path(str(file), names, file.stem)
    return Stated(*(module[one.name.upper()] for one in fields(Stated)))


def same_entries(stored: str, today: str) -> set[tuple[str, str]]:
    """The table and the name of each entry whose code, with all that it uses, is the same in two texts."""
    return {entry for entry, _ in set(code_of_entries(stored)) & set(code_of_entries(today))}


def code_of_entries(text: str) -> Iterator[tuple[tuple[str, str], frozenset[str]]]:
    statements: dict[str, ast.stmt] = {}
    for node in ast.parse(text).body:
        statements[ast.unparse(node.targets[0]) if isinstance(node, ast.Assign) else vars(node)["name"]] = node
    uses = {name: {one.id for one in walk(node) if isinstance(one, ast.Name)} for name, node in statements.items()}
    code = {name: ast.dump(node) for name, node in statements.items()}
    for kind in TABLES:
        table = vars(statements[kind.upper()])["value"]
        for key, value in zip(table.keys, table.values, strict=True):
            reached = ["STATE", *(one.id for one in walk(value) if isinstance(one, ast.Name))]
            for name in reached:
                reached += uses.get(name, set()).difference(reached)
            yield (kind, key.value), frozenset((ast.dump(value), *(code[name] for name in reached if name in code)))


class Writer:
    """Gives the values of a spec's modules as expressions, and collects the definitions that these need."""

    def __init__(self, of_parts: Mapping[str, object]) -> None:
        self.labels = {id(value): label for label, value in reversed(list(of_parts.items()))}
        self.constants: list[str] = []
        self.definitions: list[str] = []
        """Each comes after those that it uses."""
        self._names: dict[object, str] = {}
        self._taken = {*GIVEN, *vars(builtins), "part", "bound", *(one.name.upper() for one in fields(Stated))}

    def value(self, value: object, wanted: str = "") -> str:
        """A function or a class gets a name, which is the wanted one if that is free."""
        if id(value) in self.labels:
            return f"part({self.labels[id(value)]!r})"
        if callable(value):
            return self._name_of(value, wanted)
        if isinstance(value, FieldType):
            return self._field_type(value)
        if isinstance(value, Expression):
            names = {one.name: self._constant(one.name.upper(), f"bound({one.name!r})") for one in value.bounds}
            return re.sub(r"\w+", lambda word: names.get(word[0], word[0]), value.text)
        if type(value) is tuple:
            return f"({', '.join(map(self.value, value))},)" if value else "()"
        return self._scalar(value)

    def _scalar(self, value: object) -> str:
        if isinstance(value, IntEnum):
            return f"{self.value(type(value))}.{value.name}"
        if isinstance(value, Ablation):
            return "False"
        if value is None or type(value) in (int, bool, str):
            return repr(value)
        raise SpecError(f"a claim can't store {value!r}: it has numbers, bounds, enums, tuples, types and functions")

    def _field_type(self, declared: FieldType[Any]) -> str:
        if isinstance(declared, ElementOf):
            return f"ElementOf({', '.join(map(self._step_of_path, declared.path))})"
        values = (getattr(declared, name) for name in ARGUMENTS[type(declared)])
        return f"{type(declared).__name__}({', '.join(self.value(one) for one in values if one is not None)})"

    def _step_of_path(self, step: FieldType[Any] | str) -> str:
        if isinstance(step, str):
            return repr(step)
        records = (one for one in self._names if isinstance(one, type) and issubclass(one, Record))
        owner = next((record for record in records if step in record.fields.values()), None)
        if owner is None:
            raise SpecError(f"a claim can't store ElementOf(... {step.name}), which is a field of an included spec")
        return f"{self._names[owner]}.{step.name}"

    def _new_name(self, key: object, wanted: str, avoided: Collection[str] = ()) -> str:
        candidates = (wanted if number == 1 else f"{wanted}_{number}" for number in count(1))
        name = next(one for one in candidates if one not in self._taken and one not in avoided)
        self._names[key] = name
        self._taken.add(name)
        return name

    def _constant(self, wanted: str, text: str, avoided: Collection[str] = ()) -> str:
        """A name for an expression. One that uses other definitions must come after them."""
        if text.isidentifier() and text not in ("True", "False", "None", *avoided):
            return text
        key = wanted, text
        if key not in self._names or self._names[key] in avoided:
            is_plain = re.fullmatch(r"-?\d+|True|False|None|(bound|part)\('[^']*'\)", text)
            (self.constants if is_plain else self.definitions).append(
                f"{self._new_name(key, wanted, avoided)} = {text}"
            )
        return self._names[key]

    def _name_of(self, value: Any, wanted: str) -> str:
        own_name: str = value.__name__
        if value is GIVEN.get(own_name) or value is vars(builtins).get(own_name):
            return own_name
        if value not in self._names:
            name = self._new_name(value, wanted if wanted.isidentifier() else own_name.replace("<lambda>", "unnamed"))
            self.definitions.append(
                self._class(value, name) if isinstance(value, type) else self._function(value, name)
            )
        return self._names[value]

    def _class(self, kind: type, name: str) -> str:
        if issubclass(kind, IntEnum):
            lines = [f"{member} = {int(value)}" for member, value in kind.__members__.items()]
        elif issubclass(kind, Record):
            own = {name: declared for name, declared in vars(kind).items() if isinstance(declared, FieldType)}
            lines = [f"{name} = {self.value(declared)}" for name, declared in own.items()]
        else:
            raise SpecError(f"a claim can't store the class {kind.__name__}: it has records and IntEnums")
        bases = ", ".join(map(self.value, kind.__bases__))
        return "\n    ".join((f"class {name}({bases}):", *(lines or ["pass"])))

    def _function(self, function: FunctionType, name: str) -> str:
        code = function.__code__
        steps = vars(function).get("steps", ())
        if (
            code.co_filename.startswith(COMPOSED)
            and steps
            and all(one in function.__globals__.values() for one in steps)
        ):
            joining = "initially" if "== False" in text_of_code(code) else "together"
            return f"{name} = {joining}({', '.join(map(self.value, steps))})"
        lines = []
        if domains := vars(function).get("domains"):
            lines.append(f"@action({', '.join(f'{one}={self.value(domain)}' for one, domain in domains.items())})")
        elif domains is not None:
            lines.append("@action()")
        if code.co_flags & inspect.CO_VARARGS and "__wrapped__" in vars(function):
            lines.append(f"@wraps({self.value(vars(function)['__wrapped__'])})")
        lines.append(f"def {name}({self._signature(function)}):")
        return "\n".join((*lines, *(f"    {line}" for line in self._body(function).splitlines())))

    def _signature(self, function: FunctionType) -> str:
        signature = copy_tree(definition_of(function).args)
        named = function.__kwdefaults__ or {}
        signature.defaults = [ast.Name(self.value(default)) for default in function.__defaults__ or ()]
        signature.kw_defaults = [
            ast.Name(self.value(named[one.arg])) if one.arg in named else None for one in signature.kwonlyargs
        ]
        for node in walk(signature):
            if isinstance(node, ast.arg):
                node.annotation = None
        return ast.unparse(signature)

    def _body(self, function: FunctionType) -> str:
        definition = copy_tree(definition_of(function))
        body = definition.body if isinstance(definition, ast.FunctionDef) else [ast.Return(definition.body)]
        module = ast.Module([statement for statement in body if not is_docstring(statement)] or [ast.Pass()], [])
        outer = {path[0] for path in names_read(function.__code__)}
        names = [node for node in walk(module) if isinstance(node, ast.Name)]
        local = {*function.__code__.co_varnames, *(node.id for node in names if "." not in node.id)} - outer
        for node in names:
            if node.id.partition(".")[0] in outer:
                node.id = self._read(outer_value(function, node.id), node.id.rpartition(".")[2], local)
        for statement in walk(module):
            if isinstance(statement, ast.AnnAssign):
                statement.annotation = ast.Name("object")
        return ast.unparse(module)

    def _read(self, value: object, name: str, local: Collection[str]) -> str:
        """What a function calls a value that it reads from outside, if it has some local variables."""
        if name in GIVEN and GIVEN[name] is value:
            return name
        text = self.value(value, name if name != getattr(value, "__name__", name) and name.isupper() else "")
        return text if isinstance(value, IntEnum) else self._constant(name, text, local)
