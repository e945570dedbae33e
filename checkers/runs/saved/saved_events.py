"""Events in files: objects with the name of the event, its fields, and the time in ms by the clock of its node."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Final

import msgspec

from logproof.checkers.files.json_input import Node
from logproof.model.client.events import ClientEvent
from logproof.model.cluster.events import BrokerEvent, ClusterEvent, PartitionEvent
from logproof.model.events import Event, TimedEvent
from logproof.model.quorum.events import QuorumEvent

IMPOSSIBLE: Final = "this event is impossible here"


def leaves_of(kind: type[Event]) -> Iterator[type[Event]]:
    """The events of a kind."""
    for child in kind.__subclasses__():
        yield from leaves_of(child) if child.__subclasses__() else (child,)


@cache
def kinds() -> Mapping[str, type[Event]]:
    """All events by their names."""
    roots = PartitionEvent, BrokerEvent, ClusterEvent, QuorumEvent, ClientEvent
    return {str(kind.__struct_config__.tag): kind for root in roots for kind in leaves_of(root)}


def event_as_json(event: Event, now: int) -> dict[str, Any]:
    """An event as an object."""
    return {**msgspec.to_builtins(event), "at": now}


def read_event(node: Node) -> TimedEvent:
    """An event. Raises UserError."""
    found = node.mapping()
    if "event" not in found or "at" not in found:
        node.refuse('must have "event" and "at"')
    if found["event"].text() not in kinds():
        found["event"].refuse("is no event of the cluster")
    fields = {name: field.value for name, field in found.items() if name != "at"}
    try:
        return msgspec.convert(fields, kinds()[found["event"].text()]), found["at"].integer()
    except msgspec.ValidationError as error:
        node.refuse(str(error))
