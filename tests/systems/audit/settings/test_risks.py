"""The rules against runs of the reference cluster, in both directions, for the whole grid of settings."""

from __future__ import annotations

from itertools import combinations, product

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.simulator.faults.network import cut_links
from logproof.checkers.simulator.history.clients import acknowledged
from logproof.checkers.simulator.network.scheduler import DELIVERY_OUTCOMES, LOST
from logproof.model.cluster.events import Elect, Fence, ShutDown
from logproof.model.events import CLIENT, CONTROLLER
from logproof.simulator import Isolate, Pause
from logproof.systems.audit.settings.risks import FAILURES, failures_of, failures_survived, remedies_for
from logproof.systems.audit.settings.setups import Producer, Setup
from logproof.systems.formulas.failure_runs import SCRIPTS, FailureRun, outcome_of

BOTH = False, True
PRODUCERS = [
    *(Producer(acks, False, *rest) for acks in ("0", "1", "all") for rest in product(BOTH, BOTH)),  # noqa: FBT003
    *(Producer(is_pipelined=is_pipelined) for is_pipelined in BOTH),
]
GRID = [
    Setup(replicas, min_isr, *rest)
    for replicas in range(1, 5)
    for min_isr in range(1, replicas + 2)
    for rest in product(BOTH, BOTH, PRODUCERS)
]
SLICE = [
    Setup(),
    Setup(has_elr=False),
    Setup(3, 3, is_unclean=True),
    Setup(1, 1, producer=Producer(is_idempotent=False)),
    *(choices_from_seed(seed).pick(GRID, "setup") for seed in range(3)),
]
UNRELIABLE = (*(1 + n % 10 for n in range(DELIVERY_OUTCOMES - 6)), 150, 300, 700, *[LOST] * 3)


def harms_of(outcome):
    assert outcome.acknowledged
    return {harm for harm, numbers in outcome.harmed.items() if numbers}


def run_at_random(setup, seed):
    """Anything that the rules consider: a bad network, brokers that hang or restart, and one that loses its data."""
    choices = choices_from_seed(seed)
    run = FailureRun(setup, seed=seed)
    run.scheduler.delivery_outcomes = UNRELIABLE
    run.until(lambda: acknowledged(run.system.seen))
    nodes, crash_at = (*run.brokers, CONTROLLER, CLIENT), choices.choose(12, "crash")
    for step in range(10):
        broker, duration_ms = choices.pick(run.brokers, "broker"), choices.between(1, 500, "time")
        kind = "crash" if step == crash_at else choices.pick(("cut", "isolate", "heal", "pause", "operate"), "fault")
        if kind == "crash":
            run.wipe(broker)
        elif kind == "cut":
            cut_links(run.simulation.state, frozenset(choices.subset(product(nodes, nodes), "links")[::3]), "cut", None)
        elif kind == "isolate":
            run.isolate([broker])
        elif kind == "heal":
            run.simulation.end_faults()
        elif kind == "pause":
            run.simulation.apply(Pause(broker, duration_ms))
        else:
            run.simulation.perform(choices.pick((Elect(0, broker), Fence(broker), ShutDown(broker)), "operation"))
        run.wait(duration_ms + 1)
    return run.finish()


def writes_go_on(setup, failed):
    run = FailureRun(setup)
    run.isolate(failed)
    run.simulation.apply(Isolate(tuple(failed), from_=CLIENT))
    run.wait(1200)
    before = len(acknowledged(run.system.seen))
    run.wait(300)
    return len(acknowledged(run.system.seen)) > before


def compare_with_runs(setup, seeds):
    named = failures_of(setup)
    said = {FAILURES[name].harm for name in named}
    for name, script in SCRIPTS.items():
        script(run := FailureRun(setup))
        shown = harms_of(run.finish())
        assert shown <= said, (setup, name)
        assert name not in named or FAILURES[name].harm in shown, (setup, name)
    for seed in seeds:
        assert harms_of(run_at_random(setup, seed)) <= said, (setup, seed)
    if setup.producer.acks != "0":  # which calls everything acknowledged
        survived = failures_survived(range(setup.replicas), setup.needed_for_write)
        assert [writes_go_on(setup, range(count)) for count in (survived, survived + 1)] == [True, False], setup


@pytest.mark.parametrize("number", range(len(SLICE)))
def test_runs_show_what_the_rules_say_and_nothing_else(number):
    compare_with_runs(SLICE[number], [number])


@pytest.mark.deep
@pytest.mark.parametrize("producer", PRODUCERS, ids=str)
def test_this_is_so_for_the_whole_grid(producer):
    for number, setup in enumerate(GRID):
        if setup.producer == producer:
            is_safe = all(FAILURES[name].harm != "lost" for name in failures_of(setup))
            compare_with_runs(setup, range(10 * number, 10 * number + (10 if is_safe else 2)))


@pytest.mark.deep
@pytest.mark.parametrize(
    ("setup", "harm"),
    [
        (Setup(min_insync_replicas=1), "lost"),
        (Setup(is_unclean=True), "lost"),
        (Setup(has_elr=False), "lost"),
        (Setup(producer=Producer("1", is_idempotent=False)), "lost"),
        (Setup(producer=Producer(is_idempotent=False)), "repeated"),
        (Setup(producer=Producer(is_idempotent=False)), "reordered"),
    ],
)
def test_the_random_runs_would_notice_a_wrong_no(setup, harm):
    assert any(harm in harms_of(run_at_random(setup, seed)) for seed in range(300))


def test_after_the_remedies_no_failure_does_harm_and_a_broker_may_fail():
    for setup in GRID:
        *_, fixed = (setup, *(remedy.setup for remedy in remedies_for(setup)))
        assert (failures_of(fixed), fixed.replicas > fixed.needed_for_write) == ([], True), setup
    assert list(remedies_for(Setup())) == list(remedies_for(Setup(5, 3))) == []


def test_the_racks_that_may_fail_are_those_of_the_worst_choice():
    for racks in (places for size in range(1, 6) for places in product("abc", repeat=size)):
        for needed in range(1, len(racks) + 1):
            survived = [
                count
                for count in range(len(set(racks)) + 1)
                if all(sum(it not in gone for it in racks) >= needed for gone in combinations(set(racks), count))
            ]
            assert failures_survived(racks, needed) == max(survived)


def test_only_acknowledged_messages_and_their_first_copies_count():
    outcome = outcome_of([0, 1, 2, 3, 5], [9, 0, 3, 1, 0, 4, 4, 5])
    assert outcome.harmed == {"lost": [2], "repeated": [0], "reordered": [1]}
