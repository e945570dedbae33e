"""The invariant of the idempotent producer is also inductive at given sizes."""

import pytest

from logproof.checkers.prove.proofs.idempotent_producer import producer_theorem
from logproof.specs.language.instance import FIXED
from tests.checkers.prove.proofs.given_sizes import failures_of


@pytest.mark.deep
def test_every_step_is_inductive():
    assert failures_of(producer_theorem(FIXED), replicas=5) == []
