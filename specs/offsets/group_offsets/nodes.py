"""Who takes each action of `group_offsets`, and what that node knows. The specs of groups extend this declaration."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from logproof.specs.language import Node, Nodes
from logproof.specs.language.nodes import Action


def of_offsets(names: str) -> tuple[str, ...]:
    return tuple(f"offsets.{name}" for name in names.split())


COMMITS = of_offsets("commits.stage commits.member commits.offset commits.metadata")
ANSWER_FIELDS = "stage", "version", "fetched", "metadata", "acknowledged"
"""The fields of a position that stand for an OffsetFetch with its response, and for the response to a commit."""
MEMBER = Node(
    "member",
    actions=(),
    state=tuple(
        f"offsets.positions[self].{name}" for name in ("received", "processed", "sent", "is_reset", "has_commit_failed")
    ),
    messages=(*COMMITS, *(f"offsets.positions[self].{name}" for name in ANSWER_FIELDS)),
    read_only=("offsets.commits_first",),
)
COORDINATOR = Node(
    "coordinator",
    actions=(),
    state=of_offsets(
        "log end known inherited answered clock retention membership emptied commits.version is_topic_deleted "
        "is_cleaned is_topic_recreated offset_of_new_topic"
    ),
    messages=(*COMMITS, *(f"offsets.positions.{name}" for name in ANSWER_FIELDS)),
)
HISTORY = of_offsets(
    "stop times_processed is_passed_over is_overwritten is_reset is_answer_outdated is_reordered is_contested "
    "commits.fetched_version commits.is_current"
)
COUNTERS = of_offsets("sent faults")
OF_MEMBERS = "member_", "consumer_", "leader_"
OF_THE_ENVIRONMENT = "client_", "former_coordinator_", "operator_create_topic", "operator_delete_topic", "session_"
"""How the names of actions begin. All others are the coordinator's."""
EXCEPTIONS = {
    "member_begin_at_outdated_answer": "a replaced coordinator's answer is no message, so the member reads the log",
    "coordinator_acknowledge": "the member gets the response in the same step, unless it has lost its position since",
}


def declare_nodes(
    actions: Sequence[Action],
    further_exceptions: Mapping[str, str],
    member: Node = MEMBER,
    coordinator: Node = COORDINATOR,
) -> Nodes:
    """The members and the coordinator, each with its actions. The exceptions are reasons by the names of actions."""
    of_members = tuple(action for action in actions if action.__name__.startswith(OF_MEMBERS))
    of_environment = tuple(action for action in actions if action.__name__.startswith(OF_THE_ENVIRONMENT))
    of_coordinator = tuple(action for action in actions if action not in (*of_members, *of_environment))
    reasons = {**EXCEPTIONS, **further_exceptions}
    return Nodes(
        nodes=(replace(member, actions=of_members), replace(coordinator, actions=of_coordinator)),
        environment=of_environment,
        history=HISTORY,
        counters=COUNTERS,
        exceptions={action: reasons[action.__name__] for action in actions if action.__name__ in reasons},
    )
