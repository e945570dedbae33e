"""Wide states: 1,500 bytes, of which a step changes one."""

from logproof.specs.language import Array, Int, Record, Spec, action


class State(Record):
    """The bytes."""

    v = Array(Int(0, 200), 1500)


@action(i=Int(0, 5))
def up(s, i):
    if s.v[i * 250] == 8:
        return False
    s.v[i * 250] += 1
    return True


def fine(s):
    return s.v[0] <= 8


SPEC = Spec("wide", "Wide states.", State, lambda _: None, (up,), invariants=(fine,))
