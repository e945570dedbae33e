"""Random runs with share groups: producers write records, and members acquire, accept and release them.

Besides the faults of all runs, members crash and hang beyond their locks, and leaders are replaced while they hear
nothing of the controllers. Some of these are elected again before they know.

Source: swarm testing (Groce and others, 2012).
Left out: retention, compaction and unclean elections, and topics that change.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from logproof.checkers.runs.cluster import ClusterRun
from logproof.checkers.runs.judged_run import Result, live
from logproof.checkers.runs.judges.convergence import IDLE, excuse_for, is_idle
from logproof.checkers.runs.random_runs import Order, draw_cluster, draw_producer, names_of, topic_of
from logproof.checkers.runs.transactions import draw_hardship
from logproof.checkers.runs.users import ClusterUsers
from logproof.checkers.simulation.choices import Choices, choices_from_seed
from logproof.checkers.simulation.world.links import NO_LINKS
from logproof.checkers.simulation.world.world import World
from logproof.model.client.events import KeepBusy
from logproof.model.cluster.events import Elect
from logproof.model.deployment import Deployment, System
from logproof.model.events import CONTROLLER, Event
from logproof.model.protocol import ACKS_ALL, SHARE_STATE_TOPIC
from logproof.model.share.settings import ShareSettings

PRESET = "share_groups"
TOPIC = "t"


def draw_system(seed: int, choices: Choices, order: Order) -> System:
    """A cluster with one producer, and groups of two or three members."""
    bugs, shape = order.bugs, order.shape
    brokers = shape.brokers or choices.pick((3, 3, 3, 2, 4), "brokers")
    replicas = min(brokers, 3)
    share = ShareSettings(
        topic=topic_of(SHARE_STATE_TOPIC, choices.between(1, 2, "partitions of the groups' state"), replicas),
        record_lock_duration_ms=choices.pick((100, 300, 1000), "duration of a lock in ms"),
        session_timeout_ms=choices.pick((200, 1000, 5000), "session timeout in ms"),
        max_poll_records=choices.between(1, 8, "records of a poll"),
        processing_ms=choices.between(5, 30, "time between polls in ms"),
        request_timeout_ms=choices.between(40, 120, "request timeout in ms"),
        metadata_max_age_ms=choices.pick((30, 100, 1000), "age of metadata in ms"),
        switches=bugs.share,
    )
    cluster = draw_cluster(seed, choices, bugs, brokers, 3)
    cluster = replace(
        cluster,
        quorum=cluster.quorum if choices.happens("a quorum of controllers", once_in=4) else None,
        topics=(topic_of(TOPIC, shape.partitions or choices.between(1, 2, "partitions"), replicas), share.topic),
        share=share,
    )
    groups = names_of(shape.groups or choices.pick((1, 1, 2), "groups"), "g")
    members = tuple(name for name in groups for _ in range(choices.between(2, 3, "members")))
    return System(cluster, (draw_producer(choices, bugs, ACKS_ALL),), share_members=members)


class ShareUsers:
    """The users of any cluster, and what happens to members and their leaders. See `world.Inhabitants`."""

    def __init__(self, system: Deployment, choices: Choices) -> None:
        """Draw how often things happen."""
        self.cluster, self.choices, self.others = system.cluster, choices, ClusterUsers(system, choices)
        self.members = [member.number for member in system.share_members]
        self.nodes: Sequence[int] = (*self.others.nodes, *self.members)
        self.mortals: Sequence[int] = (*self.others.mortals, *self.members)
        self.request_interval_ms = choices.between(10, 40, "request interval in ms")
        self.hang_once_in = choices.pick((5, 20, 100), "requests from one member that hangs to the next")
        if choices.flag("only clean restarts") or len(self.cluster.brokers) < 3:
            self.others.loses_records = self.others.loses_disks = False

    def next_request(self) -> Event | None:
        """Let a member hang, or do what other users do."""
        choices = self.choices
        if choices.happens("a member hangs", once_in=self.hang_once_in):
            return KeepBusy(choices.pick(self.members, "member"), choices.between(1, 400, "time in ms"))
        return self.others.next_request()

    def restart(self, node: int) -> Event:
        """Restart a node."""
        return self.others.restart(node)

    def draw_election(self, topic: str) -> Elect | None:
        """The election of another leader of some partition of a topic."""
        partition = self.cluster.partitions[self.choices.pick(self.cluster.metadata.topics[topic], "partition")]
        others = sorted(partition.state.isr - {partition.state.leader})
        return Elect(partition.id, self.choices.pick(others, "leader")) if others else None

    def replace_unnoticed(self, world: World) -> None:
        """Replace a leader that hears neither controllers nor some members, and then its successor or a coordinator."""

        def restore() -> None:
            world.cut = NO_LINKS if world.cut is cut else world.cut

        choices, first = self.choices, self.draw_election(TOPIC)
        former = None if first is None else self.cluster.partitions[first.partition].state.leader
        if first is None or former is None or world.cut or world.is_calm:
            return
        comes_back = choices.flag("the former leader comes back")
        unheard = (*range(CONTROLLER, CONTROLLER + 3), *(self.members if comes_back else self.members[:1]))
        world.cut = cut = frozenset((node, former) for node in unheard)
        world.perform(first)
        delay_ms = choices.between(20, 300, "time until the next election in ms")
        if second := Elect(first.partition, former) if comes_back else self.draw_election(SHARE_STATE_TOPIC):
            world.after(delay_ms, partial(world.perform, second))
        world.after(delay_ms + choices.between(1, 20 if comes_back else 500, "time without metadata in ms"), restore)


def simulate(seed: int, order: Order, *, has_specs: bool = True) -> Result:
    """The run of a seed: events under faults, and then healing."""
    choices = choices_from_seed(seed)
    run = ClusterRun(draw_system(seed, choices, order), has_specs=has_specs)
    users, drawn = ShareUsers(run.system, choices), draw_hardship(choices)
    run.faults = order.faults or drawn
    users.others.follow(run.faults)
    world = World(run, users, run.faults, choices)
    world.repeat(choices.pick((100, 300, 2000), "time between two elections"), partial(users.replace_unnoticed, world))
    wrong = live(run, world, order.events, lambda: bool(excuse_for(run.cluster)))
    if wrong is not None or is_idle(run.cluster):
        return run.result(wrong, "" if wrong else IDLE)
    return run.result(*run.finish(world))
