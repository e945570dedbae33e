"""A verdict needs no home folder, no writable cache, and no open standard stream."""

import subprocess
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest

from logproof.checkers.host.cache_folder import cache_folder

LOST = "replication-kip_279-strong_isr"
NEEDS_FULL_DEVICE = pytest.mark.skipif(not Path("/dev/full").exists(), reason="needs /dev/full")


@pytest.mark.parametrize(
    ("command", "code", "start"),
    [
        (f"replay {LOST} 2>&-", 1, "A leader"),
        ("gallery <&- >&- 2>&-", 0, ""),
        ("replay no-such-file 2>&-", 2, ""),
        pytest.param("replay no-such-file 2>/dev/full", 2, "", marks=NEEDS_FULL_DEVICE),
    ],
)
def test_a_stream_that_is_closed_or_full_changes_no_exit_code(command, code, start):
    shell = ["/bin/sh", "-c", f'"$0" -m logproof.cli.program {command}', sys.executable]
    done = subprocess.run(shell, capture_output=True, text=True, check=False)  # noqa: S603
    assert (done.returncode, done.stdout[: len(start) or None], done.stderr) == (code, start, "")


def test_a_user_without_a_home_folder_has_a_cache(tmp_path, monkeypatch):
    monkeypatch.setattr("pwd.getpwuid", {}.__getitem__)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    for name in "HOME", "XDG_CACHE_HOME", "LOGPROOF_CACHE":
        monkeypatch.delenv(name, raising=False)
    assert cache_folder().parent == tmp_path
    monkeypatch.setenv("LOGPROOF_CACHE", str(tmp_path / "named"))
    assert cache_folder() == tmp_path / "named"


@pytest.fixture
def _read_only_cache(request, monkeypatch):
    cache = SimpleNamespace(mkdir=lambda name: Path("/dev/null", name).mkdir())
    monkeypatch.setattr(request.config, "cache", cache, raising=False)


@pytest.mark.usefixtures("_read_only_cache")
def test_a_history_is_recorded_without_pytests_cache(history, tmp_path):
    with history.call("write", "x", 1) as call:
        call.ok()
    history.save(tmp_path / "saved.jsonl")
    assert history.path.parent == tmp_path
