"""Two `Id`s of one kind with different counts."""
from logproof.specs.language import Id, Maybe, Record, Spec, action

LARGE, SMALL = Id("node", 3), Id("node", 2)


class State(Record):
    a = Maybe(LARGE)
    b = Maybe(SMALL)


@action(n=LARGE)
def put(s: State, n: int) -> bool:
    s.a = n
    return True


SPEC = Spec("one_kind_two_counts", "d", State, lambda s: None, (put,))
