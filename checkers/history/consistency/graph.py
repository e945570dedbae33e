"""Directed graphs in columns, and the cycles in them.

Source: Pearce, An improved algorithm for finding the strongly connected components of a directed graph (2005), as
implemented by scipy.sparse.csgraph.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from logproof.checkers.history.consistency.columns import Bools, Ints
from logproof.checkers.history.strong_components import strong_components

STARTS_TRIED = 1024
"""A cycle is searched from the first nodes of its component. Their number is this one, divided by the component's size.
"""


@dataclass(frozen=True, eq=False, slots=True)
class Graph:
    """Edges from `source` to `target`.

    Nodes are numbered from 0, and `name` has the number of each in the whole graph.
    """

    name: Ints
    source: Ints
    target: Ints

    def only(self, edges: Bools) -> Graph:
        """The graph with only some of its edges."""
        return Graph(self.name, self.source[edges], self.target[edges])

    def cyclic_parts(self) -> Iterator[Graph]:
        """Yield the strongly connected components that have more than one node, in the order of their first nodes."""
        label = strong_components(len(self.name), self.source, self.target)
        nodes = np.flatnonzero(np.bincount(label)[label] > 1)
        if not len(nodes):
            return
        # The cyclic parts are numbered from 1. Nodes that are on no cycle have part 0.
        _, first = np.unique(label[nodes], return_index=True)
        rank = np.zeros(label.max() + 1, np.int64)
        rank[label[nodes][np.sort(first)]] = np.arange(1, len(first) + 1)
        part = rank[label]
        nodes = nodes[np.argsort(part[nodes], kind="stable")]
        inner = np.flatnonzero((part[self.source] == part[self.target]) & (part[self.source] > 0))
        inner = inner[np.argsort(part[self.source[inner]], kind="stable")]
        bounds = np.arange(1, len(first) + 2)
        node_starts = np.searchsorted(part[nodes], bounds)
        edge_starts = np.searchsorted(part[self.source[inner]], bounds)
        number = np.zeros(len(label), np.int64)
        for index in range(len(first)):
            part_nodes = nodes[node_starts[index] : node_starts[index + 1]]
            edges = inner[edge_starts[index] : edge_starts[index + 1]]
            number[part_nodes] = np.arange(len(part_nodes))
            yield Graph(self.name[part_nodes], number[self.source[edges]], number[self.target[edges]])

    def cycle(self) -> list[int]:
        """The names of the nodes along a short cycle of a cyclic part.

        Each occurs once, and the last one leads to the first.
        """
        followers: list[list[int]] = [[] for _ in self.name]
        for node, other in zip(self.source.tolist(), self.target.tolist(), strict=True):
            followers[node].append(other)
        starts = range(max(1, min(STARTS_TRIED // len(self.name), len(self.name))))
        shortest = min((_shortest_cycle(followers, start) for start in starts), key=len)
        return [int(self.name[node]) for node in shortest]


def _shortest_cycle(followers: list[list[int]], start: int) -> list[int]:
    """A shortest cycle through a node, which must be on one. The node comes first."""
    before = {start: start}
    queue = [start]
    for node in queue:
        for other in followers[node]:
            if other == start:
                path = [node]
                while path[-1] != start:
                    path.append(before[path[-1]])
                return path[::-1]
            if other not in before:
                before[other] = node
                queue.append(other)
    raise AssertionError("the node is on no cycle")
