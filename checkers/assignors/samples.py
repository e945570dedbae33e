"""Large and odd groups. Hypothesis draws the outline of a group, and a seed fills it in.

Hypothesis has room for a few thousand choices in an example, which is too few for each claim of 1,000 members.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cache
from typing import Final

import numpy as np
from hypothesis import HealthCheck, Phase, Verbosity, given, settings
from hypothesis import seed as with_seed
from hypothesis import strategies as st

from logproof.model.group.assignors.assignment import Group, Member, Topic, TopicPartition

RACKS: Final = ("x", "y", "z")
MISSING_TOPIC: Final = "t99"
ODDITIES: Final = ("subscriptions", "owners", "outdated", "double", "static", "racks", "missing", "twins", "names")
TOPIC_NAMES: Final = ("orders", "orders-1", "Orders.v2", "_t10", "_t9")
GROUPS_PER_OUTLINE: Final = 6


@dataclass(frozen=True, slots=True)
class Outline:
    """The size of a group, and what is odd about it."""

    members: int
    partitions: tuple[int, ...]
    oddities: frozenset[str] = frozenset()


LARGE: Final = (
    Outline(3, (300, 300), frozenset({"owners"})),
    Outline(5, (2,) * 40, frozenset({"subscriptions"})),
    Outline(40, (70, 31), frozenset({"owners", "outdated", "static"})),
    Outline(130, (12, 7), frozenset({"subscriptions", "owners"})),
    Outline(1000, (1030,)),
)


@cache
def draw_outlines(count: int, seed: int) -> tuple[Outline, ...]:
    """Outlines of up to 12 members and 5 topics."""
    outlines = []
    members = st.sampled_from((3, 3, 4, 4, 2, 5, 6, 7, 8, 11, 12))
    partitions = st.lists(st.sampled_from((2, 1, 3, 1, 2, 4, 5, 6, 7, 12)), min_size=1, max_size=5)
    switches = st.tuples(*(st.booleans() for _ in ODDITIES))

    @with_seed(seed)
    @settings(
        max_examples=count,
        database=None,
        deadline=None,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
        verbosity=Verbosity.quiet,
    )
    @given(members, partitions, switches)
    def collect(size: int, shape: list[int], chosen: tuple[bool, ...]) -> None:
        oddities = frozenset(name for name, is_on in zip(ODDITIES, chosen, strict=True) if is_on)
        outlines.append(Outline(size, tuple(shape), oddities))

    collect()
    return tuple(outlines)


def odd_groups(outlines: int, seed: int) -> Iterator[Group]:
    """Several groups for each of some outlines."""
    random = np.random.default_rng(seed)
    for _ in range(GROUPS_PER_OUTLINE):
        for outline in draw_outlines(outlines, seed):
            yield fill_in(outline, random)


def large_groups(seed: int) -> Iterator[Group]:
    """Groups with many members, topics or partitions. Every search tries these sizes."""
    random = np.random.default_rng(seed)
    return (fill_in(outline, random) for outline in LARGE)


def fill_in(outline: Outline, random: np.random.Generator) -> Group:
    """A group of an outline, with its members in any order."""
    topics = tuple(draw_topic(outline, number, random) for number in range(len(outline.partitions)))
    members = [draw_member(outline, int(number), topics, random) for number in random.permutation(outline.members)]
    partitions = [partition for topic in topics for partition in topic.each_partition()]
    if "missing" in outline.oddities and random.random() < 0.3:
        # One topic was deleted, and another was created again with fewer partitions.
        partitions += [TopicPartition(MISSING_TOPIC, 0), TopicPartition(topics[0].name, topics[0].partitions)]
    return Group(with_claims(outline, members, partitions, random), topics)


def with_claims(
    outline: Outline, members: list[Member], partitions: list[TopicPartition], random: np.random.Generator
) -> tuple[Member, ...]:
    """The members, with the claims of these partitions that the oddities of an outline ask for."""
    generation = int(random.choice((3, 10, 70_000)))
    # The first few members share all partitions. The others are newcomers.
    owner_count = random.integers(outline.members) + 1
    owners = random.integers(owner_count, size=len(partitions))

    claimants = list(members)
    for index, member in enumerate(members):
        is_outdated = "outdated" in outline.oddities and random.random() < 0.3
        claims_at_random = is_outdated or ("double" in outline.oddities and random.random() < 0.2)
        if claims_at_random:
            owned = tuple(partition for partition in partitions if random.random() < 0.4)
        elif "owners" in outline.oddities:
            owned = tuple(partition for partition, owner in zip(partitions, owners, strict=True) if owner == index)
        else:
            continue
        age = int(random.integers(1, 3)) if is_outdated else 0
        claimants[index] = replace(member, owned=owned, generation=generation - age)
    return tuple(claimants)


def draw_topic(outline: Outline, number: int, random: np.random.Generator) -> Topic:
    name = TOPIC_NAMES[number] if "names" in outline.oddities else f"t{number}"
    is_twin_of_first = "twins" in outline.oddities and number == 1
    count = outline.partitions[0 if is_twin_of_first else number]
    if "racks" not in outline.oddities:
        return Topic(name, count, uuid=number)
    replication_factor = random.integers(1, 3)
    racks = tuple(
        tuple(RACKS[index] for index in random.permutation(len(RACKS))[:replication_factor]) for _ in range(count)
    )
    return Topic(name, count, racks, uuid=number)


def draw_member(outline: Outline, number: int, topics: tuple[Topic, ...], random: np.random.Generator) -> Member:
    """A member without claims. The ids begin at m8, so that m10 sorts before m9 even in a small group."""
    subscription = [topics[index].name for index in random.permutation(len(topics))]
    if "missing" in outline.oddities and random.random() < 0.2:
        subscription.insert(0, MISSING_TOPIC)
    if "subscriptions" in outline.oddities:
        subscription = subscription[: random.integers(len(subscription)) + 1]
    member_id = f"consumer-{number}-{random.bytes(4).hex()}" if "names" in outline.oddities else f"m{number + 8}"
    is_static = "static" in outline.oddities and random.random() < 0.5
    has_rack = "racks" in outline.oddities and random.random() < 0.95
    return Member(
        member_id,
        tuple(subscription),
        instance=f"i{outline.members - number}" if is_static else None,
        rack=RACKS[random.integers(len(RACKS))] if has_rack else None,
    )
