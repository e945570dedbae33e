"""A member of a KIP-848 group has got a partition, and asks for its committed offset under an epoch that may be over.

The member names its epoch when it asks. Meanwhile another consumer may join, so that the coordinator gives the member
a new epoch. Until the member hears of that, the coordinator refuses it: STALE_MEMBER_EPOCH. Then the member asks again
under the new epoch. If there is a committed offset, it begins there, and otherwise at the end of the log
(`auto.offset.reset=latest`).

The shortest way to go wrong: the member takes the refusal for the response that there is no committed offset. It begins
at the end of the log, and nobody processes the records in between.

Source: ConsumerGroup.validateOffsetFetch and CommitRequestManager of Apache Kafka; issue 267 of platformatic/kafka;
KAFKA-20765.
Left out: how offsets are committed (see `specs.offsets`); fenced members.
"""

from typing import Final

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    NONE,
    Eventually,
    Expect,
    Fairness,
    Int,
    Maybe,
    Record,
    Spec,
    ablation,
    action,
    bound,
)

RECORDS = bound("records", 2, low=1, high=6, doc="records of the partition")
MAX_EPOCH = bound("max_epoch", 3, low=1, high=9, doc="the last epoch of the member")

OFFSET = Int(0, RECORDS)
EPOCH = Int(1, MAX_EPOCH)

NOTHING: Final = 0
ANSWERED: Final = 1
STALE: Final = 2
"""The coordinator has given the member another epoch than the request names."""

BOUNDS = {"records": 2, "max_epoch": 3}

REFUSAL_MEANS_NO_OFFSET = ablation(
    "refusal_means_no_offset",
    "O08, issue 267 of platformatic/kafka: a member that is refused takes this to mean that there is no "
    "committed offset.",
    Expect("members_begin_at_the_committed_offset", 4, BOUNDS),
)
REFUSAL_ANSWERS_RETRY = ablation(
    "refusal_answers_retry",
    "O08, KAFKA-20765: the member takes its second request for a copy of the first one, so the refusal of the first "
    "responds to both, again and again.",
    Expect("member_gets_its_position", 4, BOUNDS),
)


class State(Record):
    """The member with its request, and what the coordinator knows."""

    committed = Maybe(OFFSET)
    """The offset that the former owner has committed last."""
    member_epoch = EPOCH
    """The epoch of the member, as its coordinator knows it."""
    epoch = EPOCH
    """The epoch of the member, as it knows it."""
    request = Maybe(EPOCH)
    """The epoch that its request names, if one is under way."""
    answer = Int(NOTHING, STALE, names=("NOTHING", "ANSWERED", "STALE"))
    position = Maybe(OFFSET)
    """Where the member begins to read."""


@action(committed=Maybe(OFFSET))
def initial(s: State, committed: int) -> None:
    """The member has just got the partition."""
    s.committed = committed


@action()
def coordinator_begin_epoch(s: State) -> bool:
    """Another consumer has joined. The member keeps the partition, and is in a new epoch."""
    if s.member_epoch == MAX_EPOCH:
        return False
    s.member_epoch = s.member_epoch + 1
    return True


@action()
def hear_of_epoch(s: State) -> bool:
    """The response to a heartbeat tells the member of its epoch."""
    if s.epoch == s.member_epoch:
        return False
    s.epoch = s.member_epoch
    return True


@action()
def ask_for_offset(s: State) -> bool:
    """The member asks for the committed offset."""
    if s.position != NONE or s.request != NONE or s.answer != NOTHING:
        return False
    s.request = s.epoch
    return True


@action()
def coordinator_answer(s: State) -> bool:
    """The coordinator responds, if the member is in the epoch that it names."""
    if s.request == NONE:
        return False
    s.answer = ANSWERED if s.request == s.member_epoch else STALE
    s.request = NONE
    return True


@action()
def handle_answer(s: State) -> bool:
    """The member begins to read, or asks again if it was refused."""
    if s.answer == NOTHING:
        return False
    if s.answer == STALE and REFUSAL_ANSWERS_RETRY:
        return True
    if s.answer == ANSWERED or REFUSAL_MEANS_NO_OFFSET:
        is_known = s.answer == ANSWERED and s.committed != NONE
        s.position = s.committed if is_known else RECORDS
    s.answer = NOTHING
    return True


def members_begin_at_the_committed_offset(s: State) -> bool:
    """OFF-2.next: the next owner of a partition goes on where the last one has committed.

    Harm: A new owner ignores the committed offset, so it skips or repeats records.
    """
    return s.position == NONE or s.committed in (NONE, s.position)


def has_position(s: State) -> bool:
    """OFF-2: a member that has a partition gets to read it.

    Harm: A member owns a partition, but never learns where to begin reading it.
    """
    return s.position != NONE


def member_is_refused(s: State) -> bool:
    """The member hears that its epoch is over."""
    return s.answer == STALE


SPEC = Spec(
    name="first_position",
    doc="A member of a KIP-848 group asks for a committed offset while its epoch changes.",
    state=State,
    initial=initial,
    actions=(coordinator_begin_epoch, hear_of_epoch, ask_for_offset, coordinator_answer, handle_answer),
    invariants=(members_begin_at_the_committed_offset,),
    reachable=(member_is_refused,),
    liveness=(
        Eventually(
            "member_gets_its_position",
            has_position,
            (Fairness((hear_of_epoch, ask_for_offset, coordinator_answer, handle_answer), each=True),),
        ),
    ),
)
LISTING = Listing()
