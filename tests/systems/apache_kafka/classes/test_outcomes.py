"""A rule that Kafka's classes share with a fuzzer of the reference keeps the name that users know."""

import pytest

from logproof.checkers.results.violation import Property, PropertyViolated, count_examined
from logproof.systems.apache_kafka.classes.outcomes import reporting_as

SHARED = Property("GRP-5", "shared", "a rule of the fuzzer")
KNOWN = Property("GRP-3.back", "known", "the same rule, as users know it")
OTHER = Property("GRP-4", "other", "a rule with one name")


@pytest.mark.parametrize(("broken", "reported"), [(SHARED, KNOWN), (OTHER, OTHER)])
def test_a_rule_is_counted_and_violated_under_its_known_name(broken, reported):
    def run():
        with reporting_as({SHARED: KNOWN}):
            SHARED.count(2)
            OTHER.count(2)
            broken.require(holds=False, found="it is wrong")

    with count_examined() as examined, pytest.raises(PropertyViolated) as raised:
        run()
    assert raised.value.violation == reported.violated("it is wrong")
    assert examined == {KNOWN: 2, OTHER: 2} | {reported: 3}
