"""The fuzzer of the transaction coordinator brings about what chance seldom does."""

from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.search.seeds import run_seeds


def test_the_seeds_of_the_gate_bring_back_a_producer_after_a_successor_of_version_1():
    fuzzer = FUZZERS["transaction-coordinator"]
    failure = run_seeds(fuzzer.with_bug("any_previous_epoch_is_retry"), range(fuzzer.seeds.gate)).failure
    assert failure.violation.guarantee == "TXN-2"
