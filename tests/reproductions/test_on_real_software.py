"""Each finding on the unmodified software. Its cases share one cluster, whose start takes longer than most rounds."""

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.reproductions.catalogue import reproduction_of
from logproof.reproductions.rounds import Request, reproduce
from logproof.specs.findings import FINDINGS
from logproof.systems.brokers.kafka_install import VERSION, installed_jars, java


def outcome_of(result):
    if result.was_seen:
        return "seen"
    return "clean" if result.is_clean else result.problem or result.lines


@pytest.mark.real
@pytest.mark.parametrize("finding", FINDINGS, ids=lambda finding: finding.name)
def test_a_finding_is_seen_and_its_control_and_remedy_are_clean(finding):
    reproduction = reproduction_of(finding)
    try:
        if "Apache Kafka" in reproduction.describe(VERSION):
            installed_jars()
            java()
    except UserError as error:
        pytest.skip(str(error))
    expected = {"control": "clean", "bug": "seen"}
    if reproduction.has_remedy:
        expected["remedy"] = "clean"
    results = reproduce(reproduction, Request(VERSION, list(expected)), print)
    assert dict(zip(expected, map(outcome_of, results), strict=True)) == expected
