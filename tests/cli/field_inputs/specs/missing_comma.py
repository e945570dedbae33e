"""`actions=(step)` where `actions=(step,)` is meant."""

from logproof.specs.language import Int, Record, Spec, action


class State(Record):
    x = Int(0, 5)


@action()
def step(s: State) -> bool:
    if s.x == 5:
        return False
    s.x += 1
    return True


SPEC = Spec(name="missing_comma", doc="", state=State, initial=lambda s: None, actions=(step))
