"""The cluster that `start_cluster` returns on Apache Kafka. `ScriptedCluster` documents its methods."""

import os
import shlex
import sys
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import Any, Final, Self

from logproof.checkers.account import facts
from logproof.checkers.account.allowed import Policy, place_of, violations_of
from logproof.checkers.account.definition import find_anomalies
from logproof.checkers.host.asserted import is_asserted
from logproof.checkers.host.begun import End, Judges, begin
from logproof.checkers.host.cache_folder import cache_folder
from logproof.checkers.host.files.outputs import EVENT_LOG, write_output
from logproof.checkers.results.excuses import collect_excuses
from logproof.checkers.results.printable import printable
from logproof.checkers.results.verdict import UserError, VerdictName
from logproof.checkers.results.violation import Violation
from logproof.checkers.search.story import describe_violation
from logproof.checkers.simulator.actions import Action, Coordinator
from logproof.checkers.simulator.run import Run
from logproof.checkers.simulator.scripted.argument_types import checks_types
from logproof.checkers.simulator.scripted.calls.chosen_errors import ChosenErrors
from logproof.checkers.simulator.scripted.calls.consumers import Polled
from logproof.checkers.simulator.scripted.calls.holds import Holds
from logproof.checkers.simulator.scripted.calls.partitions import Partitions
from logproof.checkers.simulator.scripted.calls.sends import Sends
from logproof.checkers.simulator.scripted.calls.transactions import Call, Transactions
from logproof.checkers.simulator.scripted.calls.work import GROUP
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster, wait_ms_for
from logproof.checkers.simulator.scripted.failures import (
    RunDoesNotHold,
    add_story,
    describe_error,
    gets_story_at_once,
    lacks_story,
    summary_of_failure,
    unprovoked_failures,
)
from logproof.checkers.simulator.scripted.held_requests import Wanted
from logproof.checkers.simulator.scripted.not_on_kafka import NotOnKafka
from logproof.checkers.simulator.scripted.real_cluster import RealCluster
from logproof.checkers.simulator.scripted.seen_verdict import seen_verdict
from logproof.checkers.simulator.scripted.surroundings import DRAW_RUN, FILE_OF_FAILED_RUN, ON_RESULT
from logproof.checkers.simulator.scripted.views import GroupView, ListenerCall, PartitionView, ReplicaView
from logproof.checkers.simulator.shrinking.causes import describe_finding
from logproof.checkers.simulator.statistics.messages import Messages
from logproof.checkers.simulator.story.whole_run import WholeRun
from logproof.checkers.simulator.workload import Send
from logproof.model.cluster.events import CleanLog
from logproof.model.protocol import OUTPUT_TOPIC, Error, Fetched
from logproof.systems.apache_kafka.clients.record import Symptom
from logproof.systems.apache_kafka.scenarios.account import (
    ABOUT_RECORDS,
    CAUSES,
    OF_RECOVERY,
    outputs_in,
    partitions_of,
)
from logproof.systems.apache_kafka.scenarios.actions import apply_action
from logproof.systems.apache_kafka.scenarios.application_calls import ApplicationCalls
from logproof.systems.apache_kafka.scenarios.held_messages import HeldMessage, hold_message
from logproof.systems.apache_kafka.scenarios.layout import FREQUENT_CLEANUP_MS, host_of_node, node_of, split_name
from logproof.systems.apache_kafka.scenarios.network import Message
from logproof.systems.apache_kafka.scenarios.refusals import refusal_of, rules_against
from logproof.systems.apache_kafka.scenarios.run import KafkaRun
from logproof.systems.apache_kafka.scenarios.settings import scaled
from logproof.systems.apache_kafka.scenarios.story import STARTED, in_words_of_test, lines_of
from logproof.systems.apache_kafka.scenarios.transaction_calls import TransactionCalls
from logproof.systems.apache_kafka.scenarios.verdict import ScenarioRecord, expired_below, judge_scenario
from logproof.systems.apache_kafka.scenarios.views import number_of
from logproof.systems.apache_kafka.scenarios.whole_run import describe_run, tell_whole_run
from logproof.systems.apache_kafka.servers.cluster import OPERATOR
from logproof.systems.apache_kafka.servers.files import NO_LEADER, PartitionState
from logproof.systems.apache_kafka.servers.recovery import PATIENCE_MS, Recovery
from logproof.systems.apache_kafka.servers.runner import end_run

WARM_UP_MS: Final = 30
"""The producers get their ids, and the consumers their positions."""
INSIDE_THE_REFERENCE: Final = frozenset({"state", "scheduler", "checks", "scenario", "healing", "violations", "events"})


class ClusterOnKafka(RealCluster, Sends, ChosenErrors, Transactions, Holds[HeldMessage], Partitions[PartitionState]):
    """One test's controllers, brokers and Java clients."""

    def __init__(self, run: KafkaRun, allow: Sequence[str] = (), *, sends_may_fail: bool = False) -> None:
        self._allowed = allow
        self._is_by_hand = run.layout.is_by_hand
        self._moved_by_operator = defaultdict[str, list[range]](list)
        self._sends_may_fail = sends_may_fail
        self._current: KafkaRun | None = run
        self._calls = ApplicationCalls(run)
        self._transactions = TransactionCalls(run, self._calls)
        self._record = ScenarioRecord(
            run.layout.script, run.cluster.release, run.cluster.events, expired_below=partial(expired_below, run)
        )
        self._reference = run.reference
        self.wait_ms = wait_ms_for(run.layout.system)
        self.is_directed = False
        self.healed_ms: int | None = None
        self.symptoms = list[Symptom]()
        """What the judge has found, each with the finding that explains it, if any."""
        self.excuses: dict[str, bool] = {}
        """For each assumption that could apply, whether it has kept something from the judge."""
        self._judges: Judges = {}
        self._is_concluded = False
        """Whether the test has got the verdict, or needs none."""
        self._has_ended_with_test = False
        """Whether the `with` of a fixture would only repeat what the end of a test has done."""
        self._late_failure: RunDoesNotHold | None = None
        """What was found when the next cluster took the place of this one."""
        self._idle_producers: list[int] | None = None
        """Those whose sends had all failed when the test first disturbed the cluster."""

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_") or not (name in INSIDE_THE_REFERENCE or hasattr(ScriptedCluster, name)):
            raise AttributeError(f"a cluster on Apache Kafka has no attribute {name!r}")
        if self.symptoms:  # or `assert cluster.violation is None, explain(cluster)` would skip its test
            raise RunDoesNotHold(self.explain())
        if name == "scheduler":
            raise NotOnKafka("only the reference has a `scheduler`, which the search of all orders and faults needs")
        raise NotOnKafka(f"`{name}` is only for the reference cluster")

    @property
    def kafka_run(self) -> KafkaRun:
        if self._current is None:
            raise NotOnKafka("only one cluster runs at a time, and a later one has been started")
        return self._current

    # -- the beginning and the end

    def start(self, late_members: int) -> None:
        """Create the topics, start the applications, and wait until they work."""
        run = self.kafka_run
        run.create_topics()
        self.run_until(lambda: all(run.views.replica(state.leader, state.name).leads for state in run.partitions()))
        self._choose_late_members(late_members)
        with_transactions = *self.processors, *run.layout.output_readers, *self.transactional_producers
        for node in (*self.producers, *self.consumers, *self.members, *with_transactions):
            if node not in self._late_members:
                run.cluster.start(host_of_node(node))
                run.sleep(1)
        self.run_until(lambda: not run.cluster.idle_programs(0))
        if len(self.members) > late_members:
            self.wait_for_rebalance()
        if self.processors:
            for node in self.processors[::2]:  # the second one waits to take over
                run.activate(node)
            self.run_until(lambda: "ready" in run.applications.phases.values())
        run.sleep(WARM_UP_MS)
        run.note(STARTED)
        self._judges = begin(self._judge)

    def close(self) -> None:
        """Kill all processes, so that the JVM can take the next cluster. This completes `digest`."""
        self._is_concluded = True
        if self._current is not None:
            run = self._current
            self._current = None
            end_run(run.cluster, self._record)

    @property
    def digest(self) -> str:
        """Ends the run. It is the digest of all messages with their times, and of all segments."""
        self.close()
        return self._record.digest

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: TracebackType | None) -> None:
        __tracebackhide__ = True
        if not self.is_directed and not (self._is_concluded and self._has_ended_with_test):
            self.finish(error)

    def _judge(self, end: End) -> None:
        """Only a healed run can be judged, so that of a shared fixture has to wait for the fixture's end."""
        __tracebackhide__ = True
        if self.is_directed or end in (End.OF_ONE_USER, End.WITHOUT_PASS):
            return
        failure, self._late_failure = self._late_failure, None
        if failure is not None:
            raise failure
        if not self._is_concluded:
            self._has_ended_with_test = True
            self.finish(None)

    def give_way(self) -> None:
        """The next cluster needs the JVM. If a test has yet to judge this one, that is done now."""
        if not self._is_concluded and not self.is_directed and self._judge in self._judges:
            self._has_ended_with_test = True
            try:
                self.finish(None)
            except RunDoesNotHold as failure:
                self._late_failure = failure
        self.close()

    def finish(self, error: BaseException | None) -> None:
        __tracebackhide__ = True
        if error is None:
            self._is_concluded = True
            self.heal()
            if self.symptoms or self._find_gaps():
                raise RunDoesNotHold(f"{self.explain()}\n{self._keep_log()}")
            if excuses := [name for name, has_excused in self.excuses.items() if has_excused]:
                ON_RESULT.get()(f"the judge has left out what breaks the assumption {', '.join(excuses)}")
        elif gets_story_at_once(error):
            self._is_concluded |= isinstance(error, AssertionError)  # if the test goes on, it has expected that
            self.add_story(error)

    def add_story(self, error: BaseException) -> None:
        """Save the run, and add to an error of the test what has happened last and what the judge finds."""
        if lacks_story(error) and self._current is not None:
            self.failure = summary_of_failure(describe_error(error))
            last_changes = self.describe_run()
            self.heal()
            add_story(error, last_changes, *self._describe_symptoms(), self._keep_log())

    def heal(
        self, missing: tuple[int, ...] = (), *, loses_members: bool = False, events_max: int | None = None
    ) -> None:
        """End the faults, let the cluster recover, stop the applications, and judge the run."""
        if missing or loses_members or events_max is not None:
            raise NotOnKafka("the arguments of `heal` are only for the reference cluster")
        run = self.kafka_run
        if self.healed_ms is not None:
            return
        self._end_work()
        self._start_late_members()
        self._subscribe_to_all_again()
        run.end_faults(ends_downtimes=True)
        for message in list(run.network.kept.values()):
            run.network.lose(message)
        self._transactions.outlast_crashes()
        self.healed_ms = run.now
        run.cluster.start(OPERATOR)
        with collect_excuses() as self.excuses:
            Recovery(run.cluster, self._record, max(PATIENCE_MS, scaled(wait_ms_for(run.layout.system)))).check()
            self._record.changes = run.cluster.metadata.changes()
            chosen = tuple(rules_against(one.error) for one in self._chosen_errors if one.has_struck)
            for symptom in judge_scenario(run, self._record):
                if symptom.violation.property.startswith(chosen):
                    continue
                violation = replace(symptom.violation, found=in_words_of_test(run, symptom.violation.found))
                self.symptoms.append(symptom._replace(violation=violation))
        self._settle_account()

    def _settle_account(self) -> None:
        """The other rules about records count only beside a violation of the account, whose cause they can name."""
        run = self.kafka_run
        is_drained = not any(symptom.violation.property in OF_RECOVERY for symptom in self.symptoms)
        partitions = partitions_of(run, self._record, self._moved_by_operator, is_drained=is_drained)
        allowed = Policy.BY_SETTINGS if self.is_directed else self._allowed
        found = [
            violation
            for partition in (*partitions, *self._add_facts(partitions))
            for violation in violations_of(find_anomalies(partition, run.now), allowed, place_of(partition.name))
        ]
        if not found and not self.is_directed:
            self.symptoms = [symptom for symptom in self.symptoms if symptom.violation.property not in ABOUT_RECORDS]
        finding = next((one.finding for one in self.symptoms if one.finding and one.violation.property in CAUSES), None)
        self.symptoms += (Symptom(violation, len(run.cluster.events), finding) for violation in found)

    def _life_of(self, member: int) -> Hashable:
        events = self.kafka_run.cluster.events
        own = [
            event.kind for event in events if event.kind in ("starts", "killed") and node_of(event.process) == member
        ]
        return None if own[-1:] == ["killed"] else own.count("killed")

    def _peek_at_offsets(self) -> dict[str, int]:
        return self.kafka_run.views.committed_offsets(require_stable=False) or {}

    def _outputs_in(self, partition: str) -> tuple[facts.Partition, list[int]] | None:
        return outputs_in(self.kafka_run, self._record, partition)

    @property
    def violation(self) -> Violation | None:
        if self.healed_ms is None:
            raise NotOnKafka("a run is judged only at its end; call `heal` first")
        self._is_concluded |= bool(self.symptoms) and is_asserted()
        return self.symptoms[0].violation if self.symptoms else None

    @property
    def verdict(self) -> VerdictName:
        def expect() -> None:
            self._is_concluded = True

        if self.violation is not None:
            return seen_verdict("violated", expect)
        return seen_verdict("unknown" if self._find_gaps() else "holds", expect)

    def _note_disturbance(self) -> None:
        if self._idle_producers is None:
            self._idle_producers = self._find_idle_producers()

    def _find_idle_producers(self) -> list[int]:
        """The producers, if a send has its outcome and none was acknowledged."""
        applications = self.kafka_run.applications
        has_outcome = len(applications.sent) > sum(map(self.pending_sends, self.producers))
        return self.producers if has_outcome and not self.acknowledged_offsets else []

    def _find_gaps(self) -> list[str]:
        if self.is_directed:
            return []
        idle = [] if self._sends_may_fail or self._idle_producers == [] else self._find_idle_producers()
        return [
            f"unknown: {gap}" for gap in (*self._unused_errors(), *(unprovoked_failures(node, "") for node in idle))
        ]

    def _describe_symptoms(self) -> Iterator[str]:
        for symptom in self.symptoms:
            yield from describe_violation(symptom.violation)
            yield f"  finding:    {symptom.finding or 'none'}"
            yield from describe_finding(symptom.finding)

    def explain(self) -> str:
        return "\n".join((*self._describe_symptoms(), *self._find_gaps(), self.describe_run()))

    def describe_run(self) -> str:
        return "\n".join(describe_run(self.kafka_run))

    def tell_whole_run(self) -> WholeRun:
        return tell_whole_run(self.kafka_run, self.symptoms[0].violation if self.symptoms else None)

    @property
    def command(self) -> str:
        test, _, _phase = os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" ")
        return shlex.join(["pytest", test, f"--kafka={self.kafka_run.build.argument}"] if test else sys.orig_argv)

    def save_log(self, path: Path) -> None:
        run = self.kafka_run
        path.parent.mkdir(parents=True, exist_ok=True)
        write_output(path, EVENT_LOG, "".join(f"{line}\n" for line in lines_of(run, run.cluster.events)).encode())

    def _keep_log(self) -> str:
        return "\n".join((*self._describe_defaults(), self._save_failed_run()))

    def _save_failed_run(self) -> str:
        draw = DRAW_RUN.get()
        find_file = FILE_OF_FAILED_RUN.get()
        try:
            path = (cache_folder() / "failed-run.json" if find_file is None else find_file()).with_suffix(".log")
            self.save_log(path)
            page = "call save_run(cluster, PATH)" if draw is None else draw(self, path.with_suffix(".html"))
        except (OSError, UserError) as error:
            return f"the run could not be saved: {error}"
        return f"for a picture of the run: {page}\nall events, with the logs of the servers: {path}"

    # -- what a test does

    def _unhealed_run(self) -> KafkaRun:
        if self.healed_ms is not None:
            raise NotOnKafka("the applications have ended with `heal`, and the run has been judged")
        return self.kafka_run

    def run_for(self, duration_ms: int) -> None:
        if type(duration_ms) is not int or duration_ms < 0:
            raise ValueError(f"run_for({duration_ms!r}): must be a whole number of ms, and not negative")
        self.kafka_run.sleep(duration_ms)

    @checks_types
    def run_until(self, condition: Callable[[], object], within_ms: int | None = None) -> None:
        __tracebackhide__ = True
        limit_ms = self.wait_ms if within_ms is None else within_ms
        if not self.kafka_run.wait(condition, limit_ms):
            raise TimeoutError(f"the condition is still false after {limit_ms:,} ms of simulated time")

    @checks_types
    def apply(self, action: Action) -> bool:
        self._configuration.require_followed(action)
        self.note(f"the test: {action.name}")
        if not isinstance(action, Send):
            self._note_disturbance()
        if not apply_action(self._unhealed_run(), action):
            raise ValueError(f"{action.name} is not possible at {self.now:,} ms")
        return True

    def end_faults(self) -> None:
        self._end_chosen_errors()
        self.kafka_run.end_faults()

    def note(self, text: str) -> None:
        self.kafka_run.note(printable(str(text)))

    @property
    def _names(self) -> Run:
        return self._reference

    def _count_partitions(self, topic: str) -> int:
        return len(self.kafka_run.partitions(topic))

    def _count_messages(self) -> int:
        return len(self.kafka_run.applications.sent)

    def _is_any_open(self, messages: range) -> bool:
        return not self.kafka_run.applications.with_outcome.issuperset(messages)

    def _require_partition(self, name: str) -> None:
        self.kafka_run.require_partition(name)

    def _make_call(self, call: Call) -> None:
        self._unhealed_run()
        self._transactions.make(call)

    def _result_of(self, call: Call) -> Error | None:
        return self._transactions.result_of(call)

    def _has_restarted(self, producer: int) -> bool:
        return self._transactions.has_restarted(producer)

    def _fetch_output(self, topic: str, index: int, offset: int, *, is_read_committed: bool) -> Fetched:
        ask = partial(self._transactions.fetch_output, topic, index, offset, is_read_committed=is_read_committed)
        return self._ask_until_answered(ask, "leader")

    def _message_of(self, topic: str, value: bytes) -> int:
        del topic
        return number_of(value)

    def _watch_requests(self, api: str) -> None:
        run = self._unhealed_run()

        def refuse(message: Message) -> bool:
            error = None if message.is_response else self._error_for(message.api, message.sender)
            if error is not None:
                run.note(f"the {api} request of {host_of_node(message.sender)} is refused with {error.name}")
                run.network.answer(message, refusal_of(api, message.body, error))
            return error is not None

        run.network.intercept(refuse, [api])
        run.begin_fault(f"the refusal of {api}", None, partial(run.network.stop_intercepting, refuse))

    def _start(self, member: int) -> None:
        self.kafka_run.cluster.start(host_of_node(member))

    def _poll(self, consumer: int, within_ms: int) -> Polled:
        self._unhealed_run()
        earlier = len(self.polled_by(consumer))
        self._calls.poll(consumer, within_ms)
        return self.polled_by(consumer)[earlier:]

    def _seek(self, consumer: int, partition: str, offset: int) -> None:
        self._unhealed_run()
        self._calls.seek(consumer, partition, offset)

    def _commit(self, member: int, offsets: Mapping[str, int], *, wait: bool) -> Error | None:
        self._unhealed_run()
        error: Error | None = self._calls.commit(member, offsets, waits=wait)
        return error

    def _alter_offsets(self, offsets: Mapping[str, int]) -> Error:
        self._unhealed_run().partition_of(Coordinator(GROUP))  # raises without members
        before = self._peek_at_offsets()
        error: Error = self._ask_until_answered(partial(self._calls.alter_offsets, offsets), "coordinator")
        if error is Error.NONE:
            for name, offset in offsets.items():
                self._moved_by_operator[name].append(range(before.get(name, 0), offset))
        return error

    def _pause(self, consumer: int, partition: str, *, is_paused: bool) -> None:
        self._unhealed_run()
        self._calls.pause(consumer, partition, is_paused=is_paused)

    def _add_listener(self, member: int, offsets: Mapping[str, int]) -> None:
        self._unhealed_run().applications.repositioned.update(offsets)
        self._calls.choose(member, "listen", *(f"{name}={offset}" for name, offset in offsets.items()))

    def _subscribe(self, member: int, topics: tuple[str, ...]) -> None:
        self._unhealed_run()
        self._calls.choose(member, "subscribe", *topics)

    def _runs(self, member: int) -> bool:
        return bool(self._unhealed_run().running_nodes_of(member))

    def _listener_calls(self) -> Sequence[tuple[int, ListenerCall]]:
        return self._unhealed_run().applications.listener_calls

    @checks_types
    def positions(self, consumer: int) -> dict[str, int]:
        self._unhealed_run()
        return self._calls.positions(consumer)

    def _delete_records(self, partition: PartitionState, before_offset: int, leader: int) -> None:
        del leader
        if before_offset < 0:
            raise NotOnKafka("delete_records needs an offset that is not negative")
        self._unhealed_run().admin.delete_records(partition, before_offset)

    def _cancel_reassignment(self, partition: PartitionState) -> None:
        self._unhealed_run().admin.reassign(partition.name, None)

    def perform(self, event: object) -> bool:
        """No request starts Kafka's cleaner. If it runs often, a scene can wait for its next round."""
        if not isinstance(event, CleanLog) or not self.kafka_run.layout.cleans_often:
            raise NotOnKafka("`perform` is only for the reference cluster")
        self.note("the test waits for the cleaner")
        self.run_for(2 * FREQUENT_CLEANUP_MS)
        return True

    def _hold(self, wanted: Wanted, within_ms: int) -> HeldMessage | None:
        return hold_message(self._unhealed_run(), wanted, within_ms)

    def fetch_offsets(self) -> dict[str, int]:
        run = self.kafka_run
        run.partition_of(Coordinator(run.views.group_id))  # raises without a group
        return self._ask_until_answered(run.fetch_offsets, "coordinator")

    def wait_for_rebalance(self) -> None:
        self.kafka_run.partition_of(Coordinator(GROUP))  # raises without a group
        self.run_until(lambda: self._is_stable() and self._are_subscriptions_known())

    def _after_each_event(self, notify: Callable[[], None]) -> None:
        self.kafka_run.watchers.append(notify)

    # -- what a test sees

    @property
    def now(self) -> int:
        return self.kafka_run.now

    @property
    def coordinator(self) -> int | None:
        return next(iter(self.kafka_run.nodes_of(Coordinator(self.kafka_run.views.group_id))), None)

    def _view_of(self, partition: PartitionState) -> PartitionView:
        leader = None if partition.leader == NO_LEADER else partition.leader
        return PartitionView(leader, partition.leader_epoch, set(partition.isr), set(partition.elr))

    def _brokers_of(self, partition: PartitionState) -> Sequence[int]:
        return partition.replicas

    def _replica_of(self, partition: PartitionState, broker: int) -> ReplicaView:
        if partition.name.startswith("__"):
            raise NotOnKafka(f"the records of {partition.name} are no messages of the test")
        return self.kafka_run.views.replica(broker, partition.name)

    def group(self) -> GroupView | None:
        description = None if self.coordinator is None else self.kafka_run.views.group()
        return None if description is None else description.view

    def _owned_by(self, member: int) -> list[str]:
        run = self._unhealed_run()
        names = dict.fromkeys(state.name for state in run.cluster.metadata.changes())
        return [name for name in names if name in run.applications.owned[member]]

    @property
    def acknowledged_offsets(self) -> dict[int, int]:
        return self.kafka_run.applications.acknowledged | self.kafka_run.applications.tombstones

    def _pending_sends(self, producer: int) -> int:
        return self.kafka_run.applications.pending[producer]

    def _polled_by(self, consumer: int, partition: str | None) -> Polled:
        own = (one for one in self.kafka_run.applications.polled if one.consumer == consumer)
        return [(one.offset, one.message) for one in own if partition in (None, one.partition)]

    @property
    def messages(self) -> Messages:
        run = self.kafka_run
        outputs = run.partitions(OUTPUT_TOPIC) if run.layout.has_transactions else []
        inputs = [state.name for state in run.partitions() if state not in outputs]
        stored = [number for name in inputs for number in run.views.committed_messages(name)]
        applications = run.applications
        polled = [(one.consumer, one.message) for one in applications.polled if one.message is not None]
        messages = Messages(
            sent=list(range(len(applications.sent))),
            acknowledged=list(applications.acknowledged),
            stored=stored,
            consumed=[message for node, message in polled if node in self.consumers],
            processed=list(applications.processed),
            transformed=[message for node, message in polled if node in run.layout.output_readers],
        )
        return self._without_unprocessed(messages)

    def _partition_at(self, topic: str, index: int) -> PartitionState:
        return self.kafka_run.cluster.metadata.partitions()[f"{topic}-{index}"]

    def _is_stable(self) -> bool:
        run = self._unhealed_run()
        layout = run.layout
        group = run.views.group()
        if group is None or layout.group is None or not group.is_stable:
            return False
        running = {run.cluster.process_of(host_of_node(one)): one for one in run.running_nodes_of(tuple(self.members))}
        seats = layout.seats_for(running.values())
        if group.view.instance_ids and not layout.has_kip_848:  # a static member keeps its first process's client id
            running |= {name: node for name in group.processes for node in running.values() if node == node_of(name)}
        if not set(group.processes) <= running.keys() or len(group.processes) < seats:
            return False
        members = [running[process] for process in group.processes]
        applications = run.applications
        if not layout.has_kip_848 and any(
            applications.generations.get(one) != group.view.generation for one in members
        ):
            return False
        owned = sorted(name for member in members for name in applications.owned[member])
        topics = {name for member in members for name in self._subscriptions[member][-1]}
        return not members or owned == sorted(one.name for one in run.partitions() if split_name(one.name)[0] in topics)
