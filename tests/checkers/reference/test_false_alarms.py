"""Seeds at which a check once accused the correct reference, or found a fault in it."""

from functools import partial

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.reference.cluster.fuzzers.applications import run_with_options
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.reference.harness import Harness, take_steps
from logproof.checkers.reference.log.fuzzers.crash_sweeps import CrashSweepDriver
from logproof.checkers.reference.log.fuzzers.partition_log import LogDriver
from logproof.checkers.search.seeds import run_seeds
from logproof.checkers.simulator.options import RunOptions

SEEDS = {
    "a fetch waits at a leader that restarts after the deletion of its topic": ("brokers", 30_051),
    "an orphaned group begins to rebalance, and is taken to have read everything": ("groups", 771_018),
    "a member joins with partitions, which no broker lets it do": ("group-requests", 771_033),
    "a follower keeps a batch that diverges below its leader's log start": ("stray-requests", 880_317),
    "a consumer is truncated to the start of an aged log": ("aged-clusters", 71),
    "a consumer is reset to the start of an aged log while it hands a partition over": ("aged-clusters", 200),
    "after a gap, a torn header near the largest offset is taken for damage": ("log-crashes", 121),
    "a truncation within a log's first batch empties it, and keeps its open transactions": ("replicas", 50_012),
    "a member that has stopped gets a response about its position": ("transactions", 7007),
    "the first commit of a new group is written before its coordinator has answered": ("stray-requests", 910_005),
    "cooperative sticky needs nine rounds, as in Apache Kafka": ("assignor-groups", 14_319),
    "the name of a directory has a line break": ("text-files", 63),
    "a tab separates the words of a checkpoint": ("text-files", 604),
    "a comma is taken for the end of a checkpoint's first line": ("text-files", 2254),
    "a batch is larger than its topic allows": ("brokers", 219),
}
SEEDS_WITH_USUAL_VALUES = {
    "a failure strikes between the removals of two snapshots": (partial(LogDriver, "faults"), 30_109),
    "a log that is being emptied forgets a transaction whose records are deleted": (CrashSweepDriver, 379),
}


@pytest.mark.slow
@pytest.mark.parametrize("cause", SEEDS)
def test_the_seed_has_no_violation(cause):
    fuzzer, seed = SEEDS[cause]
    assert run_seeds(FUZZERS[fuzzer].with_bug(), [seed]).failure is None


@pytest.mark.slow
@pytest.mark.parametrize("cause", SEEDS_WITH_USUAL_VALUES)
def test_the_seed_has_no_violation_with_the_usual_values(cause):
    driver, seed = SEEDS_WITH_USUAL_VALUES[cause]
    take_steps(driver, Harness(choices_from_seed(seed), bug=None, announce=str, may_be_wide=False))


@pytest.mark.slow
def test_a_producer_whose_last_batch_was_cleaned_before_a_truncation_is_excused():
    totals = run_seeds(FUZZERS["replicas"].with_bug(), [930_202])
    assert totals.failure is None
    assert totals.excused_runs == {"last_batches_stay_last": 1}


@pytest.mark.slow
def test_the_last_sends_wait_for_an_isr_that_has_shrunk_after_an_idle_time():
    assert run_with_options(RunOptions("cluster", events=300), choices_from_seed(208)).violation is None
