"""How the time of trace validation grows: `pytest -m deep -o addopts= --benchmark-only -s`."""

import pytest

import logproof
from logproof.checkers.host.clock import thread_seconds
from tests.systems.traces import long_traces

TRACES = {"replication": long_traces.of_replication, "isr_contract": long_traces.of_isr_contract}


@pytest.mark.deep
@pytest.mark.parametrize("spec", TRACES)
def test_ten_times_the_steps(benchmark, tmp_path, spec):
    seconds = {}

    def check(records):
        path = long_traces.write(tmp_path / "trace.jsonl", TRACES[spec](records))
        start = thread_seconds()
        assert logproof.check_trace(path, spec).verdict == "holds"
        seconds[records] = thread_seconds() - start

    check(1_000)
    benchmark.pedantic(check, (10_000,), rounds=1)
    benchmark.extra_info.update(seconds=seconds[10_000], growth=seconds[10_000] / seconds[1_000])
    print(f"\n{spec}: {benchmark.extra_info}")
