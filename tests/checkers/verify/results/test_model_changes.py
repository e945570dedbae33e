"""After an edit of the model, the checks that reach it run first, and the story names the changed function."""

from dataclasses import replace

import pytest

from logproof.checkers.host.cache_key.source_tree import Copy
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.search.report import report_failure
from logproof.checkers.search.seeds import run_seeds
from logproof.checkers.verify import fuzzing
from logproof.checkers.verify.check import CheckOutcome, FailingSeed, Reach
from logproof.checkers.verify.results.first_seeds import find_first_violation
from logproof.checkers.verify.results.model_changes import ModelChanges
from logproof.checkers.verify.results.runner import Result, groups_of

FILE = "model/a.py"
SOURCE = "LIMIT = 1\nclass Log:\n    def flush(self):\n        return 1\ndef other():\n    return 2\n"
FLUSH = f"{FILE}:Log.flush"
CHECKS = [fuzzing.check_of_seeds(name, range(20)) for name in ("placement", "batches", "cleaner", "producer")]


def changes_after(folder, source):
    """The changes since a pass in which `batches` has never reached `flush`, `cleaner` once, and `producer` always."""
    reaches = [{10: ()}, {10: (f"{FILE}:other",)}, {30: (FLUSH,), 50: (), 70: ()}, {10: (FLUSH,)}]
    results = [
        Result(check, CheckOutcome("holds", "", figures={"runs": 20}, reach=Reach(check.run.args[0], seeds)), seconds=1)
        for check, seeds in zip(CHECKS, reaches, strict=True)
    ]
    ModelChanges(folder, {FILE: Copy(SOURCE.encode(), "")}).remember(results, has_passed_all=True)
    return ModelChanges(folder, {FILE: Copy(source.encode(), "")})


def order_of(checks):
    return [check.name for group in groups_of(checks, kept=None) for check in group]


def test_the_fuzzers_that_reach_a_changed_function_come_first_and_get_extra_seeds(tmp_path):
    changes = changes_after(tmp_path, SOURCE.replace("return 1", "return 3"))
    assert changes.functions == {FLUSH}
    assert order_of(changes.aim(CHECKS, has_extra_seeds=True)) == [
        "fuzz-producer-0", "fuzz-cleaner-0", "fuzz-producer-20000", "fuzz-cleaner-20000", "fuzz-placement-0",
        "fuzz-batches-0",
    ]  # fmt: skip


def test_a_changed_constant_concerns_all_that_reach_its_file(tmp_path):
    aimed = changes_after(tmp_path, SOURCE.replace("LIMIT = 1", "LIMIT = 2")).aim(CHECKS, has_extra_seeds=False)
    assert [check.urgency > 0 for check in aimed] == [False, True, True, True]


def test_a_comment_changes_nothing(tmp_path):
    changes = changes_after(tmp_path, SOURCE.replace("return 1", "return 1  # one"))
    assert changes.aim(CHECKS, has_extra_seeds=True) == CHECKS


def test_a_recorded_seed_names_the_functions_of_the_model_that_it_runs():
    outcome = fuzzing.fuzz("client-metadata", range(20))
    assert "model/client/metadata.py:ClientMetadata.update" in outcome.reach.functions_by_seed[1]
    assert replace(outcome, reach=None).verdict == "holds"


@pytest.mark.parametrize(
    ("fuzzer", "bug", "function"),
    [
        ("client-metadata", "metadata_forgotten", "model/client/metadata.py:ClientMetadata.update"),
        pytest.param(
            "replication",
            "high_watermark_is_furthest",
            "model/cluster/replica.py:Replica.next_high_watermark",
            marks=pytest.mark.slow,
        ),
    ],
)
def test_a_story_begins_with_the_changed_function_and_its_step(fuzzer, bug, function):
    subject = FUZZERS[fuzzer].with_bug(bug)
    first, heading, *_ = report_failure(subject, run_seeds(subject, range(9)).failure, changed={function, FLUSH}).story
    assert first.startswith(f"changed: {function.partition(':')[2]} (model/")
    assert first.endswith(f"which last ran in step {heading.split()[0]}")


def test_the_first_seeds_are_those_that_reach_the_change(tmp_path, monkeypatch):
    changes = changes_after(tmp_path, SOURCE.replace("return 1", "return 3"))
    producer = FUZZERS["producer"]
    monkeypatch.setitem(
        FUZZERS, "producer", replace(producer, run=lambda choices, _: producer.run(choices, producer.control))
    )
    assert find_first_violation(changes, frozenset({"CLI-1"}), seconds_max=20).outcome.failing_seed.fuzzer == "producer"
    assert find_first_violation(changes, frozenset({"PART-4"}), seconds_max=20) is None


@pytest.mark.parametrize(("internal", "told"), [({"producer"}, "cleaner"), ({"producer", "cleaner"}, "producer")])
def test_a_violation_at_an_internal_topic_is_told_only_if_there_is_no_other(tmp_path, monkeypatch, internal, told):
    def fail(name, seeds):
        seed = FailingSeed(name, seeds.start, "rule", is_at_internal_topic=name in internal)
        return CheckOutcome("violated", "", "broken", failing_seed=seed)

    changes = changes_after(tmp_path, SOURCE.replace("return 1", "return 3"))
    monkeypatch.setattr(fuzzing, "fuzz", fail)
    guarantees = FUZZERS["producer"].guarantees | FUZZERS["cleaner"].guarantees
    assert find_first_violation(changes, guarantees, seconds_max=20).outcome.failing_seed.fuzzer == told


def test_the_first_seeds_are_not_repeated_for_a_model_that_has_passed_them(tmp_path):
    changes = changes_after(tmp_path, SOURCE.replace("return 1", "return 3"))
    changes.remember_first_seeds(frozenset({"CLI-1"}))
    assert [changes.needs_first_seeds(frozenset({name})) for name in ("CLI-1", "LOG-6")] == [False, True]


def test_a_first_seed_that_never_ends_is_interrupted(tmp_path, monkeypatch):
    def run_for_ever(_choices, _bug):
        while True:
            pass

    changes = changes_after(tmp_path, SOURCE.replace("return 1", "return 3"))
    monkeypatch.setitem(FUZZERS, "producer", replace(FUZZERS["producer"], run=run_for_ever))
    assert find_first_violation(changes, frozenset({"CLI-1"}), seconds_max=0.1) is None


@pytest.mark.slow
def test_the_fuzzer_of_an_edited_component_runs_first_even_with_an_empty_cache(tmp_path, monkeypatch):
    changes = ModelChanges(tmp_path, {})
    changes.functions = {"model/cluster/controller.py:Controller.reassign"}
    elections = FUZZERS["elections"]
    faulty = replace(elections, run=lambda choices, _: elections.run(choices, elections.control))
    monkeypatch.setitem(FUZZERS, "elections", faulty)
    failure = find_first_violation(changes, frozenset({"REP-7"}), seconds_max=600)
    assert failure.outcome.failing_seed.fuzzer == "elections"
