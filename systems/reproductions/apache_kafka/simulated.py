"""Findings as scripts for whole servers in virtual time. Each gives the same result every time.

Broker 0 of a finding's page is n1 here.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from functools import partial
from typing import Final

from msgspec.structs import replace

from logproof.checkers.host.files.outputs import HISTORY, write_output
from logproof.systems.apache_kafka.classes.build import find_build
from logproof.systems.apache_kafka.clients.history import history_of
from logproof.systems.apache_kafka.servers.former_coordinators import OFFSETS
from logproof.systems.apache_kafka.servers.judge import events_of, whole_logs
from logproof.systems.apache_kafka.servers.part import play_and_judge
from logproof.systems.apache_kafka.servers.runner import Servers
from logproof.systems.apache_kafka.servers.script import METADATA_FETCH, Action, Program, Script, ServerStep
from logproof.systems.apache_kafka.servers.story import line_of, relevant_events
from logproof.systems.reproductions.rounds import Case, NoVerdict, Round, RoundResult

PARTITION: Final = "a-0"
WAIT_MS: Final = 30_000
PATIENT: Final = {
    "controller.quorum.request.timeout.ms": WAIT_MS,
    "controller.quorum.fetch.timeout.ms": WAIT_MS,
    "replica.socket.timeout.ms": WAIT_MS,
    "request.timeout.ms": WAIT_MS,
}
"""With these settings, a server does not repeat a fetch that the network holds."""
PRODUCER: Final = Program("p0", "scripted producer", {"request.timeout.ms": WAIT_MS})
TRANSACTIONAL: Final = Program("p0", "scripted transactions")
SEND: Final = ServerStep("tell", "p0", f"send {PARTITION}")
MOMENT: Final = ServerStep("sleep", ms=200)
"""Time enough for a few messages, and less than a follower's backoff."""
TIMING_OF_POWER_LOSS: Final = 0
"""The timing also decides how much a loss of power cuts off. With this one, a group's member stays in the log."""


def await_output(host: str, text: str) -> ServerStep:
    return ServerStep("await output", host, text, ms=WAIT_MS)


def await_isr(*brokers: int) -> ServerStep:
    return ServerStep("await isr", subject=PARTITION, brokers=brokers, ms=WAIT_MS)


def await_leader(*brokers: int) -> ServerStep:
    return ServerStep("await leader", subject=PARTITION, brokers=brokers, ms=WAIT_MS)


def write() -> tuple[ServerStep, ...]:
    return SEND, await_output("p0", "acknowledged")


def begin_transaction() -> tuple[ServerStep, ...]:
    return ServerStep("tell", "p0", "begin"), *write()


def end_transaction(*, commits: bool) -> tuple[ServerStep, ...]:
    command, result = ("commit", "committed") if commits else ("abort", "aborted")
    return ServerStep("tell", "p0", command), await_output("p0", result)


def hold(action: Action, host: str, api: str) -> tuple[ServerStep, ...]:
    return ServerStep(action, host, api), ServerStep("await hold", ms=WAIT_MS)


def operate(action: Action, *brokers: int) -> tuple[ServerStep, ...]:
    return ServerStep(action, subject=PARTITION, brokers=brokers), ServerStep("await operator", ms=WAIT_MS)


def script_with(steps: Iterable[ServerStep], *programs: Program, replicas: tuple[int, ...] = (1, 2, 3)) -> Script:
    return Script(brokers=4, settings=PATIENT, topics={"a": (replicas,)}, programs=programs, steps=tuple(steps))


def returning_leader(case: Case) -> Script:
    """In the control, n1 does not lag. With the remedy, the second election waits until n1 knows of the first."""
    steps = [*write(), *hold("hold request", "n2", "Fetch"), SEND, MOMENT]
    if case != "control":
        steps += hold("hold request", "n1", METADATA_FETCH)
    steps += ServerStep("move leaders", subject=PARTITION, brokers=(2,)), await_output("n3", "Truncating to offset 1")
    if case == "remedy":
        steps += ServerStep("release", "n1", METADATA_FETCH), await_output("n1", f"Follower {PARTITION}")
        steps += hold("hold request", "n1", METADATA_FETCH)
    steps += *operate("reassign", 1, 3), await_leader(1), MOMENT
    steps += ServerStep("release", "n1", METADATA_FETCH), MOMENT, ServerStep("kill", "n1"), await_leader(3)
    return script_with(steps, PRODUCER)


def removed_replica(case: Case) -> Script:
    """In the control, n2 leaves only after the cancellation. With the remedy, it is back before the next move."""
    steps = [*write(), ServerStep("stop", "n4"), MOMENT, *operate("reassign", 1, 3, 4), await_isr(1, 2, 3)]
    if case != "control":
        steps += ServerStep("stop", "n2"), await_isr(1, 3)
    steps += *operate("cancel reassignment"), MOMENT
    if case != "bug":
        steps += ServerStep("heal", "n2"), await_isr(1, 2), ServerStep("stop", "n2")
    steps += await_isr(1), ServerStep("isolate", "n3", peer="n1"), *operate("reassign", 1, 3)
    steps += ServerStep("stop", "n1"), ServerStep("sleep", ms=3000)
    return script_with(steps, PRODUCER, replicas=(1, 2))


def forgotten_expansion(case: Case) -> Script:
    """In the control, n1 reads the metadata log without a lag. The remedy is min.insync.replicas=3."""
    steps = [*write(), *hold("hold request", "n2", "Fetch"), *hold("hold request", "n3", "Fetch")]
    steps += (
        ServerStep("pause", "n2", ms=5000),
        ServerStep("pause", "n3", ms=5000),
        await_isr(1),
        ServerStep("sleep", ms=5000),
    )
    if case != "control":
        steps += hold("hold request", "n1", METADATA_FETCH)
    steps += ServerStep("release", "n2", "Fetch"), await_isr(1, 2), MOMENT
    # n3 fetches once, at the high watermark but below the end of the log.
    steps += *hold("hold request", "n2", "Fetch"), SEND, MOMENT
    steps += ServerStep("hold request", "n3", "Fetch"), ServerStep("release", "n3", "Fetch")
    steps += hold("hold request", "n1", "AlterPartition")
    steps += ServerStep("release", "n1", METADATA_FETCH), MOMENT, ServerStep("release", "n2", "Fetch"), SEND, MOMENT
    steps += (
        ServerStep("release", "n1", "AlterPartition"),
        await_isr(1, 2, 3),
        *operate("move leaders", 3),
        await_leader(3),
    )
    return replace(script_with([*steps, MOMENT], PRODUCER), min_isr=3 if case == "remedy" else 2)


def skipped_marker(case: Case) -> Script:
    """A commit and an abort lose their markers. In the control, n1 is back in time. The remedy is more replicas."""
    replicas = (1, 2, 3) if case == "remedy" else (1,)
    come_back = ServerStep("heal", "n1"), await_output("n1", "Kafka Server started"), await_isr(*replicas), MOMENT
    steps: list[ServerStep] = []
    for commits in True, False:
        end = *end_transaction(commits=commits), MOMENT
        steps += *begin_transaction(), ServerStep("stop", "n1"), await_leader(*replicas[1:]), MOMENT
        steps += (*come_back, *end) if case == "control" else (*end, *come_back)
        steps += *begin_transaction(), *end_transaction(commits=not commits)
    return script_with(steps, TRANSACTIONAL, replicas=replicas)


def delayed_marker(case: Case) -> Script:
    """In the control, the marker arrives only after the second transaction. The remedy is version 2."""
    steps = [
        *begin_transaction(),
        ServerStep("hold request", subject="WriteTxnMarkers"),
        *end_transaction(commits=False),
    ]
    steps += ServerStep("await hold", ms=WAIT_MS), *begin_transaction()
    if case != "control":
        steps += ServerStep("release", subject="WriteTxnMarkers"), MOMENT
    steps += *end_transaction(commits=True), MOMENT
    return replace(script_with(steps, TRANSACTIONAL), settings={}, transaction_version=2 if case == "remedy" else 1)


def deleted_divergence(case: Case) -> Script:
    """The control deletes nothing, and the remedy deletes only when all replicas are in sync."""
    steps = [*write(), *hold("hold request", "n2", "Fetch"), *hold("hold request", "n3", "Fetch"), SEND, MOMENT]
    steps += ServerStep("pause", "p0"), ServerStep("kill", "n1"), await_leader(2, 3)
    steps += replace(SEND, host="p1"), await_output("p2", f"gets {PARTITION} 1")
    if case == "bug":
        steps += operate("delete records")
    steps += ServerStep("heal", "n1"), await_isr(1, 2, 3)
    if case == "remedy":
        steps += operate("delete records")
    steps += *operate("elect"), await_leader(1), MOMENT, ServerStep("heal", "p0"), await_output("p0", "acknowledged")
    return script_with(steps, PRODUCER, replace(PRODUCER, name="p1"), Program("p2", "reader"))


def uncommitted_decision(case: Case) -> Script:
    """In the control, n2 copies the decision. With the remedy, n1 starts again only after its session has ended."""
    states = partial(ServerStep, subject="__transaction_state-0")
    steps = [states("reassign", brokers=(1, 2)), states("await isr", brokers=(1, 2), ms=WAIT_MS)]
    steps += ServerStep("sleep", ms=2000), states("elect"), states("await leader", brokers=(1,), ms=WAIT_MS)
    steps += *begin_transaction(), ServerStep("tell", "p0", "send a-1"), await_output("p0", "acknowledged")
    if case != "control":
        steps += ServerStep("pause", "n2"), ServerStep("sleep", ms=1500)
    steps += (
        ServerStep("tell", "p0", "commit"),
        ServerStep("sleep", ms=1000),
        ServerStep("kill", "p0"),
        ServerStep("kill", "n1"),
    )
    steps.append(ServerStep("heal", "n2"))
    if case != "remedy":
        steps.append(ServerStep("heal", "n1"))
    steps.append(states("await leader", brokers=(2,), ms=2 * WAIT_MS))
    steps += ServerStep("heal", "n1"), await_isr(1, 2), ServerStep("heal", "p0"), ServerStep("sleep", ms=5000)
    steps += *begin_transaction(), *end_transaction(commits=True)
    return replace(
        script_with((), TRANSACTIONAL),
        steps=tuple(steps),
        settings={"broker.session.timeout.ms": WAIT_MS, "replica.lag.time.max.ms": WAIT_MS},
        topics={"a": ((1, 2), (3, 2))},
    )


def unregistered_leader(case: Case) -> Script:
    """In the control, n1 is only killed, and loses nothing. With the remedy, it starts after its session has ended."""
    offsets = partial(ServerStep, subject=OFFSETS, ms=WAIT_MS)
    steps = [await_output("p1", "gets"), ServerStep("sleep", ms=3000)]
    steps += ServerStep("reassign", subject=OFFSETS, brokers=(1, 2, 3)), ServerStep("await operator", ms=WAIT_MS)
    steps += offsets("await isr", brokers=(1, 2, 3)), ServerStep("elect", subject=OFFSETS)
    steps += offsets("await leader", brokers=(1,)), ServerStep("sleep", ms=3000)
    steps.append(ServerStep("kill" if case == "control" else "cut power", "n1"))
    if case != "remedy":
        steps += MOMENT, ServerStep("heal", "n1")
    steps += offsets("await leader", brokers=(2, 3)), ServerStep("heal", "n1"), ServerStep("sleep", ms=10_000)
    return Script(
        brokers=4,
        settings={"broker.session.timeout.ms": 9000},
        topics={"a": ((2, 3), (3, 4), (4, 2)), "b": ((2, 3),), "out": ((2, 3),)},
        timing=TIMING_OF_POWER_LOSS,
        programs=(Program("p0", "producer"), Program("p1", "consumer", {"group.protocol": "consumer"})),
        steps=tuple(steps),
    )


SCRIPTS: Final = {
    "returning-leader": returning_leader,
    "removed-replica": removed_replica,
    "forgotten-expansion": forgotten_expansion,
    "skipped-marker": skipped_marker,
    "delayed-marker": delayed_marker,
    "deleted-divergence": deleted_divergence,
    "uncommitted-decision": uncommitted_decision,
    "unregistered-leader": unregistered_leader,
}
STORY_PARTITIONS: Final = {"unregistered-leader": OFFSETS}
"""The partition whose events are told, if it is not `PARTITION`."""


@dataclass(frozen=True, slots=True)
class SimulatedReproduction:
    """A finding was seen if the judge of the part `servers` finds a violation, and this finding explains it."""

    name: str
    has_remedy: bool = True

    def describe(self, version: str) -> str:
        return f"{find_build(version)} in virtual time, with the controller n7 and the brokers n1 to n4"

    @contextmanager
    def start(self, version: str) -> Iterator[Callable[[Round], RoundResult]]:
        with closing(Servers(find_build(version))) as servers:
            yield partial(self.play, servers)

    def play(self, servers: Servers, current: Round) -> RoundResult:
        record = play_and_judge(servers, SCRIPTS[self.name](current.case))
        values = {event.words[0] for event in record.events if event.kind == "sends"}
        partition = STORY_PARTITIONS.get(self.name, PARTITION)
        for event in relevant_events(record, [partition], values if partition == PARTITION else set()):
            current.report(line_of(event))
        if missed := [event.words[0] for event in record.events if event.kind == "missed:"]:
            raise NoVerdict(f"this step was not possible: {missed[0]}")
        events = list(events_of(record, record.script.programs).values())
        write_output(current.history_path, HISTORY, history_of(events, whole_logs(record), ends_transactions=True))
        was_seen = any(symptom.finding == self.name for symptom in record.symptoms)
        heading = f"{'SEEN' if was_seen else 'not seen'}; digest of the run: {record.digest}"
        violations = [str(symptom.violation) for symptom in record.symptoms]
        return RoundResult(was_seen, is_clean=not violations, lines=[heading, *violations])
