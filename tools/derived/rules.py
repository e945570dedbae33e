"""The rules that the runs of each fuzzer usually examine. A part is a fuzzer. All of them take four CPU minutes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

import msgspec

from logproof.checkers.host.resources import default_processes
from logproof.checkers.host.worker_processes import process_pool
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.verify.fuzzing import fuzz
from logproof.checkers.verify.usual_rules import SAMPLES, Sample, read_samples, rules_in
from tools.derived import DerivedFiles

SEEDS_MAX = 200


def take_sample(name: str) -> Sample | str:
    """The runs of `pytest tests/guarantees`, or the problem of the first that does not pass."""
    outcomes = [fuzz(name, [seed]) for seed in range(min(FUZZERS[name].seeds.gate, SEEDS_MAX))]
    if problem := next((outcome.problem for outcome in outcomes if outcome.problem), None):
        return f"{name}: {problem}"
    runs = [outcome for outcome in outcomes if outcome.verdict == "holds"]
    rules = Counter(rule for outcome in runs for rule in rules_in(outcome.examined))
    return Sample(len(runs), dict(sorted(rules.items())))


def find_outdated() -> list[str]:
    """The fuzzers that are new or gone. `logproof verify` itself names a rule that is gone."""
    return sorted(FUZZERS.keys() ^ read_samples().keys())


def write(names: Sequence[str]) -> list[str]:
    present = [name for name in names if name in FUZZERS]
    with process_pool(default_processes(), tasks_each=1) as pool:
        taken = dict(zip(present, pool.map(take_sample, present), strict=True))
    samples = read_samples() | {name: sample for name, sample in taken.items() if isinstance(sample, Sample)}
    lines = (f'"{name}": {msgspec.json.encode(samples[name]).decode()}' for name in FUZZERS if name in samples)
    SAMPLES.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")
    read_samples.cache_clear()
    return [problem for problem in taken.values() if isinstance(problem, str)]


USUAL_RULES = DerivedFiles(lambda: FUZZERS, find_outdated, write)
