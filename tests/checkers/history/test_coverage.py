"""Operations that no model covers: a history is checked up to the first that may have changed what others find."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any

import numpy as np
import pytest

from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.check_result import CheckResult
from logproof.specs.language.instance import at
from tests.checkers.history.histories import events, history_from
from tests.checkers.history.own_specs import COUNTER
from tests.checkers.history.small_histories import (
    Kind,
    Operation,
    draw_operations,
    events_of,
    is_linearizable,
    pick,
    register,
)

Spoken = tuple[Any, ...]


def call(f: str, requested: Any = None, reported: Any = None, *, process: Any = 0, type: str = "ok") -> list[Spoken]:  # noqa: A002 - JSON
    """An operation that completes before anything else happens."""
    return [(process, "invoke", f, requested), (process, type, f, requested if reported is None else reported)]


def check_events(*spoken: Spoken, request: CheckOptions | None = None) -> CheckResult:
    """The assessment on events."""
    return check_history(history_from(*events(*spoken)), request or CheckOptions())


FINE = [*call("write", 1), *call("read", None, 1)]
STALE = [*FINE, *call("write", 2), *call("read", None, 1)]
ODD = call("swap", [1, 2])
LOG = [
    *call("send", [["send", "x", "a"]], [["send", "x", [0, "a"]]]),
    *call("poll", [["poll"]], [["poll", {"x": [[0, "a"]]}]]),
]


@pytest.mark.parametrize(
    ("verdict", "spoken"),
    [
        ("unknown", [*FINE, *ODD]),
        ("unknown", [*ODD, *STALE]),
        ("violated", [*STALE, *ODD]),
        ("unknown", [*FINE, (9, "invoke", "swap"), *STALE[4:]]),
        ("unknown", [*call("read", reported=7), *ODD]),
        ("violated", [*call("read", reported=7), *call("read", reported=8), *ODD]),
        ("unknown", [*FINE, *call("swap", type="info")]),
        ("holds", [*FINE, *call("swap", type="fail")]),
        ("holds", [*FINE, *call("swap", process="nemesis")]),
        ("holds", [*FINE, (0, "info", "note"), ("broker-1", "ok", "restarted")]),
        ("unknown", [*FINE, (0, "ok", "swap", 1)]),
        ("unknown", [*FINE, *call("transfer", {"from": 1, "to": 2, "amount": 3})]),
        ("unknown", [*LOG, *call("truncate", "x")]),
        ("holds", [*LOG, *call("crash"), *call("close")]),
        ("unknown", [*LOG, *call("delete")]),
        ("holds", [*LOG, *FINE, *call("delete")]),
        ("unknown", [*FINE, *call("delete"), *call("get", reported="a")[1:]]),
    ],
)
def test_nothing_is_checked_after_an_operation_of_no_model(verdict: str, spoken: list[Spoken]) -> None:
    if spoken[-1][2] == "get":
        spoken = [*spoken[:-1], (0, "ok", "get", None, {"key": "k"})]
    assert verdict == check_events(*spoken).verdict


@pytest.mark.parametrize(
    ("verdict", "functions"),
    [
        ("holds", [("put", 1), ("read", 1)]),
        ("violated", [("put", 1), ("put", 2), ("read", 1)]),
        ("holds", [("write", 1), ("get", 1)]),
        ("violated", [("write", 1), ("cas", [1, 2]), ("get", 1)]),
        ("holds", [("add", 1), ("get", [1])]),
        ("unknown", [("write", 1), ("put", 2), ("read", 2)]),
        ("unknown", [("write", 1), ("read", 1), ("get", 1)]),
        ("holds", [("write", 1), ("put", 2), ("read", 1), ("get", 2)]),
        ("holds", [("put", 1), ("delete", None), ("read", None)]),
        ("holds", [("put", 1), ("cas", [1, 2]), ("get", 2)]),
        ("violated", [("put", 1), ("cas", [1, 2]), ("get", 1)]),
        ("holds", [("get", ""), ("cas", [None, "a"]), ("get", "a")]),
        ("holds", [("append", "a"), ("write", "b"), ("append", "c"), ("read", "bc")]),
        ("unknown", [("append", "a"), ("cas", ["a", "b"]), ("get", "b")]),
    ],
)
def test_a_store_may_be_read_and_written_in_the_words_of_registers(verdict: str, functions: list[Spoken]) -> None:
    finds = ("read", "get")
    spoken = [event for f, value in functions for event in call(f, None if f in finds else value, value)]
    assert verdict == check_events(*spoken).verdict


def test_a_log_that_nobody_polled_has_not_lost_anything() -> None:
    sent = call("send", [["send", "x", "a"]], [["send", "x", [0, "a"]]])
    assert ["unknown", "violated"] == [
        check_events(*sent, *more).verdict for more in ([], call("poll", [["poll"]], [["poll", {}]]))
    ]


def test_a_model_that_is_asked_for_does_not_care_for_other_things() -> None:
    queue = [*call("enqueue", 1), *call("dequeue", None, 1)]
    assert "holds" == check_events(*queue, *FINE, request=CheckOptions("register")).verdict
    assert "unknown" == check_events(*queue, *FINE, *call("add", 1), request=CheckOptions("register")).verdict


def test_a_specification_of_ones_own_covers_its_actions() -> None:
    counted = [(0, "invoke", "increment"), (0, "ok", "increment", 1)]
    own = CheckOptions(at(COUNTER))
    assert ["holds", "unknown"] == [check_events(*counted, *more, request=own).verdict for more in ([], ODD)]
    assert "holds" == check_events(*counted, *ODD, request=CheckOptions(at(COUNTER), ignored=("swap",))).verdict


@pytest.mark.parametrize(
    "spoken",
    [
        [*call("write", 5, type="info"), *call("read", type="fail")],
        [(0, "invoke", "enqueue", 1)],
        call("assign", ["x"]),
        [*call("send", [["send", "x", 1]], type="fail"), *call("poll", [["poll"]], type="info")],
        call("write", 5),
        [(0, "invoke", "send", [["send", "x", 1]]), (0, "ok", "send", [["send", "x", [0, 1]]])],
    ],
    ids=["register", "queue", "log that was only assigned", "log", "register that nobody read", "log that nobody read"],
)
def test_nothing_holds_where_nobody_has_read(spoken: list[Spoken]) -> None:
    found = check_events(*spoken)
    assert ("unknown", 1) == (found.verdict, len(found.silent_models))


def test_the_events_before_the_first_uncovered_operation_are_counted() -> None:
    found = check_events(*FINE, *call("swap", 1), *call("swap", 1), *call("take_all", 1))
    assert ({"swap": 2, "take_all": 1}, 4) == (dict(found.uncovered.counts), found.uncovered.first)


# ------------------------------------------------------------------------------------------- objects that can do more


def register_that_doubles(state: Any, operation: Operation) -> Iterator[tuple[Any, Any]]:
    """A register with an operation that no model knows."""
    if operation.f == "double":
        yield 2 * state, None
    else:
        yield from register(state, operation)


def draw_doubles(rng: np.random.Generator, _begun: int) -> tuple[str, Any]:
    """Some doublings among reads and writes."""
    return pick(rng, ("read", None), ("read", None), ("write", 1), ("write", 3), ("double", None))


def count_verdicts(seed: int, count: int) -> Counter[tuple[str, bool]]:
    """How often each verdict came, by whether the history is right for a register that doubles and starts at 2."""
    kind = Kind("register", 2, register_that_doubles, draw_doubles, {"read": (1, 2, 3, 4, 6)})
    rng, seen = np.random.default_rng(seed), Counter[tuple[str, bool]]()
    for _ in range(count):
        operations = draw_operations(kind, rng, int(rng.integers(2, 7)))
        request = CheckOptions(initial=None if rng.random() < 0.5 else 2)
        found = check_history(history_from(*events_of(operations, 0)), request)
        if request.initial == 2 or found.uncovered.counts:
            seen[found.verdict, is_linearizable(kind, operations)] += 1
        doubled = any(o.f == "double" and o.outcome != "fail" for o in operations)
        assert found.verdict != "holds" or not doubled
    return seen


def check_register_that_doubles(seen: Counter[tuple[str, bool]]) -> None:
    """No verdict is wrong, and there are some of each."""
    assert 0 == seen["holds", False] == seen["violated", True]
    assert min(seen["holds", True], seen["violated", False], seen["unknown", True], seen["unknown", False]) > 0


def test_no_verdict_is_wrong_on_an_object_that_can_do_more() -> None:
    check_register_that_doubles(count_verdicts(1, 150))


@pytest.mark.deep
@pytest.mark.parametrize("seed", range(2, 10))
def test_no_verdict_of_thousands_is_wrong_on_an_object_that_can_do_more(seed: int) -> None:
    check_register_that_doubles(count_verdicts(seed, 500))
