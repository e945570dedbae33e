"""What the theorem of a spec claims, as formulas. Z3 checks that today's spec still implies the stored one.

A theorem says that some properties hold after any of some steps. It says less if a property gets a further excuse, and
also if a step is gone: a guard is stricter, or an action notes something else in a field that excuses a property. Each
proof then still succeeds. An implication covers every state at the stored bounds, reachable or not. It holds if code is
only rewritten, if a property is made stronger, and if the spec gets further steps or fields.
The initial states count as steps. `stored_premises` has the fairness.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, Final

import z3

from logproof.checkers.prove.claim_text import Stated
from logproof.checkers.prove.symbolic.instance import SymbolicInstance
from logproof.checkers.prove.symbolic.merging import matching_terms
from logproof.checkers.prove.symbolic.solver import solver
from logproof.checkers.prove.symbolic.terms import add
from logproof.specs.language import Ablation, Spec, Variant
from logproof.specs.language.instance import FIXED, Instance

RLIMIT: Final = 50_000_000
SHOWN_MAX: Final = 16
"""How many values an example shows. A step has two for each field."""
UNCHECKED_CONDITIONS: Final = 16
"""An impossible path changes no formula's meaning, and to run it is faster than to ask Z3. A loop must still end."""


class Claims:
    """Parts of a spec as formulas about a state and the next one. A stronger formula claims more."""

    def __init__(self, stated: Stated, bounds: Mapping[str, int], bugs: tuple[Ablation, ...]) -> None:
        """`bounds` and `bugs` have all that the functions read. No bug is injected."""
        self.stated = stated
        spec = Spec("claim", "A claim.", stated.state, stated.initial, tuple(stated.actions.values()), declared=bugs)
        instance = Instance(spec, bounds, Variant(FIXED, ""))
        self.symbolic = SymbolicInstance(instance, unchecked_conditions=UNCHECKED_CONDITIONS)
        self.before = self.symbolic.state()
        self.after = self.symbolic.state("'")
        self.fields = [cell.path for cell in self.before.cells]
        self.formulas: dict[str, z3.BoolRef] = {}

    def add_properties(self) -> None:
        holds = self.symbolic.holds
        stated = self.stated
        self.formulas |= {name: holds(promise, self.before) for name, promise in stated.invariants.items()}
        self.formulas |= {name: holds(one, self.before, self.after) for name, one in stated.step_properties.items()}
        self.formulas |= {f"the goal of {name}": holds(goal, self.before) for name, goal in stated.goals.items()}
        for name, trigger in stated.triggers.items():
            self.formulas[f"the trigger of {name}"] = z3.Not(True if trigger is None else holds(trigger, self.before))

    def add_steps(self, fields: Collection[str]) -> None:
        """The states that are not initial, and for each action the pairs that are not its steps, in some fields."""
        start = self.symbolic.initial(self.before)
        is_initial = z3.And(*start.in_range, start.accepted, *self._has_values(start.values, fields))
        self.formulas["the theorem about the initial states"] = z3.Not(is_initial)
        for action in map(self.symbolic.instance.bound_action, self.stated.actions.values()):
            step = self.symbolic.step(action, self.before)
            is_step = z3.And(*step.in_range, step.enabled, *self._has_values(step.after, fields))
            self.formulas[f"the theorem about {action.name}"] = z3.Not(is_step)

    def _has_values(self, values: Sequence[Any], fields: Collection[str]) -> Iterator[z3.BoolRef]:
        for field, cell, value in zip(self.fields, self.after.cells, values, strict=True):
            if field in fields:
                yield from (term == written for term, written in matching_terms(cell.value, value))

    def losses_from(self, stored: Claims) -> Iterator[str]:
        """A sentence for each stored claim that no longer follows."""
        for name, formula in stored.formulas.items():
            if name not in self.formulas:
                yield f"{name} is gone"
                continue
            newly_allowed = z3.simplify(z3.And(self.formulas[name], z3.Not(formula)))
            if z3.is_false(newly_allowed):  # as for most unchanged formulas
                continue
            query = self._query(z3.And(newly_allowed, *stored.before.in_range, *stored.after.in_range))
            answer = query.check()
            if answer == z3.sat:
                yield f"{name} claims less than it did; it no longer excludes {self._example(newly_allowed, query)}"
            elif answer == z3.unknown:
                yield f"Z3 can't tell whether {name} claims as much as it did"

    def are_same_as(self, stored: Claims) -> bool:
        """Whether each claim means what is stored, however it is written."""
        if (set(self.fields), set(self.formulas)) != (set(stored.fields), set(stored.formulas)):
            return False
        differences = (formula != stored.formulas[name] for name, formula in self.formulas.items())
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
