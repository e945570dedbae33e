"""Two counters whose property has a condition that no bug tests."""

from logproof import Int, Record, Spec, ablation, action

UNGUARDED = ablation("unguarded", "the second counter passes the first")


class State(Record):
    """The second counter follows the first."""

    first = Int(0, 3)
    second = Int(0, 3)


@action()
def lead(s: State) -> bool:
    if s.first == 2:
        return False
    s.first += 1
    return True


@action()
def follow(s: State) -> bool:
    if s.second == 3 or (s.second == s.first and not UNGUARDED):
        return False
    s.second += 1
    return True


def is_unused(s: State) -> bool:
    return s.first == 0 and s.second == 0


def are_in_order(s: State) -> bool:
    is_ordered = s.second <= s.first <= 2
    return is_unused(s) or all(is_ordered for number in range(2) if number > 0)


SPEC = Spec(
    name="counters",
    doc="Two counters.",
    state=State,
    initial=lambda _: None,
    actions=(lead, follow),
    invariants=(are_in_order,),
)
