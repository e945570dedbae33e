"""A long thin graph: a line of states."""

from logproof.specs.language import Int, Record, Spec, action, bound

LENGTH = bound("length", 5_000_000, low=1, high=1 << 30, doc="steps of the line")


class State(Record):
    """How far it has come."""

    n = Int(0, LENGTH)


@action()
def up(s):
    if s.n == LENGTH:
        return False
    s.n += 1
    return True


def fine(s):
    return s.n >= 0


SPEC = Spec("line", "A line.", State, lambda _: None, (up,), invariants=(fine,))
