"""The searches that follow the one at the default bounds, so that a plain call covers all that a spec declares.

A large spec has no bounds that allow everything at once, so some of its actions are never enabled at its defaults. A
mistake in one of them would pass. Likewise, an injected bug may need larger bounds, which it declares.
A bound that the user has set keeps its value in all searches.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import chain, product
from typing import Final, NamedTuple

from logproof.checkers.explore.check_spec import check_spec
from logproof.checkers.explore.explore import VACUOUS
from logproof.checkers.explore.options import Exploration, SearchOptions
from logproof.checkers.explore.selection import select
from logproof.checkers.host.load_spec import further_ablations, instantiate
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import Holds, Unknown, Verdict
from logproof.specs.catalogue import NAMES, find_spec, listing_of
from logproof.specs.language import Ablation, Spec, Variant, evaluate
from logproof.specs.language.instance import Instance

NOT_ENABLED: Final = "not enabled at any of these bounds"
DISTANCES: Final = 0, 1, -1
"""By how much a bound may be moved to enable an action."""


class Further(NamedTuple):
    """The bounds of a search that differ from the defaults."""

    bounds: Mapping[str, int]
    has_liveness: bool = False


def declared_searches(instance: Instance, options: SearchOptions) -> Iterator[Further]:
    """The bounds at which the injected bugs violate a chosen property, and then those that enable further actions."""
    spec = instance.spec
    chosen = select(spec, options.properties, refinements=options.refinements, liveness=options.liveness)
    skipped = set(select(spec).names).difference(chosen.names)
    bugs: list[Variant | Ablation] = [instance.variant]
    bugs += (flag for flag in spec.ablations if flag.name in further_ablations(instance))
    for expect in chain.from_iterable(bug.expects for bug in bugs):
        if expect.breaks not in skipped:
            yield Further(expect.bounds, has_liveness=expect.breaks in chosen.liveness)
    if is_included(spec):
        yield from map(Further, listing_of(spec.name).further)


def bounds_that_enable(action: str, instance: Instance, given: Collection[str]) -> dict[str, int]:
    """The least change of the bounds that gives an action the bounds which it needs. It is empty if there is none."""
    replaced = dict(instance.variant.replaces)
    limits = [limit for one, limit in instance.spec.vacuous_if_zero if replaced.get(one, one).__name__ == action]
    names = {bound.name for limit in limits for bound in getattr(limit, "bounds", ())}.difference(given)
    free = [bound for bound in instance.spec.bounds if bound.name in names]
    values = instance.bounds
    for distances in sorted(product(DISTANCES, repeat=len(free)), key=lambda each: sum(map(abs, each))):
        changed = {bound.name: values[bound.name] + distance for bound, distance in zip(free, distances, strict=True)}
        is_in_range = all(bound.low <= changed[bound.name] <= bound.high for bound in free)
        if is_in_range and all(evaluate(limit, values | changed) != 0 for limit in limits):
            return changed
    return {}


def enabling_searches(never_taken: Collection[str], instance: Instance, given: Collection[str]) -> Iterator[Further]:
    """One for each action that no search has taken by its turn. A mistake may need several, so the last has them all.

    The included specs would be too large for that, and `verify` has their larger searches.
    """
    together: dict[str, int] = {}
    for name in list(never_taken):
        if name in never_taken:
            bounds = bounds_that_enable(name, instance, given)
            together |= bounds
            yield Further(bounds)
    if not is_included(instance.spec):
        yield Further(together)


def is_included(spec: Spec) -> bool:
    return spec.name in NAMES and spec is find_spec(spec.name)


def of_use(searches: Iterable[Further], spec: Spec, options: SearchOptions) -> Iterable[Further]:
    """A search without liveness has nothing to check if the spec, or the user's choice, has no other property."""
    everything = select(spec)
    if everything.names == everything.liveness:
        return (Further(search.bounds, has_liveness=True) for search in searches)
    chosen = select(spec, options.properties, refinements=options.refinements)
    return (search for search in searches if search.has_liveness or chosen.names != chosen.liveness)


def is_without_violation(verdict: Verdict) -> bool:
    """Whether a search was complete and has found nothing. Some of its actions may never have fired."""
    return isinstance(verdict, Holds) or (isinstance(verdict, Unknown) and verdict.reason.startswith(VACUOUS))


def search_further(
    instance: Instance, options: SearchOptions, first: Exploration, given: Collection[str]
) -> tuple[Instance, Exploration]:
    """Go on after the first search, for the same properties. `given` has the names of the bounds that the user has set.

    Returns the first search that is violated or incomplete, with its instance. Otherwise the verdict and the counts
    stay those of `first`.
    """
    if not options.further_searches or not is_without_violation(first.verdict):
        return instance, first
    in_memory = replace(options, checkpoint=None, spill=None, executor=None, coverage=False)
    never_taken = dict.fromkeys(name for name, count in first.fired.items() if not count)
    enabling = enabling_searches(never_taken, instance, given)
    searched = [Further(instance.bounds, has_liveness=True)]
    notes = list(first.notes)
    for bounds, has_liveness in of_use(chain(declared_searches(instance, options), enabling), instance.spec, options):
        values = {name: value if name in given else bounds.get(name, value) for name, value in instance.bounds.items()}
        if Further(values, has_liveness) in searched or Further(values, has_liveness=True) in searched:
            continue
        searched.append(Further(values, has_liveness))
        changed = " ".join(f"{name}={value}" for name, value in values.items() if value != instance.bounds[name])
        other = instantiate(instance.spec, values, instance.variant.name, further_ablations(instance))
        result = check_spec(other, replace(in_memory, liveness=has_liveness and options.liveness))
        if not is_without_violation(result.verdict):
            return other, as_further_search(result, changed)
        newly_taken = [name for name in never_taken if result.fired[name]]
        for name in newly_taken:
            del never_taken[name]
        more = quantity(len(newly_taken), "more action")
        notes.append(f"also searched with {changed}: {quantity(result.distinct_states, 'state')}, {more}")
    if never_taken and isinstance(first.verdict, Holds):
        notes.append(f"{NOT_ENABLED}: {', '.join(never_taken)}")
    return instance, replace(first, notes=tuple(notes))


def as_further_search(result: Exploration, changed: str) -> Exploration:
    verdict = result.verdict
    if isinstance(verdict, Unknown):
        verdict = Unknown(f"with {changed}: {verdict.reason}; --no-further-searches leaves this search out")
    note = f"the first search has found nothing; this is the further search with {changed}"
    return replace(result, verdict=verdict, notes=(note, *result.notes))
