"""The result of a check for linearizability."""

from dataclasses import dataclass

from logproof.checkers.history.events.history import Json
from logproof.checkers.history.labels import format_value
from logproof.checkers.results.truth import TrueIfHolds
from logproof.checkers.results.verdict import VerdictName

REASONS_MAX = 5


@dataclass(frozen=True, slots=True)
class PartitionResult:
    """The result for one object of a history."""

    key: Json
    operations: int
    algorithm: str
    verdict: VerdictName
    steps: int = 0
    """The number of configurations that were visited."""
    reason: str = ""
    """Why the verdict is unknown."""


@dataclass(frozen=True, slots=True)
class NotLinearizable:
    """Where an object stops being linearizable, and why. Operations are named by their invoke events."""

    key: Json
    prefix_events: int
    """The number of events in the longest linearizable prefix, or an upper bound."""
    prefix_is_longest: bool
    """False if the search for the longest prefix was cut short. Then the prefix may be too long."""
    failing_completion: int
    """The event at which the object stops being linearizable: the completion of an operation that fits nowhere."""
    unplaceable: tuple[tuple[int, str], ...]
    """The operations that fit nowhere in the order, each with the reason."""
    core: tuple[int, ...]
    """A minimal core, see `checkers.history.linearizability.minimal_core`."""
    sources: tuple[int, ...]
    """The operations that wrote the values that operations of the core returned."""
    is_minimal: bool
    """False if the search for a smaller core was cut short."""


@dataclass(frozen=True, slots=True)
class Linearizability(TrueIfHolds):
    """The result for a history and a model."""

    verdict: VerdictName
    model: str
    operations: int
    partitions: tuple[PartitionResult, ...]
    violation: NotLinearizable | None = None
    """The violation of the object that stops being linearizable first."""
    sends_without_offset: int = 0
    """The number of acknowledged sends that are left out of their log's order, because their offsets are unknown."""
    has_evidence: bool = True
    """False if the history holds for a class or a spec, and no result depends on what its calls have stored."""

    @property
    def steps(self) -> int:
        """The number of configurations that were visited."""
        return sum(partition.steps for partition in self.partitions)

    @property
    def reason(self) -> str:
        """Why the verdict is unknown, for the first objects concerned; empty for other verdicts."""
        reasons = [
            partition.reason if partition.key is None else f"key {format_value(partition.key)}: {partition.reason}"
            for partition in self.partitions
            if partition.reason
        ]
        if self.verdict != "unknown":
            return ""
        more = [f"and {len(reasons) - REASONS_MAX} more"] if len(reasons) > REASONS_MAX else []
        return "; ".join([*reasons[:REASONS_MAX], *more])
