"""Lets users play a test of their own under all orders of its messages, and under every short sequence of faults."""

import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial, wraps
from itertools import product
from typing import Final, ParamSpec

from logproof.checkers.reference.cluster.checks.anomalies import checking_each_history_once
from logproof.checkers.reference.scenes.orders import Level, Order, Orders
from logproof.checkers.reference.scenes.own_assertions import OwnAssertions
from logproof.checkers.reference.scenes.scene import Scene
from logproof.checkers.results.quantity import quantity
from logproof.checkers.search.fault_sequences import ALL, Bound, Enumeration, add_bounds
from logproof.checkers.simulator.clusters import require
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster
from logproof.checkers.simulator.scripted.failures import RunDoesNotHold
from logproof.checkers.simulator.scripted.late_messages import LateMessages
from logproof.checkers.simulator.scripted.surroundings import ON_RESULT, ON_START, setting

P = ParamSpec("P")
Decorator = Callable[[Callable[P, object]], Callable[P, None]]
EndCheck = Callable[[ScriptedCluster], object]
DELAYS_MAX: Final = 3
FAULTS_MAX: Final = 3
DELAY_MS: Final = 25
"""A little longer than the time between two polls of a member."""


def under_all_orders(  # noqa: PLR0913 - each is one feature
    delays: int = 1,
    *,
    faults: int = 0,
    assert_under_faults: bool = True,
    delay_ms: int = DELAY_MS,
    at_the_end: EndCheck | None = None,
    runs_max: int | None = None,
) -> Decorator[P]:
    """Decorate a test that calls `start_cluster` once. It then runs under all orders and all faults up to these bounds.

    In an order, up to `delays` messages are each overtaken by those that reach its receiver within `delay_ms`. The
    test's own assertions count in each order. With `faults`, each order also runs under each sequence of up to so many
    faults, where its assertions, waits and errors count too. With `assert_under_faults=False`, they only end such
    a run early, and the result says how often they did. An assertion after the `with` sees the healed cluster.

    The specs always count, and so does `at_the_end`, which gets the healed cluster. `runs_max` limits the runs for each
    number of delays and of faults. A test that passes prints the bound that it has completed, and a failure has the
    fewest delays and faults. Raises ValueError for a wrong argument.
    """
    if callable(delays):
        raise ValueError("under_all_orders needs its parentheses: @under_all_orders()")
    require("delays", delays, range(DELAYS_MAX + 1))
    require("faults", faults, range(int(not delays), FAULTS_MAX + 1))
    for name, number in {"delay_ms": delay_ms, "runs_max": 1 if runs_max is None else runs_max}.items():
        if type(number) is not int or number < 1:
            raise ValueError(f"{name}={number!r}: must be a whole number from 1 on")
    if at_the_end is not None and not callable(at_the_end):
        raise ValueError(f"at_the_end={at_the_end!r}: must be a function that takes the cluster")
    if type(assert_under_faults) is not bool:
        raise ValueError(f"assert_under_faults={assert_under_faults!r}: must be True or False")

    def decorate(test: Callable[P, object]) -> Callable[P, None]:
        @wraps(test)
        def search(*arguments: P.args, **keywords: P.kwargs) -> None:
            __tracebackhide__ = True
            orders = Orders(partial(test, *arguments, **keywords), delay_ms, at_the_end)
            assertions = OwnAssertions(assert_under_faults)
            with checking_each_history_once():
                bounds = Search(test.__name__, orders, assertions, runs_max or ALL).run(delays, faults)
            result = f"holds under {', and '.join(bounds)}"
            print(result)
            for caveat in assertions.describe():
                print(caveat, file=sys.stderr)
            ON_RESULT.get()("; ".join((result, *assertions.describe())))

        return search

    return decorate


def under_all_faults(
    faults: int = 1,
    *,
    assert_under_faults: bool = True,
    at_the_end: EndCheck | None = None,
    runs_max: int | None = None,
) -> Decorator[P]:
    """Run a test as it is, and under each sequence of up to so many faults: `under_all_orders` without delays."""
    if callable(faults):
        raise ValueError("under_all_faults needs its parentheses: @under_all_faults()")
    return under_all_orders(
        0, faults=faults, assert_under_faults=assert_under_faults, at_the_end=at_the_end, runs_max=runs_max
    )


@dataclass(frozen=True, slots=True)
class Search:
    """All runs of one test."""

    name: str
    orders: Orders
    assertions: OwnAssertions
    runs_max: int

    def run(self, delays_max: int, faults_max: int) -> list[str]:
        """Returns what was completed, in words. Raises the error of the first run that fails."""
        __tracebackhide__ = True
        levels = [self.orders.first_level()]
        completed = []
        for delays, faults in sorted(product(range(delays_max + 1), range(faults_max + 1)), key=cost_of)[1:]:
            if faults:
                completed.append(self._try_faults(levels[delays], faults))
                continue
            levels.append(self.orders.next_level(levels[-1], self.runs_max))
            if not levels[1].orders:
                raise RunDoesNotHold("unknown: the test causes no message after `start_cluster` that could be delayed")
            completed.append(str(levels[-1]))
        return completed

    def _try_faults(self, level: Level, faults: int) -> str:
        """Try the sequences of one length in each order of a level. The shorter ones have been judged before."""
        __tracebackhide__ = True
        bounds = list[list[Bound]]()
        runs_left = self.runs_max
        shorter = [self.runs_max] * (faults - 1)
        for order in level.orders:
            if runs_left:
                enumeration = self._enumerate(order, [*shorter, runs_left], shorter)
                bounds.append(enumeration.bounds[-1:])
                runs_left -= enumeration.bounds[-1].tried
        (total,) = add_bounds(bounds)
        if not level.delays and faults == 1 and not total.tried:
            raise RunDoesNotHold(
                "unknown: no fault was possible, since the test causes no message after `start_cluster`"
            )
        are_all_known = total.are_all_known and level.is_complete and len(bounds) == len(level.orders)
        where = f" in the orders with {quantity(level.delays, 'delay')}" if level.delays else ""
        return f"{total._replace(are_all_known=are_all_known)}{where}"

    def _enumerate(self, order: Order, budgets: Sequence[int], judged_before: Sequence[int]) -> Enumeration:
        __tracebackhide__ = True
        started = list[LateMessages]()

        def script() -> None:
            started.clear()
            self.orders.run(order, started)

        steps = script if order else self.orders.script
        at_the_end = self.orders.at_the_end
        scene = Scene(
            self.name,
            steps,
            None,
            frozenset(),
            wait_ms=None,
            at_the_end=at_the_end,
            needs_each_action=True,
            allowed=None,
        )
        with setting(ON_START, None):
            enumeration = self.assertions.try_faults(scene, started, budgets, judged_before)
        totals = enumeration.totals
        if enumeration.bounds[-1].tried and totals.verdict != "holds":
            raise RunDoesNotHold(f"unknown: {'; '.join(map(str, totals.scope.gaps))}")
        return enumeration


def cost_of(bound: tuple[int, int]) -> tuple[int, int]:
    """Fewer delays and faults come first. A delay is the milder of the two."""
    delays, faults = bound
    return delays + faults, faults
