"""Before a member joins again, it commits what it has processed, while the application keeps polling.

What is modelled: a member that has a partition, and another consumer that joins and is to get it. The application of
the member polls again and again, and no poll waits for anything. A poll that learns of the rebalance sends the commit.
Later ones look whether it got a response. If so, the member gives up the partition and joins. If the coordinator
has moved or is loading, the member sends the commit again. If it never gets a response, the member joins nevertheless
when the time for the rebalance is nearly over.

The shortest way to go wrong: each poll sends a new commit and forgets the one before. So no response ever counts, and
the member does not join. When the time for the rebalance is over, the coordinator expels it.

Source: ConsumerCoordinator.onJoinPrepare of Apache Kafka; KAFKA-13310, which made the commit asynchronous, and
KAFKA-14024.
Left out: what happens to a member that was expelled (see `classic_group`); commits in an old
generation (see `specs.offsets`).
"""

from typing import Final

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    NONE,
    Bool,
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
MAX_FAILURES = bound("max_failures", 2, low=0, high=6, doc="commits that fail because the coordinator is not ready")

OFFSET = Int(0, RECORDS)

NOTHING: Final = 0
SENT: Final = 1
ACCEPTED: Final = 2
FAILED: Final = 3
"""The coordinator has moved, or is loading the group. The commit may be repeated."""

BOUNDS = {"records": 2, "max_failures": 2}

NEW_COMMIT_WITH_EACH_POLL = ablation(
    "new_commit_with_each_poll",
    "O03, KAFKA-14024: each poll sends a new last commit, and no response to an earlier one counts (Apache Kafka 3.2).",
    Expect("member_joins", 4, BOUNDS | {"max_failures": 0}),
)
GIVEN_UP_BEFORE_REPEATED_COMMIT = ablation(
    "given_up_before_repeated_commit",
    "KAFKA-14024: a member whose last commit fails gives up the partition first, and then repeats the commit.",
    Expect("next_owner_continues", 6, BOUNDS),
)


class State(Record):
    """The partition, the member that has it, and the next owner."""

    is_rebalancing = Bool()
    has_joined = Bool()
    """Whether the member has given up the partition and joined."""
    processed = OFFSET
    """The offset up to which the member has processed all records."""
    committed = OFFSET
    commit = Int(NOTHING, FAILED, names=("NOTHING", "SENT", "ACCEPTED", "FAILED"))
    """The member's last commit, as far as it knows."""
    failures = Int(0, MAX_FAILURES)
    is_late = Bool()
    """Whether the member has joined because there was no time left to wait for the commit."""
    next_start = Maybe(OFFSET)
    """Where the next owner has begun to read."""


def initial(s: State) -> None:
    """The member has processed nothing yet."""
    s.commit = NOTHING


@action()
def process(s: State) -> bool:
    """The application processes a record. It gets none while the last commit is on its way (KAFKA-14196)."""
    if s.has_joined or s.commit != NOTHING or s.processed >= RECORDS:
        return False
    s.processed = s.processed + 1
    return True


@action()
def prepare_rebalance(s: State) -> bool:
    """Another consumer joins. The member learns of it with its next heartbeat."""
    if s.is_rebalancing:
        return False
    s.is_rebalancing = True
    return True


@action()
def poll(s: State) -> bool:
    """The application polls: the member sends the commit, or looks whether it got a response, and joins."""
    if not s.is_rebalancing or s.has_joined:
        return False
    if s.commit == ACCEPTED and not NEW_COMMIT_WITH_EACH_POLL:
        s.has_joined = True
        return True
    if s.commit == FAILED and GIVEN_UP_BEFORE_REPEATED_COMMIT:
        s.has_joined = True
    if s.commit == SENT:
        return False
    s.commit = SENT
    return True


@action()
def join_without_commit(s: State) -> bool:
    """The time for the rebalance is nearly over. The member joins, so that it is not expelled."""
    if s.commit == NOTHING or s.has_joined or NEW_COMMIT_WITH_EACH_POLL:
        return False
    s.has_joined = True
    s.is_late = True
    return True


@action(is_ready=Bool())
def answer_commit(s: State, is_ready: bool) -> bool:
    """The coordinator accepts the commit, unless it is not ready."""
    if s.commit != SENT or (not is_ready and s.failures >= MAX_FAILURES):
        return False
    if is_ready:
        s.committed = s.processed
        s.commit = ACCEPTED
    else:
        s.failures = s.failures + 1
        s.commit = FAILED
    return True


@action()
def start_next_owner(s: State) -> bool:
    """All have joined, and the other consumer gets the partition. It begins at the committed offset."""
    if not s.has_joined or s.next_start != NONE:
        return False
    s.next_start = s.committed
    return True


def next_owner_continues(s: State) -> bool:
    """GRP-2: the next owner begins where the last one has stopped, unless there was no time for the commit.

    Harm: The new owner of a partition does not begin where the last owner has stopped.
    """
    return s.next_start == NONE or s.is_late or s.next_start == s.processed


def member_joins(s: State) -> bool:
    """GRP-5: a member whose application polls takes part in the rebalance.

    Harm: A member never takes part in the rebalance, although its application keeps polling.
    """
    return s.has_joined


def commit_is_repeated(s: State) -> bool:
    """The coordinator has accepted a commit that it had refused, for a record that the member has processed."""
    return MAX_FAILURES == 0 or (s.failures > 0 and s.commit == ACCEPTED and s.processed > 0)


def partition_is_handed_over(s: State) -> bool:
    """The next owner continues after a record that the member has processed."""
    return s.next_start != NONE and s.next_start > 0


SPEC = Spec(
    name="last_commit",
    doc="A member commits what it has processed before it joins again, while its application polls.",
    state=State,
    initial=initial,
    actions=(process, prepare_rebalance, poll, join_without_commit, answer_commit, start_next_owner),
    invariants=(next_owner_continues,),
    reachable=(commit_is_repeated, partition_is_handed_over),
    liveness=(
        Eventually(
            "member_joins", member_joins, (Fairness((prepare_rebalance, poll, answer_commit), strong=True, each=True),)
        ),
    ),
)
LISTING = Listing()
