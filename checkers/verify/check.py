"""A check: evidence for guarantees that can be run again, whichever engine produces it."""

import builtins
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import IntEnum
from typing import Any, Final, Literal, NamedTuple, get_args

from logproof.checkers.results.spec_runs import SpecRun
from logproof.checkers.results.verdict import VerdictName
from logproof.specs.catalogue.guarantees import Kind, guarantee_id
from logproof.specs.catalogue.listing import Effort

EFFORTS: Final[tuple[Effort, ...]] = get_args(Effort)
Pairs = Literal["some", "most", "all"]
PAIRS: Final[tuple[Pairs, ...]] = get_args(Pairs)
"""The values of `verify --pairs`. With "most", the scenes of joins get a sample, and each other scene all its pairs."""
PASSED: Final = 0
FAILED: Final = 1
UNKNOWN: Final = 2
"""The exit codes of a check."""
EVERYTHING: Final = "checkers/", "model/", "specs/"
LEMMA: Final = "lemma"
"""The subject of a proof that supports a guarantee without proving one of its clauses."""


@dataclass(frozen=True, slots=True)
class Evidence:
    """A property of a subject that supports a clause; `catches` names the variants that must break it."""

    clause: str
    """The id of a clause. A supporting rule has the id of its guarantee, and is evidence for none of its clauses."""
    kind: Kind
    subject: str
    property: str
    catches: tuple[str, ...] = ()

    @builtins.property
    def guarantee(self) -> str:
        return guarantee_id(self.clause)


def simulated(clause: str, name: str) -> Evidence:
    """A property that runs of the reference implementation examine."""
    return Evidence(clause, "S", "reference", name)


class Examination(NamedTuple):
    """How often runs had something to examine for a property."""

    clause: str
    property: str
    cases: int
    spec: str = ""
    """The name of the spec whose steps these cases are, if the property is no hand-written rule."""

    @builtins.property
    def guarantee(self) -> str:
        return guarantee_id(self.clause)


class Excused(NamedTuple):
    """How many runs an assumption has excused, of those to which it could apply."""

    assumption: str
    excused_runs: int
    runs: int


class Goals(NamedTuple):
    """What some runs of a fuzzer have reached, and what they have left to other runs."""

    fuzzer: str
    reached: tuple[str, ...]
    missed: tuple[str, ...]


class FailingSeed(NamedTuple):
    """A run with a violation. Whoever reports it repeats and shrinks it, once for each property."""

    fuzzer: str
    seed: int
    broken: str
    difficulty: int = 0
    """How hard its story is likely to be to read. Of several failing runs, the easiest is told."""
    is_at_internal_topic: bool = False
    """The files of shards have this field."""

    @property
    def command(self) -> str:
        return f"logproof simulate fuzzer {self.fuzzer} --seed {self.seed}"


class Site(NamedTuple):
    """A line of code to look at after a violation. The file is named from its part on, as in `model/deployment.py`."""

    file: str
    line: int
    reason: str


@dataclass(frozen=True, slots=True)
class CheckOutcome:
    """The result of a check; it passed if there is no problem.

    `verdict` is what the engine has found, and does not say whether the check passed. A check with an injected bug
    passes with "violated". If it gets "holds", it has a `problem`, since the engine has missed the bug.
    """

    verdict: VerdictName
    summary: str
    """The result in a few words, if it passed."""
    problem: str | None = None
    """How the result differs from the expected one."""
    caught: str | None = None
    """What was broken on purpose, and is found: the name of a variant or of a recording."""
    figures: Mapping[str, Any] = field(default_factory=dict)
    """Counts and bounds, ready for JSON."""
    breaks: str | None = None
    """The guarantee that the violation of a run names. The check need not be evidence for it."""
    examined: tuple[Examination, ...] = ()
    excused: tuple[Excused, ...] = ()
    goals: Goals | None = None
    failing_seed: FailingSeed | None = None
    story: tuple[str, ...] = ()
    """The lines that describe the shrunk run of a violation."""
    sites: tuple[Site, ...] = ()
    """The changed functions that this run has called, and the code that has refused it."""
    violated: tuple[str, str] | None = None
    """The clause and the property that an injected bug has violated in a run. They replace what the check declares."""
    advice: str = ""
    """What a maintainer should do, although the check has passed."""
    spec_runs: tuple[SpecRun, ...] = ()
    """An entry for each run and each spec that has followed it."""
    undecided: tuple[str, ...] = ()
    """The guarantees that its problem concerns, if those are not all that the check may examine."""

    @property
    def exit_code(self) -> int:
        """0 if it passed, 2 if it is unknown, 1 otherwise."""
        if self.problem is None:
            return PASSED
        return UNKNOWN if self.verdict == "unknown" else FAILED

    @property
    def has_failed(self) -> bool:
        return self.exit_code == FAILED

    @property
    def is_unknown(self) -> bool:
        return self.exit_code == UNKNOWN

    @property
    def is_violation(self) -> bool:
        """Whether the check has failed because it has found a violation, and not because a control has passed."""
        return self.has_failed and self.verdict == "violated" and self.caught is None

    def exit_code_for(self, guarantee: str) -> int:
        """The exit code for one guarantee: 2 if another one is broken first, or a control no longer fails."""
        is_refuted = self.is_violation and self.breaks in (None, guarantee)
        return self.exit_code if is_refuted or self.problem is None else UNKNOWN


class Stage(IntEnum):
    """The order of the checks. What catches most bugs for its time comes first."""

    ENUMERATION = 0
    SCENE_WITHOUT_FAULTS = 1
    FIRST_SEEDS = 2
    REST = 3


class Division(NamedTuple):
    """How several processes share a long check, if there are more of them than long checks."""

    parts: Callable[[int], Sequence[Callable[[], Any]]]
    """For a number of processes, what each does. Like `GuaranteeCheck.run`, these must be functions of a module."""
    join: Callable[[Sequence[Any]], CheckOutcome]
    """The outcome, from the results of all parts."""


@dataclass(frozen=True, slots=True)
class GuaranteeCheck:
    """One unit of work of `verify`, such as a search or a proof, which compares a result with the expected one.

    Creating a check runs nothing, so `verify` can select checks and look them up in the cache first. The `repr` of
    `run` is part of the cache key, so it must show every argument that affects the result.
    """

    name: str
    """Unique among all checks."""
    group: str
    """Checks of one group share what takes long to prepare, so one process runs them."""
    command: str
    """The command that does the same."""
    evidence: tuple[Evidence, ...]
    """What the check supports, alone or with other checks. Random runs declare nothing, and count instead."""
    run: Callable[[], CheckOutcome]
    """Another process calls it, so it must be a function of a module, or a `partial` of one."""
    effort: Effort = "quick"
    """The least effort that includes it."""
    may_examine: frozenset[str] = frozenset()
    """The guarantees for which its runs may turn out to be evidence."""
    family: str | None = None
    """Groups of one family import the same modules, so a process that is done with one may go on with the next."""
    roots: tuple[str, ...] = EVERYTHING
    """The files or folders with its code. A change elsewhere keeps its result, unless its process uses that code."""
    is_long: bool = False
    """Whether it takes so long that it would run alone at the end, unless it starts early."""
    stage: Stage = Stage.REST
    is_urgent: bool = False
    """Whether its fuzzer drives a file that has just changed."""
    is_control: bool = False
    """Whether it injects bugs, to show that other checks of its evidence can fail."""
    also_controls: tuple[Evidence, ...] = ()
    """Further evidence that its bugs violate. The controls of a proof do so for the properties of an explored spec."""
    division: Division | None = None
    scene: str | None = None
    """The scene in which it enumerates faults. Its figures then have the `bounds` that it has completed."""
    pairs: Pairs = "some"
    """The least value of `verify --pairs` that includes it."""

    @property
    def guarantees(self) -> frozenset[str]:
        """The guarantees for which the check must run."""
        return self.may_examine.union(evidence.guarantee for evidence in self.evidence)
