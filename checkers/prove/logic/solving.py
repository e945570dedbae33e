"""Asks Z3 whether a goal follows from some hypotheses.

Each attempt has a context of its own and is limited by `rlimit`, which counts Z3's work. So its result depends neither
on earlier queries nor on the load of the machine. With `Hints`, smaller queries come first, which can only save time.
Z3's own handler of Ctrl-C is off, because it would end only one query.
"""

import hashlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache, lru_cache, partial
from itertools import product
from typing import Final, NamedTuple

import z3

from logproof.checkers.prove.logic import terms
from logproof.checkers.prove.logic.axioms import Counting
from logproof.checkers.prove.logic.digests import name_of_clause, name_of_query
from logproof.checkers.prove.logic.hints import UNPROVED, Hint, Hints, Options
from logproof.checkers.prove.logic.smt_lib import Script, clauses_of_all, clauses_with_axioms
from logproof.checkers.prove.logic.subsets import with_counted_sets
from logproof.checkers.prove.logic.terms import Symbol, Term

Effort = tuple[int, ...]
"""The `rlimit` of each round of attempts. A million is roughly a second."""
GLANCE: Final[Effort] = (20_000,)
QUICK: Final[Effort] = (40_000,)
USUAL: Final[Effort] = (40_000, 250_000)
THOROUGH: Final[Effort] = (40_000, 250_000, 800_000, 800_000, 2_000_000)
AT_ONCE_RLIMIT: Final = 100_000
SPLITS_MAX: Final = 3
NO_ATTEMPT: Final = -1
SIMPLEX: Final = 2
"""The number of Z3's older solver for arithmetic, which is faster for linear terms."""


class Strategy(NamedTuple):
    """A way to instantiate quantifiers. All of them also use Z3's candidate models."""

    has_wide_patterns: bool
    options: Options


STRATEGIES: Final = (
    Strategy(has_wide_patterns=False, options=(("arith.solver", SIMPLEX),)),
    Strategy(has_wide_patterns=True, options=(("arith.solver", SIMPLEX),)),
    Strategy(has_wide_patterns=False, options=(("ematching", False),)),
)


class Attempt(NamedTuple):
    """One way to ask Z3 a query."""

    rlimit: int
    seed: int
    strategy: Strategy
    counting: Counting


@dataclass(frozen=True, slots=True)
class Solver:
    """Z3 with a seed."""

    seed: int = 0
    hints: Hints | None = None

    def without_hints(self) -> Solver:
        return Solver(self.seed)

    def follows(self, hypotheses: Sequence[Term], goal: Term, effort: Effort) -> bool:
        """Whether Z3 proves the goal from the hypotheses. False means "not proved", and the goal may still be true.

        Each conjunct of the goal is proved alone, by refuting its negation. A query with quantifiers may be easy for
        one strategy and hopeless for another, so all strategies get a small limit before any gets the next one.
        """
        assumed = dict.fromkeys(part for hypothesis in hypotheses for part in terms.conjuncts(hypothesis))
        for part in terms.conjuncts(goal):
            cases = () if part in assumed else cases_by_counts([*assumed, *negation_of(part)], SPLITS_MAX)
            if not all(self._refutes(formulas, effort) for formulas in cases):
                return False
        return True

    def follows_at_once(self, hypotheses: Sequence[Term], goals: Iterable[Term], rlimit: int = AT_ONCE_RLIMIT) -> bool:
        """One quick query for several goals. Most are easy, and then writing the hypotheses takes most of the time."""
        attempt = Attempt(rlimit, self.seed, STRATEGIES[0], Counting.BASIC)
        return self._is_unsat([*hypotheses, terms.not_(terms.and_(*goals))], [attempt])

    def _refutes(self, formulas: Sequence[Term], effort: Effort) -> bool:
        is_about_sets = any(terms.HAS_MEMBER in formula.symbols for formula in formulas)
        if is_about_sets and self._has_no_model(with_counted_sets(formulas), effort):
            return True
        return self._has_no_model(formulas, effort)

    def _has_no_model(self, formulas: Sequence[Term], effort: Effort) -> bool:
        if terms.and_(*formulas) is terms.FALSE:
            return True
        levels = list(Counting) if any(map(has_counting, formulas)) else [Counting.EXACT]
        attempts = [
            Attempt(rlimit, self.seed + 100 * turn, strategy, counting)
            for (turn, rlimit), strategy, counting in product(enumerate(effort), STRATEGIES, levels)
        ]
        return bool(attempts) and self._is_unsat(formulas, attempts)

    def _is_unsat(self, formulas: Sequence[Term], attempts: Sequence[Attempt]) -> bool:
        query = Query(formulas, attempts)
        if self.hints is None:
            return first_success(attempts, query.script) != NO_ATTEMPT
        return query.is_refuted_with(self.hints)


class Query:
    """Formulas that should have no model, and the attempts to show that."""

    def __init__(self, formulas: Sequence[Term], attempts: Sequence[Attempt]) -> None:
        self.formulas = formulas
        self.attempts = attempts
        self._clauses = cache(partial(clauses_with_axioms, formulas))
        self._scripts: dict[tuple[Counting, bool], str] = {}

    def script(self, attempt: Attempt) -> str:
        form = attempt.counting, attempt.strategy.has_wide_patterns
        if form not in self._scripts:
            self._scripts[form] = script_for(self._clauses(attempt.counting), attempt).text()
        return self._scripts[form]

    def is_refuted_with(self, hints: Hints) -> bool:
        """Try the cores that fit, and then the whole query."""
        name = name_of_query(self.formulas, (len(self.attempts), self.attempts[-1].rlimit))
        if hints.is_unproved(name):
            hints.keep(UNPROVED, name)
            return False
        goal = name_of_clause(self.formulas[-1])
        cores = hints.for_goal(goal)
        if hints.is_control:
            cores.append(Hint(0, frozenset(map(name_of_clause, clauses_of_all(self.formulas)))))
        for hint in cores:
            if self._is_refuted_by(hint, hints):
                hints.keep(goal, hint)
                return True
        first = self.attempts[0]
        is_easy = check(self.script(first), first, hints.context) == z3.unsat
        attempts = [one for one in self.attempts if not hints.is_hasty or one.rlimit <= max(first.rlimit, USUAL[-1])]
        position = 0 if is_easy else first_success(attempts, self.script)
        if hints.learns and position == NO_ATTEMPT:
            hints.keep(UNPROVED, name)
        elif hints.learns:
            hints.keep(goal, self._learn(position, hints))
        return position != NO_ATTEMPT

    def _is_refuted_by(self, hint: Hint, hints: Hints) -> bool:
        """Whether the query has all clauses of a core, and Z3 refutes them. Many cores need no axiom."""
        attempt = self.attempts[min(hint.position, len(self.attempts) - 1)]
        clauses = clauses_in(hint.core, clauses_of_all(self.formulas))
        if clauses is None:
            clauses = clauses_in(hint.core, self._clauses(attempt.counting))
        if clauses is None:
            return False
        script = script_for(clauses, attempt).text()
        if attempt.rlimit == self.attempts[0].rlimit and hints.refutes_at_once(script, attempt.strategy.options):
            return True
        return bool(check(script, attempt) == z3.unsat)

    def _learn(self, position: int, hints: Hints) -> Hint:
        """The hint for an attempt that succeeds. A core may be harder alone; then the hint has all clauses."""
        attempt = self.attempts[position]
        clauses = self._clauses(attempt.counting)
        core = frozenset(map(name_of_clause, needed_clauses(clauses, attempt, hints.context)))
        fitting = (Hint(start, core) for start in dict.fromkeys((self._first_like(attempt), position)))
        whole = Hint(position, frozenset(map(name_of_clause, clauses)))
        return next((hint for hint in fitting if self._is_refuted_by(hint, hints)), whole)

    def _first_like(self, attempt: Attempt) -> int:
        """The position of the cheapest attempt that has the same axioms."""
        return next(position for position, one in enumerate(self.attempts) if one.counting == attempt.counting)


def script_for(clauses: Sequence[Term], attempt: Attempt) -> Script:
    return Script(clauses, has_wide_patterns=attempt.strategy.has_wide_patterns)


def clauses_in(core: frozenset[str], clauses: Sequence[Term]) -> list[Term] | None:
    """The clauses that a core names, or None if one of them is missing."""
    found = [clause for clause in clauses if name_of_clause(clause) in core]
    return found if len(set(map(name_of_clause, found))) == len(core) else None


def needed_clauses(clauses: Sequence[Term], attempt: Attempt, context: z3.Context) -> Sequence[Term]:
    """The clauses of Z3's unsat core, or all if it finds none."""
    switches = [f"p{number}" for number in range(len(clauses))]
    solver = z3.SimpleSolver(ctx=context)
    solver.set(rlimit=2 * attempt.rlimit, random_seed=attempt.seed, ctrl_c=False, **dict(attempt.strategy.options))
    solver.from_string(script_for(clauses, attempt).text_with_switches(switches))
    if solver.check(*(z3.Bool(switch, context) for switch in switches)) != z3.unsat:
        return clauses
    needed = {switch.decl().name() for switch in solver.unsat_core()}
    return [clause for switch, clause in zip(switches, clauses, strict=True) if switch in needed]


def first_success(attempts: Sequence[Attempt], script: Callable[[Attempt], str]) -> int:
    """The position of the first attempt in which Z3 answers unsat, or NO_ATTEMPT.

    The answer sat is no counterexample, since an attempt may have only some of the axioms of counting. It shows that
    these axioms are too weak, so later attempts are skipped unless they have more.
    """
    too_few_axioms = -1
    for position, attempt in enumerate(attempts):
        if attempt.counting > too_few_axioms:
            result = check(script(attempt), attempt)
            if result == z3.unsat:
                return position
            if result == z3.sat:
                too_few_axioms = attempt.counting
    return NO_ATTEMPT


RESULTS: Final[dict[tuple[bytes, int, int, Options, bool], z3.CheckSatResult]] = {}
"""By the digest of the script. The proofs of two assignors that share code ask thousands of queries twice."""


def check(script: str, attempt: Attempt, shared: z3.Context | None = None) -> z3.CheckSatResult:
    """Ask Z3, in a new context unless one is given. A failure in a shared context says nothing about a new one."""
    rlimit, seed, (_, options), _ = attempt
    key = hashlib.sha256(script.encode()).digest(), rlimit, seed, options, shared is None
    if key not in RESULTS:
        solver = z3.SimpleSolver(ctx=shared or z3.Context())
        solver.set(rlimit=rlimit, random_seed=seed, ctrl_c=False, **dict(options))
        solver.from_string(script)
        RESULTS[key] = solver.check()
    return RESULTS[key]


def is_counting(term: Term) -> bool:
    return term.operator in ("count", "total")


@lru_cache(maxsize=terms.CACHED_FORMULAS_MAX)
def has_counting(formula: Term) -> bool:
    return any(map(is_counting, terms.subterms_of_query([formula])))


def cases_by_counts(formulas: Sequence[Term], splits: int) -> Iterator[Sequence[Term]]:
    """Split a query by the conditions that choose between counts. Each count that drops out saves many axioms."""
    parts = terms.subterms_of_query(formulas) if any(map(has_counting, formulas)) else ()
    choices = (term for term in parts if term.operator == "if" and not term.arguments[0].free)
    choice = next((term for term in choices if any(map(is_counting, term.arguments[1:]))), None)
    if choice is None or splits == 0:
        yield formulas
        return
    condition = choice.arguments[0]
    for fact, value in ((condition, terms.TRUE), (terms.not_(condition), terms.FALSE)):
        yield from cases_by_counts([*(terms.replace(one, {condition: value}) for one in formulas), fact], splits - 1)


def negation_of(goal: Term) -> Iterator[Term]:
    """Formulas that have a model exactly if the negation has one. Its outer variables become constants."""
    for part in terms.conjuncts(terms.not_(goal)):
        if part.operator == "not" and part.arguments[0].operator == "forall":
            bound, body = part.arguments[0].arguments
            yield from negation_of(terms.substitute(body, {bound: Symbol("some", bound.sort)()}))
        else:
            yield part
