"""Drained queues, against an oracle that tries all orders of the dequeues that drains are made of."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from functools import cache
from typing import Any

import numpy as np
import pytest

from logproof.checkers.history.linearizability.check import UNKNOWN_ORDER, check_linearizability
from tests.checkers.history.histories import events, history_from
from tests.checkers.history.small_histories import KINDS, Kind, Operation

NEVER = 1 << 30
QUEUES = ("queue", "unordered queue", "at-least-once queue")
VALUES_MAX = 6


@dataclass
class Client:
    """An operation of a client: what it asked, what it got so far, and when."""

    f: str
    value: int | None
    invoke: int
    found: list[int | None] = field(default_factory=list)
    done: bool = False
    complete: int = NEVER


def draw_clients(rng: np.random.Generator, *, injected: bool) -> list[Client]:
    """Operations of three clients on a real queue, step by step; a drain is over when it finds nothing."""
    clients: dict[int, Client] = {}
    over: list[Client] = []
    queue: list[int] = []
    begun, most = 0, int(rng.integers(4, 7))
    for clock in range(10_000):
        if begun == most and not clients:
            break
        number = int(rng.integers(3))
        client = clients.get(number)
        if client is None:
            if begun < most:
                f = str(rng.choice(["enqueue", "enqueue", "enqueue", "dequeue", "drain", "drain"]))
                clients[number] = Client(f, begun % VALUES_MAX if f == "enqueue" else None, clock)
                begun += 1
        elif not client.done:
            step(client, queue)
        elif rng.random() < 0.7:
            client.complete = clock if rng.random() < 0.9 else NEVER
            over.append(clients.pop(number))
    if injected:
        for client in over:
            taken = client.found[:-1] if client.f == "drain" else []
            if taken:
                client.found = [*(taken[::-1] if len(taken) > 1 and rng.random() < 0.5 else taken[1:]), None]
    return sorted(over, key=lambda client: client.invoke)


def step(client: Client, queue: list[int]) -> None:
    """What a client does at once."""
    if client.f == "enqueue":
        assert client.value is not None
        queue.append(client.value)
    else:
        client.found.append(queue.pop(0) if queue else None)
    client.done = client.f != "drain" or client.found[-1] is None


def is_linearizable(clients: list[Client], kind: Kind) -> bool:
    """Whether some order of all steps explains what was found; what never returned may have done any of its steps."""

    @cache
    def from_here(done: tuple[int, ...], queue: Any) -> bool:
        left = [k for k, c in enumerate(clients) if c.complete != NEVER and done[k] < len(c.found or [None])]
        if not left:
            return True
        deadline = min(clients[k].complete for k in left)
        for k, client in enumerate(clients):
            is_open = client.complete == NEVER
            if client.invoke > deadline or (k not in left and not is_open) or (done[k] and client.f != "drain"):
                continue
            f = "enqueue" if client.f == "enqueue" else "dequeue"
            for after, found in kind.steps(queue, Operation(0, f, client.value, 0, 0, "ok", None)):
                fits = is_open or f == "enqueue" or client.found[done[k]] == found
                changes = after != queue or not is_open
                if fits and changes and from_here((*done[:k], done[k] + 1, *done[k + 1 :]), after):
                    return True
        return False

    return from_here((0,) * len(clients), kind.initial)


def events_of(clients: list[Client], key: int) -> list[dict[str, Any]]:
    """The events of a history."""
    reported = []
    for number, client in enumerate(clients):
        said = {"process": f"{key}.{number}", "f": client.f, "key": key}
        reported.append((client.invoke, said | {"type": "invoke", "value": client.value}))
        if client.complete != NEVER:
            found: Any = {"enqueue": client.value, "drain": client.found[:-1]}.get(client.f, (client.found or [0])[0])
            reported.append((client.complete, said | {"type": "ok", "value": found}))
    return [event for _, event in sorted(reported, key=lambda one: one[0])]


def count_verdicts(name: str, seed: int, count: int) -> Counter[tuple[str, bool]]:
    """How often each verdict came, by whether the history is linearizable."""
    rng = np.random.default_rng(seed)
    histories = [draw_clients(rng, injected=number % 2 == 0) for number in range(count)]
    reported = [event for key, clients in enumerate(histories) for event in events_of(clients, key)]
    found = {
        partition.key: partition
        for partition in check_linearizability(history_from(*reported), KINDS[name].model).partitions
    }
    assert {UNKNOWN_ORDER} >= {partition.reason for partition in found.values() if partition.verdict == "unknown"}
    return Counter((found[key].verdict, is_linearizable(clients, KINDS[name])) for key, clients in enumerate(histories))


def check(seen: Counter[tuple[str, bool]]) -> None:
    """No verdict is wrong, and few are missing."""
    assert 0 == seen["holds", False] == seen["violated", True]
    assert min(seen["holds", True], seen["violated", False]) > seen.total() // 12
    assert seen["unknown", True] + seen["unknown", False] < seen.total() // 10


@pytest.mark.parametrize("name", QUEUES)
def test_verdicts_on_drained_queues_are_never_wrong(name: str) -> None:
    check(count_verdicts(name, 1, 400))


@pytest.mark.deep
@pytest.mark.parametrize("seed", range(2, 7))
@pytest.mark.parametrize("name", QUEUES)
def test_verdicts_on_thousands_of_drained_queues_are_never_wrong(name: str, seed: int) -> None:
    check(count_verdicts(name, seed, 600))


def call(f: str, requested: Any = None, reported: Any = None) -> list[tuple[Any, ...]]:
    """An operation that completes before anything else happens."""
    return [(0, "invoke", f, requested), (0, "ok", f, requested if reported is None else reported)]


def test_a_lost_element_is_explained_by_the_drain_that_did_not_find_it() -> None:
    history = history_from(*events(*call("enqueue", 5), *call("enqueue", 6), *call("drain", None, [5])))
    violation = check_linearizability(history, "queue").violation
    assert violation is not None
    assert ((2, 4), ((4, "it did not get 6, which was waiting unread"),)) == (violation.core, violation.unplaceable)


@pytest.mark.parametrize(("taken", "verdict"), [([5, 6], "holds"), ([6, 5], "violated"), ([5, 6, 6], "violated")])
def test_a_drain_takes_in_order(taken: list[int], verdict: str) -> None:
    history = history_from(*events(*call("enqueue", 5), *call("enqueue", 6), *call("drain", None, taken)))
    assert verdict == check_linearizability(history, "queue").verdict
