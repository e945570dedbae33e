"""After an edit of the model, runs single seeds that reach the edit, before any check is planned.

The fuzzers of the edited component come first, since a run of theirs is much shorter than one of a whole cluster.
They run in the main process, so a violation shows within seconds. They never give evidence: the checks follow.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import chain, count
from typing import Final

from logproof.checkers.host.clock import now
from logproof.checkers.host.time_limit import TimeIsUp, time_limit
from logproof.checkers.reference.driven_code import driven_files, guarantees_resting_on
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.search.table import Entry
from logproof.checkers.search.turns import Candidate, Turns
from logproof.checkers.search.watched_calls import record_calls
from logproof.checkers.verify.fuzzing import check_of_seeds
from logproof.checkers.verify.results.model_changes import SHARE_OF_SAME_FILE, FuzzerRecord, ModelChanges
from logproof.checkers.verify.results.runner import Result, run_one

BUDGET_OF_COMPONENTS: Final = 20_000
"""In the units of `cost_of_a_run`: 200 runs of `replicas`, or 2,000 of `elections`."""
BUDGET_OF_CLUSTERS: Final = 8_000
"""20 runs of `cluster`."""
PROBING_SEED: Final = 1
"""The run that shows what a fuzzer of a component calls, if no earlier `verify` has recorded that."""
BUDGET_FOR_AN_EASIER_STORY: Final = 2_000
"""After a violation at an internal topic, the search goes on for so long to find one at a topic of the user."""
FIRST_FRESH_SEED: Final = 30_002
"""No budget has these seeds, so the time is not spent twice."""


def find_first_violation(changes: ModelChanges, guarantees: frozenset[str], seconds_max: float) -> Result | None:
    """The result of the first seed that fails, among those of the fuzzers that can examine some guarantees."""
    deadline = now() + seconds_max
    components = Turns(list(component_candidates(changes, guarantees, deadline)), BUDGET_OF_COMPONENTS)
    clusters = Turns(list(cluster_candidates(changes, guarantees)), BUDGET_OF_CLUSTERS)
    return run_turns(components, deadline) or run_turns(clusters, deadline)


def run_turns(turns: Turns, deadline: float) -> Result | None:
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


def component_candidates(changes: ModelChanges, guarantees: frozenset[str], deadline: float) -> Iterator[Candidate]:
    """The fuzzers of components that drive or call an edited file."""
    records = changes.read_records()
    edited_files = changes.files | {function.partition(":")[0] for function in changes.functions}
    for name, fuzzer in FUZZERS.items():
        if fuzzer.is_whole_system or not guarantees_resting_on(name) & guarantees or now() >= deadline:
            continue
        record = records.get(name) or probe(fuzzer, deadline)
        called = chain.from_iterable(record.functions_by_seed.values())
        if edited_files & driven_files(name).union(function.partition(":")[0] for function in called):
            candidate = candidate_of(fuzzer, record, changes)
            candidate.share = max(candidate.share, SHARE_OF_SAME_FILE)
            yield candidate


def probe(fuzzer: Entry, deadline: float) -> FuzzerRecord:
    check = check_of_seeds(fuzzer.name, range(PROBING_SEED, PROBING_SEED + 1))
    with record_calls() as functions, suppress(TimeIsUp), time_limit(deadline - now()):
        run_one(check.run)
    return FuzzerRecord(functions_by_seed={PROBING_SEED: tuple(sorted(functions))})


def cluster_candidates(changes: ModelChanges, guarantees: frozenset[str]) -> Iterator[Candidate]:
    """The fuzzers of whole clusters that are known to reach the edit."""
    for name, record in sorted(changes.read_records().items()):
        fuzzer = FUZZERS.get(name)
        if fuzzer and fuzzer.is_whole_system and fuzzer.guarantees & guarantees and changes.reaching_seeds(record):
            yield candidate_of(fuzzer, record, changes)


def candidate_of(fuzzer: Entry, record: FuzzerRecord, changes: ModelChanges) -> Candidate:
    """A fuzzer begins with its recorded seeds that reach the edit, and has their share."""
    reaching = sorted(changes.reaching_seeds(record))
    return Candidate(fuzzer, chain(reaching, count(FIRST_FRESH_SEED)), len(reaching) / len(record.functions_by_seed))
