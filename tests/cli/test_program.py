"""The program as a whole: its exit code if it can't even start, what it prints in any encoding, and its help."""

from __future__ import annotations

import io
import subprocess
import sys

import pytest

from logproof.cli import program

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


def test_a_failed_import_is_no_violation() -> None:
    """In a new process, since this one may have the module already."""
    code = f"import sys, {program.__name__} as it; sys.modules['logproof.cli.main'] = None; sys.exit(it.main())"
    done = subprocess.run([sys.executable, "-c", code, "list"], capture_output=True, text=True, check=False)  # noqa: S603
    assert done.returncode == 2
    assert done.stderr.startswith("logproof: can't run, no verdict: ModuleNotFoundError: ")


def test_drawings_are_printed_in_any_encoding(monkeypatch: pytest.MonkeyPatch) -> None:
    drawn = {name: run_program(monkeypatch, name, "replay", COUNTEREXAMPLE) for name in ("utf-8", "latin-1", "ascii")}
    assert {code for code, _ in drawn.values()} == {1}
    assert " │ " in drawn["utf-8"][1]
    assert drawn["latin-1"] == drawn["ascii"]
    assert drawn["ascii"][1] == drawn["utf-8"][1].translate(program.LOOK_ALIKES)
    assert "é \udc80".encode("ascii", "look-alikes") == rb"\xe9 \udc80"
