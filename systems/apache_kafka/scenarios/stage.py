"""The JVM in which scenarios run one after the other. It stays warm until the process ends."""

import atexit
from contextlib import suppress
from functools import cache

from logproof.checkers.simulator.scripted.cluster import DIRECTOR, Setup
from logproof.checkers.simulator.scripted.not_on_kafka import NotOnKafka
from logproof.systems.apache_kafka.classes.build import KafkaBuild, find_build
from logproof.systems.apache_kafka.classes.jvm import DriverError
from logproof.systems.apache_kafka.scenarios.cluster import ClusterOnKafka
from logproof.systems.apache_kafka.scenarios.layout import Layout
from logproof.systems.apache_kafka.scenarios.run import KafkaRun
from logproof.systems.apache_kafka.servers.runner import Servers
from logproof.systems.event_loop.world import NoVerdict


class Stage:
    """A cluster runs until the next one starts, so that a test can look at it after its `with`."""

    def __init__(self, build: KafkaBuild) -> None:
        """Raises DriverError."""
        self.servers = Servers(build)
        self.cluster: ClusterOnKafka | None = None
        self._is_clean = True
        """False while the JVM may have processes that belong to no cluster."""

    def start(self, setup: Setup, *, assigns_at_once: bool = True) -> ClusterOnKafka:
        """Without `assigns_at_once`, KIP-848 has Kafka's own interval of assignments.

        Raises NotOnKafka and DriverError.
        """
        if DIRECTOR.get() is not None:
            raise NotOnKafka("the search of all orders and faults is only for the reference cluster")
        layout = Layout(setup, self.servers.release, assigns_at_once=assigns_at_once)
        self._clear()
        try:
            self.cluster = ClusterOnKafka(
                KafkaRun(self.servers, layout), setup.allow, sends_may_fail=setup.sends_may_fail
            )
            self.cluster.start(setup.late_members)
        except (NoVerdict, TimeoutError) as reason:
            story = "" if self.cluster is None else f"\n{self.cluster.describe_run()}"
            raise DriverError(f"the cluster does not start on {self.servers.build}: {reason}{story}") from reason
        return self.cluster

    def _clear(self) -> None:
        if self.cluster is not None:
            with suppress(NoVerdict):
                self.cluster.give_way()
                self._is_clean = True
        if not self._is_clean:
            self.servers.renew()
        self.cluster = None
        self._is_clean = False

    def close(self) -> None:
        self.servers.close()


@cache
def stage_for(kafka: str) -> Stage:
    """The stage of a version or of a folder. Raises UserError if there is no such build, or no Java."""
    stage = Stage(find_build(kafka))
    atexit.register(stage.close)
    return stage
