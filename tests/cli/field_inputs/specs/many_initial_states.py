"""A million initial states, only the last of which has a step that changes anything."""

from logproof.specs.language import Int, Record, Spec, action


class State(Record):
    x = Int(0, 999)
    y = Int(0, 999)


@action(x=Int(0, 999), y=Int(0, 999))
def initial(s: State, x: int, y: int) -> None:
    s.x = x
    s.y = y


@action()
def step(s: State) -> bool:
    if s.x == 999 and s.y == 999:
        s.x = 0
    return True


SPEC = Spec(name="many_initial_states", doc="", state=State, initial=initial, actions=(step,), invariants=(lambda s: s.x <= 999,))
