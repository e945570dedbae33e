"""The simulator of the reference cluster, for tests of your own. docs/guides/simulator.md explains it.

simulation = Simulation(Scenario(cluster_with("orders"), workload=[Send(when=Every(10))]))
simulation.run_for(500)
simulation.apply(Isolate(Leader("orders")))
simulation.run_for(1000)
simulation.heal()
assert simulation.verdict == "holds", explain(simulation)
"""

from __future__ import annotations

from logproof.checkers.results.violation import Property, Violation
from logproof.checkers.search.story import describe_violation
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
from logproof.checkers.simulator.checks.check import Check
from logproof.checkers.simulator.clusters import cluster_with
from logproof.checkers.simulator.faults.clients import AbortTransaction, CloseConsumer, DeliverLate, Stall, TakeOver
from logproof.checkers.simulator.faults.network import (
    DelayRequest,
    DelayResponse,
    Isolate,
    LoseRequest,
    Network,
    SplitNetwork,
)
from logproof.checkers.simulator.faults.nodes import FailDisk, JumpClock, Kill, Pause, Stop
from logproof.checkers.simulator.faults.operations import (
    ChangeVoters,
    CleanLog,
    ElectLeader,
    Reassign,
    Resign,
    RestartInTurn,
    ShutDown,
    TakeSnapshot,
)
from logproof.checkers.simulator.messages import Messages
from logproof.checkers.simulator.run import Role
from logproof.checkers.simulator.scenario import ALL_CHECKS, WITHOUT_SPECS, Scenario
from logproof.checkers.simulator.shrink import shrink
from logproof.checkers.simulator.simulation import Simulation
from logproof.checkers.simulator.story import build_story
from logproof.checkers.simulator.story.text import story_lines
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
from logproof.model.protocol import Topic
from logproof.model.quorum.node import Settings as QuorumSettings
from logproof.systems.faults.on_step import OnStep

__all__ = [
    "ALL_CHECKS", "WITHOUT_SPECS", "AbortTransaction", "Action", "ActiveController", "AlterTopic", "AnyOf", "At",
    "ChangeVoters", "Check", "CleanLog", "CloseConsumer", "Coordinator", "CreateTopic", "DelayRequest", "DelayResponse",
    "DeleteOffsets", "DeleteRecords", "DeleteTopic", "DeliverLate", "ElectLeader", "Every", "FailDisk", "GrowTopic",
    "Isolate", "JumpClock", "Kill", "Leader", "LoseRequest", "Messages", "MoveReplicas", "Network", "OnRequest",
    "OnStep", "Pause", "Property", "QuorumSettings", "Reassign", "Resign", "RestartInTurn", "Role", "Scenario", "Send",
    "ShutDown", "Simulation", "SplitNetwork", "Stall", "Stop", "TakeOver", "TakeSnapshot", "Topic", "Violation", "When",
    "Write", "WriteMetadata", "cluster_with", "explain",
]  # fmt: skip


def explain(simulation: Simulation, shrink_budget: int = 200_000) -> str:
    """Why a run has its verdict: the violation and the story of the shrunk run, or else what was examined."""
    result = simulation.result
    if result.violation is None or result.plan is None:
        return "\n".join((result.verdict, *_describe_losses(simulation), *result.scope.lines()))
    shrunk = shrink(result.plan, result.violation, shrink_budget, checks=simulation.scenario.checks)
    if shrunk is None:
        return "\n".join(describe_violation(result.violation))
    story = build_story(shrunk)
    return "\n".join((*describe_violation(story.violation), "", *story_lines(story)))


def _describe_losses(simulation: Simulation) -> list[str]:
    """A run can hold although it has lost messages, if its settings promise no more."""
    if not simulation.state.has_cluster or not simulation.state.is_healed:
        return []
    messages = simulation.messages
    if not messages.lost:
        return []
    share = f"{len(messages.lost):,} of {len(messages.acknowledged):,} acknowledged messages"
    return [f"no longer stored, as the settings and faults allow: {share}, the first is {messages.lost[0]}"]
