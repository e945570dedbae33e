"""`compose`: a spec that includes others. The result is an ordinary `Spec`, so no engine knows of composition.

Source: INSTANCE in TLA+; the synchronous product of automata (Lynch and Tuttle, I/O automata).
Left out: the nodes and history variables of the parts, and the aids for proofs that need those variables.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import Any, Final, cast

from logproof.specs.language.arguments import show
from logproof.specs.language.constants import Ablation, Expect, SpecError
from logproof.specs.language.generated import Function
from logproof.specs.language.inclusion import Include
from logproof.specs.language.joint_steps import is_empty, join, steps_of, together
from logproof.specs.language.spec import Eventually, Fairness, Refinement, Spec, Variant
from logproof.specs.language.used_constants import UsedConstants
from logproof.specs.language.views import View

PROPERTIES: Final = "invariants", "step_properties", "reachable", "constraints"
AIDS_FOR_PROOFS: Final = "auxiliary_invariants", "lemmas", "step_lemmas"


def compose(*parts: Include, expects: Mapping[str, tuple[Expect, ...]] | None = None, **own: Any) -> Spec:
    """A spec with the actions, properties, refinements, bounds and bugs of its parts, and with `own` arguments.

    An action of a part happens by itself, unless one of the own actions takes it `together` with others. The parts
    write their initial states in their order, and then the own `initial`, if there is one. Properties of the parts come
    before the own ones, and `prove` uses their auxiliary invariants.

    The bugs of a part may break other properties in the whole, at other depths. `expects` has that by their names.
    """
    for part in parts:
        if not isinstance(part, Include):
            raise SpecError(f"compose(...) takes each spec as Include(spec), and got {show(part)}")
    own_spec = Spec(**{"initial": lambda _: None, "actions": (), **own, "liveness": (), "history_variables": None})
    for part in parts:
        part.check_state(own_spec.state, own_spec.name)
    whole = Composition(parts, own_spec)
    inherited = {
        "vacuous_if_zero": tuple(whole.vacuous_if_zero()),
        "may_be_vacuous": tuple(whole.may_be_vacuous()),
        "liveness": tuple(whole.liveness()),
        "refines": tuple(whole.refinements()),
        "variants": tuple(whole.variants(expects or {})),
        **{kind: tuple(whole.properties(kind)) for kind in (*PROPERTIES, *AIDS_FOR_PROOFS)},
    }
    arguments = {kind: (*values, *own.get(kind, ())) for kind, values in inherited.items()}
    presentation = {"view": whole.view(), "columns": whole.columns()}
    behaviour = {"initial": whole.initial(), "actions": whole.actions, "defaults": whole.defaults(), "parts": parts}
    return Spec(**{**presentation, **own, **arguments, **behaviour})


class Composition:
    """Collects the actions, properties and injected bugs that a composed spec (the whole) gets from its parts.

    A joint action replaces each action that it takes, and whatever names that action must follow. For example, the
    whole has `together(LOG["append"], count_write)`. Then `append` no longer happens alone, fairness to `append`
    applies to the joint action, and a variant that replaces `append` replaces it within the joint action.
    """

    def __init__(self, parts: Sequence[Include], own: Spec) -> None:
        self.parts = parts
        self.own = own
        of_parts = (one for part in parts for action in part.spec.actions for one in self.in_whole(part, action))
        self.actions = tuple(dict.fromkeys((*of_parts, *own.actions)))
        """In the order of the parts. A joint action has the position of the earliest action that it replaces."""

    def in_whole(self, part: Include, function: Function) -> list[Function]:
        """What a function of a part becomes: the joint actions that take it, or itself, or nothing."""
        lifted = part[function]
        joint = [action for action in self.own.actions if lifted is action or lifted in steps_of(action)]
        return joint or ([] if function in part.without else [lifted])

    def initial(self) -> Function:
        steps = [part[part.spec.initial] for part in self.parts if not is_empty(part.spec.initial)]
        if not is_empty(self.own.initial) or not steps:
            steps.append(self.own.initial)
        initial = join(steps, "initial", is_initial=True)
        vars(initial).update({key: value for key, value in vars(steps[0]).items() if key not in vars(initial)})
        return initial

    def properties(self, kind: str) -> Iterator[Function]:
        for part in self.parts:
            if kind in PROPERTIES or part.spec.history_variables is None:
                yield from (part[function] for function in getattr(part.spec, kind) if function not in part.without)

    def vacuous_if_zero(self) -> Iterator[tuple[Function, int]]:
        for part in self.parts:
            for function, limit in part.spec.vacuous_if_zero:
                yield from ((one, part.substitute(limit)) for one in self.in_whole(part, function))

    def may_be_vacuous(self) -> Iterator[Function]:
        for part in self.parts:
            for function in part.spec.may_be_vacuous:
                yield from self.in_whole(part, function)

    def defaults(self) -> dict[str, int]:
        defaults: dict[str, int] = {}
        for part in self.parts:
            defaults |= {name: n for name, n in part.spec.defaults.items() if name not in part.substitute.bounds}
        return {**defaults, **self.own.defaults}

    def liveness(self) -> Iterator[Eventually]:
        """The liveness properties of the parts, with their fairness applied to the joint actions."""
        for part in self.parts:
            for eventually in part.spec.liveness:
                if eventually not in part.without:
                    yield replace(
                        eventually,
                        name=part.prefix + eventually.name,
                        goal=part[eventually.goal],
                        trigger=None if eventually.trigger is None else part[eventually.trigger],
                        fairness=tuple(self.fairness(part, eventually.fairness)),
                    )

    def refinements(self) -> Iterator[Refinement]:
        """The refinements of the parts, unless the whole has its own of the same upper spec."""
        own = {refinement.name for refinement in self.own.refines}
        for part in self.parts:
            lifted = (part.refinement(one) for one in part.spec.refines if one not in part.without)
            yield from (refinement for refinement in lifted if refinement.name not in own)

    def fairness(self, part: Include, of_part: Iterable[Fairness]) -> Iterator[Fairness]:
        for fair in of_part:
            if actions := dict.fromkeys(one for action in fair.actions for one in self.in_whole(part, action)):
                yield replace(fair, actions=tuple(actions))

    def variants(self, expects: Mapping[str, tuple[Expect, ...]]) -> Iterator[Variant]:
        """Each bug of a part, unless the whole has an own variant of that name."""
        bugs = {bug.name: bug for part in self.parts for bug in self.bugs_of(part)}
        for name in expects:
            if name not in bugs:
                known = ", ".join(bugs) or "no bug"
                raise SpecError(f"{self.own.name}: expects has {name!r}, but the parts have {known}")
        for variant in self.own.variants:
            bugs.pop(variant.name, None)
        return (replace(bug, expects=expects.get(name, ())) for name, bug in bugs.items())

    def bugs_of(self, part: Include) -> Iterator[Variant]:
        """The injected bugs of a part, except those with a flag that the whole no longer reads."""
        for flag in map(part.substitute, part.spec.ablations):
            if not part.without or flag.name in self.ablations_read:
                yield Variant(flag.name, flag.doc, (flag,))
        for variant in part.spec.variants:
            flags = cast("tuple[Ablation, ...]", part.substitute(variant.ablations))
            if not part.without or all(flag.name in self.ablations_read for flag in flags):
                yield replace(
                    variant,
                    name=part.prefix + variant.name,
                    ablations=cast("tuple[bool, ...]", flags),
                    adds=tuple(part[action] for action in variant.adds),
                    replaces=tuple(self.replacements(part, variant)),
                )

    @cached_property
    def ablations_read(self) -> set[str]:
        properties = (tuple(self.properties(kind)) for kind in PROPERTIES)
        added = (tuple(part[one] for one in bug.adds) for part in self.parts for bug in part.spec.variants)
        return {flag.name for flag in UsedConstants((self.actions, *properties, *added)).ablations}

    def replacements(self, part: Include, variant: Variant) -> Iterator[tuple[Function, Function]]:
        replaced = {part[old]: part[new] for old, new in variant.replaces}
        for action in self.actions:
            if action in replaced:
                yield action, replaced[action]
            elif not replaced.keys().isdisjoint(steps_of(action)):
                yield action, together(*(replaced.get(step, step) for step in steps_of(action)), name=action.__name__)

    def view(self) -> Callable[[Any], View] | None:
        """The picture of the first part that has one."""
        for part in self.parts:
            if part.spec.view is not None:
                return part.spec.view if part.under is None else partial(view_of_field, part.spec.view, part.under)
        return None

    def columns(self) -> str | None:
        return next((part.spec.columns for part in self.parts if part.under is None and part.spec.columns), None)


def view_of_field(view: Callable[[Any], View], name: str, state: object) -> View:
    return view(getattr(state, name))
