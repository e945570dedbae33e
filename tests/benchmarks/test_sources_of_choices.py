"""Seeds against Hypothesis: how soon each finds the injectable bugs in components, and how far each shrinks a run."""

from contextlib import suppress
from statistics import geometric_mean, median

import pytest
from hypothesis import HealthCheck, Phase, find, settings
from hypothesis.errors import NoSuchExample

from logproof.checkers.reference.bugs import fuzzers_for
from logproof.checkers.reference.fuzzers import FUZZERS, is_of_cluster
from logproof.checkers.search.choice_case import shrink
from logproof.checkers.search.seeds import run_seeds
from logproof.checkers.simulator.bugs import PARTS
from tests.checkers.search.hypothesis_choices import runs_of
from tests.mutation.runner import cpu_seconds

RUNS = 20
SHRUNK_EVERY = 12
"""Shrinking takes far longer than finding, so it is compared for a sample."""


def subjects():
    """Each bug in each component of its part of the system."""
    for bug in PARTS:
        components = (FUZZERS[name] for name in fuzzers_for(bug) if not is_of_cluster(FUZZERS[name]))
        yield from (fuzzer.with_bug(bug) for fuzzer in components)


def by_seeds(subject, *, shrinks):
    failure = run_seeds(subject, range(RUNS)).failure
    return shrink(subject, failure) if failure and shrinks else failure


def by_hypothesis(subject, *, shrinks):
    phases = [Phase.generate, Phase.shrink] if shrinks else [Phase.generate]
    limits = settings(max_examples=RUNS, derandomize=True, phases=phases, suppress_health_check=list(HealthCheck))
    with suppress(NoSuchExample):
        return find(runs_of(subject), lambda run: run.failure is not None, settings=limits).failure
    return None


def timed(source, subject, *, shrinks=False):
    start = cpu_seconds()
    failure = source(subject, shrinks=shrinks)
    return failure, cpu_seconds() - start


@pytest.mark.deep
def test_seeds_against_hypothesis(benchmark):
    found = {by_seeds: set(), by_hypothesis: set()}
    seconds = dict.fromkeys(found, 0.0)
    by_both = []

    def search():
        for subject in subjects():
            bug = subject.options["bug"]
            failures = {source: timed(source, subject) for source in found if bug not in found[source]}
            for source, (failure, spent) in failures.items():
                seconds[source] += spent
                found[source].update([bug] if failure else ())
            if len(failures) == 2 and all(failure for failure, _ in failures.values()):
                by_both.append(subject)

    benchmark.pedantic(search, rounds=1)
    for source, bugs in found.items():
        shrunk = [timed(source, subject, shrinks=True) for subject in by_both[::SHRUNK_EVERY]]
        print(f"{source.__name__}: {len(bugs)} of {len(PARTS)} bugs in {seconds[source]:.0f} s;", end=" ")
        print(f"{len(shrunk)} runs shrink to a median of {median(it.outcome.size for it, _ in shrunk)} steps,", end=" ")
        print(f"in {geometric_mean(max(spent, 0.001) for _, spent in shrunk):.1f} s each")
    print("only Hypothesis:", *sorted(found[by_hypothesis] - found[by_seeds]))
    assert all(found.values())
