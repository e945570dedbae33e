"""Finds the releases of an included spec for which a class in step may be written, by the methods that it has."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from inspect import getattr_static, isawaitable, signature

from logproof.api import instance_of
from logproof.checkers.host.awaiting import Awaiter
from logproof.checkers.host.load_spec import instantiate, load_spec
from logproof.checkers.results.verdict import UserError
from logproof.specs.language import Spec
from logproof.specs.language.editions import editions_of
from logproof.specs.language.instance import FIXED
from logproof.systems.in_step.program_adapter import ProgramAdapter
from logproof.systems.in_step.program_in_step import Adapter, hidden_actions_of, name_of
from logproof.systems.in_step.schedule import Schedule
from logproof.testing.notes import note


def schedules_of(
    spec: Spec | str, actions: Collection[str] | None, ablations: Iterable[str], bounds: Mapping[str, int]
) -> list[Schedule]:
    """A schedule for each edition that has the actions and the bounds, today's first. Raises UserError if none has."""
    ablations = tuple(ablations)
    schedules = []
    errors = []
    for edition in editions_of(load_spec(spec) if isinstance(spec, str) else spec):
        if not edition.fits(bounds):
            continue
        try:
            if edition.release:
                instance = instantiate(edition.spec, bounds, FIXED, ablations)
            else:
                instance = instance_of(edition.spec, FIXED, ablations, bounds)
            schedules.append(Schedule(instance, actions, edition.changes))
        except UserError as error:
            errors.append(error)
    if not schedules:
        raise errors[0]
    return schedules


def fitting_schedules(schedules: Sequence[Schedule], adapter: Adapter) -> Sequence[Schedule]:
    """The schedules whose calls a class accepts. If there is none, the first one will say what the class lacks.

    A class that fits a schedule, and has a method for one of its later actions, is not written for an earlier one.
    """
    __tracebackhide__ = True
    if len(schedules) == 1 or isinstance(adapter, ProgramAdapter):  # a program does not show which actions it has
        return schedules[:1]
    with Awaiter() as awaiter:
        made = adapter()
        system = awaiter.wait_for(made) if isawaitable(made) else made
        fitting = [schedule for schedule in schedules if accepts_calls(system, schedule)]
        defined = {name for one in fitting[:1] for name in one.actions if getattr_static(system, name, None)}
        if callable(teardown := getattr(system, "teardown", None)) and isawaitable(ending := teardown()):
            awaiter.wait_for(ending)
    return [schedule for schedule in fitting if defined <= set(schedule.actions)] or schedules[:1]


def accepts_calls(system: object, schedule: Schedule) -> bool:
    """Whether an object has a method for each action, which takes the action's parameters."""
    hidden = hidden_actions_of(system)
    called = (name for name in schedule.actions if name not in hidden)
    has_methods = all(accepts(getattr(system, name, None), schedule.parameters_of(name)) for name in called)
    return has_methods and set(hidden) <= set(schedule.all_actions)


def accepts(method: object, parameters: Iterable[str]) -> bool:
    if not callable(method):
        return False
    try:
        signature(method).bind(**dict.fromkeys(parameters))
    except TypeError:
        return False
    except ValueError:  # a function of an extension has no signature
        return True
    return True


def note_release(schedule: Schedule, adapter: Adapter) -> None:
    """Say so if a class was run with the actions of an earlier release."""
    since = schedule.since
    if since.release:
        later = ", ".join((*since.added_actions, *since.hidden_actions))
        unexamined = f"; the later actions were not examined: {later}" if later else ""
        spec = f"{schedule.instance.spec.name} of release {since.release}"
        note(f"{name_of(adapter)} ran in step with {spec}{unexamined}")
