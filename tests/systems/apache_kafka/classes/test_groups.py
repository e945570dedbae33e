"""A group of the reference, with Apache Kafka's harmful rules switched on, responds as one of Kafka 4.4.0 does."""

from dataclasses import fields, replace

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.systems.apache_kafka.group_coordinator.consumers import PARTITIONS, TOPIC
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import KafkaCoordinator
from tests.systems.apache_kafka.classes import groups_in_lock_step as lock_step
from tests.systems.apache_kafka.classes.groups_in_lock_step import KAFKA_RULES, ReferenceGroup, Step, run_on_kafka
from tests.systems.apache_kafka.classes.traces import read_trace, write_trace

RUNS = 1_220
RECORDED_RUNS = 240
NOT_IN_THE_RECORDING = "inherited_partitions_lack_epoch"
"""No recorded run has the commit that this rule decides. The finding inherited-commit shows it on a real broker."""
RULES = [
    field.name
    for field in fields(KAFKA_RULES)
    if getattr(KAFKA_RULES, field.name) and field.name != NOT_IN_THE_RECORDING
]


def differences(runs):
    """The first step of each run at which the reference responds otherwise."""
    for is_modern, steps in runs:
        group = ReferenceGroup(is_modern=is_modern)
        differing = (step for number, step in enumerate(steps) if group.perform(number, step) != step.responses)
        yield from filter(None, [next(differing, None)])


@pytest.fixture(scope="module")
def recorded():
    return read_trace("groups", tuple[bool, list[Step]])


def test_the_reference_repeats_the_recorded_responses(recorded):
    assert len(recorded) == RECORDED_RUNS
    assert list(differences(recorded)) == []


@pytest.mark.parametrize("rule", RULES)
def test_kafka_has_each_of_the_rules(recorded, rule, monkeypatch):
    monkeypatch.setattr(lock_step, "KAFKA_RULES", replace(KAFKA_RULES, **{rule: False}))
    assert next(differences(recorded), None) is not None


@pytest.mark.real
def test_the_coordinators_run_in_lock_step(kafka_build, request):
    """With --rewrite-scenarios, it records the trace again."""
    with KafkaCoordinator({TOPIC: PARTITIONS}, lock_step.KAFKA_SETTINGS, kafka_build) as kafka:
        runs = [
            (is_modern, list(run_on_kafka(kafka, choices_from_seed(seed), is_modern=is_modern)))
            for seed, is_modern in enumerate((False, True) * (RUNS // 2))
        ]
    assert sum(step.event.api not in lock_step.OTHER_EVENTS for _, steps in runs for step in steps) >= 50_000
    assert list(differences(runs)) == []
    if request.config.getoption("--rewrite-scenarios"):
        write_trace("groups", runs[:RECORDED_RUNS])
