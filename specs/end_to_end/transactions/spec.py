"""The spec `exactly_once_processing`, and how any spec of `specs.end_to_end` is composed with transactions."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final

from logproof.specs.catalogue.kafka_rules import kafka_rules_of, with_kafka_rules
from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.end_to_end import spec as end_to_end
from logproof.specs.end_to_end.transactions import (
    inductive_invariant,
    properties,
    steps,
    without_assumptions,
)
from logproof.specs.end_to_end.transactions.state import State
from logproof.specs.end_to_end.transactions.view import with_outputs
from logproof.specs.language import NONE, Include, Spec, compose
from logproof.specs.offsets.group_offsets import protocol as group_offsets
from logproof.specs.offsets.group_offsets import roles
from logproof.specs.offsets.group_offsets.state import NO_OWNER

OF_PLAIN_COMMITS: Final = kafka_rules_of(group_offsets.SPEC)
"""These rules of Kafka are about commits outside of transactions."""
DEFAULTS: Final[Mapping[str, int]] = {"max_commits": 2, "max_writes": 2, "max_faults": 0}


def commit_last(s: State) -> None:
    """A transaction has the outputs and the offset, so no member commits before it processes."""
    s.offsets.commits_first = False


def has_inputs_first(s: State) -> bool:
    """A search lets members begin only when all inputs are acknowledged, which `end_to_end` does not demand."""
    is_unread = all(position.stage == NO_OWNER for position in s.offsets.positions)
    return is_unread or all(outcome.acknowledged != NONE for outcome in s.outcomes)


def with_transactions(
    inner: Spec, *, fences: bool = False, constraints: tuple[Callable[[Any], bool], ...] = (), **own: Any
) -> Spec:
    """A spec of `specs.end_to_end` whose members commit in transactions. It has only the properties of TXN-4.

    Only the members' transactions change the offset, and no replaced coordinator answers.
    """
    needless = roles.REMOVAL, roles.FROM_OUTSIDE, roles.OUTDATED_ANSWER, roles.BOOKKEEPING
    left_out = (action for role in needless for action in role.among(inner.actions))
    of_the_part: tuple[Callable[..., bool], ...] = *inner.invariants, *inner.step_properties, *inner.reachable
    part = Include(inner, without=(*left_out, *of_the_part, *inner.auxiliary_invariants))
    assert inner.view is not None
    return compose(
        part,
        initial=commit_last,
        actions=steps.joint_steps(part, fences=fences),
        invariants=properties.INVARIANTS,
        auxiliary_invariants=inductive_invariant.CONJUNCTS,
        constraints=(has_inputs_first, *constraints),
        reachable=properties.REACHABLE,
        view=partial(with_outputs, inner.view),
        **own,
    )


SPEC = with_kafka_rules(
    with_transactions(
        end_to_end.SPEC,
        fences=True,
        name="exactly_once_processing",
        doc="The theorem of consume-transform-produce: each input below the committed offset has exactly one output.",
        state=State,
        variants=without_assumptions.VARIANTS,
        expects=without_assumptions.OF_THE_INPUTS,
        defaults={**DEFAULTS, "max_writes": 3, "max_faults": 1},
    ),
    without=OF_PLAIN_COMMITS,
)
LISTING = Listing(
    further=(
        {"members": 1, "input_transactions": 1, "slow_outputs": 1},
        {"members": 1, "max_faults": 1, "resets": 1},
    ),
    larger=(
        Search("default", {"members": 1, "max_offset": 2, "max_faults": 0}),
        Search("default", {"members": 1, "input_transactions": 1, "slow_outputs": 1}),
        Search("deep", {"members": 1, "max_offset": 2, "max_faults": 2}),
        Search("deep", {"max_offset": 2, "max_faults": 0}),
    ),
    with_kafka_rules=(
        Search("default", {"members": 1, "resets": 1, "slow_outputs": 1, "max_commits": 1}),
        Search("deep", {"members": 1, "resets": 1}),
    ),
)
