"""Random small specs that share one compiled form: a machine whose whole behaviour is a table in its own state.

The table never changes, so each table is a spec with at most six states. What is true of one is decided here by slow
plain Python over the table alone, which shares no code with the explorer.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import combinations
from typing import Any

import numpy as np

from logproof.specs.language import (
    NONE,
    Array,
    Eventually,
    Fairness,
    Int,
    Maybe,
    Record,
    Refinement,
    SetOf,
    Spec,
    action,
    contains,
)
from logproof.specs.language.instance import BoundAction, Instance, at
from logproof.specs.language.schema import Scalar

NODES = 6
UPPER_NODES = 3
BEYOND, FALSE = NODES, NODES + 1
"""Targets of a step that leaves the range of a field, and of one that asserts what is false."""
ROWS = ("first", "second", "third(0)", "third(1)")
"""The rows of the table of targets: an action each, or a value of its parameter."""


class Machine(Record):
    """Where it is, where each step leads from each node, and what is asked of it."""

    at = Int(0, NODES - 1)
    target = Array(Maybe(Int(0, FALSE)), len(ROWS) * NODES)
    bad = SetOf(Int(0, NODES - 1))
    forbidden = Array(SetOf(Int(0, NODES - 1)), NODES)
    met = SetOf(Int(0, NODES - 1))
    goal = SetOf(Int(0, NODES - 1))
    trigger = SetOf(Int(0, NODES - 1))
    image = Array(Int(0, UPPER_NODES - 1), NODES)
    above = Array(SetOf(Int(0, UPPER_NODES - 1)), UPPER_NODES)


def go(s: Machine, row: int) -> bool:
    """Take the step of a row."""
    target = s.target[row * NODES + s.at]
    if target == NONE:
        return False
    assert target != FALSE
    s.at = target
    return True


@action()
def first(s: Machine) -> bool:
    """The first row."""
    return go(s, 0)


@action()
def second(s: Machine) -> bool:
    """The second row."""
    return go(s, 1)


@action(row=Int(0, 1))
def third(s: Machine, row: int) -> bool:
    """The third row or the fourth."""
    return go(s, 2 + row)


def not_bad(s: Machine) -> bool:
    """An invariant."""
    return not contains(s.bad, s.at)


def allowed(before: Machine, after: Machine) -> bool:
    """A step property."""
    return not contains(before.forbidden[before.at], after.at)


def is_met(s: Machine) -> bool:
    """A reachable predicate."""
    return contains(s.met, s.at)


def at_goal(s: Machine) -> bool:
    """The goal of the liveness properties."""
    return contains(s.goal, s.at)


def triggered(s: Machine) -> bool:
    """What calls for the goal."""
    return contains(s.trigger, s.at)


class Upper(Record):
    """A machine that goes from node to node as its table allows."""

    at = Int(0, UPPER_NODES - 1)
    above = Array(SetOf(Int(0, UPPER_NODES - 1)), UPPER_NODES)


@action(a=SetOf(Int(0, UPPER_NODES - 1)), b=SetOf(Int(0, UPPER_NODES - 1)), c=SetOf(Int(0, UPPER_NODES - 1)))
def at_zero(s: Upper, a: int, b: int, c: int) -> None:
    """Any table, at node 0."""
    s.above[0] = a
    s.above[1] = b
    s.above[2] = c


@action(node=Int(0, UPPER_NODES - 1))
def move(s: Upper, node: int) -> bool:
    """Go to a node."""
    if not contains(s.above[s.at], node):
        return False
    s.at = node
    return True


def seen_from_above(s: Machine, upper: Upper) -> None:
    """The image of the node, and the upper table."""
    upper.at = s.image[s.at]
    upper.above = s.above


FAIRNESS = (Fairness((first,)), Fairness((second,), strong=True), Fairness((third,), each=True))
"""Weak, strong, and weak for each value of the parameter."""


def anywhere(_s: Machine) -> None:
    """Replaced for each machine."""


SPEC = Spec(
    "machine",
    "A table.",
    Machine,
    anywhere,
    (first, second, third),
    invariants=(not_bad,),
    step_properties=(allowed,),
    reachable=(is_met,),
    liveness=(
        Eventually("always_again", at_goal, FAIRNESS),
        Eventually("answered", at_goal, FAIRNESS, triggered),
        Eventually("stays", at_goal, FAIRNESS, stays=True),
    ),
    refines=(Refinement(Spec("upper", "A table.", Upper, at_zero, (move,)), seen_from_above, {}),),
)
Pair = tuple[int, int]


@dataclass(frozen=True)
class Table:
    """A machine as plain sets: `steps[row][node]` is where a step leads, if it is enabled."""

    starts: frozenset[int]
    steps: tuple[Mapping[int, int], ...]
    bad: frozenset[int]
    forbidden: frozenset[Pair]
    met: frozenset[int]
    goal: frozenset[int]
    trigger: frozenset[int]
    image: tuple[int, ...]
    above: frozenset[Pair]

    # ---------------------------------------------------------------------------------------------- as a spec

    @property
    def instance(self) -> Instance:
        """The spec whose initial states hold this table."""
        return self.instance_of(SPEC)

    def instance_of(self, spec: Spec) -> Instance:
        """The same for another spec of machines."""
        instance = at(spec)
        starts = BoundAction("begin", self.begin, self.begin, (("node", Scalar(0, NODES - 1, "int")),))
        instance.__dict__["initial"] = starts
        return instance

    def begin(self, s: Any, node: int) -> bool:
        """Write an initial state, if the node is one."""
        for row, targets in enumerate(self.steps):
            for source, target in targets.items():
                s.target[row * NODES + source] = target
        for k in range(NODES):
            s.forbidden[k] = bits(b for a, b in self.forbidden if a == k)
            s.image[k] = self.image[k]
        for k in range(UPPER_NODES):
            s.above[k] = bits(b for a, b in self.above if a == k)
        s.at, s.bad, s.met = node, bits(self.bad), bits(self.met)
        s.goal, s.trigger = bits(self.goal), bits(self.trigger)
        return node in self.starts

    # ----------------------------------------------------------------------------------------- what is true of it

    @cached_property
    def depth(self) -> dict[int, int]:
        """How far each node that is reached is from the nearest start; steps that go wrong lead nowhere."""
        found = dict.fromkeys(self.starts, 0)
        queue = sorted(self.starts)
        for node in queue:
            for target in self.leads(node):
                if target < NODES and target not in found:
                    found[target] = found[node] + 1
                    queue.append(target)
        return found

    def leads(self, node: int) -> list[int]:
        """Where the enabled steps lead, one entry a step."""
        return [targets[node] for targets in self.steps if node in targets]

    def violations(self, *, refine: bool, deadlock: bool) -> set[tuple[str, int]]:
        """All that is broken, each by the length of the shortest run that breaks it."""
        found = {("not_bad", d) for node, d in self.depth.items() if node in self.bad}
        found |= {("deadlock", d) for node, d in self.depth.items() if deadlock and not self.leads(node)}
        if refine:
            found |= {("refines upper", 0) for node in self.starts if self.image[node] != 0}
        for node, d in self.depth.items():
            for target in self.leads(node):
                found |= {(what, d + 1) for what in self.wrong(node, target, refine=refine)}
        return found

    def wrong(self, node: int, target: int, *, refine: bool) -> Iterator[str]:
        """What one step breaks."""
        if target >= NODES:
            yield "range" if target == BEYOND else "assertion"
            return
        if (node, target) in self.forbidden:
            yield "allowed"
        pair = self.image[node], self.image[target]
        if refine and pair[0] != pair[1] and pair not in self.above:
            yield "refines upper"

    def lives(self, *, with_trigger: bool) -> bool:
        """Whether every fair run meets the goal again and again, or, with a trigger, after each time that it holds.

        Tries every set of nodes that a run could stay in for ever.
        """
        waiting = set(self.depth) - self.goal
        if with_trigger:
            waiting = self.closure(waiting & self.trigger, waiting)
        return not any(
            self.is_connected(some) and self.is_fair(some)
            for size in range(1, len(waiting) + 1)
            for some in map(frozenset, combinations(sorted(waiting), size))
        )

    def stays(self) -> bool:
        """Whether every fair run is at the goal from some time on."""
        return not any(
            not some <= self.goal and self.is_connected(some) and self.is_fair(some)
            for size in range(1, len(self.depth) + 1)
            for some in map(frozenset, combinations(sorted(self.depth), size))
        )

    def within(self, inside: frozenset[int]) -> Table:
        """The machine that takes no step from a node outside a constraint."""
        return replace(self, steps=tuple({k: to for k, to in row.items() if k in inside} for row in self.steps))

    def closure(self, nodes: set[int], within: set[int]) -> set[int]:
        """The nodes reached from some, without leaving others."""
        while True:
            more = nodes | {t for node in nodes for t in self.leads(node) if t in within}
            if more == nodes:
                return nodes
            nodes = more

    def is_connected(self, nodes: frozenset[int]) -> bool:
        """Whether each node can be reached from each without leaving them."""
        return all(self.closure({node}, set(nodes)) == nodes for node in nodes)

    def is_fair(self, nodes: frozenset[int]) -> bool:
        """Whether a run may stay in these nodes for ever; a step that changes nothing is none."""
        for row, targets in enumerate(self.steps):
            enabled = {node for node in nodes if targets.get(node, node) != node}
            is_taken = any(targets[node] in nodes for node in enabled)
            is_strong = ROWS[row] == "second"
            if not is_taken and (enabled if is_strong else enabled == nodes):
                return False
        return True


def bits(members: Any) -> int:
    """A set as the spec language has it."""
    return sum({1 << member for member in members})


def drawn(seed: int) -> Table:
    """A random machine; some have no faults, so that searches of them go to their end."""
    chance = np.random.default_rng(seed)

    def some(count: int, share: float) -> frozenset[int]:
        return frozenset(int(k) for k in np.flatnonzero(chance.random(count) < share))

    def pairs(count: int, share: float) -> frozenset[Pair]:
        return frozenset(divmod(k, count) for k in some(count * count, share))

    flawed = chance.random() < 0.5
    last = FALSE if flawed and chance.random() < 0.5 else NODES - 1
    density = chance.choice([0.2, 0.4, 0.7])
    steps = tuple({k: int(chance.integers(last + 1)) for k in sorted(some(NODES, density))} for _ in ROWS)
    images = tuple(int(k) for k in chance.integers(UPPER_NODES, size=NODES))
    return Table(
        starts=some(NODES, 0.2) | {int(chance.integers(NODES))},
        steps=steps,
        bad=some(NODES, 0.15) if flawed else frozenset(),
        forbidden=pairs(NODES, 0.1) if flawed else frozenset(),
        met=some(NODES, 0.4),
        goal=some(NODES, 0.3),
        trigger=some(NODES, 0.4),
        image=images if chance.random() < 0.7 else (0,) * NODES,
        above=pairs(UPPER_NODES, 0.7),
    )
