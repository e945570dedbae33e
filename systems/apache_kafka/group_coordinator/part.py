"""The part `groups`. A seed has runs of mixed groups, subscriptions, patterns, classic groups and random requests."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Final

from logproof.checkers.environment.choices import Choices
from logproof.checkers.reference.harness import Harness
from logproof.checkers.results.violation import PropertyViolated
from logproof.checkers.search.subject import Outcome
from logproof.systems.apache_kafka.classes.build import KafkaBuild
from logproof.systems.apache_kafka.classes.outcomes import Run, combine, observe, run_with_short_story
from logproof.systems.apache_kafka.group_coordinator.checked_coordinator import (
    CheckedCoordinator,
)
from logproof.systems.apache_kafka.group_coordinator.classic.run import ClassicRun
from logproof.systems.apache_kafka.group_coordinator.consumers import PARTITIONS, TOPIC
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import CoordinatorCrash, KafkaCoordinator
from logproof.systems.apache_kafka.group_coordinator.patterns import Patterns
from logproof.systems.apache_kafka.group_coordinator.schema_requests import GroupRequests
from logproof.systems.apache_kafka.group_coordinator.subject import THROWS_NOTHING, run_consumers
from logproof.systems.apache_kafka.group_coordinator.subscriptions import KafkaSubscriptions

CLASSIC_RUNS: Final = 2


@contextmanager
def start_groups(build: KafkaBuild) -> Iterator[Run]:
    def run(choices: Choices) -> Outcome:
        outcomes = [
            run_consumers(checked, choices),
            run_with_short_story(partial(run_subscriptions, plain), choices),
            run_with_short_story(partial(run_patterns, plain), choices),
        ]
        outcomes += [run_with_short_story(partial(run_classic_group, plain), choices) for _ in range(CLASSIC_RUNS)]
        outcomes.append(run_with_short_story(partial(run_group_requests, plain), choices))
        return combine(outcomes)

    topics = {TOPIC: PARTITIONS}
    with CheckedCoordinator(topics, build=build) as checked, KafkaCoordinator(topics, build=build) as plain:
        yield run


def run_subscriptions(coordinator: KafkaCoordinator, choices: Choices) -> Outcome:
    steps: list[object] = []
    driver = KafkaSubscriptions(Harness(choices, None, steps.append), coordinator)
    return observe(partial(run_without_crash, driver.run), steps, lambda _violation: None)


def run_patterns(coordinator: KafkaCoordinator, choices: Choices) -> Outcome:
    steps: list[object] = []
    driver = Patterns(Harness(choices, None, steps.append), coordinator)
    return observe(partial(run_without_crash, driver.run), steps, lambda _violation: driver.finding)


def run_classic_group(coordinator: KafkaCoordinator, choices: Choices) -> Outcome:
    steps: list[object] = []
    driver = ClassicRun(Harness(choices, None, steps.append), coordinator)
    return observe(partial(run_without_crash, driver.run), steps, lambda _violation: None)


def run_group_requests(coordinator: KafkaCoordinator, choices: Choices) -> Outcome:
    steps: list[object] = []
    driver = GroupRequests(Harness(choices, None, steps.append), coordinator)
    return observe(partial(run_without_crash, driver.run), steps, lambda _violation: None)


def run_without_crash(run: Callable[[], None]) -> None:
    try:
        run()
    except CoordinatorCrash as crash:
        raise PropertyViolated(THROWS_NOTHING.violated(f"{crash} in {crash.place}")) from crash
