"""`logproof check`, `check_history`, `assert_no` and `assert_linearizable` give each history the same verdict."""

import json
from collections import Counter
from random import Random  # noqa: TID251 - always with a seed

import pytest

from logproof import RecordedHistory, UserError, check_history
from logproof.checkers.history.formats.json_lines_writer import LINE_FIELDS, Event
from logproof.checkers.history.log_options import command_words
from tests.checkers.history.anomalies.groups.forms import Form, history_files
from tests.checkers.history.anomalies.groups.short_runs import WRONG_STEPS, generate
from tests.checkers.history.anomalies.test_groups import READ, call, commit, end_offset, poll, sends
from tests.checkers.history.any_history import Chance
from tests.command_line import logproof

pytestmark = pytest.mark.ignores_notes
VERDICT_OF_CODE = {0: "holds", 1: "violated", 2: "unknown"}
OPTIONS = ({}, {}, {"partial": True}, {"ends_early": True}, {"complete": "seeks,pauses"}, {"missing": "seeks"})
NAMES = ("lost_write", "duplicate", "committed_offset_regression", "nonmonotonic_send", "two_owners")


def draw_events(seed):
    """Any history, or the run of a group."""
    chance = Random(seed)  # noqa: S311 - a seeded test
    if seed % 3:
        return Chance([seed]).history()
    run = generate(seed, chance.choice([None, *WRONG_STEPS]))
    return history_files(run, Form(commits=chance.choice(("invoked", "callback")), processing="none"))["history"]


def recorded(events, folder):
    history = RecordedHistory(folder / "kept.jsonl")
    for event in events:
        fields = {name: value for name, value in event.items() if name not in LINE_FIELDS}
        history.record(Event(event["type"], event["process"], event["f"], event["value"], event.get("error"), fields))
    history.save(folder / "history.jsonl")
    return history


def verdict_of_assertion(assertion, *names, **options):
    try:
        assertion(*names, **options)
    except AssertionError as error:
        return "unknown" if str(error).startswith("no verdict") else "violated"
    except UserError:
        return "unknown"
    return "holds"


def verdicts_of_file(path, **options):
    """Those of the command and of the function. A file that is refused has no verdict."""
    code, _ = logproof("check", path, *" ".join(command_words(options)).split())
    try:
        return {VERDICT_OF_CODE[code], check_history(path, **options).verdict}
    except UserError:
        return {VERDICT_OF_CODE[code], "unknown"}


@pytest.mark.parametrize(
    "seeds", [range(30), pytest.param(range(30, 300), marks=pytest.mark.deep)], ids=["few", "many"]
)
def test_all_four_agree(seeds, tmp_path):
    seen = Counter()
    for seed in seeds:
        chance = Random(f"options {seed}")  # noqa: S311 - a seeded test
        options, name = chance.choice(OPTIONS), chance.choice(NAMES)
        history, path = recorded(draw_events(seed), tmp_path), tmp_path / "history.jsonl"
        plain = verdicts_of_file(path, **options) | {verdict_of_assertion(history.assert_no, **options)}
        linearizable = verdict_of_assertion(history.assert_linearizable, **options)
        named = verdict_of_assertion(history.assert_no, name, **options)
        history.close(keep=False)
        assert len(plain) == 1, (seed, plain)
        if {linearizable} != plain:  # only for a stale end offset
            assert verdicts_of_file(path, fail_on="stale_end_offset", **options) == {linearizable} == {"violated"}, seed
        assert verdicts_of_file(path, fail_on=name, **options) == {named}, (seed, name)
        seen.update(plain)
    assert seen.keys() == {"holds", "violated", "unknown"}, seen


def test_only_the_assertion_of_linearizability_asks_for_fresh_end_offsets(tmp_path):
    history = recorded(sends(0, 1) + end_offset(1) + poll("a", 0, 1), tmp_path)
    assert verdicts_of_file(tmp_path / "history.jsonl") == {verdict_of_assertion(history.assert_no)} == {"holds"}
    with pytest.raises(AssertionError, match=r"(?s)an end offset that is lower.*--fail-on staleness"):
        history.assert_linearizable()
    history.close(keep=False)


@pytest.mark.parametrize(
    ("events", "ignored"),
    [
        (commit("a", 1, 3) + call("a", "fetch", ["t-0"], {"t-0": 7}, group="g"), ["commit", "fetch"]),
        (call("q", "enqueue", 1) + call("q", "dequeue", None, 2), ["enqueue", "dequeue"]),
    ],
)
def test_a_named_model_leaves_out_only_the_objects_that_are_ignored(events, ignored, tmp_path):
    path = tmp_path / "history.jsonl"
    path.write_text("".join(json.dumps(event) + "\n" for event in READ + events))
    assert check_history(path, model="log").verdict == "violated"
    assert check_history(path, model="log", ignore=ignored).verdict != "violated"
