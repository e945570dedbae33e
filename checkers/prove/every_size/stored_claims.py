"""What the properties of a spec claim, as stored formulas. Z3 checks that today's properties still imply them.

A witness notices a deleted condition, but seldom a further excuse: with `and leader == current(s).leader` in its
filter, a property says nothing of former leaders, and most violations remain. An implication covers every state at the
stored bounds, reachable or not. It holds if a property is rewritten or made stronger.

Left out: fairness, and what the actions write to the fields that a property reads.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

import msgspec
import z3
import zstandard

from logproof.checkers.prove.symbolic.instance import SymbolicInstance
from logproof.checkers.prove.symbolic.solver import solver
from logproof.specs.language import Spec
from logproof.specs.language.instance import FIXED, Instance, variants

RLIMIT: Final = 50_000_000
NUMBERS: Final = "bit-vectors"


class StoredClaims(msgspec.Struct, frozen=True):
    """The formulas in SMT-LIB, by their names. Their constants are the paths of the state's fields."""

    bounds: dict[str, int]
    formulas: dict[str, str]


class Claims:
    """Some safety properties of a spec, and its liveness properties, as formulas that are stronger if they say more."""

    def __init__(self, spec: Spec, promises: Sequence[Callable[..., bool]], bounds: Mapping[str, int]) -> None:
        self.bounds = {bound.name: bounds.get(bound.name, bound.default) for bound in spec.bounds}
        symbolic = SymbolicInstance(Instance(spec, self.bounds, variants(spec)[FIXED]), numbers=NUMBERS)
        before = symbolic.state()
        after = symbolic.state("'")
        self.in_range = *before.in_range, *after.in_range
        self.formulas: dict[str, z3.BoolRef] = {}
        for promise in promises:
            states = (before, after) if promise in spec.step_properties else (before,)
            self.formulas[promise.__name__] = symbolic.holds(promise, *states)
        for eventually in spec.liveness:
            is_triggered = True if eventually.trigger is None else symbolic.holds(eventually.trigger, before)
            self.formulas[f"the goal of {eventually.name}"] = symbolic.holds(eventually.goal, before)
            self.formulas[f"the trigger of {eventually.name}"] = z3.Not(is_triggered)

    def store(self, file: Path) -> None:
        texts = {name: as_text(formula) for name, formula in self.formulas.items()}
        file.write_bytes(zstandard.compress(msgspec.json.encode(StoredClaims(self.bounds, texts)), level=19))

    def losses_since(self, stored: StoredClaims) -> Iterator[str]:
        """A sentence for each stored claim that no longer follows."""
        for name, text in stored.formulas.items():
            if name not in self.formulas:
                yield f"{name} is gone"
                continue
            query = solver(RLIMIT, NUMBERS)
            query.add(*self.in_range, self.formulas[name], z3.Not(z3.And(*z3.parse_smt2_string(text))))
            answer = query.check()
            if answer == z3.sat:
                yield f"{name} claims less than it did"
            elif answer == z3.unknown:
                yield f"Z3 can't tell whether {name} claims as much as it did"


def as_text(formula: z3.BoolRef) -> str:
    query = z3.Solver()
    query.add(formula)
    return str(query.sexpr())


def read_claims(file: Path) -> StoredClaims:
    return msgspec.json.decode(zstandard.decompress(file.read_bytes()), type=StoredClaims)
