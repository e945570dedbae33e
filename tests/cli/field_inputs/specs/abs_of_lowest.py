"""The magnitude of the lowest number that a field of 8 bits holds: 128, not -128."""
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


def is_near(s: State) -> bool:
    """False: after two steps x is -128."""
    return abs(s.x) < 128


SPEC = Spec("abs_of_lowest", "d", State, near_the_end, (down,), invariants=(is_near,))
