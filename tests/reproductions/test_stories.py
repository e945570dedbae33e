"""Findings outside Apache Kafka: how their rounds are checked, and each on the real software (marker `real`)."""

from __future__ import annotations

from functools import partial

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.reproductions.catalogue import STORIES
from logproof.reproductions.story import Story, installed_package
from logproof.systems.brokers.kafka_install import installed_jars, java
from logproof.systems.findings.stage import NoVerdict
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


@pytest.mark.real
@pytest.mark.parametrize("options", [(), ("--control",), ("--remedy",)], ids=str)
@pytest.mark.parametrize("name", STORIES)
def test_a_finding_is_seen_and_its_control_and_remedy_are_clean(name, options):
    try:
        STORIES[name].installed()
        if STORIES[name].kafka_settings is not None:
            installed_jars(), java()
    except UserError as error:
        pytest.skip(str(error))
    code, lines = logproof("findings", name, "--reproduce", "--rounds", "1", *options)
    assert code == 0, "\n".join(lines)
