"""The idempotent producer: how many states its rules have, and what was tried to correct Kafka's."""

from __future__ import annotations

from typing import NamedTuple

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.results.verdict import Holds, Violated
from logproof.specs.language.instance import at
from logproof.specs.transactions.idempotent_producer import SPEC


class Count(NamedTuple):
    """What a search without symmetry finds."""

    ablation: str
    log_size: int
    states: int
    depth: int


@pytest.mark.parametrize(
    "count",
    [
        Count("fixed", log_size=10, states=1_134, depth=25),
        Count("old_batch_confirmed_once_replicated", log_size=5, states=23_871, depth=30),
    ],
    ids=lambda count: count.ablation,
)
@pytest.mark.one_by_default
def test_what_is_safe_holds_in_so_many_states(count: Count) -> None:
    found = explore(at(SPEC, count.ablation, log_size=count.log_size), SearchOptions(symmetric=False))
    assert (Holds(), count.states, count.depth) == (found.verdict, found.distinct_states, found.max_depth)


@pytest.mark.deep
def test_one_broker_that_restarts_is_enough_for_duplicates() -> None:
    verdict = explore(at(SPEC, "last_batch_only", replicas=1, max_records=2)).verdict
    assert isinstance(verdict, Violated)
    assert (verdict.broken, verdict.trace.depth) == ("written_once", 7)


@pytest.mark.deep
def test_no_batch_is_in_doubt_but_the_last_with_one_record_in_flight() -> None:
    assert explore(at(SPEC, "last_batch_only", max_records=1)).verdict == Holds()
