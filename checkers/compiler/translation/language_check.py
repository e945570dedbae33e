"""Everything in a spec that is not in the spec language, or that writes what it must only read, as one error."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any

from logproof.checkers.compiler.translation.purity import Effects
from logproof.checkers.compiler.translation.translate import Translator
from logproof.specs.language import Spec, SpecError
from logproof.specs.language.instance import Instance

Function = Callable[..., Any]


def check_language(instance: Instance, translator: Translator, effects: Effects) -> None:
    """Raise SpecError with a line for each refused place. Each place is reported once."""
    spec = instance.spec
    refused: list[str] = []
    others = Translator.of(instance)  # what only some modules need
    predicates: tuple[Function, ...] = (*spec.invariants, *spec.step_properties, *spec.reachable, *spec.constraints)
    for own_translator, functions in (
        (translator, tuple(action.source for action in instance.actions)),
        (translator, predicates),
        (others, (*liveness_predicates(spec), *(refinement.mapping for refinement in spec.refines))),
    ):
        try:
            own_translator.require(functions)
        except SpecError as error:
            refused += str(error).splitlines()
        if translator.covered is not None:
            translator.covered.is_in_properties = True
    with suppress(SpecError):  # a function without a source has been refused above
        refused += [
            line for predicate in (*predicates, *liveness_predicates(spec)) for line in effects.forbidden(predicate)
        ]
        refused += [line for refinement in spec.refines for line in effects.forbidden(refinement.mapping, allowed=(1,))]
        refused += [line for action in instance.actions for line in effects.lost_changes(action.source)]
    if refused:
        raise SpecError("\n".join(dict.fromkeys(refused)))


def liveness_predicates(spec: Spec) -> Iterator[Function]:
    """The predicates of the liveness properties."""
    for eventually in spec.liveness:
        yield from (predicate for predicate in (eventually.goal, eventually.trigger) if predicate is not None)
