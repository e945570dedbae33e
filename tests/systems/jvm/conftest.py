"""The programs of these tests, compiled by the JDK that JAVA_HOME or the path names."""

from pathlib import Path

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.systems.kafka_install import compile_java, installed_jars, java


@pytest.fixture(scope="session")
def classes(tmp_path_factory):
    folder = tmp_path_factory.mktemp("classes")
    try:
        java()
        jars = installed_jars()
    except UserError as error:
        pytest.skip(str(error))
    for source in Path(__file__).with_name("programs").glob("*.java"):
        compile_java(source, jars, folder)
    return folder
