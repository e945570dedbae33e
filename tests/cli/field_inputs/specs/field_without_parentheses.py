"""`Bool` where `Bool()` is meant."""

from logproof.specs.language import Bool, Int, Record, Spec, action


class State(Record):
    x = Int(0, 5)
    flag = Bool


@action()
def step(s: State) -> bool:
    if s.x == 5:
        return False
    s.flag = True
    s.x += 1
    return True


SPEC = Spec(name="field_without_parentheses", doc="", state=State, initial=lambda s: None, actions=(step,))
