"""What `logproof verify ID` says of the main specs: how many runs their proofs cover, and what is only a guard."""

from collections.abc import Iterator, Sequence

from logproof.checkers.results.quantity import quantity
from logproof.checkers.verify.results.clause_specs import specs_of
from logproof.checkers.verify.results.coverage import Coverage
from logproof.checkers.verify.results.runner import Result
lazy from logproof.checkers.verify.results.main_spec_runs import MainSpecRuns, count_main_spec_runs


def describe_main_specs(coverage: Coverage, results: Sequence[Result]) -> Iterator[str]:
    """A line for each main spec that the reference has followed for the guarantee, and one for mere guards."""
    clauses = coverage.guarantee.clauses
    followed = {name for clause in clauses for name in specs_of(clause.id, coverage, results).followed}
    if not followed:
        return
    for name, counts in count_main_spec_runs(results).items():
        if name in followed and counts.runs:
            yield f"within the proof of {name}: {describe_share(counts)}"
    for spec in dict.fromkeys(clause.only_guard_of for clause in clauses):
        if spec and (guards := [clause.id for clause in clauses if clause.only_guard_of == spec]):
            yield (
                f"only a guard: {spec} demands {' and '.join(guards)} of each step. So its proof repeats that guard, "
                "and only runs and smaller specs show that a protocol keeps it."
            )


def describe_share(counts: MainSpecRuns) -> str:
    """For example: `8 of 10 runs (80%), besides 1 excused run; in 2 runs, broker_restart is not proved`."""
    unexcused = counts.runs - counts.excused
    share = f"{counts.within_proof:,} of {quantity(unexcused, 'run')}"
    if unexcused:
        share += f" ({100 * counts.within_proof // unexcused}%)"
    if counts.excused:
        share += f", besides {quantity(counts.excused, 'excused run')}"
    reasons = (f"in {quantity(runs, 'run')}, {reason}" for reason, runs in counts.outside_proof.items())
    return "; ".join((share, *reasons))
