"""The outcomes of checks, which pytest shares with `logproof verify` through the cache.

Checks without a result there run in another process, exactly as `verify` runs them, so that their results are kept.
"""

import fcntl
import subprocess
import sys
from functools import cache
from hashlib import sha256
from pathlib import Path

import msgspec

from logproof.checkers.host.worker_processes import prepare_processes
from logproof.checkers.verify.check import CheckOutcome
from logproof.checkers.verify.results.kept_results import KeptResults
from logproof.checkers.verify.results.runner import Resources, run_checks
from logproof.cli.verify import PRELOADED_CHECKS, results_folder
from tests.tree import ROOT

PROGRAM = f"import sys, {__name__} as module; module.write_outcomes(*sys.argv[1:])"
"""With `-m`, each worker would import this module again, and its results would depend on all tests."""


@cache
def results_of_verify():
    return KeptResults(results_folder())


def file_of(name, folder):
    return folder / f"{sha256(name.encode()).hexdigest()}.outcome"


def outcome_of(check, folder, further=()):
    """`folder` is that of the session. If the check must run, so do the `further` ones, on all processors."""
    path = file_of(check.name, folder)
    if not path.exists() and (outcome := results_of_verify().find(check)):
        return outcome
    with (folder / "checks.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not path.exists():
            names = {one.name for one in (check, *further) if not file_of(one.name, folder).exists()}
            command = [sys.executable, "-c", PROGRAM, str(folder), *names]
            done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)  # noqa: S603
            assert done.returncode == 0, done.stderr
    return msgspec.json.decode(path.read_bytes(), type=CheckOutcome)


def write_outcomes(folder, *names):
    prepare_processes(PRELOADED_CHECKS)
    from logproof.checkers.verify.catalogue import all_checks  # noqa: PLC0415 - the workers import it meanwhile

    checks = [check for check in all_checks() if check.name in names]
    for result in run_checks(checks, Resources(), KeptResults(results_folder())):
        file_of(result.check.name, Path(folder)).write_bytes(msgspec.json.encode(result.outcome))
