"""A seed of any fuzzer makes the same choices, with the same labels, in every process. Saved runs rely on that."""

import os
import subprocess
import sys
from hashlib import sha256

from logproof.checkers.environment.choices import choices_from_seed, format_record
from logproof.checkers.reference.fuzzers import FUZZERS
from tests.tree import ROOT


def digest_of_a_run(fuzzer):
    choices = choices_from_seed(0)
    outcome = fuzzer.with_bug().run(choices)
    text = f"{format_record(choices.record)} {sorted(outcome.reached)}"
    return f"{fuzzer.name} {sha256(text.encode()).hexdigest()}"


def test_another_process_makes_the_same_runs():
    environment = os.environ | {"PYTHONHASHSEED": "1"}
    command = [sys.executable, "-m", __name__]
    printed = subprocess.check_output(command, cwd=ROOT, env=environment, text=True)  # noqa: S603
    assert printed.splitlines() == [digest_of_a_run(fuzzer) for fuzzer in FUZZERS.values()]


if __name__ == "__main__":
    print(*map(digest_of_a_run, FUZZERS.values()), sep="\n")
