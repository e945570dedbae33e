"""A predicate asks whether an action is enabled by taking it, which would change the state that is searched."""

from logproof.specs.language import Int, Record, Spec, action


class State(Record):
    x = Int(0, 5)


@action()
def up(s: State) -> bool:
    if s.x >= 5:
        return False
    s.x += 1
    return True


@action()
def wrap(s: State) -> bool:
    if s.x != 5:
        return False
    s.x = 0
    return True


def something_is_enabled(s: State) -> bool:
    """TLA+'s ENABLED, as a newcomer writes it."""
    return up(s) or wrap(s)


def never_two(s: State) -> bool:
    """False in a state that is reached after two steps."""
    return s.x != 2


SPEC = Spec(
    name="predicate_calls_action",
    doc="",
    state=State,
    initial=lambda s: None,
    actions=(up, wrap),
    invariants=(something_is_enabled, never_two),
)
