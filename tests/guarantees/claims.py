"""The steps of a test of one clause. Each runs a check of `verify`, which must be about that clause."""

from collections.abc import Callable
from dataclasses import dataclass

import pytest

from logproof.checkers.verify.fuzzing import check_of_seeds
from logproof.specs.catalogue.guarantees import guarantee_id
from tests.guarantees.cases import CHECKS

CHECKS_BY_NAME = {check.name: check for check in CHECKS}
FURTHER_SEEDS = range(1000, 1200)
"""For a step that the first seeds of a fuzzer don't take."""


def clause(clause_id):
    """Gives a test the fixture `claim` for a clause. `-k` selects the test by that clause, and by its guarantee."""
    case = pytest.param(clause_id, marks=pytest.mark.guarantees(guarantee_id(clause_id)))
    return pytest.mark.parametrize("claim", [case], indirect=True)


@dataclass(frozen=True)
class Claim:
    """A clause, and the kinds of evidence that a test can demand for it."""

    clause: str
    run: Callable
    """Returns the outcome of a check, and fails the test if the check does not pass."""

    def is_explored(self, spec, rule):
        """A property of a spec states the clause, and holds in every state at the spec's bounds."""
        check = CHECKS_BY_NAME[spec]
        assert (self.clause, rule) in {(evidence.clause, evidence.property) for evidence in check.evidence}
        self.run(check)

    def is_checked_by(self, name):
        """The check of `verify` with a name supports the clause, and passes."""
        check = CHECKS_BY_NAME[name]
        assert self.clause in {evidence.clause for evidence in check.evidence}
        self.run(check)

    def is_proved(self, proof):
        """Z3 proves the clause for every size."""
        self.is_checked_by(f"proof-{proof}")

    def is_kept_in(self, fuzzer, step):
        """In the runs of a fuzzer, the reference takes an action as its spec does, or keeps a hand-written rule."""
        further = (check_of_seeds(fuzzer, range(seed, seed + 1)) for seed in FURTHER_SEEDS)
        for check in (CHECKS_BY_NAME[f"fuzz-{fuzzer}-0"], *further):
            if (self.clause, step) in {(cases.clause, cases.property) for cases in self.run(check).examined}:
                return
        pytest.fail(f"no run of {fuzzer} has examined {step} for {self.clause}")

    def is_broken_by(self, bug):
        """With an injected bug, the reference violates this very clause."""
        violated_clause, _ = self.run(CHECKS_BY_NAME[f"bug-{bug}"]).violated
        assert violated_clause == self.clause

    def is_refused_with(self, spec, bug):
        """With an injected bug, a spec refuses a step for this very clause, as one of its parts does for another."""
        violated_clause, _ = self.run(CHECKS_BY_NAME[f"control-of-{spec}-{bug}"]).violated
        assert violated_clause == self.clause
