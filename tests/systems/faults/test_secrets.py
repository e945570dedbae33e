"""No report and no saved file has a secret of the user's command."""

import sys
from pathlib import Path

import pytest

from logproof.systems.faults import secrets
from logproof.systems.faults.secrets import note_secrets, program_name, without_secrets
from tests.command_line import logproof
from tests.tree import ROOT

SECRET = "made-up-4711"  # noqa: S105


@pytest.fixture(autouse=True)
def _fresh(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(secrets, "_secrets", set())


@pytest.mark.parametrize(
    ("command", "environment"),
    [
        (["worker"], {"API_TOKEN": SECRET}),
        (["worker"], {"STORE": f"postgres://app:{SECRET}@store/orders"}),
        (["sh", "-c", f"STORE_PASSWORD={SECRET} broker --port 1"], {}),
        (["sh", "-c", f"broker --client-secret '{SECRET}'; true"], {}),
        (["java", f"-Dssl.key.password={SECRET}", "Main"], {}),
        (["worker", "--api-key", SECRET], {}),
        (["worker", f'sasl.jaas.config=Plain required username="app" password="{SECRET}";'], {}),
    ],
)
def test_a_secret_is_taken_out_of_what_a_program_has_printed(command, environment):
    note_secrets(command, environment | {"LOG_LEVEL": "debug"})
    assert without_secrets(f"debug: login with {SECRET} failed") == "debug: login with *** failed"


def test_a_program_is_named_without_its_arguments():
    Path("consumer.py").touch()
    assert program_name(["env", f"A={SECRET}", "/usr/bin/python", "-u", "consumer.py", SECRET]) == "python consumer.py"


def assert_no_secret_in(*names):
    texts = [Path(name).read_text() for name in names]
    assert all(texts)
    assert not any(SECRET in text for text in texts)


def test_the_reports_on_a_broker():
    start = (
        f"PASSWORD={SECRET}; echo $PASSWORD; cd {ROOT}; exec {sys.executable} -m tests.systems.blackbox.served {{port}}"
    )
    logproof("verify", "LOG-8", "--quick", "--in-memory", "--start", start, "--html", "a.html", "--junit", "a.xml")
    assert_no_secret_in("a.html", "a.xml")
    assert "--start COMMAND" in Path("a.html").read_text()


def test_the_files_of_an_assignor():
    Path("consumer.py").write_text(
        "import os\nfrom confluent_kafka import Consumer\n"
        "consumer = Consumer({'bootstrap.servers': os.environ['KAFKA_BOOTSTRAP_SERVERS'], 'group.id': 'g'})\n"
        "consumer.subscribe(['t'])\nwhile True:\n    consumer.poll(0.05)\n"
    )
    options = "--promise", "sticky", "--max-seconds", 15, "--env", f"A={SECRET}", "--save", "a.json", "--html", "a.html"
    code, lines = logproof("assignor", *options, "--", sys.executable, "consumer.py", SECRET)
    assert code == 1
    assert SECRET in lines[-1], "the terminal has the command that repeats it"
    assert_no_secret_in("a.json", "a.html")


def test_the_page_of_an_application():
    files = ROOT / "tests/released/057de068/files"
    scenario = "--simulate", "--scenario", files / "simulated.json"
    code, _ = logproof("app", *scenario, "--html", "a.html", "--", sys.executable, files / "latest.py", "-p", SECRET)
    assert code == 1
    assert_no_secret_in("a.html")
