"""Random runs of the quorum in a simulated world, each step judged by the compiled spec, and then healed.

A run draws its size and its kinds of faults from its seed. Afterwards the faults end. Then the voters must elect a
leader, and commit everything.

Source: VOPR of TigerBeetle (safety first, then liveness); org.apache.kafka.raft.RaftEventSimulationTest of Apache
Kafka.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import Final

from logproof.checkers.refinement.quorum_oracle import ENTRIES, EPOCHS, FETCH_SIZE, oracle_for
from logproof.checkers.refinement.spec_judge import SpecJudge, Wrong
from logproof.checkers.runs.judged_run import JudgedRun, Result, live
from logproof.checkers.runs.judges.rules import WatchedQuorum
from logproof.checkers.simulation.choices import Choices, choices_from_seed
from logproof.checkers.simulation.world.faults import EVENTS, draw_faults
from logproof.checkers.simulation.world.links import both_ways
from logproof.checkers.simulation.world.world import World
from logproof.model.events import Event
from logproof.model.quorum import events
from logproof.model.quorum.node import Node, Settings
from logproof.model.quorum.quorum import Quorum
from logproof.model.quorum.switches import NO_BUGS, Switches

SIZES: Final = (1, 1), (3, 3), (4, 2), (4, 3), (4, 4), (5, 5)
"""How many nodes a run may have, and how many of them are voters from the start."""
EVENTS_AT_ONCE: Final = 100
LINK: Final = 1000
NEW_ENTRIES: Final = 3
"""So much must be committed while only a majority is connected."""
RESERVE: Final = 150
"""So many entries and epochs are left for the time after the faults."""


LOST_ENTRIES_MAX: Final = 4
"""How many entries that were not flushed a crash may lose."""


class QuorumUsers:
    """Draws what the users do. See `world.Inhabitants`."""

    nodes: Sequence[int]
    mortals: Sequence[int]

    def __init__(self, quorum: Quorum, choices: Choices) -> None:
        """Draw how busy the users are, and what the operator does."""
        self.quorum, self.choices = quorum, choices
        self.nodes = self.mortals = tuple(quorum.nodes)
        self.request_interval_ms = choices.between(1, 20, "request interval in ms")
        self.operator_once_in = choices.between(5, 100, "requests from one of the operator to the next")
        self.loses_disk = choices.flag("a node loses its disk")
        self.operations = ("resign", *choices.subset(("add_voter", "remove_voter", "take_snapshot"), "operation"))

    def next_request(self) -> Event | None:
        """Write to a node that believes to lead, or let the operator do something."""
        choices, leaders = self.choices, [node for node in self.quorum.nodes.values() if node.leads]
        if choices.happens("operator", once_in=self.operator_once_in):
            operation = choices.pick(self.operations, "operation")
            if operation == "take_snapshot":
                return events.TakeSnapshot(choices.pick(self.nodes, "node"))
            if not leaders:
                return None
            leader = choices.pick(leaders, "leader").number
            if operation == "resign":
                return events.Resign(leader)
            change = events.AddVoter if operation == "add_voter" else events.RemoveVoter
            return change(leader, choices.pick(self.nodes, "voter"))
        if not leaders:
            return None
        return events.Append(choices.pick(leaders, "leader").number)

    def restart(self, node: int) -> Event:
        """Restart a node. It may have lost what it had not flushed, or even its disk."""
        lost = sum(other.has_lost_disk for other in self.quorum.nodes.values())
        if self.loses_disk and lost == 0 and self.choices.happens("lost disk", once_in=4):
            return events.LoseDisk(node)
        return events.Restart(node, self.choices.choose(LOST_ENTRIES_MAX + 1, "lost entries"))


def draw_settings(choices: Choices, switches: Switches) -> Settings:
    """The size and the time limits of a quorum. The limits are shorter than in Kafka, so that more happens."""
    nodes, voters = choices.pick(SIZES, "nodes and voters")
    election_timeout_ms = choices.between(20, 100, "election timeout in ms")
    fetch_timeout_ms = choices.between(50, 200, "fetch timeout in ms")
    return Settings(
        nodes=nodes,
        voters=voters,
        election_timeout_ms=election_timeout_ms,
        election_backoff_max_ms=election_timeout_ms,
        fetch_timeout_ms=fetch_timeout_ms,
        fetch_wait_max_ms=choices.between(5, fetch_timeout_ms // 4, "fetch wait in ms"),
        retry_backoff_ms=5,
        entries_max=FETCH_SIZE,
        seed=choices.choose(1 << 32, "random timeouts"),
        switches=switches,
    )


class QuorumRun(JudgedRun):
    """A quorum whose steps the spec judges."""

    def __init__(self, settings: Settings) -> None:
        """The quorum has no leader yet."""
        super().__init__(settings)
        states = WatchedQuorum(oracle_for(settings.voters), self.events, self.complain)
        self.shell = self.quorum = Quorum(settings, states)
        self.effects = self.quorum.effects
        states.begin(self.quorum)
        self.judges.append(SpecJudge("quorum", states))

    def users(self, choices: Choices) -> QuorumUsers:
        """Clients that write to the log, and an operator."""
        return QuorumUsers(self.quorum, choices)

    def finish(self, world: World, missing: Collection[int] = ()) -> tuple[Wrong | None, str]:
        """End all faults. Entries must be committed without some nodes, and then everything with all of them.

        `missing` has the nodes, and after them one number for each link that works nevertheless; see `draw_missing`.
        """
        world.calm_down()
        if missing and (wrong := commit_in_majority(self, world, tuple(missing))):
            return wrong, ""
        start = len(self.events)
        wrong = live(self, world, self.healing_events_max, lambda: self.pending() is None or bool(self.excuse()))
        wrong, problem, excuse = wrong or self.judge(), self.pending(), self.excuse()
        if wrong is None and problem is not None and not excuse:
            return Wrong("convergence", start, "", problem), ""
        return wrong, excuse if problem else ""

    def is_full(self) -> bool:
        """Whether the spec has little room left for entries or epochs."""
        nodes = self.quorum.nodes.values()
        return any(node.log.end_offset > ENTRIES - RESERVE or node.epoch > EPOCHS - RESERVE for node in nodes)

    def pending(self) -> str | None:
        """What a healthy quorum would still have to do."""
        nodes = self.quorum.nodes.values()
        newest = max(node.epoch for node in nodes)
        leader = next((node for node in nodes if node.leads and node.epoch == newest), None)
        if leader is None:
            return "there is no leader"
        if any(node.leader != leader.number or node.epoch != newest for node in nodes):
            return "not all nodes follow the leader"
        if any(node.high_watermark < leader.log.end_offset for node in nodes):
            return "not everything is committed"
        return None if all(node.state == leader.state for node in nodes) else "the state machines differ"

    def excuse(self) -> str:
        """Why there is no leader, if no voter can win an election."""
        nodes = self.quorum.nodes.values()
        if can_elect(nodes):
            return ""
        return LOST_DISK if any(node.is_impostor for node in nodes) else REMOVED


LOST_DISK: Final = "a voter that has lost its disk is needed for a majority"
REMOVED: Final = "a leader that has removed itself is needed for a majority, but does not vote"
"""The leader has restarted before others had the record that removes it. It is an observer by its own log, so it starts
no election. But the others count it as a voter, and it refuses them its vote, since its log is longer than theirs. This
is how Apache Kafka works. In Ongaro's thesis, such a server starts elections."""


def can_elect(nodes: Collection[Node]) -> bool:
    """Whether there is a leader among some nodes, or a voter whose log is as complete as those of a majority."""
    ends = {node.number: (node.log.last_epoch, node.log.end_offset) for node in nodes if not node.is_impostor}

    def can_win(node: Node) -> bool:
        end, voters = ends.get(node.number, (0, 0)), node.log.voters
        return node.is_voter and 2 * sum(voter in ends and ends[voter] <= end for voter in voters) > len(voters)

    return any(node.leads or can_win(node) for node in nodes)


def simulate(seed: int, switches: Switches = NO_BUGS, count: int = EVENTS) -> Result:
    """The run of a seed: events under faults, then a majority must do its work, then all. A wrong step ends it."""
    choices = choices_from_seed(seed)
    run = QuorumRun(draw_settings(choices, switches))
    world = World(run, run.users(choices), draw_faults(choices), choices)
    if choices.flag("partitions"):
        world.repeat(choices.between(50, 1000, "partition interval in ms"), partial(redraw_links, world, choices))
    wrong = live(run, world, count, run.is_full)
    return run.result(wrong) if wrong else run.result(*run.finish(world, draw_missing(run.quorum.nodes, choices)))


# ----------------------------------------------------------------------------------------------------------- partitions


def redraw_links(world: World, choices: Choices) -> None:
    """Cut some nodes off from the others, or some links, or none."""
    nodes = world.inhabitants.nodes
    if world.is_calm:
        return
    if choices.flag("nodes are cut off"):
        away = choices.subset(nodes, "cut off")
        world.cut = both_ways((a, b) for a in away for b in nodes if b not in away)
    else:
        links = [(a, b) for a in nodes for b in nodes if a != b]
        world.cut = frozenset(choices.subset(links, "cut")) if choices.flag("links are cut") else frozenset()


def draw_missing(nodes: Mapping[int, Node], choices: Choices) -> tuple[int, ...]:
    """The nodes outside a majority, and some of their links that work. The link from a to b is `LINK * a + b`."""
    connected = draw_majority(nodes, choices)
    pairs = [LINK * a + b for a in nodes for b in nodes if a < b and not {a, b} <= connected]
    working = (pair for pair in pairs if choices.happens("link outside the majority", once_in=4))
    return *(number for number in nodes if number not in connected), *working


def commit_in_majority(run: QuorumRun, world: World, missing: tuple[int, ...]) -> Wrong | None:
    """Connect a majority, and only some of the other links. Then entries must be committed again (QUO-6).

    All links work in both directions, as TCP does. If fetches arrived but responses did not, a leader would believe
    that it has followers.
    """
    connected, start = run.quorum.nodes.keys() - set(missing), len(run.events)
    pairs = [(a, b) for a in run.quorum.nodes for b in run.quorum.nodes if a < b and not {a, b} <= connected]
    world.cut = both_ways((a, b) for a, b in pairs if LINK * a + b not in missing)
    nodes = run.quorum.nodes.values()
    members = [node for node in nodes if node.number in connected]
    enough = max(node.high_watermark for node in nodes) + NEW_ENTRIES
    end = len(run.events) + run.healing_events_max
    while can_elect(members) and max(node.high_watermark for node in nodes) < enough:
        if len(run.events) >= end:
            return run.judge() or Wrong("convergence", start, "", STUCK, missing)
        for node in nodes:
            if node.high_watermark == node.log.end_offset:
                world.perform(events.Append(node.number))
        wrong = live(run, world, EVENTS_AT_ONCE)
        if wrong is not None:
            return wrong
    world.cut = frozenset()
    return None


STUCK: Final = "a majority is connected, but commits nothing"


def draw_majority(nodes: Mapping[int, Node], choices: Choices) -> set[int]:
    """A smallest set of nodes that has a majority of every set of voters that a node knows; nothing if there is none.

    It often leaves out the leader, who must notice that it has lost its followers.
    """
    order = [number for number, node in nodes.items() if not node.is_impostor]
    for at in range(len(order) - 1, 0, -1):
        other = choices.choose(at + 1, "next connected node")
        order[at], order[other] = order[other], order[at]
    if choices.flag("leaders come last"):
        order.sort(key=lambda number: nodes[number].leads)
    for size in range(1, len(order) + 1):
        connected = set(order[:size])
        if all(2 * len(node.log.voters & connected) > len(node.log.voters) for node in nodes.values()):
            return connected
    return set()
