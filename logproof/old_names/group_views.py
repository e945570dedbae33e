"""The function with which release 0.10 added the offsets to the picture of either kind of group."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from logproof.specs.language.views import GroupView
from logproof.specs.offsets.group_offsets.view import with_offsets
from logproof.specs.rebalancing.classic_group_offsets.view import classic_fencing, classic_view
from logproof.specs.rebalancing.consumer_group_offsets.view import consumer_fencing
from logproof.specs.rebalancing.views import PARTITION_NAMES


def also_offsets(view_of: Callable[[Any], GroupView]) -> Callable[[Any], GroupView]:
    """Today, each protocol has its own `view_with_offsets`."""
    fencing = classic_fencing if view_of is classic_view else consumer_fencing
    return lambda s: with_offsets(view_of(s), s.offsets, PARTITION_NAMES[s.partition], partial(fencing, s))
