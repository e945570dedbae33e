"""Ids are told apart only after fifty steps."""
from logproof.specs.language import NONE, Array, Id, Int, Maybe, Record, Spec, action

NODE = Id("node", 3)


class State(Record):
    clock = Int(0, 60)
    leader = Maybe(NODE)


@action()
def tick(s: State) -> bool:
    if s.clock == 60:
        return False
    s.clock += 1
    return True


@action(node=NODE)
def elect(s: State, node: int) -> bool:
    if s.clock < 50 or s.leader != NONE:
        return False
    s.leader = node
    return True


def node_2_never_leads(s: State) -> bool:
    """False: elect(2) at clock 50."""
    return s.leader != 2


SPEC = Spec("sym_deep", "d", State, lambda s: None, (tick, elect), invariants=(node_2_never_leads,))
