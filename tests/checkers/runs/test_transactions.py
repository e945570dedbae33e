"""Runs with transactions: both versions hold, and do enough to mean something."""

from collections import Counter

import pytest

from logproof.checkers.runs import transactions
from logproof.checkers.runs.judges.transaction_history import anomalies_of_transactions
from logproof.checkers.runs.random_runs import Order
from logproof.checkers.runs.shrinking import repeat
from logproof.model.client.applications import Sent
from logproof.model.client.producer_batch import Outcome
from tests.command_line import logproof


@pytest.mark.parametrize("version", [1, 2])
@pytest.mark.parametrize("seeds", [range(1, 3), pytest.param(range(1000), marks=pytest.mark.deep)], ids=str)
def test_each_input_is_processed_once(version, seeds):
    outcomes = Counter()
    for seed in seeds:
        result = transactions.simulate(seed, Order(f"transactions={version}", events=1000))
        assert (seed, result.wrong) == (seed, None)
        attempts = repeat(result.plan, has_specs=False).system.supervisor.attempts
        outcomes.update(attempt.transaction.outcome for attempt in attempts)
    assert min(outcomes[Outcome.ACKNOWLEDGED], outcomes[Outcome.FAILED]) > 0


def test_an_input_that_only_a_processor_has_seen_is_no_phantom():
    """Its producer has no answer yet, and all replicas lose it."""
    run = repeat(transactions.simulate(1, Order("transactions=2", events=300), has_specs=False).plan, has_specs=False)
    system = run.system
    first = next(
        attempt for attempt in system.supervisor.attempts if attempt.transaction.outcome is Outcome.ACKNOWLEDGED
    )
    system.supervisor.told[:] = [told for told in system.supervisor.told if told.item is first]
    values = {int(record.value) for _, records in first.inputs for record in records}
    system.seen[:] = [next(it for it in system.seen if isinstance(it, Sent))._replace(tickets=range(max(values) + 1))]
    for partition in system.cluster.partitions.values():
        for replica in partition.replicas.values():
            replica.start_at(0)
    assert anomalies_of_transactions(system, run.watchers.keys, is_drained=False) == ""


def test_the_command_says_which_version_it_has_run():
    code, lines = logproof("simulate", "cluster", "--set", "transactions=1", "--events", "200")
    assert (code, any("transactions of version 1" in line for line in lines)) == (0, True)


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ("simulate cluster --set transactions=3", "must be a number from 1 to 2"),
        ("simulate cluster --set transactions=2 --set groups=1", "transactions are for `simulate cluster`"),
        ("record mock --recipe hanging-transaction", "needs a known bug"),
    ],
)
def test_what_can_not_run_is_refused(capsys, tmp_path, monkeypatch, arguments, said):
    monkeypatch.chdir(tmp_path)
    assert logproof(*arguments.split())[0] == 2
    assert said in capsys.readouterr().err
