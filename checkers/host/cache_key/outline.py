"""The parts of a Python file, each with its text and the names that it mentions.

    a body         the code of a function or a method. It matters only to a process that calls or reads that function
    a definition   a statement that does nothing but bind a name: a constant, an import, or a function or a class
                   without the bodies. It matters only to the code that uses this name
    the effects    all other statements. They may change anything, such as a table in another module
    the patches    those effects that look as if they did: they define no name, or use `setattr`, `update` or the like

A statement is a definition only if it has one of a few forms. It calls nothing but `HARMLESS_CALLS`, and has no
decorator but `HARMLESS_DECORATORS`. So `LIMIT = 2 * SIZE` is one, and `RULE = rule_of(...)` is an effect.

Left out: an operator, a hash or the read of an attribute that changes something.
"""

import ast
import re
import sys
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Final

from logproof.checkers.host.cache_key import prose
from logproof.checkers.host.cache_key.code import PACKAGE, PARTS
from logproof.checkers.host.cache_key.syntax import functions_in, tree_of, visible_without_a_call

HARMLESS_DECORATORS: Final = frozenset({
    "abc.abstractmethod", "builtins.classmethod", "builtins.property", "builtins.staticmethod",
    "contextlib.contextmanager", "dataclasses.dataclass", "functools.cache", "functools.cached_property",
    "functools.lru_cache", "typing.final", "typing.overload", "typing.override",
})  # fmt: skip
"""These change only the function or the class below them."""
HARMLESS_CALLS: Final = frozenset({
    "builtins.range", "dataclasses.field", "enum.auto", "msgspec.field", "re.compile", "typing.NewType",
})  # fmt: skip
GENERIC_TYPES: Final = "builtins.", "collections.", "typing."
HARMLESS_NODES: Final = (
    ast.Constant, ast.Attribute, ast.Tuple, ast.List, ast.Set, ast.BinOp, ast.UnaryOp, ast.BoolOp,
    ast.Compare, ast.IfExp, ast.JoinedStr, ast.FormattedValue, ast.keyword, ast.arguments, ast.Pass, ast.Load,
    ast.operator, ast.unaryop, ast.boolop, ast.cmpop,
)  # fmt: skip
CLASS_HOOKS: Final = frozenset({"__init_subclass__", "__set_name__", "__class_getitem__", "__mro_entries__", "__new__"})
"""Python may call these while it makes another class."""

ANY_NAME: Final = "<any name>"
ANY_CLASS: Final = "<any class>"
"""Among the mentions of code that may get a definition without naming it."""
FINDERS: Final = frozenset({"__import__", "get_objects", "get_referrers", "getmodule", "resolve_name", "runpy"})
NAMESPACES: Final = frozenset({"__globals__", "f_globals", "f_locals"})
MAY_REFLECT: Final = re.compile(
    rb"__subclasses__|__import__|get_objects|get_referrers|getmodule|resolve_name|runpy|globals|locals|vars\(\)|modules"
    rb"|eval\b|exec\b|import \*|from \.|import logproof|from logproof |(?:from|import) (?:model|specs|checkers)\b"
)
"""Matches each source in which `ANY_NAME` or `ANY_CLASS` can be found."""
SETTERS: Final = frozenset({"setattr", "delattr", "__setattr__", "__dict__", "vars", "exec", "eval"})
MUTATORS: Final = (
    ".add", ".append", ".clear", ".discard", ".extend", ".insert", ".pop", ".popitem", ".remove", ".reverse",
    ".setdefault", ".sort", ".update",
)  # fmt: skip
"""The methods that change a list, a set or a dict."""
NAMING_OF_RULES: Final = "name_rules(globals())"
"""It touches only rules. A definition can't make one, since that takes a call."""


@dataclass(slots=True)
class Part:
    """A mention is a name with the attributes that follow it, such as `protocol.Error.NONE`."""

    text: str = ""
    mentions: set[str] = field(default_factory=set)

    def add(self, text: str, mentions: Iterable[str] = ()) -> None:
        self.text += text
        self.mentions.update(mentions)

    def uses(self, path: str) -> bool:
        """Whether it mentions a dotted name, something within it, or something that contains it."""
        return any(overlap(path, mention) for mention in self.mentions)


def overlap(path: str, other: str) -> bool:
    return path == other or path.startswith(f"{other}.") or other.startswith(f"{path}.")


@dataclass(frozen=True, slots=True)
class Import:
    """A top-level statement loads this module of logproof, if it is one. It may also be a name within a module."""

    name: str
    is_lazy: bool


class Outline:
    """The parts of one version of a file."""

    def __init__(self, file: str, tree: ast.Module) -> None:
        self.bodies = defaultdict[str, Part](Part)
        """By qualified names. A property and its setter have one name."""
        self.definitions = defaultdict[str, Part](Part)
        self.effects = Part()
        """Only its mentions. The texts are in `steps`."""
        self.patches = Part()
        self.steps = list[str | Import]()
        """The effects and the imports, in their order."""
        self.bases: dict[str, list[ast.expr]] = {}
        """For each class that is a definition."""
        self.aliases = {alias for node in ast.walk(tree) for alias in aliases_of(node)}
        """Each name that an import binds anywhere in the file, with the full name of its value."""
        self._is_engine = file.startswith(("checkers/", "specs/language/"))
        if file == prose.FILE:
            self.bodies[prose.PART].add(prose.take_from(tree))
        for name, function in list(functions_in(tree, prefix="")):
            self.bodies[name].add(ast.dump(function), self._mentions(function))
            function.body = visible_without_a_call(function)
        self._bindings = Counter(name for statement in tree.body for name in bound_names(statement))
        self._origins = {name: origin for statement in tree.body for name, origin in aliases_of(statement)}
        lazy_imports = (statement for statement in tree.body if getattr(statement, "is_lazy", False))
        self._lazy_names = {name for statement in lazy_imports for name, _ in aliases_of(statement)}
        self._bound_so_far = Counter[str]()
        self._effects_so_far = 0
        for statement in tree.body:
            self._add(statement)
            self._bound_so_far.update(bound_names(statement))

    def origin_of(self, name: str) -> str:
        """The full name of what a dotted name means. It is empty for a name of this file, or one bound twice."""
        head, dot, rest = name.partition(".")
        if head and self._bindings[head] == 0:
            return f"builtins.{head}{dot}{rest}"
        return f"{self._origins[head]}{dot}{rest}" if self._bindings[head] == 1 and head in self._origins else ""

    def is_only_class(self, name: str) -> bool:
        """Whether a name is bound once, by a class that is a definition."""
        return name in self.bases and self._bindings[name] == 1

    def _add(self, statement: ast.stmt) -> None:
        if isinstance(statement, ast.Import | ast.ImportFrom) and not is_unusual_import(statement):
            self._add_import(statement)
            return
        names = self._defined_names(statement)
        mentions = self._mentions(statement)
        if not names or any(name.startswith("__") for name in names):
            self.steps.append(ast.dump(statement))
            self.effects.mentions |= mentions
            self._effects_so_far += 1
            if is_patch(statement, mentions):
                self.patches.add(ast.dump(statement), mentions)
            return
        # A definition that is moved may get another value: it may pass an effect, or a binding of a name that it uses.
        heads = {mention.partition(".")[0] for mention in mentions}
        place = self._effects_so_far, sorted((head, self._bound_so_far[head]) for head in heads)
        for name in names:
            self.definitions[name].add(f"{ast.dump(statement)}{place}", mentions)
        if isinstance(statement, ast.ClassDef):
            self.bases[statement.name] = statement.bases
            if statement.bases:  # they list their subclasses, in this order
                self.steps.append(f"class {statement.name}({', '.join(map(ast.unparse, statement.bases))})")

    def _add_import(self, statement: ast.Import | ast.ImportFrom) -> None:
        for name, origin in aliases_of(statement):
            self.definitions[name].add(f"{origin} {statement.is_lazy} {self._effects_so_far}")
        prefix = f"{statement.module}." if isinstance(statement, ast.ImportFrom) else ""
        modules = [prefix.removesuffix(".")] if prefix else []
        for module in (*modules, *(prefix + alias.name for alias in statement.names)):
            package = module.partition(".")[0]
            if package == PACKAGE:
                self.steps.append(Import(module, bool(statement.is_lazy)))
            elif package not in sys.stdlib_module_names or package == "__future__":
                self.steps.append(f"import {module}")

    def _defined_names(self, statement: ast.stmt) -> list[str]:
        """The names that a statement binds, if it does nothing else."""
        match statement:
            case ast.Assign(targets, value) if all(isinstance(target, ast.Name) for target in targets):
                return list(map(dotted_name, targets)) if self._is_harmless(value) else []
            case ast.AnnAssign(ast.Name(name), annotation, value):
                is_harmless = self._is_harmless(annotation, is_type=True) and self._is_harmless(value)
            case ast.TypeAlias(ast.Name(name)):  # its value is computed at its first use
                is_harmless = True
            case ast.FunctionDef(name) | ast.AsyncFunctionDef(name):
                is_harmless = self._has_harmless_decorators(statement) and self._is_harmless(statement.args)
            case ast.ClassDef(name):
                is_harmless = self._has_harmless_decorators(statement) and self._is_harmless_class(statement)
            case _:
                return []
        return [name] if is_harmless else []

    def _is_harmless_class(self, node: ast.ClassDef) -> bool:
        """Whether its own text is harmless. Its bases may still have hooks."""
        if any(keyword.arg in (None, "metaclass") or not self._is_harmless(keyword) for keyword in node.keywords):
            return False
        members = (member for member in node.body if not isinstance(member, ast.Pass) and not is_text(member))
        names = ([] if isinstance(member, ast.ClassDef) else self._defined_names(member) for member in members)
        has_harmless_bases = all(self._is_harmless(base, is_type=True) for base in node.bases)
        return has_harmless_bases and all(defined and CLASS_HOOKS.isdisjoint(defined) for defined in names)

    def _has_harmless_decorators(self, node: ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef) -> bool:
        def is_harmless(decorator: ast.expr) -> bool:
            if isinstance(decorator, ast.Call):
                has_only_options = not decorator.args and all(map(self._is_harmless, decorator.keywords))
                return has_only_options and self.origin_of(dotted_name(decorator.func)) in HARMLESS_DECORATORS
            return (
                self.origin_of(dotted_name(decorator)) in HARMLESS_DECORATORS
                or dotted_name(decorator) == f"{node.name}.setter"
            )

        return all(map(is_harmless, node.decorator_list))

    def _is_harmless(self, node: ast.AST | None, *, is_type: bool = False) -> bool:
        """Whether an expression changes nothing. A subscript may: it adds a key to a `defaultdict`."""
        parts: Iterable[ast.AST | None]
        match node:
            case None | ast.arg():  # Python computes the annotations of a function only on demand
                return True
            case ast.Name(name):  # the use of a lazy import loads a module
                return name not in self._lazy_names
            case ast.Lambda(arguments):
                parts = [arguments]
            case ast.Dict(keys, values) if None not in keys:
                parts = [*keys, *values]
            case ast.Subscript(value, index) if is_type or self.origin_of(dotted_name(value)).startswith(GENERIC_TYPES):
                return self._is_harmless(value) and self._is_harmless(index, is_type=True)
            case ast.Call(function, arguments, keywords) if self._is_harmless_call(function, arguments):
                parts = [*arguments, *keywords]
            case _ if isinstance(node, HARMLESS_NODES):
                parts = ast.iter_child_nodes(node)
            case _:
                return False
        return all(self._is_harmless(part, is_type=is_type) for part in parts)

    def _is_harmless_call(self, function: ast.expr, arguments: list[ast.expr]) -> bool:
        """`frozenset(NAME)` would exhaust an iterator."""
        origin = self.origin_of(dotted_name(function))
        has_only_displays = all(isinstance(argument, ast.Set | ast.Tuple | ast.List) for argument in arguments)
        return origin in HARMLESS_CALLS or (origin == "builtins.frozenset" and has_only_displays)

    def _mentions(self, root: ast.AST) -> set[str]:
        if isinstance(root, ast.Expr) and ast.unparse(root) == NAMING_OF_RULES:
            return {"name_rules"}
        mentions = set(mentions_in(root))
        words = {word for mention in mentions for word in mention.split(".")}
        # The engines look into the namespace of a function only for the names in its code, or for its module's name.
        sees_namespaces = not self._is_engine and not NAMESPACES.isdisjoint(words)
        sees_modules = any(
            origin == "sys.modules" or (origin == "sys" and "modules" in words) for _, origin in self.aliases
        )
        if sees_namespaces or sees_modules or not FINDERS.isdisjoint(words) or mentions & {"eval", "exec", "globals"}:
            mentions.add(ANY_NAME)
        return mentions | {ANY_CLASS} if "__subclasses__" in words else mentions


def outline_of(file: str, source: bytes) -> Outline | None:
    """None if the source is no Python."""
    tree = tree_of(source)
    return None if tree is None else Outline(file, tree)


def is_patch(statement: ast.stmt, mentions: Iterable[str]) -> bool:
    if any(not SETTERS.isdisjoint(mention.split(".")) or mention.endswith(MUTATORS) for mention in mentions):
        return True
    match statement:
        case ast.Assign(targets):
            return any(isinstance(node, ast.Attribute | ast.Subscript) for one in targets for node in ast.walk(one))
        case ast.AnnAssign(target):
            return not isinstance(target, ast.Name)
        case ast.Expr():
            return not is_text(statement) and ast.unparse(statement) != NAMING_OF_RULES
    return not isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef)


def is_text(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)


def dotted_name(node: ast.AST) -> str:
    """Such as `protocol.Error`. It is empty for any other expression."""
    if isinstance(node, ast.Attribute):
        owner = dotted_name(node.value)
        return f"{owner}.{node.attr}" if owner else ""
    return node.id if isinstance(node, ast.Name) else ""


def aliases_of(node: ast.AST) -> Iterator[tuple[str, str]]:
    """The names that an import statement binds, each with the full name of its value."""
    if isinstance(node, ast.ImportFrom):
        yield from ((alias.asname or alias.name, f"{node.module}.{alias.name}") for alias in node.names)
    elif isinstance(node, ast.Import):
        for alias in node.names:
            package = alias.name.partition(".")[0]
            yield (alias.asname, alias.name) if alias.asname else (package, package)


def is_unusual_import(node: ast.Import | ast.ImportFrom) -> bool:
    """Whether it may bind a definition of logproof without giving the full name of that."""
    if isinstance(node, ast.ImportFrom):
        is_of_package = node.module == PACKAGE and any(alias.name not in PARTS for alias in node.names)
        is_without_package = str(node.module).partition(".")[0] in PARTS
        return bool(node.level) or node.names[0].name == "*" or is_of_package or is_without_package
    return any(origin == PACKAGE or origin.partition(".")[0] in PARTS for _, origin in aliases_of(node))


def bound_names(statement: ast.stmt) -> Iterator[str]:
    """The names that a statement may bind in its module. A member of a class counts, since it hides a name there."""
    for node in ast.walk(statement):
        if isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Load):
            yield node.id
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield node.name
        yield from (name for name, _ in aliases_of(node))


def mentions_in(node: ast.AST, *, is_type: bool = False) -> Iterator[str]:
    """The dotted names in some code. The attribute of any other value has a leading dot. A type may be a string."""
    match node:
        case ast.Name() | ast.Attribute() if name := dotted_name(node):
            yield name
            return
        case ast.Attribute(attr=attribute):
            yield f".{attribute}"
        case ast.Constant(str(text)) if is_type:
            yield from re.findall(r"[\w.]+", text)
        case ast.Call(ast.Name("getattr"), [_, ast.Constant(str(attribute)), *_]):
            yield f".{attribute}"
        case ast.Import() | ast.ImportFrom():
            yield from [ANY_NAME] if is_unusual_import(node) else (name for name, _ in aliases_of(node))
        case ast.Call(ast.Name("locals" | "vars"), []):
            yield ANY_NAME
    for field_name, value in ast.iter_fields(node):
        is_inner_type = is_type or field_name in ("annotation", "returns", "slice") or isinstance(node, ast.TypeAlias)
        for child in value if isinstance(value, list) else (value,):
            if isinstance(child, ast.AST):
                yield from mentions_in(child, is_type=is_inner_type)
