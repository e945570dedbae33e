"""The model against what Apache Kafka and its clients have written or computed, and against other oracles."""

import pytest


def supports(guarantees):
    """The marks of a module whose tests fail for these guarantees. Their ids are in the ids of the tests."""
    return [pytest.mark.usefixtures("guarantees"), pytest.mark.parametrize("guarantees", [guarantees])]
