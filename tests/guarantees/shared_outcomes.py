"""Runs each check once in a session, although several tests and processes need its outcome."""

from dataclasses import replace
from hashlib import sha256
from multiprocessing.reduction import ForkingPickler

import msgspec

from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.verify.check import CheckOutcome


def outcome_of(check, folder):
    """`folder` is that of the session. A check that fails is run again by each test that needs it."""
    path = folder / f"{sha256(f'{check.name} {check.command}'.encode()).hexdigest()}.outcome"
    if path.exists():
        return msgspec.json.decode(path.read_bytes(), type=CheckOutcome)
    outcome = ForkingPickler.loads(ForkingPickler.dumps(check.run))()  # as another process gets it
    if not outcome.problem:
        write_atomically(path, msgspec.json.encode(replace(outcome, reach=None)))
    return outcome
