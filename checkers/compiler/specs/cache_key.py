"""The cache key of an instance of a spec: its state, its bounds, and the code of all its functions.

Code is described by its syntax tree and by the values of the names that it reads, and so is all code that it calls. So
comments, docstrings, annotations, the names of files and the version of Python make no difference, but a constant in
another module does.

To parse the files takes longer than to load a spec. So results that stay on one machine use `local_cache_key_of`,
which describes code by its bytecode and its lines instead.

`initial` may be any Python code, and may read a file. What depends on its results must add them to the cache key.
"""

import ast
import re
from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from types import FunctionType
from typing import Any, Final
from weakref import WeakKeyDictionary

from logproof.checkers.compiler.bytecode import describe_code
from logproof.checkers.counterexample.refinement import upper_instance
from logproof.checkers.host.cache_key import CacheKey, digest_of
from logproof.specs.language import Ablation, ElementOf, Expression, Record, SpecError, evaluate
from logproof.specs.language.instance import Instance
from logproof.specs.language.rebinding import NAMESPACES, is_from_python, names_read, outer_value
from logproof.specs.language.schema import Scalar, Shape, Vector, resolve
lazy from logproof.checkers.compiler.translation.source import definition_of

ABLATIONS: Final = "ablations"
INITIAL: Final = "code of `initial`"
LIVENESS: Final = "liveness properties"
WITHOUT_MEANING: Final = frozenset({"annotation", "returns", "decorator_list", "type_comment", "ctx", "kind"})
"""The fields of syntax trees that a key leaves out. What a decorator does is in the function that it returns."""

Reader = Callable[[FunctionType], tuple[str, tuple[str, ...]]]
"""Gives a text that identifies the code of a function, and the names that it may read from outside."""
_cache_keys: WeakKeyDictionary[Instance, dict[Reader, CacheKey]] = WeakKeyDictionary()


def cache_key_of(instance: Instance) -> CacheKey:
    """The portable key of an instance. Like its functions, it keeps the values that names had at the first use."""
    return cache_key_by(instance, text_and_names)


def local_cache_key_of(instance: Instance) -> CacheKey:
    """The key of an instance on this machine. It changes with the version of Python, and when code moves."""
    return cache_key_by(instance, bytecode_and_names)


def cache_key_by(instance: Instance, read: Reader) -> CacheKey:
    """The key of an instance, in which `read` describes the functions."""
    keys_by_reader = _cache_keys.setdefault(instance, {})
    if read not in keys_by_reader:
        spec = instance.spec
        functions: dict[str, Iterable[object]] = {
            INITIAL: [instance.initial.source],
            "actions": [action.source for action in instance.actions],
            "properties": (spec.invariants, spec.step_properties, spec.reachable),
            "constraints": spec.constraints,
            LIVENESS: [(eventually.name, eventually.goal, eventually.trigger) for eventually in spec.liveness],
            "refinements": [
                (refinement.mapping, cache_key_by(upper_instance(instance, refinement), read).digest)
                for refinement in spec.refines
            ],
        }
        parts = {
            "spec": spec.name,
            "bounds": " ".join(f"{name}={value}" for name, value in sorted(instance.bounds.items())),
            ABLATIONS: " ".join(sorted(instance.active_ablations)),
            "state": digest_of(describe_shape(instance.struct)),
        }
        for name, values in functions.items():
            parts[name] = digest_of(_Code(instance, read).describe(tuple(values)))
        keys_by_reader[read] = CacheKey(parts)
    return keys_by_reader[read]


def code_digest(instance: Instance, values: Iterable[object], run_time_bounds: tuple[str, ...] = ()) -> str:
    """A digest of some functions of a spec, with all that they call and read, but for the values of some bounds."""
    code = _Code(instance, bytecode_and_names)
    code.bounds = {name: value for name, value in instance.bounds.items() if name not in run_time_bounds}
    return digest_of(code.describe(tuple(values)))


def portable_digest(instance: Instance, values: Iterable[object]) -> str:
    """A digest of some functions with all that they call and read, which is the same on each machine."""
    return digest_of(_Code(instance, text_and_names).describe(tuple(values)))


def describe_shape(shape: Shape) -> Iterator[str]:
    """The fields of a state, in their order, with their types."""
    if isinstance(shape, Scalar):
        yield f"{shape.kind} {shape.low}..{shape.high} optional={shape.optional} id={shape.is_id}"
        if shape.element is not None:
            yield from describe_shape(shape.element)
        elif shape.has_gaps:
            yield shape.range_text
    elif isinstance(shape, Vector):
        yield f"array {shape.length} by {shape.index}"
        yield from describe_shape(shape.element)
    else:
        yield f"{shape.name} of {len(shape.fields)} counted={shape.is_counted} bag={shape.is_bag}"
        for name, inner in shape.fields:
            yield name
            yield from describe_shape(inner)


class _Code:
    """Describes values of a spec's modules. Each function is described once, and later named by its number."""

    def __init__(self, instance: Instance, read: Reader) -> None:
        self.read = read
        self.instance = instance
        self.bounds = instance.bounds
        self.numbers: dict[FunctionType, int] = {}

    def describe(self, value: object) -> Iterator[str]:
        if isinstance(value, Expression):
            has_all_bounds = all(bound.name in self.bounds for bound in value.bounds)
            yield str(evaluate(value, self.bounds)) if has_all_bounds else value.text
        elif isinstance(value, Ablation):
            yield f"ablation {value.name}"
        elif isinstance(value, int):
            yield str(value if isinstance(value, bool) else int(value))
        elif isinstance(value, tuple | list):
            yield f"{len(value)} values"
            for item in value:
                yield from self.describe(item)
        elif isinstance(value, type) and issubclass(value, Record):
            yield from describe_shape(self.instance.shape_of(value))
        elif isinstance(value, FunctionType) and not is_from_python(value):
            yield from self.describe_function(value)
        else:
            yield re.sub(r" at 0x[0-9a-f]+", "", repr(value))  # an address differs from run to run

    def describe_function(self, function: FunctionType) -> Iterator[str]:
        is_new = function not in self.numbers
        yield f"function {self.numbers.setdefault(function, len(self.numbers))} {function.__name__}"
        if is_new:
            text, names = self.read(function)
            yield text
            yield from self.describe_domains(function)
            yield from self.describe((function.__defaults__, sorted((function.__kwdefaults__ or {}).items())))
            yield from self.describe([outer_value(function, name) for name in names])

    def describe_domains(self, function: Callable[..., Any]) -> Iterator[str]:
        for name, domain in getattr(function, "domains", {}).items():
            yield name
            if isinstance(domain, ElementOf):
                yield domain.text("state", {})
            yield from describe_shape(resolve(domain, self.bounds, f"{function.__name__}({name})"))


@lru_cache(maxsize=4096)
def bytecode_and_names(function: FunctionType) -> tuple[str, tuple[str, ...]]:
    """A digest of a function's bytecode and place, and the names that it reads from outside."""
    code = function.__code__
    names = set()
    for root, *attributes in names_read(code):
        name = root
        while attributes and isinstance(outer_value(function, name), NAMESPACES):
            name = f"{name}.{attributes.pop(0)}"
        if root.isidentifier():  # pytest adds others
            names.add(name)
    return digest_of([code.co_filename, str(code.co_firstlineno), *describe_code(code)]), tuple(sorted(names))


@lru_cache(maxsize=4096)
def text_and_names(function: FunctionType) -> tuple[str, tuple[str, ...]]:
    """A digest of a function's syntax tree, and the names that it may read from outside."""
    code = function.__code__
    try:
        definition = definition_of(function)
    except SpecError:  # it can't be compiled then, so it is `initial`, or is refused later
        return digest_of([code.co_code, repr(code.co_consts)]), code.co_names + code.co_freevars
    names: set[str] = set()
    text = describe_tree(definition, names)
    return digest_of([text]), tuple(sorted(names - set(code.co_varnames[: code.co_argcount])))


def describe_tree(node: object, names: set[str]) -> str:
    """A syntax tree as text. The names in it are added to `names`."""
    if isinstance(node, list):
        children = (child for child in node if not is_docstring(child))
        return f"[{','.join(describe_tree(child, names) for child in children)}]"
    if not isinstance(node, ast.AST):
        return repr(node)
    if isinstance(node, ast.Name):
        names.add(node.id)
    fields = (
        (name, child)
        for name, child in ast.iter_fields(node)
        if name not in WITHOUT_MEANING and child not in (None, [])
    )
    return f"{type(node).__name__}({','.join(f'{name}={describe_tree(child, names)}' for name, child in fields)})"


def is_docstring(node: object) -> bool:
    """Whether a node is a statement that is only a constant."""
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
