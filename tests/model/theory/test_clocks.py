"""Vector clocks characterise "happened before" in large runs."""

from __future__ import annotations

import networkx as nx
from hypothesis import given, settings
from hypothesis import strategies as st

from logproof.model.theory.clocks import (
    Entry,
    Event,
    Run,
    Vector,
    is_earlier,
    lamport_time,
    vector_entry,
    vector_table,
    vector_time,
)

PROCESSES = 6


def lamport_times(run: Run) -> list[int]:
    """The Lamport time of each event."""
    times = list[int]()
    latest = dict[int, int]()
    for event in run:
        received = 0 if event.received_from is None else times[event.received_from]
        latest[event.process] = lamport_time(latest.get(event.process, 0), received)
        times.append(latest[event.process])
    return times


def vector_times(run: Run, processes: int, entry: Entry = vector_entry) -> list[Vector]:
    """The vector time of each event, where processes are numbered from 0."""
    times = list[Vector]()
    latest = [(0,) * processes] * processes
    for event in run:
        latest[event.process] = vector_time(event, times, latest[event.process], entry)
        times.append(latest[event.process])
    return times


@st.composite
def runs(draw: st.DrawFn) -> list[Event]:
    """Runs of several processes. Every event may receive a message of any earlier one, also of its own process."""
    events = list[Event]()
    for position in range(draw(st.integers(1, 40))):
        senders = st.none() if not position else st.none() | st.integers(0, position - 1)
        events.append(Event(draw(st.integers(0, PROCESSES - 1)), draw(senders)))
    return events


@given(runs())
@settings(max_examples=40, deadline=None)
def test_clocks_agree_with_paths_in_the_graph_of_causes(run: list[Event]) -> None:
    graph = nx.DiGraph()
    graph.add_nodes_from(range(len(run)))
    for position, event in enumerate(run):
        earlier = [before for before in range(position) if run[before].process == event.process]
        graph.add_edges_from(
            (before, position) for before in (*earlier[-1:], event.received_from) if before is not None
        )
    causes = {(one, other) for other in graph for one in nx.ancestors(graph, other)}
    vectors, times = vector_times(run, PROCESSES), lamport_times(run)
    places = range(len(run))
    assert causes == {(e, f) for e in places for f in places if is_earlier(vectors[e], vectors[f])}
    assert all(times[one] < times[other] for one, other in causes)
    assert vectors == [tuple(row) for row in vector_table(run, PROCESSES).tolist()]
