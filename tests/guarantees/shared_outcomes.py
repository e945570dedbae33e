"""Runs each check once, although several tests and processes need its outcome, and `logproof verify` may have it."""

from functools import cache
from hashlib import sha256
from multiprocessing.reduction import ForkingPickler

import msgspec

from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.verify.check import CheckOutcome
from logproof.checkers.verify.results.kept_results import KeptResults
from logproof.cli.verify import results_folder


@cache
def results_of_verify():
    """The results that `logproof verify` has kept in the cache of the tests. None if it has not run there."""
    return KeptResults(results_folder()) if results_folder().is_dir() else None


def verified_outcome(check):
    """The outcome of a check that `logproof verify` has passed for the same code, or None."""
    kept = results_of_verify()
    return None if kept is None else kept.find(check)


def outcome_of(check, folder):
    """`folder` is that of the session. A check that fails is run again by each test that needs it."""
    path = folder / f"{sha256(f'{check.name} {check.command}'.encode()).hexdigest()}.outcome"
    if path.exists():
        return msgspec.json.decode(path.read_bytes(), type=CheckOutcome)
    outcome = ForkingPickler.loads(ForkingPickler.dumps(check.run))()  # as another process gets it
    if not outcome.problem:
        write_atomically(path, msgspec.json.encode(outcome))
    return outcome
