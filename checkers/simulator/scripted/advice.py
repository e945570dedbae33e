"""What the author of a scripted test can change if its run has no verdict."""

from __future__ import annotations

from collections.abc import Iterator

from logproof.checkers.reference.cluster.checks.convergence import REMOVALS_OF_OFFSETS, find_stalled
from logproof.checkers.simulator.healing import ClusterHealing
from logproof.checkers.simulator.simulation import Simulation


def advice_on_unknown(simulation: Simulation) -> Iterator[str]:
    """A line for each usual cause of the verdict "unknown" that a healed run has."""
    run = simulation.state
    healing = simulation.healing
    if simulation.verdict != "unknown" or not isinstance(healing, ClusterHealing):
        return
    if stalled := find_stalled(run):
        names = ", ".join(str(run.log_tracker.places[number]) for number in stalled)
        yield f"No leader can be elected for {names}. A killed broker may have lost records; `Stop` keeps it eligible."
    pending = healing.peek(()) if run.is_unconverged else None
    if pending is not None and pending.guarantee in REMOVALS_OF_OFFSETS:
        yield 'Offsets are removed sooner with broker_settings={"offsets.retention.check.interval.ms": 100}.'
