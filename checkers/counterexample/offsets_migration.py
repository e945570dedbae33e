"""Brings what release 0.8 has stored about the main specs of offsets and of groups into today's terms.

These specs have since changed the fields in which they keep track of positions and commits. So the steps of a
counterexample are taken again, which gives today's values of these fields. The recorded changes of the group stay as
they are, and replay checks them and the violation as for any other file.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Final, TypeVar

from logproof.checkers.counterexample.faults import FAULT_ERRORS
from logproof.checkers.counterexample.file_format import Counterexample, RecordedStep, changes, fields_of
from logproof.checkers.host.load_spec import instantiate, load_spec
from logproof.checkers.results.verdict import UserError
from logproof.specs.language import SpecError
from logproof.specs.language.instance import Instance, Step
from logproof.specs.language.renamed_bounds import BOUNDS, current_bounds, current_parameter

T = TypeVar("T")
KIP_848: Final = "consumer_group_offsets"
RETAKEN_FIELDS: Final[Mapping[str, tuple[str, ...]]] = {
    "group_offsets": ("offsets.",),
    "classic_group_offsets": ("offsets.", "handover."),
    KIP_848: ("offsets.", "handover.", "log."),
}
"""For each spec, how the paths of the fields begin whose values come from today's spec."""
SIMPLE_COMMITS: Final = "consumer_commit"
"""An action of `consumer_group` that its main spec no longer has."""
FIELDS_OF_OFFSETS: Final = "partition", "offsets.", "commit_epochs"


def is_of_release_0_8(subject: str, bounds: Collection[str]) -> bool:
    return subject in RETAKEN_FIELDS and not BOUNDS.keys().isdisjoint(bounds)


def rename_in_step(step: RecordedStep) -> RecordedStep:
    """A step with today's names of its action and its parameters."""
    if step.action == "coordinator_note_members":
        _, membership = step.changed.get("offsets.membership", (0, 0))
        return RecordedStep("group_change_members", {"membership": membership}, step.changed)
    parameters = {current_parameter(step.action, name, ()): value for name, value in step.parameters.items()}
    return replace(step, parameters=parameters)


def migrate_offsets(counterexample: Counterexample) -> Counterexample:
    """A counterexample of release 0.8. If it does not fit its spec, validation or replay will say why."""
    if any(step.action == SIMPLE_COMMITS for step in counterexample.steps):
        return as_consumer_group(counterexample)
    later_bounds = {"first_epoch": 0} if counterexample.subject == KIP_848 else {}
    bounds = later_bounds | current_bounds(counterexample.bounds, BOUNDS.values())
    renamed = replace(counterexample, bounds=bounds, steps=tuple(map(rename_in_step, counterexample.steps)))
    try:
        instance = instantiate(load_spec(renamed.subject), bounds, renamed.variant, renamed.ablations)
        return replace(renamed, steps=tuple(retake_steps(renamed, instance)))
    except (UserError, SpecError):
        return renamed


def retake_steps(counterexample: Counterexample, instance: Instance) -> Iterator[RecordedStep]:
    """The steps with today's changes of the retaken fields. From a step that is not possible on, they have none."""
    prefixes = RETAKEN_FIELDS[counterexample.subject]
    default = fields_of(instance, instance.struct.default())
    wanted = default | dict(counterexample.initial)
    state = next((one for one in instance.initial_states() if fields_of(instance, one) == wanted), None)
    for step in counterexample.steps:
        before = state
        state = None
        if before is not None:
            with suppress(SpecError, LookupError, *FAULT_ERRORS):
                state = instance.take(before, Step(step.action, tuple(step.parameters.items())))
        changed = without(step.changed, prefixes)
        if before is not None and state is not None:
            today = changes(fields_of(instance, before), fields_of(instance, state))
            changed |= {path: change for path, change in today.items() if path.startswith(prefixes)}
        yield replace(step, changed=changed)


def as_consumer_group(counterexample: Counterexample) -> Counterexample:
    """A counterexample with the simpler commits of `consumer_group` is one of that spec, without the offsets."""
    known = {bound.name for bound in load_spec("consumer_group").bounds}
    return replace(
        counterexample,
        subject="consumer_group",
        bounds={name: value for name, value in counterexample.bounds.items() if name in known},
        initial=without(counterexample.initial, FIELDS_OF_OFFSETS),
        steps=tuple(replace(step, changed=without(step.changed, FIELDS_OF_OFFSETS)) for step in counterexample.steps),
    )


def without(fields: Mapping[str, T], prefixes: tuple[str, ...]) -> dict[str, T]:
    return {path: value for path, value in fields.items() if not path.startswith(prefixes)}
