"""A run as a value: what exists, what its users do, what goes wrong, and what must hold.

The simulator knows no check of its own. A scenario hands them over. The rest of the simulator gets the usual ones from
this module, which alone imports `checkers.reference`.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from logproof.checkers.reference.cluster.checks import catalogue, records
from logproof.checkers.results.quantity import quantity
from logproof.checkers.simulator.actions import Action
from logproof.checkers.simulator.check import Advance, Check, Checks
from logproof.checkers.simulator.options import EVENTS
from logproof.checkers.simulator.run import Run
from logproof.model.deployment import System
from logproof.model.quorum.node import Settings as QuorumSettings

SPECS: Final = catalogue.SPECS
WITHOUT_SPECS: Final = catalogue.WITHOUT_SPECS
ALL_CHECKS: Final = catalogue.ALL_CHECKS
BROKER_CHECKS: Final = catalogue.BROKER_CHECKS
RecordAccount = records.RecordAccount
properties_violated_by = catalogue.properties_violated_by


@dataclass(frozen=True, slots=True)
class Scenario:
    """What `Simulation` runs. The system is a cluster with its clients, or a quorum of controllers alone.

    Each check that applies to the system watches the run. Convergence after the faults is always checked.
    """

    system: System | QuorumSettings
    workload: Sequence[Action] = ()
    faults: Sequence[Action] = ()
    checks: Checks = ALL_CHECKS
    events: int = EVENTS
    """`Simulation.run` heals after this many events, or when all actions are done."""
    heals_without: tuple[int, ...] | None = None
    """Unless this is None, a majority must converge first. The minority is chosen from all nodes but these."""

    is_drawn: bool = False
    """Whether the scenario is random.

    If so, its actions need not happen, and each larger group loses a member in the end.
    """

    def healing_of(self, run: Run, checks: Sequence[Check], advance: Advance) -> catalogue.Healing:
        """What checks that a run converges after its faults."""
        return catalogue.healing_of(run, checks, advance)

    def describe(self) -> Iterator[tuple[str, str]]:
        """The system, the workload and the faults, for people."""
        yield "system", ", ".join(describe_system(self.system))
        yield "workload", "; ".join(map(str, self.workload)) or "none"
        yield "faults", "; ".join(map(str, self.faults)) or "none"


def describe_system(system: System | QuorumSettings) -> Iterator[str]:
    """What a system consists of."""
    if not isinstance(system, System):
        yield f"{quantity(system.nodes, 'controller')}, {system.voters} of them voters"
        return
    cluster = system.cluster
    yield quantity(cluster.brokers, "broker")
    yield "logs in memory" if cluster.disk is None else "logs on disks"
    yield "a single controller" if cluster.quorum is None else f"a quorum of {cluster.quorum.voters} controllers"
    user_topics = [topic for topic in cluster.topics if not topic.name.startswith("__")]
    for topic in user_topics:
        kinds = {
            "retention": topic.retention_ms,
            "compacted": topic.is_compacted,
            "unclean elections": topic.unclean_leader_election_enable,
        }
        special = [name for name, is_on in kinds.items() if is_on]
        sizes = quantity(topic.partitions, "partition"), quantity(topic.replication_factor, "replica")
        yield f"topic {topic.name} ({', '.join((*sizes, *special))})"
    yield from (f"group {group.group_id} ({group.protocol.value})" for group in cluster.all_groups)
    if cluster.transactions is not None:
        yield f"transactions of version {cluster.transactions.version}"
    yield from (f"share group {name}" for name in dict.fromkeys(system.share_members))
