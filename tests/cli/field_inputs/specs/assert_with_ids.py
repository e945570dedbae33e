"""An assertion that fails three steps into a spec with interchangeable ids."""
from logproof.specs.language import Array, Id, Int, Record, Spec, action

NODE = Id("node", 3)


class State(Record):
    x = Array(Int(0, 3), NODE)


@action(n=NODE)
def up(s: State, n: int) -> bool:
    assert s.x[n] < 2, "too high"
    s.x[n] += 1
    return True


SPEC = Spec("assert_with_ids", "d", State, lambda s: None, (up,))
