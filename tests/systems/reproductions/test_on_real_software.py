"""Each finding on the unmodified software. Its cases share one cluster, whose start takes longer than most rounds."""

import os
import subprocess
import sys

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.specs.catalogue.findings import FINDINGS
from logproof.systems.kafka_install import VERSION, installed_jars, java
from logproof.systems.reproductions.catalogue import reproduction_of
from logproof.systems.reproductions.rounds import Request, reproduce
from tests.tree import ROOT

BY_NAME = {finding.name: finding for finding in FINDINGS}
OWN_PACKAGES = {
    "bytewax-refused-records": ["bytewax==0.21.1"],
    "faust-refused-records": ["faust-streaming==0.15.3", "aiokafka<0.15"],
}
"""These are installed for one process alone, since the other findings need a newer aiokafka."""
ATTEMPTS = 3
"""Some findings are races, so a round may miss its moment. One with a violation is never repeated."""


def outcome_of(result):
    if result.was_seen:
        return "seen"
    return "clean" if result.is_clean else result.problem or result.lines


@pytest.mark.real
@pytest.mark.parametrize("name", BY_NAME)
def test_a_finding_is_seen_and_its_control_and_remedy_are_clean(name, tmp_path):
    if name not in OWN_PACKAGES:
        check_finding(name)
        return
    subprocess.run([sys.executable, "-m", "pip", "install", "--target", tmp_path, *OWN_PACKAGES[name]], check=True)  # noqa: S603
    environment = os.environ | {"PYTHONPATH": str(tmp_path)}
    subprocess.run([sys.executable, "-m", __name__, name], cwd=ROOT, env=environment, check=True)  # noqa: S603


def check_finding(name):
    reproduction = reproduction_of(BY_NAME[name])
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


if __name__ == "__main__":
    check_finding(sys.argv[1])
