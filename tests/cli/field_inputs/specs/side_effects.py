"""An index that is computed by a call which changes the state is computed once."""
from logproof.specs.language import Array, Int, Record, Spec, action


class State(Record):
    slots = Array(Int(0, 1), 4)
    used = Int(0, 4)


def next_slot(s: State) -> int:
    s.used += 1
    return s.used - 1


@action()
def count_up(s: State) -> bool:
    if s.used > 2:
        return False
    s.slots[next_slot(s)] += 1
    return True


def not_three_used(s: State) -> bool:
    """False after three steps."""
    return s.used != 3


SPEC = Spec("side_effects", "d", State, lambda s: None, (count_up,), invariants=(not_three_used,))
