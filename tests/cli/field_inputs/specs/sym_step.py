"""Only a step property tells ids apart."""
from logproof.specs.language import NONE, Array, Id, Int, Maybe, Record, Spec, action

NODE = Id("node", 3)


class State(Record):
    leader = Maybe(NODE)


@action(node=NODE)
def elect(s: State, node: int) -> bool:
    if s.leader != NONE:
        return False
    s.leader = node
    return True


@action()
def resign(s: State) -> bool:
    if s.leader == NONE:
        return False
    s.leader = NONE
    return True


def only_0_resigns(before: State, after: State) -> bool:
    """False: elect(2), resign()."""
    return before.leader == after.leader or before.leader <= 1


SPEC = Spec("sym_step", "d", State, lambda s: None, (elect, resign), step_properties=(only_0_resigns,))
