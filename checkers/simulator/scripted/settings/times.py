"""Changes the settings of one part of the model, and keeps its short times in step with the given ones.

Kafka's heartbeat of 5 s does not fit into the short session of `cluster_with`, so that session becomes 45 s.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final, NamedTuple

from logproof.checkers.simulator.scripted.settings.given import Given


class Order(NamedTuple):
    """Two times of a part, of which the first must be shorter. If a test sets only one, the other one follows it."""

    part: str
    shorter: str
    longer: str
    ratio: int
    is_demanded: bool = False
    """Whether Kafka refuses another order."""
    may_be_broken: bool = False
    """Whether a test may choose another order, by setting the longer time."""


ORDERS: Final = (
    Order("group", "heartbeat_interval_ms", "session_timeout_ms", 9, is_demanded=True),
    Order("group", "processing_ms", "max_poll_interval_ms", 10),
    Order("group", "heartbeat_interval_ms", "max_poll_interval_ms", 12, may_be_broken=True),
    Order("group", "group_initial_rebalance_delay_ms", "max_poll_interval_ms", 12, may_be_broken=True),
    Order("consumer", "fetch_max_wait_ms", "request_timeout_ms", 6, may_be_broken=True),
    Order("broker", "broker_heartbeat_interval_ms", "broker_session_timeout_ms", 4),
    Order("broker", "replica_fetch_wait_max_ms", "replica_lag_time_max_ms", 4, is_demanded=True),
    Order("broker", "replica_fetch_backoff_ms", "replica_lag_time_max_ms", 20, may_be_broken=True),
    Order("quorum", "fetch_wait_max_ms", "fetch_timeout_ms", 5),
)


def changed[T](settings: T, part: str, changes: Mapping[str, Any], given: Given) -> T:
    """A copy with some values, and with the times that follow from them. Raises ValueError."""
    original: Any = settings
    values = dict(changes)
    literal = {one.spelling for one in given.roles.get(part, {}).values()}
    for order in ORDERS:
        named = {order.shorter, order.longer} & changes.keys()
        # Where Kafka allows it, times under the model's own names stay as given, so that a member can be too slow.
        if order.part == part and named and (order.is_demanded or not named <= literal):
            shorter, longer = (values.get(name, getattr(original, name)) for name in (order.shorter, order.longer))
            values |= in_order(order, shorter, longer, changes)
    try:
        return replace(original, **values) if values else settings
    except ValueError as error:
        raise ValueError(f"{part}_settings: {error}") from None


def in_order(order: Order, shorter: int | None, longer: int, changes: Mapping[str, object]) -> dict[str, int]:
    """The time that has to give way, if any."""
    if shorter is None or shorter < longer:
        return {}
    if order.longer not in changes:
        return {order.longer: shorter * order.ratio}
    if order.may_be_broken:
        return {}
    if order.shorter not in changes and longer >= order.ratio:
        return {order.shorter: longer // order.ratio}
    raise ValueError(f"{order.part}_settings: {order.longer}={longer} must be above {order.shorter}={shorter}")
