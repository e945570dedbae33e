"""The two clauses of TXN-4. The assumptions that excuse an input are those of END-1.processed."""

from logproof.specs.end_to_end import properties as end_to_end
from logproof.specs.end_to_end.transactions import inputs, state
from logproof.specs.end_to_end.transactions.state import MAX_OUTPUTS, State, has_output, is_due
from logproof.specs.language import NONE, needs
from logproof.specs.offsets.group_offsets.state import MAX_FAULTS, MAX_OFFSET
from logproof.specs.transactions.atomicity import ABORTED, COMMITTED


def inputs_have_at_most_one_output(s: State) -> bool:
    """TXN-4.once: `read_committed` consumers get no two outputs for one input, also after the markers that are due.

    Harm: `read_committed` consumers get the result of one record twice.
    """
    return all(count <= 1 for count in s.outputs) and all(
        s.outputs[s.pending[a].offset] == 0
        and not any(b != a and s.pending[b].offset == s.pending[a].offset and is_due(s, b) for b in range(MAX_OUTPUTS))
        for a in range(MAX_OUTPUTS)
        if is_due(s, a)
    )


def outputs_have_their_offset(s: State) -> bool:
    """TXN-4.once: unless an offset waits for its marker, each input with an output is below the committed offset.

    Harm: A result is committed without the offset of its record, so the next owner produces it again.
    """
    first = state.committed_offset(s)
    return not state.is_stable(s) or not any(has_output(s, offset) for offset in range(first, MAX_OFFSET))


def only_committed_inputs_have_an_output(s: State) -> bool:
    """TXN-4.once: an input that was written in a transaction has an output only if that transaction has committed.

    Harm: A record that the earlier stage of a pipeline has aborted and written again has two results.
    """
    return all(
        not has_output(s, offset) for offset in range(MAX_OFFSET) if s.input_outcomes[offset] not in (NONE, COMMITTED)
    )


def needs_output(s: State, offset: int) -> bool:
    return (
        (end_to_end.must_be_read(s, offset) or inputs.may_be_committed(s, offset))
        and end_to_end.no_reset_has_passed(s, offset)
        and end_to_end.no_outdated_answer_has_passed(s, offset)
    )


def committed_inputs_have_an_output(s: State) -> bool:
    """TXN-4.all: each input below the committed offset has a committed output, made from the acknowledged record.

    Harm: The group has passed a record, and `read_committed` consumers never get its result.
    """
    return all(
        has_output(s, offset) and s.outcomes[offset].acknowledged in (NONE, s.outcomes[offset].processed)
        for offset in range(state.committed_offset(s))
        if needs_output(s, offset)
    )


@needs(MAX_FAULTS)
def input_is_committed_after_an_abort(s: State) -> bool:
    """An input has got its output in a second transaction, after the marker of the first one has dropped its offset."""
    first = s.transactions[0]
    return first.outcome == ABORTED and first.has_marker and s.outputs[0] == 1


@needs(state.INPUT_TRANSACTIONS)
def input_of_a_transaction_has_an_output(s: State) -> bool:
    """Consumers can get the output for an input that was written in a transaction."""
    return s.input_outcomes[0] == COMMITTED and s.outputs[0] == 1


INVARIANTS = (
    inputs_have_at_most_one_output,
    committed_inputs_have_an_output,
    outputs_have_their_offset,
    only_committed_inputs_have_an_output,
)
REACHABLE = input_is_committed_after_an_abort, input_of_a_transaction_has_an_output
