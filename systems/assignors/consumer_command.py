"""The command of a consumer whose assignor is checked."""

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class Consumer:
    """How to start a consumer. `topics` are created first, for one that subscribes to a pattern."""

    command: tuple[str, ...] = field(repr=False)
    environment: Mapping[str, str] = field(default_factory=dict, repr=False)
    port: int = 0
    topics: tuple[str, ...] = ()
