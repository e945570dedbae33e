"""A predicate for each limit, made by one function with the limit as a default: each has a name of its own."""

from logproof.specs.language import Int, Record, Spec, action


class State(Record):
    x = Int(0, 5)


@action()
def step(s: State) -> bool:
    if s.x == 5:
        return False
    s.x += 1
    return True


def at_most(limit: int):  # noqa: ANN201
    def predicate(s: State, limit: int = limit) -> bool:
        return s.x <= limit

    return predicate


SPEC = Spec(name="predicate_default_argument", doc="", state=State, initial=lambda s: None, actions=(step,), invariants=(at_most(5), at_most(6)))
