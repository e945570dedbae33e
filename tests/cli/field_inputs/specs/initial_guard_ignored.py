"""`initial` returns False for what is no initial state, as an action does where it is not enabled."""

from logproof.specs.language import Int, Record, Spec, action


class State(Record):
    x = Int(0, 5)


@action()
def step(s: State) -> bool:
    if s.x == 5:
        return False
    s.x += 1
    return True


@action(x=Int(0, 5))
def initial(s: State, x: int) -> bool:
    if x < 3:
        return False
    s.x = x
    return True


def at_least_three(s: State) -> bool:
    return s.x >= 3


SPEC = Spec(name="initial_guard_ignored", doc="", state=State, initial=initial, actions=(step,), invariants=(at_least_three,))
