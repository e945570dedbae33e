"""A cover takes every edge of a graph, no edge that the graph lacks, and no more steps than necessary."""

from __future__ import annotations

from heapq import heappop, heappush

import numpy as np
import pytest

from logproof.checkers.explore.covers import Cover, shortest_cover
from logproof.checkers.explore.liveness.fair_components import Graph
from logproof.checkers.explore.liveness.state_graph import search_for_graph, state_graph
from logproof.checkers.explore.options import SearchOptions
from logproof.specs.language import Spec
from logproof.specs.language.instance import Instance, at
from logproof.specs.log import log_order
from logproof.specs.replication.small import alter_partition
from tests.checkers.explore.searches import replication


def graph_of(edges: list[tuple[int, int]], initial: tuple[int, ...] = (0,)) -> Graph:
    """A graph whose edges are labelled with their position."""
    nodes = 1 + max(max(edge) for edge in edges)
    order = sorted(range(len(edges)), key=lambda e: edges[e][0])
    indptr = np.concatenate([[0], np.cumsum(np.bincount([tail for tail, _ in edges], minlength=nodes))])
    return Graph(indptr, np.array([edges[e][1] for e in order]), np.array(order), np.array(initial), len(edges))


def walks(graph: Graph, cover: Cover) -> list[list[int]]:
    """The labels of each walk, after checking that it is a walk from an initial node."""
    found = []
    for walk in cover:
        node = graph.source(int(walk[0]))
        assert node in graph.initial
        for edge in walk.tolist():
            assert graph.source(edge) == node
            node = int(graph.targets[edge])
        found.append(graph.labels[walk].tolist())
    assert sum(map(len, found)) == len(cover)
    return found


def fewest_steps(graph: Graph) -> int:
    """The length of a shortest cover, by a search over the taken edges."""
    everything = (1 << graph.edges) - 1
    waiting = [(0, 0, int(node)) for node in graph.initial]
    seen = set()
    while True:
        steps, taken, node = heappop(waiting)
        if taken == everything:
            return steps
        if (taken, node) in seen:
            continue
        seen.add((taken, node))
        for start in graph.initial.tolist():
            heappush(waiting, (steps, taken, start))
        for edge in range(int(graph.indptr[node]), int(graph.indptr[node + 1])):
            heappush(waiting, (steps + 1, taken | 1 << edge, int(graph.targets[edge])))


@pytest.mark.parametrize(
    ("edges", "initial", "expected"),
    [
        ([(0, 1), (1, 2)], (0,), [[0, 1]]),
        ([(0, 1), (0, 2)], (0,), [[0], [1]]),
        ([(0, 1), (1, 0), (0, 0)], (0,), [[0, 1, 2]]),
        ([(0, 1), (1, 2), (1, 3)], (0,), [[0, 1], [0, 2]]),
        ([(0, 2), (1, 2), (2, 3)], (0, 1), [[0, 2], [1]]),
    ],
    ids=["a path", "a fork", "a circle and a loop", "a fork after a step", "two initial nodes"],
)
def test_small_covers(edges: list[tuple[int, int]], initial: tuple[int, ...], expected: list[list[int]]) -> None:
    graph = graph_of(edges, initial)
    assert walks(graph, shortest_cover(graph)) == expected


@pytest.mark.parametrize("seed", range(60))
def test_no_cover_is_shorter(seed: int) -> None:
    rng = np.random.default_rng(seed)
    nodes = int(rng.integers(2, 6))
    initial = tuple(range(int(rng.integers(1, 3))))
    edges = [(int(rng.integers(0, node)), node) for node in range(1, nodes)]  # every node is reachable
    edges += [(int(a), int(b)) for a, b in rng.integers(0, nodes, (int(rng.integers(0, 6)), 2))]
    graph = graph_of(edges, initial)
    found = walks(graph, shortest_cover(graph))
    assert {label for walk in found for label in walk} == set(range(len(edges)))
    assert sum(map(len, found)) == fewest_steps(graph)


def cover_of(instance: Instance) -> tuple[int, int, int]:
    """The numbers of edges, of the steps of a cover that has each edge, and of its walks."""
    search, _ = search_for_graph(instance, SearchOptions(properties=()))
    graph = state_graph(search, stutters=True).graph
    cover = shortest_cover(graph)
    assert np.array_equal(np.unique(cover.edges), np.arange(graph.edges))
    return graph.edges, len(cover), len(walks(graph, cover))


def test_all_steps_of_the_published_spec_of_replication_are_covered() -> None:
    assert cover_of(replication()) == (1800, 4472, 416)


@pytest.mark.parametrize(
    "spec", [log_order.SPEC, pytest.param(alter_partition.SPEC, marks=pytest.mark.deep)], ids=lambda spec: spec.name
)
def test_all_steps_of_a_spec_are_covered(spec: Spec) -> None:
    edges, steps, starts = cover_of(at(spec))
    assert 0 < starts < edges <= steps
