"""Proofs of partitioning: consistent hashing with any hash values, and the sticky partitioner.

The code of `model` is run on unknown hash values, loads and sizes. The broken functions for the negative controls
follow the claims that they break. Jump consistent hashing is in `checkers.prove.proofs.jump_hash`.

Source: as `model.theory.consistent_hashing` and `model.client.partitioner`.
Left out: how evenly hashes distribute keys, which is measured; the removal of nodes, for which rings and rendezvous
hashing have the same guarantees by symmetry.
"""

from collections.abc import Callable
from itertools import combinations, pairwise, permutations
from typing import Any

import z3

from logproof.checkers.prove.changed_code import claim_with
from logproof.checkers.prove.claims import Claim, all_of, any_of, between, numbers, prove_claims, unknown_bool
from logproof.checkers.prove.proof import Proof, ProofResult
from logproof.checkers.prove.symbolic.values import SymbolicBool, SymbolicInt, bool_term
from logproof.model.client.partitioner import StickyBytes, should_switch_partition
from logproof.model.theory import consistent_hashing as hashing

# ----------------------------------------------------------------------------------------------------------- rendezvous

Scored = tuple[Any, Any]
"""A hash, and the node that it belongs to."""
HASH, NODE = range(2)
"""The indexes in a `Scored`."""
Choice = Callable[[Scored, Scored], Scored]


def same_score(left: Scored, right: Scored) -> SymbolicBool:
    """Whether two scores are equal."""
    return all_of([left[HASH] == right[HASH], left[NODE] == right[NODE]])


def rendezvous_claims(choice: Choice) -> list[Claim]:
    """The choice between two scores returns one of them, is commutative, and is associative.

    So the choice among any number of nodes does not depend on their order. With an additional node, it is the same as
    before, or the new node.
    """
    a, b, c = zip(numbers("hash", 3), numbers("node", 3), strict=True)
    distinct = tuple(bool_term(x[NODE] != y[NODE]) for x, y in combinations((a, b, c), 2))
    return [
        Claim("selective", lambda: any_of([same_score(choice(a, b), a), same_score(choice(a, b), b)]), distinct),
        Claim("commutative", lambda: same_score(choice(a, b), choice(b, a)), distinct),
        Claim("associative", lambda: same_score(choice(choice(a, b), c), choice(a, choice(b, c))), distinct),
    ]


def rendezvous_moves(nodes: int) -> Claim:
    """The function itself: the highest score wins, and with an additional node, keys move only to that node."""
    scores: list[Any] = [(score, node) for node, score in enumerate(numbers("hash", nodes + 1))]

    def check() -> object:
        before = hashing.rendezvous(scores[:-1])
        after = hashing.rendezvous(scores)
        return after in (before, nodes) and all_of(scores[after][HASH] >= score for score, _ in scores)

    return Claim(f"{nodes} nodes", check)


def first_if_equal(left: Scored, right: Scored) -> Scored:
    """Broken: of two equal scores, the first one wins."""
    return left if left[HASH] >= right[HASH] else right


def prove_rendezvous(*, deep: bool) -> ProofResult:
    """The lemmas for any number of nodes, and the loop over the nodes for small numbers."""
    claims = [*rendezvous_claims(hashing.higher_score), rendezvous_moves(nodes=5 if deep else 3)]
    _, commutative, _ = rendezvous_claims(first_if_equal)
    return prove_claims(claims, [("the node met first wins a tie", commutative)])


# ---------------------------------------------------------------------------------------------------------------- rings

Owner = Callable[[Any, Any], int]


def ring_moves(points: int, new_points: int, owner: Owner, newest: int) -> Claim:
    """New points on a ring take keys from others, and no other key moves.

    Each old point has its own node. If this holds for points, it also holds for nodes with several points.
    """
    positions = numbers("position", points)
    added = numbers("new", new_points)
    key = SymbolicInt(z3.Int("key"))
    ring: Any = list(zip(positions, range(points), strict=True))
    in_order = tuple(bool_term(a <= b) for a, b in pairwise(positions))

    def check() -> bool:
        grown: Any = hashing.with_node(ring, newest, added)  # type: ignore[arg-type]
        return owner(grown, key) in (owner(ring, key), newest)

    return Claim(f"{points} points and {new_points} new ones of node {newest}", check, in_order)


def ring_owner(points: int) -> Claim:
    """The owner of a key has the first point at or after the key, or else the first point of the ring."""
    positions = numbers("position", points)
    key = SymbolicInt(z3.Int("key"))
    ring: Any = list(zip(positions, range(points), strict=True))

    def check() -> SymbolicBool:
        owner = hashing.owner_on_ring(ring, key)  # type: ignore[arg-type]
        is_beyond_all = all_of(position < key for position in positions)
        is_first_after_key = all_of([positions[owner] >= key, *(position < key for position in positions[:owner])])
        return any_of([is_first_after_key, is_beyond_all & (owner == 0)])

    return Claim(f"the owner on {points} points", check, tuple(bool_term(a <= b) for a, b in pairwise(positions)))


def owner_by_remainder(ring: Any, key: Any) -> int:
    """Broken: the remainder of the key is the index of its point, as in a hash table."""
    _, node = ring[int(key % len(ring))]
    return int(node)


def prove_ring(*, deep: bool) -> ProofResult:
    """Small rings with any positions. The new node comes before or after all others at equal positions."""
    points = 5 if deep else 3
    new_points = 2 if deep else 1
    claims = [ring_moves(points, new_points, hashing.owner_on_ring, newest) for newest in (points, -1)]
    claims.append(ring_owner(points))
    broken = ring_moves(points=2, new_points=1, owner=owner_by_remainder, newest=2)
    return prove_claims(claims, [("the remainder decides", broken)])


# -------------------------------------------------------------------------------------------------------- bounded loads


def bounded_loads_step(
    nodes: int, home: int, place: Callable[..., Any] | None = None, *, only_to_new: bool = False
) -> Claim:
    """With a new node, a key goes no further from its `home` node, and no old node has more keys than without it.

    A key goes to the first node with room. This is the step of an induction over the keys, for any capacity. The new
    node stands between the last node and the first; another place makes no difference. For negative controls, `place`
    replaces `first_with_room`, and `only_to_new` claims instead that a key stays or moves to the new node.
    """
    loads = numbers("load", nodes)
    new_loads = numbers("grown", nodes + 1)
    capacity = SymbolicInt(z3.Int("capacity"))
    new_node = nodes  # the old nodes have the numbers below
    probe_order = [(home + k) % (nodes + 1) for k in range(nodes + 1)]
    old_probe_order = [node for node in probe_order if node != new_node]

    # So far, no old node has more keys with the new node than without it, and one of them has room.
    assumptions = (
        *between(0, [*loads, *new_loads], capacity),
        *(bool_term(new <= old) for new, old in zip(new_loads, loads, strict=False)),
        bool_term(any_of([load < capacity for load in loads])),
    )

    def check() -> Any:
        place_key: Callable[..., Any] = place or hashing.first_with_room
        owner_before = place_key(old_probe_order, loads, capacity)
        owner_after = place_key(probe_order, new_loads, capacity)
        if only_to_new:
            return owner_after in (owner_before, new_node)
        passed_over = old_probe_order[: old_probe_order.index(owner_before)]
        is_first_with_room = [loads[owner_before] < capacity, *(loads[node] >= capacity for node in passed_over)]
        # The node that gets the key has one more.
        no_load_grows = [
            new_loads[node] + (node == owner_after) <= loads[node] + (node == owner_before) for node in range(nodes)
        ]
        is_no_further = probe_order.index(owner_after) <= probe_order.index(owner_before)
        return is_no_further and all_of([*is_first_with_room, *no_load_grows])

    return Claim(f"{nodes} nodes, from {home}", check, assumptions)


def bounded_loads_run(keys: int, nodes: int) -> Claim:
    """All of `assign_with_bounded_loads`, for a few keys that probe the nodes in any order.

    The new node is at any place in these orders. The first key probes the nodes in the order of their numbers.
    """
    capacity = SymbolicInt(z3.Int("capacity"))
    new_node = nodes  # the old nodes have the numbers below
    all_orders = list(permutations(range(nodes)))
    order_indexes = numbers("order", keys)
    new_node_places = numbers("place", keys)

    def check() -> bool:
        # Choose the order of each key, without the new node and with it.
        old_orders = [all_orders[0], *(all_orders[int(index)] for index in order_indexes[1:])]
        new_orders = [
            (*order[: int(place)], new_node, *order[int(place) :])
            for order, place in zip(old_orders, new_node_places, strict=True)
        ]

        owners_before = hashing.assign_with_bounded_loads(old_orders, capacity)  # type: ignore[arg-type]
        owners_after = hashing.assign_with_bounded_loads(new_orders, capacity)  # type: ignore[arg-type]

        is_no_further = all(
            order.index(after) <= order.index(before)
            for order, before, after in zip(new_orders, owners_before, owners_after, strict=True)
        )
        no_load_grows = all(owners_after.count(node) <= owners_before.count(node) for node in range(nodes))
        are_within_capacity = (owners_before.count(node) <= capacity for node in range(nodes))
        return is_no_further and no_load_grows and all_of(are_within_capacity)  # type: ignore[return-value]

    assumptions = (
        *between(0, order_indexes, len(all_orders) - 1),
        *between(0, new_node_places, nodes),
        bool_term(capacity * nodes >= keys),
    )
    return Claim(f"{keys} keys on {nodes} nodes", check, assumptions)


def prove_bounded_loads(*, deep: bool) -> ProofResult:
    """Any number of keys, any capacity and a few nodes.

    The claim that keys move only to the new node is false, and serves as a negative control.
    """
    nodes = 6 if deep else 3
    claims = [bounded_loads_step(nodes, home) for home in range(nodes + 1)]
    claims.append(bounded_loads_run(keys=3, nodes=3 if deep else 2))
    last = bounded_loads_step(nodes=2, home=0, place=lambda nodes, *rest: hashing.first_with_room(nodes[::-1], *rest))
    to_new = bounded_loads_step(nodes=2, home=0, only_to_new=True)
    return prove_claims(
        claims, [("the last node with room is taken", last), ("keys move only to the new node", to_new)]
    )


# --------------------------------------------------------------------------------------------------------- sticky turns

CURRENT_PARTITION = 0
NEXT_PARTITION = 1
"""The partition that is drawn next."""


def sticky_claims() -> list[Claim]:
    """`StickyBytes.after_append` switches partitions after one batch at least, and before two batches and a record.

    Then, and only then, it draws a partition, and counts the bytes from 0 again.
    """
    turn_bytes, record_bytes, batch_bytes, record_bytes_max = (
        SymbolicInt(z3.Int(name)) for name in ("turn", "size", "batch", "largest")
    )
    switch = unknown_bool("may_switch")
    assumptions = (
        *between(0, [turn_bytes], batch_bytes + batch_bytes - 1),
        *between(1, [record_bytes], record_bytes_max),
        bool_term(batch_bytes >= 1),
    )

    def append_record(may_switch: Any) -> tuple[bool, SymbolicBool]:
        sticky: Any = StickyBytes(batch_bytes, CURRENT_PARTITION, turn_bytes)  # type: ignore[arg-type]
        after = sticky.after_append(record_bytes, [NEXT_PARTITION], lambda: 0, may_switch=may_switch)
        has_switched = after.partition == NEXT_PARTITION
        return has_switched, all_of(
            [
                after.produced_bytes == (0 if has_switched else turn_bytes + record_bytes),
                after.batch_bytes == batch_bytes,
            ]
        )

    def check() -> SymbolicBool:
        has_switched, is_correct = append_record(switch)
        bytes_so_far = turn_bytes + record_bytes
        if has_switched:
            return all_of(
                [is_correct, bytes_so_far >= batch_bytes, bytes_so_far <= 2 * batch_bytes - 1 + record_bytes_max]
            )
        return all_of([is_correct, bytes_so_far < 2 * batch_bytes])

    def check_without_delay() -> SymbolicBool:
        has_switched, is_correct = append_record(may_switch=True)
        bytes_so_far = turn_bytes + record_bytes
        if has_switched:
            return all_of([is_correct, bytes_so_far >= batch_bytes, bytes_so_far < batch_bytes + record_bytes_max])
        return all_of([is_correct, bytes_so_far < batch_bytes])

    return [
        Claim("the batch may delay the switch", check, assumptions),
        Claim("without delay", check_without_delay, (*assumptions, bool_term(turn_bytes < batch_bytes))),
    ]


def switch_only_when_ready(turn_bytes: Any, batch_bytes: Any, *, may_switch: Any) -> Any:
    """Broken: the partitioner never switches while the batch is not ready."""
    return may_switch and turn_bytes >= batch_bytes


def prove_sticky_turns(*, deep: bool) -> ProofResult:
    """Prove the lengths of turns for any sizes of records and batches."""
    del deep
    claims = sticky_claims()
    with_delay, _ = claims
    return prove_claims(
        claims,
        [("the partitioner never switches", claim_with(with_delay, {should_switch_partition: switch_only_when_ready}))],
    )


PROOFS = (
    Proof(
        "rendezvous",
        ("PART-3",),
        "`higher_score` does not depend on the order of the nodes; with an additional node, `rendezvous` moves keys "
        "only to that node.",
        {"nodes": "any", "hashes": "any", "nodes of the loop": 3},
        prove_rendezvous,
        bounds_deep={"nodes of the loop": 5},
        clauses=("PART-3",),
    ),
    Proof(
        "ring",
        ("PART-3",),
        "`owner_on_ring`: if `with_node` adds points to the ring, keys move only to these points.",
        {"points": 3, "new points": 1, "positions": "any"},
        prove_ring,
        bounds_deep={"points": 5, "new points": 2},
        clauses=("PART-3",),
    ),
    Proof(
        "bounded_loads",
        ("PART-3",),
        "`first_with_room`: with an additional node and the same capacity, no key moves further from its first "
        "choice, and no old node gets more keys. `assign_with_bounded_loads` as a whole is proved for a few keys.",
        {"nodes": 3, "keys": "any", "capacity": "any", "as a whole": "3 keys on 2 nodes, in any orders"},
        prove_bounded_loads,
        bounds_deep={"nodes": 6, "as a whole": "3 keys on 3 nodes, in any orders"},
        is_slow=True,
    ),
    Proof(
        "sticky_turns",
        ("PART-2",),
        "`StickyBytes.after_append`: a turn takes at least a batch, and less than twice that and one record; less than "
        "a batch and one record if it may always end.",
        {"bytes": "any"},
        prove_sticky_turns,
        clauses=("PART-2.sticky",),
    ),
)
