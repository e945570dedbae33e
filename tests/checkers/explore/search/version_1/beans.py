"""Three counters. The first one begins where a bound says."""

from logproof import Array, Int, Record, Spec, action, bound

START = bound("start", 1, low=0, high=9, doc="where the first counter begins")


class State(Record):
    """The counters."""

    n = Array(Int(0, 9), 3)


def initial(s):
    s.n[0] = START


@action(i=Int(0, 2))
def up(s, i):
    if s.n[i] >= 8:
        return False
    s.n[i] += 1
    return True


def never_nine(s):
    return s.n[0] != 9


SPEC = Spec("beans", "Beans.", State, initial, (up,), invariants=(never_nine,))
