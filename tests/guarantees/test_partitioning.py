"""Partitioning: murmur2, the balance of keys, consistent hashing, and the placement of replicas.

pytest tests/guarantees -k PART-1
"""

import pytest

from tests.guarantees.cases import checks_of


@pytest.mark.parametrize("check", checks_of("PART"))
def test_evidence(check, verify):
    verify(check)
