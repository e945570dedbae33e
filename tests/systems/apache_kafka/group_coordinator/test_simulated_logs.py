"""Apache Kafka's coordinator knows the same as ours after it has read the logs of simulated brokers (marker `real`)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.reference.rebalancing.mapping.consumer_oracle import PARTITIONS
from logproof.systems.apache_kafka.group_coordinator.compaction import Compaction, compact, load
from logproof.systems.apache_kafka.group_coordinator.consumers import GROUP, TOPIC
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import KafkaCoordinator
from logproof.systems.apache_kafka.group_coordinator.search import finding_of
from logproof.systems.kafka_install import installed_jars, java
from tests.systems.apache_kafka.group_coordinator.simulated_logs import differences, simulated_logs

SEEDS, EVENTS, COMPACTIONS = 30, 1000, 12
pytestmark = pytest.mark.real


@pytest.fixture(scope="module")
def coordinator() -> Iterator[KafkaCoordinator]:
    """A process with the coordinator."""
    installed_jars(), java()
    with KafkaCoordinator({TOPIC: PARTITIONS}) as running:
        yield running


def test_kafka_understands_the_logs_of_simulated_coordinators(coordinator: KafkaCoordinator) -> None:
    """Whatever is compacted. Only `unloadable-offsets` may be in the way."""
    counts = Counter[str]()
    for seed in range(SEEDS):
        choices = choices_from_seed(seed)
        for log in simulated_logs(seed, EVENTS):
            whole = load(coordinator, log.batches, GROUP)
            assert (whole.failed_at, differences(log.state, dict(whole.state))) == (None, [])
            for _ in range(COMPACTIONS):
                start = choices.choose(len(log.batches), "begin of the stretch")
                end = start + 1 + choices.choose(len(log.batches) - start, "length of the stretch")
                loaded = load(
                    coordinator, compact(log.batches, Compaction(start, end, removes_tombstones=False)), GROUP
                )
                if loaded.failed_at is None:
                    assert differences(log.state, dict(loaded.state)) == []
                counts["same" if loaded.failed_at is None else str(finding_of(loaded.error))] += 1
    assert set(counts) <= {"same", "unloadable-offsets"}
    assert counts["same"] > SEEDS * COMPACTIONS


def test_another_offset_is_a_difference(coordinator: KafkaCoordinator) -> None:
    log = next(log for seed in range(SEEDS) for log in simulated_logs(seed, EVENTS) if log.state["offsets"])
    loaded = dict(load(coordinator, log.batches, GROUP).state)
    assert differences(log.state | {"offsets": {"t-0": "1 at 1"}}, loaded) == ["offsets"]
