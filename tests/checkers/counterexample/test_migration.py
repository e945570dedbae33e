"""Counterexamples of the main spec of replication that release 0.8 has stored still replay."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from logproof.checkers.counterexample.file_format import load
from logproof.checkers.counterexample.replay import Replayed, replay
from logproof.checkers.host.files.format_versions import DoesNotFit
from tests.command_line import logproof, logproof_json

STORED = Path(__file__).with_name("stored")


def test_a_stored_counterexample_replays():
    replayed = replay(load(STORED / "too_few_replicas.json"))
    assert isinstance(replayed, Replayed)
    assert replayed.violated.broken == "leader_completeness"


@pytest.mark.parametrize(
    ("file", "step"),
    [
        ("stored/unsafe_gaps.json", "steps[5].action = leader_answer_across_gap"),
        ("release_0_8/classic-expiry.json", "action = coordinator_note_members"),
        ("release_0_8/classic-handover.json", "step 23: consumer_handle_sync_response"),
        ("release_0_8/simple-commits.json", "action = consumer_commit"),
    ],
)
def test_a_file_with_a_step_that_the_spec_no_longer_takes_is_shown_whole_without_a_verdict(file, step, capsys):
    path = STORED.parent / file
    stored = json.loads(path.read_bytes())
    code, lines = logproof("replay", path)
    assert code == 2
    assert step in lines[-1] + capsys.readouterr().err
    shown = [json.loads(line.partition(": ")[2]) for line in lines if line.startswith("  steps[")]
    assert shown == stored["steps"]
    assert f'  property: "{stored["property"]}"' in lines
    code, report = logproof_json("replay", path)
    assert (code, report["verdict"], report["stored"]) == (2, "unknown", stored)
    assert step in report["reason"]


def test_a_file_is_not_migrated_by_changes_from_before_its_release():
    counterexample = load(STORED / "too_few_replicas.json")
    with pytest.raises(DoesNotFit, match="bounds must give every bound"):
        replay(replace(counterexample, release=(0, 11)))
