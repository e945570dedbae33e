"""What becomes of an output: the application sends it, a log stores it, and a marker shows or hides it.

No step here reads an offset of the group. So an output can be committed without its offset, or the reverse, unless the
guards of `steps` prevent that.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.end_to_end.transactions import ablations
from logproof.specs.end_to_end.transactions.state import MAX_OUTPUTS, SLOW_OUTPUTS, Output, State
from logproof.specs.language import NONE, Bool, action, needs
from logproof.specs.offsets.group_offsets.state import COMMIT, OFFSET
from logproof.specs.transactions import atomicity


def send_output(s: State, member: int, end: int) -> bool:
    """The application sends a result for the record at offset `end - 1`, in a transaction that has no offset yet."""
    for place in range(MAX_OUTPUTS):
        if s.pending[place].offset == NONE:
            s.pending[place].offset = end - 1
            s.pending[place].member = member
            s.pending[place].is_stored = not SLOW_OUTPUTS
            return True
    return False


def clear(output: Output) -> None:
    output.offset = NONE
    output.member = NONE
    output.transaction = NONE
    output.is_stored = False


def number_outputs(s: State, member: int) -> None:
    """A member is about to send an offset, in the transaction that has its latest outputs."""
    for place in range(MAX_OUTPUTS):
        if s.pending[place].member == member:
            s.pending[place].member = NONE
            s.pending[place].transaction = s.offsets.sent


def abort_outputs(s: State, member: int) -> None:
    """Before a member gets a new position, it aborts the transaction for which it has sent outputs and no offset."""
    for place in range(MAX_OUTPUTS):
        if s.pending[place].member == member and not ablations.OUTPUTS_OUTLIVE_POSITION:
            clear(s.pending[place])


def are_stored(s: State, commit: int) -> bool:
    return all(output.is_stored for output in s.pending if output.transaction == commit)


def place_of(s: State, commit: int, offset: int, is_stored: bool) -> int:
    """Where `pending` has an output of a transaction for an input, or NONE."""
    for place in range(MAX_OUTPUTS):
        output = s.pending[place]
        if output.transaction == commit and output.offset == offset and output.is_stored == is_stored:
            return place
    return NONE


@upholds("TXN-4.once", "TXN-4.all")
@needs(SLOW_OUTPUTS)
@action(commit=COMMIT, offset=OFFSET)
def log_store_output(s: State, commit: int, offset: int) -> bool:
    """The high watermark of a partition passes an output. The spec does not need the outputs in any order."""
    place = place_of(s, commit, offset, is_stored=False)
    if place == NONE or not atomicity.may_store(s.transactions[commit].outcome, is_marker_due=False):
        return False
    s.pending[place].is_stored = True
    return True


@upholds("TXN-4.once", "TXN-4.all")
@action(commit=COMMIT, offset=OFFSET, commits=Bool())
def log_store_output_marker(s: State, commit: int, offset: int, commits: bool) -> bool:
    """A stored output gets a marker. `read_committed` consumers get the output if that is a commit marker."""
    place = place_of(s, commit, offset, is_stored=True)
    if place == NONE:
        return False
    if not atomicity.may_mark(s.transactions[commit].outcome, commits):
        return False
    if commits:
        s.outputs[offset] = min(s.outputs[offset] + 1, 2)
    clear(s.pending[place])
    return True
