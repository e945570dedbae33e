"""What a run of whole servers leaves for its checks."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from logproof.checkers.results.violation import Property
from logproof.systems.apache_kafka.clients.record import Event, Symptom
from logproof.systems.apache_kafka.servers.files import PartitionState
from logproof.systems.apache_kafka.servers.markers import Marker
from logproof.systems.apache_kafka.servers.script import Script

CALM: Final = "the faults are over"
"""The kind of the event at which the recovery begins."""


class Stored(NamedTuple):
    """A record that a consumer with read_committed gets at the end. An absent key or value is "null"."""

    offset: int
    key: str
    value: str


@dataclass(slots=True)
class ServersRecord:
    """One run."""

    script: Script
    release: tuple[int, ...]
    events: list[Event]
    changes: Sequence[PartitionState] = ()
    stored: Mapping[str, list[Stored]] = field(default_factory=dict)
    """If a partition is missing, a symptom says why it could not be read."""
    log_starts: Mapping[str, int] = field(default_factory=dict)
    log_ends: Mapping[str, int] = field(default_factory=dict)
    digest: str = ""
    """Of all messages with their times, and of all segments at the end."""
    symptoms: list[Symptom] = field(default_factory=list)
    markers: Sequence[Marker] = ()

    def require(self, rule: Property, holds: object, found: str, at: int | None = None) -> None:
        """Count a case of a rule at the event with some index, or at the last one, and note if it is violated."""
        if rule.fails_if(not holds):
            self.symptoms.append(Symptom(rule.violated(found), len(self.events) if at is None else at + 1))

    def unread_partitions(self) -> set[str]:
        names = {*self.script.partitions, *(state.name for state in self.changes)}
        return {name for name in names if not name.startswith("__") and name not in self.stored}

    def deleted_below(self, partition: str) -> int:
        """The highest offset below which the operator has asked to delete the records of a partition."""
        entries = (word.split("=") for event in self.events if event.kind == "delete records" for word in event.words)
        return max((int(offset) for name, offset in entries if name == partition), default=0)

    def log_lines(self, text: str) -> Iterator[Event]:
        """The events in which a server has logged a text."""
        return (event for event in self.events if event.kind == "output" and text in event.words[0])

    def hosts_that_log(self, text: str, since: float, until: float) -> set[str]:
        return {event.process for event in self.log_lines(text) if since <= event.seconds <= until}

    def states_of(self, partition: str) -> list[PartitionState]:
        return [state for state in self.changes if state.name == partition]
