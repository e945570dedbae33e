"""The program as a whole: its exit code if it can't even start, what it prints in any encoding, and its help."""

from __future__ import annotations

import io
import shlex
import sys

import pytest

from logproof.cli import program
from logproof.cli.main import COMMANDS, EXAMPLES, make_parser

COUNTEREXAMPLE = "replication-kip_279-strong_isr"


def run_program(monkeypatch: pytest.MonkeyPatch, encoding: str, *arguments: str) -> tuple[int, str]:
    """The exit code of the program, and what it writes to standard output."""
    written = io.BytesIO()
    with monkeypatch.context() as patch:
        patch.setattr(sys, "argv", ["logproof", *arguments])
        patch.setattr(sys, "stdout", io.TextIOWrapper(written, encoding))
        code = program.main()
        sys.stdout.flush()
        return code, written.getvalue().decode(encoding)


def test_a_failed_import_is_no_violation(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setitem(sys.modules, "logproof.cli.main", None)
    monkeypatch.setattr(sys, "argv", ["logproof", "list"])
    assert program.main() == 2
    assert capsys.readouterr().err.startswith("logproof: can't run, no verdict: ModuleNotFoundError: ")


def test_drawings_are_printed_in_any_encoding(monkeypatch: pytest.MonkeyPatch) -> None:
    drawn = {name: run_program(monkeypatch, name, "replay", COUNTEREXAMPLE) for name in ("utf-8", "latin-1", "ascii")}
    assert {code for code, _ in drawn.values()} == {1}
    assert " │ " in drawn["utf-8"][1]
    assert drawn["latin-1"] == drawn["ascii"]
    assert drawn["ascii"][1] == drawn["utf-8"][1].translate(program.LOOK_ALIKES)
    assert "é \udc80".encode("ascii", "look-alikes") == rb"\xe9 \udc80"


@pytest.mark.parametrize("command", COMMANDS)
def test_the_examples_of_each_command_are_accepted(command: str) -> None:
    assert command in EXAMPLES, f"`logproof {command} --help` shows no example"
    for example in EXAMPLES[command]:
        assert example.split()[0] == command
        assert make_parser(command).parse_args(shlex.split(example)).command == command


def test_the_help_has_examples_exit_codes_and_the_names_to_set(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        make_parser("explore").parse_args(["explore", "--help"])
    said = capsys.readouterr().out
    assert "examples:\n  logproof explore replication\n" in said
    assert "  replication: replicas=3 log_size=2 max_records=2 max_leader_epoch=2\n" in said
    assert "\n  1    something is violated, or not as expected\n" in said
