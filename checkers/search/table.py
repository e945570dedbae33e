"""An entry in a table of subjects: a subject with its budgets, its guarantees, and its control."""

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, field
from functools import partial
from typing import Final, NamedTuple

from logproof.checkers.environment.choices import Choices
from logproof.checkers.host.cache_key import digest_of
from logproof.checkers.host.cache_key.code import PACKAGE, folders
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.search.subject import Outcome, Subject

Run = Callable[[Choices, str | None], Outcome]
"""Makes a run from choices, with the injected bug of a name or without any."""
CONTROL_SEEDS: Final = range(200)
"""The seeds that may look for a control. Choose a bug that most seeds find, so that no legal change can hide it."""


class Seeds(NamedTuple):
    """How many seeds, from 0 on, each budget has. So a budget includes every run of the smaller ones."""

    quick: int
    gate: int
    default: int
    deep: int
    """Within these, the search for an injected bug must succeed. One `verify --deep` takes a part of them."""


@dataclass(frozen=True, slots=True)
class Entry:
    """A subject that can give verdicts. Raises ValueError without a control."""

    name: str
    summary: str
    seeds: Seeds
    run: Run
    guarantees: frozenset[str]
    """The guarantees of the properties in the subject's code.

    They decide when it runs; evidence comes only from what its runs count.
    """
    bugs: Collection[str] = field(repr=False)
    """The bugs that can be injected."""
    control: str
    """The one of them that its seeds must find. Otherwise its runs might be unable to fail, and give no verdict."""
    is_whole_system: bool = False
    """Whether it runs a whole system. Such a run takes far longer than that of a component."""
    has_crowded_seeds: bool = False
    """Whether its runs draw a `Scale`, so that a few seeds take far longer than the others."""
    drives: frozenset[str] = frozenset()
    """The files of its component, such as `model/log/partition_log.py`. One of a whole system names none."""

    def __post_init__(self) -> None:
        if self.control not in self.bugs:
            raise ValueError(f"{self.name}: its control {self.control!r} must be a bug that it can inject")

    def with_bug(self, bug: str | None = None) -> Subject:
        """The subject for the engine."""
        return Subject(self.name, partial(run_with_bug, self.run, bug), {"bug": bug}, version_of_checks)


def run_with_bug(run: Run, bug: str | None, choices: Choices) -> Outcome:
    """A bug can lead to a state that a check can't read. Such a run has no verdict."""
    try:
        return run(choices, bug)
    except (AssertionError, AttributeError, LookupError, TypeError) as error:
        if bug is None:
            raise
        return Outcome(not_examined=(NotExamined(f"a run with the bug {bug}", f"a check has raised {error!r}"),))


def by_name(entries: Iterable[Entry]) -> dict[str, Entry]:
    """A table of subjects. Raises ValueError if two have the same name."""
    table: dict[str, Entry] = {}
    for entry in entries:
        if entry.name in table:
            raise ValueError(f"two subjects are named {entry.name}; give one of them another name")
        table[entry.name] = entry
    return table


def version_of_checks() -> str:
    """A digest of all code but the model. A subject's choices also pass through helpers, such as the simulated disk."""
    roots = (folders()[f"{PACKAGE}.{part}"] for part in ("checkers", "specs"))
    return digest_of(file.read_bytes() for root in roots for file in sorted(root.rglob("*.py")))
