"""Queries to Z3: goals without quantifiers, instantiated hypotheses, and a solver with a fixed seed.

Left out: quantifiers inside other formulas, which are left to Z3.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Iterator, Sequence

import z3

from logproof.checkers.prove.symbolic.arithmetic import Numbers

SEED = 0


def conjuncts(formula: z3.BoolRef) -> Iterator[z3.BoolRef]:
    """The parts of a conjunction."""
    if z3.is_and(formula):
        for child in formula.children():
            yield from conjuncts(child)
    else:
        yield formula


def is_universal(formula: z3.BoolRef) -> bool:
    """Whether a formula is a universal quantifier."""
    return bool(z3.is_quantifier(formula) and formula.is_forall())


def skolemize(formula: z3.BoolRef, constants: list[z3.ArithRef]) -> z3.BoolRef:
    """Replace the universal quantifiers of a goal by new constants, which are appended to `constants`."""
    if is_universal(formula):
        chosen = [z3.Int(f"some!{len(constants) + k}") for k in range(formula.num_vars())]
        constants += chosen
        # Z3 numbers the bound variables from the last to the first.
        return skolemize(z3.substitute_vars(formula.body(), *reversed(chosen)), constants)
    if z3.is_and(formula):
        return z3.And(*(skolemize(child, constants) for child in formula.children()))
    return formula


def instances(formulas: Iterable[z3.BoolRef], values: Sequence[z3.ArithRef]) -> Iterator[z3.BoolRef]:
    """The instances of universal hypotheses for the given values."""
    for formula in formulas:
        for part in conjuncts(formula):
            if is_universal(part):
                for chosen in itertools.product(values, repeat=part.num_vars()):
                    yield z3.substitute_vars(part.body(), *chosen)


def ground(formulas: Iterable[z3.BoolRef]) -> Iterator[z3.BoolRef]:
    """The parts without a universal quantifier."""
    return (part for formula in formulas for part in conjuncts(formula) if not is_universal(part))


def solver(rlimit: int, numbers: Numbers = "integers", context: z3.Context | None = None) -> z3.Solver:
    """A solver that returns "unknown" if it exceeds the resource limit.

    Its choice of a model depends on the terms that the process has made before; see `find_model`.
    With bit-vectors, it supports only formulas without quantifiers.
    """
    if numbers == "bit-vectors":
        new_solver = z3.SolverFor("QF_BV", ctx=context)
        new_solver.set("random_seed", SEED)
    else:
        new_solver = z3.Solver(ctx=context)
        new_solver.set(auto_config=False)
        new_solver.set(mbqi=False)
        new_solver.set("smt.random_seed", SEED)
    new_solver.set(rlimit=rlimit, ctrl_c=False)  # Z3's own handler of Ctrl-C would end only this query
    return new_solver


def find_model(formulas: Iterable[z3.BoolRef], rlimit: int, numbers: Numbers = "integers") -> z3.ModelRef | None:
    """A model that does not depend on earlier queries, since it is searched in a context of its own."""
    context = z3.Context()
    query = solver(rlimit, numbers, context)
    query.add(z3.And(*formulas).translate(context))
    return query.model().translate(z3.main_ctx()) if query.check() == z3.sat else None


def check_entailment(
    hypotheses: Iterable[z3.BoolRef], goal: z3.BoolRef, rlimit: int, numbers: Numbers = "integers"
) -> tuple[z3.CheckSatResult, str]:
    """Whether the goal follows: "unsat" if it does.

    Otherwise Z3's result for its negation, and the reason for "unknown".
    """
    formulas = list(hypotheses)
    constants = list[z3.ArithRef]()
    skolemized_goal = skolemize(goal, constants)
    query = solver(rlimit, numbers)
    query.add(*formulas, *instances(formulas, constants), z3.Not(skolemized_goal))
    result = query.check()
    return result, query.reason_unknown() if result == z3.unknown else ""


class Hypotheses:
    """What several goals may assume. Z3 takes it in once, which is most of the work for an easy goal."""

    def __init__(self, formulas: Sequence[z3.BoolRef], rlimit: int, numbers: Numbers = "integers") -> None:
        """The resource limit is that of each goal."""
        self._solver = solver(rlimit, numbers)
        self._solver.push()  # from now on, Z3 keeps its work between checks
        self._solver.add(*formulas)
        self._universal = [part for formula in formulas for part in conjuncts(formula) if is_universal(part)]

    def entail(self, goal: z3.BoolRef, *further: z3.BoolRef) -> bool:
        """Whether Z3 finds that a goal follows from these hypotheses and some further ones."""
        constants = list[z3.ArithRef]()
        skolemized_goal = skolemize(goal, constants)
        self._solver.push()
        try:
            self._solver.add(*further, *instances((*self._universal, *further), constants), z3.Not(skolemized_goal))
            return bool(self._solver.check() == z3.unsat)
        finally:
            self._solver.pop()
