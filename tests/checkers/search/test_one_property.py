"""A new rule that is violated first does not hide the property that a user or a saved run asks about."""

import json
from functools import partial
from operator import eq

import pytest

from logproof.checkers.host.files.json_input import read_json
from logproof.checkers.reference.harness import run_driver
from logproof.checkers.results.violation import Property
from logproof.checkers.search.one_property import looking_for
from logproof.checkers.search.report import report_failure
from logproof.checkers.search.saved import read_choices
from logproof.checkers.search.seeds import run_seeds
from logproof.checkers.search.subject import Subject

EARLY, LATE, KEPT = (Property("LOG-1", name, "it holds") for name in ("early", "late", "kept"))


class Driver:
    """Violates two rules."""

    def __init__(self, harness):
        self.harness = harness

    def run(self):
        for rule in EARLY, KEPT, LATE:
            self.harness.log_step(f"the step of {rule.name}")
            rule.require(rule is KEPT, "it does not")
        raise LookupError("the driver has relied on these rules")


SUBJECT = Subject("two faults", lambda choices: run_driver(Driver, choices, None))


@pytest.mark.parametrize(("wanted", "found"), [("early", "early"), ("late", "late"), ("kept", "early")])
def test_a_run_goes_on_to_the_wanted_property(wanted, found):
    assert run_seeds(looking_for(partial(eq, wanted), SUBJECT), [0]).failure.violation.property == found


def test_the_story_and_the_saved_run_get_as_far(tmp_path):
    subject = looking_for(partial(eq, "late"), SUBJECT)
    report = report_failure(subject, run_seeds(subject, [0]).failure)
    assert "the step of late" in json.loads(report.file_text)["story"][-1]
    report.save(tmp_path / "run.json")
    assert read_choices(read_json(tmp_path / "run.json")).replay(SUBJECT).violation.property == "late"
