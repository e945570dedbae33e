"""Whole runs on Apache Kafka, kfake and Tansu, which must show their findings and nothing else."""

from pathlib import Path

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.specs.catalogue.findings import FINDINGS
from logproof.systems.kafka_install import VERSION, installed_jars, java
from logproof.systems.reproductions.other_brokers import options_of
from tests.command_line import logproof, logproof_json

pytestmark = pytest.mark.real
OF_APACHE_KAFKA = """
TXN-1 retry_not_recognized in stop; idempotent retry 2   # suspended-producer
TXN-1 retry_not_recognized in kill sometimes
TXN-2 successor_fenced in txn-a zombie-init              # fenced-successor
TXN-2 successor_fenced in txn2-a zombie-init
"""
OF_ONE_NODE = """
TXN-5 hanging_transaction in kill sometimes              # skipped-marker
TXN-5 hanging_transaction in stop sometimes
"""
AS_RECORDED = "group.consumer.assignment.interval.ms=0 group.consumer.assignor.offload.enable=false"
WITH_SCRIPTS = {finding.name: finding for finding in FINDINGS if finding.scripts}


def or_skip(function, *arguments):
    try:
        return function(*arguments)
    except UserError as error:
        pytest.skip(str(error))


def violations(found):
    checks = (check for it in found["guarantees"] for evidence in it["evidence"] for check in evidence["checks"])
    return {it["property"]: it["script"] for check in checks for it in check["violations"]}


@pytest.mark.parametrize(("version", "nodes"), [(VERSION, 1), ("3.9.1", 1), (VERSION, 3)])
def test_apache_kafka_shows_only_its_known_findings(tmp_path, version, nodes):
    jars = or_skip(installed_jars, version)
    voters = ",".join(f"{n}@node-{n}:{{controller_port_{n}}}" for n in range(nodes))
    or_skip(java)
    places = "{node} {port} {directory} {peer_port} {controller_port} {hosts}"
    command = f"{Path(__file__).with_name('kafka.sh')} {jars} {places} {voters} {AS_RECORDED}"
    (known := tmp_path / "known").write_text(OF_APACHE_KAFKA + OF_ONE_NODE * (nodes == 1))
    options = "--start", command, "--nodes", nodes, "--expected-failures", known
    if version == VERSION:
        options += ("--strict",)
    code, lines = logproof("verify", "--scripts", tmp_path, *options)
    print(*lines, sep="\n")
    assert code == 0
    assert [" holds " in line for line in lines if line.startswith("GRP")] == [True] * 5


@pytest.mark.parametrize("system", sorted({it.system for it in WITH_SCRIPTS.values()}))
def test_a_run_finds_each_finding_and_tells_it_in_ten_steps(tmp_path, system):
    options = or_skip(options_of, system)
    broker = "--start", options.start, *["--in-memory"] * options.in_memory
    found = violations(logproof_json("verify", "--scripts", tmp_path, *broker, "--quick")[1])
    assert {it.violates for it in WITH_SCRIPTS.values() if it.system == system} <= set(found)
    assert max(map(len, found.values())) <= 10
