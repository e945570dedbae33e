"""The account of records finds each drawn mistake and accuses no right program, on the reference and on Kafka."""

import pytest

from tests.checkers.account.drawn_mistakes import ANOMALIES, KAFKA, expected_verdicts, read_verdicts, verdicts_of
from tests.systems.apache_kafka.scenarios.conftest import on_kafka  # noqa: F401 - a fixture

pytestmark = pytest.mark.ignores_notes
OF_KAFKA = read_verdicts()
SEEDS_IN_CI = 2 * len(ANOMALIES)


@pytest.mark.parametrize(
    "seed", [seed if seed < SEEDS_IN_CI else pytest.param(seed, marks=pytest.mark.deep) for seed in range(200)]
)
def test_a_program_has_the_verdict_of_its_label(seed):
    assert verdicts_of(seed) == expected_verdicts(seed)


def test_kafka_has_given_the_same_verdicts():
    assert {seed: expected_verdicts(seed) for seed in range(3 * SEEDS_IN_CI)} == OF_KAFKA


@pytest.mark.real
@pytest.mark.usefixtures("on_kafka")
@pytest.mark.parametrize("seed", [0, 1, 5, 7, 9])
def test_kafka_gives_the_stored_verdicts(seed):
    assert verdicts_of(seed, KAFKA) == OF_KAFKA[seed]
