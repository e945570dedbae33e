"""The shapes in which a network can fall apart: which links lose every message.

Source: the partitions of Jepsen's nemesis (jepsen.nemesis), among them the ring in which each node hears a majority.
Left out: links that lose only some messages while a partition lasts.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import pairwise
from typing import Final

lazy from logproof.checkers.environment.choices import Choices

Links = frozenset[tuple[int, int]]
"""Each link is a sender and a receiver, so a link can be cut in one direction only."""
NO_LINKS: Final[Links] = frozenset()


def both_ways(links: Iterable[tuple[int, int]]) -> Links:
    """Links in both directions."""
    return frozenset(link for a, b in links for link in ((a, b), (b, a)))


def draw_order(choices: Choices, nodes: Sequence[int]) -> list[int]:
    """The nodes in a random order."""
    order = list(nodes)
    for index in range(len(order) - 1, 0, -1):
        other = choices.choose(index + 1, "next node")
        order[index], order[other] = order[other], order[index]
    return order


def cut_in_halves(order: Sequence[int]) -> Links:
    """Two halves do not hear each other."""
    half = len(order) // 2
    return both_ways((a, b) for a in order[:half] for b in order[half:])


def cut_off_one(order: Sequence[int]) -> Links:
    """One node hears nobody, and nobody hears it."""
    return both_ways((order[0], node) for node in order[1:])


def silence_one(order: Sequence[int]) -> Links:
    """Nobody hears one node, but it hears the others."""
    return frozenset((order[0], node) for node in order[1:])


def deafen_one(order: Sequence[int]) -> Links:
    """One node hears nobody, but the others hear it."""
    return frozenset((node, order[0]) for node in order[1:])


def leave_a_bridge(order: Sequence[int]) -> Links:
    """Two halves do not hear each other, but one node hears all, and all hear it."""
    return cut_in_halves(order[1:])


def leave_a_ring(order: Sequence[int]) -> Links:
    """Each node hears only its two neighbours in a ring."""
    size = len(order)
    return both_ways((order[a], order[b]) for a in range(size) for b in range(a + 2, size) if b - a != size - 1)


def cut_one_link(order: Sequence[int]) -> Links:
    """Two nodes do not hear each other. Any third one hears both."""
    return both_ways(pairwise(order[:2]))


SHAPES: Final[Mapping[str, Callable[[Sequence[int]], Links]]] = {
    "halves": cut_in_halves,
    "one node cut off": cut_off_one,
    "one node unheard": silence_one,
    "one node deaf": deafen_one,
    "bridge": leave_a_bridge,
    "ring": leave_a_ring,
    "one link": cut_one_link,
}
"""What a partition can look like. Each shape is given the nodes in a random order."""
