"""Clusters whose offsets, epochs and clocks begin late."""

from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.search.seeds import run_seed
from logproof.model.cluster.replica import Replica


def test_the_story_repeats_the_run_from_its_aged_state(monkeypatch):
    original = Replica.next_high_watermark

    def next_high_watermark(replica):
        return replica.log.end_offset if replica.high_watermark > 1 << 32 else original(replica)

    monkeypatch.setattr(Replica, "next_high_watermark", next_high_watermark)
    outcome, _ = run_seed(FUZZERS["aged-clusters"].with_bug(), 200)
    assert any("offset=42949" in line for line in outcome.story())


def test_a_first_fetch_below_the_first_offset_is_not_the_cause_of_a_later_reset():
    _, failure = run_seed(FUZZERS["aged-clusters"].with_bug(), 5)
    assert failure is None
