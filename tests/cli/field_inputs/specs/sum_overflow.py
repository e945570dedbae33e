"""A sum that leaves 64 bits on the way."""
from logproof.specs.language import Int, Record, Spec, action


class State(Record):
    n = Int(0, 64)


@action()
def up(s: State) -> bool:
    if s.n == 64:
        return False
    s.n += 1
    return True


def doubled_is_positive_up_to_63(s: State) -> bool:
    """False at n = 64, where 2**64 > 0; sums wrap to 0."""
    total = 1
    for _ in range(s.n):
        total = total + total
    return total <= 0 or s.n < 64


SPEC = Spec("sum_overflow", "d", State, lambda s: None, (up,), invariants=(doubled_is_positive_up_to_63,))
