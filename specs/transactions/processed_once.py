"""What exactly-once processing promises: each input has its output and its offset exactly once, or neither.

This is the most abstract spec of consume-transform-produce, and `specs.transactions.exactly_once` refines it.

Source: KIP-98, KIP-129, KIP-447.
Left out: more than one input partition; inputs with several outputs or none.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import Array, Int, Record, Spec, action, bound

INPUTS = bound("inputs", 3, low=1, high=5, doc="records of the input partition")


class State(Record):
    """The committed offset of the group, and how many committed outputs each input has."""

    offset = Int(0, INPUTS)
    outputs = Array(Int(0, 2), INPUTS)


def initial(s: State) -> None:
    """Nothing is processed."""


@action(end=Int(1, INPUTS))
def process(s: State, end: int) -> bool:
    """The next inputs, up to `end`, get their outputs and their offset in one step."""
    if end <= s.offset:
        return False
    for offset in range(s.offset, end):
        s.outputs[offset] = s.outputs[offset] + 1
    s.offset = end
    return True


def once_or_not_at_all(s: State) -> bool:
    """TXN-4.once, TXN-4.all: an input below the committed offset has one output, and any other has none."""
    return all(s.outputs[offset] == (1 if offset < s.offset else 0) for offset in range(INPUTS))


def all_is_processed(s: State) -> bool:
    """The offset is at the end of the input."""
    return s.offset == INPUTS


SPEC = Spec(
    name="processed_once",
    doc="What exactly-once processing promises: outputs and offsets change together.",
    state=State,
    initial=initial,
    actions=(process,),
    invariants=(once_or_not_at_all,),
    reachable=(all_is_processed,),
)
LISTING = Listing()
