"""Random batches come back as they were written; a reader or writer that is wrong is found."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from logproof.checkers.reference.log.crash_consistency.batches import accepted_flip, wrong_round_trip
from logproof.model.log.records.batch import Batch, CorruptBatch, TimestampType, decode, encode
from logproof.model.log.records.compression import Compression
from tests.checkers.search.property_tests import counts_of, first_problem


def test_batches_of_every_codec_come_back_and_flipped_bits_are_refused() -> None:
    counts = counts_of(wrong_round_trip, range(2))
    assert counts["batch"] == 10
    assert counts_of(accepted_flip, range(2))["flipped bit"] > 500


def unchecked(data: bytes) -> Batch:
    """Reads the batch as it was before a bit was flipped: like a reader without a CRC."""
    try:
        return decode(data)
    except CorruptBatch:
        return Batch(0, ())


def test_a_reader_that_checks_no_crc_is_found() -> None:
    assert first_problem(accepted_flip, range(1), decoder=unchecked).endswith("may be flipped")


def test_a_codec_that_loses_a_record_is_found() -> None:
    def encoded(batch: Batch) -> bytes:
        return encode(replace(batch, records=batch.records[1:]) if batch.compression is Compression.LZ4 else batch)

    problem = first_problem(wrong_round_trip, range(3), encoder=encoded)
    assert "is read as Batch(" in problem
    assert "LZ4" in problem


@pytest.mark.parametrize(
    "lost",
    [
        {"delete_horizon_ms": None},
        {"is_control": False},
        {"last_offset": None},
        {"timestamp_type": TimestampType.CREATE_TIME},
        {"max_timestamp": 0},
    ],
    ids=str,
)
def test_a_reader_that_loses_a_field_is_found(lost: dict[str, Any]) -> None:
    assert "is read as Batch(" in first_problem(
        wrong_round_trip, range(4), decoder=lambda data: replace(decode(data), **lost)
    )


def test_a_reader_that_moves_empty_batches_is_found() -> None:
    def decoded(data: bytes) -> Batch:
        batch = decode(data)
        return batch if batch.records else replace(batch, base_offset=0)

    assert "records=()" in first_problem(wrong_round_trip, range(20), decoder=decoded)
