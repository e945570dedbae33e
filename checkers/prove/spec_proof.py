"""Proves the invariants and step properties of any spec for all values of its bounds.

1. A search at the spec's own bounds looks for a real violation, and shows that each action can fire.
2. The invariants and the auxiliary invariants are proved by induction.
3. If that fails, further invariants are mined from the states of the search, and the proof is tried with them.
4. A proof is checked twice more: its formulas against plain Python, and its induction by the back end for given sizes.
5. Without a proof, searches at nearby bounds look for a real violation.
6. Refinements and liveness properties are searched. They leave the verdict unknown, unless that search decides them.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final, NamedTuple

from logproof.checkers.explore.selection import left_out
from logproof.checkers.prove.beyond_induction import verdict_by_search
from logproof.checkers.prove.every_size.explanation import Explanation, explain, reason_of, smallest
from logproof.checkers.prove.every_size.hypotheses_file import (
    Hypotheses,
    cores_file_of,
    read_cores,
    read_hypotheses,
    write_table,
)
from logproof.checkers.prove.every_size.obligations import (
    ROOM,
    Obligation,
    Obligations,
    Theorem,
)
from logproof.checkers.prove.every_size.prover import Outcome, Prover
from logproof.checkers.prove.every_size.real_traces import first_violation, nearby_instances, search, with_bounds
from logproof.checkers.prove.every_size.small_sizes import small_proofs, with_few_slots
from logproof.checkers.prove.induction.bounded import SafetyProperties
from logproof.checkers.prove.induction.counterexample import Disagreement
from logproof.checkers.prove.locality import require_locality
from logproof.checkers.prove.logic.hints import Hints
from logproof.checkers.prove.logic.solving import QUICK, THOROUGH, USUAL, Effort, Solver
from logproof.checkers.prove.mining.guessing import prove_with_mining
from logproof.checkers.prove.translation.comparison import compare_on_walks
from logproof.checkers.prove.translation.shapes import Sizes, Unsupported, is_switch
from logproof.checkers.results.verdict import Holds, Unknown, UserError, Verdict, Violated
from logproof.specs.language import Record, SpecError
from logproof.specs.language.constants import Place
from logproof.specs.language.history import with_history
from logproof.specs.language.instance import Instance

COMPARED_STATES: Final = 8
SOLVER_EFFORT_MAX: Final = 10


@dataclass(frozen=True, slots=True)
class Failure:
    """An obligation that was not proved. `section` is an action, "initial" or "safety"."""

    section: str
    goal: str
    counterexample: Explanation | None
    places: tuple[str, ...] = ()
    """The lines of the code whose requirements were not proved."""


@dataclass(frozen=True, slots=True)
class SpecProof:
    """The result of a proof for every size."""

    verdict: Verdict
    """Holds for every size; violated by a real trace of `instance`; or unknown."""
    instance: Instance
    properties: tuple[str, ...]
    """The invariants, step properties and auxiliary invariants that were to be proved."""
    fixed: Mapping[str, int] = field(default_factory=dict)
    """The bounds for which the proof covers only one value."""
    obligations: int = 0
    mined: tuple[str, ...] = ()
    """The source of the auxiliary invariants that the proof has found and needs."""
    unlimited: tuple[str, ...] = ()
    """The containers that may overflow, and that the proof lets grow beyond their size."""
    failure: Failure | None = None
    conditions: tuple[str, ...] = ()
    """What the proof assumes of the bounds beyond their `low`, such as "size >= 1". Otherwise some type is empty."""
    constant_sizes: Mapping[str, int] = field(default_factory=dict)
    """The sizes that the spec writes as plain numbers, such as {"node ids": 3}."""
    searched: tuple[str, ...] = ()
    """The refinements and liveness properties that were asked for. Only a search has examined them."""
    left_out: tuple[str, ...] = ()
    """Those that were not asked for."""
    is_induction_done: bool = False
    """Whether `properties` are proved. The verdict may still be unknown because of `searched`."""

    @property
    def switches(self) -> list[str]:
        """The bounds from 0 to 1, for which the proof covers just these two values."""
        return [bound.name for bound in self.instance.spec.bounds if is_switch(bound) and bound.name not in self.fixed]

    @property
    def free_bounds(self) -> list[str]:
        """The bounds for which the proof covers every value from their `low` on."""
        return [name for name in self.instance.bounds if name not in self.fixed and name not in self.switches]

    @property
    def assumed_different(self) -> dict[tuple[str, str], Place]:
        """The pairs of bounds that a helper of the declarations has taken to differ, and where.

        `0 if acks == REPLICAS else 1` is 1 whatever the two values are, so the case that they are equal is not proved.
        """
        return {
            (min(bound.name, other), max(bound.name, other)): place
            for bound in self.instance.spec.bounds
            for other, place in bound.told_apart_from.items()
            if other in self.instance.bounds and other != bound.name
        }

    @property
    def is_for_every_size(self) -> bool:
        return isinstance(self.verdict, Holds) and self.covers_every_size

    @property
    def covers_every_size(self) -> bool:
        return bool(self.free_bounds) and not (self.fixed or self.constant_sizes or self.assumed_different)


class Strategy(NamedTuple):
    """How long Z3 may work on a query, and the hypotheses that are known to suffice. The proof adds to these."""

    effort: Effort
    hypotheses: Hypotheses
    hints: Hints | None = None


def prove_spec(
    instance: Instance,
    properties: SafetyProperties,
    fixed: Collection[str] = (),
    solver_effort: int = 1,
    hypotheses_file: Path | None = None,
) -> SpecProof:
    """Prove some properties, and all auxiliary invariants and lemmas.

    The bounds in `fixed` keep the values of the instance. A higher `solver_effort` lets Z3 work longer on each query.
    The hypotheses that a search finds for an obligation are added to `hypotheses_file`, and are tried first next time.
    Beside it, NAME.cores.json gets the `Hints` of a proof that holds.
    """
    require_locality(instance.spec)
    proof = prove_safety(instance, properties, fixed, solver_effort, hypotheses_file)
    proof = replace(
        proof,
        searched=properties.others,
        left_out=tuple(left_out(instance.spec, properties.others)),
        is_induction_done=isinstance(proof.verdict, Holds),
    )
    if isinstance(proof.verdict, Violated) or not properties.others:
        return proof
    has_open_bounds = bool(proof.free_bounds or proof.switches)
    found = verdict_by_search(instance, properties.others, has_open_bounds=has_open_bounds)
    if isinstance(found, Violated):
        return replace(proof, verdict=found, instance=instance, failure=None, is_induction_done=False, mined=())
    return replace(proof, verdict=found) if proof.is_induction_done or not proof.properties else proof


def prove_safety(
    instance: Instance,
    properties: SafetyProperties,
    fixed: Collection[str],
    solver_effort: int,
    hypotheses_file: Path | None,
) -> SpecProof:
    stored = {} if hypotheses_file is None else read_hypotheses(hypotheses_file)
    spec = instance.spec
    fixed = dict.fromkeys((*fixed, *(bound.name for bound in instance.spec.bounds if bound.premises)))
    plain = Theorem(instance, properties.invariants, step_properties=properties.step_properties, fixed=tuple(fixed))
    conjuncts = dict.fromkeys((*properties.invariants, *spec.auxiliary_invariants))
    theorem = replace(
        plain,
        instance=instance_with_history(instance),
        conjuncts=tuple(function for function in conjuncts if function not in spec.lemmas),
        consequences=spec.lemmas,
        step_properties=tuple(function for function in properties.step_properties if function not in spec.step_lemmas),
        step_lemmas=spec.step_lemmas,
    )
    names = tuple(function.__name__ for function in (*theorem.state_predicates, *theorem.step_predicates))
    result = SpecProof(Holds(), theorem.instance, names, {name: instance.bounds[name] for name in fixed})
    if not names:
        return replace(result, verdict=Unknown("the spec has no invariant and no step property"))
    cores_file = None if hypotheses_file is None else cores_file_of(hypotheses_file)
    cores = {} if cores_file is None else read_cores(cores_file)
    hints = None if cores_file is None else Hints(cores, learns=True)
    strategy = Strategy(effort_of(solver_effort), dict(stored), hints)
    result = attempt(theorem, result, strategy)
    if cores_file is not None and hints is not None and isinstance(result.verdict, Holds):
        with suppress(UserError):  # the folder may be read-only, and the cores only save time
            write_table(cores_file, hints.used())
    if hypotheses_file is not None and (strategy.hypotheses != stored or not hypotheses_file.exists()):
        with suppress(UserError):  # likewise
            write_table(hypotheses_file, strategy.hypotheses)
    if isinstance(result.verdict, Holds):
        return replace(result, constant_sizes=Sizes(spec, result.fixed).constant_sizes)
    if isinstance(result.verdict, Unknown):
        result = refute(theorem, nearby_instances(theorem), result)
    if isinstance(result.verdict, Violated) and spec.history_variables is not None:
        return refute(plain, [with_bounds(instance, result.instance.bounds)], result)  # a trace that can be replayed
    return result


def effort_of(solver_effort: int) -> Effort:
    """Level 2 is the effort of the included proofs. Each further level adds a round that is twice as long."""
    if not 1 <= solver_effort <= SOLVER_EFFORT_MAX:
        raise UserError(f"the solver effort is {solver_effort}, but must be from 1 to {SOLVER_EFFORT_MAX}")
    return (
        USUAL if solver_effort == 1 else (*THOROUGH, *(THOROUGH[-1] << level for level in range(1, solver_effort - 1)))
    )


def instance_with_history(instance: Instance) -> Instance:
    if instance.spec.history_variables is None:
        return instance
    spec = with_history(replace(instance.spec, variants=(instance.variant,), liveness=()))
    return Instance(spec, instance.bounds, spec.variants[0])


def refute(theorem: Theorem, instances: Iterable[Instance], result: SpecProof) -> SpecProof:
    """The first violation that a search of one of the instances finds, or else the given result."""
    found = first_violation(theorem, instances)
    return result if found is None else replace(result, verdict=found.verdict, instance=found.instance, failure=None)


def attempt(theorem: Theorem, result: SpecProof, strategy: Strategy) -> SpecProof:
    """Search at the theorem's own bounds, and then try the induction."""
    instance = theorem.instance
    found, states = search(theorem, instance, rules_out_vacuity=True)
    if not isinstance(found, Holds):
        return replace(result, verdict=found)
    if (smaller := with_few_slots(theorem)) is not instance:
        found, fewer_states = search(theorem, smaller)
        if isinstance(found, Violated):
            return replace(result, verdict=found, instance=smaller)
        if isinstance(found, Holds):
            # What is guessed with only one of something seldom holds for more.
            has_one_left = any(smaller.bounds[name] == 1 < value for name, value in instance.bounds.items())
            theorem, states = replace(theorem, instance=smaller), [] if has_one_left else fewer_states
    try:
        return by_induction(theorem, states, result, strategy)
    except Unsupported as error:
        return replace(result, verdict=Unknown(str(error)))
    except Disagreement as error:
        return replace(result, verdict=Unknown(f"a check of the proof has failed, which is a bug of logproof: {error}"))


def by_induction(theorem: Theorem, states: Sequence[Record], result: SpecProof, strategy: Strategy) -> SpecProof:
    overflows = overflows_of(theorem)
    unlimited = tuple(dict.fromkeys(obligation.name.removeprefix(ROOM) for obligation in overflows))
    theorem = replace(theorem, unlimited=unlimited)
    count, failed = first_failure(theorem, strategy)
    if failed is None:
        check_independently(theorem)
        return replace(result, obligations=count, unlimited=unlimited, conditions=conditions_of(theorem))
    if states and (mined := prove_with_mining(theorem, states, [failed], first_open)):
        stronger, sources = mined
        count = sum(1 for _ in Obligations(stronger).all())
        check_independently(stronger)
        conditions = conditions_of(stronger)
        return replace(result, obligations=count, unlimited=unlimited, mined=sources, conditions=conditions)
    if failed.counterexample is None and overflows:  # the proof may need the limit of a container
        overflow = Prover(list(small_proofs(theorem, [{}]))).refute(overflows[0])
        failed = failed if overflow.counterexample is None else overflow
    return after_failure(theorem, failed, result)


def after_failure(theorem: Theorem, failed: Outcome, result: SpecProof) -> SpecProof:
    """The result for an obligation that was not proved. At the bounds of its counterexample, a trace may be real."""
    obligation = failed.obligation
    found = failed.counterexample
    if found is None:
        hypotheses = tuple(obligation.hypotheses)
        places = (
            requirement.description
            for requirement in obligation.requirements
            if not Prover().follows(replace(obligation, goal=requirement.formula), hypotheses, QUICK)
        )
        failure = Failure(obligation.section, obligation.name, None, tuple(dict.fromkeys(places)))
        return replace(result, verdict=Unknown(reason_of(theorem, failed)), failure=failure)
    if found.instance.bounds != theorem.instance.bounds:
        verdict, _ = search(theorem, found.instance)
        if isinstance(verdict, Violated):
            return replace(result, verdict=verdict, instance=found.instance)
    explanation = explain(theorem, smallest(theorem, obligation.section, obligation.name, found))
    failure = Failure(obligation.section, obligation.name, explanation)
    return replace(result, verdict=Unknown(reason_of(theorem, failed)), failure=failure)


def overflows_of(theorem: Theorem) -> list[Obligation]:
    """The obligations that no container overflows, as far as they don't follow from the conjuncts."""
    of_room = (obligation for obligation in Obligations(theorem).all() if obligation.name.startswith(ROOM))
    return [one for one in of_room if not Prover().follows(one, tuple(one.hypotheses), QUICK)]


def conditions_of(theorem: Theorem) -> tuple[str, ...]:
    """The conditions that no type is empty, as far as they don't follow from the declarations of the bounds."""
    obligations = Obligations(theorem)
    list(obligations.all())  # the types of parameters and local records are known once their code is translated
    sizes = obligations.system.sizes
    known = list(sizes.declared_ranges)
    texts = []
    for condition, text in sizes.conditions.items():
        if not Solver().follows(known, condition, QUICK):
            known.append(condition)
            texts.append(text)
    return tuple(texts)


def first_failure(theorem: Theorem, strategy: Strategy) -> tuple[int, Outcome | None]:
    """The number of obligations, and one that is not proved. One with a counterexample is preferred."""
    obligations = list(Obligations(theorem).all())
    prover = Prover(list(small_proofs(theorem, ({}, larger_bounds(theorem)))), effort=strategy.effort)
    patient = Prover(effort=max(strategy.effort, THOROUGH, key=len))
    unproved = None
    for obligation in obligations:
        stored = strategy.hypotheses.get(obligation.key)
        if strategy.hints is not None and follows_with_hints(
            obligation, stored, replace(patient, hints=strategy.hints)
        ):
            continue
        if stored is not None and patient.follows_at_last(obligation, stored):
            continue
        if not prover.follows(obligation, tuple(obligation.hypotheses), QUICK):
            outcome = prover.search(obligation) if unproved is None else prover.refute(obligation)
            if outcome.counterexample is not None:
                return len(obligations), outcome
            if outcome.hypotheses is None:
                unproved = unproved or outcome
            else:
                strategy.hypotheses[obligation.key] = outcome.hypotheses or (obligation.name,)
    return len(obligations), unproved


def first_open(theorem: Theorem) -> Outcome | None:
    return first_failure(theorem, Strategy(USUAL, {}))[1]


def follows_with_hints(obligation: Obligation, stored: Sequence[str] | None, prover: Prover) -> bool:
    """The first try of `first_failure`. If it fails, that goes on as if there were no hints."""
    if stored is None:
        return prover.follows(obligation, tuple(obligation.hypotheses), QUICK)
    return prover.follows_at_last(obligation, stored)


def larger_bounds(theorem: Theorem) -> dict[str, int]:
    """One more of everything, where the spec allows that."""
    bounds = (bound for bound in theorem.instance.spec.bounds if bound.name not in theorem.fixed)
    return {bound.name: min(theorem.instance.bounds[bound.name] + 1, bound.high) for bound in bounds}


def check_independently(theorem: Theorem) -> None:
    """Raise Disagreement if plain Python or the back end for given sizes contradicts a proof."""
    compare_on_walks(Obligations(theorem).system, theorem.state_predicates, theorem.step_predicates, COMPARED_STATES)
    instance = theorem.instance
    bounds = (bound for bound in instance.spec.bounds if bound.name not in theorem.fixed and not is_switch(bound))
    two_of_each = {bound.name: min(instance.bounds[bound.name], max(bound.low, 2)) for bound in bounds}
    with suppress(SpecError):  # some type is empty at these bounds
        (small,) = small_proofs(theorem, [two_of_each])
        if (found := small.first_counterexample()) is not None:
            raise Disagreement(f"{found.broken} is proved for every size, but has a counterexample\n{found}")
