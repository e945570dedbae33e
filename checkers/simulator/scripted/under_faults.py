"""Runs a test that is written with `start_cluster` under a given sequence of faults.

The test needs no change for that. Its faults begin at the points of `fault_points`, from when the cluster has started.
Under faults, what the test expects may not come true. So in a scene, a failed assertion or wait only ends it early.
Then the run is healed, and the specs and the checkers of histories judge it.
"""

from collections.abc import Callable, Collection
from dataclasses import dataclass, field, replace
from typing import Final

from logproof.checkers.account.allowed import Allowed
from logproof.checkers.search.fault_sequences import Faults
from logproof.checkers.simulator.check import Checks
from logproof.checkers.simulator.scenario import ALL_CHECKS
from logproof.checkers.simulator.scripted.cluster import DIRECTOR, ScriptedCluster
from logproof.checkers.simulator.scripted.failures import ImpossibleStep
from logproof.checkers.simulator.scripted.fault_points import FaultPoints
from logproof.model.deployment import System

UNMET_EXPECTATIONS: Final = AssertionError, TimeoutError, ValueError
"""How a test ends if something is not as it expects, does not happen, or is not possible."""
LATE_MESSAGES_MS: Final = 5
"""The time in which the messages that were held until the end arrive and take effect."""
LAST_SENDS_MS: Final = 25
"""How long faults may still begin after a test that ends before its sends have an outcome."""
EVENTS_AT_ONCE: Final = 20


@dataclass
class RunUnderFaults:
    """One run of a test. Create it, and call `play`."""

    faults: Faults = ()
    bug: str | None = None
    apis: Collection[str] | None = None
    """The APIs whose messages are points. None: all."""
    checks: Checks = ALL_CHECKS
    wait_ms: int | None = None
    """How long a step of the test waits, if not as long as usual."""
    counts_assertions: bool = False
    """Whether a failed assertion or wait is an error."""
    allowed: Allowed | None = None
    """What the account of records accepts in one of our own fault scenarios. A user's test names that itself."""
    heals_at_exit: bool = False
    """Whether the end of the test's `with` heals the run, so that a later assertion sees the healed cluster."""
    points: FaultPoints = field(init=False)
    unmet: Exception | None = field(default=None, init=False)
    """What has ended the test early."""
    is_healed: bool = field(default=False, init=False)

    @property
    def cluster(self) -> ScriptedCluster:
        return self.points.cluster

    def create(self, system: System, seed: int) -> ScriptedCluster:
        """See `Director`. A request that its sender has given up can arrive, or none could arrive twice."""
        if hasattr(self, "points"):
            raise RuntimeError("a test under all faults must call start_cluster only once")
        cluster = ScriptedCluster(replace(system, delivers_abandoned=True), seed, self.checks)
        cluster.is_directed = True
        cluster.on_exit = self._end_and_heal if self.heals_at_exit else None
        cluster.wait_ms = self.wait_ms or cluster.wait_ms
        cluster.events_at_once = EVENTS_AT_ONCE
        cluster.scheduler.caught = Exception
        self.points = FaultPoints(cluster, self.faults, self.apis)
        self.points.kills_after_responses = self.allowed is None
        return cluster

    def begin(self) -> None:
        self.points.is_open = True

    def play(self, test: Callable[[], object]) -> None:
        """Run the test's steps. Raises what `start_cluster` raises for its arguments, and any error of the test."""
        token = DIRECTOR.set(self)
        try:
            test()
        except UNMET_EXPECTATIONS as error:
            if not hasattr(self, "points") or (self.counts_assertions and not isinstance(error, ImpossibleStep)):
                raise
            self.unmet = error
        finally:
            DIRECTOR.reset(token)
        if not hasattr(self, "points"):
            raise RuntimeError("a test under all faults must call start_cluster")
        if not self.is_healed:
            self._end_steps()

    def _end_and_heal(self) -> None:
        self._end_steps()
        self.heal()

    def _end_steps(self) -> None:
        if self.unmet is None and self.apis is None:
            self._await_last_sends()
        self.points.close()

    def _await_last_sends(self) -> None:
        """Otherwise the messages of a last `send(wait=False)` would meet no fault."""
        cluster = self.cluster
        end_ms = cluster.now + LAST_SENDS_MS
        while cluster.now < end_ms and any(sender.state().pending for sender in cluster.deployment.senders):
            before_ms = cluster.now
            cluster.run_for(1)
            if cluster.now == before_ms:
                return  # a violation or an error has ended the run

    def heal(self) -> None:
        """End the faults, let the late messages arrive, and let the cluster converge. Later steps need that again."""
        if self.is_healed and self.cluster.is_checked_whole:
            return
        self.is_healed = True
        self.cluster.end_faults()
        self.cluster.run_for(LATE_MESSAGES_MS)
        self.cluster.heal()
