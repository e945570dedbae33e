"""Linearizability against an oracle that tries all orders, and what is said of histories that are not linearizable."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import pytest

from logproof.checkers.history.events.history import Json
from logproof.checkers.history.events.history import Kind as Kinds
from logproof.checkers.history.linearizability.calls import calls_of
from logproof.checkers.history.linearizability.check import Linearizability, check_linearizability, model_names
from logproof.checkers.history.linearizability.models.queue_encoders import encode_queue
from logproof.checkers.history.linearizability.wing_gong_lowe.encoding import search
from logproof.checkers.history.linearizability.wing_gong_lowe.kernel import LINEARIZABLE, NOT_LINEARIZABLE
from logproof.checkers.results.verdict import UserError
from tests.benchmarks.generated_histories import registers, schedule
from tests.checkers.history.histories import events, history_from
from tests.checkers.history.small_histories import (
    KINDS,
    UNKNOWN,
    Kind,
    Operation,
    draw_operations,
    events_of,
    is_linearizable,
    timed_events_of,
)

HISTORIES = 250
VERDICTS = {True: "holds", False: "violated"}
Operations = tuple[Operation, ...]


def many(kind: Kind, seed: int, count: int, most: int) -> list[Operations]:
    """Small random histories."""
    rng = np.random.default_rng(seed)
    return [draw_operations(kind, rng, int(rng.integers(2, most + 1))) for _ in range(count)]


def verdicts_on(kind: Kind, histories: list[Operations]) -> list[str]:
    """The verdicts on histories, each of which is that of a key of its own."""
    found = [event for key, operations in enumerate(histories) for event in events_of(operations, key)]
    verdicts = {p.key: p.verdict for p in check_linearizability(history_from(*found), kind.model).partitions}
    return [verdicts.get(key, "holds") for key in range(len(histories))]


def agree(name: str, seed: int, count: int, most: int) -> Counter[str]:
    """Compare with the oracle; how often each verdict came."""
    histories = many(KINDS[name], seed, count, most)
    expected = [VERDICTS[is_linearizable(KINDS[name], operations)] for operations in histories]
    actual = verdicts_on(KINDS[name], histories)
    wrong = [histories[k] for k in range(count) if expected[k] != actual[k]]
    assert min(wrong, key=len, default=()) == ()
    return Counter(actual)


@pytest.mark.parametrize("name", KINDS)
def test_agrees_with_trying_all_orders(name: str) -> None:
    verdicts = agree(name, 1, HISTORIES, 6)
    if name == "queue that is filled first":
        assert agree(name, 4, 1000, 9)["violated"] > HISTORIES // 2
    assert min(verdicts["holds"], verdicts["violated"]) > HISTORIES // 12


@pytest.mark.deep
@pytest.mark.parametrize("seed", range(2, 4))
@pytest.mark.parametrize("name", KINDS)
def test_agrees_with_trying_all_orders_of_more(name: str, seed: int) -> None:
    assert agree(name, seed, 2000, 8)["holds"] > 0


@pytest.mark.parametrize("name", KINDS)
def test_agrees_where_invocations_are_not_recorded(name: str) -> None:
    rng = np.random.default_rng(3)
    histories = [
        tuple(replace(o, invoke=-1) if o.outcome == "ok" and rng.random() < 0.3 else o for o in operations)
        for operations in many(KINDS[name], 3, HISTORIES // 4, 6)
        if "mutex" not in name  # whose processes go on after what stays open
    ]
    expected = [VERDICTS[is_linearizable(KINDS[name], operations)] for operations in histories]
    assert expected == verdicts_on(KINDS[name], histories)


# ------------------------------------------------------------------------------------- where it ends, and minimal cores


def check_explanations(name: str, seed: int, count: int) -> int:
    """Hold prefix and core against the oracle, for histories that are not linearizable; how many there were."""
    kind, found = KINDS[name], 0
    for operations in many(kind, seed, count, 6):
        result = check_linearizability(history_from(*events_of(operations, 0)), kind.model)
        if result.violation is not None:
            found += 1
            check_explanation(kind, operations, result)
    return found


def check_explanation(kind: Kind, operations: Operations, result: Linearizability) -> None:
    """The prefix is the longest, from both sides, and the core minimal."""
    violation = result.violation
    assert violation is not None
    timed = timed_events_of(operations, 0)
    numbered = {number: k for k, (_, number, event) in enumerate(timed) if event["type"] == "invoke"}
    clocks = [clock for clock, _, _ in timed]
    cut = until(operations, clocks[violation.failing_completion])
    assert not is_linearizable(kind, cut)
    assert is_linearizable(kind, until(operations, clocks[violation.failing_completion] - 1))
    assert violation.is_minimal
    core = {k for k, o in enumerate(cut) if numbered[k] in violation.core}
    assert len(core) == len(violation.core)
    assert not is_linearizable(kind, held_to(cut, core))
    assert [k for k in sorted(core) if not is_linearizable(kind, held_to(cut, core - {k}))] == []


def until(operations: Operations, clock: int) -> Operations:
    """The operations as they are at a moment: those not completed by then may still take effect."""
    begun = [o for o in operations if o.invoke <= clock]
    return tuple(
        replace(o, outcome="info", result=UNKNOWN) if o.complete > clock and o.outcome == "ok" else o for o in begun
    )


def held_to(operations: Operations, core: set[int]) -> Operations:
    """The operations, of which only some must have happened; what failed did not, all the same.

    The others may have happened in their time or not; those on a queue at any later time.
    """
    freed = [replace(o, outcome="info" if o.f in ("enqueue", "dequeue") else "maybe") for o in operations]
    return tuple(freed[k] if o.outcome == "ok" and k not in core else o for k, o in enumerate(operations))


@pytest.mark.parametrize("name", KINDS)
def test_prefix_is_longest_and_core_minimal(name: str) -> None:
    assert check_explanations(name, 1, 30) > 0


@pytest.mark.deep
@pytest.mark.parametrize("name", KINDS)
def test_prefix_is_longest_and_core_minimal_of_more(name: str) -> None:
    assert check_explanations(name, 2, 2000) > 100


def check(model: str, *spoken: tuple[Any, ...]) -> Linearizability:
    """The verdict on a few events."""
    return check_linearizability(history_from(*events(*spoken)), model)


def call(process: int | str, function: str, requested: Any = None, response: Any = None) -> list[tuple[Any, ...]]:
    """An operation that completes at once."""
    return [
        (process, "invoke", function, requested),
        (process, "ok", function, requested if response is None else response),
    ]


@dataclass(frozen=True)
class ExplainedCase:
    """A history that is not linearizable, and what is said of it."""

    model: str
    events: list[tuple[Any, ...]]
    core: tuple[int, ...]
    last: str
    """Why the last operation of the core can't be placed."""
    sources: tuple[int, ...] = ()


EXPLAINED = {
    "a read is stale": ExplainedCase(
        "register",
        [*call(0, "write", 1), *call(0, "write", 2), *call(1, "read", None, 1)],
        core=(2, 4),
        last="however the earlier operations are ordered, the register holds 2 when it runs",
        sources=(0,),
    ),
    "a read finds what nobody wrote": ExplainedCase(
        "register",
        [*call(0, "write", 1), *call(1, "read", None, 3)],
        core=(2,),
        last="however the earlier operations are ordered, the register holds 1 when it runs",
    ),
    "a mutex is held twice": ExplainedCase(
        "mutex",
        [*call(0, "acquire"), *call(1, "acquire")],
        core=(0, 2),
        last="however the earlier operations are ordered, process 0 holds the mutex when it runs",
    ),
    "a value overtakes another in a queue": ExplainedCase(
        "queue",
        [*call(0, "enqueue", "a"), *call(0, "enqueue", "b"), *call(1, "dequeue", None, "b")],
        core=(0, 4),
        last='"a" was enqueued before "b", and no dequeue can have taken it by then',
        sources=(2,),
    ),
    "a queue is found empty that was not": ExplainedCase(
        "queue",
        [*call(0, "enqueue", "a"), *call(1, "dequeue")],
        core=(0, 2),
        last='it did not get "a", which was waiting unread',
    ),
    "a value is dequeued twice": ExplainedCase(
        "queue",
        [*call(0, "enqueue", "a"), *call(0, "dequeue", None, "a"), *call(1, "dequeue", None, "a")],
        core=(2, 4),
        last='"a" was dequeued more often than it was enqueued',
        sources=(0,),
    ),
    "records are not in the order of their sends": ExplainedCase(
        "log",
        [
            *call(0, "send", [["send", "k", "x"]], [["send", "k", [1, "x"]]]),
            *call(0, "send", [["send", "k", "y"]], [["send", "k", [0, "y"]]]),
        ],
        core=(0, 2),
        last="it was invoked after an operation with a later offset had completed",
    ),
}


@pytest.mark.parametrize(
    ("model", "value", "reported"),
    [
        ("register", True, "the register holds true"),
        ("register", "it's", 'the register holds "it\'s"'),
        ("register", {"a": list(range(1000))}, 'the register holds {"a": [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, ...'),
        ("kv", 0, "the content is 0"),
        ("kv", False, "the content is false"),
    ],
)
def test_explains_with_values_as_json_of_bounded_length(model: str, value: Json, reported: str) -> None:
    write, read = ("put", "get") if model == "kv" else ("write", "read")
    violation = check(model, *call(0, write, value), *call(1, read, None, 7)).violation
    assert violation is not None
    assert ((2, f"however the earlier operations are ordered, {reported} when it runs"),) == violation.unplaceable


def test_for_a_set_only_the_adds_on_which_reads_differ_are_explained() -> None:
    adds = [event for element in range(100) for event in call(0, "add", element)]
    lost = check("set", *adds, *call(1, "read", None, list(range(99)))).violation
    assert lost is not None
    assert ((198, 200), ()) == (lost.core, lost.sources)
    open_adds = [(element, "invoke", "add", element) for element in range(3)]
    split = check("set", *open_adds, *call(5, "read", None, [0, 1]), *call(5, "read", None, [0, 2])).violation
    assert split is not None
    assert ((3, 5), (1, 2)) == (split.core, split.sources)


@pytest.mark.parametrize("name", EXPLAINED)
def test_says_what_cannot_be_placed_and_why(name: str) -> None:
    expected = EXPLAINED[name]
    violation = check(expected.model, *expected.events).violation
    assert violation is not None
    assert (expected.core, expected.sources) == (violation.core, violation.sources)
    assert ((expected.core[-1], expected.last),) == violation.unplaceable
    assert len(expected.events) - 1 == violation.prefix_events


def test_a_record_is_not_read_before_it_is_sent() -> None:
    sent = call(0, "send", [["send", "k", "x"]], [["send", "k", [0, "x"]]])
    read = call(1, "poll", [["poll"]], [["poll", {"k": [[0, "x"]]}]])
    violation = check("log", *read, *sent).violation
    assert violation is not None
    assert ((0,), 1, ((0, "nobody wrote the value that it returned"),)) == (
        violation.core,
        violation.failing_completion,
        violation.unplaceable,
    )
    assert check("log", sent[0], *read, sent[1]).verdict == "holds"


def test_a_prefix_knows_nothing_of_what_came_later() -> None:
    sent = call(0, "send", [["send", "k", "x"]], [["send", "k", [1, "x"]]])
    read = call(1, "poll", [["poll"]], [["poll", {"k": [[0, "x"]]}]])
    late = check("log", sent[0], *read, sent[1]).violation
    assert late is not None
    assert (3, 3) == (late.prefix_events, late.failing_completion)


# --------------------------------------------------------------------------------------------------------- versions


def write_at(version: int | None, value: int | None) -> list[tuple[Any, ...]]:
    """A write, and the version that it was told to have."""
    fields = {} if version is None else {"version": version}
    return [(0, "invoke", "write", value), (0, "ok", "write", value, fields)]


def read_at(version: int | None, value: int | None) -> list[tuple[Any, ...]]:
    """A read of a value at a version."""
    fields = {} if version is None else {"version": version}
    return [(0, "invoke", "read", None), (0, "ok", "read", value, fields)]


VERSIONED: dict[str, tuple[list[tuple[Any, ...]], tuple[str, int]]] = {
    "two writes have the same version": (
        [*write_at(0, 1), *write_at(0, 2), *write_at(None, 3)],
        ("violated", 3),
    ),
    "a version goes back after a write without one": (
        [*write_at(1, 1), *write_at(None, 3), *write_at(0, 2)],
        ("violated", 5),
    ),
    "a read is stale after a write without a version": (
        [*write_at(1, 1), *write_at(None, 3), *write_at(2, 2), *read_at(None, 1)],
        ("violated", 7),
    ),
    "the first of two contradictions ends the prefix": (
        [*write_at(1, 1), *write_at(None, 3), *read_at(None, 1), *write_at(0, 2)],
        ("violated", 5),
    ),
    "a write and a read without versions agree with the others": (
        [*write_at(1, 1), *write_at(None, 3), *read_at(None, 3), *write_at(5, 2), *read_at(5, 2)],
        ("holds", 0),
    ),
    "a version that was asked for need not have been written": (
        [*write_at(None, 1), *read_at(1, 1), (1, "invoke", "write", 1, {"version": 0})],
        ("holds", 0),
    ),
    "a read without a version may find nothing that was written": (
        [*write_at(1, 1), *write_at(2, None), *read_at(None, None)],
        ("holds", 0),
    ),
    "a write of nothing may have any version": (
        [*write_at(1, 1), *write_at(None, None), *read_at(2, None)],
        ("holds", 0),
    ),
}


@pytest.mark.parametrize("name", VERSIONED)
def test_versions_that_are_known_are_in_order(name: str) -> None:
    spoken, expected = VERSIONED[name]
    result = check("register", *spoken)
    assert expected == (result.verdict, result.violation.prefix_events if result.violation else 0)


def test_versions_of_appends_are_no_versions_of_their_values() -> None:
    spoken = [(0, "invoke", "append", "b"), (0, "ok", "append", "b", {"version": 2})]
    got = [(0, "invoke", "get"), (0, "ok", "get", "ab", {"version": 2})]
    reported = [event | {"key": "k"} for event in events(*call(0, "put", "a"), *spoken, *got)]
    assert check_linearizability(history_from(*reported), "kv").verdict == "holds"


def test_no_version_that_is_missing_makes_a_history_wrong() -> None:
    kind = KINDS["versions"]
    rng = np.random.default_rng(5)
    histories = [o for o in many(kind, 5, 600, 6) if is_linearizable(kind, o)]
    reported = [event for key, operations in enumerate(histories) for event in events_of(operations, key)]
    spoken = [{k: v for k, v in event.items() if k != "version" or rng.random() < 0.6} for event in reported]
    result = check_linearizability(history_from(*spoken), "register")
    assert "holds" == result.verdict
    assert {"version_order", "zones", "wing_gong_lowe"} == {p.algorithm for p in result.partitions}


def test_a_queue_of_values_that_repeat_ends_where_what_it_gave_rules_it_out() -> None:
    enqueued = [*call(0, "enqueue", 0), (1, "invoke", "dequeue"), (2, "invoke", "dequeue"), (1, "ok", "dequeue")]
    late = check("queue", *enqueued, *call(0, "enqueue", 0), *call(0, "enqueue", 1), (2, "ok", "dequeue")).violation
    assert late is not None
    assert (9, True) == (late.prefix_events, late.prefix_is_longest)


TAKEN_LATER = [(9, "invoke", "dequeue"), *call(0, "enqueue", "a"), *call(1, "dequeue"), *call(1, "dequeue", None, "a")]
QUEUES: dict[str, tuple[str, list[tuple[Any, ...]], str]] = {
    "a value is taken twice before it is put in again": (
        "unordered-queue",
        [*call(0, "enqueue", 1), *call(1, "dequeue", None, 1), *call(1, "dequeue", None, 1), *call(0, "enqueue", 1)],
        "violated",
    ),
    "a value is taken again once it was put in again": (
        "unordered-queue",
        [*call(0, "enqueue", 1), *call(1, "dequeue", None, 1), *call(0, "enqueue", 1), *call(1, "dequeue", None, 1)],
        "holds",
    ),
    "an open dequeue had taken the value that is given again": ("at-least-once-queue", TAKEN_LATER, "holds"),
    "an open dequeue can't have taken both values": (
        "at-least-once-queue",
        [*TAKEN_LATER, *call(0, "enqueue", "b"), *call(1, "dequeue")],
        "violated",
    ),
}


@pytest.mark.parametrize("name", QUEUES)
def test_queues_without_an_order(name: str) -> None:
    model, spoken, verdict = QUEUES[name]
    assert verdict == check(model, *spoken).verdict


UNFOUNDED: dict[str, tuple[str, list[tuple[Any, ...]]]] = {
    "a read finds what nobody wrote": ("register", [*call(0, "read", None, 6)]),
    "a read finds what is written later": ("register", [*call(0, "read", None, 6), *call(0, "write", 6)]),
    "a read finds what was overwritten": (
        "register",
        [*call(0, "write", 6), *call(0, "write", 1), *call(0, "read", None, 6)],
    ),
    "a read finds the initial value, which was overwritten": ("register", [*call(0, "read", None, None)]),
    "a compare-and-set expects what nobody wrote": ("cas-register", [*call(0, "cas", [6, 2])]),
    "a dequeue returns what nobody enqueued": ("queue", [*call(0, "enqueue", 1), *call(0, "dequeue", None, 6)]),
    "a get returns what nobody put or appended": ("kv", [*call(0, "append", "a"), *call(0, "get", None, "c")]),
}


@pytest.mark.parametrize("name", UNFOUNDED)
def test_impossible_reads_are_found_without_a_search(name: str) -> None:
    model, spoken = UNFOUNDED[name]
    given = {"register": "write", "cas-register": "write", "queue": "enqueue", "kv": "append"}[model]
    value: Any = "a" if model == "kv" else 1
    pending = [(f"w{n}", "invoke", given, value) for n in range(30)]
    reported = events(*call(1, given, value), *spoken, *pending, *call(1, given, value))
    result = check_linearizability(history_from(*({**event, "key": "k"} for event in reported)), model)
    assert ("violated", 0) == (result.verdict, result.steps)


# ------------------------------------------------------------------------------ completions without their invocations


ALONE: dict[str, tuple[str, list[tuple[Any, ...]], str]] = {
    "a read without an invocation finds what nobody wrote": (
        "register",
        [(0, "ok", "read", 9), (0, "ok", "read", 8)],
        "violated",
    ),
    "a write without an invocation took effect before a read": (
        "register",
        [*call(1, "read", None, 9), (0, "ok", "write", 9)],
        "holds",
    ),
    "an operation begins after the one before of its process": (
        "register",
        [*call(1, "write", 1), *call(0, "write", 2), (0, "ok", "read", 1)],
        "violated",
    ),
    "another process may have read between the writes": (
        "register",
        [*call(1, "write", 1), *call(0, "write", 2), (2, "ok", "read", 1)],
        "holds",
    ),
    "one value is dequeued twice": (
        "queue",
        [*call(1, "enqueue", 1), (0, "ok", "dequeue", 1), (0, "ok", "dequeue", 1)],
        "violated",
    ),
    "a poll returns a record that nobody sent": (
        "log",
        [(0, "ok", "poll", [["poll", {"x": [[0, "ghost"]]}]])],
        "violated",
    ),
    "a transaction without an invocation may have sent a record early": (
        "log",
        [*call(1, "poll", [["poll"]], [["poll", {"x": [[0, 7]]}]]), (0, "ok", "txn", [["send", "x", [0, 7]]])],
        "holds",
    ),
    "a write of unknown outcome explains a read": (
        "register",
        [(0, "info", "write", 3), *call(1, "read", None, 3)],
        "holds",
    ),
    "a failed write explains no read": ("register", [(0, "fail", "write", 3), *call(1, "read", None, 3)], "violated"),
}


@pytest.mark.parametrize("name", ALONE)
def test_completions_without_their_invocations(name: str) -> None:
    model, spoken, verdict = ALONE[name]
    result = check(model, *spoken)
    assert verdict == result.verdict
    assert (
        len(spoken) - sum(kind == "invoke" for _, kind, *_ in spoken) - (name == "a failed write explains no read")
        == result.operations
    )


# --------------------------------------------------------------------------------------------------- what it is told


def test_an_unknown_model_is_refused_with_those_there_are() -> None:
    with pytest.raises(UserError, match="unknown model 'qqq'; choose from register, "):
        check_linearizability(history_from(), "qqq")
    queues = ("queue", "unordered-queue", "at-least-once-queue")
    others = ("register", "cas-register", "counter", "set", "kv", "log", "offsets", "mutex", "unowned-mutex")
    assert (*others, *queues) == model_names()


def test_a_history_without_operations_holds() -> None:
    assert all(check_linearizability(history_from(), model).verdict == "holds" for model in model_names())


# --------------------------------------------------------------------------------------------------- larger histories


def register_events(operations: int, values: int, injected: int | None) -> list[dict[str, Any]]:
    """Three processes on one register, overlapping; the last read finds a value that was injected."""
    rng = np.random.default_rng(1)
    spoken: list[tuple[Any, ...]] = []
    held = None
    for _ in range(operations // 3):
        requested = [int(rng.integers(1, values + 1)) if rng.random() < 0.5 else None for _ in range(3)]
        functions = ["read" if value is None else "write" for value in requested]
        spoken += [(p, "invoke", functions[p], requested[p]) for p in range(3)]
        for p in rng.permutation(3):
            held = held if requested[p] is None else requested[p]
            spoken.append((int(p), "ok", functions[p], held))
    if injected is not None:
        spoken += [(0, "invoke", "read"), (0, "ok", "read", injected)]
    return events(*spoken)


@pytest.mark.parametrize(("clients", "seed"), [(10, 1), (10, 2), (30, 3), (30, 4)])
def test_what_took_effect_in_some_order_holds(clients: int, seed: int) -> None:
    history = registers(schedule(600, clients, seed), seed, values=2)
    assert check_linearizability(history, "register").verdict == "holds"


def test_an_injected_read_is_found_and_the_core_names_it() -> None:
    found = register_events(3000, 3, 4)
    violation = check_linearizability(history_from(*found), "register").violation
    assert violation is not None
    assert ((len(found) - 2,), (), len(found) - 1) == (violation.core, violation.sources, violation.failing_completion)


def test_a_search_that_may_not_go_on_is_unknown_and_says_after_how_much() -> None:
    history = history_from(*register_events(3000, 3, None))
    assert check_linearizability(history, "register").verdict == "holds"
    result = check_linearizability(history, "register", steps_max=50)
    assert ("unknown", "no verdict within 50 configurations") == (result.verdict, result.reason)


def test_a_queue_that_is_too_long_is_unknown_and_says_so() -> None:
    spoken = [event for n in range(300) for event in call(0, "enqueue", n % 7)]
    result = check("queue", *spoken, *call(1, "dequeue", None, 5))
    why = "its queue may hold 300 values at a time; the search takes up to 256"
    assert ("unknown", why) == (result.verdict, result.reason)


@pytest.mark.parametrize("count", [63, 64, 65, 200])
def test_any_number_of_operations_may_stay_open(count: int) -> None:
    one_open = [(n, "invoke", "cas", [n, n + 1]) for n in range(1, count + 1)]
    spoken = [*one_open, *call("w", "write", 1), *call("r", "read", None, count + 1)]
    assert check("cas-register", *spoken).verdict == "holds"
    assert check("cas-register", *spoken, *call("r", "read", None, 1)).verdict == "violated"


def test_an_open_write_takes_effect_at_any_later_time_but_once() -> None:
    late = [(9, "invoke", "write", 1), *call(0, "write", 2), *call(0, "read", None, 2), *call(0, "read", None, 1)]
    assert check("register", *late).verdict == "holds"
    again = [*call(0, "write", 2), *call(0, "read", None, 2), *call(0, "read", None, 1)]
    assert check("register", *late, *again).verdict == "violated"


def test_each_object_is_checked_by_the_method_for_its_history() -> None:
    def on(key: int, *spoken: tuple[Any, ...]) -> list[dict[str, Any]]:
        return [event | {"key": key} for event in events(*spoken)]

    reported = [
        *on(0, *call(0, "write", 1), *call(0, "read", None, 1)),
        *on(1, *call(0, "write", 1), *call(0, "write", 1)),
        *(event | {"version": 7} for event in on(2, *call(0, "write", 1), *call(0, "write", 1)[:1])),
    ]
    result = check_linearizability(history_from(*reported), "register")
    algorithms = {p.key: p.algorithm for p in result.partitions}
    assert {0: "zones", 1: "wing_gong_lowe", 2: "version_order"} == algorithms


def test_a_completion_need_not_repeat_what_was_written() -> None:
    spoken = [(0, "invoke", "write", 3), (0, "ok", "write"), *call(0, "read", None, 3)]
    assert check("register", *spoken).verdict == "holds"


def test_optional_and_required_operations_are_not_interchangeable() -> None:
    both = [(process, "invoke", "enqueue", 1) for process in (0, 1)]
    ended = [(process, "ok", "enqueue", 1) for process in (0, 1)]
    history = history_from(*events(*both, *call(2, "dequeue", None, 1), *ended, *call(2, "dequeue")))
    calls = calls_of(history, (Kinds.ENQUEUE, Kinds.DEQUEUE))
    encoded = encode_queue(calls, history).encoded
    held = [np.arange(len(calls)) == optional for optional in (-1, 0, 1)]
    outcomes = [int(search(replace(encoded, optional=some), 1000, 1 << 20).outcome[0]) for some in held]
    assert [NOT_LINEARIZABLE, LINEARIZABLE, LINEARIZABLE] == outcomes
