"""How long `logproof check` takes for groups and transactions, beside a plain log with as many events.

`pytest -m deep -o addopts= --benchmark-only`. The times are CPU times of the whole command, the least of three rounds.
"""

import resource
import subprocess
import sys
from pathlib import Path

import pytest

from tests.benchmarks.recorded_logs import KINDS, write

EVENTS = 600_000
ROUNDS = 3
RATIO_MAX = 3


def processor_seconds(path):
    def used():
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime

    before = used()
    subprocess.run([Path(sys.executable).with_name("logproof"), "check", path], check=True, capture_output=True)  # noqa: S603
    return used() - before


@pytest.mark.deep
def test_groups_and_transactions_take_little_longer_than_a_plain_log(benchmark, tmp_path):
    paths = {kind: write(kind, EVENTS, tmp_path / f"{kind}.jsonl") for kind in KINDS}
    rounds = []
    benchmark.pedantic(
        lambda: rounds.append({kind: processor_seconds(path) for kind, path in paths.items()}), rounds=ROUNDS
    )
    seconds = {kind: min(times[kind] for times in rounds) for kind in KINDS}
    ratios = {kind: round(seconds[kind] / seconds["plain"], 2) for kind in KINDS}
    benchmark.extra_info |= {"processor_seconds": seconds, "ratios": ratios}
    assert max(ratios.values()) <= RATIO_MAX, ratios
