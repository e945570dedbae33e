"""Each finding on the unmodified software. Its cases share one cluster, whose start takes longer than most rounds."""

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.reproductions.catalogue import reproduction_of
from logproof.reproductions.rounds import Request, reproduce
from logproof.specs.findings import FINDINGS
from logproof.systems.brokers.kafka_install import VERSION, installed_jars, java

ATTEMPTS = 3
"""Some findings are races, so a round may miss its moment. One with a violation is never repeated."""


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
    results = {}
    due = list(expected)
    for _ in range(ATTEMPTS):
        results |= zip(due, reproduce(reproduction, Request(VERSION, due), print), strict=True)
        due = [case for case, result in results.items() if result.problem or (case == "bug" and result.is_clean)]
        if not due:
            break
    assert {case: outcome_of(result) for case, result in results.items()} == expected
