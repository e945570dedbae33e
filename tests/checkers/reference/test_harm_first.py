"""A report names the harm: a run goes on after a rule on timing, and its story has no raw bytes."""

from functools import partial

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.host.files.json_input import JsonFile
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.reference.harness import run_driver
from logproof.checkers.results.batch_bytes import without_batch_bytes
from logproof.checkers.results.violation import Property, describe_difference
from logproof.checkers.search.report import report_failure
from logproof.checkers.search.saved import read_choices
from logproof.checkers.search.seeds import run_seeds, run_seeds_to_harm
from logproof.checkers.search.story import number_steps
from logproof.checkers.search.subject import Outcome, Subject
from logproof.model.cluster.replica import Replica
from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.record import Record
from logproof.simulator import start_cluster

SAFE = Property("REP-1", "safe", "nothing is lost")
IN_TIME = Property("QUE-2", "in_time", "nothing is late", supports="QUE-2.latency")


def driver_that_breaks(*rules):
    class Driver:
        def __init__(self, harness):
            self.log_step = harness.log_step

        def run(self):
            for rule in rules:
                self.log_step("a step")
                rule.require(holds=False, found="it is wrong")

    return Driver


@pytest.mark.parametrize(
    ("rules", "reported", "steps"),
    [
        ((IN_TIME, IN_TIME, SAFE), "safe", 3),
        ((SAFE, IN_TIME), "safe", 1),
        ((IN_TIME, IN_TIME), "in_time", 1),
        ((IN_TIME, None), "in_time", 1),  # the driver itself fails after the delay
        ((IN_TIME,) * 1000 + (SAFE,), "in_time", 1),
    ],
)
def test_a_driver_goes_on_to_the_harm(rules, reported, steps):
    outcome = run_driver(driver_that_breaks(*rules), choices_from_seed(0), bug=None)
    assert (outcome.violation.property, outcome.size) == (reported, steps)
    assert outcome.story()[0].startswith(f"{steps} step")


def test_a_saved_run_that_was_only_late_still_replays_although_it_goes_on_to_harm():
    subject = Subject("toy", partial(run_driver, driver_that_breaks(IN_TIME, SAFE), bug=None))
    run = {
        "fuzzer": "toy",
        "options": {},
        "seed": 0,
        "property": "in_time",
        "violation": {},
        "story": [],
        "choices": {},
    }
    saved = read_choices(JsonFile("run.json", {"format": "logproof-choices", "version": 1} | run))
    assert saved.replay(subject).violation.property == "in_time"


def test_a_cluster_goes_on_to_the_harm():
    cluster = start_cluster("orders", bug="high_watermark_is_furthest")
    cluster.state.report(IN_TIME.violated("it is late"))
    cluster.run_for(100)
    cluster.send(wait=False)
    cluster.heal()
    assert not cluster.violation.is_about_progress
    assert cluster.violations[-1].property == "in_time"


def test_later_seeds_look_for_the_harm():
    def run(choices):
        rule = {1: IN_TIME, 3: SAFE}.get(choices.seed())
        return Outcome(rule and rule.violated("it is wrong"))

    assert [run_seeds_to_harm(Subject("toy", run), range(end)).failure.seed for end in (3, 9)] == [1, 3]


def test_a_deletion_above_the_high_watermark_names_its_clause_in_a_story_without_bytes(monkeypatch):
    monkeypatch.setattr(Replica, "delete_before", lambda replica, _: replica.log.delete_before(replica.log.end_offset))
    subject = FUZZERS["brokers"].with_bug()
    report = report_failure(subject, run_seeds(subject, range(60)).failure, budget=1)
    assert report.violation.clause == "LOG-7.bound"
    assert "\\x00" not in "".join(report.lines())


def test_only_the_bytes_of_batches_are_replaced():
    first, second = (encode(Batch(5, [Record(5, 0, key, b"'"), Record(6, 0, key, b'"')])) for key in (b"a", b"b"))
    assert without_batch_bytes(f"({first!r}, 1)").startswith(f"(<batch of 2 records at offset 5, {len(first)} bytes #")
    assert without_batch_bytes(repr(first)) != without_batch_bytes(repr(second))
    assert "and further batches" in without_batch_bytes(repr(first + second))
    assert without_batch_bytes(repr(b"k" * 100)) == repr(b"k" * 100)
    assert "<batch of 2 records" in number_steps([f"append {first!r}"])[1]
    assert "<batch of 2 records" in describe_difference(first, second)
