"""Explores a spec: searches all reachable states, breadth first.

The verdict is "violated", with a shortest counterexample; "holds" if the search has found all states; or "unknown" if
it reached a limit, if an action was never possible, or if no action ever changed the state.
The result does not depend on the number of workers.
"""

import gc
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np

from logproof.checkers.compiler.specs.compile import compile_spec
from logproof.checkers.compiler.specs.renaming import rename_scalar
from logproof.checkers.compiler.specs.successors import Options
from logproof.checkers.compiler.specs.transitions import compile_graph
from logproof.checkers.compiler.specs.twins import TOLD_APART
from logproof.checkers.explore.options import Exploration, SearchOptions
from logproof.checkers.explore.search.breadth_first import Search, ViolatingState
from logproof.checkers.explore.search.first_checkpoints import SavedStatesMissing
from logproof.checkers.explore.search.initial_refinement import initial_refinement
from logproof.checkers.explore.search.initial_states import initial_rows
from logproof.checkers.explore.search.memory import peak_rss_bytes
from logproof.checkers.explore.search.properties import Properties, choose_properties
from logproof.checkers.explore.symmetry.choice import Choice, choose_symmetry
from logproof.checkers.host.clock import now
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import Holds, Unknown, UserError, Verdict
from logproof.specs.language.faults import FAULT_ERRORS
from logproof.specs.language.instance import Instance
lazy from logproof.checkers.explore.saved_symmetry import saved_kinds
lazy from logproof.checkers.explore.search.backward import chain_by_search
lazy from logproof.checkers.explore.search.checkpoint import Checkpoint
lazy from logproof.checkers.explore.search.trace import EnginesDisagree, parent_chain, violation
lazy from logproof.checkers.explore.sharded.search import Found, ShardedSearch

VACUOUS = "vacuous at these bounds"
VACUITY_HINT = "if that is intended, give the Spec may_be_vacuous=({names},), or write @needs(BOUND) over {first}"


class IdsToldApart(Exception):
    """Code whose symmetry was in doubt has proved to depend on the names of ids."""


def explore(instance: Instance, options: SearchOptions | None = None) -> Exploration:
    """One search, for the named properties or else for the invariants and step properties. Users get `check_spec`.

    Raises UserError for an unknown property.
    """
    _, exploration = run_search(instance, options or SearchOptions())
    return exploration


def run_search(instance: Instance, options: SearchOptions) -> tuple[Search, Exploration]:
    """Search all reachable states. Also returns the search, whose store still has the states."""
    refuse_conflicts(options)
    properties = choose_properties(instance, options.properties)
    choice = choose_symmetry(instance, wanted=options.symmetric)
    kinds = None
    if choice.symmetry.kinds and (options.checkpoint or options.spill):
        kinds = saved_kinds(properties, options)
        choice = choose_symmetry(instance, wanted=options.symmetric, kinds=kinds)
    while True:
        try:
            return search_with(properties, choice, options)
        except IdsToldApart:
            choice = choose_symmetry(instance, kinds=kinds, allows_doubts=False)
        except SavedStatesMissing:
            if options.symmetric or not choice.symmetry.kinds:
                raise
            # The file does not name its symmetry. A search without any finds the states of them all.
            choice = choose_symmetry(instance, kinds=())
        gc.collect()  # only outside the handler does this free the states


def search_with(properties: Properties, choice: Choice, options: SearchOptions) -> tuple[Search, Exploration]:
    """Search with a certain symmetry. Raises IdsToldApart."""
    started = now()
    notes = choice.notes
    compile_options = Options(
        choice.symmetry, refinements=bool(properties.refinements), coverage=options.coverage, doubted=choice.doubted
    )
    compiled = compile_spec(properties.instance, compile_options)
    search = Search(properties, compiled, options)
    search.warm_up()
    compile_seconds = now() - started
    checkpoint = None if options.checkpoint is None else checkpoint_of(search, options.checkpoint)
    if checkpoint is not None:
        checkpoint.attach()
        notes += checkpoint.notes
    sharded = sharded_search(search) if options.spill is not None or options.executor is not None else None
    exploration_so_far = partial(exploration_of, search, notes, now(), compile_seconds)
    if options.on_start is not None:
        options.on_start(exploration_so_far)
    try:
        initial = initial_refinement(properties)
        verdict = conclude(search, (sharded or search).run()) if initial is None else initial
    except IdsToldApart:
        if checkpoint is not None:
            checkpoint.discard()
        raise
    if checkpoint is not None and isinstance(verdict, Holds) and not search.counters.states_on_disk:
        checkpoint.validate()
    result = exploration_so_far(verdict)
    if sharded:
        result = replace(result, notes=(*result.notes, *sharded.notes))
    return search, result


def checkpoint_of(search: Search, path: Path) -> Checkpoint:
    return Checkpoint(search, path)


def sharded_search(search: Search) -> ShardedSearch:
    return ShardedSearch(search)


def refuse_conflicts(options: SearchOptions) -> None:
    """Raise UserError for options that can't be combined."""
    sharding_flag = "--executor" if options.executor else None
    if options.spill:
        sharding_flag = "--spill"
    if sharding_flag and options.hash_bits:
        raise UserError(
            f"--compact {options.hash_bits}: {sharding_flag} needs the states themselves; remove one of them"
        )
    if options.coverage and (sharding_flag or options.checkpoint):
        other = sharding_flag or "--checkpoint"
        raise UserError(f"--coverage: needs one search in memory from the start; remove {other}")


def exploration_of(
    search: Search, notes: tuple[str, ...], started: float, compile_seconds: float, verdict: Verdict
) -> Exploration:
    """The result of a search, or its state while it is running."""
    covered = search.compiled.generator.covered
    outside = search.counters.outside
    if search.instance.spec.constraints:
        names = ", ".join(constraint.__name__ for constraint in search.instance.spec.constraints)
        notes += (f"within the constraint {names}: {quantity(outside, 'state')} outside checked, but not expanded",)
    return Exploration(
        verdict=verdict,
        distinct_states=search.count - outside,
        transitions=int(search.counters.fired.sum()),
        max_depth=max(search.counters.depth_inside, 0),
        fired=firings_by_action(search),
        reached=first_depths(search),
        symmetric=bool(search.compiled.generator.options.symmetry.kinds),
        properties=search.properties.names,
        seconds=now() - started,
        compile_seconds=compile_seconds,
        peak_rss_bytes=peak_rss_bytes(),
        miss_probability=search.store.miss_probability(),
        notes=notes,
        unreached=None if covered is None else tuple(map(str, covered.unreached(search.control.tolist()))),
    )


def conclude(search: Search, result: Found | ViolatingState | Unknown | None) -> Verdict:
    """The verdict that follows from the result of a search."""
    if isinstance(result, Unknown):
        return result
    if result is None:
        vacuous = vacuity(search)
        return Unknown(vacuous) if vacuous else Holds()
    return counterexample_of(search, result)


def counterexample_of(search: Search, result: Found | ViolatingState) -> Verdict:
    """The verdict on what a search has stopped at, as plain Python confirms it. Raises IdsToldApart."""
    # A sharded search returns a pair: the violating state, and the chain of states that leads to it.
    violating_state = result[0] if isinstance(result, tuple) else result
    if violating_state.which == TOLD_APART:
        raise IdsToldApart
    if isinstance(result, tuple):
        _, chain_of_words = result
    elif search.options.hash_bits:
        new_search = partial(search_without_checks, search)
        chain_of_words = chain_by_search(new_search, violating_state.words, violating_state.depth)
    else:
        chain_of_words = parent_chain(search.store, violating_state.number)
    try:
        return violation(search, violating_state, chain_of_words, search.tasks[0].canonical_form)
    except (EnginesDisagree, *FAULT_ERRORS) as error:
        if search.compiled.generator.options.doubted:  # the trace ends in a renaming that behaves differently
            raise IdsToldApart from error
        if not isinstance(error, EnginesDisagree):
            raise
        return Unknown(str(error))


def search_without_checks(search: Search) -> Search:
    """A new search of the same states that checks no property."""
    nothing = Properties.none_of(search.instance)
    return Search(nothing, search.compiled, replace(search.options, checkpoint=None, progress=None, deadlock=False))


def firings_by_action(search: Search) -> dict[str, int]:
    """How often each action of the variant was taken."""
    return {
        action.name: int(count) for action, count in zip(search.instance.actions, search.counters.fired, strict=True)
    }


def first_depths(search: Search) -> dict[str, int | None]:
    """The depth at which each `reachable` predicate was first met.

    Under symmetry, the search finds only one of several renamed states. So a predicate gets the depth of any predicate
    that differs from it by a renaming.
    """
    members = search.instance.reachable
    met = search.counters.met
    depths = {member.key: met.get(k) for k, member in enumerate(members)}
    renamings = list(search.compiled.generator.pack.symmetry.renamings())
    first_by_name = {}
    for member in members:
        alike = (depths[member.rename(partial(rename_scalar, renaming=renaming)).key] for renaming in renamings)
        first_by_name[member.name] = min((depth for depth in alike if depth is not None), default=None)
    return first_by_name


def is_complete(search: Search, verdict: Verdict) -> bool:
    """Whether a search has found all states. It may still be vacuous."""
    return isinstance(verdict, Holds) or (isinstance(verdict, Unknown) and verdict.reason == vacuity(search))


def never_seen(search: Search) -> tuple[list[str], list[str]]:
    """The actions that have not fired, and the `reachable` predicates that were not met, unless the spec allows it."""
    impossible = search.instance.impossible
    idle = [name for name, count in firings_by_action(search).items() if not count and name not in impossible]
    unmet = [
        name
        for name, depth in first_depths(search).items()
        if depth is None and name.partition("(")[0] not in impossible
    ]
    return idle, unmet


def vacuity(search: Search) -> str | None:
    """Why a search without a violation proves little: actions or predicates that never count, or no change."""
    idle, unmet = never_seen(search)
    if not search.instance.actions:
        return "the spec has no actions, so nothing ever happens"
    reasons = [f"these actions never fire: {', '.join(idle)}"] if idle else []
    if unmet:
        reasons.append(f"these predicates are never met: {', '.join(unmet)}")
    if reasons:
        names = list(dict.fromkeys(name.partition("(")[0] for name in (*idle, *unmet)))
        reasons.append(VACUITY_HINT.format(names=", ".join(names), first=names[0]))
    elif search.counters.depth == 0 and not changes_initial_state(search):
        reasons = ["no action ever changes the state; does one assign to a local where a field is meant?"]
    return f"{VACUOUS}: {'; '.join(reasons)}" if reasons else None


def changes_initial_state(search: Search) -> bool:
    """Whether some step from an initial state changes it. It may lead to another initial state, or to a renamed one."""
    compiled = compile_graph(search.instance)
    workspace = compiled.workspace()
    steps_max = compiled.generator.successors_max()
    out = np.empty((steps_max, search.store.words), np.uint64)
    labels = np.empty(steps_max, np.int32)
    with_stutters = False
    for rows in initial_rows(search.instance):
        degrees = np.zeros(len(rows), np.int32)
        write_edges = compiled.module.entry("edges", "quick")
        write_edges(rows, 0, len(rows), out, labels, degrees, with_stutters, *workspace, search.control)
        if degrees.any():  # `edges` has stopped at the first such state, since there is no room for more
            return True
    return False
