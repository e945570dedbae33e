"""Each kind of fault leads a cluster to states that it never reaches without faults. What does nothing has no place."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Final

import pytest

from logproof.checkers.runs.random_runs import FETCH_SIZE
from logproof.checkers.runs.users import ClusterUsers
from logproof.checkers.simulation.choices import choices_from_seed
from logproof.checkers.simulation.world.faults import FATES, LOST, REPEATED, Faults, without_faults
from logproof.checkers.simulation.world.links import SHAPES
from logproof.checkers.simulation.world.recipes import RECIPES
from logproof.checkers.simulation.world.world import World
from logproof.model.cluster import events as e
from logproof.model.cluster.settings import Settings, one_partition
from logproof.model.cluster.storage import WIPED
from logproof.model.deployment import Deployment, System
from logproof.model.events import Event

SEEDS: Final = range(4)
EVENTS: Final = 500
CALM: Final = replace(without_faults(), latencies_ms=tuple(1 + n % 10 for n in range(FATES)))


def with_fate(fate: int) -> Faults:
    """Every eighth message has another fate than usual."""
    return replace(CALM, latencies_ms=tuple(fate if n % 8 == 0 else 1 + n % 10 for n in range(FATES)))


KINDS: Final = {
    "slow message": with_fate(300),
    "lost message": with_fate(LOST),
    "repeated message": with_fate(REPEATED),
    "pause": replace(CALM, pause_interval_ms=100),
    "crash": replace(CALM, crash_interval_ms=100),
    "power failure": replace(CALM, crash_interval_ms=100, power_failures=True),
    **{f"partition: {shape}": replace(CALM, partition_interval_ms=100, shapes=(shape,)) for shape in SHAPES},
    "flapping links": replace(CALM, partition_interval_ms=50, partition_ms_max=2000, flap_ms=80),
    "clock jump": replace(CALM, jump_interval_ms=100),
}


class Witness(Deployment):
    """A cluster that remembers in which situations it has been, whatever its records and epochs are."""

    situations: set[object]

    def perform(self, event: Event, now: int = 0) -> bool:
        """Carry out an event, and look at the brokers."""
        is_possible = super().perform(event, now)
        partition = self.cluster.partitions[0]
        state = partition.state
        self.situations.add(
            (
                state.leader is None,
                tuple(sorted(
                    (
                        broker.leads, broker.number in state.isr, broker.number in self.cluster.metadata.fenced,
                        min(state.partition_epoch - broker.state.partition_epoch, 2),
                        type(partition.fetches[broker.number]).__name__, partition.requests[broker.number] is not None,
                        broker.log.end_offset == 0,
                    )
                    for broker in partition.replicas.values()
                )),
            )
        )  # fmt: skip
        return is_possible


def situations_under(faults: Faults, seeds: range = SEEDS, *, wiped: bool = False) -> tuple[set[object], Counter[str]]:
    """The situations of some runs with these faults, and how often each kind of fault happened."""
    situations, seen = set[object](), Counter[str]()
    for seed in seeds:
        choices = choices_from_seed(seed)
        cluster = Witness(System(Settings(4, one_partition(4, 2), fetch_size=FETCH_SIZE, replica_fetch_wait_max_ms=50)))
        cluster.situations = situations
        users = ClusterUsers(cluster, choices)
        users.loses_records, users.loses_disks = False, wiped
        users.operations, users.operator_once_in = [users.elect], 20
        world = World(cluster, users, faults, choices)
        world.run(EVENTS)
        seen += world.faults_seen
    return situations, seen


@pytest.fixture(scope="module")
def calm() -> set[object]:
    """What happens without faults, in many runs."""
    return situations_under(CALM, range(10 * len(SEEDS)))[0]


@pytest.fixture(scope="module")
def chance(calm: set[object]) -> int:
    """How many new situations as many further runs find by chance alone, without any fault."""
    return len(situations_under(CALM, range(1000, 1000 + len(SEEDS)))[0] - calm)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.slow
def test_a_fault_happens_and_leads_to_new_situations(kind: str, calm: set[object], chance: int) -> None:
    situations, seen = situations_under(KINDS[kind])
    assert kind in ("slow message", "power failure", "flapping links") or seen[kind] > 4
    assert len(situations - calm) > 2 * chance


def test_a_broker_that_has_lost_its_disk_comes_back_with_an_empty_log() -> None:
    choices = choices_from_seed(0)
    cluster = Deployment(System(Settings(3, one_partition(3, 2))))
    assert all(cluster.perform(event) for event in (e.Elect(0, 0), e.ReadMetadata(0, 1), e.Produce(0, 0), e.Fence(0)))
    users = ClusterUsers(cluster, choices)
    users.loses_disks = True
    wiped = next(event for event in iter(lambda: users.restart(0), None) if getattr(event, "loss", None) == WIPED)
    assert cluster.perform(wiped)
    assert cluster.cluster.partitions[0].replicas[0].log.end_offset == 0


def events_with(recipe: str) -> list[Event]:
    """The events of a run with a recipe."""
    choices = choices_from_seed(1)
    cluster = Deployment(System(Settings(3, one_partition(3, 2), fetch_size=FETCH_SIZE, replica_fetch_wait_max_ms=50)))
    users = ClusterUsers(cluster, choices)
    users.follow(RECIPES[recipe])
    world = World(cluster, users, RECIPES[recipe], choices)
    world.run(10 * EVENTS)
    return [event for event, _ in world.plan]


def test_brokers_restart_in_turn() -> None:
    shut_down = [event.broker for event in events_with("rolling-restarts") if isinstance(event, e.ShutDown)]
    assert len(shut_down) > 9
    assert shut_down == [number % 3 for number in range(len(shut_down))]


def test_half_of_the_brokers_that_crash_lose_their_disks() -> None:
    restarts = [event for event in events_with("lost-disks") if isinstance(event, e.Restart)]
    lost = [event for event in restarts if getattr(event, "loss", None) == WIPED]
    assert 0.3 < len(lost) / len(restarts) < 0.7
    assert len(lost) > 4


NODES: Final = (0, 1, 2, 3, 4)


@pytest.mark.parametrize(
    ("shape", "cut"),
    [
        ("halves", "02 03 04 12 13 14 20 30 40 21 31 41"), ("one node cut off", "01 02 03 04 10 20 30 40"),
        ("one node unheard", "01 02 03 04"), ("one node deaf", "10 20 30 40"), ("bridge", "13 14 23 24 31 41 32 42"),
        ("ring", "02 03 13 14 24 20 30 31 41 42"), ("one link", "01 10"),
    ],
)  # fmt: skip
def test_the_shapes_of_partitions(shape: str, cut: str) -> None:
    assert SHAPES[shape](NODES) == {(int(link[0]), int(link[1])) for link in cut.split()}


@pytest.mark.parametrize("shape", SHAPES)
def test_a_single_node_can_not_be_parted(shape: str) -> None:
    assert SHAPES[shape]((0,)) == frozenset()
