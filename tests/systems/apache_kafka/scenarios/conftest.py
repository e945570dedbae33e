"""All tests of this folder that need Apache Kafka share one JVM."""

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.checkers.simulator.scripted.surroundings import DEFAULT_KAFKA, setting
from logproof.systems.apache_kafka.classes.build import find_build
from logproof.systems.kafka_install import java


@pytest.fixture
def on_kafka():
    """Each cluster of the test is on Kafka, as with `pytest --kafka`. The fixture is the build."""
    try:
        java()
        build = find_build()
    except UserError as error:
        pytest.skip(str(error))
    with setting(DEFAULT_KAFKA, build.argument):
        yield build
