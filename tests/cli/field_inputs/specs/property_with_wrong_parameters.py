"""A step property that takes one state."""

from logproof.specs.language import Int, Record, Spec, action


class State(Record):
    x = Int(0, 5)


@action()
def step(s: State) -> bool:
    if s.x == 5:
        return False
    s.x += 1
    return True


def grows(s: State) -> bool:
    return s.x >= 0


SPEC = Spec(name="property_with_wrong_parameters", doc="", state=State, initial=lambda s: None, actions=(step,), step_properties=(grows,))
