"""The one runner, on a toy: a counter that overflows when two large amounts follow a reset."""

import json
from dataclasses import replace

import pytest

from logproof.checkers.host.files.json_input import JsonFile, read_json
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.verdict import UserError
from logproof.checkers.results.violation import Property
from logproof.checkers.search.choice_case import shrink
from logproof.checkers.search.saved import read_choices, save, to_json
from logproof.checkers.search.scripts import choices_from_script
from logproof.checkers.search.seeds import run_seeds
from logproof.checkers.search.subject import Outcome, Subject
from tests.command_line import logproof, logproof_json

FITS = Property("LOG-1", "counter_fits", "the counter never overflows")


def run_counter(choices):
    steps = []
    large_amounts = None
    while len(steps) < 100 and (step := choices.choose(4, "step", (1, 300, 300, 30))):
        if step == 1:
            steps.append(f"read {choices.choose(9, 'reader')}")
        elif step == 2:
            amount = choices.choose(100, "amount")
            steps.append(f"add {amount}")
            if amount >= 80 and large_amounts is not None:
                large_amounts += 1
        else:
            steps.append("reset")
            large_amounts = 0
        if large_amounts == 2:
            return Outcome(FITS.violated("it overflows"), size=len(steps), story=lambda: steps)
    return Outcome(examined={FITS: len(steps)})


COUNTER = Subject("counter", run_counter)


@pytest.mark.parametrize("first_seed", range(0, 50, 10))
def test_a_failure_shrinks_to_the_simplest_one_and_repeats_from_its_file(first_seed, tmp_path):
    failure = shrink(COUNTER, run_seeds(COUNTER, range(first_seed, 100)).failure)
    save(COUNTER, failure, tmp_path / "run.json")
    outcome = read_choices(read_json(tmp_path / "run.json")).replay(COUNTER)
    assert outcome.violation == failure.violation
    assert outcome.story() == ["reset", "add 80", "add 80"]


def test_shrinking_keeps_to_its_budget():
    runs = []
    counting = replace(COUNTER, run=lambda choices: runs.append(1) or run_counter(choices))
    shrink(counting, run_seeds(COUNTER, range(100)).failure, runs_max=7)
    assert len(runs) == 7


@pytest.mark.parametrize(
    ("outcome", "verdict"),
    [
        (Outcome(examined={FITS: 1}), "holds"),
        (Outcome(examined={FITS: 0}), "unknown"),
        (Outcome(examined={FITS: 1}, not_examined=(NotExamined("the end", "a limit"),)), "unknown"),
        (Outcome(FITS.violated("it overflows")), "violated"),
    ],
    ids=["examined", "idle", "gap", "violation"],
)
def test_runs_hold_only_for_what_they_have_examined(outcome, verdict):
    assert run_seeds(Subject("constant", lambda _: outcome), range(3)).verdict == verdict


def test_a_script_takes_no_alternative_that_a_seed_could_not():
    choices = choices_from_script({"fault": [9, 2]})
    assert [choices.choose(4, "fault", (0, 1, 0, 1)) for _ in range(3)] == [3, 1, 1]


@pytest.mark.parametrize(
    ("change", "error"),
    [({"version": 4}, "version = 4: a newer logproof"), ({"choices": {"step": [-1]}}, r"choices.step\[0\] = -1")],
)
def test_a_wrong_file_is_refused_with_the_place(change, error):
    content = json.loads(to_json(COUNTER, run_seeds(COUNTER, range(100)).failure))
    with pytest.raises(UserError, match=error):
        read_choices(JsonFile("run.json", content | change))


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({}, "the violation is gone from this run"),
        ({"fuzzer_version": "older"}, "the fuzzer client-metadata has changed"),
        ({"logproof": "0.11.0"}, "logproof 0.11.0 has saved it"),
        ({"options": {"bug": "metadata_forgotten"}, "choices": {}}, "metadata_forgotten is still injected"),
    ],
)
def test_a_run_that_passes_now_says_why_and_prints_its_stored_story(change, reason, tmp_path):
    subject = FUZZERS["client-metadata"].with_bug("metadata_forgotten")
    content = json.loads(to_json(subject, run_seeds(subject, range(9)).failure))
    (tmp_path / "run.json").write_text(json.dumps(content | {"options": {"bug": None}} | change))
    code, lines = logproof("replay", tmp_path / "run.json")
    assert (code, reason in " ".join(lines), content["story"][1] in lines) == (2, True, True)


def test_a_file_of_version_1_still_opens():
    content = json.loads(to_json(COUNTER, run_seeds(COUNTER, range(100)).failure)) | {"version": 1}
    del content["fuzzer_version"], content["logproof"]
    assert read_choices(JsonFile("run.json", content)).replay(COUNTER).violation is not None


@pytest.mark.parametrize("seed", [0, 1, 2])
def test_one_seed_has_one_verdict_and_one_account_in_both_commands(seed):
    by_profile = logproof_json("simulate", "cluster", "--seed", seed)[1]
    by_fuzzer = logproof_json("simulate", "fuzzer", "cluster", "--seed", seed)[1]
    keys = "verdict", "examined", "not_examined"
    assert [by_profile[key] for key in keys] == [by_fuzzer[key] for key in keys]
