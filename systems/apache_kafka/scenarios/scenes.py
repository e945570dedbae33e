"""The part `scenes` of `verify --kafka`: the scenes of the reference's gate, under faults, on whole servers.

Consecutive seeds take the scenes in turn. The first seed of a scene has no fault, its next seeds have each single
fault, and all later ones have pairs and longer sequences.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from functools import partial
from typing import Final

from logproof.checkers.environment.choices import Choices
from logproof.checkers.environment.event_loop.world import NoVerdict
from logproof.checkers.reference.scenes.catalogue import IN_ORDER
from logproof.checkers.reference.scenes.scene import Scene
from logproof.checkers.results.excuses import excuses
from logproof.checkers.results.violation import count_examined
from logproof.checkers.search.fault_sequences import Faults, FaultSequence, Offer, Played, faults_of, spread
from logproof.checkers.search.subject import Outcome
from logproof.checkers.simulator.scripted.cluster import Setup
from logproof.checkers.simulator.scripted.surroundings import OTHER_SYSTEM, setting
from logproof.checkers.simulator.scripted.under_faults import UNMET_EXPECTATIONS
from logproof.systems.apache_kafka.classes.assumptions import ASSUMPTIONS
from logproof.systems.apache_kafka.classes.build import KafkaBuild
from logproof.systems.apache_kafka.classes.jvm import DriverError
from logproof.systems.apache_kafka.classes.outcomes import Run
from logproof.systems.apache_kafka.clients.consumers import LOST
from logproof.systems.apache_kafka.scenarios.cluster import ClusterOnKafka
from logproof.systems.apache_kafka.scenarios.fault_points import FaultPoints
from logproof.systems.apache_kafka.scenarios.limits import NotOnKafka
from logproof.systems.apache_kafka.scenarios.stage import Stage
from logproof.systems.apache_kafka.scenarios.story import tell_run
from logproof.systems.apache_kafka.servers.assumptions import OF_SCENARIOS
from logproof.systems.apache_kafka.servers.recovery import WRITE

CLEANS_BY_HAND: Final = "it runs the cleaner at a chosen moment"
KEEPS_OLD_LISTS: Final = (
    "its second reassignment keeps a replica of the first one, as in the finding second-reassignment"
)
HAS_NO_POINT: Final = "Kafka sends none of its messages during its step, so it could get no fault"
LEFT_OUT: Final = {
    "isr-response": "its first send has no outcome yet when its second one is due",
    "late-reassignment": KEEPS_OLD_LISTS,
    "quick-reassignment": KEEPS_OLD_LISTS,
    "fenced-follower": HAS_NO_POINT,
    "new-topic-eager": HAS_NO_POINT,
    "former-coordinator-eager": HAS_NO_POINT,
    "controller-fail-over": "no request makes a controller resign",
    "failed-deletion": "it fails one chosen operation of a disk",
    "retention": CLEANS_BY_HAND,
    "compacted-batch": CLEANS_BY_HAND,
    "compacted-divergence": CLEANS_BY_HAND,
    "emptied-follower": CLEANS_BY_HAND,
    "missed-tombstone": CLEANS_BY_HAND,
    "compacted": CLEANS_BY_HAND,
    "removal": "Kafka keeps offsets for whole minutes",
    "transaction": "there is no program for the transactional processors",
}
"""The scenes that do not run on Kafka, by their names or their steps, and why."""
SCENES: Final = tuple(scene for scene in IN_ORDER if LEFT_OUT.keys().isdisjoint((scene.name, scene.step)))
WAIT_MS: Final = 500
"""How long a step of a scene waits. It is longer than each session and each request."""


class ScenePlayer:
    """Plays scenes in one JVM. Its methods raise DriverError."""

    def __init__(self, stage: Stage) -> None:
        self._stage = stage
        self._offers: dict[tuple[str, Faults], Sequence[Offer]] = {}

    def run_seed(self, choices: Choices) -> Outcome:
        sequence_number, place = divmod(choices.seed(), len(SCENES))
        play = partial(self.play, SCENES[place])
        return play(faults_of(play, sequence_number), is_judged=True).outcome

    def play(self, scene: Scene, faults: Faults, *, is_judged: bool) -> Played:
        """See `Play`."""
        if not is_judged and (scene.name, faults) in self._offers:
            return Played(Outcome(), self._offers[scene.name, faults])
        try:
            points = self._play_steps(scene, faults)
            self._offers[scene.name, faults] = in_mixed_order(points.offers)
            outcome = judge_scene(scene, points.cluster) if is_judged else Outcome()
        except (NoVerdict, NotOnKafka) as reason:
            raise DriverError(f"a run of the scene {scene.name} has no verdict: {reason}") from reason
        return Played(outcome, self._offers[scene.name, faults])

    def _play_steps(self, scene: Scene, faults: Faults) -> FaultPoints:
        """Under faults, a step that is not possible only ends the scene early."""
        started = list[FaultPoints]()

        def start(setup: Setup) -> ClusterOnKafka:
            cluster = self._stage.start(setup)
            cluster.is_directed = True
            cluster.wait_ms = WAIT_MS
            started.append(FaultPoints(cluster, faults, scene.apis))
            return cluster

        try:
            with setting(OTHER_SYSTEM, start):
                scene.script()
        except (*UNMET_EXPECTATIONS, NotOnKafka) as error:
            if not faults or not started:
                raise NoVerdict(f"without any fault, {error}") from error
        (points,) = started
        points.close()
        if points.waiting:
            raise NoVerdict(f"the run does not repeat, so this fault has not begun: {points.waiting[0]}")
        return points


def in_mixed_order(offers: Sequence[Offer]) -> list[Offer]:
    """The first few faults of a scene are of different kinds, and at different points."""
    by_fault = {offer.fault: offer for offer in offers}
    return [by_fault[sequence.faults[0]] for sequence in spread([FaultSequence((fault,)) for fault in by_fault])]


def judge_scene(scene: Scene, cluster: ClusterOnKafka) -> Outcome:
    with count_examined() as examined:
        cluster.heal()
    del examined[LOST]  # see `start_servers`
    del examined[WRITE]  # the producers of a scene send nothing after it
    for assumption in OF_SCENARIOS:  # a share counts among all runs
        excuses(assumption, is_broken=False)
    for name, has_excused in cluster.excuses.items():
        excuses(ASSUMPTIONS[name], has_excused)
    if not cluster.symptoms:
        return Outcome(None, examined)
    story = [*tell_run(cluster.kafka_run), f"in the scene {scene.name}"]
    failures = [
        Outcome(violation, reached=frozenset(filter(None, [finding])), size=len(story), story=story.copy)
        for violation, _, finding in cluster.symptoms
    ]
    return Outcome(None, examined).with_violations(failures)


@contextmanager
def start_scenes(build: KafkaBuild) -> Iterator[Run]:
    with closing(Stage(build)) as stage:
        yield ScenePlayer(stage).run_seed
