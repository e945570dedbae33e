"""Aims runs at an edit of the model: the saved runs of its guards, and the fuzzers of its components."""

from collections.abc import Container, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from logproof.checkers.reference.bugs import all_bugs, further_runs
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.verify.check import GuaranteeCheck
from logproof.checkers.verify.fuzzing import check_of_extra_seeds, check_without_bug, seeds_of
from logproof.checkers.verify.results.costs import expected_seconds
from logproof.checkers.verify.results.kept_results import KeptResults
from logproof.checkers.verify.results.model_changes import ModelChanges
from logproof.checkers.verify.results.runner import FollowUp, Result

SECONDS_OF_EXTRA_SEEDS: Final = 24
"""By the recorded costs, so that each machine takes the same seeds."""
FUZZERS_WITH_EXTRA_SEEDS: Final = 4
EXTRA_SEEDS_MAX: Final = 2000
"""For one fuzzer."""


def component_of(check: GuaranteeCheck) -> str | None:
    """The fuzzer whose seeds a check runs, if it is that of a component."""
    name, _ = seeds_of(check) or (None, ())
    return None if name is None or FUZZERS[name].is_whole_system else name


def drives_edit(fuzzer: str | None, changes: ModelChanges) -> bool:
    return fuzzer is not None and not FUZZERS[fuzzer].drives.isdisjoint(changes.edited_files)


def mark_urgent(checks: Sequence[GuaranteeCheck], changes: ModelChanges) -> list[GuaranteeCheck]:
    """An empty cache does not know which functions a check executes. The files that a fuzzer drives are a hint."""
    return [replace(check, is_urgent=True) if drives_edit(component_of(check), changes) else check for check in checks]


def checks_of_guards(changes: ModelChanges, ids: Container[str]) -> list[GuaranteeCheck]:
    """The saved run of each bug whose switch a changed function reads, or did read, is replayed without the bug."""
    runs = (*all_bugs(), *further_runs())
    return [check_without_bug(run) for run in runs if run.name in changes.attributes and run.guarantee in ids]


def extra_seeds(checks: Sequence[GuaranteeCheck], changes: ModelChanges, kept: KeptResults) -> FollowUp:
    """Further seeds for the components that execute an edit. That is known when their usual seeds have run."""
    names = (check.name for check in checks if component_of(check) and check.effort == "quick")
    return FollowUp(frozenset(names if changes.edited_files else ()), partial(checks_of_extra_seeds, changes, kept))


def checks_of_extra_seeds(changes: ModelChanges, kept: KeptResults, results: Sequence[Result]) -> list[GuaranteeCheck]:
    """Some fuzzers share the time equally: first those that drive an edited file, and then those with short runs."""
    if any(result.outcome.is_violation for result in results):
        return []
    checks = [result.check for result in results]
    reaching = (check for check in checks if executes_edit(check, changes, kept))
    costs = {name: seconds_per_seed(name, checks) for name in filter(None, map(component_of, reaching))}
    by_promise = sorted(costs, key=lambda name: (not drives_edit(name, changes), costs[name], name))
    chosen = by_promise[:FUZZERS_WITH_EXTRA_SEEDS]
    counts = {name: round(SECONDS_OF_EXTRA_SEEDS / len(chosen) / costs[name]) for name in chosen}
    return [check_of_extra_seeds(name, min(max(count, 1), EXTRA_SEEDS_MAX)) for name, count in counts.items()]


def executes_edit(check: GuaranteeCheck, changes: ModelChanges, kept: KeptResults) -> bool:
    """Without a record of the used functions, as on macOS, the files that the fuzzer drives decide."""
    used = kept.used_functions(check.name)
    return changes.is_reached_by(used) if used else drives_edit(component_of(check), changes)


def seconds_per_seed(fuzzer: str, checks: Sequence[GuaranteeCheck]) -> float:
    own_checks = sorted((check for check in checks if component_of(check) == fuzzer), key=lambda check: check.name)
    seed_count = sum(len(seeds) for _, seeds in filter(None, map(seeds_of, own_checks)))
    return sum(expected_seconds(check.name) for check in own_checks) / seed_count
