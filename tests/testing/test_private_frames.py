"""The report of a failed test has no secret that the test has given to logproof."""

import re
import subprocess
import sys

import pytest

MODULE = """
import os
import pytest
from logproof import assert_app_holds, program_adapter
from logproof.simulator import start_cluster

def word(number):
    return os.environ["WORD"] + str(number)

@pytest.fixture
def settings():
    return {"sasl.password": word(1), "max.pol.records": "1"}

def test_setting(settings):
    start_cluster("orders", members=1, consumer_settings=settings)

def test_cause():
    try:
        start_cluster("orders", producer_settings={"sasl.login": word(2), "ack": "1"})
    except ValueError as error:
        raise RuntimeError("no cluster") from error

def test_text():
    start_cluster("orders", members=1, consumer_settings="ssl.key.password=" + word(3))

def test_adapter():
    adapter = program_adapter(["sh", "-c", "echo no login with $1 >&2; exit 3", "--token", word(4), word(5)])
    adapter()

def test_library():
    assert_app_holds("worker '" + word(6), input="in", output="out")

def test_without_logproof():
    password = "of the project"
    assert not password
"""
AT_IMPORT = """
import os
from logproof.simulator import start_cluster

start_cluster("orders", members=1, consumer_settings={"sasl.password": os.environ["WORD"], "acs": "1"})
"""


@pytest.mark.one_by_default
@pytest.mark.parametrize("option", ["--tb=long", "--full-trace"])
def test_neither_the_terminal_nor_junit_has_a_secret(option, tmp_path, monkeypatch):
    (tmp_path / "test_calls.py").write_text(MODULE)
    (tmp_path / "test_import.py").write_text(AT_IMPORT)
    monkeypatch.setenv("WORD", "made-up-4711")
    options = option, "--showlocals", "--junitxml=report.xml", "--continue-on-collection-errors", "-p", "no:asyncio"
    done = subprocess.run(  # noqa: S603
        [sys.executable, "-m", "pytest", *options], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    assert "6 failed, 1 error" in done.stdout
    for report in done.stdout, (tmp_path / "report.xml").read_text():
        assert re.findall(".*made-up-4711.*", report) == []
        for kept in "'max.pol.records'", "no login with ***", "No closing quotation", "= 'of the project'":
            assert kept in report
