"""Collects what the fields and the actions of a spec declare about nodes, and about what only the spec keeps."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from logproof.specs.language.constants import SpecError
from logproof.specs.language.fields import SELF, Array, FieldType, Nested, Placement, Record
from logproof.specs.language.nodes import Action, Node, Nodes
from logproof.specs.language.traits import ENVIRONMENT, traits_of


class PlacedField(NamedTuple):
    """A field with its own placement or that of the record around it. No field inside it has another one."""

    names: tuple[str, ...]
    placement: Placement
    own_arrays: Mapping[str, int]
    """For each node that has only its own element of an array on the path, the position of that array in `names`."""

    def path_for(self, node: str = "") -> str:
        """The field as a `Node` names it, such as "replicas[self].log"."""
        own = self.own_arrays.get(node)
        return ".".join(name + SELF if position == own else name for position, name in enumerate(self.names))

    def overlaps(self, path: str) -> bool:
        return all(own == other for own, other in zip(self.names, path.replace(SELF, "").split("."), strict=False))


def inner_fields(declared: FieldType[Any] | type[Record]) -> Mapping[str, FieldType[Any]]:
    """The fields of the record in a `Nested` or an `Array`."""
    if isinstance(declared, Array):
        return inner_fields(declared.element)
    if isinstance(declared, Nested):
        return inner_fields(declared.record)
    return declared.fields if isinstance(declared, type) else {}


def fields_within(declared: FieldType[Any]) -> Iterator[FieldType[Any]]:
    for inner in inner_fields(declared).values():
        yield inner
        yield from fields_within(inner)


def placed_fields(fields: Mapping[str, FieldType[Any]], outer: PlacedField | None = None) -> Iterator[PlacedField]:
    outer = outer or PlacedField((), Placement(), {})
    for name, declared in fields.items():
        own = declared.placement
        own_arrays = {node.removesuffix(SELF): len(outer.names) for node in own.nodes if node.endswith(SELF)}
        field = PlacedField(
            (*outer.names, name), own if own.is_given else outer.placement, own_arrays | {**outer.own_arrays}
        )
        if any(inner.placement.is_given for inner in fields_within(declared)):
            yield from placed_fields(inner_fields(declared), field)
        else:
            yield field


def with_fields(node: Node, fields: Sequence[PlacedField]) -> Node:
    """A node with those of some fields that name it."""
    names = {node.name, node.name + SELF}

    def paths(use: str) -> Iterator[str]:
        return (field.path_for(node.name) for field in fields if names.intersection(getattr(field.placement, use)))

    return replace(
        node,
        state=(*node.state, *paths("owners")),
        messages=(*node.messages, *paths("correspondents")),
        read_only=(*node.read_only, *paths("readers")),
    )


def declared_node(name: str, state: type[Record]) -> Node:
    """A node with the fields of a state that name it, and without actions."""
    return with_fields(Node(name), list(placed_fields(state.fields)))


def complete_nodes(given: Nodes, state: type[Record], actions: Iterable[Action]) -> Nodes:
    """Add what the actions and the fields declare themselves. One that `given` names keeps what it has there."""
    named = {one.__name__ for group in (given.environment, *(node.actions for node in given.nodes)) for one in group}
    further = [action for action in actions if action.__name__ not in named and traits_of(action).nodes]
    of_nodes = (path for node in given.nodes for path in (*node.state, *node.messages, *node.read_only))
    paths = (*given.history, *given.counters, *of_nodes)
    fields = [field for field in placed_fields(state.fields) if not any(map(field.overlaps, paths))]

    def steps(node: str) -> Iterator[Action]:
        return (action for action in further if node in traits_of(action).nodes)

    acting = dict.fromkeys(node for action in further for node in traits_of(action).nodes)
    known = {ENVIRONMENT, *(node.name for node in given.nodes)}
    nodes = (*given.nodes, *(Node(name) for name in acting if name not in known))
    reasons = {action: reason for action in further if (reason := traits_of(action).why_not_local)}
    return replace(
        given,
        nodes=tuple(with_fields(replace(node, actions=(*node.actions, *steps(node.name))), fields) for node in nodes),
        environment=(*given.environment, *steps(ENVIRONMENT)),
        history=(*given.history, *(field.path_for() for field in fields if field.placement.is_history)),
        counters=(*given.counters, *(field.path_for() for field in fields if field.placement.is_counter)),
        exceptions={**reasons, **given.exceptions},
    )


def spec_only_fields(state: type[Record]) -> tuple[str, ...]:
    """The fields that no implementation has. A journal does not write them, and the spec keeps them by itself."""
    for name, declared in state.fields.items():
        inside = (inner.name for inner in fields_within(declared) if inner.placement.is_spec_only)
        if not declared.placement.is_spec_only and (inner := next(inside, None)):
            raise SpecError(
                f"only the spec keeps {inner}, but a journal writes all of {name}, which has that field: "
                f"declare {inner} in {state.__name__} itself"
            )
    return tuple(name for name, declared in state.fields.items() if declared.placement.is_spec_only)
