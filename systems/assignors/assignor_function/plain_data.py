"""Checks that the values which a loop reads are plain data, so that reading them changes nothing.

`partition_loops` sees only syntax. But `roll.next` may be a property, `seats[key]` may insert a key into a
`defaultdict`, and `x in tickets` consumes an iterator. Then one iteration affects the next, and a proof may not run the
loop for a single partition.
"""

from collections import Counter, OrderedDict, defaultdict
from collections.abc import Iterable
from typing import Final

from logproof.checkers.prove.symbolic.values import SymbolicBool, SymbolicInt
from logproof.systems.assignors.plain_function import GroupMember, Pair

ATOMS: Final = frozenset({type(None), bool, int, float, str, bytes, range, SymbolicInt, SymbolicBool})
COLLECTIONS: Final = frozenset({tuple, list, set, frozenset, Pair})
MAPPINGS: Final = frozenset({dict, frozendict, OrderedDict, Counter})
"""Only these very classes count, because a subclass can override any operator."""


def type_with_effects(value: object) -> type | None:
    """The class of a part of a value whose attributes or operators may have effects, or None if it is plain data."""
    queue = [value]
    seen = {id(value)}
    for part in queue:
        contents = contents_of(part)
        if contents is None:
            return type(part)
        for inner in contents:
            if id(inner) not in seen:
                seen.add(id(inner))
                queue.append(inner)
    return None


def contents_of(value: object) -> Iterable[object] | None:
    """The values in a plain value. None if it is not plain."""
    if type(value) in ATOMS:
        return ()
    if isinstance(value, dict | frozendict) and type(value) in MAPPINGS:
        return (*value.keys(), *value.values(), *getattr(value, "__dict__", {}).values())
    if isinstance(value, Iterable) and type(value) in COLLECTIONS:
        return value
    if type(value) is GroupMember:
        return [field for name, field in vars(value).items() if name != "_member"]
    return None


def is_dict_of_lists(result: object) -> bool:
    """Whether the result is what its syntax suggests. The module may have its own `defaultdict` or `list`."""
    return type(result) is dict or (type(result) is defaultdict and result.default_factory is list)
