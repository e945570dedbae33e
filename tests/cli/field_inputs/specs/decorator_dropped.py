"""Guards and negations as decorators made with functools.wraps: the decorated functions count."""
import functools

from logproof.specs.language import Int, Record, Spec, action


class State(Record):
    x = Int(0, 3)


def while_below_two(step):
    """A guard shared by actions."""

    @functools.wraps(step)
    def guarded(s, *parameters):
        if s.x >= 2:
            return False
        return step(s, *parameters)

    return guarded


def negated(predicate):
    @functools.wraps(predicate)
    def other(s):
        return not predicate(s)

    return other


@action()
def up(s: State) -> bool:
    if s.x == 3:
        return False
    s.x += 1
    return True


@negated
def at_most_three(s: State) -> bool:
    """Negated: false in every state."""
    return s.x <= 3


SPEC = Spec("decorator_dropped", "d", State, lambda s: None, (up,), invariants=(at_most_three,))
