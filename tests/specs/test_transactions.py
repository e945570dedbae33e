"""Transactions of version 2: they hold at larger bounds, and each guard is needed for what it guards."""

from __future__ import annotations

from pathlib import Path

import pytest

from logproof.checkers.counterexample.file_format import load
from logproof.checkers.counterexample.replay import Replayed, replay
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.results.verdict import Holds
from logproof.specs.catalogue import find_spec
from logproof.specs.language.instance import at
from logproof.specs.transactions.protocol import SPEC

SIZES = {
    "three transactions": {"max_transactions": 3, "max_producer_epoch": 5, "log_size": 6, "max_expirations": 0},
    "two partitions": {"partitions": 2, "log_size": 3, "max_expirations": 0},
}


@pytest.mark.deep
@pytest.mark.parametrize("bounds", SIZES.values(), ids=SIZES)
def test_version_2_holds(bounds: dict[str, int]) -> None:
    assert explore(at(SPEC, **bounds)).verdict == Holds()


@pytest.mark.parametrize(
    ("variant", "bounds"),
    [("verification_outlives_marker", {}), ("version_1", {"max_coordinator_epoch": 0})],
    ids=["version 2 whose leaders keep old responses", "version 1 with one coordinator"],
)
@pytest.mark.one_by_default
def test_nothing_hangs_where_one_guard_is_off_but_the_other_on(variant: str, bounds: dict[str, int]) -> None:
    assert explore(at(SPEC, variant, **bounds), SearchOptions(properties=("nothing_hangs",))).verdict == Holds()


@pytest.mark.deep
def test_sequence_numbers_wrap_where_their_ablation_breaks():
    assert explore(at(find_spec("sequence_numbers"), sequences=3, max_faults=0)).verdict == Holds()


def test_a_counterexample_from_before_the_bounds_of_versions_and_expiry_replays():
    replayed = replay(load(Path(__file__).with_name("transactions_stored_by_5e26a40.json")))
    assert isinstance(replayed, Replayed)
    assert (replayed.violated.broken, replayed.violated.trace.depth) == ("readers_see_the_outcome", 11)
