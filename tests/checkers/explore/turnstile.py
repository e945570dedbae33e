"""A spec with one guard and one effect that no property needs."""

from logproof.specs.language import Bool, Int, Record, Spec, action, bound

LIMIT = bound("limit", 2, low=1, high=5, doc="coins")


class State(Record):
    """The coins that were paid, and the visitors."""

    coins = Int(0, LIMIT)
    passed = Int(0, LIMIT)
    is_lit = Bool()


def initial(s: State) -> None:
    pass


def is_paid(s: State) -> bool:
    return s.passed < s.coins


@action()
def pay(s: State) -> bool:
    if LIMIT == 0 or s.coins >= LIMIT or is_paid(s):
        return False
    s.coins = s.coins + 1
    return True


def count_visitor(s: State) -> bool:
    if not is_paid(s):
        return False
    s.passed = s.passed + 1
    return True


@action()
def enter(s: State) -> bool:
    if not count_visitor(s):
        return False
    s.is_lit = True
    return True


def everybody_has_paid(s: State) -> bool:
    return is_paid(s) or s.passed == s.coins


def somebody_has_entered(s: State) -> bool:
    return s.passed > 0


SPEC = Spec(
    name="turnstile",
    doc="Each visitor pays.",
    state=State,
    initial=initial,
    actions=(pay, enter),
    invariants=(everybody_has_paid,),
    reachable=(somebody_has_entered,),
)
