"""A refinement mapping that writes the lower state."""
from logproof.specs.language import Int, Record, Refinement, Spec, action


class Up(Record):
    n = Int(0, 5)


@action()
def inc(s: Up) -> bool:
    if s.n == 5:
        return False
    s.n += 1
    return True


UP = Spec(name="up", doc="", state=Up, initial=lambda s: None, actions=(inc,))


class Low(Record):
    n = Int(0, 5)


@action()
def jump(s: Low) -> bool:
    if s.n >= 4:
        return False
    s.n += 2
    return True


def mapping(s: Low, up: Up) -> None:
    s.n = up.n  # meant: up.n = s.n


SPEC = Spec(name="low", doc="", state=Low, initial=lambda s: None, actions=(jump,), refines=(Refinement(UP, mapping, {}),))
