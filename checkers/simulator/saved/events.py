"""Events in files: the name of the event, its fields, the time in ms by its node's clock, and what settles."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Final

import msgspec

from logproof.checkers.host.files.json_input import Node
from logproof.checkers.simulator.plan import PlannedEvent, Settles
from logproof.model.client.events import ClientEvent
from logproof.model.cluster.events import BrokerEvent, ClusterEvent, PartitionEvent
from logproof.model.events import Event
from logproof.model.outside_events import REQUEST_TYPES, OutsideRequest
from logproof.model.quorum.events import QuorumEvent

IMPOSSIBLE: Final = "this event is impossible here; if the file is as it was saved, the model has changed since"
SETTLES: Final = {level.name.lower(): level for level in Settles}


def leaves_of(kind: type[Event]) -> Iterator[type[Event]]:
    """The events of a kind."""
    for child in kind.__subclasses__():
        yield from leaves_of(child) if child.__subclasses__() else (child,)


@cache
def kinds() -> Mapping[str, type[Event]]:
    """All events by their names."""
    roots = PartitionEvent, BrokerEvent, ClusterEvent, QuorumEvent, ClientEvent
    return {str(kind.__struct_config__.tag): kind for root in roots for kind in leaves_of(root)}


def step_as_json(step: PlannedEvent) -> dict[str, Any]:
    """A step as an object."""
    settles = {"settles": step.settles.name.lower()} if step.settles else {}
    return {**msgspec.to_builtins(step.event), "at": step.at, **settles}


def read_step(node: Node) -> PlannedEvent:
    """A step. Raises UserError."""
    members = node.mapping()
    if "event" not in members or "at" not in members:
        node.refuse('must have "event" and "at"')
    if members["event"].text() not in kinds():
        members["event"].refuse("is not an event of the cluster")
    if "settles" in members and members["settles"].text() not in SETTLES:
        members["settles"].refuse(f"must be one of {', '.join(SETTLES)}")
    settles = SETTLES[members["settles"].text()] if "settles" in members else Settles.NOTHING
    fields = {name: field.value for name, field in members.items() if name not in ("at", "settles")}
    try:
        event = msgspec.convert(fields, kinds()[members["event"].text()])
        if isinstance(event, OutsideRequest):
            if event.kind not in REQUEST_TYPES:
                members["kind"].refuse("must be a type of request, such as ProduceRequest")
            event = OutsideRequest.of(event.broker, event.correlation_id, event.request)
    except msgspec.DecodeError as error:
        node.refuse(str(error))
    return PlannedEvent(event, members["at"].integer(), settles)
