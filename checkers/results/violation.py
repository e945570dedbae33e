"""What a check of a running system finds: which guarantee is broken, where, and how."""

import builtins
from collections import Counter
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import asdict, dataclass, field, replace
from itertools import count
from typing import Final, Literal

from logproof.checkers.results.batch_bytes import without_batch_bytes
from logproof.checkers.results.excuses import Named, excuses

CheckKind = Literal["spec", "journal", "rule", "service", "clients", "convergence", "time", "schedule"]
"""Who has found a violation. `journal`: the system has changed without a step of its spec. `clients`: it is in what
applications have seen. `service`: a response or a coordinator does not fit the log that a spec has checked. `time`: the
system has not converged within its time limit."""


@dataclass(frozen=True, slots=True)
class Place:
    """Where a violation is. What does not apply is None."""

    topic: str | None = None
    partition: int | None = None
    """The index of the partition in its topic."""
    group: str | None = None
    member: str | None = None

    def __str__(self) -> str:
        topic = self.topic if self.partition is None else f"{self.topic}-{self.partition}"
        return ", ".join(filter(None, (topic, self.group and f"group {self.group}", self.member)))


NOWHERE: Final = Place()
ALLOWED: Final = "each step is one that the spec allows, and has the spec's result"
"""What an action of a spec expects."""
VALUE_CHARACTERS_MAX: Final = 2000
EXCERPT_CHARACTERS: Final = 200
PROGRESS: Final = frozenset({"REP-8", "GRP-5", "QUO-6", "TXN-6", "QUE-2", "CLI-2", "CLI-1.due", "LOG-1.read"})
"""The guarantees and clauses that say that something happens, or when. All others say that nothing bad happens."""


@dataclass(frozen=True, slots=True)
class Violation:
    """A property that does not hold. Two runs most likely show the same bug if they violate the same property."""

    guarantee: str
    """The guarantee's id, such as REP-1."""
    property: str
    """The name of a rule or an anomaly, or of the action of a spec that refuses a step."""
    place: Place
    expected: str
    found: str
    check: CheckKind = "rule"
    event: int = 0
    """How many events the run had by then. If a system does not converge, those before its faults ended."""
    step: str = ""
    """The step that a spec refuses, with its arguments."""
    guard: str = ""
    """The condition of the spec that refuses it, with its file and line."""
    missing: tuple[int, ...] = ()
    """The nodes without which the system does not converge."""
    clause: str = field(default="", compare=False, kw_only=True)
    """The clause that the property checks, such as OFF-1.fenced. It follows from the property, so no file has it."""
    supports: str = field(default="", compare=False, kw_only=True)
    """As in `Property`. No file has it either."""
    cause: Violation | None = field(default=None, compare=False, kw_only=True)
    """What was violated first, if the run has gone on past that to this violation. No file has it."""

    def __str__(self) -> str:
        place = f" at {self.place}" if str(self.place) else ""
        return f"{self.guarantee} ({self.property}){place}: {self.found}"

    @builtins.property
    def is_about_progress(self) -> bool:
        """Whether something is only late or missing. A run then goes on, since the same bug may also do harm."""
        is_late = self.check in ("time", "convergence")
        return is_late or not PROGRESS.isdisjoint((self.guarantee, self.clause, self.supports))

    @builtins.property
    def is_departure(self) -> bool:
        """Whether the code has only taken another step than its spec. That need not break any clause."""
        return self.check == "journal" or self.expected == ALLOWED or self.property.endswith("_the_spec")

    def as_json(self) -> dict[str, object]:
        """All fields but those that follow from the property or from the run."""
        return {name: value for name, value in asdict(self).items() if name not in ("clause", "supports", "cause")}


@dataclass(frozen=True, slots=True)
class Property:
    """Something that must hold in every run, and the guarantee that rests on it.

    It counts each time that it had something to examine. Evidence for its guarantee is derived from these counts.
    """

    guarantee: str
    """The id of a guarantee. To make the property evidence for a clause, pass the clause's id, such as OFF-1.fenced."""
    name: str
    expected: str
    check: CheckKind = "rule"
    clause: str = field(init=False)
    """The id as it was passed."""
    spec: str = field(default="", kw_only=True)
    """The name of the spec whose action this is, if it is no hand-written rule."""
    unless: tuple[Named, ...] = field(default=(), compare=False, kw_only=True)
    """The assumptions under which it holds. A case that breaks one is skipped, and its run counts as excused."""
    control: str = field(default="", compare=False, kw_only=True)
    """An injectable bug whose saved run violates it."""
    supports: str = field(default="", compare=False, kw_only=True)
    """For a rule that is too narrow to be evidence: the clause that its violation endangers, such as GRP-5.owned, or
    else the setting of Kafka that it keeps, such as retention.ms."""
    reason: str = field(default="", compare=False, kw_only=True)
    """For a rule of a core clause: why a main spec does not make the rule needless."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "clause", self.guarantee)
        guarantee, _, name_of_clause = self.guarantee.partition(".")
        if name_of_clause.isalpha():
            object.__setattr__(self, "guarantee", guarantee)

    def __hash__(self) -> int:
        return hash(self.name)  # each case is counted in a dict, and a str remembers its hash

    def about(self, guarantee: str) -> Property:
        """A copy of this property, for the rules on which another guarantee or clause rests."""
        return replace(self, guarantee=guarantee, supports="")

    def violated(self, found: str, place: Place = NOWHERE) -> Violation:
        """A violation of it."""
        return Violation(
            guarantee=self.guarantee,
            property=self.name,
            place=place,
            expected=self.expected,
            found=without_batch_bytes(found),
            check=self.check,
            clause=self.clause,
            supports=self.supports,
        )

    def count(self, cases: int = 1) -> None:
        """Note that it was examined."""
        examined = _examined.get()
        if examined is not None and cases:
            examined[self] += cases

    def is_excused(self, broken: Container[Named]) -> bool:
        """Whether one of its assumptions is among the `broken` ones. Each of its assumptions is counted."""
        are_broken = [excuses(assumption, assumption in broken) for assumption in self.unless]
        return any(are_broken)

    def fails_if(self, is_wrong: object, broken: Container[Named] = ()) -> Property | None:
        """Count a case, and return this property if the case violates it. Call this only where it could be wrong.

            if rule := LOGS_MATCH.fails_if(own_batches != other_batches):
                return rule.violated("it has other batches")

        `broken` has the assumptions that the faults or the settings have broken for this case.
        """
        if self.unless and self.is_excused(broken):
            return None
        self.count()
        return self if is_wrong else None

    def require(self, holds: object, found: str) -> None:
        """Count a case. Raises PropertyViolated unless it holds; but see `passing_other_rules`."""
        self.count()
        if not holds:
            end_run(self.violated(found))

    def require_equal(self, what: str, found: object, right: object) -> None:
        """Count a case. Raises PropertyViolated, with both values, unless they are equal."""
        self.count()
        if found != right:
            end_run(self.violated(f"{what}: {describe_difference(found, right)}"))


def are_excused(rules: Iterable[Property], broken: Container[Named]) -> bool:
    """Whether each of some properties is excused, so that a check need not prepare a case for them."""
    excused = [rule.is_excused(broken) for rule in rules]
    return all(excused)


def describe_difference(found: object, right: object) -> str:
    """Both values. Of long ones, only the parts around their first difference."""
    texts = without_batch_bytes(f"{found}"), without_batch_bytes(f"{right}")
    if max(map(len, texts)) <= VALUE_CHARACTERS_MAX:
        return f"{texts[0]}, where {texts[1]} would be right"
    differing = (place for place, (one, other) in enumerate(zip(*texts, strict=False)) if one != other)
    start = max(next(differing, min(map(len, texts))) - EXCERPT_CHARACTERS // 2, 0)
    found_part, right_part = (text[start : start + EXCERPT_CHARACTERS] for text in texts)
    return f"from character {start:,} on, {found_part} ..., where {right_part} ... would be right"


class PropertyViolated(Exception):
    """Ends a run that can't go on after a violation."""

    def __init__(self, violation: Violation) -> None:
        super().__init__(violation)
        self.violation = violation


PASSED_MAX: Final = 1_000
"""After so many violations, a run ends all the same. It may be in a loop that only a rule ends."""
OUT_OF_STEP: Final = AssertionError, AttributeError, LookupError, TypeError, ValueError
"""What a driver or a check may raise if it has relied on what a passed rule demands."""
IsWanted = Callable[[Violation], bool]
_passings: ContextVar[tuple[tuple[IsWanted, Callable[[Violation], bool]], ...]] = ContextVar("passings", default=())
"""For each open `passing_other_rules`, from the outermost on: what it wants, and what passes another violation."""


def is_looked_for(violation: Violation) -> bool:
    """Outside of `passing_other_rules`, each violation is."""
    return all(is_wanted(violation) for is_wanted, _ in _passings.get())


def end_run(violation: Violation) -> None:
    """Raise PropertyViolated, unless the run is to pass this violation."""
    if not any(not is_wanted(violation) and passes(violation) for is_wanted, passes in _passings.get()):
        raise PropertyViolated(violation)


@contextmanager
def passing_other_rules(
    is_wanted: IsWanted, note: Callable[[Violation], None] = lambda _violation: None, passed_max: int = PASSED_MAX
) -> Iterator[None]:
    """Within this block, only a wanted violation ends a run. `note` gets the others, unless an outer block has."""
    counts = count()

    def passes(violation: Violation) -> bool:
        if may_pass := next(counts) < passed_max:
            note(violation)
        return may_pass

    token = _passings.set((*_passings.get(), (is_wanted, passes)))
    try:
        yield
    finally:
        _passings.reset(token)


_examined: ContextVar[Counter[Property] | None] = ContextVar("examined", default=None)


@contextmanager
def count_examined() -> Iterator[Counter[Property]]:
    """Collect how often each property is examined within a block, by this thread."""
    examined = Counter[Property]()
    token = _examined.set(examined)
    try:
        yield examined
    finally:
        _examined.reset(token)
