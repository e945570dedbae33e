"""Operations that crashed may take effect at any later time or never: the search stays exact with many, and fast."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from logproof.checkers.history.linearizability.check import check_linearizability
from logproof.checkers.history.linearizability.wing_gong_lowe.transition import overwrites
from logproof.checkers.history.reading.detect import read_history
from logproof.specs.language.instance import at
from logproof.specs.sequential import bag, counter, key_value, mutex, queue, register
from logproof.specs.sequential import committed_offset as offsets
from tests.benchmarks.generated_histories import crashing_registers
from tests.checkers.history.histories import events, history_from
from tests.checkers.history.linearizability.test_check import VERDICTS, verdicts_on
from tests.checkers.history.small_histories import KINDS, UNKNOWN, Operation, draw_operations, is_linearizable

FOLDER = Path(__file__).parent / "crashed"
CRASHING = ("compare-and-set", "register of few values", "appends", "offsets", "queue")


def crash_half(operations: tuple[Operation, ...], rng: np.random.Generator) -> tuple[Operation, ...]:
    """The same, but half of those that may have changed something have no outcome."""
    changes = ("write", "cas", "put", "append", "commit", "enqueue")
    return tuple(
        replace(o, outcome="info", result=UNKNOWN) if o.f in changes and o.outcome == "ok" and rng.random() < 0.5 else o
        for o in operations
    )


def agree(name: str, seed: int, count: int) -> Counter[str]:
    """Compare with trying all orders; how often each verdict came."""
    kind, rng = KINDS[name], np.random.default_rng(seed)
    histories = [crash_half(draw_operations(kind, rng, int(rng.integers(4, 10))), rng) for _ in range(count)]
    expected = [VERDICTS[is_linearizable(kind, operations)] for operations in histories]
    actual = verdicts_on(kind, histories)
    wrong = [histories[k] for k in range(count) if expected[k] != actual[k]]
    assert min(wrong, key=len, default=()) == ()
    return Counter(actual)


@pytest.mark.parametrize("name", CRASHING)
def test_agrees_with_trying_all_orders_where_many_crashed(name: str) -> None:
    verdicts = agree(name, 1, 300)
    assert min(verdicts["holds"], verdicts["violated"]) > 15


@pytest.mark.deep
@pytest.mark.parametrize("seed", range(2, 4))
@pytest.mark.parametrize("name", CRASHING)
def test_agrees_with_trying_all_orders_of_more_where_many_crashed(name: str, seed: int) -> None:
    assert agree(name, seed, 2000)["violated"] > 100


def test_fifty_crashed_writes_and_compare_and_sets_take_few_configurations() -> None:
    result = check_linearizability(read_history(FOLDER / "compare_and_sets.edn.zst"), "cas-register")
    assert ("holds", 1140) == (result.verdict, result.steps)


@pytest.mark.parametrize("clients", [5, 20, 50])
def test_what_took_effect_in_some_order_holds_where_many_crashed(clients: int) -> None:
    histories = [crashing_registers(300, clients, seed, values=10) for seed in range(3)]
    results = [
        check_linearizability(history_from(*events(*spoken)), "cas-register", steps_max=50_000) for spoken in histories
    ]
    assert ["holds"] * len(histories) == [result.verdict for result in results]


def test_only_what_leaves_nothing_of_the_state_overwrites() -> None:
    specs = (register, key_value, offsets, mutex, counter, queue, bag)
    instances = [at(module.SPEC) for module in specs]
    found = {f"{i.spec.name} {a.name}" for i in instances for a in i.actions if overwrites(a, i.struct)}
    assert {"register write", "key_value put"} == found
