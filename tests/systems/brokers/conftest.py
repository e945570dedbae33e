"""What the tests of real brokers share."""

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.systems.record.catalogue import find_system


@pytest.fixture(scope="session")
def installed_kafka():
    try:
        find_system("kafka").check_ready()
    except UserError as error:
        pytest.skip(str(error))
