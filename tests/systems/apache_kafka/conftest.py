"""The Apache Kafka whose classes the `real` tests drive."""

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.systems.apache_kafka.classes.build import find_build
from logproof.systems.kafka_install import java
from tests.systems.apache_kafka.classes.agent import ControlAgent


@pytest.fixture(scope="session")
def kafka_build():
    try:
        java()
        return find_build()
    except UserError as error:
        pytest.skip(str(error))


@pytest.fixture(scope="session")
def agent(kafka_build, tmp_path_factory):
    try:
        return ControlAgent(kafka_build, tmp_path_factory.mktemp("agent"))
    except FileNotFoundError:
        pytest.skip("mvn is not on the path")
