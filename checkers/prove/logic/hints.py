"""What has refuted each query of a proof, so that the next run need not search for it again.

Z3 needs only about a tenth of a query's clauses, and most of its time goes to the others and to attempts that fail. So
a hint has the attempt that succeeded, and the *core*: the digests of the clauses that it has needed.

A hint proves nothing. Z3 refutes the core's clauses again in each run, and they are taken from today's query. If that
fails, it gets the whole query, and a proof that fails with its hints is repeated without them. A hint is found by the
query's last formula, which is a part of its goal. So it survives each edit that leaves the clauses of its core alone.

A file of hints is a JSON object. Each key is the digest of a goal, and has a list of hints such as "2 0a1f3 77c02":
the position of the attempt, and the core. The key "unproved" lists the queries that no attempt has refuted.
"""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Final, NamedTuple

import z3

UNPROVED: Final = "unproved"
Table = Mapping[str, Sequence[str]]
Options = tuple[tuple[str, object], ...]
SMALL_RLIMIT: Final = 40_000


class Hint(NamedTuple):
    """The position of an attempt, and the digests of the clauses that it has needed."""

    position: int
    core: frozenset[str]

    def __str__(self) -> str:
        return " ".join((str(self.position), *sorted(self.core)))


class Hints:
    """The stored hints of one proof, and the solvers that its small queries share.

    A wrong hint can't prove a false goal. It only selects clauses of the query, and if a subset of the clauses is
    unsatisfiable, so is the query. One goal may have several hints, since it may occur with different hypotheses.

    The given table is never changed. `used` returns its successor, without the hints that no query has needed.
    """

    def __init__(self, table: Table, *, learns: bool = False, is_hasty: bool = False, is_control: bool = False) -> None:
        """With `learns`, a query without a hint gets one, which takes as long again.

        With `is_hasty`, such a query gets only the attempts of `USUAL` effort.

        With `is_control`, the queries are those of an injected bug, which no stored core may fit. So all clauses of a
        query are also tried as its core, and a fault in the use of cores shows as a proof of something false.
        """
        self.is_control = is_control
        self.is_hasty = is_hasty
        self.learns = learns
        self._table = table
        self._unproved = frozenset(table.get(UNPROVED, ()))
        self._used: dict[str, set[str]] = {}
        self._solvers: dict[Options, z3.Solver] = {}

    def for_goal(self, goal: str) -> list[Hint]:
        """The stored and the newly learned hints for the digest of a goal. Malformed entries are skipped."""
        texts = dict.fromkeys((*self._table.get(goal, ()), *sorted(self._used.get(goal, ()))))
        entries = (text.partition(" ") for text in texts)
        return [Hint(int(first), frozenset(rest.split())) for first, _, rest in entries if first.isdecimal()]

    def is_unproved(self, query: str) -> bool:
        """Whether all attempts at a query have failed before. The prover then skips them, and may split the query."""
        return query in self._unproved

    def keep(self, key: str, entry: object) -> None:
        self._used.setdefault(key, set()).add(str(entry))

    def used(self) -> dict[str, list[str]]:
        """The table of the hints that have helped or were learned so far."""
        return {key: sorted(entries) for key, entries in sorted(self._used.items())}

    @cached_property
    def context(self) -> z3.Context:
        """The easy queries of the proof share a context, since a new one takes longer than they do."""
        return z3.Context()

    def refutes_at_once(self, script: str, options: Options) -> bool:
        """Whether a shared solver quickly refutes a script. Creating a solver takes longer than most cores do."""
        if options not in self._solvers:
            self._solvers[options] = z3.SimpleSolver(ctx=z3.Context())
            self._solvers[options].set(rlimit=SMALL_RLIMIT, ctrl_c=False, **dict(options))
        solver = self._solvers[options]
        solver.push()
        try:
            solver.add(z3.parse_smt2_string(script, ctx=solver.ctx))
            return bool(solver.check() == z3.unsat)
        finally:
            solver.pop()
