"""The events of the Java clients as a history, for the checkers of histories. Left out: the outputs of pipelines."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

import msgspec

from logproof.checkers.history.anomalies.catalogue import ANOMALIES, EXPLANATIONS
from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.findings.failure_rule import EVERY_SEVERITY
from logproof.checkers.history.formats.json_lines import read_json_lines
from logproof.checkers.history.logs.settings import Settings
from logproof.checkers.reference.cluster.checks.anomalies import describe_anomaly
from logproof.checkers.results.violation import Property
from logproof.systems.apache_kafka.clients.producers import NO_OFFSET, OUTPUT
from logproof.systems.apache_kafka.clients.record import Event, Log, Symptom

NO_ANOMALY: Final = Property("LOG-2.total", "histories_hold", "the checkers of histories find nothing", "clients")
Line = dict[str, Any]


class HistoryWriter:
    """Each send, transaction and stretch of polls is a process of its own. One without an outcome stays open."""

    def __init__(self) -> None:
        self.lines: list[Line] = []
        self._time = 0
        self._sends: dict[str, Line] = {}
        self._offsets: dict[str, int] = {}
        self._transactions: dict[str, Line] = {}
        self._readers: dict[tuple[str, str], str] = {}

    def _invoke(self, process: str, function: str, value: object) -> Line:
        self.lines.append({"time": self._time, "process": process, "type": "invoke", "f": function, "value": value})
        return self.lines[-1]

    def _complete(self, invoke: Line, outcome: str, value: object) -> None:
        self.lines.append(invoke | {"time": self._time, "type": outcome, "value": value})

    def _complete_sends(self, invoke: Line, outcome: str) -> None:
        sends = [["send", key, [self._offsets.get(value), value]] for _, key, value in invoke["value"]]
        self._complete(invoke, outcome, sends)

    def add(self, event: Event) -> None:
        seconds, process, kind, words = event
        self._time = round(seconds * 1e9)
        if kind == "gets":
            self.poll(process, words[0], [(int(words[1]), words[2])])
        elif kind in ("assigned", "seeks"):
            for partition in words:
                self._readers.pop((process, partition), None)
        else:
            self._add_of_producer(process, kind, words)

    def _add_of_producer(self, process: str, kind: str, words: Sequence[str]) -> None:
        if kind == "begins":
            self._transactions[process] = self._invoke(f"{process}/{len(self.lines)}", "txn", [])
        elif kind == "sends" and process in self._transactions:
            self._transactions[process]["value"].append(["send", words[1], words[0]])
        elif kind == "sends":
            self._sends[words[0]] = self._invoke(words[0], "send", [["send", words[1], words[0]]])
            self._sends[words[0]]["producer_name"] = process
        elif kind == "acknowledged":
            if int(words[1]) != NO_OFFSET:
                self._offsets[words[0]] = int(words[1])
            if words[0] in self._sends:
                self._complete_sends(self._sends.pop(words[0]), "ok")
        elif kind in ("committed", "aborted"):
            self._complete_sends(self._transactions[process], "ok" if kind == "committed" else "fail")

    def end_open_transactions(self) -> None:
        """Give them an unknown outcome, which has the offsets of their acknowledged records."""
        ended = {line["process"] for line in self.lines if line["type"] != "invoke"}
        for invoke in self._transactions.values():
            if invoke["process"] not in ended:
                self._complete_sends(invoke, "info")

    def poll(self, process: str, partition: str, records: Sequence[tuple[int, str]]) -> None:
        if (process, partition) not in self._readers:
            name = f"{process}/{len(self.lines)}"
            self._readers[process, partition] = name
            self._complete(self._invoke(name, "assign", [partition]), "ok", [partition])
            start = {partition: records[0][0] if records else 0}
            self._complete(self._invoke(name, "seek", start), "ok", start)
        invoke = self._invoke(self._readers[process, partition], "poll", [["poll"]])
        self._complete(invoke, "ok", [["poll", {partition: records}]])


def history_of(events: Sequence[Event], logs: Mapping[str, Log], *, ends_transactions: bool = False) -> bytes:
    """JSON Lines, which end with a read of each log."""
    writer = HistoryWriter()
    copiers = {event.process for event in events if event.kind == "sends" and event.words[1] == OUTPUT}
    for event in events:
        is_of_copy = event.process in copiers or (event.kind == "gets" and event.words[0] == OUTPUT)
        if not is_of_copy:
            writer.add(event)
    if ends_transactions:
        writer.end_open_transactions()
    for partition, log in logs.items():
        if partition != OUTPUT:
            writer.poll("last reader", partition, list(log.items()))
    return msgspec.json.Encoder().encode_lines(writer.lines)


def check_as_history(events: Sequence[Event], logs: Mapping[str, Log]) -> Iterator[Symptom]:
    has_writers = any(event.kind == "sends" and event.words[1] != OUTPUT for event in events)
    if not has_writers and not any(event.kind == "gets" for event in events):
        return
    options = CheckOptions(settings=Settings(partial=not has_writers), rule=EVERY_SEVERITY)
    result = check_history(read_json_lines([history_of(events, logs)], "history"), options)
    for name in result.forbidden:
        clause = ANOMALIES[name].clauses[0] if name in ANOMALIES else NO_ANOMALY.clause
        rule = Property(clause, name.lower().replace("-", "_"), f"not this: {EXPLANATIONS[name]}", "clients")
        first_case = next(iter(result.anomalies.get(name, ())), {})
        yield Symptom(rule.violated(describe_anomaly(name, first_case)), len(events))
    if result.verdict != "unknown" and (
        failed := NO_ANOMALY.fails_if(result.verdict == "violated" and not result.forbidden)
    ):
        yield Symptom(failed.violated("the history is not linearizable"), len(events))
