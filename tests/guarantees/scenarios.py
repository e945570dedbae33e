"""Names the clause of a scenario, and the injected bug with which the scenario must fail."""

from collections.abc import Callable
from typing import NamedTuple

import pytest

from logproof.specs.catalogue.guarantees import guarantee_id


class ClauseScenario(NamedTuple):
    """`test_scenarios.py` runs each with its bug."""

    clause: str
    bug: str | None
    test: Callable[[], None]


def scenario(clause_id, *, fails_with):
    """`-k` selects the test by its clause or guarantee. `fails_with` is None if no injectable bug breaks the clause."""

    def mark(test):
        test.scenario = ClauseScenario(clause_id, fails_with, test)
        return pytest.mark.guarantees(guarantee_id(clause_id))(test)

    return mark
