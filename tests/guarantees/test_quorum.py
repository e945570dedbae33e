"""The controller quorum: one leader in an epoch, a durable metadata log, and changes of the voters.

pytest tests/guarantees -k QUO-1
"""

import pytest

from tests.guarantees.cases import checks_of


@pytest.mark.parametrize("check", checks_of("QUO"))
def test_evidence(check, verify):
    verify(check)
