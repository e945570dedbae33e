"""The history that processors and their reader see, for the history checkers, which know nothing of the cluster.

A transaction is one operation: the poll of its inputs, its outputs, and its offsets. After a crash or an unknown
outcome, an application goes on as another process.

Source: jepsen.tests.kafka, for the operations.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import chain
from operator import itemgetter

from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.formats.json_lines import read_json_lines
from logproof.checkers.history.formats.json_lines_writer import Completion, Event, line_of
from logproof.checkers.history.history import Json
from logproof.checkers.history.settings import Settings as HistorySettings
from logproof.checkers.runs.judges.client_history import NEXT_PROCESS, place_events
from logproof.checkers.runs.judges.complaints import read_all
from logproof.model.client.applications import Polled
from logproof.model.client.processor import Attempt, Supervisor
from logproof.model.client.producer_batch import Outcome
from logproof.model.deployment import Deployment
from logproof.model.protocol import OUTPUT_TOPIC

Placed = tuple[float, int, Event]
"""An event with its place in the history, and its time in ms."""
TYPES: Mapping[Outcome | None, Completion] = {Outcome.ACKNOWLEDGED: "ok", Outcome.FAILED: "fail"}
COMMITTED: Mapping[str, Json] = {"isolation": "read_committed"}


def event_of(attempt: Attempt, process: int, keys: Mapping[int, str], *, is_end: bool) -> Event:
    """The invocation or the completion of a transaction."""
    transaction, offsets = attempt.transaction, attempt.transaction.offsets
    assert offsets is not None
    polled: Json = {keys[p]: [[it.offset, int(it.value or b"")] for it in records] for p, records in attempt.inputs}
    value: list[Json] = [
        ["poll", polled] if is_end else ["poll"],
        *(["send", keys[p], output.decode()] for p, output in transaction.records),
        ["commit", {keys[p]: offset for p, offset, _ in offsets.offsets}],
    ]
    fields = {"group": offsets.group_id, "transactional_id": attempt.transactional_id, **COMMITTED}
    fields |= dict(zip(("producer_id", "producer_epoch"), transaction.producer, strict=True))
    type_ = TYPES.get(transaction.outcome, "info")
    error = None if type_ == "ok" else "_FENCED" if transaction.is_fenced else "aborted" if type_ == "fail" else "crash"
    return (
        Event(type_, process, "txn", value, error, fields)
        if is_end
        else Event("invoke", process, "txn", value, None, fields)
    )


def place_told(supervisor: Supervisor, keys: Mapping[int, str], inputs: list[Json]) -> Iterator[Placed]:
    """The events of the processors and of the reader."""
    processes, subscribed = dict[int, int](), set[int]()
    for place, now, client, what, item in supervisor.told:
        process, events = processes.setdefault(client, client), list[Event]()
        if isinstance(item, Polled):
            records: Json = [[it.offset, (it.value or b"").decode()] for it in item.records]
            events.append(Event("invoke", process, "poll", [["poll"]], fields=COMMITTED))
            events.append(Event("ok", process, "poll", [["poll", {keys[item.partition]: records}]], fields=COMMITTED))
        elif item is not None:
            if process not in subscribed:
                subscribed.add(process)
                events += (Event("invoke", process, "subscribe", inputs), Event("ok", process, "subscribe", inputs))
            events.append(event_of(item, process, keys, is_end=what == "end"))
        elif what != "fenced":
            events.append(Event("info", process, what))
        processes[client] += NEXT_PROCESS * (not events or events[-1].type == "info")
        yield from ((place - 0.25, now, event) for event in events)


def events_of_transactions(
    system: Deployment, keys: Mapping[int, str], notes: Iterable[Placed] = ()
) -> list[tuple[int, Event]]:
    """The whole history, with the time of each event in ms. At last, somebody reads all inputs."""
    assert system.supervisor is not None
    outputs = {p: f"{OUTPUT_TOPIC}-{index}" for index, p in enumerate(system.cluster.metadata.topics[OUTPUT_TOPIC])}
    last = max((told.now for told in system.supervisor.told), default=0)
    seen = [*system.seen, *(it for it in read_all(system, last) if it.partition in keys)]
    inputs = (records for attempt in system.supervisor.attempts for records in attempt.inputs)
    sends = place_events(seen, keys, is_durable=True, others=inputs)
    placed = chain(sends, place_told(system.supervisor, {**keys, **outputs}, list(keys.values())), notes)
    return [(now, event) for _, now, event in sorted(placed, key=itemgetter(0))]


def anomalies_of_transactions(system: Deployment, keys: Mapping[int, str], *, is_drained: bool) -> str:
    """What the history checkers forbid of it; or nothing."""
    lines = [line_of(event, index, 0) for index, (_, event) in enumerate(events_of_transactions(system, keys))]
    if not lines:
        return ""
    options = CheckOptions(settings=HistorySettings(drained=is_drained, subscribed=True))
    return ", ".join(check_history(read_json_lines(lines, "the processors"), options).forbidden)
