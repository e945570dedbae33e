"""The proof that sticky assignment moves no more than it must falls for rooms that are too large or too small."""

from __future__ import annotations

import pytest

from logproof.checkers.prove.claims import check_claim
from logproof.checkers.prove.proofs.stickiness import (
    PROOFS,
    Room,
    bound_claims,
    keeping_claims,
    room_for_all,
    room_without_one_more,
)
from logproof.model.group.assignors.sticky_constrained import keep_limit


@pytest.mark.slow
def test_proof_stands() -> None:
    proved = PROOFS[0].run(deep=False)
    assert ("holds", "", True) == (proved.verdict, proved.detail, proved.is_sound)


@pytest.mark.parametrize("room", [room_without_one_more, room_for_all])
def test_another_room_breaks_the_step(room: Room) -> None:
    assert ["holds", "violated"] == [check_claim(claim).verdict for claim in keeping_claims(room)]


@pytest.mark.slow
def test_each_claim_asks_something() -> None:
    assert all(check_claim(claim).obligations > 0 for claim in (*keeping_claims(keep_limit), *bound_claims()))
