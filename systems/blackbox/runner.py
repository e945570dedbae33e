"""Plays scripts on a target, and shrinks those that violate a property.

A restart is what takes time. So scripts with the same faults run side by side, each in a thread and with names of its
own, and wait for each other at a fault, which then strikes once for all. Shrinking tries all its candidates that way.
"""

from __future__ import annotations

import atexit
import math
import os
import resource
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import count
from threading import Barrier
from typing import Any, Final, NamedTuple, Self, TypeVar

from logproof.checkers.host.clock import now, sleep
from logproof.checkers.results.verdict import UserError
from logproof.checkers.results.violation import Violation
from logproof.systems.blackbox.admin import Admin
from logproof.systems.blackbox.client import (
    ANY,
    CONTROLLER,
    Address,
    Client,
    Cluster,
    Stuck,
    WrongApiVersions,
    deletion_of,
    error_name,
    error_of,
)
from logproof.systems.blackbox.members import Group
from logproof.systems.blackbox.oracle import Violated
from logproof.systems.blackbox.pipelines import BusyClient
from logproof.systems.blackbox.producers import Producer
from logproof.systems.blackbox.readers import UNKNOWN_TOPIC, Reader
from logproof.systems.blackbox.real_client import RealClient
from logproof.systems.blackbox.stage import GROUP, TRANSACTION, Skipped, Stage, Unsupported
from logproof.systems.blackbox.steps import (
    ACTIONS,
    BROKER_FAULTS,
    ISOLATIONS,
    LAGS,
    PARTITION,
    REPLICA_CUTS,
    WITHOUT_FOLLOWERS,
    Script,
    Step,
    faults_of,
)
from logproof.systems.blackbox.tail import Tail
from logproof.systems.blackbox.targets import Target
from logproof.systems.blackbox.transactions import TransactionalProducer
from logproof.systems.wire.codec import ErrorCode

T = TypeVar("T")
PATIENCE_SECONDS: Final = 15.0
"""The default, to which twice the time of the broker's first start is added."""
START_PATIENCES = 8
"""How long a start may take, in multiples of the patience."""
RUN_PATIENCES = 3
"""How long the steps of a script between two faults may take, in multiples of the patience."""
PAUSE_SECONDS: Final = 1.0
FETCH_SECONDS: Final = 0.5
"""How long the replicas that can fetch get to do so, before and after a cut."""
SCRIPTS_AT_ONCE: Final = 100
ELECTION_RETRIES: Final = 2
"""How often a script is played again if an isolation may have kept its election from the controller."""
OPEN_FILES: Final = 4096
"""How many connections the scripts may need."""
NOT_IMPLEMENTED: Final = (
    ErrorCode.unsupported_version,
    ErrorCode.unsupported_compression_type,
    ErrorCode.unsupported_for_message_format,
    ErrorCode.invalid_config,
    ErrorCode.policy_violation,
)
"""With these errors, a broker says that it lacks a feature. After a fault, they are not tolerated."""
DELETED: Final[frozenset[int]] = frozenset(
    {ErrorCode.none, ErrorCode.unknown_topic_or_partition, ErrorCode.group_id_not_found}
)
"""After a deletion with one of these error codes, the topic or the group is gone."""
NO_FAILOVER: Final = "has made no other broker the leader"
CLIENTS: Final[Mapping[str, Callable[[Stage], object]]] = {
    "admin": Admin,
    "reader": Reader,
    "busy": BusyClient,
    "tail": Tail,
}
FAULT_SUMMARIES: Final = {
    "kill": "SIGKILL, and a restart",
    "stop": "SIGTERM, and a restart",
    "pause": "SIGSTOP, and SIGCONT",
    "isolate": "cut off from the other nodes",
    "heal": "the cuts end",
    **{
        name: f"the requests of replica {replicas[0]} to other brokers are held back" for name, replicas in LAGS.items()
    },
    **{name: f"replica {replicas[0]} is cut off from the other nodes" for name, replicas in ISOLATIONS.items()},
    "stall": "all requests between brokers are held back",
}


@dataclass(slots=True)
class Played:
    """What came of a script."""

    script: Script
    story: list[str] = field(default_factory=list)
    """What has happened in each step that was reached."""
    violation: Violation | None = None
    stuck: str = ""
    """Why the script has not come to its end."""
    skipped: str = ""
    """The first step that was skipped, with the reason."""
    untried: Collection[str] = ()
    """What the script's steps have left out, since this broker's layout does not allow it."""
    lacks: str = ""
    """The feature that the broker has turned out not to have, if that is why the script is stuck or has skipped."""
    refused: dict[str, str] = field(default_factory=dict)
    """The APIs that have failed in a step that was stuck or skipped, and how."""
    failed_steps: list[Step | None] = field(default_factory=list)
    """The steps of `skipped` and of `stuck`. None stands for what comes before the first step."""
    has_broker_ended: bool = False
    """Whether a broker has ended by itself while the script was played."""
    is_retry: bool = False
    """Whether the script was played again, since its election had failed."""

    @property
    def has_passed(self) -> bool:
        """Whether all steps have done what they are for, with right responses."""
        return not (self.violation or self.stuck or self.skipped)

    @property
    def may_have_missed_controller(self) -> bool:
        """Whether only elections have failed, in a script that isolates a replica.

        That replica's node may be the active controller. Apache Kafka's brokers then forward the election to it until
        they time out, and meanwhile a lagging replica leaves the ISR. Afterwards another node is the controller.
        """
        if self.violation or self.lacks or self.has_broker_ended:
            return False
        if not self.failed_steps or not any(step.fault in ISOLATIONS for step in self.script):
            return False
        return all(step is not None and step.action == "elect" for step in self.failed_steps)

    @property
    def cut_short(self) -> Script:
        """The steps up to the violation."""
        return self.script[: len(self.story)]


def most_common(values: Iterable[T]) -> T:
    """The most frequent value. Of several, it is the one that comes first."""
    value, _ = Counter(values).most_common(1)[0]
    return value


class Arrival(NamedTuple):
    """A script at a fault: its topic, the leader and the first replicas of t-0, and what sends its request."""

    topic: str
    leader: Address | None
    replicas: tuple[Address, ...]
    send: Callable[[], object]


class Faults:
    """The faults that some scripts share. In a cluster, each hits the leader or the replicas that most of them have."""

    def __init__(self, runner: Runner, faults: Sequence[str], scripts: int) -> None:
        self.runner = runner
        self.left = list(faults)
        self.problem = ""
        self.victim: Arrival | None = None
        self.has_failed_over = False
        self._is_leader_isolated = False
        self._lagging = set[Address]()
        self._isolated = set[Address]()
        self._arrivals: list[Arrival] = []
        self._barrier = Barrier(scripts, self._strike)

    def wait(self, arrival: Arrival | None) -> None:
        """Wait until the next fault has struck. A script that has ended comes without an arrival."""
        if arrival is not None:
            self._arrivals.append(arrival)
        self._barrier.wait()

    def abort(self) -> None:
        """Let no script wait any more. Some may never come."""
        self._barrier.abort()

    def _strike(self) -> None:
        fault = self.left.pop(0)
        arrivals = self._arrivals
        self._arrivals = []
        try:
            if arrivals and not self.problem:
                self._apply(fault, arrivals)
        except (UserError, Stuck) as error:
            self.problem = f"at the fault `{fault}`: {error}"

    def _apply(self, fault: str, arrivals: list[Arrival]) -> None:
        runner = self.runner
        was_isolated = self._is_leader_isolated
        if failure := runner.target.failure():
            raise Stuck(failure)
        if was_isolated and fault != "heal":
            self._recover(arrivals[0].topic)
        runner.is_disturbed = True
        if fault in REPLICA_CUTS:
            self._cut(fault, arrivals)
            return
        if fault != "heal":
            self._hit(fault, arrivals)
        if fault != "isolate":
            if self.victim is not None and (was_isolated or fault != "heal"):
                self.has_failed_over = runner.target.nodes > 2 and self._await_failover(self.victim)
            if fault == "pause":
                sleep(PAUSE_SECONDS)
            self._recover((self.victim or arrivals[0]).topic)

    def _cut(self, fault: str, arrivals: list[Arrival]) -> None:
        replicas = most_common(arrival.replicas for arrival in arrivals)
        if len(replicas) < 3:
            raise Stuck("the topic has fewer than three replicas")
        self.victim = next(arrival for arrival in arrivals if arrival.replicas == replicas)
        chosen = {replicas[index] for index in REPLICA_CUTS[fault]}
        if fault in LAGS:
            self._lagging = chosen
        else:
            self._isolated = chosen
            self.runner.cluster.avoided = min(chosen)
        sleep(FETCH_SECONDS)
        self.runner.target.cut(self._lagging, self._isolated)
        sleep(FETCH_SECONDS)

    def _hit(self, fault: str, arrivals: list[Arrival]) -> None:
        """Hit the leader. Only then the cuts of its followers end, so that one can take over without its records."""
        target = self.runner.target
        cluster = self.runner.cluster
        leader = cluster.avoided = most_common(arrival.leader for arrival in arrivals)
        self.victim = next(arrival for arrival in arrivals if arrival.leader == leader)
        address = leader or cluster.bootstrap[0]
        self._is_leader_isolated = fault == "isolate"
        actions: list[Callable[[], object]] = [arrival.send for arrival in arrivals]
        inject = partial(target.inject, fault, address)
        if fault == "pause":  # the requests arrive during the pause
            actions.insert(0, inject)
        elif fault != "isolate":  # the broker ends while it works on them
            actions.append(inject)
        for action in actions:
            with suppress(OSError):
                action()
        target.cut((), [address] if self._is_leader_isolated else [])

    def _recover(self, topic: str) -> None:
        self._is_leader_isolated = False
        self._lagging = set()
        self._isolated = set()
        self.runner.recover(topic)

    def _await_failover(self, victim: Arrival) -> bool:
        client = Client(self.runner.cluster)
        try:
            for _ in client.cluster.attempts(2 * client.cluster.patience):
                client.routes.clear()
                with suppress(Stuck):
                    if client.locate(("leader", victim.topic, 0)) != victim.leader:
                        return True
        finally:
            client.close()
        return False


class Performance:
    """One script while it is played."""

    def __init__(self, stage: Stage, script: Script, faults: Faults) -> None:
        self.stage = stage
        self.faults = faults
        self.played = Played(script)
        self.group = Group(stage)
        self.played.untried = stage.untried
        self._clients: dict[str, Any] = {}
        self._began = now()

    def run(self) -> Played:
        """Play the steps, up to one that violates a property or is stuck."""
        played = self.played
        step = None
        try:
            self.stage.choose_topic()
            for step in played.script:
                if now() > self._began + RUN_PATIENCES * self.stage.cluster.patience:
                    self._note_skip(step, f"`{step}`: the steps before it have taken too long")
                    break
                played.story.append(self._play_step(step))
        except Violated as violated:
            played.story.append(violated.violation.found)
            played.violation = replace(violated.violation, event=len(played.story), step=str(step))
        except Stuck as stuck:
            self._note_cause(stuck)
            played.stuck = f"`{step}`: {stuck}" if step else str(stuck)
            played.failed_steps.append(step)
        finally:
            try:
                self._close()
            finally:
                while self.faults.left:
                    self.faults.wait(None)
        return played

    def _note_skip(self, step: Step, reason: str) -> None:
        """Note only the first skipped step, since the later ones may follow from it."""
        if not self.played.skipped:
            self.played.skipped = reason
            self.played.failed_steps.append(step)

    def _note_cause(self, problem: Stuck | Skipped) -> None:
        """Note the refusals behind a step that is stuck or skipped."""
        played = self.played
        if isinstance(problem, Unsupported):
            played.lacks = str(problem)
        for (api, version), error in self.stage.client.dialogue.refused.items():
            how = "closes its connection" if error is None else f"is refused with {error_name(error)}"
            played.refused[api] = f"{api} {version} {how}"
            if error in NOT_IMPLEMENTED and not self.stage.oracle.faults:
                played.lacks = played.refused[api]

    def _close(self) -> None:
        self.stage.cluster = self.stage.cluster.for_cleanup()
        for client in (self.stage.client, *(member.client for member in self.group.members.values())):
            client.cluster = self.stage.cluster
        producers = (
            client for client in self._clients.values() if isinstance(client, TransactionalProducer | RealClient)
        )
        for close in (self.group.close, *(producer.close for producer in producers)):
            with suppress(Stuck):
                close()
        self.stage.client.close()

    def _play_step(self, step: Step) -> str:
        stage = self.stage
        summary = FAULT_SUMMARIES.get(step.fault, "")
        stage.client.dialogue.refused.clear()
        stage.fault = partial(self._await_fault, step) if step.fault in BROKER_FAULTS else step.fault
        try:
            if stage.is_cut and step.client and step.action not in WITHOUT_FOLLOWERS:
                raise Skipped("it would wait for a replica that is cut off")
            if step.client:
                action = self._action(step)
                summary = action(*self._arguments(step))
        except Skipped as skipped:
            self._note_cause(skipped)
            self._note_skip(step, f"`{step}`: {skipped}")
            summary = f"skipped: {skipped}"
        except Stuck as stuck:
            if stuck.code in UNKNOWN_TOPIC:
                Reader(stage).check_topic_exists()
            raise
        if callable(fault := stage.take_fault()):  # no request has met the fault, so it strikes alone
            fault(lambda: None)
        return summary

    def _arguments(self, step: Step) -> list[int]:
        if step.number is None:
            return []
        return [self.stage.partition(step.number) if ACTIONS[step.kind][step.action] is PARTITION else step.number]

    def _action(self, step: Step) -> Callable[..., str]:
        stage = self.stage
        name = step.action.replace("-", "_")
        kind = step.kind
        if kind in ("classic", "static", "consumer"):
            return partial(getattr(self.group, name), step.client)
        if step.client in self._clients:
            pass
        elif kind in ("txn", "txn2"):
            self._clients[step.client] = TransactionalProducer(stage, step.client, self.group.former_owner)
        elif kind == "librdkafka":
            self._clients[step.client] = RealClient(stage, step.client, self.faults.runner.target.security)
        else:
            self._clients[step.client] = CLIENTS[kind](stage) if kind in CLIENTS else Producer(stage, kind)
        action: Callable[..., str] = getattr(self._clients[step.client], name)
        return action

    def _await_fault(self, step: Step, send: Callable[[], object]) -> None:
        """Wait for a fault. In a cluster, the first must depose the script's leader and its group's coordinator."""
        fault = step.fault
        stage = self.stage
        faults = self.faults
        roles = []
        if stage.home is not None:
            stage.client.routes.pop(stage.leader(0), None)
            routes = [stage.leader(0)]
            if ("group", GROUP) in stage.keys:
                routes.append(stage.coordinator())
            roles = [stage.client.locate(route) for route in routes]
        replicas = tuple(stage.cluster.brokers[node] for node in stage.replicas if node in stage.cluster.brokers)
        with self.group.kept_alive():
            faults.wait(Arrival(stage.topic, roles[0] if roles else None, replicas, send))
        self._began = now()
        stage.client.close()
        if faults.problem:
            raise Stuck(faults.problem)
        victim = faults.victim
        missed = ""
        if fault in REPLICA_CUTS:
            missed = "" if victim and victim.replicas == replicas else "has hit other replicas"
        elif roles and not stage.oracle.faults and set(roles) != {victim and victim.leader}:
            missed = "has not hit the leader and the coordinator"
        elif roles and fault != "isolate" and not (faults.has_failed_over or (stage.is_cut and fault == "heal")):
            missed = NO_FAILOVER
        if missed and missed != NO_FAILOVER and not stage.is_placed:
            self._note_cause(Unsupported("replica assignments in CreateTopics"))
        if missed:
            self._note_skip(step, f"`{fault}` {missed}")
        stage.is_cut = fault in REPLICA_CUTS
        stage.oracle.note_fault(fault)


class Runner:
    """A target that runs within a `with` statement. All names that it creates begin with `prefix`."""

    def __init__(self, target: Target, patience: float | None = None, seconds_max: float | None = None) -> None:
        self.target = target
        self.prefix = f"logproof-{os.urandom(4).hex()}-"
        self._given_patience = patience
        self.cluster = Cluster([], target.connect, patience or PATIENCE_SECONDS, now() + (seconds_max or math.inf))
        self.topics = set[str]()
        self.groups = set[str]()
        """The topics and groups that may exist."""
        self.left: list[str] = []
        """The topics and groups that could not be removed, each with the reason."""
        self.is_disturbed = False
        """Whether a fault has not ended yet."""
        self.numbers = count()
        self._problem = ""
        self._home: Address | None = None
        """In a cluster, a coordinator. The next scripts gather their roles there."""

    def __enter__(self) -> Self:
        """Start the target, and wait for its brokers. Raises UserError if they don't respond."""
        atexit.register(self.close)
        with suppress(ValueError, OSError):
            soft_limit, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
            resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft_limit, OPEN_FILES), hard_limit))
        try:
            self.cluster.bootstrap = self.target.start()
            started_at = now()
            self._await_brokers()
        except BaseException as error:
            self.close()
            if isinstance(error, Stuck):
                raise UserError(str(error)) from None
            raise
        if not self._given_patience:
            self.cluster.patience += 2 * (now() - started_at)
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop all clients, remove what they have created in a cluster that stays, and close the target."""
        atexit.unregister(self.close)
        was_interrupted = now() > self.cluster.deadline
        self.cluster.deadline = 0
        if not self.is_started:
            if was_interrupted:  # a request that was given up may still create a group
                sleep(PAUSE_SECONDS)
            self.remove()
        self.target.close()

    @property
    def is_started(self) -> bool:
        """Whether logproof has started the brokers. Only then can it pause them."""
        return "pause" not in self.target.skip_reasons

    def _await_brokers(self) -> None:
        """Wait until each node responds, and knows all others."""
        cluster = self.cluster
        problem = ""
        seconds = START_PATIENCES * cluster.patience if self.is_started else 0
        for _ in cluster.attempts(seconds):
            if failure := self.target.failure():
                raise Stuck(f"the broker does not start, or does not stay in the foreground: {failure}")
            try:
                views = (
                    [self._view([address]) for address in cluster.bootstrap] if self.is_started else [self._view(None)]
                )
            except WrongApiVersions:
                raise
            except Stuck as stuck:
                problem = str(stuck).removesuffix(", for 0 s")
                continue
            if min(len(view.brokers) for view in views) >= self.target.nodes:
                cluster.versions = views[0].versions
                cluster.features = views[0].features
                cluster.brokers = cluster.brokers or views[0].brokers
                return
            problem = f"its metadata have {min(len(view.brokers) for view in views)} of {self.target.nodes} brokers"
        waited = f"has not started in {seconds:.0f} s" if self.is_started else "does not respond"
        raise Stuck(f"the broker {waited}: {problem}")

    def _view(self, addresses: list[Address] | None) -> Cluster:
        """The cluster as the brokers at some addresses describe it, or with None, any bootstrap broker."""
        view = replace(self.cluster, bootstrap=addresses or self.cluster.bootstrap, brokers={})
        if addresses:
            view.patience = min(view.patience, PAUSE_SECONDS * 3)
        client = Client(view)
        try:
            client.learn()
        finally:
            client.close()
        return view

    def recover(self, topic: str | None = None) -> None:
        """End all faults. In a cluster, wait a while for the replicas of a topic. Raises UserError or Stuck."""
        self.target.start()
        self._await_brokers()
        if topic and self.target.nodes > 1:
            with suppress(Stuck), closing(Client(self.cluster)) as client:
                for _ in self.cluster.attempts(2 * self.cluster.patience):
                    partitions = client.describe(topic)[0]["partitions"]
                    if all(len(partition["isr_nodes"]) == len(partition["replica_nodes"]) for partition in partitions):
                        break
        self.cluster.avoided = None
        self.is_disturbed = False

    def play(self, scripts: Sequence[Script], settle: float | None = None) -> list[Played]:
        """Play scripts, and again those that may have missed the controller."""
        results = self._play_once(scripts, settle)
        for _ in range(ELECTION_RETRIES):
            for index, played in enumerate(results):
                if played.may_have_missed_controller:
                    (retry,) = self._play_once([played.script], settle)
                    results[index] = replace(retry, is_retry=True)
        return results

    def _play_once(self, scripts: Sequence[Script], settle: float | None) -> list[Played]:
        """Play scripts, as many together as can be. One whose faults are a prefix of another's runs with that one."""
        sequences = sorted({faults_of(script) for script in scripts}, key=lambda sequence: (-len(sequence), sequence))
        batches: dict[tuple[str, ...], list[int]] = {}
        for index, script_faults in enumerate(map(faults_of, scripts)):
            extensions = (sequence for sequence in sequences if sequence[: len(script_faults)] == script_faults)
            shared_faults = next(extensions) if script_faults else ()
            batches.setdefault(shared_faults, []).append(index)
        results: dict[int, Played] = {}
        for faults, indexes in sorted(batches.items()):
            for start in range(0, len(indexes), SCRIPTS_AT_ONCE):
                batch = indexes[start : start + SCRIPTS_AT_ONCE]
                batch_results = self._play_together([scripts[index] for index in batch], faults, settle)
                results |= zip(batch, batch_results, strict=True)
        return [results[index] for index in range(len(scripts))]

    def _play_together(self, scripts: list[Script], sequence: Sequence[str], settle: float | None) -> list[Played]:
        if problem := self.make_ready(TRANSACTION if "lag-0" in sequence else GROUP):
            return [Played(script, stuck=problem) for script in scripts]
        names = [f"{self.prefix}{next(self.numbers)}" for _ in scripts]
        faults = Faults(self, sequence, len(scripts))
        seconds = settle or self.cluster.patience
        stages = [
            Stage(self.cluster, script, name, self._home, seconds) for script, name in zip(scripts, names, strict=True)
        ]
        for stage in stages:
            stage.groups = self.groups
            stage.topics = self.topics
        runs = [Performance(stage, script, faults).run for stage, script in zip(stages, scripts, strict=True)]
        results = self.at_once(runs, faults.abort)
        if failure := self.target.failure():
            for played in results:
                played.has_broker_ended = True
                played.refused.clear()
                if played.stuck:
                    step, _, _ = played.stuck.partition(": ")
                    played.stuck = f"{step}: {failure}"
        elif not self.is_started or self.target.nodes > 1:
            self.remove()
        return results

    def at_once(self, functions: Sequence[Callable[[], T]], abort: Callable[[], None] = lambda: None) -> list[T]:
        """Call each function in a thread. An error or Ctrl-C ends all by the deadline; `abort` wakes waiting ones."""
        with ThreadPoolExecutor(len(functions)) as pool:
            try:
                return [run.result() for run in list(map(pool.submit, functions))]
            except BaseException:
                self.cluster.deadline = 0
                abort()
                raise

    def make_ready(self, home: int = GROUP) -> str:
        """End the faults that earlier scripts have left. Returns why no more can run, or nothing.

        The next scripts gather at a coordinator of the kind `home`. Scripts with `lag-0` need the transaction
        coordinator there, since that fault is meant to hold back its markers.
        """
        client = Client(self.cluster)
        try:
            if not self._problem and (self.target.failure() or self.is_disturbed):
                self.recover()
            if not self._problem and self.target.nodes > 1:
                # FindCoordinator has groups (key type 0) since version 0, and transactions (1) since version 1.
                has_coordinators = self.cluster.offers("FindCoordinator", home)
                self._home = client.locate(("coordinator", self.prefix, home) if has_coordinators else ANY)
        except (UserError, Stuck) as error:
            self._problem = str(error)
        client.close()
        return self._problem

    def remove(self) -> None:
        """Delete the topics and groups that were created so far."""
        client = Client(replace(self.cluster, deadline=now() + 2 * self.cluster.patience))
        topics = sorted(self.topics)
        groups = sorted(self.groups)
        self.topics = set()
        self.groups = set()
        requests = [(CONTROLLER, "DeleteTopics", deletion_of(topics))] if topics else []
        requests += [(("coordinator", group, GROUP), "DeleteGroups", {"groups_names": [group]}) for group in groups]
        for route, api, fields in requests:
            try:
                response = client.send_request(route, api, fields, final=[ErrorCode.unknown_topic_or_partition])
                errors = {error_of(result) for result in response.get("responses") or response.get("results") or ()}
                self.left += [f"{api} is refused with {error_name(code)}" for code in sorted(errors - DELETED)]
            except Stuck as stuck:
                self.left.append(str(stuck))
        client.close()

    def shrink(self, failures: Sequence[Played], settle: float, end: float) -> list[Played]:
        """Shorter scripts that violate the same properties, as far as they are found until `end`.

        One round leaves out each single step. The next one leaves out more and more of those that were not needed.
        """
        best = list(failures)
        active = set(range(len(failures)))
        while active and now() < end:
            singles = [(number, [edit]) for number in sorted(active) for edit in edits_of(best[number].cut_short)]
            base = {number: best[number].cut_short for number in active}
            needless = self._attempt(best, base, singles, settle)
            active = {number for number, _ in needless}
            edits = {number: [edit for other, (edit,) in needless if other == number] for number in active}
            joined = [
                (number, edits[number][: size + 1])
                for number in sorted(active)
                for size in range(1, len(edits[number]))
            ]
            if now() < end:
                self._attempt(best, base, joined, settle)
        return best

    def _attempt(
        self, best: list[Played], base: dict[int, Script], candidates: list[tuple[int, list[Edit]]], settle: float
    ) -> list[tuple[int, list[Edit]]]:
        """Keep the shortest candidates that fail in the same way. Returns all that do."""
        failing = []
        results = self._play_once([edited(base[number], edits) for number, edits in candidates], settle)
        for (index, edits), played in zip(candidates, results, strict=True):
            if played.violation and played.violation.property == getattr(best[index].violation, "property", None):
                failing.append((index, edits))
                best[index] = min(best[index], played, key=size_of)
        return failing


class Edit(NamedTuple):
    """Leaves out a step, or only the fault at its request."""

    place: int
    keeps_action: bool


def edits_of(script: Script) -> Iterator[Edit]:
    """All ways to make a script a little simpler."""
    for place, step in enumerate(script):
        if place < len(script) - 1:
            yield Edit(place, keeps_action=False)
        if step.client and step.fault:
            yield Edit(place, keeps_action=True)


def edited(script: Script, edits: Sequence[Edit]) -> Script:
    """A script after some edits."""
    kept = ((number, step) for number, step in enumerate(script) if Edit(number, keeps_action=False) not in edits)
    return tuple(step._replace(fault="") if Edit(number, keeps_action=True) in edits else step for number, step in kept)


def size_of(played: Played) -> tuple[int, ...]:
    """What shrinking makes smaller."""
    script = played.cut_short
    return len(faults_of(script)), len(script), sum(bool(step.fault) for step in script)
