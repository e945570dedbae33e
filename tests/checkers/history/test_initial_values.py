"""Registers, counters, sets and stores that start with a value, against an oracle that tries all orders."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Any

import pytest

from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.linearizability.check import check_linearizability
from logproof.checkers.results.verdict import UserError
from tests.checkers.history.histories import events, history_from
from tests.checkers.history.linearizability.test_check import VERDICTS, many
from tests.checkers.history.small_histories import KINDS, events_of, is_linearizable

STARTS: dict[str, Any] = {
    "register of few values": 1,
    "register of different values": 2,
    "compare-and-set": 2,
    "register with deletes": 1,
    "store with deletes": "ab",
    "appends": "ab",
    "puts": "text 1",
    "counter": 2,
    "set": [2, 3],
}


def agree(name: str, seed: int, count: int) -> Counter[str]:
    """Compare histories of objects that start with a value, and some that do not, with the oracle."""
    start = STARTS[name]
    kind = replace(KINDS[name], initial=frozenset(start) if isinstance(start, list) else start)
    histories = many(kind, seed, count, 6) + many(KINDS[name], seed, count // 4, 6)
    reported = [event for key, operations in enumerate(histories) for event in events_of(operations, key)]
    found = {
        p.key: p.verdict
        for p in check_linearizability(replace(history_from(*reported), initial=start), kind.model).partitions
    }
    for key, operations in enumerate(histories):
        assert (key, found.get(key, "holds")) == (key, VERDICTS[is_linearizable(kind, operations)])
    return Counter(found.values())


@pytest.mark.parametrize("name", STARTS)
def test_objects_with_an_initial_value_get_the_right_verdict(name: str) -> None:
    assert min(agree(name, 1, 150).values()) > 15


@pytest.mark.deep
@pytest.mark.parametrize("seed", range(2, 4))
@pytest.mark.parametrize("name", STARTS)
def test_thousands_of_objects_with_an_initial_value_get_the_right_verdict(name: str, seed: int) -> None:
    assert min(agree(name, seed, 2_000).values()) > 150


ZERO = [(0, "invoke", "read"), (0, "ok", "read", 0), (1, "invoke", "cas", [0, 4]), (1, "ok", "cas", [0, 4])]


def test_an_initial_value_that_explains_the_history_is_suggested() -> None:
    history = history_from(*events(*ZERO, (0, "invoke", "read"), (0, "ok", "read", 4)))
    found = check_history(history, CheckOptions())
    assert ("violated", {"cas-register": 0}) == (found.verdict, dict(found.suggested_initial_values))
    assert "holds" == check_history(history, CheckOptions(initial=0)).verdict


def test_an_initial_value_that_does_not_explain_the_history_is_not_suggested() -> None:
    history = history_from(*events(*ZERO, (0, "invoke", "read"), (0, "ok", "read", 0)))
    assert {} == check_history(history, CheckOptions()).suggested_initial_values


def test_one_start_must_do_for_all_objects() -> None:
    def first(key: int, value: int) -> list[dict[str, Any]]:
        return [event | {"key": key} for event in events((key, "invoke", "read"), (key, "ok", "read", value))]

    assert [{"register": 7}, {}] == [
        dict(check_history(history_from(*first(0, 7), *first(1, value)), CheckOptions()).suggested_initial_values)
        for value in (7, 8)
    ]


@pytest.mark.parametrize(
    ("f", "initial", "message"),
    [
        ("acquire", 1, "--initial 1: only the objects of register, cas-register, counter, set, kv start with a value"),
        ("add", "x", '--initial "x": must be a list for a set'),
    ],
)
def test_a_start_that_cannot_be_is_refused(f: str, initial: Any, message: str) -> None:
    with pytest.raises(UserError) as caught:
        check_history(history_from(*events((0, "invoke", f, 1), (0, "ok", f, 1))), CheckOptions(initial=initial))
    assert message == str(caught.value)


def test_a_start_does_not_matter_where_no_model_covers_anything() -> None:
    history = history_from(*events((0, "invoke", "double"), (0, "ok", "double")))
    assert "unknown" == check_history(history, CheckOptions(initial=2)).verdict
