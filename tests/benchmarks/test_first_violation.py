"""How soon `logproof verify` prints a violation after a harmful edit of one line in `model/`, with a warm cache.

pytest tests/benchmarks/test_first_violation.py --benchmark-only -m "" -s
"""

import ast
import os
import re
import shutil
import subprocess
import sys
from math import inf
from signal import SIGKILL
from statistics import median

import pytest

from logproof.checkers.host.clock import now
from tests.mutation.__main__ import read_reasons, sample_of
from tests.mutation.mutants import ROOT, all_mutants, source_of, tree_with

EDITS = 20
SEED = 2812
"""That of a sample whose harmless mutants are known."""
SECONDS_MAX = 20
VERIFY = sys.executable, "-c", "from logproof.cli.program import main; raise SystemExit(main())", "verify"
PROBLEM = re.compile(r" *\d+ s  \S+: ")


def time_first_violation(checkout):
    """Seconds, or infinity if there is none in time. None if the model crashes first, which is no violation."""
    start = now()
    command = *VERIFY, "--max-seconds", str(SECONDS_MAX)
    streams = {"stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE}
    with subprocess.Popen(command, cwd=checkout, text=True, start_new_session=True, **streams) as process:  # noqa: S603
        line = next(filter(PROBLEM.match, process.stderr), "")
        seconds = now() - start
        os.killpg(process.pid, SIGKILL)
    if not line or "internal error" in line:
        return None
    return inf if "not done within" in line else seconds


@pytest.mark.deep
def test_seconds_to_the_first_violation(benchmark, tmp_path, monkeypatch):
    checkout = shutil.copytree(ROOT.parent, tmp_path / "checkout", symlinks=True, ignore=shutil.ignore_patterns(".*"))
    monkeypatch.setenv("LOGPROOF_CACHE", str(tmp_path / "cache"))
    benchmark.pedantic(subprocess.run, (VERIFY,), {"cwd": checkout, "check": True, "capture_output": True}, rounds=1)
    results = tmp_path / "cache" / "results"
    warm_results = shutil.copytree(results, tmp_path / "warm")
    harmless = read_reasons("harmless")
    edits = (mutant for mutant in sample_of(all_mutants(), 300, SEED) if mutant.name not in harmless)
    times = []
    while len(times) < EDITS:
        mutant = next(edits)
        path = checkout / "model" / mutant.file
        path.write_text(ast.unparse(tree_with(mutant)))
        if (seconds := time_first_violation(checkout)) is not None:
            times.append(seconds)
            print(f"{seconds:5.1f} s  {mutant.name[:100]}")
        path.write_text(source_of(mutant.file))
        shutil.copytree(warm_results, results, dirs_exist_ok=True)
    print(f"median {median(times):.1f} s, which is {median(times) / benchmark.stats['min']:.1%} of the first run")
