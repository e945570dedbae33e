"""`LISTING = Listing(...)` beside a module's `SPEC` makes it an included spec, and says how it is searched."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, NamedTuple

Bounds = Mapping[str, int]
"""The bounds that differ from a spec's defaults."""
Effort = Literal["quick", "gate", "default", "deep"]
"""The budgets, from the least to the most: `verify --quick`, `pytest tests/guarantees`, `verify`, `verify --deep`."""


class Search(NamedTuple):
    """A search of `logproof verify`, with the least effort that includes it."""

    effort: Effort
    bounds: Bounds = frozendict()


class Dimensions(NamedTuple):
    """The bounds to begin with, and the dimensions of a spec. A deep run searches each pair of them together.

    Some faults need two: a late commit does harm only after a disturbance, and together with a second commit. A
    dimension that is about the coordinator alone has one member, which keeps its pairs small.
    """

    smallest: Bounds
    each: tuple[Bounds, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Listing:
    """The searches of an included spec. With `Listing()`, all its properties are searched at its default bounds.

    `logproof verify --fresh --junit FILE` measures each search.
    """

    is_slow: bool = False
    """`--quick` leaves the search at the default bounds out, since cheaper specs give its clauses such evidence."""
    liveness: tuple[Search, ...] = (Search("quick"),)
    """Liveness needs the whole graph of states, without symmetry, so a large spec has smaller bounds for it."""
    further: tuple[Bounds, ...] = ()
    """`explore` goes on with these, and each must take every action that it allows. For a main spec, so does `verify`.

    Without them, `explore` raises the bounds that an action needs, one action at a time. A large spec would then be too
    large, or would still lack an action.
    """
    larger: tuple[Search, ...] = ()
    """A spec is too large for bounds that show everything at once. So each of these makes one dimension large."""
    pairs: Dimensions | None = None
    with_kafka_rules: tuple[Search, ...] = ()
    """The searches of the variant `kafka_4_4`, at the smallest bounds at which its findings show."""
