"""Spec functions that treat ids alike, and functions that tell them apart, each with the reason that is given."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from logproof.specs.language import (
    NONE,
    Array,
    Bag,
    Id,
    Int,
    Maybe,
    Record,
    Seq,
    SetOf,
    action,
    add,
    append,
    contains,
    count,
    enabled,
    insert,
    is_full,
    is_subset,
    remove,
    take,
)

NODE, ZONE = Id("node", 3), Id("zone", 2)
SHIFTS = (1, 2, 0)


class Letter(Record):
    """To a node, about something."""

    to = NODE
    about = Int(0, 2)


class Town(Record):
    """Nodes in zones, with everything that can hold ids."""

    loads = Array(Int(0, 4), NODE)
    homes = Array(Maybe(ZONE), NODE)
    friends = Array(SetOf(NODE), NODE)
    leader = Maybe(NODE)
    group = Maybe(SetOf(NODE))
    teams = SetOf(SetOf(ZONE))
    total = Int(0, 9)
    slots = Array(Int(0, 2), 3)
    mail = Bag(Letter, 2)
    queue = Seq(NODE, 3)


ALIKE: list[Callable[[Town], bool]] = []
APART: list[tuple[Callable[[Town], bool], str, str]] = []
"""With the kind that is told apart, and the reason."""


def alike(function: Callable[[Town], bool]) -> Callable[[Town], bool]:
    """Collect a function that treats ids alike."""
    ALIKE.append(function)
    return function


def apart(kind: str, reason: str) -> Callable[[Callable[[Town], bool]], Callable[[Town], bool]]:
    """Collect a function that tells ids apart."""

    def collect(function: Callable[[Town], bool]) -> Callable[[Town], bool]:
        APART.append((function, kind, reason))
        return function

    return collect


def first_of(members: int) -> int:
    """The member with the lowest number."""
    for n in range(3):
        if contains(members, n):
            return n
    return NONE


# ------------------------------------------------------------------------------------------------------------- alike


@alike
def compares_with_none(s: Town) -> bool:
    """In each of the ways that there are."""
    return (s.leader != NONE and s.leader >= 0 and s.leader > -1) or s.leader < 0 or (0 <= s.leader)


@alike
def sets(s: Town) -> bool:
    """What sets may be asked, the empty set and the set of all among them."""
    friends = s.friends[s.leader] if s.leader != NONE else 0
    both = friends & ~insert(0, s.leader) if s.leader != NONE else 7
    return is_subset(both, friends | s.group) and count(both) < 2 and friends != (1 << 3) - 1 and s.group != NONE


@alike
def sets_of_sets(s: Town) -> bool:
    """All teams but the empty one."""
    return all(contains(s.teams, team) for team in range(1, 4)) and s.teams != 15


@alike
def loads_the_others(s: Town) -> bool:
    """Each turn writes its own; they share a sum and a set."""
    joined = 0
    for n in range(3):
        if n != s.leader:
            s.loads[n] = min(s.loads[n] + 1, 4)
            s.total += s.loads[n]
            joined = insert(joined, n)
    s.group = joined
    return count(joined) > 1


@alike
def refuses_as_soon_as_one_does(s: Town) -> bool:
    """Which one does not matter: nothing is kept of a step that is refused."""
    for n in range(3):
        if s.loads[n] > 2:
            return False
        s.loads[n] += 1
    return True


@alike
def delivers_all(s: Town) -> bool:
    """Messages have no order, and any number of them may be added in any order."""
    if s.mail.count == 0 and not is_full(s.mail):
        letter = add(s.mail)
        letter.to = s.queue[0]
        letter.about = 1
    return any(s.mail[i].to == s.leader for i in range(len(s.mail)))


@alike
def queues(s: Town) -> bool:
    """A sequence has an order, whatever is in it."""
    if len(s.queue) < 2 or s.queue[0] == s.queue[1]:
        return False
    append(s.queue, take(s.queue, 0))
    return s.leader in s.queue


@alike
def tables_of_numbers(s: Town) -> bool:
    """A number may choose from a table."""
    return all(s.loads[n] in (SHIFTS[s.slots[0]], 2) for n in range(3)) and sum(s.loads[n] for n in range(3)) > 1


@action(node=NODE, load=Int(0, 4))
def load_up(s: Town, node: int, load: int) -> bool:
    """An action that is asked about."""
    if s.loads[node] > load:
        return False
    s.loads[node] = load
    return True


@alike
def asks_what_is_enabled(s: Town) -> bool:
    """An action that treats ids alike is enabled for all alike."""
    return enabled(load_up, s, s.leader) if s.leader != NONE else enabled(load_up, s)


# ------------------------------------------------------------------------------------------------------------- apart


@apart("node", "s.slots uses an array with indexes of kind node as one with other indexes")
def copies_into_places_with_numbers(s: Town) -> bool:
    """The load of each node stands at its number."""
    s.slots = s.loads
    return True


@apart("node", "s.slots == s.loads uses an array with indexes of kind node as one with other indexes")
def compares_with_places_with_numbers(s: Town) -> bool:
    """Whether the load of each node stands at its number."""
    return s.slots == s.loads


@apart("node", "s.loads[node] uses an id of kind node as a number")
def asks_for_a_number(s: Town) -> bool:
    """Actions take ids."""
    return s.total < 3 and enabled(load_up, s, s.total, 0)


def with_default(number: int) -> Callable[[Town], bool]:
    """A function that knows a number from outside."""

    def closed_over(s: Town) -> bool:
        return s.leader == number

    return closed_over


APART.append((with_default(1), "node", "number is a constant, used as an id of kind node"))


@apart("node", "s.leader <= 1 uses an id of kind node as a number")
def orders(s: Town) -> bool:
    """An id is no number."""
    return s.leader <= 1


@apart("node", "2 is a constant, used as an id of kind node")
def names_one(s: Town) -> bool:
    """One is special."""
    return s.leader == 2


@apart("node", "s.leader + 1 uses an id of kind node as a number")
def next_in_a_ring(s: Town) -> bool:
    """Ids have no neighbours."""
    return s.loads[(s.leader + 1) % 3] == 0


@apart("node", "s.total uses an id of kind node as a number")
def keeps_as_number(s: Town) -> bool:
    """An id is stored as a number."""
    s.total = s.leader
    return True


@apart("node", "s.loads[s.total] uses an id of kind node as a number")
def takes_number_for_id(s: Town) -> bool:
    """A number names a node."""
    return s.loads[s.total] == 0


@apart("node", "SHIFTS[s.leader] uses an id of kind node as a number")
def looks_up(s: Town) -> bool:
    """A table has an order."""
    return SHIFTS[s.leader] == 0


@apart("node", "s.leader is a condition, but its value is an id of kind node")
def asks_for_truth(s: Town) -> bool:
    """The first id counts as false."""
    return bool(s.leader)


@apart("node", "range(2) does not cover all values of n, which is an id of kind node")
def leaves_one_out(s: Town) -> bool:
    """Not all nodes."""
    return all(s.loads[n] == 0 for n in range(2))


@apart("node", "3 is a constant, used as a set of ids of kind node")
def names_a_set(s: Town) -> bool:
    """A set of the first two."""
    return s.group == 3


@apart("zone", "2 is a constant, used as a set of ids of kind zone")
def names_a_team(s: Town) -> bool:
    """A set in a set."""
    return contains(s.teams, 2)


@apart("node", "the loop over n depends on the order of ids: it ends at the first id that meets a condition")
def picks_the_first(s: Town) -> bool:
    """An ordered pick."""
    s.leader = first_of(s.friends[s.leader])
    return True


@apart("node", "chosen was assigned in the last iteration of a loop over n, which is an id of kind node")
def picks_the_last(s: Town) -> bool:
    """An ordered pick without leaving the loop."""
    chosen = NONE
    for n in range(3):
        if s.loads[n] == 0:
            chosen = n
    s.leader = chosen
    return True


@apart("node", "the loop over n depends on the order of ids: one iteration changes total, and another reads it")
def numbers_them(s: Town) -> bool:
    """They get numbers in the order of their ids."""
    s.total = 0
    for n in range(3):
        s.loads[n] = s.total
        s.total += 1
    return True


@apart("node", "the loop over n depends on the order of ids: one iteration changes leader, and another changes it")
def overwrites(s: Town) -> bool:
    """The last one stays."""
    for n in range(3):
        s.leader = n
    return True


@apart("node", "the loop over n depends on the order of ids: it ends at the first id that meets a condition")
def stops(s: Town) -> bool:
    """Those after the first one that is idle are not loaded."""
    for n in range(3):
        if s.loads[n] == 0:
            break
        s.loads[n] = 0
    return True


@apart(
    "node",
    "the loop over n depends on the order of ids: it may end before it reaches line {line}, which may fail",
)
def may_pass_over_a_finding(s: Town) -> bool:
    """An index past the end is met only if no idle node comes first."""
    return any(
        s.loads[n] == 0 or s.slots[s.loads[n]] == 0  # 4 is no index
        for n in range(3)
    )


@apart("node", "0 is a constant, used as the index of a message in a bag")
def takes_the_first_message(s: Town) -> bool:
    """The canonical order of messages depends on the ids in them."""
    return s.mail.count > 0 and s.loads[s.mail[0].to] == 1


@apart("node", "range(0, s.mail.count, 2) does not cover all values of i, which is the index of a message in a bag")
def takes_every_second_message(s: Town) -> bool:
    """Which messages these are depends on their order."""
    return any(s.mail[i].to == s.leader for i in range(0, s.mail.count, 2))


@apart("node", "s.mail.items[i] may be a blank slot: compare the index with the count first")
def reads_a_blank_slot(s: Town) -> bool:
    """It names the first id."""
    return any(s.mail.items[i].to == s.leader for i in range(2))


@apart("node", "to of the new record is the first id until it gets a value")
def forgets_the_address(s: Town) -> bool:
    """The first one gets it."""
    letter: Any = add(s.mail)
    letter.about = 1
    return True


@apart("node", "s.leader == s.homes[s.leader] uses an id of kind node as an id of kind zone")
def mixes_kinds(s: Town) -> bool:
    """Nodes are no zones."""
    return s.leader == s.homes[s.leader]


@apart("node", "remove(s.slots[0], s.leader) uses a set of ids of kind node as a number")
def takes_number_for_set(s: Town) -> bool:
    """A number is no set."""
    return remove(s.slots[0], s.leader) == 0
