"""Counterexamples of the main spec of replication that release 0.8 has stored still replay."""

from pathlib import Path

import pytest

from logproof.checkers.counterexample.file_format import load
from logproof.checkers.counterexample.replay import Replayed, replay

STORED = Path(__file__).with_name("stored")


@pytest.mark.parametrize(
    ("name", "broken"),
    [("unsafe_gaps", "follower_prefix"), ("too_few_replicas", "leader_completeness")],
)
def test_a_stored_counterexample_replays(name, broken):
    replayed = replay(load(STORED / f"{name}.json"))
    assert isinstance(replayed, Replayed)
    assert replayed.violated.broken == broken
