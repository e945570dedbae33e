"""The `Simulation` that users get. If their test does not ask for its verdict, the end of the test does."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from logproof.checkers.account.allowed import Allowed, Policy, is_of_a_test, require_names
from logproof.checkers.account.definition import KINDS
from logproof.checkers.host.asserted import is_asserted
from logproof.checkers.host.begun import End, Judges, begin
from logproof.checkers.results.verdict import VerdictName
from logproof.checkers.results.violation import Place, Violation
from logproof.checkers.simulator import simulation
from logproof.checkers.simulator.actions import Action
from logproof.checkers.simulator.result import Result
from logproof.checkers.simulator.scenario import RecordAccount, Scenario
from logproof.checkers.simulator.scripted.seen_verdict import seen_verdict
from logproof.model.events import Event
lazy from logproof.checkers.simulator.scripted.failures import RunDoesNotHold
lazy from logproof.checkers.simulator.shrinking.explanation import explain

ABOUT_RECORDS: Final = frozenset({
    *KINDS, "unseen", "poll_skip", "no_record_is_skipped", "acknowledged_records_are_committed", "no_input_is_skipped",
    "inputs_are_processed_once",
})  # fmt: skip
"""The properties by which other checks say what the account of records says, with exceptions for the settings."""


class Simulation(simulation.Simulation):
    """A scenario and a seed. The same two give the same run, byte for byte.

    A run has two phases. Under faults, the scenario's checks watch each event for harm. Then `heal` ends the faults,
    the system must converge, and the histories of the clients are checked. The verdict is "holds" only after both
    phases, since a record that is lost shows only when a healthy system fails to deliver it.

    `run` does all of that. To steer a run, call `run_for`, `run_until` and `apply`, and then `heal`. The end of a test
    in pytest heals the run, and fails unless it holds, or the test has asserted that it doesn't.

    A record that is lost, skipped or in the log twice is a violation, even if the settings permit that, unless `allow`
    has its anomaly, as in `allow=["lost_write"]`.
    """

    is_directed = False
    """Whether a search adds faults to the test. That search heals and judges the run."""
    _judges: Judges | None = None
    """Those of the test or fixture at whose end the run is judged. None while there is nothing to judge."""
    _is_known_to_fail = False
    """Whether the test has asserted a violation, or has got it, or the error of a check, as an exception."""
    _concluded_at: int | None = None
    """How many events the run had when the end of a test last healed it, or failed for it."""
    _verdict_seen_at: int | None = None
    """How many events the run had when the test last asserted its verdict."""
    _inspected_at = 0
    _needs_records = True

    def __init__(self, scenario: Scenario, seed: int = 0, *, allow: Sequence[str] = ()) -> None:
        """Begin at time 0, when no partition has a leader. Raises ValueError if the system contradicts itself."""
        has_usual_checks = RecordAccount in scenario.checks
        checks = scenario.checks if has_usual_checks else (*scenario.checks, RecordAccount)
        super().__init__(replace(scenario, checks=checks), seed)
        self._account = self.state.find_check(RecordAccount)
        if self._account is not None:
            self._account.are_readers_awaited = has_usual_checks
            self.has_checks = has_usual_checks or len(self.checks) > 1
        self._allow(require_names(allow))

    def _allow(self, allowed: Allowed) -> None:
        if self._account is not None:
            self._account.allowed = allowed
        self._has_own_account = self._account is not None and not isinstance(allowed, Policy)

    def find_in_histories(self, *, is_drained: bool) -> Iterator[Violation]:
        """Once the run is healed, only the account of records says whether one was lost, skipped or duplicated.

        Beside a test's own choice of checks, the account misses records that nobody has read, so those checks count.
        """
        is_complete = self._account is not None and self._account.are_readers_awaited
        is_settled = self._has_own_account and is_complete and self.state.is_healed
        stalls = dict(self.state.expected_stalls)
        for violation in super().find_in_histories(is_drained=is_drained):
            if not is_settled or is_of_a_test(violation) or violation.property not in ABOUT_RECORDS:
                yield violation
        if is_settled:  # an assumption that has excused a record in a history leaves nothing open
            self.state.expected_stalls = stalls

    def _note_destruction(self, place: Place) -> None:
        """The account of records decides whether the loss of a last copy has lost an acknowledged record."""
        stalls = dict(self.state.expected_stalls)
        super()._note_destruction(place)
        if self._account is not None and self._has_own_account:
            self._account.destroyed.add(place)
            self.state.expected_stalls = stalls

    def _before_destruction(self, violations: Iterable[Violation]) -> list[Violation]:
        return [one for one in violations if is_of_a_test(one) or one.event <= self._destroyed_at]

    def _await_judge(self) -> None:
        if self._judges is None and not self.is_directed:
            self._judges = begin(self._judge)

    def _release_judge(self) -> None:
        """A test with many runs keeps only those in memory that are still to be judged."""
        if self._judges is not None:
            self._judges.pop(self._judge, None)
        self._judges = None

    def apply(self, action: Action) -> bool:
        self._await_judge()
        return super().apply(action)

    def perform(self, event: Event) -> bool:
        self._await_judge()
        return super().perform(event)

    def run_for(self, duration_ms: int) -> None:
        self._await_judge()
        super().run_for(duration_ms)

    def run_events(self, count: int) -> None:
        self._await_judge()
        super().run_events(count)

    def run_until(self, condition: Callable[[], object], within_ms: int = 60_000) -> None:
        __tracebackhide__ = True
        self._await_judge()
        super().run_until(condition, within_ms)

    def has_failed(self) -> bool:
        has_failed = super().has_failed()
        self._is_known_to_fail |= has_failed and is_asserted()
        return has_failed

    def _raise_error_of_check(self) -> None:
        self._is_known_to_fail |= self.error_of_check is not None
        super()._raise_error_of_check()

    @property
    def violations(self) -> list[Violation]:
        """All that has been found, without the details of refused steps. Harm comes before what is only late."""
        self._is_known_to_fail |= self.error_of_check is not None
        violations = super().violations
        if violations and is_asserted():
            self._expect(is_violated=True)
        return violations

    @property
    def result(self) -> Result:
        """What came of the run. It is true only if the run holds."""
        result = super().result
        if result and self.is_checked_whole:
            self._release_judge()
        elif is_asserted():
            self._expect(is_violated=result.violation is not None)
        return result

    @property
    def verdict(self) -> VerdictName:
        """Holds, violated or unknown. It holds only after `heal`; `result.scope` says what was not checked."""
        result = self.result
        return seen_verdict(result.verdict, partial(self._expect, is_violated=result.violation is not None))

    def _expect(self, *, is_violated: bool) -> None:
        """The test has asserted something about the verdict, so the end of the test does not fail for it."""
        self._is_known_to_fail |= is_violated
        self._verdict_seen_at = len(self.events)
        if is_violated or self.is_checked_whole:
            self._release_judge()

    @property
    def is_checked_whole(self) -> bool:
        """Whether nothing has happened since `heal`."""
        return self._checked == len(self.events)

    @property
    def _is_concluded(self) -> bool:
        """Whether the `with` of a fixture would only repeat what the end of a test has done."""
        return self._concluded_at is not None and (self._is_known_to_fail or self._concluded_at == len(self.events))

    def _has_no_records(self) -> bool:
        return self._needs_records and super()._has_no_records()

    def _judge(self, end: End) -> None:
        __tracebackhide__ = True
        if self._is_known_to_fail or end is End.WITHOUT_PASS:
            return
        if end is End.OF_ONE_USER:
            self._inspect()
            return
        knows_gaps = self._verdict_seen_at == len(self.events)
        self._needs_records = False  # a test that does not ask for the verdict has assertions of its own
        if not self.is_checked_whole:
            self.heal()
        self._concluded_at = len(self.events)
        if self.result.verdict == "violated" or not knows_gaps:
            self._require_holds()

    def _inspect(self) -> None:
        """Judge the run so far, without healing it."""
        __tracebackhide__ = True
        if self._inspected_at == len(self.events):
            return
        self._inspected_at = len(self.events)
        if not self.violations:
            self._final_violations = list(self.find_in_histories(is_drained=False))
        if self.violations:
            self._concluded_at = len(self.events)
            self._require_holds()

    def _require_holds(self) -> None:
        __tracebackhide__ = True
        verdict = self.result.verdict
        if verdict != "holds":
            self._expect(is_violated=verdict == "violated")  # a test that goes on has caught the exception
            advice = self.healing.advice_on_unknown() if verdict == "unknown" else ()
            raise RunDoesNotHold(self._describe_failure("\n".join((explain(self), *advice))))

    def _describe_failure(self, explanation: str) -> str:
        return explanation
