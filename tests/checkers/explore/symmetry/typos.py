"""Spec functions as they are first typed, each with what is said of it."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from logproof.specs.language import (
    NONE,
    Array,
    Bag,
    Bool,
    Int,
    Maybe,
    Nested,
    Record,
    SetOf,
    action,
    add,
    contains,
    enabled,
    insert,
    take,
)

TYPOS: list[tuple[Callable[..., Any], int, str]] = []
"""Each with the line of the typo, counted from its first, and the message."""


class Entry(Record):
    """An entry."""

    epoch = Int(0, 3)
    value = Maybe(Int(0, 3))


class State(Record):
    """A log."""

    epoch = Int(0, 3)
    entries = Array(Entry, 3)
    last = Nested(Entry)
    members = SetOf(Int(0, 3))
    network = Bag(Entry, 2)
    closed = Bool()


def typo(line: int, message: str) -> Callable[[Callable[..., Any]], Callable[..., Any]]:
    """Collect a function."""

    def collect(function: Callable[..., Any]) -> Callable[..., Any]:
        TYPOS.append((function, line, message))
        return function

    return collect


@action()
def is_closed(s: Any) -> bool:
    """Whether it is closed."""
    return bool(s.closed)


def is_open(s: Any) -> bool:
    """Whether it is open."""
    return not s.closed


@typo(3, "State has no field 'epcoh'; did you mean 'epoch'?")
def misspelt(s: Any) -> bool:
    s.epcoh = 1
    return True


@typo(3, "Entry has no field 'closed'; it has epoch, value")
def another_record(s: Any) -> bool:
    return bool(s.entries[0].closed)


@typo(
    5, "s.entries is an array of 3 Entry records, which has no field 'epoch'; index it first, as in s.entries[0].epoch"
)
def array_as_record(s: Any) -> bool:
    return bool(s.entries.epoch == 1)


@typo(3, "s.epoch is a number, which has no elements")
def indexed_number(s: Any) -> bool:
    return bool(s.epoch[0] == 1)


@typo(3, "s.last is a record of type Entry, which has no elements")
def indexed_record(s: Any) -> bool:
    return bool(s.last[0] == 1)


@typo(3, "s.last == 3 compares a record of type Entry with a number")
def record_and_number(s: Any) -> bool:
    return bool(s.last == 3)


@typo(3, "s.entries[0] holds a record of type Entry, but gets a number")
def number_for_record(s: Any) -> bool:
    s.entries[0] = 3
    return True


@typo(4, "entry is a record of type Entry before, and gets a number: use another name")
def a_name_for_two_things(s: Any) -> bool:
    entry = s.entries[0]
    entry = 3
    return bool(s.epoch == entry)


@typo(3, "s.entries[0] < s.entries[1]: a record of type Entry has no order; compare with == or !=")
def order_of_records(s: Any) -> bool:
    return bool(s.entries[0] < s.entries[1])


@typo(3, "s.entries == s.entries == s.entries: compare two arrays at a time, and join the comparisons by `and`")
def three_arrays(s: Any) -> bool:
    return bool(s.entries == s.entries == s.entries)


@typo(1, "it returns an array of 3 Entry records; an action or a predicate returns True, False or a condition")
def returned_array(s: Any) -> Any:
    return s.entries


@typo(1, "it returns a record of type Entry; an action or a predicate returns True, False or a condition")
def returned_record(s: Any) -> Any:
    return s.last


@typo(3, "enabled(is_closed, s, 1): is_closed takes the state, and no more")
def enabled_with_too_much(s: Any) -> bool:
    return enabled(is_closed, s, 1)


@typo(3, "s.epoch == 1 has no effect; to store a value write =")
def equals_for_assignment(s: Any) -> bool:
    s.epoch == 1  # noqa: B015
    return True


@typo(3, "is_open(): is_open takes s; give each of them once")
def call_without_the_state(s: Any) -> bool:  # noqa: ARG001
    return is_open()  # type: ignore[call-arg]


@typo(3, "s.entries is an array of 3 Entry records, but must be a number")
def array_as_set(s: Any) -> bool:
    return contains(s.entries, 1)


@typo(3, "add(s.members) takes a sequence or a bag, not a number")
def set_as_bag(s: Any) -> bool:
    add(s.members)
    return True


@typo(3, "1 in s.members: a number has no elements; for a set write contains(members, member)")
def in_a_set(s: Any) -> bool:
    return 1 in s.members


@typo(5, "a path ends here without a return; end it with `return True` or `return False`")  # noqa: RET503 - the typo
def forgotten_return(s: Any) -> bool | None:
    if s.epoch == 3:
        return False
    s.epoch += 1


@typo(1, "it returns nothing; an action or a predicate ends with `return True`, `return False` or a condition")
def nothing_returned(s: Any) -> None:
    s.members = insert(s.members, 1)


@typo(3, "what it returns is nothing on one path, and a number on another")
def bare_return(s: Any) -> bool | None:
    if s.epoch == 3:
        return None
    return True


@typo(6, "entry is a number before, and gets a record of type Entry: use another name")
def one_name_for_two_things(s: Any) -> bool:
    if s.epoch == 3:
        entry: Any = NONE
    else:
        entry = s.last
    return bool(entry.epoch == 1)


@typo(1, "takes before, after; an action takes the state")
def one_state_too_many(before: Any, after: Any) -> bool:
    return bool(before.epoch <= after.epoch)


@typo(3, "records are copied one after the other, which does not swap them: write an assignment for each")
def swapped_records(s: Any) -> bool:
    s.entries[0], s.entries[1] = s.entries[1], s.entries[0]
    return True


@typo(5, "first names a place whose record was taken out, so that another may lie there: use what `take` returns")
def read_after_it_was_taken(s: Any) -> bool:
    first = s.network[0]
    take(s.network, 0)
    s.epoch = first.epoch
    return True


def pop(s: Any) -> Any:
    """The first message."""
    return take(s.network, 0)


@typo(5, "first was taken out, and is overwritten by the next `take`: use it before that")
def two_taken_at_once(s: Any) -> bool:
    first = pop(s)
    second = pop(s)
    s.epoch = second.epoch - first.epoch
    return True


@typo(5, "first names a place whose record was taken out, so that another may lie there: use what `take` returns")
def read_after_a_quantifier_took_it(s: Any) -> bool:
    first = s.network[0]
    is_old = all(pop(s).epoch == 0 for _ in range(1))
    s.epoch = first.epoch
    return is_old


@typo(5, "first was taken out, and is overwritten by the next `take`: use it before that")
def another_taken_in_a_quantifier(s: Any) -> bool:
    first = pop(s)
    is_old = all(pop(s).epoch == 0 for _ in range(1))
    s.epoch = first.epoch
    return is_old
