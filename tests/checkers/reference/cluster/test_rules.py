"""Bugs that break no step of a spec are injected in the code, and random runs find each by the checker of its kind."""

from __future__ import annotations

from inspect import getsource
from textwrap import dedent
from typing import Any

import pytest

from logproof import simulator as s
from logproof.checkers.simulator.options import RunOptions, Size
from logproof.checkers.simulator.profiles import simulate
from logproof.model.client.fetcher import Position
from logproof.model.cluster.controller_quorum import ControllerQuorum
from logproof.model.cluster.log import Log
from logproof.model.cluster.producer_state import MemoryProducers
from logproof.model.quorum.quorum import Quorum
from tests.mutation.mutants import skip_unless_ported

ALONE = RunOptions(size=Size(groups=0))
SENDS, SOME_BROKER = [s.Send(records=range(1, 4), when=s.Every(10))], s.AnyOf(s.Role.BROKERS)
UNCLEAN = s.Scenario(
    s.cluster_with(s.Topic("t", 1, 2, 1, unclean_leader_election_enable=True), brokers=2),
    SENDS,
    [s.Isolate(SOME_BROKER, range(200, 900), when=s.Every(300)), s.Stop(SOME_BROKER, 500, when=s.Every(500))],
)
RETENTION = s.Scenario(s.cluster_with(s.Topic("t", 1, 3, 2, retention_ms=300)), SENDS)
INJECTED = [
    (
        ControllerQuorum.claim_or_renounce, "controller.heartbeats = []", "pass",
        RunOptions("replication"), 7, "sessions_last",
    ),
    (
        MemoryProducers.replay, "start <= header", "start < header",
        ALONE, 16, "producer_state_follows_the_log",
    ),
    (
        Position.handle_epoch_end, "self.offset_epoch = result.leader_epoch", "pass",
        UNCLEAN, 0, "positions_have_their_epoch",
    ),
    (
        Quorum.leave_role, "sorted(self.parked[number])", "()",
        RunOptions("controllers"), 1, "held_fetches_are_answered",
    ),
    (
        Log.apply_retention, "<= retention_ms", "<= 0",
        RETENTION, 0, "retention_keeps_young_records",
    ),
]  # fmt: skip
"""A method, a piece of it, what takes its place, the runs, the seed that is tried first, and what a checker says."""


@pytest.mark.parametrize("injected", INJECTED, ids=lambda injected: injected[0].__qualname__)
def test_an_injected_bug_is_found(monkeypatch: pytest.MonkeyPatch, injected: Any) -> None:
    method, right, wrong, order, seed, problem = injected
    source, names = dedent(getsource(method)), dict[str, Any]()
    skip_unless_ported(right in source, repr(right))
    exec(f"from __future__ import annotations\n{source.replace(right, wrong)}", method.__globals__, names)  # noqa: S102
    monkeypatch.setattr(f"{method.__module__}.{method.__qualname__}", names[method.__name__])
    is_drawn = isinstance(order, RunOptions)
    runs = ((n, simulate(n, order) if is_drawn else s.Simulation(order, n).run()) for n in (seed, *range(300)))
    found = ((number, violation) for number, simulation in runs for violation in simulation.violations)
    first = next((number for number, it in found if problem == it.property), None)
    assert first is not None
    print(first)
