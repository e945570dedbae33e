"""Looks for an injected bug from seeds alone.

That is the only check of a bug without a saved run. And a saved run does not show that any fuzzer gets there.
"""

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Final

from logproof.checkers.host.cache_folder import cache_folder
from logproof.checkers.reference.bugs import COMPONENT_SEEDS_PER_ROUND, all_bugs
from logproof.checkers.reference.fuzzers import is_of_cluster
from logproof.checkers.results.verdict import UserError
from logproof.checkers.results.violation import IsWanted, Violation
from logproof.checkers.search.one_property import running_on
from logproof.checkers.search.report import report_failure
from logproof.checkers.search.seeds import FailingRun, run_seed
from logproof.checkers.search.subject import Subject
from logproof.checkers.simulator.bugs import FACTS, bugs_with
from logproof.checkers.verify.bug_table import injectable_bugs
from logproof.checkers.verify.check import CheckOutcome, GuaranteeCheck, simulated
from logproof.checkers.verify.subjects import SUBJECTS
from logproof.specs.catalogue.guarantees import CLAUSES

NOT_FOUND_FROM_SEEDS: Final = frozenset(bugs_with("missed_by_seeds") | bugs_with("needs_another_bug"))
"""A search for one of these bugs would go through all seeds in vain, which takes minutes."""


def search_for(bug: str, is_wanted: IsWanted | None = None) -> tuple[Subject, FailingRun] | None:
    """The first run that fails with a bug and passes without it, among the seeds that `--deep` gives its fuzzers.

    With `is_wanted`, the runs go on past all other violations.
    """
    if bug in NOT_FOUND_FROM_SEEDS:
        return None
    runs = [(name, seed) for name in injectable_bugs()[bug].fuzzers for seed in range(SUBJECTS[name].seeds.deep)]
    for name, seed in sorted(runs, key=turn_of):
        subject = SUBJECTS[name].with_bug(bug)
        if is_wanted is not None:
            subject = running_on(is_wanted, subject)
        _, failure = run_seed(subject, seed)
        if failure is not None and (is_wanted is None or is_wanted(failure.violation)):
            _, failure_without_bug = run_seed(SUBJECTS[name].with_bug(), seed)
            return (subject, failure) if failure_without_bug is None else None
    return None


def turn_of(run: tuple[str, int]) -> int:
    """The order of the runs. It gives a fuzzer of a component about as much time as one of the cluster."""
    name, seed = run
    return (seed + 1) * COMPONENT_SEEDS_PER_ROUND if is_of_cluster(SUBJECTS[name]) else seed


def save_run_of(bug: str) -> Path | None:
    """Find and shrink a run of a bug, and save it in the cache. None if there is no such bug. Raises UserError."""
    if bug not in injectable_bugs():
        return None
    clause = FACTS[bug].get("breaks") if bug in FACTS else None
    found = search_for(bug, partial(is_violation_of, clause, FACTS[bug].get("violates", "")) if clause else None)
    if found is None:
        raise UserError(f"{bug}: no seed shows this bug alone. {injectable_bugs()[bug].description}")
    path = cache_folder() / f"{bug}.json"
    report_failure(*found).save(path)
    return path


def is_violation_of(clause: str, part_of_name: str, violation: Violation) -> bool:
    return clause in (violation.clause, violation.guarantee) and part_of_name in violation.property


def find_from_seeds(bug: str, clause: str = "", part_of_name: str = "") -> CheckOutcome:
    """Search for any violation, or for one of a clause by a property whose name has some part."""
    found = search_for(bug, partial(is_violation_of, clause, part_of_name) if clause else None)
    if found is None:
        fuzzers = ", ".join(injectable_bugs()[bug].fuzzers)
        fails = " ".join(filter(None, ("violates", clause, part_of_name))) if clause else "fails"
        return CheckOutcome("unknown", "", f"no seed of {fuzzers} {fails} only with the bug {bug}", caught=bug)
    subject, run = found
    summary = f"caught by seed {run.seed} of {subject.name}: {run.violation}"
    return CheckOutcome("violated", summary, caught=bug, violated=(run.violation.clause, run.violation.property))


def checks() -> Iterator[GuaranteeCheck]:
    """A check in place of each saved run that a bug with a clause lacks, and a deep check for each saved run.

    The controls of the fuzzers are found from seeds in any budget.
    """
    saved = {bug.name for bug in all_bugs()}
    for name, clause in bugs_with("breaks").items():
        if clause not in CLAUSES:
            raise UserError(
                f"the bug {name} has breaks={clause!r}; that must be the id of a clause, such as OFF-1.kept"
            )
        if name not in saved:
            yield GuaranteeCheck(
                name=f"bug-{name}",
                group=f"bug-{name}",
                command=f"pytest tests/guarantees --bug {name}",
                evidence=(simulated(clause, ""),),
                run=partial(find_from_seeds, name, clause, FACTS[name].get("violates", "")),
                effort="gate",
                family="clusters",
                is_control=True,
            )
    for bug in all_bugs():
        if bug.name in NOT_FOUND_FROM_SEEDS:
            continue
        name = f"bug-{bug.name}-from-seeds"
        yield GuaranteeCheck(
            name=name,
            group=name,
            command=f"pytest tests/guarantees --bug {bug.name}",
            evidence=(simulated(bug.guarantee, bug.breaks),),
            run=partial(find_from_seeds, bug.name),
            effort="deep",
            family="clusters",
        )
