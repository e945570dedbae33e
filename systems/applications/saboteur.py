"""Stands between an application and the brokers: it places the faults of a scenario, and notes the requests."""

from __future__ import annotations

import asyncio
from collections import Counter, defaultdict
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from logproof.model.log.records.batch import CorruptBatch, records
from logproof.systems.applications.application import Task, identity_of
from logproof.systems.applications.faults import COMMITS, JOINS, REFUSALS, Fault, Point, Scenario
from logproof.systems.applications.instances import Instance
from logproof.systems.wire.apis.call import Call
from logproof.systems.wire.apis.records import has_records
from logproof.systems.wire.apis.table import error_code
from logproof.systems.wire.codec import Fields
from logproof.systems.wire.listeners import Disconnect, Serve

CUT_SECONDS: Final = 0.3
SHOWN_MAX: Final = 4
EVENTS_MAX: Final = 2_000


class Saboteur:
    """The interceptor of all instances in one trial."""

    def __init__(self, task: Task, scenario: Scenario, hold_seconds: float, add_instance: Callable[[], None]) -> None:
        self.task, self.scenario, self.hold_seconds, self.add_instance = task, scenario, hold_seconds, add_instance
        self.clock = asyncio.get_running_loop().time
        self.started = self.active_at = self.fault_at = self.clock()
        """`active_at` is when the application has last done anything but wait."""
        self.requests: list[tuple[float, Point]] = []
        self.events: list[tuple[float, str]] = []
        self.happened: list[Fault] = []
        self.groups, self.joins = set[str](), set[str]()
        self.has_connected = False
        self.holds = 0
        self.rejoining = set[Instance]()
        """Those that have not noticed yet that they must join their group again."""
        self.resumed: dict[int, int] = {}
        """The offset from which each partition of the input was fetched first, since this was cleared."""
        self._counts = Counter[str]()
        self._done: dict[Point, asyncio.Event] = defaultdict(asyncio.Event)
        self._last_commit = ""

    def note(self, text: str) -> None:
        """Add to the story of the trial."""
        if len(self.events) < EVENTS_MAX:
            self.events.append((self.clock() - self.started, text))

    async def intercept(self, instance: Instance, call: Call, serve: Serve) -> Fields | None:
        """Serve a request, with its faults."""
        self.observe(instance, call)
        if call.api not in REFUSALS:
            return await serve()
        if call.api == "Fetch" and not has_records(response := await serve()):
            return response
        self._counts[call.api] += 1
        point, subject = Point(call.api, self._counts[call.api]), subject_of(self.task, call)
        if call.api != "OffsetCommit" or subject != self._last_commit:
            self.active_at = self.clock()
            self.requests.append((self.active_at - self.started, point))
            self.note(f"{point}: {subject}")
            self._last_commit = subject if call.api == "OffsetCommit" else self._last_commit
        faults = [fault for fault in self.scenario if fault.at == point]
        try:
            for fault in faults:
                await self.before(fault, instance, call)
            response = await serve()
            for fault in faults:
                self.after(fault, instance)
        finally:
            self._done[point].set()
        return response

    def observe(self, instance: Instance, call: Call) -> None:
        """Note where an instance reads, and which groups it has."""
        self.has_connected = True
        if call.api == "Fetch":
            for one in call.partitions(call.body["topics"], "partitions", "partition"):
                if one.topic["name"] == self.task.input:
                    instance.positions[one.number] = one.fields["fetch_offset"]
                    self.resumed.setdefault(one.number, one.fields["fetch_offset"])
        elif call.api in JOINS and not call.body.get("member_epoch"):
            self.joins.add(call.api)
            self.rejoining.discard(instance)
            self.active_at = self.clock()
        if call.api in (*JOINS, *COMMITS) and "group_id" in call.body:
            self.groups.add(call.body["group_id"])

    def happen(self, fault: Fault) -> None:
        """Note a fault."""
        self.happened.append(fault)
        self.fault_at = self.active_at = self.clock()
        self.note(f"fault: {fault}")

    async def before(self, fault: Fault, instance: Instance, call: Call) -> None:
        """Do what a fault does before the broker gets its request."""
        if fault.action in ("kill after", "lose answer"):
            return
        await self.wait_for(fault.until if fault.action == "kill before" else None, self.hold_seconds)
        self.happen(fault)
        if fault.action == "kill before":
            self.kill(instance)
        elif fault.action in ("refuse", "fail after"):
            call.refusal, call.is_carried_out = error_code(fault.error), fault.action == "fail after"
        elif fault.action == "move leader":
            metadata = call.site.cluster.model.metadata
            for partition in [p for p, state in metadata.partitions.items() if state.leader == call.broker]:
                call.site.cluster.move_leader(partition)
        elif fault.action == "cut off leader":
            call.site.cluster.cut_off(call.broker)
            call.site.cluster.loop.call_later(CUT_SECONDS, call.site.cluster.reconnect, call.broker)
        elif fault.action == "rebalance":
            began = [instance.control.rebalance(group_id) for group_id in sorted(self.groups)]
            self.rejoining |= {instance} if any(began) and "JoinGroup" in self.joins else set()
        elif fault.action == "expel":
            self.rejoining |= {instance} if instance.listeners.site.members else set()
            instance.expel()
        elif fault.action == "add instance":
            self.add_instance()
        else:
            await self.hold(fault)

    async def wait_for(self, point: Point | None, seconds: float) -> None:
        """Wait until a request is done, if one is named, but not for longer than some time."""
        if point is not None:
            with suppress(TimeoutError):
                await asyncio.wait_for(self._done[point].wait(), seconds)

    async def hold(self, fault: Fault) -> None:
        """Wait for another request. It never comes if the application waits for this one."""
        self.holds += 1
        is_rival_awaited = any(other.action == "add instance" for other in self.scenario)
        try:
            await self.wait_for(fault.until, self.hold_seconds + 2 * is_rival_awaited)
        finally:
            self.holds -= 1
            self.fault_at = self.active_at = self.clock()
        self.note(f"{fault.at} arrives")

    def after(self, fault: Fault, instance: Instance) -> None:
        """Do what a fault does when the broker has answered."""
        if fault.action in ("kill after", "lose answer"):
            self.happen(fault)
            if fault.action == "kill after":
                self.kill(instance)
            raise Disconnect

    def kill(self, instance: Instance) -> None:
        """Kill an instance, with the request that is being served."""
        instance.kill()
        self.rejoining.discard(instance)
        raise Disconnect


def subject_of(task: Task, call: Call) -> str:
    """What a request is about, in a few words."""
    if call.api == "EndTxn":
        return "commit" if call.body["committed"] else "abort"
    if call.api != "Produce":
        index, key = ("partition", "fetch_offset") if call.api == "Fetch" else ("partition_index", "committed_offset")
        named = call.partitions(call.body["topics"], "partitions", index)
        return ", ".join(sorted(f"{one.topic['name']}-{one.number} at {one.fields[key]}" for one in named))
    written = list[str]()
    for one in call.partitions(call.body["topic_data"], "partition_data", "index"):
        with suppress(CorruptBatch):
            written += (
                identity_of(it.value, task.id_field)[:40] for it in records(bytes(one.fields["records"] or b""))
            )
    return ", ".join(written[:SHOWN_MAX]) + (f" and {len(written) - SHOWN_MAX} more" if written[SHOWN_MAX:] else "")
