"""What the picture of a counterexample shows of a group: who owns which partition, and the messages in flight."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from logproof.specs.language import NONE, contains
from logproof.specs.language.views import GroupView, MemberShare, Message, names_in
from logproof.specs.offsets.group_offsets.view import with_offsets
from logproof.specs.rebalancing.classic_group_offsets import state as classic
from logproof.specs.rebalancing.consumer_group_offsets import state as consumer

PARTITION_NAMES = tuple(f"partition {number}" for number in range(16))
"""No spec of a group has more partitions."""
CLASSIC_PHASES = {
    classic.PREPARING_REBALANCE: "waits for JoinGroups",
    classic.COMPLETING_REBALANCE: "waits for the assignment",
}
HEARTBEAT = "Heartbeat"


def classic_view(s: classic.State) -> GroupView:
    members = [share_of(number, one.generation, one.owned, one.instance_id) for number, one in enumerate(s.consumers)]
    messages = [message for number in range(len(members)) for message in classic_messages(s, number)]
    facts = [CLASSIC_PHASES[s.state]] if s.state in CLASSIC_PHASES else []
    for number, member in enumerate(members):
        if contains(s.awaiting_join, number):
            facts.append(f"has the JoinGroup of {member.name}")
        elif contains(s.group.members, number):
            facts.append(f"has {member.name} with {name_partitions(s.group.assignment[number])}")
        elif s.group.assignment[number]:
            facts.append(f"has {name_partitions(s.group.assignment[number])} for {member.name}, which is no member")
    return GroupView(partitions_of(members), members, s.group.generation, messages=messages, facts=facts)


def classic_messages(s: classic.State, number: int) -> Iterator[Message]:
    """A request is in flight while its consumer waits, and the coordinator has neither kept nor answered it."""
    name = name_consumer(number)
    sender = s.consumers[number]
    response = s.responses[number]
    generation = f"generation {sender.generation}" if sender.generation else "no generation"
    if response.kind == classic.JOINED:
        yield Message(name, "JoinGroup", f"generation {response.generation}", is_response=True)
    elif response.kind == classic.ASSIGNED:
        yield Message(name, "SyncGroup", name_partitions(response.assignment), is_response=True)
    elif response.kind == classic.FENCED:
        yield Message(name, "JoinGroup or SyncGroup", "fenced", is_response=True, outcome="refused")
    elif sender.state == classic.JOINING and not contains(s.awaiting_join, number):
        yield Message(name, "JoinGroup", generation)
    elif sender.state == classic.SYNCING and not contains(s.awaiting_sync, number):
        yield Message(name, "SyncGroup", generation)
    if s.late_requests[number].is_sent:
        yield Message(name, "JoinGroup", f"generation {s.late_requests[number].generation}, given up")


def consumer_view(s: consumer.State) -> GroupView:
    members = [share_of(number, one.epoch, one.owned, one.instance_id) for number, one in enumerate(s.consumers)]
    messages = [message for number in range(len(members)) for message in consumer_messages(s, number)]
    facts = [describe_member(s, number) for number in range(len(members)) if contains(s.joined, number)]
    return GroupView(partitions_of(members), members, s.epoch, generation_word="epoch", messages=messages, facts=facts)


def describe_member(s: consumer.State, number: int) -> str:
    member = s.members[number]
    presence = "away" if contains(s.away, number) else f"in epoch {member.epoch}"
    revoking = f", revoking {name_partitions(member.pending_revocation)}" if member.pending_revocation else ""
    return f"has {name_consumer(number)} {presence} with {name_partitions(member.assigned)}{revoking}"


def consumer_messages(s: consumer.State, number: int) -> Iterator[Message]:
    name = name_consumer(number)
    heartbeat = s.heartbeats[number]
    response = s.responses[number]
    commit = s.commits[number]
    if heartbeat.is_sent:
        yield Message(name, HEARTBEAT, f"epoch {heartbeat.epoch}, has {name_partitions(heartbeat.owned)}")
    if response.kind == consumer.ASSIGNED:
        assignment = f"epoch {response.epoch}, {name_partitions(response.assigned)}"
        yield Message(name, HEARTBEAT, assignment, is_response=True)
    elif response.kind != consumer.NOTHING:
        error = "fenced" if response.kind == consumer.FENCED else "may not join"
        yield Message(name, HEARTBEAT, error, is_response=True, outcome="refused")
    if commit.partition != NONE:
        partition = PARTITION_NAMES[commit.partition]
        objection = f"{partition} has been assigned anew since epoch {commit.epoch}" if commit.is_late else ""
        yield Message(name, "OffsetCommit", f"epoch {commit.epoch}, {partition}", objection=objection)


def also_offsets(view_of: Callable[[Any], GroupView]) -> Callable[[Any], GroupView]:
    """The view of a spec that also has the fields `partition`, `offsets` and `handover`, and the epochs of commits."""
    fencing = classic_fencing if view_of is classic_view else consumer_fencing
    return lambda s: with_offsets(view_of(s), s.offsets, PARTITION_NAMES[s.partition], partial(fencing, s))


def classic_fencing(s: Any, commit: int) -> tuple[str, str]:
    generation = s.commit_generations[commit]
    objection = describe_handover(s, commit)
    if generation != s.group.generation:
        objection = f"it is of generation {generation}, and the group is in generation {s.group.generation}"
    elif not contains(s.group.members, s.offsets.commits[commit].member):
        objection = "its sender is no longer a member"
    return f"generation {generation}", objection


def consumer_fencing(s: Any, commit: int) -> tuple[str, str]:
    return f"epoch {s.commit_epochs[commit]}", describe_handover(s, commit)


def describe_handover(s: Any, commit: int) -> str:
    is_late = s.handover.is_late[commit]
    return f"{PARTITION_NAMES[s.partition]} has gone to another member in the meantime" if is_late else ""


def share_of(number: int, generation: int, owned: int, instance_id: int) -> MemberShare:
    facts = (f"has the instance id {instance_id}",) if instance_id else ()
    partitions = names_in(owned, PARTITION_NAMES)
    return MemberShare(name_consumer(number), generation if generation > 0 else None, partitions, facts=facts)


def name_consumer(number: int) -> str:
    return f"consumer {number}"


def name_partitions(bits: int) -> str:
    return " and ".join(sorted(names_in(bits, PARTITION_NAMES))) or "no partition"


def partitions_of(members: list[MemberShare]) -> list[str]:
    """Those that somebody owns."""
    return [name for name in PARTITION_NAMES if any(name in member.owned for member in members)]
