"""The check of linearizability beside porcupine, on the same histories. It needs Go.

    pytest -o addopts= --benchmark-only -s tests/benchmarks/test_against_porcupine.py

Each time is that of the check alone, on a history that is in memory. Both must give the same verdict.
"""

import shutil
import subprocess
from pathlib import Path

import numpy as np
import pytest

from logproof.checkers.history.events.history import EventType, Kind
from tests.benchmarks.generated_histories import registers, schedule
from tests.benchmarks.test_linearizability import measured, warm_up

SECONDS_MAX = 20
VERDICTS = {"holds": "Ok", "violated": "Illegal"}
HISTORIES = {
    "distinct values": (1000, 50, None, 1, "holds"),
    "10 clients": (10_000, 10, 5, 1, "holds"),
    "10 clients and a wrong read": (10_000, 10, 5, 1, "violated"),
    "50 clients": (1000, 50, 5, 1, "holds"),
    "100 keys, distinct values": (1_000_000, 10, None, 100, "holds"),
    "100 keys": (1_000_000, 10, 5, 100, "holds"),
}
"""How many operations, clients, values and keys each has, and its verdict."""


@pytest.fixture(scope="module")
def porcupine(tmp_path_factory):
    go, program = shutil.which("go") or pytest.skip("go is not on the PATH"), tmp_path_factory.mktemp("go") / "check"
    subprocess.run([go, "build", "-o", program], cwd=Path(__file__).with_name("porcupine"), check=True)  # noqa: S603
    return program


def rows_of(history):
    ends = np.flatnonzero(history.type == EventType.OK)
    starts = history.partner[ends]
    writes = np.isin(history.kind[ends], (Kind.WRITE, Kind.PUT))
    values = np.where(writes, history.value[starts], history.value[ends])
    return np.column_stack([history.process[ends], starts, ends, history.key[ends], writes, values]).astype("<i8")


@pytest.mark.parametrize("name", HISTORIES)
def test_beside_porcupine(benchmark, porcupine, tmp_path, name):
    operations, clients, values, keys, verdict = HISTORIES[name]
    history = registers(schedule(operations, clients, 1), 1, values=values, keys=keys, gets=keys > 1)
    if verdict == "violated":
        reads = np.flatnonzero((history.type == EventType.OK) & (history.kind == Kind.READ))
        history.value[reads[len(reads) * 9 // 10]] = values + 1
    rows_of(history).tofile(tmp_path / "rows")
    printed = subprocess.check_output([porcupine, tmp_path / "rows", f"{SECONDS_MAX}s"], text=True)  # noqa: S603
    theirs, seconds = printed.split()
    warm_up()
    assert measured(benchmark, "kv" if keys > 1 else "register", history).verdict == verdict
    assert theirs in (VERDICTS[verdict], "Unknown")
    benchmark.extra_info["porcupine"] = printed.strip()
    print(f"\n{name}: porcupine {theirs} after {float(seconds):.3g} s; logproof {benchmark.stats.stats.min:.3g} s")
