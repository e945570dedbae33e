"""The simulator of the reference cluster, for tests of your own. docs/guides/simulator.md explains it.

with start_cluster("orders") as cluster:
    cluster.send(3)
    cluster.apply(Kill(Leader("orders")))
    cluster.send(2)
    assert cluster.messages.stored == [0, 1, 2, 3, 4]
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial, wraps

from logproof.checkers.results.violation import Property, Violation
from logproof.checkers.simulator.actions import (
    Action,
    ActiveController,
    AnyOf,
    At,
    Coordinator,
    Every,
    Leader,
    OnRequest,
    When,
)
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.clusters import cluster_with
from logproof.checkers.simulator.faults.hold_thread import HoldThread
from logproof.checkers.simulator.faults.nodes import FailDisk, JumpClock, Kill, Pause, Stop
from logproof.checkers.simulator.faults.on_step import OnStep
from logproof.checkers.simulator.run import Role
from logproof.checkers.simulator.scenario import ALL_CHECKS, WITHOUT_SPECS, Scenario
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster, Setup, start_reference
from logproof.checkers.simulator.scripted.cluster import start_cluster as start_scripted_cluster
from logproof.checkers.simulator.scripted.judged_run import Simulation
from logproof.checkers.simulator.scripted.surroundings import DEFAULT_KAFKA, OTHER_SYSTEM, setting
from logproof.checkers.simulator.statistics.messages import Messages
from logproof.checkers.simulator.workload import (
    AlterTopic,
    CreateTopic,
    DeleteOffsets,
    DeleteRecords,
    DeleteTopic,
    GrowTopic,
    MoveReplicas,
    Send,
    Write,
    WriteMetadata,
)
from logproof.model.protocol import Error, Topic
from logproof.model.quorum.node import Settings as QuorumSettings
from logproof.outer_tools import MODES, load
lazy from logproof.checkers.reference.scenes.own_scenario import under_all_faults, under_all_orders
lazy from logproof.checkers.simulator.faults.clients import (
    AbortTransaction,
    CloseConsumer,
    DeliverLate,
    Stall,
    TakeOver,
)
lazy from logproof.checkers.simulator.faults.hold_message import HoldMessage
lazy from logproof.checkers.simulator.faults.network import (
    DelayRequest,
    DelayResponse,
    Isolate,
    LoseRequest,
    Network,
    SplitNetwork,
)
lazy from logproof.checkers.simulator.faults.operations import (
    ChangeVoters,
    CleanLog,
    ElectLeader,
    Reassign,
    Resign,
    RestartInTurn,
    ShutDown,
    TakeSnapshot,
)
lazy from logproof.checkers.simulator.shrinking.explanation import explain
lazy from logproof.reports.saved_test_run import save_run

__all__ = [
    "ALL_CHECKS", "WITHOUT_SPECS", "AbortTransaction", "Action", "ActiveController", "AlterTopic", "AnyOf", "At",
    "ChangeVoters", "Check", "CleanLog", "CloseConsumer", "Coordinator", "CreateTopic", "DelayRequest", "DelayResponse",
    "DeleteOffsets", "DeleteRecords", "DeleteTopic", "DeliverLate", "ElectLeader", "Error", "Every", "FailDisk",
    "GrowTopic", "HoldMessage", "HoldThread", "Isolate", "JumpClock", "Kill", "Leader", "LoseRequest", "Messages",
    "MoveReplicas", "Network", "OnRequest", "OnStep", "Pause", "Property", "QuorumSettings", "Reassign", "Resign",
    "RestartInTurn", "Role", "Scenario", "ScriptedCluster", "Send", "ShutDown", "Simulation", "SplitNetwork", "Stall",
    "Stop", "TakeOver", "TakeSnapshot", "Topic", "Violation", "When", "Write", "WriteMetadata", "cluster_with",
    "explain", "save_run", "start_cluster", "under_all_faults", "under_all_orders",
]  # fmt: skip


def _start_chosen_system(start_otherwise: Callable[[Setup], object], setup: Setup) -> object:
    kafka = DEFAULT_KAFKA.get() if setup.kafka is None else setup.kafka
    if kafka is None:
        return start_otherwise(setup)
    system = replace(setup.system, kafka_rules=())  # Kafka has its own
    return load(MODES["start_cluster(kafka=...)"])(str(kafka)).start(setup._replace(system=system))


def _with_kafka[**P, T](start: Callable[P, T]) -> Callable[P, T]:
    """Let `start_cluster` follow its argument `kafka`. The simulator itself imports no real system."""

    @wraps(start)
    def start_either(*arguments: P.args, **keywords: P.kwargs) -> T:
        with setting(OTHER_SYSTEM, partial(_start_chosen_system, OTHER_SYSTEM.get() or start_reference)):
            return start(*arguments, **keywords)

    return start_either


start_cluster = _with_kafka(start_scripted_cluster)
