"""The options of a search, and its result."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from logproof.checkers.results.notebook import html_table
from logproof.checkers.results.truth import TrueIfHolds
from logproof.checkers.results.verdict import Verdict, Violated

HashBits = Literal[0, 64, 128]


@dataclass(frozen=True, slots=True)
class Progress:
    """The progress of a search. `queue` is the number of states that were found but not expanded yet."""

    states: int
    depth: int
    queue: int
    seconds: float
    memory_bytes: int


@dataclass(frozen=True, slots=True)
class SearchOptions:
    """The options of a search. A limit can change a verdict only to unknown."""

    properties: tuple[str, ...] | None = None
    """The names of the properties to check, such as "one_leader" or "refines log_order". None: all."""
    symmetric: bool | None = None
    """Whether interchangeable ids are renamed. None: if the code of the spec treats them alike."""
    workers: int = 2
    max_states: int | None = None
    """After about this many states, the search ends with the verdict unknown. None: no limit."""
    memory_bytes: int | None = None
    """The memory that the states may take. None: most of what is available."""
    deadlock: bool = False
    """Whether a state without an enabled action is a violation."""
    hash_bits: HashBits = 0
    """0: the search stores the states. 64 or 128: it stores only hashes of that many bits (compact mode)."""
    checkpoint: Path | None = None
    """The file to which the search is saved from time to time. If it exists, the search continues from it."""
    progress: Callable[[Progress], None] | None = None
    on_start: Callable[[Callable[[Verdict], Exploration]], None] | None = None
    """Called before the search begins, with a function that returns the state of the search for a given verdict."""
    spill: Path | None = None
    """A directory in which the search continues when its memory is full, and from which it resumes."""
    executor: str | None = None
    """The address of a Dask cluster, as dask://HOST:PORT, whose workers hold and expand the states."""
    coverage: bool = False
    """Whether the lines of the spec that never run are looked for."""
    refinements: bool = True
    """False leaves out the refinements."""
    liveness: bool = True
    """False leaves out the liveness properties."""
    further_searches: bool = True
    """False leaves out the searches at the other bounds that an injected bug or an action needs."""


@dataclass(frozen=True, slots=True)
class Exploration(TrueIfHolds):
    """The result of a search. A depth is the number of steps from an initial state."""

    verdict: Verdict
    """`Holds`, `Violated` with a counterexample, or `Unknown` with a reason."""
    distinct_states: int
    """The number of states that were found. With symmetry, states that differ only in their ids count once."""
    transitions: int
    max_depth: int
    """The largest depth that the search has reached."""
    fired: Mapping[str, int]
    """How often each action was taken. Every enabled binding counts once in each state."""
    reached: Mapping[str, int | None]
    """The depth at which each `reachable` predicate was first met, or None if it never was."""
    symmetric: bool
    properties: tuple[str, ...]
    """The names of the properties that were checked."""
    seconds: float
    compile_seconds: float
    peak_rss_bytes: int
    miss_probability: float
    notes: tuple[str, ...] = ()
    unreached: tuple[str, ...] | None = None
    """The lines of the spec that have not run, each with its place, if they were looked for."""

    def _repr_html_(self) -> str:
        """The result as tables, for a notebook."""
        verdict = self.verdict
        why = (
            verdict.broken if isinstance(verdict, Violated) else getattr(verdict, "reason", ", ".join(self.properties))
        )
        figures: list[tuple[str, object]] = [
            (f"distinct states{' up to symmetry' if self.symmetric else ''}", self.distinct_states),
            ("transitions", self.transitions),
            ("depth", self.max_depth),
            *((f"action {name}", count) for name, count in self.fired.items()),
            *(
                (f"reachable {name}", "never" if depth is None else f"at depth {depth}")
                for name, depth in self.reached.items()
            ),
            *(("note", note) for note in self.notes),
            *(("never run", line) for line in self.unreached or ()),
        ]
        trace = verdict.trace._repr_html_() if isinstance(verdict, Violated) else ""
        return html_table(f"{verdict.verdict}: {why}", (), figures) + trace

    @property
    def states_per_second(self) -> float:
        """How many distinct states the search has found per second."""
        return self.distinct_states / self.seconds if self.seconds else 0.0
