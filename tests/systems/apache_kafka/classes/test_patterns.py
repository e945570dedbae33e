"""The runs with patterns show the finding unmatched-pattern, and nothing else."""

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import KafkaCoordinator
from logproof.systems.apache_kafka.group_coordinator.part import run_patterns

pytestmark = pytest.mark.real
PACKAGE = "org.apache.kafka.coordinator.group"
FIRST_RESULT_IS_A_CHANGE = {
    "class": f"{PACKAGE}.GroupMetadataManager",
    "method": "handleRegularExpressionsResult",
    "call": "equals",
    "code": f"$_ = $0 != {PACKAGE}.modern.consumer.ResolvedRegularExpression.EMPTY.topics() && $proceed($$);",
}


def causes_of_violations(build):
    with KafkaCoordinator({"t": 3}, build=build) as coordinator:
        outcomes = [run_patterns(coordinator, choices_from_seed(seed)) for seed in range(500)]
    return {min(outcome.reached, default="new") for outcome in outcomes if outcome.violation}


def test_the_finding_explains_each_violation(kafka_build):
    assert causes_of_violations(kafka_build) == {"unmatched-pattern"}


def test_the_proposed_change_leaves_no_violation(agent):
    with agent.applying([FIRST_RESULT_IS_A_CHANGE]):
        assert causes_of_violations(agent.build) == set()
