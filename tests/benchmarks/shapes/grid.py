"""A graph beyond a gigabyte: eight counters from 0 to 10, which are 214,358,881 states in 81 levels."""

from logproof.specs.language import Array, Int, Record, Spec, action


class State(Record):
    """The counters."""

    n = Array(Int(0, 10), 8)


@action(i=Int(0, 7))
def up(s, i):
    if s.n[i] == 10:
        return False
    s.n[i] += 1
    return True


def fine(s):
    return s.n[0] <= 10


SPEC = Spec("grid", "Counters.", State, lambda _: None, (up,), invariants=(fine,))
