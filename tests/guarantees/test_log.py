"""The log: one order in a partition, crash recovery, indexes, compaction, retention, the format, and reads.

pytest tests/guarantees -k LOG-1
"""

import pytest

from tests.guarantees.cases import checks_of


@pytest.mark.parametrize("check", checks_of("LOG"))
def test_evidence(check, verify):
    verify(check)
