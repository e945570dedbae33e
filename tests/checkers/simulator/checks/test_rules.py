"""Bugs that break no step of a spec are planted in the code, and random runs find each by the judge of its kind."""

from __future__ import annotations

from inspect import getsource
from textwrap import dedent
from typing import Any

import pytest

from logproof.checkers.simulator.options import RunOptions, Size
from logproof.checkers.simulator.profiles import simulate
from logproof.model.client.fetcher import Position
from logproof.model.cluster.controller_quorum import ControllerQuorum
from logproof.model.cluster.log import Log
from logproof.model.cluster.producer_state import MemoryProducers
from logproof.model.quorum.quorum import Quorum

ALONE = RunOptions(size=Size(groups=0))
PLANTED = [
    (
        ControllerQuorum.claim_or_renounce, "node.epoch, []", "node.epoch, controller.heartbeats",
        RunOptions("replication"), 7, "sessions_last",
    ),
    (
        MemoryProducers.replay, "start <= header", "start < header",
        ALONE, 16, "producer_state_follows_the_log",
    ),
    (
        Position.handle_epoch_end, "result.leader_epoch, FetchState", "self.offset_epoch, FetchState",
        ALONE, 535, "positions_have_their_epoch",
    ),
    (
        Quorum.leave_role, "sorted(self.parked[number])", "()",
        RunOptions("controllers"), 1, "held_fetches_are_answered",
    ),
    (
        Log.apply_retention, "<= retention_ms", "<= 0",
        RunOptions(size=Size(2, 2, 1)), 67, "no_record_is_skipped",
    ),
]  # fmt: skip
"""A method, a piece of it, what takes its place, the runs, the seed that is tried first, and what a judge says."""


@pytest.mark.parametrize("planted", PLANTED, ids=lambda planted: planted[0].__qualname__)
@pytest.mark.slow
def test_a_planted_bug_is_found(monkeypatch: pytest.MonkeyPatch, planted: Any) -> None:
    method, right, wrong, order, seed, problem = planted
    source, names = dedent(getsource(method)), dict[str, Any]()
    assert right in source
    exec(f"from __future__ import annotations\n{source.replace(right, wrong)}", method.__globals__, names)  # noqa: S102
    monkeypatch.setattr(f"{method.__module__}.{method.__qualname__}", names[method.__name__])
    found = ((number, simulate(number, order).violation) for number in (seed, *range(1000)))
    print(next(number for number, it in found if it and problem == it.property))
