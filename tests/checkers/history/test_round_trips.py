"""The same history has the same verdict in every format: random ones, written in all of them, against the oracle."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable
from typing import Any

import pytest

from logproof.checkers.history.linearizability.check import check_linearizability
from logproof.checkers.history.reading.detect import READERS, detect_format
from tests.checkers.history.linearizability.test_check import VERDICTS, many
from tests.checkers.history.small_histories import KINDS, NEVER, Operation, events_of, is_linearizable

Events = list[dict[str, Any]]
NAMES = (
    "register of few values",
    "compare-and-set",
    "register with deletes",
    "appends",
    "set",
    "counter",
    "queue",
)
ERRORS = ("Connection refused (Connection refused)", ":timeout", '[:refused "no [way"]', "unbalanced ) ] text; #{")


def edn(value: Any) -> str:
    """A value as EDN."""
    match value:
        case None:
            return "nil"
        case list():
            return f"[{' '.join(map(edn, value))}]"
        case dict():
            return f"{{{', '.join(f':{name} {edn(item)}' for name, item in value.items())}}}"
    return json.dumps(value)


def keywords(event: dict[str, Any]) -> str:
    """An event as Jepsen writes it."""
    return edn(event).replace('"invoke"', ":invoke").replace('"ok"', ":ok").replace(f'"{event["f"]}"', f":{event['f']}")


def lines(events: Events) -> str:
    """JSON Lines."""
    return "".join(f"{json.dumps(event)}\n" for event in events)


def maps(events: Events) -> str:
    """EDN, one map a line."""
    return "".join(f"{keywords(event)}\n" for event in events)


def with_tuples(events: Events) -> Events:
    """The keys in the values, as tests of independent keys have them; reads are invoked with [key nil]."""
    return [
        {name: item for name, item in event.items() if name != "key"} | {"value": [event["key"], event["value"]]}
        for event in events
    ]


def text(events: Events, start: str = "") -> str:
    """A `history.txt`, or what a log has of it."""
    processes: dict[Any, int] = {}
    reported = []
    for number, event in enumerate(with_tuples(events)):
        process = processes.setdefault(event["process"], len(processes))
        error = f"\t{ERRORS[number % len(ERRORS)]}" if event["type"] in ("info", "fail") else ""
        reported.append(f"{start}{process}\t:{event['type']}\t:{event['f']}\t{edn(event['value'])}{error}\n")
        if error and not number % 3:
            reported.append("  at some.Class.method(Class.java:7)\n")
    return "".join(reported)


WRITERS: dict[str, tuple[str, Callable[[Events], str]]] = {
    "JSON Lines": ("json-lines", lines),
    "an array": ("json", json.dumps),
    "objects over several lines": ("json", lambda events: "\n".join(json.dumps(event, indent=1) for event in events)),
    "tuples in JSON": ("json-lines", lambda events: lines(with_tuples(events))),
    "maps": ("edn", maps),
    "a vector of maps": ("edn", lambda events: f"[{maps(events)}]"),
    "tuples": ("edn", lambda events: maps(with_tuples(events))),
    "history.txt": ("jepsen-txt", text),
    "an old log": ("jepsen-log", lambda events: text(events, "INFO  jepsen.util - ")),
    "a log of 2018": ("jepsen-log", lambda events: text(events, "INFO [2018-06-07 13:14:12,057] w 0 - jepsen.util ")),
    "a new log": ("jepsen-log", lambda events: text(events, "2026-08-01 10:00:00\tINFO\t[w 0] jepsen.print: ")),
}


def porcupine(operations: tuple[Operation, ...], key: int) -> str:
    """Operations as porcupine has them."""
    reported = []
    for number, operation in enumerate(operations):
        requested = {"op": operation.f, "key": key, "value": operation.value}
        if operation.f == "cas":
            requested = {"op": "cas", "key": key, "old": operation.value[0], "new": operation.value[1]}
        finds = operation.f in ("read", "get", "dequeue") and operation.outcome == "ok"
        output = {"ok": {"value": operation.result} if finds else {}, "fail": {"ok": False}, "info": {"unknown": True}}
        client, end = f"{key}.{number}", {} if operation.complete == NEVER else {"Return": operation.complete}
        reported.append(
            {"ClientId": client, "Input": requested, "Call": operation.invoke, "Output": output[operation.outcome]}
            | end
        )
    return lines(reported)


def verdicts(data: str, format: str, name: str) -> dict[Any, str]:  # noqa: A002
    """The verdict on each key of a text, whose format is told by its start."""
    assert format == detect_format(data.encode()[:4096], "f")
    history = READERS[format]([data.encode()], "f")
    return {p.key: p.verdict for p in check_linearizability(history, KINDS[name].model).partitions}


def check(name: str, seed: int, count: int) -> Counter[str]:
    """Hold the verdicts in every format against the oracle."""
    histories = many(KINDS[name], seed, count, 6)
    expected = {key: VERDICTS[is_linearizable(KINDS[name], one)] for key, one in enumerate(histories)}
    events = [event for key, operations in enumerate(histories) for event in events_of(operations, key)]
    for way, (format_, write) in WRITERS.items():
        found = verdicts(write(events), format_, name)
        assert (way, expected) == (way, dict.fromkeys(expected, "holds") | found)
    found = verdicts("".join(porcupine(one, key) for key, one in enumerate(histories)), "porcupine", name)
    assert expected == dict.fromkeys(expected, "holds") | found
    return Counter(expected.values())


@pytest.mark.parametrize("name", NAMES)
def test_every_format_gives_the_right_verdicts(name: str) -> None:
    assert min(check(name, 1, 80).values()) > 3


@pytest.mark.deep
@pytest.mark.parametrize("seed", range(2, 4))
@pytest.mark.parametrize("name", NAMES)
def test_every_format_gives_the_right_verdicts_on_thousands(name: str, seed: int) -> None:
    assert min(check(name, seed, 1_000).values()) > 50
