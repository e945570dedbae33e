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
from logproof.specs.catalogue import NAMES, find_spec
from logproof.specs.language import Ablation, Spec, Variant, evaluate
from logproof.specs.language.instance import Instance

NOT_ENABLED: Final = "not enabled at any of these bounds"
DISTANCES: Final = 0, 1, -1
"""By how much a bound may be moved to enable an action."""
ONE_FAULT: Final = {"max_fences": 1, "max_lossy_restarts": 0, "max_reassignments": 0}
ONE_ELECTION: Final = ONE_FAULT | {"max_leader_epoch": 1}
TIME: Final = {"members": 1, "max_time": 1, "max_writes": 2}
FAULTS: Final = {"members": 1, "max_faults": 2}
RESETS: Final = {"members": 1, "max_faults": 1, "resets": 1}
GROUP_ALONE: Final = {"reading": 0, "max_disturbances": 1, "instances": 1}
SHORT_CLASSIC_GROUP: Final = {"max_generation": 2, "new_leaders": 0}
SHORT_CONSUMER_GROUP: Final = {"max_epoch": 3, "delays": 0}
FURTHER_BOUNDS: Final[Mapping[str, tuple[Mapping[str, int], ...]]] = {
    "whole_replication": (
        ONE_FAULT | {"gaps": 1, "max_partition_epoch": 4, "replica_changes": 0},
        ONE_ELECTION | {"max_clean_restarts": 1, "acks_1": 1, "parked_fetches": 1},
        ONE_ELECTION | {"log_size": 2, "max_records": 2, "fetch_size": 2, "rare_choices": 1, "replica_changes": 0},
        ONE_ELECTION | {"isr_responses": 1, "slow_restarts": 1, "max_lossy_restarts": 1, "rare_choices": 1},
        ONE_FAULT | {"max_lossy_restarts": 1, "min_insync_replicas": 2, "max_partition_epoch": 3, "slow_restarts": 1},
    ),
    "group_offsets": (TIME | {"max_faults": 0},),
    "classic_group_offsets": (FAULTS | SHORT_CLASSIC_GROUP, TIME | SHORT_CLASSIC_GROUP, GROUP_ALONE),
    "consumer_group_offsets": (
        FAULTS | SHORT_CONSUMER_GROUP,
        TIME | SHORT_CONSUMER_GROUP,
        GROUP_ALONE,
        {"reading": 0, "unreplicated": 1},
        {"reading": 0, "max_disturbances": 1, "slow_consumers": 1, "batching": 1, "max_epoch": 4, "delays": 0},
    ),
    "end_to_end": (TIME, RESETS),
    "exactly_once_processing": ({"members": 1, "input_transactions": 1, "slow_outputs": 1}, RESETS),
}
"""For the main specs. `verify` runs these searches too, and each must take every action that its bounds allow."""
WITHOUT_GAPS: Final = {"gaps": 0, "max_leader_epoch": 1}
SLOW_RESTART: Final = WITHOUT_GAPS | {"max_fences": 1, "max_lossy_restarts": 1, "slow_restarts": 1}
QUORUM_FEATURES: Final = (
    {"max_epoch": 2, "log_size": 1, "pre_votes": 1},
    {"max_epoch": 2, "log_size": 1, "max_lost_disks": 1},
    {"max_epoch": 1, "log_size": 3, "voter_changes": 1},
)
CLASSIC_MEMBERS: Final = GROUP_ALONE | {"members": 2, "max_generation": 2}
CONSUMER_MEMBERS: Final = GROUP_ALONE | {"members": 2, "max_epoch": 3}
LATE_WRITES: Final = {"delays": 1, "unreplicated": 1}
SLOW_CONSUMER: Final = {"max_disturbances": 1, "slow_consumers": 1, "batching": 1, "max_epoch": 4}
SLOW_OUTPUTS: Final = {"input_transactions": 1, "slow_outputs": 1}
CONSUMER_FEATURES: Final = {"members": 1, "listener": 1, "wakeups": 1, "exceptions": 1, "static": 1, "late_offsets": 1}
SMALL_FURTHER_BOUNDS: Final[Mapping[str, tuple[Mapping[str, int], ...]]] = {
    "replication_with_clients": (
        WITHOUT_GAPS | {"max_fences": 1, "max_clean_restarts": 1, "acks_1": 1, "parked_fetches": 1},
        SLOW_RESTART | {"isr_responses": 1, "rare_choices": 1, "replica_changes": 0},
        SLOW_RESTART | {"min_insync_replicas": 2, "max_partition_epoch": 3},
        WITHOUT_GAPS | {"max_leader_epoch": 0, "log_size": 2, "max_records": 2, "fetch_size": 2, "replica_changes": 0},
        WITHOUT_GAPS | {"max_reassignments": 1},
    ),
    "quorum": (*QUORUM_FEATURES, {"max_epoch": 1, "snapshots": 1}),
    "quorum_snapshots": QUORUM_FEATURES,
    "offset_coordinators": ({"max_entries": 2, "max_faults": 1, "other_writes": 1, "marks": 0, "max_leader_epoch": 1},),
    "consumer_threads": ({"recipe": 2}, CONSUMER_FEATURES | {"recipe": 2}),
    "consumer_threads_refinement": (CONSUMER_FEATURES,),
    "classic_end_to_end": (TIME, RESETS, CLASSIC_MEMBERS),
    "consumer_end_to_end": (TIME | LATE_WRITES, RESETS, SLOW_CONSUMER, CONSUMER_MEMBERS),
    "classic_exactly_once": (SLOW_OUTPUTS, RESETS, CLASSIC_MEMBERS),
    "consumer_exactly_once": (SLOW_OUTPUTS | LATE_WRITES, RESETS, SLOW_CONSUMER, CONSUMER_MEMBERS),
}
"""For the other specs that would be too large, or would still lack an action, with one bound raised at a time."""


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
    further = FURTHER_BOUNDS.get(spec.name) or SMALL_FURTHER_BOUNDS.get(spec.name)
    if further and is_included(spec):
        yield from map(Further, further)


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
