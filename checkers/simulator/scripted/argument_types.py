"""Refuses an argument of the wrong type where a test passes it, and not somewhere in the run."""

from collections.abc import Callable, Mapping, Sequence
from functools import cache, wraps
from inspect import Parameter, signature
from math import ceil, isfinite
from numbers import Integral
from os import PathLike
from types import UnionType
from typing import Any, Final, Union, get_args, get_origin, get_type_hints

from logproof.checkers.host.masking import without_secrets
from logproof.checkers.simulator.field_types import describe, fits

CONTAINERS: Final[Mapping[Any, str]] = {
    Mapping: "a dict",
    Sequence: "a list",
    Callable: "a function",
    PathLike: "a path",
}


def checks_types[**P, T](function: Callable[P, T]) -> Callable[P, T]:
    """Decorate a function, which then raises ValueError unless each argument has the type that it declares.

    Of a dict, a list or a function, only that much is checked. Any value counts as a truth value.
    """

    @wraps(function)
    def checked(*arguments: P.args, **keywords: P.kwargs) -> T:
        __tracebackhide__ = True
        names, rest, hints = parameters_of(function)
        names = [*names, *(rest for _ in arguments[len(names) :])]
        values = list(map(as_argument, names, arguments, strict=False))
        named_values = {name: as_argument(name, value) for name, value in keywords.items()}
        for name, value in (*zip(names, values, strict=False), *named_values.items()):
            if name in hints and not has_type(value, hints[name]):
                given = without_secrets(repr(value))
                raise ValueError(f"{function.__name__}: {name}={given}: must be {describe_type(hints[name])}")
        return function(*values, **named_values)

    return checked


def as_whole_number(value: Any) -> Any:
    """A float without a fraction, such as `1e3` or `300 / 3`, as an int. Any other value stays as it is."""
    return int(value) if isinstance(value, float) and value.is_integer() else value


def as_argument(name: str, value: Any) -> Any:
    """The clock has whole milliseconds, so a time such as `1000 / 3` is rounded up."""
    is_fraction_of_time = name.endswith("_ms") and isinstance(value, float) and isfinite(value)
    return ceil(value) if is_fraction_of_time else as_whole_number(value)


@cache
def parameters_of(function: Callable[..., object]) -> tuple[list[str], str, dict[str, Any]]:
    """The names of the positional parameters, the name of the one with a star, and the types."""
    parameters = signature(function).parameters.values()
    names = [one.name for one in parameters if one.kind is Parameter.POSITIONAL_OR_KEYWORD]
    rest = next((one.name for one in parameters if one.kind is Parameter.VAR_POSITIONAL), "")
    return names, rest, get_type_hints(function)


def has_type(value: object, hint: Any) -> bool:
    origin = get_origin(hint)
    if origin in (Union, UnionType):
        return any(has_type(value, part) for part in get_args(hint))
    if origin in CONTAINERS:
        return isinstance(value, origin) and not isinstance(value, str)
    return isinstance(value, Integral) if hint is int else hint is bool or fits(value, hint)


def describe_type(hint: Any) -> str:
    origin = get_origin(hint)
    if origin in (Union, UnionType):
        return " or ".join(map(describe_type, get_args(hint)))
    return CONTAINERS.get(origin) or describe(hint)
