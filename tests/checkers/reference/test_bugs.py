"""A bug whose saved run no longer shows it is found again, but only by a run that the bug has made fail."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from logproof.checkers.reference import bugs
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.reference.replication.checks.replicas import Replicas
from logproof.checkers.results.violation import Property
from logproof.checkers.search.subject import Outcome
from logproof.checkers.simulator.plan import Plan, PlannedEvent
from logproof.checkers.simulator.saved.file import known_run
from logproof.checkers.simulator.shrinking.repair import exchange, fit, without_bug
from logproof.model.cluster import events

NAME = "high_watermark_is_furthest"


def bug_named(name):
    return next(bug for bug in bugs.all_bugs() if bug.name == name)


@pytest.fixture
def change_events(tmp_path, monkeypatch):
    """Gives the bug a copy of its saved run with other events. The runs of the bugs of its property are copied, too."""
    bug = bug_named(NAME)
    for other in bugs.all_bugs():
        if other.breaks == bug.breaks:
            (tmp_path / other.path.name).write_text(other.path.read_text())
    monkeypatch.setattr(bugs, "KNOWN_RUNS", tmp_path)

    def change(function):
        saved = json.loads(bug.path.read_text())
        bug.path.write_text(json.dumps(saved | {"events": function(saved["events"])}))
        return bug

    return change


def test_brokers_change_places_and_partitions_do_not():
    assert exchange(PlannedEvent(events.Fetch(partition=1, follower=1)), 1, 2).event == events.Fetch(
        partition=1, follower=2
    )


def test_an_impossible_event_becomes_the_message_that_is_on_its_way():
    election = events.Elect(0, 1), events.ReadMetadata(1, 1), events.ReadMetadata(2, 1), events.Fetch(0, 2)
    steps = tuple(map(PlannedEvent, (*election, events.ServeFetch(0, 3))))
    assert fit(Plan(known_run(NAME).read_plan().system, steps)).steps[-1].event == events.ServeFetch(0, 2)


def test_a_bug_is_switched_off_in_the_settings():
    system = known_run(NAME).read_plan().system
    assert (f"{NAME}=True" in repr(system), f"{NAME}=True" in repr(without_bug(system, NAME))) == (True, False)


def test_events_that_also_fail_without_the_bug_do_not_count(monkeypatch):
    assert bug_named(NAME).repair_events() is not None
    monkeypatch.setattr(bugs, "without_bug", lambda system, _name: system)
    monkeypatch.setattr(bugs, "REPAIRS_MAX", 1)
    assert bug_named(NAME).repair_events() is None


def test_a_seed_that_also_fails_without_the_bug_does_not_count(monkeypatch):
    bug = bug_named("elr_index_is_stale")
    monkeypatch.setattr(bugs, "ROUNDS_MAX", 5)
    assert bug.find_again().violation.property == bug.breaks
    fuzzer = FUZZERS["elections"]
    monkeypatch.setitem(FUZZERS, "elections", replace(fuzzer, run=lambda choices, _: fuzzer.run(choices, bug.name)))
    assert bug.find_again() is None


def test_the_run_of_another_bug_never_stands_in(change_events, monkeypatch):
    monkeypatch.setattr(bugs, "ROUNDS_MAX", 0)
    assert change_events(lambda saved: saved[-1:]).find_again() is None
    assert change_events(lambda _: []).find_again() is None


def test_a_broken_check_is_not_hidden_by_the_violation_of_another_property(monkeypatch):
    monkeypatch.setattr(Replicas, "check_members", lambda *_: None)
    monkeypatch.setattr(bugs.SavedBugRun, "runs_to_try", lambda _: [(0, FUZZERS["replication"].with_bug(NAME), 0)])
    monkeypatch.setattr(bugs, "REPAIRS_MAX", 1)
    assert bug_named(NAME).search_seeds(takes_any_property=True).violation.check == "spec"
    assert bug_named(NAME).find_again() is None


@pytest.mark.parametrize(("guarantee", "name"), [("REP-8", "the_controller_decides"), ("REP-1", "another_property")])
def test_the_search_ends_at_the_first_seed_that_fails_without_the_bug(guarantee, name, monkeypatch):
    injected = []

    def fail(_choices, bug):
        injected.append(bug)
        return Outcome(Property(guarantee, name, "nothing fails").violated("the model is wrong"))

    monkeypatch.setitem(FUZZERS, "elections", replace(FUZZERS["elections"], run=fail))
    assert bug_named("elr_index_is_stale").search_seeds() is None
    assert injected == ["elr_index_is_stale", None]
