"""Declares a setting once: its default, its name and its limit in Kafka, and the values that random runs give it.

    max_poll_records: int = setting(500, "max.poll.records", usual=between(1, 20), wide=(1, 1000))

The field is an ordinary field of its dataclass. The simulator's profiles, the fuzzer `wide-clusters` and the served
cluster read the declaration, so a new setting needs no change in them.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import MISSING, field, fields, replace
from functools import cache
from types import SimpleNamespace
from typing import Any, Final, NamedTuple

OFF_OR_ON: Final = False, True


class Served(NamedTuple):
    """Makes a number or a truth value one of the broker settings of the served cluster. All values are Kafka's."""

    least: int = 1
    is_long: bool = False
    """Whether Kafka's type has 64 bits, and not 32."""
    unit: int = 1
    """The model's value for Kafka's value 1: 60,000 if Kafka counts minutes and the model milliseconds."""
    default: int | None = None
    """Only if the served cluster has another default than the model."""
    name: str = ""
    """Only if brokers have another name for the setting than clients."""


class Limit(NamedTuple):
    """What Kafka demands of a setting, given the others of its class. It refuses to start otherwise."""

    nearest: Callable[[Any], int | None]
    """Takes the settings, and returns the allowed value that is nearest to the present one."""
    rule: str
    """For a message, with {} in the place of that value."""


class Setting(NamedTuple):
    """What `setting` has declared."""

    default: Any
    name: str
    """As in Kafka's documentation. It is empty if only the model has the setting."""
    usual: Sequence[Any]
    """What the profiles draw from: small values, so that timers and limits meet. A repeated value is more likely."""
    wide: tuple[int, int] | None
    """The lowest and the highest number that `wide-clusters` draws. A run must converge with each of them."""
    served: Served | None
    limit: Limit | None = None
    in_old_runs: Any = MISSING
    """What it was in the saved runs that are older than the setting, if that is not the default.

    Whoever changes a default declares the former one here."""


def setting[T](  # noqa: PLR0913 - one for each field of `Setting`
    default: T,
    name: str = "",
    *,
    usual: Sequence[T] = (),
    wide: tuple[int, int] | None = None,
    served: Served | None = None,
    limit: Limit | None = None,
    in_old_runs: object = MISSING,
) -> T:
    """Declare a field of a dataclass as a setting. `Setting` explains the arguments."""
    return field(default=default, metadata={Setting: Setting(default, name, usual, wide, served, limit, in_old_runs)})


def between(low: int, high: int) -> range:
    """The numbers from `low` to `high`, inclusive."""
    return range(low, high + 1)


@cache
def declared_settings(kind: type) -> Mapping[str, Setting]:
    """The declared settings of a dataclass, by the names of their fields and in their order."""
    return {one.name: one.metadata[Setting] for one in fields(kind) if Setting in one.metadata}


def broken_limits(settings: Any) -> dict[str, str]:
    """A message for each field whose value Kafka refuses."""
    kind: type = type(settings)
    return {
        name: f"{name} is {getattr(settings, name)}; {limit.rule.format(nearest)}"
        for name, declared in declared_settings(kind).items()
        if (limit := declared.limit) and (nearest := limit.nearest(settings)) != getattr(settings, name)
    }


def within_limits[T](settings: T, **changes: Any) -> T:
    """A copy with some changes, in which each value that Kafka refuses has become the nearest allowed one."""
    original: Any = settings
    kind: type = type(settings)
    wanted = SimpleNamespace(**{one.name: getattr(settings, one.name) for one in fields(original)} | changes)
    nearest = {name: one.limit.nearest(wanted) for name, one in declared_settings(kind).items() if one.limit}
    return replace(original, **changes | nearest)  # type: ignore[no-any-return]
