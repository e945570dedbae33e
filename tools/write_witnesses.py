"""Stores the witnesses and the claims of the main specs' properties: `python tools/write_witnesses.py [SPEC ...]`.

Run it after a main spec is changed on purpose. It keeps the stored witnesses that still fit, so one may be added
by hand. It prints the parts for which it finds no witness. Such a part should go if it follows from the others, or
have a reason in `WITHOUT_WITNESS` of `checkers/prove/weakening.py`.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

import msgspec

from logproof.checkers.counterexample.file_format import fields_of, load
from logproof.checkers.counterexample.replay import Replayed, replay
from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.explore.property_parts.witnesses import (
    States,
    WitnessSearch,
    instance_and_states,
    read_witnesses,
    state_with,
)
from logproof.checkers.prove.every_size.stored_claims import Claims, read_claims
from logproof.checkers.prove.weakening import (
    SEARCHED_BOUNDS,
    claims_file,
    own_properties,
    witness_file,
)
from logproof.reports.gallery import FOLDER
from logproof.specs.catalogue import find_spec
from logproof.specs.language import Spec
from logproof.specs.language.instance import FIXED, Instance, variants

KEPT_BOUNDS = "watched_offset", "first_epoch", "renumbered", "balanced", "commits"
"""A higher value of these bounds gives the spec other steps, and not more of them."""
ATTEMPTS = 0, 5, 25, 100
"""How often each step of each counterexample is corrupted, round by round."""


def steps_of_counterexamples(spec: Spec) -> Iterator[tuple[Instance, States]]:
    """The states before and after each step of the gallery, the last steps first, with room for further records."""
    names = spec.name, spec.name.replace("_group_offsets", "_group")  # a group without offsets has the same fields
    for file in sorted({file for name in names for file in FOLDER.glob(f"{name}-*.json")}):
        replayed = replay(load(file))
        assert isinstance(replayed, Replayed)
        bounds = {bound.name: replayed.instance.bounds.get(bound.name, bound.default) for bound in spec.bounds}
        larger = {name: max(bounds[name], value) for name, value in SEARCHED_BOUNDS[spec.name].items()}
        instance = Instance(spec, bounds | larger, variants(spec)[FIXED])
        states = [fields_of(replayed.instance, state) for state in replayed.violated.trace.states]
        for before, after in reversed(list(pairwise(states))):
            yield instance, (state_with(instance, before), state_with(instance, after))


def write_witnesses(spec: Spec) -> None:
    steps = list(steps_of_counterexamples(spec))
    stored = read_witnesses(witness_file(spec))
    lines = []
    for promise in own_properties(spec):
        search = WitnessSearch(promise, choices_from_seed(0))
        for witness in stored:
            if witness.property == promise.__name__:
                search.examine(*instance_and_states(spec, witness))
        for attempts in ATTEMPTS:
            for instance, step in steps:
                states = step if promise in spec.step_properties else step[1:]
                if attempts == 0:
                    search.examine(instance, states)
                search.corrupt(instance, states, attempts)
        lines += [msgspec.json.encode(witness).decode() for witness in search.witnesses]
        for part in search.open_parts:
            print(f"{spec.name}: {promise.__name__}: nothing needs `{part.text}` ({part.place})", flush=True)
    witness_file(spec).write_text("[\n" + ",\n".join(lines) + "\n]\n", encoding="utf-8")
    print(f"{spec.name}: {len(lines)} witnesses")


def write_claims(spec: Spec) -> None:
    """Each size is at least 2, since no formula can depend on a field that has only one value."""
    sizes = (bound for bound in spec.bounds if bound.high > 1 and bound.name not in KEPT_BOUNDS)
    bounds = {**SEARCHED_BOUNDS[spec.name], **{bound.name: max(bound.default, 2) for bound in sizes}}
    properties = Claims(spec, bounds)
    properties.add_properties(own_properties(spec))
    replace_claims(properties, claims_file(spec, "properties"))
    switches = {bound.name: 1 for bound in spec.bounds if bound.high == 1 and bound.name not in KEPT_BOUNDS}
    steps = Claims(spec, bounds | switches)
    steps.add_steps(set(steps.fields))
    replace_claims(steps, claims_file(spec, "steps"))


def replace_claims(claims: Claims, file: Path) -> None:
    """Print what is lost, since the diff of a compressed file does not show it."""
    if file.exists():
        for difference in claims.differences_from(read_claims(file)):
            print(f"warning: {file.name} is replaced, although {difference}", flush=True)
    claims.store(file)


if __name__ == "__main__":
    for spec_name in sys.argv[1:] or SEARCHED_BOUNDS:
        write_claims(find_spec(spec_name))
        write_witnesses(find_spec(spec_name))
