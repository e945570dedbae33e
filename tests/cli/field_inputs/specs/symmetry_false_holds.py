"""When all workers are ready, the one with the highest id leads; the invariant says that it never does."""

from logproof.specs.language import NONE, Array, Id, Int, Maybe, Record, Spec, action, bound

N = bound("n", 3, low=2, high=5, doc="workers")
WORKER = Id("worker", N)


class State(Record):
    done = Array(Int(0, 4), WORKER)
    leader = Maybe(WORKER)


@action(w=WORKER)
def work(s: State, w: int) -> bool:
    if s.done[w] == 4:
        return False
    s.done[w] += 1
    return True


@action(w=WORKER)
def lead(s: State, w: int) -> bool:
    """All are ready, and no higher id is there."""
    if s.leader != NONE or any(s.done[o] < 4 for o in range(N)) or w < N - 1:
        return False
    s.leader = w
    return True


def never_the_highest(s: State) -> bool:
    return s.leader != N - 1


SPEC = Spec(
    name="symmetry_false_holds",
    doc="",
    state=State,
    initial=lambda s: None,
    actions=(work, lead),
    invariants=(never_the_highest,),
)
