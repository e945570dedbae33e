"""Small recordings as tests of other systems leave them (`recordings/`), and the right verdict on each."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.checkers.history.histories import before_account
from tests.command_line import logproof

FOLDER = Path(__file__).parent / "recordings"
VERDICTS = {
    "set.edn": "holds",
    "counter.edn": "holds",
    "register_with_delete.edn": "holds",
    "queue_drain_lost_one.edn": "violated: not linearizable",
    "bank.jsonl": "unknown: operations that no model covers",
    "register_starts_at_0.edn": "violated: not linearizable",
    "read_invoked_with_its_value.edn": "holds",
    "jepsen_history.txt": "holds",
    "jepsen_0.3.11.log": "holds",
    "jepsen_0.3.12.log": "holds",
    "jepsen_error_text.log": "holds",
    "array.json": "unknown: no operation succeeded that could show a violation",
    "elle_list_append.edn": "unknown: operations that no model covers",
    "elle_reads_in_f_read.edn": "unknown: operations that no model covers",
    "elle_without_f.edn": "unknown: operations that no model covers",
    "cas_flat_with_key.edn": "holds",
    "porcupine_operations.jsonl": "holds",
    "nothing_succeeded.edn": "unknown: no operation succeeded that could show a violation",
    "log_only_assigned.edn": "unknown: no operation succeeded that could show a violation",
    "reads_from_the_start_again.jsonl": "holds",
}
CODES = {"holds": 0, "violated": 1, "unknown": 2}


def check(name: str, *options: str) -> tuple[int, list[str]]:
    """The exit code, and the lines without that of the file."""
    code, lines = logproof("check", FOLDER / name, *options)
    return code, [*lines[:1], *lines[2:]]


@pytest.mark.parametrize("name", VERDICTS)
def test_a_recording_has_its_verdict(name: str) -> None:
    code, lines = check(name)
    assert (CODES[VERDICTS[name].partition(":")[0]], VERDICTS[name]) == (code, lines[0])


def test_a_register_that_starts_with_a_value_holds_once_that_is_said() -> None:
    said = "It holds if every object of the model cas-register starts with 0: use --initial 0."
    assert said == check("register_starts_at_0.edn")[1][1]
    code, lines = check("register_starts_at_0.edn", "--initial", "0")
    assert (code, before_account(lines)) == (0, ["holds"])


def test_transactions_are_left_to_elle() -> None:
    assert any("Elle can check these" in line for line in check("elle_list_append.edn")[1])


def test_a_history_of_s2_streams_is_refused_with_what_it_is(capsys: pytest.CaptureFixture[str]) -> None:
    assert (2, []) == check("s2_stream.jsonl")
    assert "is a history of S2's streams" in capsys.readouterr().err


def test_every_recording_gets_its_verdict() -> None:
    assert {*VERDICTS, "s2_stream.jsonl"} == {path.name for path in FOLDER.iterdir()}
