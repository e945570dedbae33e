"""The spec as an earlier release had it, built from today's spec and its `changes`.

An edition has today's state, properties and names, and the actions of its release. It judges what was written for that
release and does not fit today's spec: a trace, a class in step, or a counterexample. Nothing explores or proves it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from logproof.specs.language.changes import Action, ChangesSince, combine, known_renames
from logproof.specs.language.constants import SpecError
from logproof.specs.language.spec import Eventually, Spec, Variant


@dataclass(frozen=True)
class Edition:
    """A spec at some release. `changes` has all changes since then, and none for today's edition.

    For example, in release 0.9 a member of `group_offsets` could hand over its partition while a commit was under way.
    Today's spec refuses that step, which would turn a stored trace into a violation. The edition "0.9" has the earlier
    `member_hand_over`, and lacks `member_give_up_commit`, which was added later.
    """

    current: Spec
    changes: ChangesSince

    @property
    def release(self) -> str:
        """The version, or "" for today's edition."""
        return self.changes.release

    @cached_property
    def _replaced(self) -> dict[Callable[..., Any], Callable[..., Any]]:
        return dict(self.changes.changed_actions)

    def _earlier(self, actions: Collection[Action]) -> tuple[Action, ...]:
        kept = (action for action in actions if action.__name__ not in self.changes.added_actions)
        return tuple(self._replaced.get(action, action) for action in kept)

    @cached_property
    def spec(self) -> Spec:
        spec = self.current
        if not self.release:
            return spec
        changes = self.changes
        bounds = {bound.name: bound for bound in spec.bounds}
        vacuous = [(self._replaced.get(function, function), limit) for function, limit in spec.vacuous_if_zero]
        all_changes = spec.all_changes
        ignored_fields = (*all_changes.removed_fields, *changes.changed_fields)
        edition = replace(
            spec,
            initial=self._replaced.get(spec.initial, spec.initial),
            actions=self._earlier(spec.actions),
            variants=tuple(map(self.variant, spec.variants)),
            liveness=tuple(map(self._liveness, spec.liveness)),
            vacuous_if_zero=tuple(vacuous),
            defaults={**spec.defaults, **{name: n for name, n in changes.added_bounds.items() if name in bounds}},
            declared=(*spec.bounds, *spec.ablations),
            history_variables=None,
            changes=(replace(all_changes, removed_fields=ignored_fields),),
        )
        return with_removed_actions(edition, changes)

    def variant(self, variant: Variant) -> Variant:
        """A variant of today's spec for this edition."""
        return replace(variant, replaces=tuple((self._replaced.get(old, old), new) for old, new in variant.replaces))

    def _liveness(self, eventually: Eventually) -> Eventually:
        fairness = (replace(fair, actions=self._earlier(fair.actions)) for fair in eventually.fairness)
        return replace(eventually, fairness=tuple(fair for fair in fairness if fair.actions))

    def fits(self, names: Collection[str]) -> bool:
        """Whether a file or a class that uses these names may have been written for this edition.

        It may use no name that was added later, and no action that was removed earlier. The names are those of actions,
        bounds and parameters, in the form of `later_names`.
        """
        removed = {action.__name__ for action in self.current.all_changes.all_removed_actions}
        present = {action.__name__ for action in (*self.current.actions, *self.changes.all_removed_actions)}
        return self.changes.later_names().isdisjoint(names) and (removed - present).isdisjoint(names)


def editions_of(spec: Spec) -> Iterator[Edition]:
    """Today's edition, and then the earlier ones, the newest first."""
    for count in range(len(spec.changes) + 1):
        yield Edition(spec, combine(spec.changes[:count]))


def edition_of(spec: Spec, release: str) -> Edition:
    return next(edition for edition in editions_of(spec) if edition.release == release)


def with_removed_actions(spec: Spec, changes: ChangesSince) -> Spec:
    """A spec that also has the actions which some changes have removed."""
    bounds = {bound.name: bound for bound in spec.bounds}
    vacuous: list[tuple[Action, Any]] = [*spec.vacuous_if_zero, *changes.vacuous_if_zero]
    step_properties = {function.__name__: function for function in spec.step_properties}
    for name, restored in changes.restored_by_bounds.items():
        vacuous += [(action, bounds[name]) for action in restored.actions if name in bounds]
        step_properties |= {function.__name__: function for function in restored.step_properties}
    names = {action.__name__ for action in spec.actions}
    removed = [action for action in changes.all_removed_actions if action.__name__ not in names]
    return replace(
        spec,
        actions=(*spec.actions, *removed),
        step_properties=tuple(step_properties.values()),
        vacuous_if_zero=tuple(vacuous),
    )


def restored_by_bounds(spec: Spec, bounds: Mapping[str, int]) -> Spec:
    """The spec, with the removed actions that some values of its bounds ask for."""
    asked = {name: restored for name, restored in spec.all_changes.restored_by_bounds.items() if bounds.get(name)}
    return with_removed_actions(spec, ChangesSince("", restored_by_bounds=asked)) if asked else spec


def current_bounds(spec: Spec, values: Mapping[str, int]) -> dict[str, int]:
    """Values of bounds under today's names. Raises SpecError for a value that the spec no longer has."""
    changes = spec.all_changes
    known = {bound.name for bound in spec.bounds}
    renames = known_renames(changes.renamed_bounds, known)
    current: dict[str, int] = {}
    for name, value in values.items():
        if name in changes.removed_bounds and name not in known:
            if value != changes.removed_bounds[name]:
                raise SpecError(f"bound {name}={value!r}: {spec.name} now always has {changes.removed_bounds[name]}")
        elif current.setdefault(renames.get(name, name), value) != value:
            raise SpecError(f"bound {name}={value!r}: it has another value under its other name; give one of the two")
    return current
