"""A run on Kafka in the form of a run of the reference, so that it has the same story and the same pictures."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final, NamedTuple

from logproof.checkers.results.violation import Place, Violation
from logproof.checkers.simulator.scripted.calls.work import GROUP
from logproof.checkers.simulator.scripted.packets import FETCH
from logproof.checkers.simulator.shrinking.causes import describe_known_faults
from logproof.checkers.simulator.story import Line
from logproof.checkers.simulator.story.last_changes import indented, is_internal
from logproof.checkers.simulator.story.states import States, changes_between
from logproof.checkers.simulator.story.whole_run import PARTITIONS_DRAWN_MAX, Views, WholeRun, narrative_of
from logproof.model.events import CONTROLLER
from logproof.model.protocol import ACKS_ALL
from logproof.systems.apache_kafka.clients.partitions import words_of
from logproof.systems.apache_kafka.clients.record import Event
from logproof.systems.apache_kafka.scenarios.layout import node_of, split_name
from logproof.systems.apache_kafka.scenarios.log_history import LogChange
from logproof.systems.apache_kafka.scenarios.network import Message
from logproof.systems.apache_kafka.scenarios.run import Happening, KafkaRun, seconds_of
from logproof.systems.apache_kafka.scenarios.settings import SCALE
from logproof.systems.apache_kafka.scenarios.shown_findings import shown_findings
from logproof.systems.apache_kafka.scenarios.shown_group import ShownGroup
from logproof.systems.apache_kafka.scenarios.shown_replicas import ROLE, ShownReplicas
from logproof.systems.apache_kafka.scenarios.story import STARTED, in_words_of_test, phrase_of, shortened, told_events
from logproof.systems.apache_kafka.servers.files import NO_LEADER, PartitionState
from logproof.systems.apache_kafka.servers.former_coordinators import OFFSETS

EVENTS_SHOWN: Final = 40
AREAS_OF_GROUPS: Final = "GRP", "OFF", "END"


class Headline(NamedTuple):
    """Who does what. A call of the test has no node."""

    text: str
    node: int | None
    sender: int | None = None


class Narrator:
    """Takes what has happened in its order, and keeps a line for all that is worth telling."""

    def __init__(self, run: KafkaRun) -> None:
        self._run = run
        self._replicas = ShownReplicas()
        self._group = ShownGroup(run.layout)
        self._last_messages: dict[int, Message] = {}
        """The request or the response of each exchange."""
        self._told_ids = set(map(id, told_events(run.cluster.events)))
        self.states: States = {}
        self.lines = list[Line]()
        self.views = list[Views]()

    def take(self, happening: Happening) -> None:
        headline = self._follow(happening)
        if headline is None:
            return
        before = self.states
        self.states = self._read_states()
        views = self._read_views()
        changes = tuple((node, f"{subject}: {new}") for node, subject, new in changes_between(before, self.states))
        if headline.text == STARTED:
            self.lines.clear()
            self.views.clear()
        if changes or self.views[-1:] != [views] or id(happening) in self._told_ids:
            at_ms = round(seconds_of(happening) * 1000) // SCALE
            self.lines.append(Line(len(self.lines) + 1, at_ms, *headline, changes, self.states))
            self.views.append(views)

    def _follow(self, happening: Happening) -> Headline | None:
        if isinstance(happening, PartitionState):
            self._replicas.states[happening.name] = happening
            return Headline(f"changes {happening.name}", CONTROLLER)
        if isinstance(happening, LogChange):
            return Headline(self._replicas.take_log(happening), happening.broker)
        if happening.kind == "arrived":
            return self._follow_arrival(self._last_messages.pop(int(happening.words[0]), None))
        if happening.kind not in ("message", "intercepted"):
            return self._follow_event(happening)
        message = self._run.network.read(happening)
        return None if message is None else self._follow_message(message, is_kept=happening.kind == "intercepted")

    def _follow_message(self, message: Message, *, is_kept: bool) -> Headline | None:
        if message.is_response:
            return None if is_kept else self._follow_response(message)
        self._last_messages[message.exchange] = message
        if message.api != "OffsetCommit":
            return None
        self._group.take_commit(message, has_arrived=not is_kept)
        return Headline("sends OffsetCommit", message.sender)

    def _follow_event(self, event: Event) -> Headline | None:
        node = node_of(event.process)
        if node is not None and event.kind == "output" and (role := ROLE.search(event.words[0])):
            return Headline(self._replicas.take_role(node, role), node)
        if id(event) not in self._told_ids or event.kind.startswith("commit-") or (event.process and node is None):
            return None
        if node in self._group.members:
            self._group.take_event(node, event)
        elif node is not None and event.kind in ("killed", "exit"):
            self._replicas.take_exit(node)
        return Headline(shortened(in_words_of_test(self._run, phrase_of(event))), node)

    def _follow_response(self, response: Message) -> Headline | None:
        request = self._last_messages.get(response.exchange)
        self._last_messages[response.exchange] = response
        if response.api == "OffsetCommit":
            commit = self._group.take_response(response)
            return Headline(f"OffsetCommit ({commit.detail}) is {commit.outcome}", response.sender, response.receiver)
        if response.api == FETCH:
            self._replicas.take_fetch_response(response.sender, response)
        elif request is not None and request.body.get("Acks") == ACKS_ALL:
            self._replicas.take_acknowledgement(response)
        else:
            return None
        return Headline(
            f"responds to the {response.api} of {self._run.reference.name_of(response.receiver)}", response.sender
        )

    def _follow_arrival(self, response: Message | None) -> Headline | None:
        if response is None or response.api != FETCH or response.receiver >= CONTROLLER:
            return None
        self._replicas.take_fetch_response(response.receiver, response)
        return Headline("Fetch response", response.receiver, response.sender)

    def _read_states(self) -> States:
        offsets = self._replicas.states.get(OFFSETS)
        coordinator = None if offsets is None or offsets.leader == NO_LEADER else offsets.leader
        states: States = {}
        for node, subject, facts in (*self._replicas.facts(), *self._group.facts(coordinator)):
            states.setdefault(node, {})[subject] = facts
        return dict(sorted(states.items()))

    def _read_views(self) -> Views:
        names = [name for name in self._replicas.states if not is_internal(name)]
        views: Views = {Place(group=GROUP): self._group.view(names)} if self._group.members else {}
        return views | {Place(*split_name(name)): self._replicas.view(name) for name in names[:PARTITIONS_DRAWN_MAX]}


def tell_whole_run(run: KafkaRun, violation: Violation | None) -> WholeRun:
    narrator = Narrator(run)
    for happening in run.happenings():
        narrator.take(happening)
    narrative = narrative_of(run.reference, narrator.lines)
    last_state = (
        f"{run.reference.name_of(node)}, {subject}: {', '.join(filter(None, facts))}"
        for node, subjects in narrator.states.items()
        for subject, facts in subjects.items()
        if not is_internal(subject)
    )
    return WholeRun(
        replace(narrative, system=f"{run.build}, with {narrative.system}"),
        tuple(narrator.views),
        tuple(last_state),
        None if violation is None else replace(violation, place=place_of(run, violation)),
    )


def place_of(run: KafkaRun, violation: Violation) -> Place:
    """The judge names partitions only in its text."""
    if violation.guarantee.startswith(AREAS_OF_GROUPS) and run.layout.members:
        return Place(group=GROUP)
    named = [state.name for state in run.partitions() if state.name in words_of(violation)]
    return Place(*split_name(named[-1])) if named else violation.place


def describe_run(run: KafkaRun, events_max: int = EVENTS_SHOWN) -> Iterator[str]:
    """The test's actions, the last events, the state now, and the findings that show, as on the reference."""
    told = tell_whole_run(run, None)
    narrative = told.narrative
    numbers = [line.number for line in narrative.lines if line.node is not None]
    shown = set(numbers[-events_max:])
    yield f"the test's actions, and the last {len(shown)} events on {run.build}:"
    for line in narrative.lines:
        if line.node is None or line.number in shown:
            yield from indented(narrative.headline_of(line), f"{line.at:>7} ms  ")
            for node, change in line.changes:
                yield from indented(f"{narrative.nodes[node]}, {change}", " " * 16)
    yield f"the state at {run.now:,} ms:"
    for fact in told.last_state:
        yield from indented(fact, "  ")
    yield from describe_known_faults(shown_findings(run))
