"""Some fuzzer calls each operation that an `@interface` declares, and the table of fuzzers says what each drives."""

from dataclasses import replace

import pytest

from logproof.checkers.reference.fuzzers import FUZZERS, guarantees_resting_on
from logproof.checkers.search.seeds import run_seed
from logproof.checkers.search.table import Seeds
from logproof.checkers.verify import operations
from logproof.model.client.producer import Producer
from tests.recorded_calls import record_calls


@pytest.mark.parametrize("check", list(operations.checks()), ids=lambda check: check.name)
def test_some_fuzzer_calls_each_operation(check):
    assert check.run().problem is None


def test_an_operation_that_no_run_calls_leaves_the_guarantees_of_its_folder_unknown(monkeypatch):
    monkeypatch.setattr(operations, "OPERATIONS", {Producer: ("send", "use_sticky")})
    monkeypatch.setattr(operations, "FUZZERS", {"producer": replace(FUZZERS["producer"], seeds=Seeds(2, 2, 2, 2))})
    monkeypatch.setattr(operations, "SEEDS_OF_COMPONENTS", 2)
    (check,) = operations.checks()
    outcome = check.run()
    assert (outcome.is_unknown, check.may_examine) == (True, FUZZERS["producer"].guarantees)
    assert outcome.problem == "no run has called these operations: model/client/producer.py:Producer.use_sticky"


def test_an_abstract_operation_stands_for_its_implementations():
    heartbeats = {name.partition(":")[2] for name in operations.all_operations() if name.endswith("Member.heartbeat")}
    assert heartbeats == {"ClassicMember.heartbeat", "ConsumerProtocolMember.heartbeat"}


@pytest.mark.parametrize("name", [name for name, fuzzer in FUZZERS.items() if not fuzzer.is_whole_system])
def test_a_fuzzer_calls_code_in_each_file_that_it_drives(name):
    missed = set(FUZZERS[name].drives)
    assert missed
    for seed in range(FUZZERS[name].seeds.default):
        with record_calls() as functions:
            run_seed(FUZZERS[name].with_bug(), seed)
        missed -= {function.partition(":")[0] for function in functions}
        if not missed:
            break
    assert missed == set()


def test_a_guarantee_rests_on_each_fuzzer_of_its_code():
    assert "LOG-7" in guarantees_resting_on("log-crashes") - FUZZERS["log-crashes"].guarantees
