"""The two threads of a consumer are one member of `consumer_group_offsets`.

In the terms of that spec, a consumer owns a partition as soon as it is told to take it, and until it has dropped it. It
hears of a lost membership only when its application has, since that may work on a record until then. The main spec has
the offsets of one partition, which may be any.

A request of `consumer_threads` arrives in the step that sends it, and its consumers don't remember how far they have
come. So this spec adds that history. No guard reads it.

Left out: the positions and the offsets of transactions, which the main spec's members don't have.
"""

from dataclasses import replace

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import (
    NONE,
    Array,
    Bool,
    Expect,
    Maybe,
    Nested,
    Record,
    Refinement,
    action,
    contains,
    together,
)
from logproof.specs.language.calls import Function
from logproof.specs.language.redeclare import redeclare
from logproof.specs.offsets.group_offsets import state as offsets
from logproof.specs.rebalancing.consumer_group_offsets import members_alone, with_offsets
from logproof.specs.rebalancing.consumer_group_offsets import state as group
from logproof.specs.rebalancing.consumer_threads import application, background, spec, state
from logproof.specs.rebalancing.consumer_threads.state import (
    COMMITS_FIRST,
    EPOCH,
    MAX_EPOCH,
    MEMBER,
    MEMBERS,
    OFFSET,
    OWNED,
    PARTITION,
    PARTITIONS,
    RECIPE,
    RECORDS,
    TRANSACTIONS,
    Phase,
)


class Requests(Record):
    """What the last step has sent."""

    heartbeat_sender = Maybe(MEMBER)
    named = OWNED
    commit_sender = Maybe(MEMBER)
    offset = OFFSET
    is_acknowledged = Bool()
    epoch = EPOCH


class Past(Record):
    """What a member of the main spec knows, and a consumer has forgotten."""

    target = OWNED
    named = OWNED
    """These two are of a membership that is lost, until the application has heard of that."""
    processed = OFFSET
    sent = Maybe(OFFSET)
    acknowledged = OFFSET
    """These three belong to the position in the watched partition."""


class State(state.State):
    """The consumers and the coordinator, with their history."""

    watched = PARTITION
    actor = Maybe(MEMBER)
    """Whose step the last one was."""
    requests = Nested(Requests)
    pasts = Array(Past, MEMBER)


@action(watched=PARTITION)
def initial(s: State, watched: int) -> None:
    s.watched = watched


def position_of(s: State, member: int) -> int:
    return NONE if RECIPE >= TRANSACTIONS else s.consumers[member].positions[s.watched]


# ---------------------------------------------------------------------------------------------------------- the history


def note_step(before: State, s: State, member: int) -> None:
    s.actor = member
    s.requests = Requests()
    past = s.pasts[member]
    if not s.consumers[member].is_releasing:
        past.target = 0
        past.named = 0
    elif not before.consumers[member].is_releasing:
        past.target = before.consumers[member].target
        past.named = background.named_partitions(before.consumers[member])
    if NONE in (position_of(before, member), position_of(s, member)):
        past.processed = max(position_of(s, member), 0)
        past.sent = NONE
        past.acknowledged = past.processed


def note_heartbeat(before: State, s: State, member: int) -> None:
    c = before.consumers[member]
    s.requests = Requests(heartbeat_sender=member, named=background.named_partitions(c), epoch=c.epoch)


def note_commit(before: State, s: State, member: int, is_answered: bool) -> None:
    c = before.consumers[member]
    offset = c.unsent[s.watched]
    if offset != NONE and background.may_send_commit(c):
        is_acknowledged = is_answered and background.is_commit_accepted(before, member)
        s.requests = Requests(commit_sender=member, offset=offset, is_acknowledged=is_acknowledged, epoch=c.epoch)
        s.pasts[member].sent = offset
        if is_acknowledged:
            s.pasts[member].acknowledged = offset


def note_retry(before: State, s: State, member: int, p: int) -> None:
    c = before.consumers[member]
    if p == s.watched:
        s.requests = Requests(commit_sender=member, offset=c.overtaken[p], epoch=c.epoch)
        s.pasts[member].sent = c.overtaken[p]


def note_result(before: State, s: State, member: int) -> None:
    c = before.consumers[member]
    if c.partition == s.watched and RECIPE < TRANSACTIONS:
        s.pasts[member].processed = c.offset + 1


NOTES: dict[Function, tuple[Function, ...]] = {
    background.thread_send_heartbeat: (note_heartbeat,),
    background.thread_send_commit: (note_commit,),
    background.thread_retry_overtaken_commit: (note_retry,),
    application.app_process: (note_result,),
}
WITH_HISTORY = {step: together(step, note_step, *NOTES.get(step, ())) for step in spec.SPEC.actions}


# ---------------------------------------------------------------------------------------------------------- the mapping


def as_members(s: State, upper: with_offsets.State) -> None:
    """OFF-2.all, OFF-2.once: each consumer with its two threads is a member of `consumer_group_offsets`.

    Harm: The consumer takes a step that no member may take, so records may be skipped or processed twice.
    """
    upper.partition = s.watched
    upper.offsets.commits_first = RECIPE == COMMITS_FIRST
    for m in range(MEMBERS):
        map_membership(s, upper, m)
        map_position(s, upper, m)
    map_requests(s.requests, upper)


def map_membership(s: State, upper: with_offsets.State, member: int) -> None:
    c = s.consumers[member]
    consumer = upper.consumers[member]
    consumer.is_running = c.phase != Phase.CLOSED
    consumer.epoch = c.metadata_epoch if c.is_releasing else c.epoch
    consumer.assigned = c.target | s.pasts[member].target
    consumer.owned = background.named_partitions(c) | c.assigned | s.pasts[member].named
    response = upper.responses[member]
    response.kind = group.FENCED if c.phase == Phase.FENCED else c.reply
    response.epoch = c.reply_epoch
    response.assigned = c.reply_assignment


def map_position(s: State, upper: with_offsets.State, member: int) -> None:
    position = upper.offsets.positions[member]
    fetched = s.consumers[member].fetched[s.watched]
    position.processed = s.pasts[member].processed
    position.sent = s.pasts[member].sent
    position.acknowledged = s.pasts[member].acknowledged
    if position_of(s, member) != NONE:
        position.stage = offsets.READING
        position.received = position_of(s, member)
    elif fetched != NONE and RECIPE < TRANSACTIONS:
        position.stage = offsets.FETCHED
        position.fetched = fetched
    elif contains(upper.consumers[member].owned, s.watched):
        position.stage = offsets.OWNER


def map_requests(requests: Requests, upper: with_offsets.State) -> None:
    if requests.heartbeat_sender != NONE:
        heartbeat = upper.heartbeats[requests.heartbeat_sender]
        heartbeat.is_sent = True
        heartbeat.epoch = requests.epoch
        heartbeat.owned = requests.named
    if requests.commit_sender != NONE:
        commit = upper.offsets.commits[0]
        commit.stage = offsets.ACKNOWLEDGED if requests.is_acknowledged else offsets.SENT
        commit.member = requests.commit_sender
        commit.offset = requests.offset
        commit.is_current = True
        upper.offsets.sent = 1
        upper.commit_epochs[0] = requests.epoch
        upper.handover.is_late[0] = True  # no coordinator has handed the partition over


REFINEMENT = "refines consumer_group_member"
EXPECTATIONS = {
    "early_auto_commit": (Expect(REFINEMENT, 20, {"recipe": 0}),),
    "empty_commit": (Expect(REFINEMENT, 13, {}),),
    "epochless_commit": (Expect(REFINEMENT, 13, {"listener": 1}),),
    "outdated_assignment": (Expect(REFINEMENT, 8, {}),),
    "offset_outlives_partition": (Expect(REFINEMENT, 19, {"late_offsets": 1}),),
    "abandoned_commit": (Expect(REFINEMENT, 26, {"wakeups": 1}),),
    "overtaken_commit": (Expect(REFINEMENT, 25, {"wakeups": 1, "records": 2}),),
}
UPPER_BOUNDS = {
    **members_alone.BOUNDS,
    "members": MEMBERS,
    "partitions": PARTITIONS,
    "max_epoch": MAX_EPOCH,
    "max_offset": RECORDS,
}
SPEC = replace(
    spec.SPEC,
    name="consumer_threads_refinement",
    doc="The Java consumer with its two threads refines the member of `consumer_group_offsets`.",
    state=State,
    initial=initial,
    actions=tuple(WITH_HISTORY.values()),
    invariants=(),
    auxiliary_invariants=(),
    refines=(Refinement(members_alone.SPEC, as_members, UPPER_BOUNDS),),
    may_be_vacuous=tuple(WITH_HISTORY[step] for step in spec.SPEC.may_be_vacuous),
    variants=tuple(redeclare(flag, EXPECTATIONS) for flag in spec.SPEC.ablations),
    defaults={"members": 1, "recipe": COMMITS_FIRST},
)

LISTING = Listing(
    is_slow=True,
    further=({"members": 1, "listener": 1, "wakeups": 1, "exceptions": 1, "static": 1, "late_offsets": 1},),
    larger=(
        Search("deep", spec.ALL_FEATURES | {"recipe": 0, "records": 2}),
        Search("deep", spec.ALL_FEATURES | {"recipe": 1, "records": 2}),
        Search("deep", spec.ALL_FEATURES | {"recipe": 2, "records": 2}),
        Search("deep", spec.ALL_FEATURES | {"recipe": 3, "records": 2}),
        Search("deep", {"members": 2, "partitions": 2, "max_faults": 0}),
    ),
)
