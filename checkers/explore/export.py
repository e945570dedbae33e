"""Writes the state graph of a small spec to a file, as GraphML or DOT.

Every reachable state is a node, and every step is an edge, including steps that change nothing. Nodes are numbered by
depth. A node has the printed state (`label`), its packed words in hexadecimal (`words`), its `depth`, and whether it is
`initial`. The `label` of an edge is its step. The same graph always gives the same bytes.

Source: GraphML (graphml.graphdrawing.org), the DOT language (graphviz.org); networkx.
Left out: symmetry, so all states are in the graph; layouts; graphs of more than `STATES_MAX` states.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from io import BytesIO
from pathlib import Path
from typing import Any

import networkx as nx
import numpy as np
import pydot

from logproof.checkers.explore.liveness.state_graph import StateGraph, search_for_graph, state_graph
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.host.files.outputs import GRAPH, write_output
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError, Violated
from logproof.specs.language.instance import Instance

STATES_MAX = 20_000


@dataclass(frozen=True, slots=True)
class ExportedGraph:
    """The file that was written, and the size of the graph."""

    path: Path
    states: int
    edges: int


def export_graph(instance: Instance, path: Path, options: SearchOptions | None = None) -> ExportedGraph:
    """Write the state graph of an instance to a .graphml or .dot file. Properties are not checked.

    Raises UserError for another file name extension, for more than `STATES_MAX` states, for a fault in the spec, and if
    the file can't be written.
    """
    writer = writer_of(path)
    options = replace(options or SearchOptions(), properties=(), deadlock=False, checkpoint=None)
    options = replace(options, spill=None, executor=None, coverage=False)
    options = replace(options, max_states=STATES_MAX + 1)
    search, exploration = search_for_graph(instance, options)
    if exploration.distinct_states > STATES_MAX:
        raise UserError(f"--graph {path}: more than {STATES_MAX:,} states; try smaller bounds")
    if isinstance(exploration.verdict, Violated):
        raise UserError(f"--graph {path}: the states can't all be reached: {exploration.verdict.detail}")
    graph = to_networkx(state_graph(search, stutters=True))
    write_output(path, GRAPH, writer(graph))
    return ExportedGraph(path, graph.number_of_nodes(), graph.number_of_edges())


def writer_of(path: Path) -> Callable[[nx.MultiDiGraph[int]], bytes]:
    """The function that formats a graph for a file. Raises UserError for an unknown file name extension."""
    if path.suffix not in WRITERS:
        raise UserError(f"--graph {path}: the file must end in {' or '.join(WRITERS)}")
    return WRITERS[path.suffix]


def to_networkx(graph: StateGraph) -> nx.MultiDiGraph[int]:
    """Convert the graph for networkx."""
    depths = graph.graph.depths.distance
    order = np.argsort(depths, kind="stable")
    new_number = np.empty(len(order), np.int64)
    new_number[order] = np.arange(len(order))
    result: nx.MultiDiGraph[int] = nx.MultiDiGraph()
    initial = set(graph.graph.initial.tolist())
    for node in order.tolist():
        result.add_node(
            int(new_number[node]),
            label=printable(graph.instance.struct.show(graph.state(node))),
            words=",".join(f"{int(word):016x}" for word in graph.states[node]),
            depth=int(depths[node]),
            initial=node in initial,
        )
    indptr = graph.graph.indptr
    for node in order.tolist():
        for edge in range(int(indptr[node]), int(indptr[node + 1])):
            step = graph.steps[graph.graph.labels[edge]]
            if step.elements:
                step = step.taken_in(graph.state(node))
            result.add_edge(int(new_number[node]), int(new_number[graph.graph.targets[edge]]), label=printable(step))
    return result


def graphml(graph: nx.MultiDiGraph[int]) -> bytes:
    """Format the graph as GraphML.

    It uses the XML of the standard library, because lxml, if it is installed, would write other bytes.
    """
    file = BytesIO()
    nx.write_graphml_xml(graph, file)
    return file.getvalue()


def dot(graph: nx.MultiDiGraph[int]) -> bytes:
    """Format the graph as DOT."""
    result = pydot.Dot("states", graph_type="digraph")
    for node, data in graph.nodes(data=True):
        result.add_node(pydot.Node(str(node), **quote_attributes(data)))
    for source, target, data in graph.edges(data=True):
        result.add_edge(pydot.Edge(str(source), str(target), **quote_attributes(data)))
    text: str = result.to_string()
    return text.encode()


def quote_attributes(data: Mapping[str, Any]) -> dict[str, Any]:
    """Quote the attributes of a node or an edge for DOT, where a label may have escapes and entities of HTML."""
    escapes = str.maketrans({'"': '\\"', "\\": "\\\\", "&": "&amp;"})
    return {name: f'"{str(value).translate(escapes)}"' for name, value in data.items()}


WRITERS: Mapping[str, Callable[[nx.MultiDiGraph[int]], bytes]] = {".graphml": graphml, ".dot": dot}
"""The functions that format a graph, by file name extension."""
