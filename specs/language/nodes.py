"""Who takes each action of a spec, and what that node can know. `checkers.prove.locality` checks it.

A spec has one global state, so nothing stops a follower's guard from reading the controller's ISR. No real follower
can do that. Such a guard assumes what the proof should show, and the spec can then no longer fail as the system does.

    Spec(..., nodes=Nodes(
        nodes=(
            Node("client", (request, enter, leave), state=("clients[self]",), messages=("network",)),
            Node("server", (grant,), state=("holder",), messages=("network",)),
        ),
        environment=(lose_message,),
    ))

The actions and the fields may also declare all this themselves (see `traits`, and `fields.FieldType`). The spec then
needs only `nodes=Nodes()`, and adds these declarations to it.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from logproof.specs.language.arguments import FUNCTION, TEXT, Kind, check_arguments, instance_of

Action = Callable[..., bool]


@dataclass(frozen=True, slots=True)
class SharedLog:
    """An array that another node appends to, and that a node receives late, such as the metadata log of a controller.

    The node may read only the record at its `position`, before or after its step. Only an action that always moves the
    position may read the `end`, in its guard and for the new position. An action that moves it to the `end` may read
    the `end` anywhere.
    """

    records: str
    position: str
    """A field of the node's own state, with the index of the last record that it has received."""
    end: str

    def __post_init__(self) -> None:
        """Check the types of the arguments."""
        check_arguments(self, {"records": TEXT, "position": TEXT, "end": TEXT}, many={})


@dataclass(frozen=True, slots=True)
class Node:
    """A kind of node, its actions, and the fields that they may use.

    A field is named by its path, which includes all that is inside it: `"controller"`, `"controller.isr"`, or
    `"replicas.epoch"` for the epoch of each replica. `"replicas[self]"` is only the element of the node that acts,
    which is the first parameter of the action.

    An action that several nodes list is a joint step, such as a request with its response. It may use what any of them
    may use.
    """

    name: str
    actions: tuple[Action, ...] = ()
    state: tuple[str, ...] = ()
    """What only this node writes."""
    messages: tuple[str, ...] = ()
    """What this node sends or receives."""
    read_only: tuple[str, ...] = ()
    """What another node publishes to this node, and this node knows at once, such as a setting."""
    logs: tuple[SharedLog, ...] = ()

    def __post_init__(self) -> None:
        """Check the types of the arguments."""
        many = {"actions": FUNCTION, "state": TEXT, "messages": TEXT, "read_only": TEXT}
        check_arguments(self, {"name": TEXT}, {**many, "logs": instance_of(SharedLog, "a SharedLog(...)")})


@dataclass(frozen=True, slots=True)
class Nodes:
    """The nodes of a spec, and all that is exempt from the rule that a node uses only its own state and messages."""

    nodes: tuple[Node, ...] = ()
    environment: tuple[Action, ...] = ()
    """The actions that no node takes, such as crashes and lost messages. They may use any field."""
    history: tuple[str, ...] = ()
    """Fields that only properties need. Any action may write them, and read them to compute other such fields."""
    counters: tuple[str, ...] = ()
    """Fields that only bound the search or give fresh ids. Any action may read them, and count them up."""
    cleanups: tuple[Callable[..., None], ...] = ()
    """Functions that only clear what nobody will read again, to merge states. The check leaves their calls out."""
    exceptions: Mapping[Action, str] = field(default_factory=dict)
    """The actions that are known to use more than their node can know, each with the reason."""

    def __post_init__(self) -> None:
        """Check the types of the arguments."""
        reasons = Kind(
            "a dict from actions to reasons",
            lambda value: (
                isinstance(value, Mapping)
                and all(callable(action) and isinstance(reason, str) for action, reason in value.items())
            ),
        )
        many = {
            "nodes": instance_of(Node, "a Node(...)"),
            "environment": FUNCTION,
            "history": TEXT,
            "counters": TEXT,
            "cleanups": FUNCTION,
        }
        check_arguments(self, {"exceptions": reasons}, many)
