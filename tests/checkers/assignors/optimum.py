"""The best possible assignment: the most even loads, and the fewest moves that are possible with them.

Partitions flow to members that subscribe to them. The n-th partition of a member costs 2n - 1. The sum of these costs
is the square of the load, so a flow of minimum cost is as even as possible. A partition that moves costs extra, but so
little that all moves together cost less than any uneven load. Partitions with the same topic and former owner are
interchangeable, so they are one node.

Source: Ahuja, Magnanti and Orlin, Network Flows (1993), for convex costs as parallel arcs; network simplex of networkx.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass

import networkx as nx

from logproof.checkers.assignors.quality import former_owners
from logproof.model.group.assignors.assignment import Group


@dataclass(frozen=True, slots=True)
class Optimum:
    """The minimum sum of squares of the loads, and the fewest moves that are possible with it."""

    squares: int
    moves: int


def optimum(group: Group) -> Optimum:
    """The optimum for a group, independent of any assignor."""
    owners = former_owners(group)
    partitions = [partition for topic in group.subscribed_topics() for partition in topic.each_partition()]
    # The sources of the flow: for each topic and former owner, the number of such partitions.
    supplies = Counter((partition.topic, owners.get(partition)) for partition in partitions)
    load_weight = len(partitions) + 1  # more than all moves together cost
    network: nx.DiGraph[object] = nx.DiGraph()
    network.add_node("sink", demand=len(partitions))
    for member in group.members:
        sources = [(topic, owner) for topic, owner in supplies if topic in member.topics]

        # From the member to the sink: a path for each partition that it may get, each dearer than the one before.
        for load in range(1, sum(supplies[source] for source in sources) + 1):
            place = ("place", member.id, load)
            network.add_edge(("member", member.id), place, capacity=1, weight=load_weight * (2 * load - 1))
            network.add_edge(place, "sink", capacity=1, weight=0)

        # From the sources to the member: a partition costs 1 if it leaves another member.
        for source in sources:
            _topic, former_owner = source
            move_cost = 0 if former_owner in (None, member.id) else 1
            network.add_node(source, demand=-supplies[source])
            network.add_edge(source, ("member", member.id), weight=move_cost)

    cost, _flows = nx.network_simplex(network)
    squares, moves = divmod(int(cost), load_weight)
    return Optimum(squares, moves)
