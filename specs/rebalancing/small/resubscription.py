"""A consumer of KIP-848 unsubscribes, and subscribes again, while the responses to its heartbeats are late.

The consumer sends one heartbeat at a time. When the application unsubscribes, the consumer says at once that it leaves,
though an earlier heartbeat may have no response yet. So two responses are under way, in order. The consumer has left
when the second one is there, which has the epoch -1. Then the application may subscribe again, and the consumer joins
with epoch 0. If the connection breaks, no response comes any more, and the consumer has left as well.

The shortest way to go wrong: the consumer takes the first response for the end of its leaving, and joins again. Then
the second response arrives. The consumer takes -1 for its new epoch, and asks to join with it, which the coordinator
refuses.

Source: AbstractMembershipManager.onHeartbeatSuccess of Apache Kafka's clients; KAFKA-19335.
Left out: partitions, other members, and fencing (see `consumer_group`).
"""

from typing import Final

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    Bool,
    Eventually,
    Expect,
    Fairness,
    Int,
    Record,
    Seq,
    Spec,
    ablation,
    action,
    append,
    bound,
    take,
)

MAX_EPOCH = bound("max_epoch", 3, low=1, high=9, doc="the last epoch of the member: how often it joins")

LEAVES: Final = -1
"""The epoch of a heartbeat with which the consumer leaves, and of its response."""
EPOCH = Int(LEAVES, MAX_EPOCH)

UNSUBSCRIBED: Final = 0
JOINING: Final = 1
JOINED: Final = 2
LEAVING: Final = 3

ANY_ANSWER_ENDS_LEAVING = ablation(
    "any_answer_ends_leaving",
    "G19, KAFKA-19335: a consumer that leaves takes the late response to an earlier heartbeat for the last one.",
    Expect("consumers_join_with_epoch_0", 6, {"max_epoch": 3}),
)


class State(Record):
    """The consumer, its coordinator, and the responses that are under way, in order."""

    phase = Int(UNSUBSCRIBED, LEAVING, names=("UNSUBSCRIBED", "JOINING", "JOINED", "LEAVING"))
    epoch = EPOCH
    """The epoch of the next heartbeat."""
    is_waiting = Bool()
    """Whether the consumer has sent a heartbeat, and waits for the response before it sends another one."""
    answers = Seq(EPOCH, 2)
    last_epoch = EPOCH
    """The last epoch that the coordinator has given to the consumer."""


def initial(s: State) -> None:
    """The application has not subscribed yet."""
    s.phase = UNSUBSCRIBED


@action()
def subscribe(s: State) -> bool:
    """The application subscribes, so the consumer will join."""
    if s.phase != UNSUBSCRIBED:
        return False
    s.phase = JOINING
    s.epoch = 0
    return True


@action()
def send_heartbeat(s: State) -> bool:
    """The consumer asks to join, or says that it lives. The coordinator responds with its epoch."""
    if s.phase not in (JOINING, JOINED) or s.is_waiting:
        return False
    if s.epoch == 0:
        if s.last_epoch == MAX_EPOCH:
            return False
        s.last_epoch = s.last_epoch + 1
    append(s.answers, s.last_epoch)
    s.is_waiting = True
    return True


@action()
def unsubscribe(s: State) -> bool:
    """The application unsubscribes. The consumer says so at once."""
    if s.phase not in (JOINING, JOINED):
        return False
    s.phase = LEAVING
    s.epoch = LEAVES
    s.is_waiting = False
    append(s.answers, LEAVES)
    return True


@action()
def handle_answer(s: State) -> bool:
    """A response arrives. One with an epoch of the group does not end the consumer's leaving."""
    if len(s.answers) == 0:
        return False
    epoch = take(s.answers, 0)
    if s.phase == LEAVING:
        if epoch == LEAVES or ANY_ANSWER_ENDS_LEAVING:
            s.phase = UNSUBSCRIBED
    elif s.phase != UNSUBSCRIBED:
        s.is_waiting = False
        s.epoch = epoch
        if epoch != LEAVES:
            s.phase = JOINED
    return True


@action()
def lose_connection(s: State) -> bool:
    """The connection breaks, or a request times out. The consumer does not wait for any response any more."""
    if len(s.answers) == 0:
        return False
    while_leaving = s.phase == LEAVING
    for _ in range(2):  # at most two responses are under way
        if len(s.answers) > 0:
            take(s.answers, 0)
    s.is_waiting = False
    if while_leaving:
        s.phase = UNSUBSCRIBED
    return True


def consumers_join_with_epoch_0(s: State) -> bool:
    """GRP-5: a consumer that is not in the group yet asks to join, since it would stay out of it otherwise.

    Harm: A consumer that has subscribed again never asks to join, so it gets no partitions.
    """
    return s.phase != JOINING or s.epoch == 0


def joins_and_leaves_end(s: State) -> bool:
    """GRP-5: a consumer that joins gets into the group, and one that leaves gets out, while there are epochs left."""
    return s.phase in (UNSUBSCRIBED, JOINED) or s.last_epoch == MAX_EPOCH


def earlier_answer_is_late(s: State) -> bool:
    """The consumer leaves, and an earlier heartbeat has no response yet."""
    return s.phase == LEAVING and len(s.answers) == 2


SPEC = Spec(
    name="resubscription",
    doc="A consumer of KIP-848 leaves its group and joins it again, while responses are late.",
    state=State,
    initial=initial,
    actions=(subscribe, send_heartbeat, unsubscribe, handle_answer, lose_connection),
    invariants=(consumers_join_with_epoch_0,),
    reachable=(earlier_answer_is_late,),
    liveness=(
        Eventually(
            "joins_and_leaves_end", joins_and_leaves_end, (Fairness((send_heartbeat, handle_answer), each=True),)
        ),
    ),
)
LISTING = Listing()
