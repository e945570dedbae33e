"""Zombies: old members and old producers that act after they were fenced.

Source: KIP-98 (producer epochs), KIP-447 and KIP-848 (generations and member epochs); ours.
Left out: zombies among sends whose invocation is not recorded, and operations that were under way when they were
fenced.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

import numpy as np

from logproof.checkers.history.anomalies.analysis import Analysis
from logproof.checkers.history.anomalies.groups.model import grouped, model_of
from logproof.checkers.history.events.event_fields import events_with_field, int_field, string_field
from logproof.checkers.history.events.grouping import Evidence
from logproof.checkers.history.events.history import NONE, EventType, History, Kind

Fence = tuple[int, int]
"""The highest epoch or generation that is fenced, and the event that fenced it."""
UNFENCED: Fence = (NONE, NONE)
Scope = tuple[object, ...]


@dataclass(slots=True)
class Fences:
    """What is fenced, by scope. A scope is a producer id, a group and key, or a group and member."""

    of_scope: dict[Scope, Fence] = field(default_factory=dict)

    def raise_to(self, scope: Scope, number: int, event: int) -> None:
        """Fence a number and all lower ones in a scope."""
        highest_fenced, _ = self.of_scope.get(scope, UNFENCED)
        if number > highest_fenced:
            self.of_scope[scope] = (number, event)

    def find_fence(self, scopes: list[Scope], number: int) -> Fence | None:
        """The first fence in any of the scopes that covers a number, or None."""
        if number < 0:  # Kafka's -1 for a client without a generation or an epoch, which nothing can fence
            return None
        for scope in scopes:
            highest_fenced, event = self.of_scope.get(scope, UNFENCED)
            if highest_fenced >= number:
                return highest_fenced, event
        return None


@dataclass(frozen=True, slots=True)
class GuardedAction:
    """A producer's write or a member's commit, with the epoch or generation that may be fenced, and in which scopes."""

    scopes: list[Scope]
    number: int
    evidence: Evidence
    succeeded: bool
    begin: int
    """The event after which it was sent, or NONE."""


def zombie_write(analysis: Analysis) -> list[Evidence]:
    """Writes and commits that succeeded although they were invoked after their epoch or generation had been fenced.

    A producer's epoch is fenced as soon as a newer epoch of the same id has done something, or by a "fenced" event. A
    generation is fenced for a key as soon as a newer one was assigned the key or committed for it, and for a member by
    a "fenced" event.
    """
    fences = Fences()
    actions_at = grouped([*writes(analysis), *commits(analysis)], lambda pair: pair[1].begin)
    fencings_at = dict[int, list[tuple[Scope, int]]]()
    for event, scope, number in fencings(analysis):
        fencings_at.setdefault(event, []).append((scope, number))
    by_event: list[tuple[int, Evidence]] = []
    for event in sorted({*actions_at, *fencings_at} - {NONE}):
        for completion, action in actions_at.get(event, []):
            fence = fences.find_fence(action.scopes, action.number)
            if action.succeeded and fence is not None:
                _, fencing_event = fence
                by_event.append((completion, action.evidence | {"fenced_by": analysis.index(fencing_event)}))
        for scope, number in fencings_at.get(event, []):
            fences.raise_to(scope, number, event)
    return [evidence for _, evidence in sorted(by_event, key=lambda item: item[0])]


def fencings(analysis: Analysis) -> Iterator[tuple[int, Scope, int]]:
    """Yield each fencing as an event, a scope, and the highest number that is fenced there from then on."""
    history = analysis.history
    fenced = history.functions.find("fenced")
    for event in events_with_field(history, "producer_epoch", analysis.outcome):
        producer = int_field(history, event, "producer_id")
        epoch = int_field(history, event, "producer_epoch")
        if producer is None or epoch is None or history.type[event] == EventType.INVOKE:
            continue
        if history.function[event] == fenced:
            yield event, ("producer", producer), epoch
        elif analysis.outcome[event] == EventType.OK and completes_operation(history, event):
            yield event, ("producer", producer), epoch - 1
    for event in events_with_field(history, "generation", analysis.outcome):
        generation = int_field(history, event, "generation")
        if generation is not None and analysis.outcome[event] != EventType.INVOKE:
            for scope, number in fenced_generations(analysis, event, generation):
                yield event, scope, number


def completes_operation(history: History, event: int) -> bool:
    """Whether an event completes an operation rather than being an observation."""
    return bool(history.partner[event] != NONE)


def fenced_generations(analysis: Analysis, event: int, generation: int) -> Iterator[tuple[Scope, int]]:
    """Yield the scopes and generations that an event with a generation fences."""
    history = analysis.history
    group = string_field(history, event, "group")
    function = history.function_name(event)
    if function == "fenced":
        yield ("member", group, string_field(history, event, "member")), generation
    elif function == "assigned" or analysis.outcome[event] == EventType.OK:
        kind = Kind.OBSERVE if function == "assigned" else Kind.COMMIT
        for row in history.rows_of(event):
            if history.kind[row] == kind:
                yield ("key", group, int(history.key[row])), generation - 1


def writes(analysis: Analysis) -> Iterator[tuple[int, GuardedAction]]:
    """Yield the sends of producers whose id and epoch are known."""
    history = analysis.history
    sends = analysis.sends
    for event in events_with_field(history, "producer_epoch", analysis.outcome):
        producer = int_field(history, event, "producer_id")
        epoch = int_field(history, event, "producer_epoch")
        if producer is None or epoch is None:
            continue
        low, high = np.searchsorted(sends.event, [event, event + 1])
        for row in range(low, high):
            message = int(sends.message[row])
            evidence: Evidence = {
                "type": "write",
                "key": analysis.key(int(sends.key[row])),
                "value": analysis.value(message),
                "producer_id": producer,
                "producer_epoch": epoch,
                "writer": analysis.index(event),
            }
            succeeded = analysis.outcome[event] == EventType.OK or analysis.reader_of[message] != NONE
            yield (
                event,
                GuardedAction([("producer", producer)], epoch, evidence, bool(succeeded), int(history.partner[event])),
            )


def commits(analysis: Analysis) -> Iterator[tuple[int, GuardedAction]]:
    """Yield the commits of members whose generation is known."""
    model = model_of(analysis)
    for commit in model.commits:
        if commit.generation is None:
            continue
        group = commit.group
        evidence: Evidence = {
            "type": "commit",
            "key": analysis.key(commit.key),
            "offset": commit.offset,
            "group": group,
            "member": commit.member,
            "generation": commit.generation,
            "writer": analysis.index(commit.event),
        }
        scopes: list[Scope] = [("key", group, commit.key), ("member", group, commit.member), ("member", group, None)]
        yield commit.event, GuardedAction(scopes, commit.generation, evidence, succeeded=True, begin=commit.begin)
