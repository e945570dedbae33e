"""What a group has to say after an event: records for the log, and responses to requests.

The coordinator appends the records. It sends a response when all that was appended before is committed.

Source: CoordinatorResult of Apache Kafka.
"""

from collections.abc import Callable
from dataclasses import dataclass, field

from logproof.model.declarations.interface import interface
from logproof.model.group.coordinator.records import Record
from logproof.model.protocol import RequestId, Response

__all__ = ["Outbox"]


@interface(parts="records responses continuation", operations="clear")
@dataclass(slots=True)
class Outbox:
    """Collects what a group says during one event."""

    records: list[Record] = field(default_factory=list)
    responses: list[tuple[RequestId, Response]] = field(default_factory=list)
    continuation: Callable[[int], None] | None = None
    """What happens when the records are committed. It is given the time."""

    def clear(self) -> None:
        """Begin the next event."""
        self.records = []
        self.responses = []
        self.continuation = None
