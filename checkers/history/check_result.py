"""The result of checking a history, and its verdict."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from logproof.checkers.history.accounting.account import Account
from logproof.checkers.history.accounting.fates import Fates
from logproof.checkers.history.anomalies.analysis import Analysis
from logproof.checkers.history.events.grouping import Evidence
from logproof.checkers.history.events.history import Json
from logproof.checkers.history.findings.failure_rule import Assessment, FailureRule, apply_failure_rule
from logproof.checkers.history.linearizability.all_cores import Cores
from logproof.checkers.history.linearizability.check import Linearizability
from logproof.checkers.history.logs.settings import Settings
from logproof.checkers.history.models.coverage import (
    UncoveredOperations,
)
from logproof.checkers.history.models.final_reads import FinalReads
from logproof.checkers.history.models.model_choice import (
    NO_MODEL,
    UNDECIDED_MODEL,
)
from logproof.checkers.results.scope import Examined, NotExamined, Scope
from logproof.checkers.results.truth import TrueIfHolds, true_if_holds
from logproof.checkers.results.verdict import VerdictName
lazy from logproof.checkers.history.consistency.violations import Inconsistency


@dataclass(frozen=True, slots=True)
class CheckResult(TrueIfHolds):
    """The result of checking a history. `anomalies` has all that were found; `allowed` maps some of them to the reason.

    `linearizability` is the result for `model`, the first model of the history, and `others` has the results for the
    others. `uncovered_functions` has the functions that no model covers, with the number of their operations.
    """

    model: str
    operations: int
    settings: Settings
    anomalies: Mapping[str, Sequence[Evidence]]
    allowed: Mapping[str, str]
    linearizability: Linearizability
    level: str | None = None
    violations: tuple[Inconsistency, ...] = ()
    others: tuple[Linearizability, ...] = ()
    uncovered_functions: Mapping[str, int] = field(default_factory=dict)
    uncovered: UncoveredOperations = field(default_factory=UncoveredOperations)
    """Operations that no model covers and that may have influenced others. Only the history before them was checked."""
    silent_models: Mapping[str, str] = field(default_factory=dict)
    """The models of which no rule could have failed on this history, each with the reason."""
    suggested_initial_values: Mapping[str, Json] = field(default_factory=dict)
    """Model -> an initial value with which its objects would be linearizable, where they are not."""
    weaker_models: Mapping[str, str] = field(default_factory=dict)
    """Violated model -> a weaker model with which the history holds."""
    cores: Mapping[str, Cores] = field(default_factory=dict)
    """Violated model -> its contradictions; see `CheckOptions.cores_max`."""
    only_ends_are_stale: bool = False
    """Whether the logs are not linearizable, but would be if clients could read a stale end offset."""
    shortened_logs: int = 0
    """The number of logs whose end went back for good, as far as clients know."""
    account: Account | None = None
    """What became of the messages, for each topic and group. None if the history has no logs."""
    suggested_options: tuple[tuple[str, ...], ...] = ()
    """Options of `logproof check`, such as ("--partial",), with each of which the verdict would not be violated."""
    has_one_order: bool = True
    """False for several files and for the output of tools. Then `others` has all results of linearizability."""
    analysis: Analysis | None = field(default=None, repr=False, compare=False)
    """The analysis of the logs of one history, as far as it was checked."""
    parts: tuple[Analysis, ...] = field(default=(), repr=False, compare=False)
    """The analyses of the histories among several files."""
    members: tuple[Analysis, ...] = field(default=(), repr=False, compare=False)
    """Those of the verifiable consumers."""
    fates: Fates | None = field(default=None, repr=False, compare=False)
    """What became of the messages of several files."""
    final_reads: FinalReads | None = None
    """The final reads of a counter."""
    examined: tuple[Examined, ...] = ()
    not_examined: tuple[NotExamined, ...] = ()
    """What `scope` has beside the limits of the account and of linearizability."""
    families: tuple[CheckResult, ...] = field(default=(), repr=False)
    """The results for files that have no topic in common, if there are such."""
    stale_logs: int = 0
    """The number of logs with an end offset below a record that had been read, if some producers are not recorded."""
    never_happened: tuple[str, ...] = ()
    """The kinds of calls that never succeeded, and the faults during which none did."""
    rule: FailureRule = field(default_factory=FailureRule)
    """Which findings make the verdict "violated"."""

    @property
    def linearizabilities(self) -> tuple[Linearizability, ...]:
        """The linearizability results of all models."""
        return (self.linearizability, *self.others) if self.has_one_order else self.others

    @property
    def forbidden(self) -> tuple[str, ...]:
        """The anomalies that were found and that the settings don't allow."""
        return tuple(name for name in self.anomalies if name not in self.allowed)

    @property
    def assessment(self) -> Assessment:
        """The verdict with its reasons: the findings that count, those that are tolerated, and what is left open."""
        return apply_failure_rule(self, self.rule)

    @property
    @true_if_holds
    def verdict(self) -> VerdictName:
        """Violated if a finding counts; otherwise unknown unless all that can matter was examined."""
        return self.assessment.verdict

    @property
    def scope(self) -> Scope:
        """What was examined, and what was not."""
        return self.assessment.scope(self)

    @property
    def scope_of_verdict(self) -> Scope:
        """The scope under any rule, without what the options allow, which takes time to count."""
        if self.families:
            return sum((family.scope_of_verdict for family in self.families), Scope())
        undecided = (
            NotExamined(
                "linearizability" if result.model == NO_MODEL else UNDECIDED_MODEL + result.model,
                result.reason or "it is not decided",
            )
            for result in self.linearizabilities
            if "unknown" in (result.verdict, *(partition.verdict for partition in result.partitions))
        )
        not_examined = [*self.not_examined, *undecided]
        if self.account:
            not_examined.extend(self.account.omissions)
        return Scope(self.examined, tuple(not_examined), self.never_happened)
