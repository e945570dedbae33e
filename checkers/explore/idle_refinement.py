"""Finds a refinement that holds only because its mapped state never changes, as if the mapping read a wrong field."""

from collections.abc import Collection
from dataclasses import replace
from typing import Final

from logproof.checkers.counterexample.refinement import RefinementCheck
from logproof.checkers.explore.explore import VACUOUS, explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.explore.search.breadth_first import Search
from logproof.checkers.results.verdict import Holds, Unknown, Violated
from logproof.specs.language import Refinement, Spec
from logproof.specs.language.instance import Instance

SAMPLE: Final = 20
"""How many of the found states are mapped in plain Python, before a second search has to decide."""


def verdict_on_mappings(search: Search, names: Collection[str]) -> Holds | Unknown:
    """The verdict of a complete search in which these refinements hold."""
    for refinement in search.instance.spec.refines:
        if refinement.name in names and not is_seen_to_change(search, refinement):
            return Unknown(
                f"{VACUOUS}: no step changes what {refinement.mapping.__name__} maps to "
                f"{refinement.upper.name}; does it read the right fields? --no-refine leaves the refinement out"
            )
    return Holds()


def is_seen_to_change(search: Search, refinement: Refinement) -> bool:
    """Each initial state maps to an initial one. So if another state does not, a step has changed the mapped state."""
    instance = search.instance
    store = search.store
    check = RefinementCheck(instance, refinement)
    numbers = () if search.options.hash_bits else range(store.count - 1, -1, -(store.count // SAMPLE + 1))
    if not all(check.upper.is_initial(check.map_state(instance.packing.decode(store.state(n)))) for n in numbers):
        return True
    upper = refinement.upper
    frozen = Spec(upper.name, upper.doc, upper.state, upper.initial, actions=(), declared=upper.bounds)
    spec = replace(instance.spec, refines=(replace(refinement, upper=frozen),))
    options = SearchOptions(
        (refinement.name,), workers=search.options.workers, memory_bytes=search.options.memory_bytes
    )
    return isinstance(explore(Instance(spec, instance.bounds, instance.variant), options).verdict, Violated)
