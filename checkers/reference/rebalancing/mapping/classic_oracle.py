"""The spec `classic_group_offsets` as the checker of groups of the classic protocol, at bounds that no run reaches."""

from copy import copy
from functools import cache
from typing import Final

from logproof.checkers.oracle.oracle import Oracle, with_writes
from logproof.checkers.reference.rebalancing.mapping.consumer_oracle import MEMBERS, PARTITIONS, bounds_of_offsets
from logproof.specs.language.placement import spec_only_fields
from logproof.specs.rebalancing.classic_group_offsets import spec as classic_group_offsets
from logproof.specs.rebalancing.classic_group_offsets import with_offsets

GENERATIONS: Final = 2000
INSTANCES: Final = 5


@cache
def oracle_of_both(partitions: int, *, is_large: bool) -> Oracle:
    """The spec at bounds that are large enough for runs."""
    bounds = {
        "members": MEMBERS,
        "partitions": partitions,
        "max_generation": GENERATIONS,
        **classic_group_offsets.SPEC.bounds_in_runs,
        "instances": INSTANCES,
        **bounds_of_offsets(is_large=is_large),
    }
    return Oracle(classic_group_offsets.SPEC, bounds, spec_only_fields(with_offsets.State), checks_properties=True)


@cache
def classic_oracle(partitions: int = PARTITIONS, *, is_cooperative: bool, is_large: bool = False) -> Oracle:
    """The spec that checks eager or cooperative groups. Only the initial state differs."""
    oracle = copy(oracle_of_both(partitions, is_large=is_large))
    oracle.initial = with_writes(oracle.initial, oracle.fields.set(is_cooperative=is_cooperative))
    return oracle
