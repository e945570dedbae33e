"""The checks that usually watch a run of the reference cluster, and what judges the end of each run.

This is the only module of `checkers.reference` that the simulator imports, as the defaults of a `Scenario`.
"""

from collections.abc import Sequence
from typing import Final

from logproof.checkers.history.events.history import History
from logproof.checkers.history.logs.settings import Settings as HistorySettings
from logproof.checkers.reference.cluster.checks import brokers_alone
from logproof.checkers.reference.cluster.checks.anomalies import find_anomalies
from logproof.checkers.reference.cluster.checks.clients import Clients, Resets, Writes
from logproof.checkers.reference.cluster.checks.deadlines import Deadlines
from logproof.checkers.reference.cluster.checks.healing import ClusterHealing, QuorumHealing
from logproof.checkers.reference.cluster.checks.records import RecordAccount
from logproof.checkers.reference.cluster.checks.rules import Rules
from logproof.checkers.reference.cluster.checks.services import Services
from logproof.checkers.reference.cluster.checks.specs import (
    ClientSpecs,
    GroupSpecs,
    PartitionSpecs,
    QuorumSpec,
    ShareSpecs,
)
from logproof.checkers.reference.log.checks.log_specs import LogSpecs
from logproof.checkers.reference.offsets.checks.offset_specs import OffsetSpecs
from logproof.checkers.reference.quorum.checks.controllers import Controllers
from logproof.checkers.reference.rebalancing.checks.groups import Groups
from logproof.checkers.reference.rebalancing.checks.share_groups import ShareGroups
from logproof.checkers.reference.replication.checks.replicas import Replicas
from logproof.checkers.reference.replication.checks.waits import Waits
from logproof.checkers.reference.transactions.checks.by_hand import TransactionsByHand
from logproof.checkers.reference.transactions.checks.exactly_once import ExactlyOnceSpecs
from logproof.checkers.reference.transactions.checks.markers import Markers
from logproof.checkers.reference.transactions.checks.transactions import Transactions
from logproof.checkers.simulator.check import Advance, Check, Checks
from logproof.checkers.simulator.run import Run

SPECS: Final[Checks] = (
    PartitionSpecs,
    QuorumSpec,
    ClientSpecs,
    GroupSpecs,
    ShareSpecs,
    LogSpecs,
    OffsetSpecs,
    ExactlyOnceSpecs,
)
"""The checks that let compiled specs follow each step."""
RULES_AND_HISTORIES: Final[Checks] = (
    Rules,
    Deadlines,
    Resets,
    Clients,
    Writes,
    Groups,
    Transactions,
    TransactionsByHand,
    Markers,
    ShareGroups,
    Waits,
    Replicas,
    Controllers,
)
# The account of records comes last, since another violation says more about the cause.
WITHOUT_SPECS: Final[Checks] = *RULES_AND_HISTORIES, RecordAccount
ALL_CHECKS: Final[Checks] = *SPECS, *RULES_AND_HISTORIES, Services, RecordAccount
BROKER_CHECKS: Final[Checks] = brokers_alone.BROKER_CHECKS
"""The checks of a run in which an outside client upsets the applications."""

Healing = ClusterHealing | QuorumHealing


def healing_of(run: Run, checks: Sequence[Check], advance: Advance) -> Healing:
    """What checks that a run converges after its faults."""
    return ClusterHealing(run, checks, advance) if run.has_cluster else QuorumHealing(run, advance)


def properties_violated_by(history: History, settings: HistorySettings) -> set[str]:
    """The names of the properties that the checkers of histories find violated in one history of a run."""
    return {anomaly.property for anomaly in find_anomalies(history, settings)}
