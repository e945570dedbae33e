"""The search reserves no more addresses than `ulimit -v` leaves."""

import json
import subprocess
import sys

from tests.command_line import logproof

PROGRAM = """
import resource, sys
resource.setrlimit(resource.RLIMIT_AS, (4 * 10**9, 4 * 10**9))
from logproof.cli.main import main
sys.exit(main(["check", sys.argv[1]]))
"""


def test_a_stale_read_is_found_within_4_gb(tmp_path):
    calls = [("write", 1), ("write", 2), ("write", 1), ("read", 2)]
    rows = (
        {"process": 0, "f": f, "value": value, "start": 2 * n, "end": 2 * n + 1} for n, (f, value) in enumerate(calls)
    )
    file = tmp_path / "stale.jsonl"
    file.write_text("\n".join(map(json.dumps, rows)))
    limited = subprocess.run([sys.executable, "-c", PROGRAM, file], capture_output=True, text=True, check=False)  # noqa: S603
    assert (limited.returncode, limited.stdout.splitlines()) == tuple(logproof("check", file))
    assert limited.returncode == 1
