"""Proofs about the placement of replicas on brokers and racks: no broker twice, racks and leaders evenly.

The code of `model.cluster.replica_placement` is run with unknown starts, shifts, partition numbers and random draws.
The numbers of brokers and racks are given and small. With an unknown partition number, a single partition is placed.
Lists of partitions begin with a given number.

Source: PART-4 of `specs.catalogue.guarantees`; as `model.cluster.replica_placement`.
Left out: that the leaders of striped placement over several racks are even, which is not true (see there).
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from itertools import count
from typing import Any

import z3

from logproof.checkers.prove.changed_code import claim_with
from logproof.checkers.prove.claims import Claim, all_of, between, prove_claims
from logproof.checkers.prove.proof import Proof, ProofResult
from logproof.checkers.prove.symbolic.values import SymbolicBool, SymbolicInt, bool_term
from logproof.model.cluster import replica_placement
from logproof.model.cluster.replica_placement import Rounds, StripedPlacer, UsableBroker

Racks = tuple[int, ...]
"""The number of brokers in each rack."""
Index = Callable[[Any, Any, int, Any], Any]
"""Like `replica_index`: takes a partition, the number of a replica (0 for the leader), the brokers and the rounds."""

START, SHIFT, FIRST, PARTITION = (SymbolicInt(z3.Int(name)) for name in ("start", "shift", "first", "partition"))


def start_and_shift_bounds(brokers: int) -> tuple[z3.BoolRef, ...]:
    """The assumptions about start, shift and partition."""
    return (*between(0, [START, SHIFT], brokers - 1), bool_term(FIRST >= 0), bool_term(PARTITION >= FIRST))


def differ_by_one_at_most(counts: Sequence[int]) -> bool:
    """Whether no two counts differ by more than one."""
    return max(counts) - min(counts) <= 1


# ------------------------------------------------------------------------------------------------------------ in rounds


def index_claims(brokers: int, index: Index) -> list[Claim]:
    """No broker is twice in a list, and consecutive partitions, up to the number of brokers, have different leaders.

    With one broker there is nothing to prove.
    """
    one, other = (SymbolicInt(z3.Int(name)) for name in ("one", "other"))
    rounds: Any = Rounds(START, SHIFT, FIRST)  # type: ignore[arg-type]

    def no_broker_twice() -> SymbolicBool:
        here, there = (index(PARTITION, number, brokers, rounds) for number in (one, other))
        return all_of(
            [here != there, *(broker >= 0 for broker in (here, there)), *(broker < brokers for broker in (here, there))]
        )

    def leaders_in_turn() -> SymbolicBool:
        here, there = (index(PARTITION + k, 0, brokers, rounds) for k in (one, other))
        return SymbolicBool(bool_term(here != there))

    distinct_numbers = (*between(0, [one, other], brokers - 1), bool_term(one < other))
    return [
        Claim(
            f"no broker twice, {brokers} brokers",
            no_broker_twice,
            (*start_and_shift_bounds(brokers), *distinct_numbers),
        ),
        Claim(
            f"leaders in turn, {brokers} brokers",
            leaders_in_turn,
            (*start_and_shift_bounds(brokers), *distinct_numbers),
        ),
    ]


def index_off_by_one(partition: Any, number: Any, brokers: int, rounds: Any) -> Any:
    """Broken: followers are counted from the leader itself."""
    leader = (partition + rounds.start) % brokers
    return leader if number == 0 else (leader + rounds.shift + number - 1) % brokers


def rounds_claim(brokers: int) -> Claim:
    """Complete lists of `place_in_rounds`, for any start and shift: no broker twice, and leaders are even."""
    broker_ids = list(range(10, 10 + brokers))  # so that an index can't pass for a broker id

    def check() -> bool:
        for first in range(2):
            rounds: Any = Rounds(START, SHIFT, first)  # type: ignore[arg-type]
            lists = replica_placement.place_in_rounds(broker_ids, brokers + 1, brokers, rounds)
            if not all(sorted(replicas) == broker_ids for replicas in lists):
                return False
            if not differ_by_one_at_most(leaders_of(lists, broker_ids)):
                return False
        return True

    return Claim(f"{brokers} brokers in rounds", check, between(0, [START, SHIFT], brokers - 1))


def leaders_of(lists: Sequence[Sequence[int]], brokers: Sequence[int]) -> list[int]:
    """How many partitions each broker leads."""
    led = Counter(replicas[0] for replicas in lists)
    return [led[broker] for broker in brokers]


# ----------------------------------------------------------------------------------------------------------- over racks


def racks_of(racks: Racks) -> dict[int, str]:
    """The rack of each broker."""
    return {rack * 10 + broker: str(rack) for rack, brokers in enumerate(racks) for broker in range(brokers)}


def is_spread_over_racks(replicas: Sequence[int], rack_of: dict[int, str]) -> bool:
    """Whether no broker is twice in a list, and no rack has a second replica before every rack has one."""
    racks_used = len({rack_of[broker] for broker in replicas})
    return len(set(replicas)) == len(replicas) and racks_used == min(len(replicas), len(set(rack_of.values())))


TURN, ROUND, ROUNDS = (SymbolicInt(z3.Int(name)) for name in ("turn", "round", "rounds"))


def any_partition(brokers: int) -> tuple[SymbolicInt, tuple[z3.BoolRef, ...]]:
    """Any partition, given by its position in a round, and its round modulo the number after which distances repeat."""
    partition = (ROUNDS * (brokers - 1) + ROUND) * brokers + TURN
    return partition, (*between(0, [TURN], brokers - 1), *between(0, [ROUND], brokers - 2), bool_term(ROUNDS >= 0))


def partition_over_racks(racks: Racks) -> Claim:
    """One partition of `place_one_over_racks`, with any number, start, shift and replication factor."""
    rack_of = racks_of(racks)
    partition, partition_bounds = any_partition(len(rack_of))
    placement: Any = (partition, Rounds(START, SHIFT))  # type: ignore[arg-type]

    def check() -> bool:
        brokers = replica_placement.alternate_racks(rack_of)
        if sorted(brokers) != sorted(rack_of):
            return False
        for factor in range(1, len(rack_of) + 1):
            replicas = replica_placement.place_one_over_racks(brokers, rack_of, factor, placement)
            if len(replicas) != factor or not is_spread_over_racks(replicas, rack_of):
                return False
        return True

    assumptions = (*partition_bounds, *between(0, [START, SHIFT], len(rack_of) - 1))
    return Claim(f"a partition over racks of {racks}", check, assumptions)


def all_over_racks(racks: Racks) -> Claim:
    """Complete lists of `place_over_racks`: each is spread over the racks, and leaders differ by one at most."""
    rack_of = racks_of(racks)

    def check() -> bool:
        rounds: Any = Rounds(START, SHIFT, first_partition=0)  # type: ignore[arg-type]
        if sorted(replica_placement.alternate_racks(rack_of)) != sorted(rack_of):
            return False
        partitions = len(rack_of) + 1
        replication_factor = 2
        lists = replica_placement.place_over_racks(rack_of, partitions, replication_factor, rounds)
        are_spread = all(is_spread_over_racks(replicas, rack_of) for replicas in lists)
        return are_spread and differ_by_one_at_most(leaders_of(lists, list(rack_of)))

    return Claim(f"partitions over racks of {racks}", check, between(0, [START, SHIFT], len(rack_of) - 1))


def over_racks_without_regard(brokers: Any, _racks: Any, factor: int, placement: Any) -> list[int]:
    """Broken: racks are ignored."""
    return replica_placement.place_one_in_rounds(brokers, factor, placement)


# -------------------------------------------------------------------------------------------------------------- striped


DRAWS_MAX = 24


def unknown_draws() -> Callable[[int], Any]:
    """Unknown random draws, which are the same in every run."""
    counter: Iterator[int] = count()
    return lambda below: SymbolicInt(z3.Int(f"draw{next(counter)}")) % below


def striped_claim(racks: Racks, partitions: int, fenced: int = 0) -> Claim:
    """Lists of `StripedPlacer.place`, with any replication factor and any draws. The first `fenced` brokers are fenced.

    No list has a broker twice or a fenced leader, and racks of equal size have equal numbers of replicas, or one more.
    With one rack, the leaders also differ by one at most after any number of partitions.
    """
    rack_of = racks_of(racks)
    brokers = [UsableBroker(broker, rack, fenced=i < fenced) for i, (broker, rack) in enumerate(rack_of.items())]
    unfenced = [broker.id for broker in brokers if not broker.fenced]
    are_racks_equal = fenced == 0 and len(set(racks)) == 1

    def is_right(replicas: list[int], factor: int) -> bool:
        are_distinct = len(set(replicas)) == len(replicas) == factor
        rack_counts = replicas_per_rack(replicas, rack_of)
        is_even = not are_racks_equal or differ_by_one_at_most(rack_counts)
        return are_distinct and replicas[0] in unfenced and is_even

    def holds_for(factor: int) -> bool:
        placer = StripedPlacer.over(brokers, unknown_draws())
        lists = list[list[int]]()
        for _ in range(partitions):
            lists.append(placer.place(factor))
            if not is_right(lists[-1], factor):
                return False
            if len(racks) == 1 and not differ_by_one_at_most(leaders_of(lists, unfenced)):
                return False
        return True

    def check() -> bool:
        return all(holds_for(factor) for factor in range(1, len(rack_of) + 1))

    bounds = tuple(z3.Int(f"draw{k}") >= 0 for k in range(DRAWS_MAX))
    return Claim(f"{partitions} partitions striped over racks of {racks}, {fenced} fenced", check, bounds)


def replicas_per_rack(replicas: Sequence[int], rack_of: dict[int, str]) -> list[int]:
    """How many of the replicas each rack has, also if it has none."""
    counts = Counter(dict.fromkeys(rack_of.values(), 0))
    counts.update(rack_of[broker] for broker in replicas)
    return list(counts.values())


def followers_from_any_rack(self: StripedPlacer, _leaders_turn: int, wanted: int) -> list[int]:
    """Broken: followers may be in the leader's rack."""
    followers: list[int] = []
    turn = self.offset
    while len(followers) < wanted:
        broker = self.racks[self.order[turn]].next(self.epoch)
        if broker is not None:
            followers.append(broker)
        turn = (turn + 1) % len(self.order)
    return followers


# ----------------------------------------------------------------------------------------------------------- the proofs


def prove_rounds(*, deep: bool) -> ProofResult:
    """Any start, shift, first partition and number of partitions, for some numbers of brokers."""
    sizes: Sequence[int] = range(2, 17) if deep else range(2, 7)
    claims = [claim for size in sizes for claim in index_claims(size, replica_placement.replica_index)]
    claims += [rounds_claim(number) for number in range(2, 6 if deep else 4)]
    no_broker_twice, _ = index_claims(brokers=3, index=index_off_by_one)
    controls = [
        ("followers are counted from the leader on", no_broker_twice),
        ("so in the code", claim_with(rounds_claim(brokers=3), {replica_placement.replica_index: index_off_by_one})),
    ]
    return prove_claims(claims, controls)


RACKS: tuple[Racks, ...] = ((1, 1), (2, 1), (2, 2), (1, 1, 1))
RACKS_DEEP: tuple[Racks, ...] = ((3, 1), (2, 2, 2), (3, 3), (1, 2, 3))


def prove_racks(*, deep: bool) -> ProofResult:
    """Any start, shift and partition, for some racks."""
    racks: list[tuple[int, ...]] = list(RACKS)
    if deep:
        racks.extend(RACKS_DEEP)
    claims = [claim(shape) for shape in racks for claim in (partition_over_racks, all_over_racks)]
    broken = claim_with(
        partition_over_racks((2, 1)), {replica_placement.place_one_over_racks: over_racks_without_regard}
    )
    return prove_claims(claims, [("racks are not regarded", broken)])


def prove_striped(*, deep: bool) -> ProofResult:
    """Any draws, for some racks."""
    claims = [
        striped_claim(racks=(2,), partitions=3),
        striped_claim(racks=(3,), partitions=4),
        striped_claim(racks=(1, 1), partitions=3),
        striped_claim(racks=(2, 1), partitions=2, fenced=1),
        striped_claim(racks=(2, 2), partitions=2),
    ]
    if deep:
        claims += [
            striped_claim(racks=(3,), partitions=7),
            striped_claim(racks=(2, 2), partitions=5),
            striped_claim(racks=(1, 1, 1), partitions=4),
            striped_claim(racks=(2, 2), partitions=3, fenced=1),
        ]
    broken = claim_with(
        striped_claim(racks=(2, 2), partitions=1), {replica_placement.StripedPlacer.followers: followers_from_any_rack}
    )
    return prove_claims(claims, [("the leader's rack is not passed over", broken)])


def format_racks(racks: Sequence[Racks]) -> str:
    """Format the numbers of brokers in the racks of several clusters."""
    return "; ".join(", ".join(map(str, brokers)) for brokers in racks)


PROOFS = (
    Proof(
        "placement",
        ("PART-4",),
        "`replica_index` and `place_in_rounds`: no partition has a broker twice, and the brokers lead in turn.",
        {"brokers": "2 to 6", "partitions": "any", "start and shift": "any", "lists": "of 2 and 3 brokers"},
        prove_rounds,
        bounds_deep={"brokers": "2 to 16", "lists": "of 2 to 5 brokers"},
        is_slow=True,
    ),
    Proof(
        "placement_over_racks",
        ("PART-4",),
        "`alternate_racks`, `place_one_over_racks` and `place_over_racks`: no partition has a broker twice, no rack "
        "has a second replica before every rack has one, and leaders are even.",
        {
            "brokers of racks": format_racks(RACKS),
            "partition": "any",
            "start and shift": "any",
            "replication factor": "any",
        },
        prove_racks,
        bounds_deep={"brokers of racks": format_racks((*RACKS, *RACKS_DEEP))},
        clauses=("PART-4.apart",),
    ),
    Proof(
        "placement_striped",
        ("PART-4",),
        "`StripedPlacer.place`: no partition has a broker twice or a fenced leader; racks of equal size have equal "
        "numbers of replicas, or one more; with one rack, leaders are even too.",
        {"brokers of racks": "2; 3; 1, 1; 2, 2; 2, 1", "partitions": "2 to 4", "draws": "any"},
        prove_striped,
        bounds_deep={"brokers of racks": "2; 3; 1, 1; 2, 2; 2, 1; 1, 1, 1", "partitions": "2 to 7"},
        is_slow=True,
    ),
)
