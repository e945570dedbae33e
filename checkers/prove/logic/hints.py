"""Which attempt has proved each hard query of a proof, so that the next run can begin with it.

The solver tries several strategies with rising limits, and most of a proof's time goes to the attempts that fail. A
hint proves nothing: Z3 answers the query again, and a proof that fails with its hints is repeated without them. An
outdated hint belongs to no query, so it costs only time.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from functools import cached_property
from typing import Final

import z3

NO_ATTEMPT: Final = -1
"""The hint for a query that no attempt has proved. The prover then goes on at once, for example by splitting it."""
KEY_LENGTH: Final = 12


def key_of(script: str, effort: tuple[int, ...], seed: int) -> str:
    """The name of a query in a file of hints."""
    return hashlib.sha256(f"{effort} {seed} {script}".encode()).hexdigest()[:KEY_LENGTH]


class Hints:
    """The hints of one proof. For each query that the first attempt fails to prove, the position of a later one."""

    def __init__(self, positions: Mapping[str, int]) -> None:
        self.positions = positions

    @cached_property
    def context(self) -> z3.Context:
        """The easy queries of the proof share a context, since a new one takes longer than they do."""
        return z3.Context()
