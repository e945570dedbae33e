"""What the theorem of a spec claims, as stored formulas. Z3 checks that today's spec still implies them.

A theorem says that some properties hold after any of some steps. It says less if a property gets a further excuse, and
also if a step is gone: a guard is stricter, or an action notes something else in a field that excuses a property. Each
proof then still succeeds. An implication covers every state at the stored bounds, reachable or not. It holds if code is
only rewritten, if a property is made stronger, and if the spec gets further steps or fields.
The initial states count as steps. `stored_premises` has the fairness.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from compression import zstd
from pathlib import Path
from typing import Any, Final

import msgspec
import z3

from logproof.checkers.prove.symbolic.instance import SymbolicInstance
from logproof.checkers.prove.symbolic.merging import matching_terms
from logproof.checkers.prove.symbolic.solver import solver
from logproof.checkers.prove.symbolic.terms import add
from logproof.specs.language import Spec
from logproof.specs.language.instance import FIXED, Instance, variants

RLIMIT: Final = 50_000_000
SHOWN_MAX: Final = 16
"""How many values an example shows. A step has two for each field."""
UNCHECKED_CONDITIONS: Final = 16
"""An impossible path changes no formula's meaning, and to run it is faster than to ask Z3. A loop must still end."""


class StoredClaims(msgspec.Struct, frozen=True):
    """The formulas in SMT-LIB, by their names. Their constants are the paths of the state's fields."""

    bounds: dict[str, int]
    fields: list[str]
    formulas: dict[str, str]


class Claims:
    """Parts of a spec as formulas about a state and the next one. A stronger formula claims more."""

    def __init__(self, spec: Spec, bounds: Mapping[str, int]) -> None:
        self.spec = spec
        self.bounds = {bound.name: bounds.get(bound.name, bound.default) for bound in spec.bounds}
        instance = Instance(spec, self.bounds, variants(spec)[FIXED])
        self.symbolic = SymbolicInstance(instance, unchecked_conditions=UNCHECKED_CONDITIONS)
        self.before = self.symbolic.state()
        self.after = self.symbolic.state("'")
        self.fields = [cell.path for cell in self.before.cells]
        self.formulas: dict[str, z3.BoolRef] = {}

    def add_properties(
        self, invariants: Iterable[Callable[..., bool]], step_properties: Iterable[Callable[..., bool]]
    ) -> None:
        """Some safety properties, and all of liveness."""
        holds = self.symbolic.holds
        self.formulas |= {promise.__name__: holds(promise, self.before) for promise in invariants}
        self.formulas |= {promise.__name__: holds(promise, self.before, self.after) for promise in step_properties}
        for eventually in self.spec.liveness:
            is_triggered = True if eventually.trigger is None else holds(eventually.trigger, self.before)
            self.formulas[f"the goal of {eventually.name}"] = holds(eventually.goal, self.before)
            self.formulas[f"the trigger of {eventually.name}"] = z3.Not(is_triggered)

    def add_steps(self, actions: Collection[Callable[..., bool]], fields: Collection[str]) -> None:
        """The states that are not initial, and for some actions the pairs that are not its steps, in some fields."""
        start = self.symbolic.initial(self.before)
        is_initial = z3.And(*start.in_range, start.accepted, *self._has_values(start.values, fields))
        self.formulas["the theorem about the initial states"] = z3.Not(is_initial)
        for action in map(self.symbolic.instance.bound_action, actions):
            step = self.symbolic.step(action, self.before)
            is_step = z3.And(*step.in_range, step.enabled, *self._has_values(step.after, fields))
            self.formulas[f"the theorem about {action.name}"] = z3.Not(is_step)

    def _has_values(self, values: Sequence[Any], fields: Collection[str]) -> Iterator[z3.BoolRef]:
        for field, cell, value in zip(self.fields, self.after.cells, values, strict=True):
            if field in fields:
                yield from (term == written for term, written in matching_terms(cell.value, value))

    def store(self, file: Path) -> None:
        texts = {name: as_text(formula) for name, formula in self.formulas.items()}
        stored = StoredClaims(self.bounds, self.fields, texts)
        file.write_bytes(zstd.compress(msgspec.json.encode(stored), level=19))

    def losses_from(self, stored: StoredClaims) -> Iterator[str]:
        """A sentence for each stored claim that no longer follows."""
        for name, text in stored.formulas.items():
            if name not in self.formulas:
                yield f"{name} is gone"
                continue
            newly_allowed = z3.simplify(z3.And(self.formulas[name], z3.Not(from_text(text))))
            if z3.is_false(newly_allowed):  # as for most unchanged formulas
                continue
            query = self._query(newly_allowed)
            answer = query.check()
            if answer == z3.sat:
                yield f"{name} claims less than it did; it no longer excludes {self._example(newly_allowed, query)}"
            elif answer == z3.unknown:
                yield f"Z3 can't tell whether {name} claims as much as it did"

    def are_same_as(self, stored: StoredClaims) -> bool:
        """Whether each claim means what is stored, however it is written."""
        if (self.bounds, set(self.fields), set(self.formulas)) != (
            stored.bounds,
            set(stored.fields),
            set(stored.formulas),
        ):
            return False
        differences = (formula != from_text(stored.formulas[name]) for name, formula in self.formulas.items())
        return all(self._query(difference).check() == z3.unsat for difference in differences)

    def _query(self, formula: z3.BoolRef) -> z3.Solver:
        query = solver(RLIMIT)
        add(query, (*self.before.in_range, *self.after.in_range, formula))
        return query

    def _example(self, formula: z3.BoolRef, solved: z3.Solver) -> str:
        """Those values of a solution that make a formula true, whatever the others are. Parameters come first."""
        model = solved.model()
        values = {}
        for constant in model.decls():
            value = model[constant]
            values[constant() == value] = f"{constant}={value.as_signed_long() if z3.is_bv(value) else value}"
        query = self._query(z3.Not(formula))
        query.set("core.minimize", True)  # noqa: FBT003 - Z3's API
        needed = query.unsat_core() if query.check(*values) == z3.unsat else values
        texts = sorted(
            (values[equation] for equation in needed), key=lambda text: (not text.startswith("param!"), text)
        )
        further = f", and {len(texts) - SHOWN_MAX} more values" if len(texts) > SHOWN_MAX else ""
        return ", ".join(texts[:SHOWN_MAX]) + further or "any state"


def as_text(formula: z3.BoolRef) -> str:
    query = z3.Solver()
    query.add(formula)
    return str(query.sexpr())


def from_text(text: str) -> z3.BoolRef:
    return z3.And(*z3.parse_smt2_string(text))


def read_claims(file: Path) -> StoredClaims:
    return msgspec.json.decode(zstd.decompress(file.read_bytes()), type=StoredClaims)
