"""After an edit of the model, runs single seeds that reach the edit, before any check is planned.

They run in the main process, so a violation shows within seconds. They never give evidence: the checks follow.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import chain, count
from typing import Final

from logproof.checkers.evidence.fuzzing import check_of_seeds
from logproof.checkers.evidence.results.model_changes import ModelChanges
from logproof.checkers.evidence.results.runner import Result, run_one
from logproof.checkers.fuzzers.catalogue import FUZZERS
from logproof.checkers.host.clock import now
from logproof.checkers.host.time_limit import TimeIsUp, time_limit
from logproof.checkers.search.turns import Candidate, Turns

BUDGET: Final = 20_000
"""In the units of `cost_of_a_run`: 50 runs of `cluster`, or 200 of `replicas`, or 2,000 of `elections`."""
BUDGET_FOR_AN_EASIER_STORY: Final = 2_000
"""After a violation at an internal topic, the search goes on for so long to find one at a topic of the user."""
FIRST_FRESH_SEED: Final = 30_002
"""No budget has these seeds, so the time is not spent twice."""


def find_first_violation(changes: ModelChanges, guarantees: frozenset[str], seconds_max: float) -> Result | None:
    """The result of the first seed that fails, among those of the fuzzers that can examine some guarantees."""
    turns = Turns(list(candidates_for(changes, guarantees)), BUDGET)
    deadline = now() + seconds_max
    fallback = None
    for candidate, seed in turns:
        if now() >= deadline:
            break
        check = check_of_seeds(candidate.entry.name, range(seed, seed + 1))
        try:
            with time_limit(deadline - now()):
                outcome, seconds = run_one(check.run)
        except TimeIsUp:  # the edit may have made a loop endless
            break
        if outcome.failing_seed is None:
            continue
        failure = Result(replace(check, name=f"fuzz-{candidate.entry.name}-seed-{seed}"), outcome, seconds)
        if not outcome.failing_seed.is_at_internal_topic:
            return failure
        fallback = fallback or failure
        turns.candidates.remove(candidate)
        turns.budget = min(turns.budget, BUDGET_FOR_AN_EASIER_STORY)
    return fallback


def candidates_for(changes: ModelChanges, guarantees: frozenset[str]) -> Iterator[Candidate]:
    """The fuzzers that reach the edit, each with the share of its recorded seeds that do."""
    for name, record in sorted(changes.read_records().items()):
        reaching = sorted(changes.reaching_seeds(record))
        if reaching and name in FUZZERS and FUZZERS[name].guarantees & guarantees:
            share = len(reaching) / len(record.functions_by_seed)
            yield Candidate(FUZZERS[name], chain(reaching, count(FIRST_FRESH_SEED)), share)
