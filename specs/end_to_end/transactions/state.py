"""The state of exactly-once processing, beside that of `end_to_end`."""

from logproof.specs.end_to_end import state as end_to_end
from logproof.specs.language import NONE, Array, Bool, Int, Maybe, Record, bound
from logproof.specs.offsets.group_offsets.state import (
    COMMIT,
    MAX_COMMITS,
    MAX_OFFSET,
    MEMBER,
    OFFSET,
    STORED,
    VERSION,
    Position,
)
from logproof.specs.transactions.atomicity import ABORTED, COMMITTED, OPEN

MAX_OUTPUTS = bound(
    "max_outputs", 2, low=1, high=12, doc="outputs that wait for their markers at one time", if_absent=4
)
SLOW_OUTPUTS = bound("slow_outputs", 0, low=0, high=1, doc="1: a log stores an output later than it is sent", in_runs=1)
INPUT_TRANSACTIONS = bound("input_transactions", 0, low=0, high=1, doc="1: inputs may be written in transactions")

INPUT = Int(0, MAX_OFFSET - 1)
OUTCOME = Int(OPEN, ABORTED, names=("OPEN", "COMMITTED", "ABORTED"))


class Transaction(Record):
    """A transaction gets its number when it sends its offset: transaction n has commit n of `group_offsets`."""

    start = OFFSET
    """Where its member's last transaction has ended. Only the proof reads this."""
    outcome = OUTCOME
    has_marker = Bool()
    """The log of offsets has the marker that ends the staged offset."""


class Output(Record):
    """A result that an application has sent, and that has no marker yet. Without an `offset`, this place is free."""

    offset = Maybe(INPUT)
    """Of the input from which it was made."""
    member = Maybe(MEMBER)
    """Its member, until that sends the offset of the transaction. From then on, the output has a `transaction`."""
    transaction = Maybe(COMMIT)
    is_stored = Bool()


class State(end_to_end.State):
    """The group with its logs, the transactions, and their outputs."""

    transactions = Array(Transaction, MAX_COMMITS)
    committed_version = VERSION
    """The version of the log of offsets that OffsetFetch returns. A later version is staged, or restores this one."""
    outputs = Array(Int(0, 2), MAX_OFFSET).changed_after(0, 11)
    """How many outputs `read_committed` consumers can get for each input. 2 stands for any larger number."""
    decided_end = OFFSET
    """The offset of the last committed transaction. Its marker may still be on its way. Only the proof reads this."""
    pending = Array(Output, MAX_OUTPUTS)
    input_outcomes = Array(Maybe(OUTCOME), MAX_OFFSET)
    """For an input that was written in a transaction, what its marker says. OPEN until it has one."""


def committed_offset(s: State) -> int:
    """Where the next owner begins. Without an offset, that is 0."""
    return max(s.offsets.log[s.committed_version].offset, 0)


def is_staged(s: State, commit: int) -> bool:
    """Whether the log of offsets has the offset of a transaction, and not its marker."""
    return s.offsets.commits[commit].stage >= STORED and not s.transactions[commit].has_marker


def is_stable(s: State) -> bool:
    return not any(is_staged(s, c) for c in range(MAX_COMMITS))


def is_open_at(s: State, commit: int, member: int) -> bool:
    return s.offsets.commits[commit].member == member and s.transactions[commit].outcome == OPEN


def has_open_transaction(s: State, member: int) -> bool:
    return any(is_open_at(s, c, member) for c in range(MAX_COMMITS))


def must_go_back(s: State, member: int) -> bool:
    """Whether a transaction of a member has aborted since the member has got its position."""
    return any(
        commit.member == member and commit.is_current and s.transactions[c].outcome == ABORTED
        for c, commit in enumerate(s.offsets.commits)
    )


def next_start(position: Position) -> int:
    """Where the last transaction of a position has ended, or else where that position has begun."""
    return max(position.sent, position.acknowledged)


def is_due(s: State, place: int) -> bool:
    """Whether a pending output is committed, so that consumers only wait for its marker."""
    output = s.pending[place]
    return output.transaction != NONE and output.is_stored and s.transactions[output.transaction].outcome == COMMITTED


def has_output(s: State, offset: int) -> bool:
    """Whether `read_committed` consumers can get an output for an input, now or after a marker that is due."""
    return s.outputs[offset] > 0 or any(s.pending[p].offset == offset and is_due(s, p) for p in range(MAX_OUTPUTS))
