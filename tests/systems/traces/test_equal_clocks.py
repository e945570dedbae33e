"""Clocks in milliseconds: right runs hold, wrong ones don't, and the search agrees with trying every order."""

from collections import Counter, defaultdict
from random import Random  # noqa: TID251 - always with a seed

import pytest

from logproof import check_trace
from logproof.systems.traces.orders import SOME_ORDER, interleavings
from tests.systems.traces.contract_trace.writer import TraceWriter
from tests.systems.traces.long_traces import write
from tests.systems.traces.reference_runs import CONTRACTS, run_of_seed, trace_of_quorum
from tests.systems.traces.short_traces import broken_rules, steps_of

GROUP_ACTIONS = "assign", "expel", "expel_all", "commit", "begin_generation", "reset_offset", "fetch_offset"


def writer_of(step):
    parameters = step.get("parameters", step)
    if step["action"] in GROUP_ACTIONS:
        return "coordinator"
    return str(parameters.get("replica", parameters.get("member", "clients")))


def files_of(folder, steps, steps_per_tick):
    """A file for each node, with a clock that ticks only now and then."""
    by_writer = defaultdict(list)
    for index, step in enumerate(steps):
        by_writer[writer_of(step)].append(step | {"clock": index // steps_per_tick})
    folder.mkdir()
    return [write(folder / f"node {number}", own) for number, own in enumerate(by_writer.values())]


SEEDS = [range(2), pytest.param(range(2, 20), marks=pytest.mark.deep)]


@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.parametrize("steps_per_tick", [5, 20])
def test_right_runs_of_the_quorum_hold(tmp_path, seeds, steps_per_tick):
    for seed in seeds:
        files = files_of(tmp_path / str(seed), trace_of_quorum(seed), steps_per_tick)
        assert check_trace(files, "majority_contract").verdict == "holds", seed


@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.parametrize("profile", ["replication", "groups"])
def test_right_runs_of_the_cluster_hold(tmp_path, seeds, profile):
    for seed in seeds:
        steps = run_of_seed(profile, seed).check(TraceWriter).end_trace()
        exact = [spec.verdict for spec in check_trace(steps, *CONTRACTS).specs]
        coarse = check_trace(files_of(tmp_path / str(seed), steps, steps_per_tick=8), *CONTRACTS)
        assert [spec.verdict for spec in coarse.specs] == exact, seed


def round_of(number, leader, follower):
    return (
        f"send {number}; become_leader {leader} {number}; append {leader} {number}; append {follower} {number}; "
        f"advance_high_watermark {leader} {number + 1}; advance_high_watermark {follower} {number + 1}; "
        f"acknowledge {number} {number}"
    )


ROUNDS = "; ".join(round_of(number, *("ab", "ba")[number % 2]) for number in range(6))


def test_a_trace_holds_that_needs_another_order_of_the_files_at_each_clock(tmp_path):
    result = check_trace(files_of(tmp_path / "right", steps_of(ROUNDS), 7), "isr_contract", "log_contract")
    assert (result.verdict, result.specs[0].remarks) == ("holds", (SOME_ORDER,))


def test_a_violation_is_found_among_equal_clocks(tmp_path):
    files = files_of(tmp_path / "wrong", steps_of(f"{ROUNDS}; truncate b 3"), 7)
    assert broken_rules(check_trace(files, "isr_contract", "log_contract")) == ["isr_keeps_committed"]


@pytest.mark.parametrize("seeds", [20, pytest.param(300, marks=pytest.mark.deep)])
def test_a_trace_holds_exactly_if_one_of_all_its_orders_does(tmp_path, seeds):
    choices = (
        *("append a x", "append b x", "advance_high_watermark a 1", "advance_high_watermark b 1"),
        *("truncate b 0", "become_leader b 2", "step_down a", "restart a 0"),
    )
    verdicts = Counter()
    for seed in range(seeds):
        random = Random(seed)  # noqa: S311
        steps = steps_of("; ".join(["become_leader a 1", *choices[:3], *random.sample(choices, 2)]))
        random.shuffle(steps)
        parts = [[step for step in steps if writer_of(step) == name] for name in "ab"]
        is_right = any(check_trace(order, "majority_contract").verdict == "holds" for order in interleavings(parts))
        verdict = check_trace(files_of(tmp_path / str(seed), steps, 100), "majority_contract").verdict
        assert (verdict == "holds") == is_right, seed
        verdicts[verdict] += 1
    assert min(verdicts["holds"], verdicts["violated"]) > 0
