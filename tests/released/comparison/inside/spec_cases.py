"""The cases that a release generates for one of its included specs."""

import json
from ast import literal_eval
from pathlib import Path

import classes
import walks

from logproof.checkers.counterexample.file_format import load
from logproof.checkers.counterexample.replay import replay
from logproof.specs.catalogue import NAMES, find_spec
from logproof.specs.language import SpecError
from logproof.specs.language.instance import FIXED, at, variants

WALK_STEPS = 80
TRIES_MAX = 3000


def spec_names():
    return NAMES


def bug_options(instance):
    return [] if instance.variant.name == FIXED else ["--bug", instance.variant.name]


def bound_options(bounds):
    return [f"--set={name}={value}" for name, value in bounds.items()]


def changed_bounds(instance):
    defaults = {bound.name: bound.default for bound in instance.spec.bounds}
    return {name: value for name, value in instance.bounds.items() if value != defaults[name]}


def other_value(bound):
    return bound.default + 1 if bound.default < bound.high else max(bound.default - 1, bound.low)


def draw_instance(spec, variant, chance):
    """An instance with some bounds that differ from their defaults."""
    for count in range(chance.randint(0, len(spec.bounds)) // 2 + len(spec.bounds) // 3, -1, -1):
        bounds = {bound.name: other_value(bound) for bound in chance.sample(spec.bounds, count)}
        try:
            instance = at(spec, variant, **bounds)
            next(instance.initial_states())
        except SpecError:
            continue
        return instance
    raise AssertionError(f"{spec.name} has no initial state")


def write_trace(instance, steps, path, *, has_fields):
    with path.open("w") as file:
        for taken in steps:
            action = "initial" if taken.before is None else taken.action.name
            line = {"action": action, "parameters": walks.arguments_of(instance, taken)}
            if has_fields and taken.before is not None:
                before, after = (walks.fields_of(instance, state) for state in (taken.before, taken.after))
                line["state"] = {name: value for name, value in after.items() if value != before[name]}
            print(json.dumps(line, default=sorted), file=file)
    return str(path)


def trace_case(name, instance, steps, folder, options):
    path = Path(folder, f"{name.replace('/', '-')}.jsonl")
    file = write_trace(instance, steps, path, has_fields=name.endswith("fields"))
    return {
        "name": name,
        "command": ["check", file, "--spec", instance.spec.name, f"--max-steps={TRIES_MAX}", *options],
    }


def class_case(name, instance, initial, actions, *, declares_bug):
    """A class that does what an instance does. With `actions` None, it has all actions."""
    names = actions or [action.name for action in instance.actions]
    return {
        "name": name,
        "spec": instance.spec.name,
        "bounds": changed_bounds(instance),
        "ablations": sorted(instance.active_ablations) if declares_bug else [],
        "actions": actions,
        "table": classes.table_of(instance, initial, names),
    }


def case_of_first_calls(name, instance):
    """A class with the actions that are possible at first. It shows one field, so that only its calls matter."""
    initial = next(instance.initial_states())
    actions = list(dict.fromkeys(step.action for step, _ in instance.steps(initial)))
    case = class_case(name, instance, initial, actions, declares_bug=True)
    case["table"]["fields"] = [repr(first_field(literal_eval(fields))) for fields in case["table"]["fields"]]
    return case


def first_field(value):
    if not isinstance(value, dict):
        return value
    name = next(iter(value))
    return {name: first_field(value[name])}


def has_own_actions(instance):
    """A class in step can declare ablations, but no variant with other actions."""
    return not instance.variant.replaces and not instance.variant.adds


def cases_of_steps(name, instance, steps, folder):
    """Some steps as traces in three forms, and their first actions as a class."""
    options = [*bug_options(instance), *bound_options(instance.bounds)]
    yield trace_case(f"{name}/steps", instance, steps, folder, options)
    yield trace_case(f"{name}/fields", instance, steps, folder, options)
    if instance.variant.name == FIXED and not changed_bounds(instance):
        yield trace_case(f"{name}/fitted", instance, steps, folder, [])
    elif instance.variant.name != FIXED:
        yield trace_case(f"{name}/undeclared", instance, steps, folder, bound_options(instance.bounds))
    actions = list(dict.fromkeys(taken.action.name for taken in steps[1:5]))
    if actions and has_own_actions(instance):
        yield class_case(f"{name}/class", instance, steps[0].after, actions, declares_bug=True)


def walk_cases(spec, seeds, folder):
    """A walk for each seed: at the default bounds, then twice at other bounds, then with the next injected bug."""
    loaded = find_spec(spec)
    bugs = [name for name in variants(loaded) if name != FIXED] or [FIXED]
    cases = []
    for seed in seeds:
        variant = bugs[seed // 4 % len(bugs)] if seed % 4 == 3 else FIXED
        instance = draw_instance(loaded, variant, walks.chance_of(seed)) if seed % 4 else at(loaded)
        steps = walks.varied_walk(instance, seed, WALK_STEPS)
        name = f"walk/{spec}/{variant}/{seed}"
        cases += cases_of_steps(name, instance, steps, folder)
        beginning = steps[: walks.chance_of(seed).randint(len(steps) // 4 + 1, len(steps))]
        if refused := walks.refused_step(instance, beginning, seed):
            options = [*bug_options(instance), *bound_options(instance.bounds)]
            cases.append(trace_case(f"{name}/{refused.action.name}", instance, [*beginning, refused], folder, options))
        if seed == 0:
            cases.append(class_case(f"{name}/whole class", instance, steps[0].after, None, declares_bug=True))
            cases.append(case_of_first_calls(f"{name}/terse class", instance))
    return cases


def bug_count(spec):
    return len(variants(find_spec(spec))) - 1


def bound_cases(spec):
    """The bounds for which two walks show an effect."""
    cases = []
    for bound in find_spec(spec).bounds:
        case = {"name": f"bound/{spec}/{bound.name}", "spec": spec, "bound": bound.name, "value": other_value(bound)}
        try:
            if walks.has_effect(spec, bound.name, case["value"], walks=2):
                cases.append(case)
        except SpecError:
            continue
    return cases


def counterexample_cases(file, folder):
    """A stored counterexample as a file to replay, as traces, and as classes with and without its bug declared."""
    replayed = replay(load(Path(file)))
    instance, trace = replayed.instance, replayed.violated.trace
    name = f"counterexample/{instance.spec.name}/{Path(file).stem}"
    actions = {action.name: action for action in instance.actions}
    binding = next(one for one in instance.initial.bindings() if instance.initial_state(one) == trace.initial)
    steps = [walks.Taken(instance.initial, binding, None, trace.initial)]
    for entry in trace.steps:
        values = tuple(value for _, value in entry.step.parameters)
        steps.append(walks.Taken(actions[entry.step.action], values, steps[-1].after, entry.state))
    cases = [{"name": f"{name}/replay", "command": ["replay", file]}, *cases_of_steps(name, instance, steps, folder)]
    if trace.steps and has_own_actions(instance):
        names = list(dict.fromkeys(entry.step.action for entry in trace.steps))
        cases.append(class_case(f"{name}/undeclared class", instance, trace.initial, names, declares_bug=False))
    return cases


def searches(spec):
    """The options of `explore` for each bug, at the bounds at which any spec expects a bug of that name to be found.

    Each search also runs with 0 for the other bounds that allow it, so that only the named bounds can find the bug.
    """
    loaded = find_spec(spec)
    known = {bound.name for bound in loaded.bounds}
    expected = [(name, variant.expects) for other in NAMES for name, variant in variants(find_spec(other)).items()]
    zeros = {bound.name: 0 for bound in loaded.bounds if bound.low == 0 < bound.default}
    options = [[]]
    for bug in variants(loaded):
        of_bug = (expect.bounds for name, expects in expected if name == bug for expect in expects)
        for bounds in (bounds for bounds in of_bug if bounds.keys() <= known):
            options += (["--bug", bug, *bound_options(values)] for values in (bounds, {**zeros, **bounds}))
    return list({frozenset(words): words for words in options}.values())


GENERATORS = spec_names, walk_cases, bug_count, bound_cases, counterexample_cases, searches
