"""What a scene is, and how one of its runs is played and judged."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Final

from logproof.checkers.account.allowed import Policy
from logproof.checkers.reference.cluster.fuzzers.applications import CHECKS, outcome_of_result
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.violation import Property, Violation, count_examined
from logproof.checkers.search.fault_sequences import Faults, Played
from logproof.checkers.search.subject import Outcome
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster
from logproof.checkers.simulator.scripted.failures import ImpossibleStep
from logproof.checkers.simulator.scripted.held_requests import HeldRequest
from logproof.checkers.simulator.scripted.under_faults import RunUnderFaults

WAIT_MS: Final = 1_500
"""How long a step of a scene waits. After that, the run is healed, which demands progress within its own limits."""
STALLED_RUNS: Final = "runs whose faults have left a partition without a leader"
QUICK_BROKERS: Final[dict[str, Any]] = {
    "broker_session_timeout_ms": 100,
    "replica_lag_time_max_ms": 120,
    "log_cleanup_interval_ms": 10_000,
}
"""Most events of a run are those of idle nodes, while a timeout runs. So short timeouts make it cheap."""
BROKER_SETTINGS: Final = QUICK_BROKERS | {
    "default.replication.factor": 3,
    "min.insync.replicas": 2,
    "group.consumer.assignment.interval.ms": 0,
    "auto.create.topics.enable": False,
}
"""For `start_cluster`, which otherwise has Kafka's defaults for these."""


def deliver_unless_given_up(held: HeldRequest) -> None:
    """A client may stop waiting for a message at any time. That message can do no harm then."""
    with suppress(ImpossibleStep):
        held.deliver(within_ms=0)


@dataclass(frozen=True, slots=True)
class Scene:
    """A test on `start_cluster`, without assertions: the specs and the checkers of histories judge its runs.

    Random runs seldom hit a race that needs two faults at particular messages. A scene plays one step of a protocol,
    such as an election, and is so short that `enumerate_faults` can try every fault that `FaultPoints` offers.

    The script must be deterministic, and must reach its end when there is no fault. Otherwise some faults would never
    be tried, so the verdict is unknown.
    """

    step: str
    """The step of the protocol, such as "join"."""
    script: Callable[[], object]
    apis: frozenset[str] | None
    """The APIs of the protocol's step. Faults begin only at their messages. None: at all messages."""
    guarantees: frozenset[str]
    """The guarantees for which `verify` plays it. A run is judged by all checks all the same."""
    variant: str = ""
    wait_ms: int | None = WAIT_MS
    """None: as long as in any test on `start_cluster`."""
    at_the_end: Callable[[ScriptedCluster], object] | None = None
    """Further assertions about each healed run."""
    needs_each_action: bool = False
    """Whether a run is unknown if its faults make an action impossible, such as closing a consumer that is down.

    Otherwise that only ends its steps early, as a wait in vain does. Without faults, each action is needed anyway.
    """
    allowed: Policy | None = Policy.BY_SETTINGS
    """Which losses, skips and duplicates are no violation. None: those that the script names, as in a user's test."""

    @property
    def name(self) -> str:
        return f"{self.step}-{self.variant}" if self.variant else self.step

    def begin_run(self, faults: Faults, bug: str | None = None) -> RunUnderFaults:
        return RunUnderFaults(faults, bug, self.apis, CHECKS, self.wait_ms, allowed=self.allowed)

    def play(self, faults: Faults, *, is_judged: bool, bug: str | None = None) -> Played:
        """Run the scene under some faults. See `Play`."""
        return self.play_run(self.begin_run(faults, bug), is_judged=is_judged)

    def play_run(self, run: RunUnderFaults, *, is_judged: bool, may_end_early: bool = False) -> Played:
        with count_examined() as examined:
            run.play(self.script)
            if not is_judged:
                return Played(Outcome(), run.points.offers)
            if may_end_early or (run.faults and not self.needs_each_action):
                run.cluster.forget_impossible_actions()
            run.heal()
            result = run.cluster.result
            violation = result.violation or self._check_the_end(run.cluster)
            outcome = outcome_of_result(run.cluster, result, violation, examined)
        if len(run.faults) > 1:
            # Two kills may legally leave a partition without a leader, so the share of such runs has no limit.
            counts = {**outcome.counts, STALLED_RUNS: result.stalled_runs}
            outcome = replace(outcome, account=replace(result, stalled_runs=0), counts=counts)
        gaps = *outcome.not_examined, *(() if may_end_early else self._find_gaps(run))
        return Played(replace(outcome, not_examined=gaps, goals=frozenset()), run.points.offers)

    def _check_the_end(self, cluster: ScriptedCluster) -> Violation | None:
        if self.at_the_end is None:
            return None
        try:
            answer = self.at_the_end(cluster)
        except (AssertionError, TimeoutError) as error:
            found = str(error) or type(error).__name__
        else:
            if answer is None or answer:
                return None
            found = f"it returns {answer!r}"
        return Property(self.name, "at_the_end", "the check of the healed run passes").violated(found)

    def _find_gaps(self, run: RunUnderFaults) -> list[NotExamined]:
        """Without faults, a scene must reach its end. Otherwise its later points would be missing unnoticed."""
        gaps = [NotExamined(f"the fault {fault}", "its point has not come") for fault in run.points.waiting]
        if run.unmet is not None and not run.faults:
            gaps.append(NotExamined(f"the end of the scene {self.name}", f"without any fault, {run.unmet}"))
        return gaps
