"""A set of interchangeable ids that may be absent."""
from logproof.specs.language import NONE, Id, Maybe, Record, SetOf, Spec, action, contains, insert

NODE = Id("node", 3)


class State(Record):
    members = Maybe(SetOf(NODE))


@action(n=NODE)
def put(s: State, n: int) -> bool:
    if s.members == NONE:
        s.members = insert(0, n)
        return True
    if contains(s.members, n):
        return False
    s.members = insert(s.members, n)
    return True


SPEC = Spec("maybe_set_of_ids", "d", State, lambda s: None, (put,), invariants=(lambda s: s.members != 0,))
