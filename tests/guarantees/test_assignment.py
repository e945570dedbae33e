"""Assignment: one owner for each partition, balance, stickiness, and cooperative handover.

pytest tests/guarantees -k ASSIGN-1
"""

import pytest

from tests.guarantees.cases import checks_of


@pytest.mark.parametrize("check", checks_of("ASSIGN"))
def test_evidence(check, verify):
    verify(check)
