"""One step of a group's coordinator, taken by a spec in plain Python, at bounds that just fit the group."""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from functools import cache
from typing import Any, Final

from logproof.specs.language import NONE, Spec
from logproof.specs.language.instance import FIXED, Instance, variants
from logproof.specs.language.schema import Path, Scalar, show_path, value_at

SIZES: Final = (2, 4, 8, 16, 60)
"""The bounds that are used for members and partitions. A spec has 60 of each at most."""
NO_LIMIT: Final = 1 << 40


class TooLarge(Exception):
    """A group has more members or partitions than a spec."""


class Refused(Exception):
    """The spec does not allow a step, or comes to another result."""


class Ids:
    """Numbers the values that occur in one step from 0 on, in their order, so that they fit a small spec.

    For example, 17, 4 and 90 become 1, 0 and 2, and `bound` is 4. Raises TooLarge for more values than a spec allows.
    """

    def __init__(self, values: Iterable[Any]) -> None:
        distinct = sorted({value for value in values if value is not None})
        self.numbers = {value: number for number, value in enumerate(distinct)}
        if len(self.numbers) > SIZES[-1]:
            raise TooLarge
        self.bound = next(size for size in SIZES if size >= len(self.numbers))

    def __getitem__(self, value: Hashable) -> int:
        return NONE if value is None else self.numbers[value]

    def or_zero(self, value: int | None) -> int:
        """A number from 1 on, and 0 for None."""
        return 0 if value is None else self.numbers[value] + 1

    def set_of(self, values: Iterable[int]) -> int:
        """A set of values as the spec has it."""
        return sum(1 << self.numbers[value] for value in values)


class SmallSpec:
    """A spec whose steps are taken one at a time. `compared` names the fields that the coordinator has."""

    def __init__(self, spec: Spec, bounds: dict[str, int], compared: tuple[str, ...], variant: str = FIXED) -> None:
        @cache
        def instance_at(members: int, partitions: int) -> Instance:
            sizes = {"members": members, "instances": members, "partitions": partitions, "max_disturbances": NO_LIMIT}
            defaults = {bound.name: bound.default for bound in spec.bounds}
            return Instance(spec, defaults | bounds | sizes, variants(spec)[variant])

        @cache
        def fields_of(instance: Instance) -> list[tuple[Path, Scalar]]:
            return [(path, shape) for path, shape in instance.struct.leaves() if show_path(path).startswith(compared)]

        self.at = instance_at
        """Returns the instance of the spec for a number of members and a number of partitions."""
        self._fields_of = fields_of

    @staticmethod
    def take(instance: Instance, state: Any, action: str, *arguments: int) -> None:
        """Change a state by a step. Raises Refused."""
        bound_action = next(candidate for candidate in instance.actions if candidate.name == action)
        if not bound_action.function(state, *arguments):
            raise Refused(f"the spec does not allow {action} here")

    def compare(self, instance: Instance, state: Any, expected: Any) -> None:
        """Raise Refused unless the coordinator's state is that of the spec."""
        differences = [
            f"{show_path(path)} is {shape.show(actual)}, where {shape.show(wanted)} would be right"
            for path, shape in self._fields_of(instance)
            if (actual := value_at(state, path)) != (wanted := value_at(expected, path))
        ]
        if differences:
            raise Refused("; ".join(differences))
