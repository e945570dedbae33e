"""Inputs that were written in a transaction, as those of each later stage of a pipeline are.

`end_to_end` takes such an input for a record that a consumer need not get. Here the members read with
isolation.level=read_committed, so they wait for its marker, and get the input just if that is a commit marker. The spec
`read_committed` explores how the leader and the consumer achieve that. The marker's own offset is an optional record.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.end_to_end.transactions import ablations
from logproof.specs.end_to_end.transactions.state import INPUT, INPUT_TRANSACTIONS, State
from logproof.specs.language import NONE, Bool, action, needs
from logproof.specs.transactions.atomicity import ABORTED, COMMITTED, OPEN


@needs(INPUT_TRANSACTIONS)
def begin_input(s: State, offset: int, is_optional: bool) -> bool:
    """The record that the log has just stored is in a transaction."""
    if not INPUT_TRANSACTIONS or not is_optional:
        return False
    s.input_outcomes[offset] = OPEN
    return True


@upholds("TXN-4.all", "TXN-4.once")
@needs(INPUT_TRANSACTIONS)
@action(offset=INPUT, commits=Bool())
def log_store_input_marker(s: State, offset: int, commits: bool) -> bool:
    """The transaction of an input ends in the input's partition."""
    if s.input_outcomes[offset] != OPEN:
        return False
    s.input_outcomes[offset] = COMMITTED if commits else ABORTED
    return True


def may_be_committed(s: State, offset: int) -> bool:
    """Whether an input is in a transaction that has not aborted, and in a topic that is not compacted."""
    return s.input_outcomes[offset] in (OPEN, COMMITTED) and s.records.entries[offset].key == NONE


def passes_only_aborted_inputs(s: State, member: int, end: int) -> bool:
    """A member waits at an input without a marker, and does not pass a committed one."""
    start = s.offsets.positions[member].processed
    return not any(may_be_committed(s, offset) for offset in range(start, end)) or ablations.COMMITTED_INPUT_DROPPED


def gets_committed_input(s: State, member: int, end: int) -> bool:
    """The record at offset `end - 1` is the next one that is in no transaction, or has a commit marker."""
    if end == 0 or not passes_only_aborted_inputs(s, member, end - 1):
        return False
    return s.input_outcomes[end - 1] in (NONE, COMMITTED) or ablations.READ_UNCOMMITTED
