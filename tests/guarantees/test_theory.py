"""The mathematics: CAP, vector clocks, queues, and entropy.

pytest tests/guarantees -k CAP-1
"""

import pytest

from tests.guarantees.cases import checks_of


@pytest.mark.parametrize("check", checks_of("THEORY"))
def test_evidence(check, verify):
    verify(check)
