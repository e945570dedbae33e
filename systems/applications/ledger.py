"""Compares what an application has written in a trial with what is due, round by round.

An output is known by its name. If it must be like an input, that is the identity of its payload. If it must be like
that of the run without faults, the name also has its topic and its key.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from typing import NamedTuple

from logproof.systems.applications.application import Kind, Message, Task, identity_of, text_of


class Output(NamedTuple):
    """A record that an application has written. An effect has no topic."""

    topic: str
    partition: int
    key: bytes | None
    value: object


class Due(NamedTuple):
    """An output that a round must have. Those with the same key are in order. Its input may be known."""

    name: str
    key: str | None
    message: Message | None = None


class Violation(NamedTuple):
    """What has happened to some outputs, against a promise."""

    kind: Kind
    names: tuple[str, ...]
    found: tuple[str, ...] = ()
    """What stands in the place of last values that are wrong."""


def name_of(task: Task, output: Output) -> str:
    """What an output is known by."""
    identity = identity_of(output.value, task.id_field)
    if task.expect == "input" or not output.topic:
        return identity
    return f"{output.topic}{'' if output.key is None else f'[{text_of(output.key)}]'} = {identity}"


def due_like_input(task: Task, messages: Sequence[Message]) -> list[Due]:
    """One output for each message."""
    return [
        Due(identity_of(it.value, task.id_field), None if it.key is None else f"{it.topic} {it.key!r}", it)
        for it in messages
    ]


def squeezed(value: object) -> str:
    """A payload without what changes when it is written again, or inside another one."""
    return re.sub(r"[\s\\]", "", text_of(value) if isinstance(value, bytes) else str(value))


class Ledger:
    """The outputs of one trial."""

    def __init__(self, task: Task) -> None:
        self.task = task
        self.due: Sequence[Due] = ()
        self.dead_lettered = set[str]()
        """The names of this round that are in a dead-letter topic instead."""
        self.outputs: list[tuple[str, Output]] = []
        self.missing: list[Due] = []
        """What is due and is not there."""
        self._before, self._ever_due = Counter[str](), Counter[str]()

    def begin(self, due: Sequence[Due]) -> None:
        """Begin a round."""
        self.due, self.dead_lettered, self._before = due, set(), Counter(name for name, _ in self.outputs)
        self._ever_due.update(it.name for it in due)
        self._find_missing()

    def see(self, outputs: Sequence[Output]) -> bool:
        """Take all outputs so far, those of each partition in order. Returns whether they have changed."""
        if is_changed := list(outputs) != [output for _, output in self.outputs]:
            self.outputs = [(name_of(self.task, output), output) for output in outputs]
            self._find_missing()
        return is_changed

    def see_dead_letters(
        self, letters: Sequence[object], messages: Sequence[Message], refused: Collection[str]
    ) -> None:
        """Excuse the missing outputs that are among some dead letters, or whose input is."""
        texts, identities = [*map(squeezed, letters)], {identity_of(it, self.task.id_field) for it in letters}

        def has(message: Message) -> bool:
            is_inside = any(squeezed(message.value) in text for text in texts)
            return is_inside or identity_of(message.value, self.task.id_field) in identities

        for due in self.missing:
            if due.message is not None:
                is_there = has(due.message)
            else:
                is_there = due.name.partition(" = ")[2] in identities or (
                    due.name in refused and any(map(has, messages))
                )
            self.dead_lettered |= {due.name} if is_there else set()
        self._find_missing()

    @property
    def current(self) -> list[tuple[str, Output]]:
        """The outputs of this round with their names, or the last one of each key."""
        if self.task.expect == "last-per-key":
            return [*{(it.topic, it.key) if it.topic else name: (name, it) for name, it in self.outputs}.values()]
        left, found = self._before.copy(), list[tuple[str, Output]]()
        for name, output in self.outputs:
            left[name] -= 1
            found += [(name, output)] if left[name] < 0 else []
        return found

    def as_due(self) -> list[Due]:
        """What this round has written, as a model for other trials."""
        return [Due(name, None if it.key is None else f"{it.topic} {it.key!r}") for name, it in self.current]

    def _find_missing(self) -> None:
        left, found = Counter(name for name, _ in self.current), list[Due]()
        for due in self.due:
            left[due.name] -= 1
            found += [due] if left[due.name] < 0 and due.name not in self.dead_lettered else []
        self.missing = found

    def loss_of(self, missing: Sequence[Due]) -> Violation:
        """The violation if some outputs will never come."""
        names = tuple(it.name for it in missing)
        if self.task.expect != "last-per-key":
            return Violation("lost", names)
        right = {it.name for it in self.due}
        return Violation("wrong", names, tuple(name for name, _ in self.current if name not in right))

    def violation(self) -> Violation | None:
        """What no later output can make up for."""
        if self.task.expect == "last-per-key" or not self.due:
            return None
        current = self.current
        if self.task.forbids("repeated"):
            due, totals = Counter(it.name for it in self.due), Counter(name for name, _ in self.outputs)
            counts = Counter(name for name, _ in current)
            again = [it for it in counts if (counts[it] > due[it] if due[it] else 0 < self._ever_due[it] < totals[it])]
            if again:
                return Violation("repeated", tuple(again))
            topics = {it.topic for name, it in current if due[name]} if self.task.expect == "baseline" else set()
            extra = tuple(name for name, it in current if it.topic in topics and not self._ever_due[name])
            if extra and self.task.forbids("lost"):
                return Violation("unexpected", extra)
        return self._reordering(current) if self.task.forbids("reordered") else None

    def _reordering(self, current: Sequence[tuple[str, Output]]) -> Violation | None:
        numbers = {it.name: number for number, it in reversed([*enumerate(self.due)]) if it.key is not None}
        latest = defaultdict[object, int](int)
        for name, topic, partition in dict.fromkeys((name, it.topic, it.partition) for name, it in current):
            if (number := numbers.get(name)) is not None:
                place = topic, partition, self.due[number].key
                if latest[place] > number:
                    return Violation("reordered", (name, self.due[latest[place]].name))
                latest[place] = number
        return None
