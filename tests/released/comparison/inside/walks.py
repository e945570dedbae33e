"""Random walks through a spec in plain Python, and their steps as a user would log them."""

from contextlib import suppress
from random import Random  # noqa: TID251 - always with a seed
from typing import NamedTuple

from logproof.checkers.results.verdict import UserError
from logproof.specs.catalogue import find_spec
from logproof.specs.language import SpecError
from logproof.specs.language.faults import FAULT_ERRORS
from logproof.specs.language.instance import at
from logproof.systems.in_step.schedule import as_python

BINDINGS_TRIED = 48
"""Of the bindings of an action, at most so many are tried in one state."""
BOUND_WALK_STEPS = 40
ATTEMPTS = 12


class Taken(NamedTuple):
    """An action with a binding, and the states around it. `after` is None if the spec refuses the step."""

    action: object
    binding: tuple
    before: object
    after: object


def chance_of(seed):
    return Random(seed)  # noqa: S311 - a seeded test


def fire(instance, state, action, binding):
    try:
        return instance.fire(state, action, binding)
    except FAULT_ERRORS:
        return None


def enabled_among(instance, state, attempts):
    """The steps that a spec allows, of some actions with a binding.

    A refused action leaves the state alone, so the attempts share a copy. Copying takes far longer than most guards.
    """
    scratch = instance.struct.stored_copy(state, "state")
    for action, binding in attempts:
        with suppress(*FAULT_ERRORS):
            if not action.function(scratch, *binding):
                continue
        if (after := fire(instance, state, action, binding)) is not None:
            yield Taken(action, binding, state, after)
        scratch = instance.struct.stored_copy(state, "state")


def draw_initial(instance, chance):
    bindings = list(instance.initial.bindings())
    chance.shuffle(bindings)
    states = ((binding, instance.initial_state(binding)) for binding in bindings)
    return next(Taken(instance.initial, binding, None, state) for binding, state in states if state is not None)


def varied_walk(instance, seed, length):
    """A walk that comes to the late actions, such as the commit of a member that has got its assignment.

    A plain walk uses up the bounds before that. So this one goes back to some step again and again, and keeps the
    attempt that has taken most different actions.
    """
    chance = chance_of(seed)
    best = [draw_initial(instance, chance)]
    for _ in range(ATTEMPTS):
        kept = max(chance.randint(1, len(best)), chance.randint(1, 2 * len(best)))
        attempt = extend(instance, best[:kept], chance, length // 4)
        firsts = {taken.action.name: index for index, taken in reversed([*enumerate(attempt)])}
        if len(firsts) >= len({taken.action.name for taken in best}):
            best = attempt[: max(firsts.values()) + 1]
    return extend(instance, best, chance, length // 2)


def walk(instance, seed, length):
    chance = chance_of(seed)
    return extend(instance, [draw_initial(instance, chance)], chance, length)


def extend(instance, beginning, chance, length):
    """Some steps, and then random ones. Each call draws weights for the actions, so some calls save up their faults."""
    steps = list(beginning)
    bindings = {action.name: list(action.bindings()) for action in instance.actions}
    reluctance = {action.name: chance.choice((1, 1, 1, 30)) for action in instance.actions}
    for _ in range(length):
        state = steps[-1].after
        actions = sorted(instance.actions, key=lambda action: chance.expovariate(1) * reluctance[action.name])
        attempts = (
            (action, binding)
            for action in actions
            for binding in chance.sample(bindings[action.name], min(len(bindings[action.name]), BINDINGS_TRIED))
        )
        taken = next(enabled_among(instance, state, attempts), None)
        if taken is None:
            break
        reluctance[taken.action.name] *= 1.2 if taken.after != state else 20
        steps.append(taken)
    return steps


def refused_step(instance, steps, seed):
    """A step that the spec refuses after a walk, with an action that the walk has taken. None if none is found."""
    chance = chance_of(seed)
    state = steps[-1].after
    for earlier in chance.sample(steps[1:], len(steps) - 1):
        step = instance.step(earlier.action, earlier.binding)
        if not step.elements and fire(instance, state, earlier.action, earlier.binding) is None:
            return Taken(earlier.action, earlier.binding, state, None)
    return None


def arguments_of(instance, taken):
    """The parameters of a step as plain Python. An element of a container stands for itself."""
    if taken.action.arrays:
        values = zip(taken.action.arrays, taken.action.arguments(taken.binding), strict=True)
        return {name: as_python(shape, value) for (name, shape), value in values}
    step = instance.step(taken.action, taken.binding).taken_in(taken.before)
    shapes = dict(taken.action.parameters)
    arguments = {name: as_python(shapes[name], value) for name, value in step.parameters}
    return arguments | {name: as_python(shape, element) for name, shape, element in step.taken}


def fields_of(instance, state):
    """A state as plain Python, without its bags and its sets of sets, which a class could not show."""
    fields = {}
    for name, shape in instance.struct.fields:
        try:
            fields[name] = as_python(shape, state.values[name])
        except (UserError, TypeError):
            continue
    return fields


def has_effect(spec, bound, value, walks):
    """Whether one of some walks takes other steps if a bound has another value than its default."""
    instances = at(find_spec(spec)), at(find_spec(spec), **{bound: value})
    for seed in range(walks):
        pair = (walk(instance, seed, BOUND_WALK_STEPS) for instance in instances)
        default, changed = ([(taken.action.name, taken.binding) for taken in steps] for steps in pair)
        if default != changed:
            return True
    return False


def judge_bound(case):
    """A case has a bound whose effect few walks have shown. Many walks must miss it before it counts as gone."""
    try:
        return "effective" if has_effect(case["spec"], case["bound"], case["value"], walks=20) else "no effect", ""
    except SpecError as error:
        return "error", str(error)
