"""The limit of batches in flight: which rules are safe, and what was tried to correct Kafka's."""

from __future__ import annotations

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.results.verdict import Holds, Violated
from logproof.specs.language.instance import at
from logproof.specs.transactions.in_flight_batches import SPEC


def test_no_batch_is_written_twice_if_the_leader_remembers_all_in_flight() -> None:
    assert explore(at(SPEC)).verdict == Holds()


@pytest.mark.parametrize(
    ("ablation", "remembered", "steps"), [("limit_per_broker", 5, 14), ("limit_of_unfinished", 3, 15)]
)
@pytest.mark.one_by_default
def test_other_limits_need_one_batch_more_than_a_leader_remembers(ablation: str, remembered: int, steps: int) -> None:
    verdict = explore(at(SPEC, ablation, remembered=remembered, records=11)).verdict
    assert isinstance(verdict, Violated)
    assert (verdict.broken, verdict.trace.depth) == ("written_once", steps)
    assert explore(at(SPEC, ablation, remembered=remembered, records=remembered)).verdict == Holds()
