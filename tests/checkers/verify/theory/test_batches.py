"""Batches are as large as the formula says, and a producer that waits too long is noticed."""

from __future__ import annotations

import pytest

from logproof.checkers.prove.proof import Proof
from logproof.checkers.prove.proofs.client_backoff import PROOFS
from logproof.checkers.verify.theory.batches import (
    compression_gains_with_the_batch_size,
    linger_is_a_third_longer,
    mean_batch,
    records_are_compressed_one_by_one,
)
from logproof.model.client.settings import ProducerSettings


def test_a_batch_collects_what_arrives_while_it_lingers() -> None:
    assert 6 == pytest.approx(mean_batch(ProducerSettings(linger_ms=5000), seed=2), rel=0.05)


def test_wrong_rules_are_refuted() -> None:
    assert "6.00 records per batch by the formula, 7.75 sent" in linger_is_a_third_longer().problem
    assert not compression_gains_with_the_batch_size().problem
    assert "1.00 times less" in records_are_compressed_one_by_one().problem


@pytest.mark.parametrize("proof", PROOFS, ids=lambda proof: proof.name)
def test_retries_are_proved_for_all_settings(proof: Proof) -> None:
    assert proof.run(deep=False).is_sound
