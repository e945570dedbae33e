"""Twice the lowest number that a field of 8 bits holds."""
from logproof.specs.language import Int, Record, Spec, action


class State(Record):
    x = Int(-128, 127)


def near_the_end(s: State) -> None:
    s.x = -126


@action()
def down(s: State) -> bool:
    if s.x == -128:
        return False
    s.x -= 1
    return True


def twice(s: State) -> bool:
    """True."""
    return s.x * 2 >= -256


SPEC = Spec("times_lowest", "d", State, near_the_end, (down,), invariants=(twice,))
