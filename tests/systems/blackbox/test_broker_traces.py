"""`verify --start --spec` checks the steps that the brokers log, across their restarts."""

import json
import shlex
from contextlib import closing
from pathlib import Path

import pytest

from logproof.systems.blackbox.targets import StartedNodes
from logproof.systems.faults.log_file import LogFile
from tests.command_line import logproof, logproof_json
from tests.systems.blackbox.test_verify import SERVE

SEND = {"action": "send", "parameters": {"record": "a"}}
ACKNOWLEDGE = {"action": "acknowledge", "parameters": {"record": "a", "offset": 0}}


@pytest.fixture(autouse=True)
def _in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def options(*steps, redirection=">> {trace}"):
    """For a broker that logs these steps, and half of another one, whenever it starts."""
    Path("steps").write_text("".join(json.dumps(step) + "\n" for step in steps) + '{"action": "se')
    start = f"cat steps {redirection}; {SERVE} > /dev/null"
    return "verify", "OFF-5", "--in-memory", "--start", start, "--spec", "log_contract"


@pytest.mark.parametrize("redirection", [">> {trace}", ""])
def test_right_steps_hold_in_a_file_or_in_the_output(redirection):
    code, result = logproof_json(*options(SEND, ACKNOWLEDGE, redirection=redirection))
    assert (code, result["trace"]["status"]) == (0, "holds")
    assert result["trace"]["reason"].startswith("log_contract allows 2 steps")
    assert not Path("logproof-scripts").exists()


def test_a_wrong_step_fails_the_run_is_saved_and_can_be_expected():
    code, lines = logproof(*options(ACKNOWLEDGE), "--junit", "junit.xml", "--html", "page.html")
    assert code == 1
    assert " ".join(lines[1].split()) == "trace the brokers' own steps violated record_was_sent"
    (refusal,) = (line for line in lines if "does not allow logproof-scripts/traces/trace-0.jsonl:1" in line)
    (command,) = (line.partition(": logproof ")[2] for line in lines if line.startswith("The whole trace"))
    code, again = logproof(*shlex.split(command))
    assert (code, again[0]) == (1, refusal)
    assert "  trace record_was_sent" in lines
    Path("known.txt").write_text("trace record_was_sent\n")
    assert logproof(*options(ACKNOWLEDGE), "--expected-failures", "known.txt")[0] == 0


@pytest.mark.parametrize("steps", [[], [{"action": "send", "parameters": {"recrod": "a"}}]])
def test_a_trace_without_a_verdict_costs_no_other_verdict(steps):
    code, result = logproof_json(*options(*steps))
    assert (code, result["trace"]["status"], result["guarantees"][0]["status"]) == (2, "not checked", "holds")


def test_a_step_that_a_kill_has_torn_is_removed_before_the_restart():
    Path("steps").write_text(json.dumps(SEND) + '\n{"action": "se')
    started = LogFile(Path("started"))
    started.path.touch()
    command = "cat steps >> {trace}; echo {port} >> started; sleep 600"
    with closing(StartedNodes(command, 1, {}, in_memory=False)) as target:
        for _ in range(2):
            since = started.end()
            (address,) = target.start()
            started.wait_for(r"\d", since)
            target.inject("kill", address)
        (trace,) = target.end_traces()
        assert trace.path.read_text().splitlines() == [json.dumps(SEND), json.dumps(SEND), '{"action": "se']


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--start", "broker {port} {trace}"], "say what the steps must follow"),
        (["--start", "broker {port}", "--spec", "isr_contrct"], "isr_contract"),
        (["--spec", "isr_contract"], "--spec needs --start"),
    ],
)
def test_wrong_options_are_refused_before_a_broker_starts(capsys, arguments, message):
    assert logproof("verify", *arguments)[0] == 2
    assert message in capsys.readouterr().err
