"""The public `start_cluster`, which starts the reference or Apache Kafka. It imports the latter only on demand."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from logproof.checkers.simulator.scripted import cluster as scripted
from logproof.checkers.simulator.scripted.argument_types import checks_types
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster, Setup
from logproof.checkers.simulator.scripted.surroundings import DEFAULT_KAFKA, OTHER_SYSTEM, setting
from logproof.model.protocol import Topic


def start_on_kafka(kafka: str, setup: Setup) -> object:
    from logproof.systems.apache_kafka.scenarios.stage import stage_for  # noqa: PLC0415 - see the module

    return stage_for(kafka).start(setup)


@checks_types
def start_cluster(  # noqa: PLR0913 - each is one feature
    *topics: Topic | str,
    seed: int = 0,
    instance_ids: Sequence[int] | None = (),
    late_members: int = 0,
    by_hand: bool = False,
    topic_settings: Mapping[str, object] | None = None,
    broker_settings: Mapping[str, object] | None = None,
    producer_settings: Mapping[str, object] | None = None,
    consumer_settings: Mapping[str, object] | None = None,
    group_settings: Mapping[str, object] | None = None,
    kafka: str | Path | None = None,
    **options: Any,
) -> ScriptedCluster:
    """A cluster whose partitions have leaders, and whose group is stable. Raises ValueError for what it can't have.

    Use it in a `with` statement, whose end heals the run and raises AssertionError unless it holds. The specs follow
    each step. The topics and the further options are those of `cluster_with`. With `instance_ids`, the members are
    static. The last `late_members` of the members wait for `start_member`. With `by_hand`, consumers and members
    get records only through `poll`. The settings replace those of `cluster_with`, and may have Kafka's names, as in
    `consumer_settings={"session.timeout.ms": 1000}`.

    With `kafka`, which is an installed version such as "4.4.0" or the folder of a build, the cluster consists of Apache
    Kafka's own servers and Java clients in virtual time. What they can't do raises `unittest.SkipTest` with the reason.
    """
    kafka = DEFAULT_KAFKA.get() if kafka is None else kafka
    with setting(OTHER_SYSTEM, OTHER_SYSTEM.get() if kafka is None else partial(start_on_kafka, str(kafka))):
        return scripted.start_cluster(
            *topics,
            seed=seed,
            instance_ids=instance_ids,
            late_members=late_members,
            by_hand=by_hand,
            topic_settings=topic_settings,
            broker_settings=broker_settings,
            producer_settings=producer_settings,
            consumer_settings=consumer_settings,
            group_settings=group_settings,
            **options,
        )
