"""How the rounds of the findings outside Apache Kafka are checked."""

from __future__ import annotations

from functools import partial

import pytest

from logproof.systems.reproductions.catalogue import STORIES
from logproof.systems.reproductions.rounds import NoVerdict
from logproof.systems.reproductions.story import Story, installed_package
from tests.command_line import logproof

NAME = "nats-revived-messages"


def forget_unless_remedied(trial):
    with trial.history.call("write", "subject", 1):
        pass
    if trial.case == "control":
        raise NoVerdict("the server has not started")
    with trial.history.call("read", "subject") as call:
        call.ok(1 if trial.case == "remedy" else None)


@pytest.mark.parametrize(
    ("options", "code", "counts"),
    [
        ((), 0, "seen in 2 of 2 rounds; clean: 0; without a verdict: 0"),
        (("--remedy",), 0, "seen in 0 of 2 rounds; clean: 2; without a verdict: 0"),
        (("--control",), 2, "seen in 0 of 2 rounds; clean: 0; without a verdict: 2"),
    ],
)
def test_the_rounds_of_a_story_are_checked_and_saved(monkeypatch, tmp_path, options, code, counts):
    monkeypatch.setitem(STORIES, NAME, Story(forget_unless_remedied, "register", lambda: "a store 1.0"))
    found, lines = logproof("findings", NAME, "--reproduce", "--rounds", "2", "--out", tmp_path / "h.jsonl", *options)
    assert (found, lines[0].endswith(": a store 1.0"), lines[-1].endswith(counts)) == (code, True, True)
    assert sorted(path.name for path in tmp_path.iterdir()) == ["h-1.jsonl", "h-2.jsonl"]


def test_missing_software_is_an_error_that_says_what_to_install(monkeypatch, capsys):
    missing = partial(installed_package, "no-such-queue", "1.1.0")
    monkeypatch.setitem(STORIES, NAME, Story(forget_unless_remedied, "register", missing))
    assert logproof("findings", NAME, "--reproduce") == (2, [])
    assert "no-such-queue is not installed: pip install no-such-queue==1.1.0" in capsys.readouterr().err
