"""Each injectable bug says whether Apache Kafka has its guard."""

import re
from zipfile import ZipFile

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.checkers.simulator.bugs import FACTS, bugs_with
from logproof.specs.catalogue.findings import CURRENT_KAFKA, FINDINGS, KAFKA
from logproof.systems.kafka_install import installed_jars


def test_each_bug_names_a_guard_of_kafka_or_says_that_it_is_lacking():
    assert [name for name, facts in FACTS.items() if not facts.keys() & {"kafka_guard", "finding", "kafka_lacks"}] == []
    assert bugs_with("finding").keys() & bugs_with("kafka_lacks").keys() == set()
    assert set(bugs_with("finding").values()) <= {finding.name for finding in FINDINGS if finding.system == KAFKA}


@pytest.mark.real
def test_each_guard_is_a_name_in_a_class_of_the_release():
    try:
        jars = installed_jars(CURRENT_KAFKA)
    except UserError as error:
        pytest.skip(str(error))
    missing = {tuple(guard.split(".")) for guard in bugs_with("kafka_guard").values()}
    for path in jars.glob("kafka*.jar"):
        with ZipFile(path) as jar:
            for file in jar.namelist():
                name = re.split("[/$]", file.removesuffix(".class"))[-1]
                missing -= {
                    (owner, method) for owner, method in missing if owner == name and method.encode() in jar.read(file)
                }
    assert missing == set()
