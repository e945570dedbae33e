"""The loop invariants of round robin. If all members subscribe, those before the next turn have one partition more."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

from logproof.checkers.assignors.proofs.any_group.groups import (
    A_SUBSCRIBER,
    IS_WANTED,
    MEMBERS,
    TOPIC,
    as_assignment,
    for_all,
    for_all_members,
    loads_are_even,
    one_owner,
)
from logproof.checkers.assignors.proofs.any_group.ranges import GROUP, assigned_so_far
from logproof.checkers.assignors.proofs.any_group.summaries import SUMMARIES
from logproof.checkers.prove.logic import terms
from logproof.checkers.prove.logic.terms import INT, ZERO, Term, equal, if_, implies
from logproof.checkers.prove.programs.containers import Value
from logproof.checkers.prove.programs.contents import one_if
from logproof.checkers.prove.programs.interpreter import Program
from logproof.checkers.prove.programs.library import REMAINDER
from logproof.checkers.prove.programs.loops import Invariant, Progress
from logproof.model.group.assignors.round_robin import assign_round_robin, next_turn

ALL_SUBSCRIBE: Final = for_all(
    TOPIC, lambda topic: for_all_members(lambda member: implies(IS_WANTED(topic), GROUP.subscribes(member, topic)))
)


def turns_are_even(local: Any) -> dict[str, Term]:
    def full_rounds(member: Term) -> Term:
        load: Term = local.owned.row(member).size
        return load - one_if(local.ordered.order.position(member) < local.start)

    def is_level(member: Term) -> Term:
        return equal(full_rounds(member), full_rounds(local.ordered.item(ZERO)))

    return {
        "the next turn is that of a member, or of the first again": (local.start >= 0) & (local.start <= MEMBERS),
        "the members before the next turn have one more": implies(ALL_SUBSCRIBE, for_all_members(is_level)),
    }


def between_topics(local: Any, loop: Progress) -> dict[str, Term]:
    return assigned_so_far(local.owned, loop.rest) | turns_are_even(local)


def between_partitions(local: Any, loop: Progress) -> dict[str, Term]:
    assert loop.outer is not None
    subscriber = local.ordered.order.position(A_SUBSCRIBER(local.topic))
    return {
        **assigned_so_far(local.owned, loop.outer.rest, local.topic, loop.position),
        **turns_are_even(local),
        "somebody subscribes": terms.within(ZERO, subscriber, MEMBERS) & local.subscribed.item(subscriber),
    }


def while_skipping(local: Any, _loop: Progress) -> dict[str, Term]:
    first = REMAINDER(local.start, local.members)
    return {
        "the turn is that of a member": terms.within(ZERO, local.turn, local.members),
        "a subscriber is not skipped": implies(local.subscribed.item(first), equal(local.turn, first)),
    }


def distance_to_a_subscriber(local: Any) -> Term:
    position = terms.variable(INT)
    is_subscriber = terms.within(ZERO, position, local.members) & local.subscribed.item(position)
    distance: Term = terms.least(position, is_subscriber, position) - local.turn
    return if_(distance >= 0, distance, distance + local.members)


def postconditions(returned: Value) -> dict[str, Term]:
    owned = as_assignment(returned)
    return one_owner(GROUP, owned) | {"loads are even if all subscribe": implies(ALL_SUBSCRIBE, loads_are_even(owned))}


PROGRAM: Final = Program(
    replace(GROUP, may_have_racks=True),
    {
        (assign_round_robin, 0): Invariant(between_topics),
        (assign_round_robin, 1): Invariant(between_partitions),
        (next_turn, 0): Invariant(while_skipping, decreases=distance_to_a_subscriber),
    },
    SUMMARIES,
    replacements={},
)
