"""Clients: batching, retries with backoff, and backpressure.

pytest tests/guarantees -k CLI-1
"""

import pytest

from tests.guarantees.cases import checks_of


@pytest.mark.parametrize("check", checks_of("CLI"))
def test_evidence(check, verify):
    verify(check)
