"""What `logproof verify` runs on the model, in the smallest pieces: one seed of a search, or another check."""

from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from logproof.checkers.search.seeds import run_seeds
from logproof.checkers.verify.catalogue import all_checks
from logproof.checkers.verify.fuzzing import fuzz
from logproof.checkers.verify.seeded_tests import run_seeded_test
from logproof.checkers.verify.subjects import SUBJECTS


class Task(NamedTuple):
    """`run` returns what is wrong, if anything. Tasks of one kind find much the same."""

    name: str
    kind: str
    run: Callable[[], object]


def runs_the_model(check):
    """Proofs are left out, since a probe would branch on symbolic values. So are the checks of injected bugs."""
    if check.effort == "deep" or check.group == "bugs" or "--bug" in check.command:
        return False
    is_control = any(bug in check.name for evidence in check.evidence for bug in evidence.catches)
    is_control |= getattr(check.run, "func", check.run).__name__ == "try_bug"
    return not is_control and (check.may_examine or any(evidence.kind in "SM" for evidence in check.evidence))


def violation_of_seed(subject, seed):
    failure = run_seeds(SUBJECTS[subject].with_bug(), [seed]).failure
    return failure and failure.violation


def failure_of_check(check):
    return check.run().problem


def seeds_of(check):
    """The subject and the seeds of a check, or None if it is no search by seeds."""
    function = getattr(check.run, "func", None)
    if function is run_seeded_test:
        (test,) = check.run.args
        return test.name, range(test.seeds)
    return check.run.args if function is fuzz else None


def all_tasks(*, only_quick=False):
    for check in filter(runs_the_model, all_checks()):
        if check.pairs != "some" or (only_quick and check.effort != "quick"):
            continue
        if search := seeds_of(check):
            subject, seeds = search
            for seed in seeds:
                yield Task(f"{subject}, seed {seed}", subject, partial(violation_of_seed, subject, seed))
        else:
            yield Task(check.name, check.name, partial(failure_of_check, check))
