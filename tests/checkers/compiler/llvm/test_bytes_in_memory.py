"""Compiled code reads bytes as libraries do."""

import google_crc32c
import numpy as np
import pytest

from logproof.checkers.compiler.llvm import bytes_in_memory
from logproof.checkers.compiler.llvm.bytes_in_memory import crc32c
from logproof.checkers.compiler.llvm.kernel import machine_code


@pytest.mark.parametrize("may_use_instruction", [True, False])
def test_the_crc_is_that_of_the_library(may_use_instruction, monkeypatch, tmp_path):
    monkeypatch.setenv("LOGPROOF_CACHE", str(tmp_path))
    requested, has_feature = [], bytes_in_memory.has_feature
    monkeypatch.setattr(
        bytes_in_memory,
        "has_feature",
        lambda name: requested.append(name) or (may_use_instruction and has_feature(name)),
    )

    @machine_code
    def checksum(data: np.ndarray) -> int:
        return crc32c(data)

    for length in (*range(40), 767, 768, 769, 1_000, 1_536, 4_099):
        content = np.random.default_rng(length).bytes(length)
        assert checksum(np.frombuffer(content, np.uint8).copy()) == google_crc32c.value(content)
    assert requested
