"""Runs a scenario. This is the entry point: whatever simulates the reference cluster does so with this class."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.history.events.history import History
from logproof.checkers.oracle.oracle import WrongStep
from logproof.checkers.oracle.spec_checker import SpecChecker
from logproof.checkers.results.excuses import collect_excuses
from logproof.checkers.results.model_exceptions import violation_from
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.verdict import VerdictName
from logproof.checkers.results.violation import Place, Violation, count_examined, is_looked_for
from logproof.checkers.simulator.actions import Action, At
from logproof.checkers.simulator.check import Check, combine
from logproof.checkers.simulator.departures import Departures, Replayed
from logproof.checkers.simulator.faults.disks import storage_of
from logproof.checkers.simulator.history.clients import client_entries, read_all
from logproof.checkers.simulator.history.clocks import on_one_clock
from logproof.checkers.simulator.history.late_retries import duplicates_unchecked_in
from logproof.checkers.simulator.history.recorder import Recorder
from logproof.checkers.simulator.history.transactions import transaction_entries
from logproof.checkers.simulator.kafka_rules import idle_rules, with_switches
from logproof.checkers.simulator.network.scheduler import PROMPT
from logproof.checkers.simulator.on_healing import ON_HEALING
from logproof.checkers.simulator.plan import Plan, Replay
from logproof.checkers.simulator.result import Result
from logproof.checkers.simulator.run import Run
from logproof.checkers.simulator.statistics.coverage import coverage_of_run
from logproof.checkers.simulator.statistics.messages import Messages, messages_of
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.observer import Observer
from logproof.model.deployment import Deployment, System
from logproof.model.events import NEVER, Event
from logproof.model.protocol import ACKS_ALL
from logproof.model.quorum.quorum import Quorum
lazy from logproof.checkers.simulator.scenario import Scenario

EVENTS_AT_ONCE: Final = 50
"""How many events a run performs between two checks of whether it is over."""
UNCHECKED_NUMBERS_MAX: Final = 4000
"""While a run goes on, a spec is called only when its journal has more new numbers than this."""


class Simulation:
    """A scenario and a seed. The same two give the same run, byte for byte. Users get that of `judged_run`."""

    def __init__(self, scenario: Scenario, seed: int = 0) -> None:
        """Begin at time 0, when no partition has a leader. Raises ValueError if the system contradicts itself."""
        self.kafka_rules = scenario.system.kafka_rules if isinstance(scenario.system, System) else ()
        system = with_switches(scenario.system, self.kafka_rules)
        run = Run(system, choices_from_seed(seed))
        self.state = run
        self.scenario = scenario
        self.scheduler = run.scheduler
        self.events = run.events
        self.checks = [kind(run) for kind in scenario.checks if kind.applies_to(run)]
        run.checks = self.checks
        self.has_checks = bool(self.checks)
        self._start_system()
        self.healing = scenario.healing_of(run, self.checks, self._advance)
        self._actions = (*scenario.workload, *scenario.faults)
        self._counts = [0] * len(self._actions)
        """How often each action has happened."""
        self._doubts: dict[str, NotExamined] = {}
        """The calls of `apply` that were impossible or came after `heal`, by the name of the action."""
        self._refused: dict[SpecChecker, tuple[WrongStep, Violation]] = {}
        self._departures = Departures(self._replay_without, self._active_rules)
        self._destroyed_at = NEVER
        """After how many events the last copy of a record was lost. Kafka goes on, but promises nothing."""
        if "last_known_leader_is_elected" in self.kafka_rules:
            run.log_tracker.on_last_copy_lost.append(self._note_destruction)
        self._final_violations: list[Violation] = []
        self.events_at_once = EVENTS_AT_ONCE
        self.wanted = ""
        """If this names a property, the violation of another one does not end the run."""
        self.set_up_again: Callable[[Simulation], None] | None = None
        """Gives a new simulation the changes that were made before the first event, such as large offsets."""
        self._was_idle = False
        """Whether the cluster had not even started when the faults ended."""
        self._checked: int | None = None
        """How many events the run had when it was checked as a whole."""
        for number, action in enumerate(self._actions):
            action.when.arm(run, partial(self._fire, number))

    def _start_system(self) -> None:
        """Create the nodes, and let the checks watch them."""
        run = self.state
        system = run.description
        observer = combine(Observer, [run.log_tracker, run.rare_states, *self.checks])
        if isinstance(system, System):
            run.deployment = Deployment(system, observer, storage_of(system.cluster.disk))
            run.cluster = run.deployment.cluster
            run.scheduler.shell = run.deployment
            run.rare_states.cluster = run.cluster
        else:
            run.quorum = Quorum(system, observer.observe_quorum())
            run.scheduler.shell = run.quorum
        run.log_tracker.is_running = True
        for check in self.checks:
            check.begin()

    @property
    def now(self) -> int:
        """The simulated time in ms."""
        return self.scheduler.now

    @property
    def cluster(self) -> Cluster:
        """The brokers and the controllers."""
        return self.state.cluster

    @property
    def deployment(self) -> Deployment:
        """The cluster with its clients."""
        return self.state.deployment

    def check[C: Check](self, kind: type[C]) -> C:
        """The check of a kind that watches this run."""
        return next(check for check in self.checks if isinstance(check, kind))

    # -- what happens

    def apply(self, action: Action) -> bool:
        """Let users do something now, or let a fault begin. Returns whether that was possible.

        If not, the verdict is unknown, until the same action succeeds. Raises ValueError if it has a trigger.
        """
        if action.when != At(0):
            raise ValueError(f"{action}: `apply` acts now and once; an action with `when` belongs in the Scenario")
        name = action.name
        is_possible = self._apply(action)
        if not is_possible:
            self._doubts[name] = NotExamined(name, f"it was not possible at {self.now:,} ms")
        elif self.state.is_healed and self.scenario.workload:
            self._doubts[name] = NotExamined(f"the workload under {name}", "`heal` had ended it; use `end_faults`")
        else:
            self._doubts.pop(name, None)
        return is_possible

    def forget_impossible_actions(self) -> None:
        """Let the verdict stand without the actions that `apply` could not take, if the caller has expected that."""
        self._doubts.clear()

    def _apply(self, action: Action) -> bool:
        is_possible = action.apply(self.state)
        self.state.applied[type(action).__name__] += int(is_possible)
        if is_possible:
            self._checked = None
        return is_possible

    def _fire(self, number: int) -> bool:
        is_possible = self._apply(self._actions[number])
        if is_possible:
            self._counts[number] += 1
        return is_possible

    def perform(self, event: Event) -> bool:
        """Carry out a single event of the model now. Returns whether it was possible."""
        return self.scheduler.perform(event)

    def run_for(self, duration_ms: int) -> None:
        """Let simulated time pass. Raises ValueError unless that is a whole number of ms."""
        if type(duration_ms) is not int or duration_ms < 0:
            raise ValueError(f"run_for({duration_ms!r}): must be a whole number of ms, and not negative")
        self.scheduler.schedule_effects()
        self.scheduler.run(until_ms=self.now + duration_ms)

    def run_events(self, count: int) -> None:
        """Let this many events happen."""
        self.scheduler.schedule_effects()
        self.scheduler.run(len(self.events) + count)

    def run_until(self, condition: Callable[[], object], within_ms: int = 60_000) -> None:
        """Let events happen until a condition is true. Raises TimeoutError if it is not within a simulated time."""
        end_ms = self.now + within_ms
        self.scheduler.schedule_effects()
        while not condition():
            if self.now >= end_ms:
                raise TimeoutError(f"the condition is still false after {within_ms:,} ms of simulated time")
            self.scheduler.run(len(self.events) + 1, end_ms)

    def _advance(self, events_max: int, is_over: Callable[[], bool]) -> bool:
        """Run up to this many events, or until `is_over`. Returns False if a check has found something."""
        end = len(self.events) + events_max
        while len(self.events) < end and not is_over():
            self.run_events(min(self.events_at_once, end - len(self.events)))
            if self._check_journals(is_last=False):
                return False
        return not self._check_journals(is_last=True)

    def run(self) -> Simulation:
        """Run the whole scenario: its events under faults, and then the healing. It ends at the first harm.

        An exception of the model is a violation. An exception of a check is raised.
        """
        self.scheduler.caught = Exception
        times = [action.when.times for action in self._actions]

        def is_over() -> bool:
            is_done = times == self._counts and not self.state.lasting
            return is_done or self.healing.is_hopeless()

        if self._advance(self.scenario.events, is_over):
            self._was_idle = self._is_idle()  # it is healed all the same, since a cluster that never starts is wrong
            protected = self.scenario.heals_without
            missing = () if protected is None else self.healing.draw_missing(protected)
            self.heal(missing, loses_members=self.scenario.is_drawn)
        self._raise_error_of_check()
        return self

    def end_faults(self) -> None:
        """End the faults that last: nodes go on or start again, and links are connected. Triggers still fire."""
        self.state.lasting.end_all()

    def heal(
        self, missing: tuple[int, ...] = (), *, loses_members: bool = False, events_max: int | None = None
    ) -> None:
        """End the faults and the workload, let the system converge, and check what the clients have seen.

        The nodes that are not `missing` must converge first. With `loses_members`, one consumer of each group of three
        or more never comes back.
        """
        run = self.state
        healing = self.healing
        if self.kafka_rules and (note := ON_HEALING.get()):
            note(run)
        run.is_healed = True
        run.is_unconverged = False
        self.scheduler.delivery_outcomes = PROMPT
        self.end_faults()
        stuck = healing.converge(missing, events_max) if missing else None
        if stuck is None and not self._check_journals(is_last=False):
            if loses_members:
                healing.lose_members()
            stuck = healing.converge((), events_max)
        self._final_violations = [] if stuck is None else [stuck]
        if stuck is None and not self._check_journals(is_last=True):
            expected_stalls = healing.find_expected_stalls()
            run.expected_stalls |= expected_stalls
            self._final_violations = list(
                self.find_in_histories(is_drained=not expected_stalls and not run.is_unconverged)
            )
        elif stuck is not None and stuck.is_about_progress and not self._check_journals(is_last=True):
            self._final_violations += self.find_in_histories(is_drained=False)
        self._checked = len(self.events)

    # -- what came of it

    @property
    def spec_checkers(self) -> list[SpecChecker]:
        """The specs that follow parts of the system."""
        return [checker for check in self.checks for checker in check.spec_checkers]

    def _check_journals(self, *, is_last: bool) -> bool:
        """Let the specs check what is new. Returns whether the run ends for what they or a rule have found.

        A violation of timing or progress does not end it, since the same bug may go on to do harm.
        """
        for check in self.checks:
            for checker in check.spec_checkers:
                is_due = is_last or len(checker.states.journal) > checker.checked + UNCHECKED_NUMBERS_MAX
                if is_due:
                    self._check_journal(checker, is_last=is_last)
        return self.scheduler.error is not None or any(map(self._ends_run, self._found()))

    def _note_destruction(self, place: Place) -> None:
        self._destroyed_at = min(self._destroyed_at, len(self.events))
        self.state.expected_stalls[f"the records of {place}"] = "the faults have destroyed a record's last copy"

    def _before_destruction(self, violations: Iterable[Violation]) -> list[Violation]:
        return [one for one in violations if one.event <= self._destroyed_at]

    def _found(self) -> list[Violation]:
        """What the specs and the rules have found, and what counts of that."""
        if self.kafka_rules:
            return self._departures.counting(self._before_destruction(self._found_anywhere()))
        refused = (violation for _, violation in self._refused.values())
        return self._before_destruction((*refused, *self.state.violations.values()))

    def _found_anywhere(self) -> list[Violation]:
        refused = (violation for _, violation in self._refused.values())
        return [*refused, *self.state.violations_by_place.values()]

    def _active_rules(self) -> list[str]:
        idle = idle_rules(self.kafka_rules, self.state.log_tracker.partitions.values())
        return [rule for rule in self.kafka_rules if rule not in idle]

    def _replay_without(self, violation: Violation, rules: Collection[str]) -> Replayed:
        """Take the events up to a violation again, without some of Kafka's rules."""
        assert isinstance(self.scenario.system, System)
        system = replace(self.scenario.system, kafka_rules=tuple(one for one in self.kafka_rules if one not in rules))
        with count_examined(), collect_excuses():  # these are dropped
            twin = Simulation(replace(self.scenario, system=system, workload=(), faults=()))
            twin.kafka_rules = ()  # so that it makes no replays of its own
            steps = Plan.of(system, self.events[: violation.event]).steps
            if not all(map(Replay(twin.state).take, steps)) or twin.scheduler.error is not None:
                return Replayed.DOES_NOT_FIT
            twin._check_journals(is_last=True)
            return Replayed.SHOWS if violation in twin._found_anywhere() else Replayed.IS_GONE

    def _check_journal(self, checker: SpecChecker, *, is_last: bool) -> None:
        """A wanted property of the spec that is false after a wrong step takes the place of that step."""
        if checker not in self._refused and (wrong_step := checker.find_wrong_step(is_last=is_last)):
            self._refused[checker] = wrong_step, checker.violation_of(wrong_step)
        if checker in self._refused:
            wrong_step, violation = self._refused[checker]
            if not self._is_wanted(violation) and (harm := checker.find_harm(wrong_step, self._is_wanted)):
                self._refused[checker] = harm, checker.violation_of(harm)

    def _is_wanted(self, violation: Violation) -> bool:
        return violation.property == self.wanted if self.wanted else is_looked_for(violation)

    def _ends_run(self, violation: Violation) -> bool:
        return self._is_wanted(violation) and (bool(self.wanted) or not violation.is_about_progress)

    def has_failed(self) -> bool:
        """Whether a spec or a rule has found something so far, or the model has raised an exception."""
        self._raise_error_of_check()
        return self._has_found_something()

    def _raise_error_of_check(self) -> None:
        """A check that has raised an exception has ended the run, so finding nothing is no pass."""
        if (error := self.error_of_check) is not None:
            raise error

    @property
    def error_of_check(self) -> Exception | None:
        """The exception of a check that has ended the run before anything was found, or None."""
        return None if self.scheduler.error is None or self._has_found_something() else self.scheduler.error

    def _has_found_something(self) -> bool:
        self._check_journals(is_last=True)
        return bool(self._found() or self._find_exception())

    def _find_exception(self) -> Violation | None:
        """The exception of the model that has ended the run, if one has."""
        error = self.scheduler.error
        violation = None if error is None else violation_from(error)
        return violation and replace(violation, event=len(self.events))

    def _is_idle(self) -> bool:
        """Whether the cluster had not started when the faults ended, or has not by now."""
        has_started = not self.state.has_cluster or any(
            broker.state().metadata_offset for broker in self.cluster.brokers
        )
        return self._was_idle or not has_started

    def _has_no_records(self) -> bool:
        """Whether a cluster has committed nothing in the topics that its users write to."""
        log_tracker = self.state.log_tracker
        return self.state.has_cluster and not any(log_tracker.ends[number] for number in log_tracker.keys)

    def find_in_histories(self, *, is_drained: bool) -> Iterator[Violation]:
        """What is wrong with what the clients have seen so far. `is_drained`: they could read everything."""
        for check in self.checks:
            yield from (replace(violation, event=len(self.events)) for violation in check.finish(is_drained=is_drained))

    @property
    def violations(self) -> list[Violation]:
        """All that has been found, without the details of refused steps. Harm comes before what is only late.

        Within each of these two, the earliest is first.
        """
        self._check_journals(is_last=True)
        violations = self._found()
        if exception := self._find_exception():
            # The exception has cut its event short, so a journal may lack the last change.
            violations = [*(violation for violation in violations if violation.check != "journal"), exception]
        final = self._before_destruction(self._final_violations)
        violations = [*sorted(violations, key=lambda violation: violation.event), *final]
        if not violations and self.scheduler.error is not None:
            raise self.scheduler.error
        return sorted(violations, key=lambda violation: (not is_looked_for(violation), violation.is_about_progress))

    def spec_checker_of(self, violation: Violation) -> SpecChecker | None:
        """The spec that has found one of `violations`, if a spec has."""
        return next((checker for checker, (_, refused) in self._refused.items() if refused is violation), None)

    def refused_position(self, checker: SpecChecker) -> int:
        """Where the step that a spec has refused begins in its journal."""
        wrong_step, _ = self._refused[checker]
        return wrong_step.position

    def explain(self, violation: Violation) -> Violation:
        """One of `violations`, with all details."""
        checker = self.spec_checker_of(violation)
        if not checker or violation.check != "spec":
            return violation
        wrong_step, _ = self._refused[checker]
        return checker.describe(wrong_step)

    @property
    def violation(self) -> Violation | None:
        """The first harm, or else the first thing that is late."""
        return next(map(self.explain, self.violations), None)

    @property
    def verdict(self) -> VerdictName:
        """Holds, violated or unknown. It holds only after `heal`; `result.scope` says what was not checked."""
        return self.result.verdict

    @property
    def plan(self) -> Plan:
        """The events so far."""
        return Plan.of(self.scenario.system, self.events)

    @property
    def result(self) -> Result:
        """What came of the run."""
        violation = self.violation
        spec_checkers = self.spec_checkers
        following = [checker for checker in spec_checkers if not self._departures.has_stopped(checker.place)]
        count = len(self.events)
        stopped = [checker.states for checker in following if checker.states.stopped]
        narrowings = [
            checker.states.narrowing for checker in following if checker.states.narrowing and not checker.states.stopped
        ]
        unfollowed = sum(
            count - max(states.events_before, default=0) for states in stopped
        )  # events after the last step
        return Result(
            runs=1,
            events=count,
            steps=sum(checker.trace_check.steps for checker in spec_checkers),
            batches=self.state.log_tracker.batches,
            watched=count * len(following),
            followed=count * len(following) - unfollowed,
            followed_in_part=sum(count - narrowed_at for narrowed_at, _ in narrowings),
            narrowings=Counter(dict.fromkeys((why for _, why in narrowings), 1)),
            idle_runs=int(self._is_idle() or (self.scenario.is_drawn and self._has_no_records())),
            stalled_runs=int(bool(self.state.expected_stalls)),
            stopped_runs=int(bool(stopped)),
            stalls=Counter(dict.fromkeys(self.state.expected_stalls.values(), 1)),
            stops=Counter(dict.fromkeys((states.stopped for states in stopped), 1)),
            allowed_anomalies=Counter(sorted(self.state.allowed_anomalies)),
            gaps=Counter(() if violation else self._find_gaps()),
            coverage=coverage_of_run(spec_checkers, self.events, self.state.rare_states.counts),
            violation=violation,
            plan=None if violation is None else Plan.of(self.scenario.system, self.events[: violation.event]),
        )

    def _find_gaps(self) -> Iterator[NotExamined]:
        if self._checked != len(self.events) and not self._is_idle():
            yield NotExamined("convergence and the histories of clients", "the run does not end with `heal`")
        yield from self._departures.gaps()
        if not self.has_checks:
            yield NotExamined("all but convergence", "the scenario has no check that applies to its system")
        yield from (NotExamined(str(action), "it has not happened") for action in self.unapplied)
        yield from (*self._doubts.values(), *dict.fromkeys(self.state.gaps))
        log_tracker = self.state.log_tracker
        for number in sorted(log_tracker.late_retries.partitions):
            yield duplicates_unchecked_in(log_tracker.places[number])
        if self.state.has_cluster and not self.scenario.is_drawn and not self._is_idle():
            yield from self._find_unpromised()

    def _find_unpromised(self) -> Iterator[NotExamined]:
        """The guarantees that don't apply to this run, although its author may assume that they were checked."""
        log_tracker = self.state.log_tracker
        rule = "Apache Kafka does not promise it"
        if self._has_no_records():
            yield NotExamined("the guarantees about records", "no record was committed")
        if any(producer.acks != ACKS_ALL for producer in self.state.system.producers):
            yield NotExamined("that acknowledged records are kept, and once", "a producer has no acks=all", rule)
        for number in sorted(log_tracker.unclean):
            yield NotExamined(
                f"that {log_tracker.places[number]} keeps its records", "it had an unclean election", rule
            )

    @property
    def unapplied(self) -> list[Action]:
        """The actions of a written scenario that have never happened."""
        if self.scenario.is_drawn:
            return []
        return [action for action, count in zip(self._actions, self._counts, strict=True) if not count]

    @property
    def messages(self) -> Messages:
        """What was sent, acknowledged, stored and read so far."""
        return messages_of(self.state)

    @property
    def recorder(self) -> Recorder:
        """What producers, consumers without a group and processors have seen, and when faults began and ended.

        After `heal`, another consumer reads all that producers have written.
        """
        run = self.state
        keys = run.log_tracker.keys
        if run.deployment.processors:
            return Recorder(
                (*transaction_entries(run.deployment, run.log_tracker, run.removals, keys), *run.notes.entries)
            )
        seen = on_one_clock(run.deployment.seen, run.jumps)
        if run.is_healed:
            seen.extend(read_all(run.deployment, run.log_tracker, self.now))
        entries = client_entries(seen, keys, removals=run.removals)
        return Recorder((*entries, *run.notes.entries))

    def group_history(self, group_id: str = "g") -> History:
        """The polls, commits, fetches of offsets and assignments of a group's members, for `logproof.check_history`.

        Raises ValueError if there is no such group, or if the scenario lacks the check that records it.
        """
        groups = self.state.group_histories
        if group_id not in groups:
            raise ValueError(f"no group {group_id!r} is recorded; this run records {', '.join(groups) or 'none'}")
        history = groups[group_id]
        history.write_records()
        return history.recorder.build()

    @property
    def history(self) -> History:
        """What the clients have seen, as a history, for `logproof.check_history`."""
        return self.recorder.build()
