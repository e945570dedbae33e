"""The idempotent producer: which rules are safe, and what was tried to correct Kafka's."""

from __future__ import annotations

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.results.verdict import Holds, Violated
from logproof.specs.language.instance import at
from logproof.specs.transactions.idempotent_producer import SPEC


@pytest.mark.parametrize(("ablation", "log_size"), [("fixed", 10), ("old_batch_confirmed_once_replicated", 5)])
@pytest.mark.one_by_default
def test_what_is_safe_holds(ablation: str, log_size: int) -> None:
    assert explore(at(SPEC, ablation, log_size=log_size), SearchOptions(symmetric=False)).verdict == Holds()


@pytest.mark.deep
def test_one_broker_that_restarts_is_enough_for_duplicates() -> None:
    verdict = explore(at(SPEC, "last_batch_only", replicas=1, max_records=2)).verdict
    assert isinstance(verdict, Violated)
    assert (verdict.broken, verdict.trace.depth) == ("written_once", 7)


@pytest.mark.deep
def test_no_batch_is_in_doubt_but_the_last_with_one_record_in_flight() -> None:
    assert explore(at(SPEC, "last_batch_only", max_records=1)).verdict == Holds()
