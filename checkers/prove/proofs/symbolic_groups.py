"""Groups with unknown subscriptions, former owners, generations and racks.

The code of the assignors runs on such a group. When it asks for something unknown, there is a path for each possible
decision. What it does not ask remains unknown. Generations are unbounded integers.

Left out: unknown numbers of members, topics and partitions; unknown names: only their order matters, and it is that of
the letters, whatever the order of the members.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from enum import Enum
from functools import cache, partial
from itertools import combinations
from typing import Any, Generic, TypeVar

import z3

from logproof.checkers.assignors.groups import LETTERS, NO_OWNER
from logproof.checkers.prove.claims import between, numbers, unknown_bool
from logproof.checkers.prove.symbolic.values import SymbolicBool, SymbolicInt
from logproof.model.group.assignors.assignment import Group, Member, Topic, TopicPartition
from logproof.model.group.assignors.ownership import NO_GENERATION

T = TypeVar("T")

RACKS = (("x",), ("y",), ("x", "y"))
"""The possible racks of a partition's replicas: either one, or both."""
MEMBER_RACKS = ("x", "y", None)


class FormerOwners(Enum):
    """What is assumed about the former owners."""

    NOTHING = "no former owners"
    ONE = "any former owners, one each at most"
    ORDERLY = "any claims of any generations, but none of a topic no longer wanted and no two as of one generation"
    ANY = "any claims of any generations"


@dataclass(frozen=True, slots=True)
class UnknownGroup:
    """A group with given numbers of members and partitions, and what is unknown about it."""

    members: int
    partitions: tuple[int, ...]
    former: FormerOwners = FormerOwners.NOTHING
    equal: bool = False
    """Whether all members subscribe to the same topics."""
    idle: bool = False
    """Whether members may have no subscriptions."""
    instances: bool = False
    """Whether members may be static. Their instance ids have the reverse order."""
    racks: bool = False
    """Whether members and replicas may be in any racks."""

    def __str__(self) -> str:
        named = (self.former.value, *(name for name in ("equal", "idle", "instances", "racks") if getattr(self, name)))
        return f"{self.size}: {', '.join(named)}"

    @property
    def size(self) -> str:
        """The numbers of members and of the partitions of each topic, for messages."""
        return f"{self.members} x ({', '.join(map(str, self.partitions))})"

    @property
    def topics(self) -> tuple[str, ...]:
        """The names of the topics."""
        return tuple(f"t{i}" for i in range(len(self.partitions)))

    @property
    def all_partitions(self) -> tuple[TopicPartition, ...]:
        return tuple(
            TopicPartition(topic, partition)
            for topic, count in zip(self.topics, self.partitions, strict=True)
            for partition in range(count)
        )

    @property
    def generations(self) -> list[SymbolicInt]:
        """The generation of each member."""
        return numbers("generation of ", self.members)

    def wish(self, member: int, topic: str) -> SymbolicBool:
        """Whether a member subscribes to a topic."""
        return unknown_bool(f"all want {topic}" if self.equal else f"{LETTERS[member]} wants {topic}")

    def assumptions(self) -> tuple[z3.BoolRef, ...]:
        """The assumptions about everything unknown."""
        has_a_topic = [
            z3.Or(*(self.wish(member, topic).term for topic in self.topics)) for member in range(self.members)
        ]
        if self.idle:
            return tuple(self._former_assumptions())
        return (*has_a_topic, *self._former_assumptions())

    def _former_assumptions(self) -> list[z3.BoolRef]:
        everyone = range(self.members)
        everything = self.all_partitions
        if self.former is FormerOwners.NOTHING:
            return []
        if self.former is FormerOwners.ONE:
            return list(between(NO_OWNER, [owner(partition) for partition in everything], self.members - 1))
        facts = [generation.term >= NO_GENERATION for generation in self.generations]
        if self.former is FormerOwners.ORDERLY:
            facts += [
                z3.Implies(claim(member, partition).term, self.wish(member, partition.topic).term)
                for member in everyone
                for partition in everything
            ]
            for one, other in combinations(everyone, 2):
                same_generation = (self.generations[one] == self.generations[other]).term
                facts += [
                    z3.Not(z3.And(claim(one, partition).term, claim(other, partition).term, same_generation))
                    for partition in everything
                ]
        return facts

    def group(self) -> Group:
        """The group for one path. Each unknown value is chosen once."""
        topics = tuple(
            Topic(name, count, self._racks_of(name, count), uuid=i)
            for i, (name, count) in enumerate(zip(self.topics, self.partitions, strict=True))
        )
        owner_of = cache(partial(former_owner, self.members))
        return Group(tuple(self._member(member, owner_of) for member in range(self.members)), topics)

    def _racks_of(self, topic: str, count: int) -> tuple[tuple[str, ...], ...]:
        if not self.racks:
            return ()
        return tuple(RACKS[choose_below(f"racks of {topic}-{partition}", len(RACKS))] for partition in range(count))

    def _member(self, member: int, owner_of: Callable[[TopicPartition], int | None]) -> Member:
        has_any_claims = self.former in (FormerOwners.ORDERLY, FormerOwners.ANY)

        def is_owned(partition: TopicPartition) -> bool:
            if has_any_claims:
                return bool(claim(member, partition))
            return self.former is FormerOwners.ONE and owner_of(partition) == member

        owned: Any = SymbolicSubset(self.all_partitions, is_owned)
        subscriptions: Any = SymbolicSubset(self.topics, lambda topic: bool(self.wish(member, topic)))
        generation: Any = self.generations[member] if has_any_claims else 1
        instance = LETTERS[-1 - member] if self.instances and unknown_bool(f"{LETTERS[member]} is static") else None
        rack = MEMBER_RACKS[choose_below(f"rack of {LETTERS[member]}", len(MEMBER_RACKS))] if self.racks else None
        return Member(LETTERS[member], subscriptions, owned, generation, instance, rack)


@cache
def claim(member: int, partition: TopicPartition) -> SymbolicBool:
    """Whether a member claims a partition."""
    return unknown_bool(f"{LETTERS[member]} claims {partition.topic}-{partition.partition}")


def owner(partition: TopicPartition) -> SymbolicInt:
    """The former owner of a partition, or NO_OWNER."""
    return SymbolicInt(z3.Int(f"owner of {partition.topic}-{partition.partition}"))


@cache
def was_owner(member: int, partition: TopicPartition) -> SymbolicBool:
    """Whether a member is the former owner of a partition. Every path asks this, so the term is made once."""
    return owner(partition) == member


def former_owner(members: int, partition: TopicPartition) -> int | None:
    """The former owner of a partition, or None. There is a path for each possible owner."""
    return next((member for member in range(members) if was_owner(member, partition)), None)


def choose_below(name: str, count: int) -> int:
    """An unknown number from 0 to `count` - 1. There is a path for each value."""
    return next((k for k in range(count - 1) if SymbolicInt(z3.Int(name)) == k), count - 1)


class SymbolicSubset(Generic[T]):
    """An unknown subset of some items, in order, which code can read like a tuple.

    Whether an item belongs to it is decided once, when the code first asks.
    """

    def __init__(self, things: Sequence[T], is_picked: Callable[[T], bool]) -> None:
        self._things = things
        self._is_picked = is_picked
        self._known: dict[T, bool] = {}

    def _picks(self, item: T) -> bool:
        if item not in self._known:
            self._known[item] = self._is_picked(item)
        return self._known[item]

    def __iter__(self) -> Iterator[T]:
        return (item for item in self._things if self._picks(item))

    def __contains__(self, item: T) -> bool:
        return item in self._things and self._picks(item)

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __getitem__(self, part: slice) -> SymbolicSubset[T]:
        return SymbolicSubset(self._things[part], self._picks)
