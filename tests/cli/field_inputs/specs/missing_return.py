"""One path of an action forgets `return True`."""

from logproof.specs.language import Int, Record, Spec, action


class State(Record):
    x = Int(0, 5)


@action()
def step(s: State) -> bool:
    if s.x == 5:
        return False
    if s.x < 3:
        s.x += 1
        return True
    s.x = 5  # and no `return True`


SPEC = Spec(name="missing_return", doc="", state=State, initial=lambda s: None, actions=(step,))
