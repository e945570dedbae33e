"""The faults that are placed at an application's requests, and the scenarios that a search tries.

A fault names its request as the k-th of a kind, since that repeats from run to run. Only fetches that return records
are counted. Scenarios follow from the requests of a run without faults.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from typing import Final, Literal, NamedTuple

Action = Literal[
    "kill before", "kill after", "lose answer", "refuse", "fail after", "move leader", "rebalance", "expel", "hold",
    "add instance", "cut off leader",
]  # fmt: skip
WRITES: Final = ("Produce",)
COMMITS: Final = ("OffsetCommit", "TxnOffsetCommit", "EndTxn")
JOINS: Final = ("JoinGroup", "ConsumerGroupHeartbeat")
REFUSALS: Final[Mapping[str, tuple[str, ...]]] = {
    "Produce": ("INVALID_RECORD", "TOPIC_AUTHORIZATION_FAILED", "NOT_ENOUGH_REPLICAS"),
    "OffsetCommit": ("REBALANCE_IN_PROGRESS", "GROUP_AUTHORIZATION_FAILED", "COORDINATOR_LOAD_IN_PROGRESS"),
    "TxnOffsetCommit": ("ILLEGAL_GENERATION", "GROUP_AUTHORIZATION_FAILED", "COORDINATOR_LOAD_IN_PROGRESS"),
    "EndTxn": ("INVALID_PRODUCER_EPOCH", "CONCURRENT_TRANSACTIONS"),
    "Fetch": ("NOT_LEADER_OR_FOLLOWER",),
}
"""The requests that get faults. For each, an error of each class: for this request, fatal, and retriable."""
PHRASES: Final[Mapping[Action, str]] = {
    "kill before": "kill -9 before {point} reaches the broker",
    "kill after": "kill -9 after the broker has carried out {point}",
    "lose answer": "the answer to {point} is lost",
    "refuse": "{point} is refused with {error}",
    "fail after": "{point} is carried out, but answered with {error}",
    "move leader": "the leader changes before {point}",
    "cut off leader": "the leader is cut off from the other brokers before {point}",
    "rebalance": "a rebalance begins before {point}",
    "expel": "the consumer is expelled from its group before {point}",
    "hold": "{point} is delayed until {until} is done",
    "add instance": "a second instance starts before {point}",
}


class Point(NamedTuple):
    """A request: the k-th of its kind, counted from 1 over all processes of the application."""

    api: str
    number: int

    def __str__(self) -> str:
        return f"{self.api} {self.number}"


class Fault(NamedTuple):
    """What happens at a request. `error` is the name of the error that it gets.

    A hold ends when the request `until` is done. A kill may wait for it, too, which decides a race.
    """

    action: Action
    at: Point
    error: str = ""
    until: Point | None = None

    def __str__(self) -> str:
        return PHRASES[self.action].format(point=self.at, error=self.error, until=self.until)


Scenario = tuple[Fault, ...]


def kind_of(scenario: Scenario) -> str:
    """What a scenario is counted as."""
    actions = [fault.action for fault in scenario]
    if "add instance" in actions or "hold" in actions:
        return "two instances" if "add instance" in actions else "hold and kill"
    return actions[0] if len(actions) == 1 else "two faults" if actions else "no fault"


def simpler(scenario: Scenario) -> Iterator[Scenario]:
    """A scenario with one fault less, or with a hold at the first request. Holds stay, since they decide races."""
    for place, fault in enumerate(scenario):
        if fault.action == "hold" and fault.at.number > 1:
            yield *scenario[:place], fault._replace(at=Point(fault.at.api, 1)), *scenario[place + 1 :]
        elif fault.action != "hold" and len(scenario) > 1 + any(it.action == "hold" for it in scenario):
            yield *scenario[:place], *scenario[place + 1 :]


def in_the_order_of(requests: Sequence[Point], scenario: Scenario) -> Scenario:
    """The same scenario, in which a kill before a write waits for the commit that came before it in some run.

    A client that commits in the background may send the two in either order.
    """

    def ordered(fault: Fault) -> Fault:
        if fault.action != "kill before" or fault.at.api not in WRITES or fault.until or fault.at not in requests:
            return fault
        return fault._replace(until=after(requests[::-1], fault.at, COMMITS))

    return tuple(map(ordered, scenario))


def plan(requests: Sequence[Point], joins: str | None, *, is_thorough: bool = False) -> list[Scenario]:
    """The scenarios for an application that makes some requests, the likeliest first.

    `joins` is the request with which it joins a group, if it does. Faults are placed at the first two requests of each
    kind and at the last one, or else at all of them.
    """
    last = Counter(point.api for point in requests)
    points = [it for it in requests if is_thorough or it.number in (1, last[it.api]) or it == (it.api, 2)]
    points = [it for it in points if is_thorough or it.api != "Fetch" or it.number <= 2]
    firsts = [point for point in points if is_thorough or point.number == 1]
    singles = [(fault,) for point in points for fault in faults_at(point, joins)]
    singles.sort(key=lambda it: (it[0].at.number, list(PHRASES).index(it[0].action)))
    overtaking = list(overtaken_writes(requests, points))
    rivals = two_instances(requests, firsts) if joins else ()
    return list(dict.fromkeys((*overtaking[:1], *singles, *overtaking, *rivals, *pairs(requests, firsts, joins))))


def faults_at(point: Point, joins: str | None) -> Iterator[Fault]:
    """The single faults that make sense at a request."""
    actions: list[Action] = ["kill before", "lose answer", "move leader"]
    actions += ["kill after"] if point.api != "Fetch" else []
    actions += ["rebalance", "expel"] if joins else []
    yield from (Fault(action, point) for action in actions)
    for error in REFUSALS[point.api]:
        if joins == "JoinGroup" or error not in ("REBALANCE_IN_PROGRESS", "ILLEGAL_GENERATION"):
            yield Fault("refuse", point, error)
    if point.api in WRITES:
        yield Fault("fail after", point, "REQUEST_TIMED_OUT")
        yield Fault("cut off leader", point)


def after(requests: Sequence[Point], point: Point, apis: Sequence[str]) -> Point | None:
    """The first request of some kinds that follows another one."""
    return next((it for it in requests[requests.index(point) + 1 :] if it.api in apis), None)


def overtaken_writes(requests: Sequence[Point], points: Sequence[Point]) -> Iterator[Scenario]:
    """A write is slow, and the process dies as soon as it has committed. A correct one waits for the write."""
    last = next((it for it in reversed(requests) if it.api in COMMITS), None)
    for point in (point for point in points if point.api in WRITES):
        if commit := after(requests, point, COMMITS) or last:
            yield Fault("hold", point, until=commit), Fault("kill after", commit)


def pairs(requests: Sequence[Point], points: Sequence[Point], joins: str | None) -> Iterator[Scenario]:
    """A fault that the process survives, then another one at the next request of that kind or at the next commit."""
    for point in (point for point in points if point.api != "Fetch"):
        firsts = [it for it in faults_at(point, joins) if it.action in ("lose answer", "refuse", "expel")]
        again, commit = Point(point.api, point.number + 1), after(requests, point, COMMITS)
        seconds = [Fault("kill before", again), Fault("lose answer", again)]
        seconds += [Fault("kill after", commit)] if commit else []
        yield from product(firsts, seconds)


def two_instances(requests: Sequence[Point], points: Sequence[Point]) -> Iterator[Scenario]:
    """A second instance joins. Or it takes over from one that is expelled, and whose request arrives late."""
    totals = Counter(point.api for point in requests)
    for point in points:
        rival = Fault("add instance", point)
        yield (rival,)
        if point.api != "Fetch":
            hold = Fault("hold", point, until=Point(point.api, max(totals[point.api], point.number + 1)))
            yield Fault("expel", point), rival, hold
