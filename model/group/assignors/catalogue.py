"""The assignors by name: those of consumers, which a member of the group runs, and those of the group coordinator.

An entry here is all that an assignor needs to be simulated, tried on every small group, and proved.

Source: ConsumerPartitionAssignor and ConsumerGroupPartitionAssignor of Apache Kafka 4.4.
Left out: the assignors of Kafka Streams, of Connect and of share groups.
"""

from collections.abc import Callable, Mapping
from types import MappingProxyType
from typing import Final, NamedTuple

from logproof.model.group.assignors.assignment import Assignment, Group
from logproof.model.group.assignors.range import assign_range, assign_server_range
from logproof.model.group.assignors.round_robin import assign_round_robin
from logproof.model.group.assignors.sticky import assign_cooperative_sticky, assign_sticky
from logproof.model.group.assignors.uniform import assign_uniform
from logproof.model.group.settings import Protocol

__all__ = ["CATALOGUE", "Assignor", "Entry", "assignors_of"]

Assignor = Callable[[Group], Assignment]


class Entry(NamedTuple):
    """An assignor, the protocol of its groups, and its promises, by their names in `checkers.assignors.exhaustive`."""

    assign: Assignor
    protocol: Protocol
    promises: tuple[str, ...]
    is_sticky: bool = False
    """Whether the assignor takes the former owners of partitions into account."""


# Promises that several assignors have in common.
BY_TOPIC: Final = ("one_owner", "even_by_topic", "any_order")
EVEN: Final = ("one_owner", "even_where_equal")
STICKY: Final = ("nothing_moves_where_balanced", "stays_put")
CATALOGUE: Final[Mapping[str, Entry]] = {
    "range": Entry(assign_range, Protocol.EAGER, BY_TOPIC),
    "roundrobin": Entry(assign_round_robin, Protocol.EAGER, (*EVEN, "any_order")),
    "sticky": Entry(
        assign_sticky, Protocol.EAGER, (*EVEN, "fewest_moves_where_equal", *STICKY, "any_order"), is_sticky=True
    ),
    "cooperative-sticky": Entry(
        assign_cooperative_sticky,
        Protocol.COOPERATIVE,
        ("one_owner_at_most", "any_order", "no_handover_while_owned", "withheld_only_to_move"),
        is_sticky=True,
    ),
    # It depends on the order of the members: the last ones get the extra partitions that nobody owns.
    "server-uniform": Entry(assign_uniform, Protocol.CONSUMER, (*EVEN, *STICKY), is_sticky=True),
    "server-range": Entry(assign_server_range, Protocol.CONSUMER, BY_TOPIC),
}
"""Keyed by the names that Kafka uses. Those of the group coordinator have the prefix `server-`."""
ASSIGNORS: Final[Mapping[str, Assignor]] = MappingProxyType({name: entry.assign for name, entry in CATALOGUE.items()})


def assignors_of(protocol: Protocol) -> tuple[str, ...]:
    """The names of the assignors that groups of a protocol can use."""
    return tuple(name for name, entry in CATALOGUE.items() if entry.protocol is protocol)
