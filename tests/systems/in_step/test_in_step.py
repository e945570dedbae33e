"""Classes in step with a spec: shortest programs, wrong adapters, and what is no verdict."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import run_state_machine_as_test

import logproof
from logproof import Array, Bool, Id, Maybe, Nested, Record, Seq, SetOf, Spec, action, append, bound, insert
from logproof.specs.catalogue import find_spec
from logproof.specs.language.instance import at
from logproof.specs.log import log_order
from logproof.systems.in_step import assertion as in_step
from logproof.systems.in_step.schedule import as_python

SIZE = bound("size", 2, low=1, high=5, doc="members")
MEMBER = Id("member", SIZE)


class Entry(Record):
    """A member and the one that it follows."""

    member = MEMBER
    leader = Maybe(MEMBER)


class Team(Record):
    """All kinds of fields."""

    seen = SetOf(MEMBER)
    busy = Array(Bool(), MEMBER)
    last = Nested(Entry)
    order = Seq(Nested(Entry), 3)


@action(member=MEMBER, leader=Maybe(MEMBER))
def join(s: Team, member: int, leader: int) -> bool:
    """A member joins, perhaps behind another one."""
    if member == leader or len(s.order) == 3:
        return False
    s.seen = insert(s.seen, member)
    s.busy[member] = True
    s.last.member = member
    s.last.leader = leader
    append(s.order, s.last)
    return True


def start(s: Team, first: int) -> None:
    """Any member may be the last one."""
    s.last.member = first


start.domains = {"first": MEMBER}  # type: ignore[attr-defined]
SPEC = Spec("team", "A team.", Team, start, (join,))


class OwnTeam:
    """The same in plain Python. It starts with member 1."""

    def __init__(self) -> None:
        self.order: list[dict[str, object]] = []

    def join(self, member: int, leader: int | None) -> None:
        """The same."""
        self.order.append({"member": member, "leader": leader})

    def state(self) -> dict[str, Any]:
        """All fields."""
        seen = {entry["member"] for entry in self.order}
        last = self.order[-1] if self.order else {"member": 1}
        return {"seen": seen, "busy": [m in seen for m in range(2)], "last": last, "order": self.order}


def test_values_are_those_of_python() -> None:
    assert logproof.assert_in_step(SPEC, OwnTeam, length=3, check_guards=False).programs == 64


def wrong(**members: Any) -> Callable[[], object]:
    """A class with other members than OwnTeam. None removes one."""
    return type("OwnTeam", (OwnTeam,), members)


@pytest.mark.parametrize(
    ("adapter", "error", "message"),
    [
        (wrong(join=None), logproof.UserError, "OwnTeam lacks join: it needs a method for each action, and state()"),
        (wrong(join=lambda _, **__: (yield)), logproof.UserError, r"OwnTeam.join\(\) is a generator, whose body never"),
        (wrong(state=lambda _: {}), logproof.UserError, r"OwnTeam.state\(\) returned \{\}, but must return a dict"),
        (wrong(state=lambda _: {"sean": 1}), logproof.UserError, "has 'sean'; the state of the spec has seen, busy, "),
        (
            wrong(state=lambda _: {"last": {"next": None}}),
            logproof.UserError,
            "'next'. in a record that has member",
        ),
        (wrong(state=lambda _: {"seen": {1}}), AssertionError, r"initially, seen is \{1\}, not set\(\)"),
        (
            wrong(state=lambda it: {"order": it.order[:1]}),
            AssertionError,
            r"system.join\(member=0, leader=None\)\n    system.join\(member=0, leader=None\)\n    assert ",
        ),
    ],
)
def test_a_wrong_class_is_found(adapter: Callable[[], object], error: type[Exception], message: str) -> None:
    with pytest.raises(error, match=message):
        logproof.assert_in_step(SPEC, adapter, length=2)


def test_hypothesis_finds_a_wrong_class(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(OwnTeam, "state", lambda team: {"order": team.order[:1]})
    machine = logproof.state_machine(SPEC, OwnTeam)
    with pytest.raises(AssertionError, match=r"OwnTeam is out of step with team: after join\("):
        run_state_machine_as_test(machine, settings=settings(max_examples=20, database=None, deadline=None))


class AsyncTeam:
    """The same with coroutines, which all need the event loop of the first."""

    ended = 0

    def __init__(self, kept: int) -> None:
        self.team, self.kept, self.loop = OwnTeam(), kept, asyncio.get_running_loop()

    async def join(self, member: int, leader: int | None) -> None:
        """The same."""
        await self.loop.create_task(asyncio.sleep(0))
        self.team.join(member, leader)

    async def state(self) -> dict[str, Any]:
        """The first members."""
        return {"order": self.team.order[: self.kept]}

    async def teardown(self) -> None:
        """Count the programs."""
        AsyncTeam.ended += 1


@pytest.mark.parametrize("within_loop", [False, True])
def test_coroutines_are_awaited(*, within_loop: bool) -> None:
    async def right() -> AsyncTeam:
        return AsyncTeam(3)

    async def forgetful() -> AsyncTeam:
        return AsyncTeam(1)

    def test() -> None:
        AsyncTeam.ended = 0
        assert (logproof.assert_in_step(SPEC, right, length=2, check_guards=False).programs, AsyncTeam.ended) == (
            16,
            1 + 4 + 16,
        )
        pasted = (
            r"(?s)async def test_.*system = await forgetful\(\)\n    await system.join.*assert \(await system.state"
        )
        with pytest.raises(AssertionError, match=pasted):
            logproof.assert_in_step(SPEC, forgetful, length=2)
        few = settings(max_examples=3, stateful_step_count=5, database=None, deadline=None, phases=[Phase.generate])
        run_state_machine_as_test(logproof.state_machine(SPEC, right, check_guards=False), settings=few)

    async def async_test() -> None:
        test()

    asyncio.run(async_test()) if within_loop else test()


class Log:
    """What `log_order` describes."""

    def __init__(self) -> None:
        self.records: list[int] = []

    def produce(self) -> None:
        """Nothing that can be seen."""

    def commit(self, record: int) -> None:
        """Append."""
        self.records.append(record)

    def state(self) -> dict[str, object]:
        """The records."""
        return {"committed": self.records}


def test_no_verdict_is_no_pass(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(AssertionError, match="no verdict: no program of 1 steps takes commit; ask for longer ones, or"):
        logproof.assert_in_step(log_order.SPEC, Log, length=1)
    assert logproof.assert_in_step(log_order.SPEC, Log, length=1, actions=["produce"]).programs == 1
    monkeypatch.setattr(in_step, "PROGRAMS_MAX", 3)
    with pytest.raises(AssertionError, match="no verdict: there are more than 3 programs of 3 steps; ask for shorter"):
        logproof.assert_in_step("log_order", Log, length=9)
    with pytest.raises(logproof.UserError, match="log_order: there is no action to take; the spec has produce, commit"):
        logproof.assert_in_step(log_order.SPEC, OwnTeam, length=1, actions=())
    with pytest.raises(logproof.UserError, match="log_order has no action 'append'; it has produce, commit"):
        logproof.assert_in_step("log_order", Log, length=9, actions=["append"])


def test_a_set_of_sets_is_a_set_of_frozensets():
    instance = at(find_spec("alter_partition"))
    shapes = (shape for _, shape in instance.struct.leaves())
    shape = next(shape for shape in shapes if shape.element is not None and shape.element.element is not None)
    assert as_python(shape, 0b1001) == {frozenset(), frozenset({0, 1})}
