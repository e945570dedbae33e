"""The committed offset of one group in one partition, fenced by the generation of the group.

A commit fails if a newer generation has committed already. A fetch returns the offset that was committed last.

Source: Apache Kafka's GroupCoordinator, ILLEGAL_GENERATION; KIP-848 calls the generation of a member its epoch.
Left out: expiry; that a rebalance fences a generation before the next one commits.
"""

from logproof.specs.language import NONE, Int, Maybe, Record, Spec, action, bound, needs

OFFSETS = bound("offsets", 3, low=1, high=1 << 31, doc="offsets that can be committed")
GENERATIONS = bound("generations", 2, low=1, high=1 << 31, doc="generations of the group")

OFFSET = Maybe(Int(0, OFFSETS - 1))
GENERATION = Maybe(Int(0, GENERATIONS - 1))


class State(Record):
    """The offset that was committed last, and the newest generation that has committed."""

    committed = Maybe(Int(0, OFFSETS - 1))
    generation = Maybe(Int(0, GENERATIONS - 1))


def initial(s: State) -> None:
    """No offset has been committed."""


@action(offset=OFFSET, generation=GENERATION)
def commit(s: State, offset: int, generation: int) -> bool:
    """Commit an offset as a member of a generation. A commit without a generation is never fenced."""
    if generation != NONE:
        if generation < s.generation:
            return False
        s.generation = generation
    s.committed = offset
    return True


@action(offset=OFFSET)
def fetch(s: State, offset: int) -> bool:
    """Fetch the committed offset."""
    return s.committed == offset


@needs(GENERATIONS - 1)
def was_fenced(s: State) -> bool:
    """A generation after the first one has committed."""
    return s.generation > 0


SPEC = Spec(
    name="offsets",
    doc="The committed offset of a group in a partition.",
    state=State,
    initial=initial,
    actions=(commit, fetch),
    reachable=(was_fenced,),
)
