"""What a spec declares about its earlier releases, so that their traces, classes and counterexamples keep working.

`editions` builds the spec of an earlier release from these declarations.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import KW_ONLY, dataclass, field, fields
from typing import Any, NamedTuple

Action = Callable[..., bool]
Renames = Mapping[str, str]
"""Today's name for each earlier name."""


class Restored(NamedTuple):
    """Removed actions, and the step properties that examine them. A property replaces one with the same name."""

    actions: tuple[Action, ...]
    step_properties: tuple[Callable[[Any, Any], bool], ...] = ()


@dataclass(frozen=True, slots=True)
class ChangesSince:
    """How a spec has changed from a release to the next one. Whatever still exists goes by today's name.

    For example, this says that `crash` is new, and that the parameter `replica` of `append` was called `broker`:

        ChangesSince("0.9", added_actions=("crash",), renamed_parameters={"append": {"broker": "replica"}})

    Names that a spec lacks are ignored, so a spec that is derived with `replace` can keep the declaration.
    """

    release: str
    _: KW_ONLY
    added_actions: tuple[str, ...] = ()
    """New behaviour, which never occurs in a trace or a class of that release."""
    hidden_actions: tuple[str, ...] = ()
    """New actions for what that release did without a step. They may happen between any two of its steps."""
    removed_actions: tuple[Action, ...] = ()
    """The actions that are gone, written for today's state."""
    changed_actions: tuple[tuple[Callable[..., Any], Callable[..., Any]], ...] = ()
    """Today's actions, or `initial`, with another guard or effect. Each has the earlier function of the same name."""
    renamed_actions: Renames = field(default_factory=dict)
    added_parameters: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """For an action, the parameters that an old step lacks. Any values that fit the later steps will do."""
    renamed_parameters: Mapping[str, Renames] = field(default_factory=dict)
    """For an action, the names of its parameters."""
    added_bounds: Mapping[str, int] = field(default_factory=dict)
    """Each with the value at which the spec is as it was."""
    removed_bounds: Mapping[str, int] = field(default_factory=dict)
    """Each with the value that now always applies. Any other value is refused."""
    renamed_bounds: Renames = field(default_factory=dict)
    restored_by_bounds: Mapping[str, Restored] = field(default_factory=dict)
    """Bounds that only removed actions read. With a value above 0, today's spec has these actions again."""
    added_fields: tuple[str, ...] = ()
    """Paths without indexes, such as "replicas.log_start_offset". A record stands for all its fields."""
    removed_fields: tuple[str, ...] = ()
    """Names of fields, in whichever record. What an old file or class says about them is ignored."""
    changed_fields: tuple[str, ...] = ()
    """Names of fields that meant something else. They are ignored, too, where the spec is that of the release."""
    renamed_fields: Renames = field(default_factory=dict)
    renamed_values: Renames = field(default_factory=dict)
    """The names of the values of an `Int`."""
    vacuous_if_zero: tuple[tuple[Action, int], ...] = ()
    """As in `Spec`, for the removed and the earlier actions."""

    def current_action(self, name: str) -> str:
        return self.renamed_actions.get(name, name)

    def current_parameter(self, action: str, name: str) -> str:
        return self.renamed_parameters.get(action, {}).get(name, name)

    def earlier_action(self, name: str) -> str:
        return inverse(self.renamed_actions).get(name, name)

    def earlier_parameter(self, action: str, name: str) -> str:
        return inverse(self.renamed_parameters.get(action, {})).get(name, name)

    def current_path(self, path: str) -> str | None:
        """A path such as `log[1].note` with today's names, or None if the field is gone."""
        if any(name in self.removed_fields for name in names_in(path)):
            return None
        return FIELD_NAME.sub(lambda name: self.renamed_fields.get(name[0], name[0]), path)

    def current_state(self, logged: Any) -> Any:
        """The fields that a trace or a class gives, with today's names. A key may be a path."""
        if not (self.renamed_fields or self.removed_fields or self.renamed_values):
            return logged
        if type(logged) in (list, tuple):
            return type(logged)(map(self.current_state, logged))
        if not isinstance(logged, Mapping):
            return self.renamed_values.get(logged, logged) if isinstance(logged, str) else logged
        paths = {key: self.current_path(key) if isinstance(key, str) else key for key in logged}
        return {path: self.current_state(logged[key]) for key, path in paths.items() if path is not None}

    def is_later_field(self, path: str) -> bool:
        """Whether the release lacked a field, or meant something else by it."""
        names = names_in(path)
        is_added = any(".".join(names[:length]) in self.added_fields for length in range(1, len(names) + 1))
        return is_added or any(name in self.changed_fields for name in names)

    def later_names(self) -> set[str]:
        """The actions, bounds and parameters that the release lacked. A parameter is written as `action.parameter`."""
        names = {*self.added_actions, *self.hidden_actions, *self.added_bounds}
        names |= superseding(self.renamed_actions) | superseding(self.renamed_bounds)
        for action, parameters in self.added_parameters.items():
            names.update(f"{action}.{name}" for name in parameters)
        for action, renames in self.renamed_parameters.items():
            names.update(f"{action}.{name}" for name in superseding(renames))
        return names

    def earlier_names(self) -> set[str]:
        """The names that are no longer today's, in the same form."""
        names = {*self.renamed_actions, *self.renamed_bounds, *self.removed_bounds}
        names.update(action.__name__ for action in self.all_removed_actions)
        for action, renames in self.renamed_parameters.items():
            names.update(f"{action}.{name}" for name in renames)
        return names

    @property
    def all_removed_actions(self) -> tuple[Action, ...]:
        of_bounds = (action for restored in self.restored_by_bounds.values() for action in restored.actions)
        return (*self.removed_actions, *of_bounds)

    @property
    def changes_steps(self) -> bool:
        """Whether the release allowed steps that today's spec may refuse."""
        has_other_actions = self.hidden_actions or self.changed_actions or self.all_removed_actions
        return bool(has_other_actions or self.added_bounds or self.changed_fields)

    def with_old_bounds(self, bounds: Mapping[str, int]) -> dict[str, int]:
        """Values of bounds under today's names and under all earlier ones, for output that programs read."""
        renamed = {old: bounds[new] for old, new in self.renamed_bounds.items() if new in bounds}
        return {**bounds, **renamed, **self.removed_bounds}

    def with_old_actions(self, counts: Mapping[str, int]) -> dict[str, int]:
        """The number of steps of each action, also under the names of the release."""
        renamed = {old: counts[new] for old, new in self.renamed_actions.items() if new in counts}
        removed = {action.__name__: counts.get(action.__name__, 0) for action in self.all_removed_actions}
        return {**counts, **renamed, **removed}

    def with_old_parameters(self, action: str, values: Mapping[str, Any]) -> dict[str, Any]:
        """The parameters of a step, also under the names of the release."""
        renames = self.renamed_parameters.get(action, {})
        return {**values, **{old: values[new] for old, new in renames.items() if new in values}}


NO_CHANGES = ChangesSince("")
FIELD_NAME = re.compile(r"(?<![^.])\w+")
"""A name at the start of a path, or after a dot."""


def names_in(path: str) -> list[str]:
    return FIELD_NAME.findall(path)


def inverse(renames: Renames) -> dict[str, str]:
    """The oldest name for each of today's. `combine` puts the older names last."""
    return {new: old for old, new in renames.items()}


def superseding(renames: Renames) -> set[str]:
    """Today's names, and the names in between if something was renamed twice."""
    return {*renames.values(), *renames} - set(inverse(renames).values())


def combine(changes: Iterable[ChangesSince]) -> ChangesSince:
    """All changes since the last of some releases, which come newest first."""
    combined = NO_CHANGES
    for older in changes:
        parts = {part.name: join(getattr(combined, part.name), getattr(older, part.name)) for part in fields(older)}
        combined = ChangesSince(**parts)
    return combined


def join(newer: Any, older: Any) -> Any:
    """Join two tuples or two mappings. Of two other values, the older one counts."""
    if type(older) is tuple:
        return (*newer, *older)
    if isinstance(older, Mapping):
        return {**newer, **{key: join(newer[key], value) if key in newer else value for key, value in older.items()}}
    return older


def known_renames(renames: Renames, known: Collection[str]) -> dict[str, str]:
    """The renames that apply to a spec with some names: it has the new name, and not the old one."""
    return {old: new for old, new in renames.items() if new in known and old not in known}
