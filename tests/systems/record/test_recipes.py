"""`logproof recipes` and `logproof record --recipe`: a question, a recording, and the answer."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.command_line import logproof, logproof_json

FEW = "--operations", 300, "--set", "pause_milliseconds_max=400"

STORY_OF_ACKS_1 = """\
as expected: 1,236 of 3,735 acknowledged messages are gone, and 36 more were never polled
  1,236 of t-0: acknowledged during the fault from 11.8 s to 23.8 s (cut broker 1, the leader, off from the other
    brokers)

What became of one of them:
  11.8 s  fault: cut broker 1, the leader, off from the other brokers
  11.8 s  process 2 gets an ack for message 1227: offset 1227 of t-0
  23.8 s  the fault has ended
  24.1 s  process 0 gets an ack for message 2499 at the same offset
  24.2 s  process 3 polls offset 1227 of t-0, and finds 2499
  36.8 s  the history ends, and nobody has ever polled 1227
"""


def test_the_recipe_of_the_guide_tells_the_story_of_the_manual(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    text = (Path(__file__).parents[3] / "docs/guides/recordings.md").read_text(encoding="utf-8")
    (command,) = re.findall(r"`logproof (record cluster [^`]*)` prints", text)
    monkeypatch.chdir(tmp_path)
    code, lines = logproof(*command.split())
    assert (code, lines[0]) == (0, "Can acks=1 lose messages that Kafka has acknowledged?")
    assert lines[-4:] == [
        "",
        "acks-1: as expected, acknowledged messages are lost",
        "to compare: logproof record cluster --recipe acks-all",
        "all findings, and a page: logproof check acks-1.jsonl --html acks-1.html",
    ]
    story = lines[lines.index("") + 1 : -4]
    assert len(story) > 8
    assert story[0].startswith("as expected: "), "a command that prints `violated` exits with 1"
    assert story == STORY_OF_ACKS_1.splitlines()
    assert Path("acks-1.jsonl").is_file()


def test_a_recipe_that_shows_nothing_is_no_pass(tmp_path: Path) -> None:
    options = "--recipe", "acks-1", "--set", "faults=0", "--out", tmp_path / "calm"
    code, found = logproof_json("record", "cluster", *options, *FEW)
    assert (code, found["as_expected"], found["findings"]) == (2, False, [])


def test_recipes_are_listed_with_their_commands() -> None:
    code, found = logproof_json("recipes")
    assert code == 0
    assert {"acks-1", "acks-all", "unclean-election"} <= {recipe["name"] for recipe in found["record"]}
    assert "messages take 1 to 10 ms" in found["simulate"]["none"][0]
    _, lines = logproof("recipes", "acks-all")
    assert lines[0] == "acks-all: Does acks=all keep them?"
    assert "  --set acks=all" in lines
    assert logproof("recipes", "crashes")[1][-1] == "    logproof simulate cluster --seeds 20 --recipe crashes"


def test_an_unknown_recipe_is_refused(capsys: pytest.CaptureFixture[str]) -> None:
    assert logproof("recipes", "acks_1")[0] == 2
    assert "--recipe acks_1: did you mean acks-1?" in capsys.readouterr().err
    assert logproof("record", "cluster", "--recipe", "rebalance")[0] == 2
    assert "--recipe rebalance: is for `logproof simulate rebalance`" in capsys.readouterr().err


def test_a_check_says_that_planned_faults_are_missing(tmp_path: Path) -> None:
    history = tmp_path / "history"
    history.write_text(
        '{"process": "faults", "type": "info", "f": "missing_faults", "value": "only 1 of 3 planned faults happened"}\n'
        '{"process": 0, "type": "invoke", "f": "send", "value": [["send", "x", 1]]}\n'
        '{"process": 0, "type": "ok", "f": "send", "value": [["send", "x", [0, 1]]]}\n',
        encoding="utf-8",
    )
    _, lines = logproof("check", history)
    assert "The history shows less than planned: only 1 of 3 planned faults happened." in lines


def test_the_list_of_recipes_loads_no_engine_and_no_cluster():
    program = "import sys, logproof.systems.record.recipes_command; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()  # noqa: S603
    heavy = ("numpy", "logproof.checkers.explore", "logproof.model.deployment", "logproof.specs.catalogue")
    assert not set(heavy) & set(loaded)
