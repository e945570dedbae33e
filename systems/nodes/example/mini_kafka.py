"""A small replicated log with a group coordinator, in plain asyncio. It has two bugs.

A controller chooses the leader of one partition, and keeps its in-sync replicas (the ISR). Followers fetch from the
leader. A coordinator assigns partitions to the members of one group, and stores their offsets. Each program reports its
steps to a function `step`, in the terms of logproof's specs. Nothing here imports logproof.
"""

import asyncio
import json
import os
import time
from contextlib import suppress

TRUNCATES_BY_EPOCH = False
"""Whether the follower of a new leader keeps what it shares with it, and not only what is below its high watermark."""
FLUSHES_COMMITS = False
"""Whether the coordinator flushes a committed offset before it responds."""

CONTROLLER_PORT = 9000
COORDINATOR_PORT = 9001
BROKER_PORTS = (9010, 9011, 9012)
PARTITIONS = (0, 1, 2)
TICK_SECONDS = 0.1
REQUEST_SECONDS = 0.4
SESSION_SECONDS = 0.8


async def call(port, **request):
    """Send a request. Returns the response, or None if there is none in time."""
    with suppress(OSError, ValueError):  # a timeout is an OSError, and a closed connection gives no JSON
        async with asyncio.timeout(REQUEST_SECONDS):
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            try:
                writer.write(json.dumps(request).encode() + b"\n")
                return json.loads(await reader.readline())
            finally:
                writer.close()
    return None


async def serve(port, program):
    """Pass each request to the method of a program that it names."""

    async def handle(reader, writer):
        with suppress(ConnectionError):
            if line := await reader.readline():
                request = json.loads(line)
                response = await getattr(program, request.pop("method"))(**request)
                writer.write(json.dumps(response).encode() + b"\n")
        writer.close()

    await asyncio.start_server(handle, "127.0.0.1", port)


def load(path, default):
    """The value that was saved last. A crash may have left an empty file."""
    lines = path.read_text().splitlines() if path.exists() else []
    return json.loads(lines[-1]) if lines else default


def save(path, value, *, flush=True):
    """Append a value to a file."""
    with path.open("a") as file:
        file.write(json.dumps(value) + "\n")
        if flush:
            file.flush()
            os.fsync(file.fileno())


class Controller:
    """Elects a member of the ISR when the leader is silent, and changes the ISR as the leader proposes."""

    def __init__(self, folder, step):
        self.path = folder / "metadata"
        self.step = step
        self.metadata = load(self.path, {"leader": 0, "epoch": 0, "version": 0, "isr": [0, 1, 2]})
        self.heard = time.monotonic()

    async def run(self):
        await serve(CONTROLLER_PORT, self)

    def change(self, **changes):
        self.metadata |= changes | {"version": self.metadata["version"] + 1}
        save(self.path, self.metadata)
        self.step("change_isr", isr=self.metadata["isr"])

    async def heartbeat(self, broker, version, proposed):
        leader, isr = self.metadata["leader"], self.metadata["isr"]
        if broker == leader:
            self.heard = time.monotonic()
            if proposed and version == self.metadata["version"]:
                self.change(isr=proposed)
        elif broker in isr and time.monotonic() > self.heard + SESSION_SECONDS:
            self.heard = time.monotonic()
            self.change(leader=broker, epoch=self.metadata["epoch"] + 1, isr=[one for one in isr if one != leader])
        return self.metadata


class Broker:
    """A replica of the partition. Its log is a list of [epoch, record]."""

    def __init__(self, number, folder, step):
        self.number = number
        self.path = folder / "log"
        self.step = step
        self.log = load(self.path, [])
        self.metadata = {"leader": None, "epoch": -1, "version": -1, "isr": []}
        self.high_watermark = 0
        self.fetched = {}  # for each follower: the end of its log, and when it said so
        self.proposed = None  # the ISR that the leader has asked for
        step("restart", replica=number, end_offset=len(self.log))

    @property
    def leads(self):
        return self.metadata["leader"] == self.number

    async def run(self):
        await serve(BROKER_PORTS[self.number], self)
        await asyncio.gather(self.send_heartbeats(), self.follow())

    async def send_heartbeats(self):
        while True:
            if self.leads and self.proposed is None:
                self.propose_isr()
            request = {"broker": self.number, "version": self.metadata["version"], "proposed": self.proposed}
            metadata = await call(CONTROLLER_PORT, method="heartbeat", **request)
            if metadata and metadata["version"] > self.metadata["version"]:
                self.take_metadata(metadata)
            await asyncio.sleep(2 * TICK_SECONDS)

    def take_metadata(self, metadata):
        is_new_epoch = metadata["epoch"] > self.metadata["epoch"]
        self.metadata = metadata
        self.proposed = None
        if is_new_epoch and self.leads:
            self.fetched = dict.fromkeys(metadata["isr"], (0, time.monotonic()))
            self.epoch_start = len(self.log)
            self.step("become_leader", replica=self.number, epoch=metadata["epoch"])
        elif is_new_epoch:
            self.step("step_down", replica=self.number)
            if not TRUNCATES_BY_EPOCH:
                self.truncate(self.high_watermark)

    def propose_isr(self):
        """Silent followers are to leave the ISR, and those that have caught up are to join it."""
        isr = {self.number}
        for follower, (end, heard) in self.fetched.items():
            has_caught_up = end >= max(self.high_watermark, self.epoch_start)
            if time.monotonic() < heard + SESSION_SECONDS and (has_caught_up or follower in self.metadata["isr"]):
                isr.add(follower)
        if isr != set(self.metadata["isr"]):
            self.proposed = sorted(isr)

    def append(self, entries):
        self.log += entries
        save(self.path, self.log)
        for epoch, record in entries:
            self.step("append", replica=self.number, record=record, epoch=epoch)

    def truncate(self, offset):
        if offset < len(self.log):
            del self.log[offset:]
            save(self.path, self.log)
            self.step("truncate", replica=self.number, end_offset=offset)

    def expose(self, high_watermark):
        if high_watermark > self.high_watermark:
            self.step("advance_high_watermark", replica=self.number, high_watermark=high_watermark)
            self.high_watermark = high_watermark

    def advance_high_watermark(self):
        """The leader also waits for a follower that it has proposed, since that may be in the ISR by now."""
        awaited = {*self.metadata["isr"], *(self.proposed or ())} - {self.number}
        self.expose(min([len(self.log), *(self.fetched[follower][0] for follower in awaited)]))

    async def produce(self, record):
        """Returns the record's offset once it is committed."""
        if not self.leads:
            return None
        epoch, offset = self.metadata["epoch"], len(self.log)
        self.append([[epoch, record]])
        self.advance_high_watermark()
        while self.metadata["epoch"] == epoch and self.high_watermark <= offset:
            await asyncio.sleep(TICK_SECONDS)
        return offset if self.metadata["epoch"] == epoch else None

    async def consume(self):
        """Returns the committed records."""
        return [record for _, record in self.log[: self.high_watermark]] if self.leads else None

    async def fetch(self, follower, epoch, end, last_epoch):
        """Returns the offset from which the follower must replace its log, the entries, and the high watermark."""
        if not self.leads or epoch != self.metadata["epoch"]:
            return None
        if end > len(self.log) or (end > 0 and self.log[end - 1][0] != last_epoch):
            return end - 1, [], 0
        self.fetched[follower] = end, time.monotonic()
        self.advance_high_watermark()
        return end, self.log[end:], self.high_watermark

    async def follow(self):
        while True:
            await asyncio.sleep(TICK_SECONDS)
            leader, epoch = self.metadata["leader"], self.metadata["epoch"]
            if leader in (None, self.number):
                continue
            position = {"end": len(self.log), "last_epoch": self.log[-1][0] if self.log else None}
            response = await call(BROKER_PORTS[leader], method="fetch", follower=self.number, epoch=epoch, **position)
            if response and epoch == self.metadata["epoch"]:
                offset, entries, high_watermark = response
                self.truncate(offset)
                if entries:
                    self.append(entries)
                self.expose(high_watermark)


class Coordinator:
    """Begins a new generation when the members change. A partition moves only after its owner has given it up."""

    def __init__(self, folder, step):
        self.group_path = folder / "group"
        self.offsets_path = folder / "offsets"
        self.step = step
        self.group = load(self.group_path, {"generation": 0, "members": [], "owners": {}})
        self.offsets = load(self.offsets_path, {})
        self.heard = dict.fromkeys(self.group["members"], time.monotonic())

    async def run(self):
        await serve(COORDINATOR_PORT, self)

    async def heartbeat(self, member, owned):
        """Returns the generation, and the member's partitions with their committed offsets."""
        self.heard[member] = time.monotonic()
        members = sorted(one for one, heard in self.heard.items() if time.monotonic() < heard + SESSION_SECONDS)
        owners = {partition: owner for partition, owner in self.group["owners"].items() if owner in members}
        wanted = [partition for partition in PARTITIONS if members[partition % len(members)] == member]
        for partition in PARTITIONS:
            if partition in wanted:
                owners.setdefault(str(partition), member)
            elif owners.get(str(partition)) == member and partition not in owned:
                del owners[str(partition)]
        if (members, owners) != (self.group["members"], self.group["owners"]):
            self.begin_generation(members, owners)
        offsets = [(partition, self.offsets.get(str(partition), 0)) for partition in wanted]
        offsets = [(partition, offset) for partition, offset in offsets if owners[str(partition)] == member]
        for partition, offset in offsets:
            self.step("fetch_offset", partition=partition, offset=offset)
        return self.group["generation"], offsets

    def begin_generation(self, members, owners):
        expelled = [member for member in self.group["members"] if member not in members]
        self.group = {"generation": self.group["generation"] + 1, "members": members, "owners": owners}
        save(self.group_path, self.group)
        for member in expelled:
            self.step("expel", member=member)
        for member in members:
            partitions = [int(partition) for partition, owner in owners.items() if owner == member]
            self.step("assign", member=member, generation=self.group["generation"], partitions=partitions)

    async def commit(self, member, generation, partition, offset):
        if generation != self.group["generation"] or self.group["owners"].get(str(partition)) != member:
            self.step("reject_commit", member=member, generation=generation, partition=partition, offset=offset)
            return False
        self.offsets[str(partition)] = offset
        save(self.offsets_path, self.offsets, flush=FLUSHES_COMMITS)
        self.step("commit", member=member, generation=generation, partition=partition, offset=offset)
        return True


async def run_member(member, step):
    """Process the next record of each assigned partition, and commit it. The records themselves are left out."""
    step("stop", member=member)
    owned = []
    while True:
        await asyncio.sleep(2 * TICK_SECONDS)
        response = await call(COORDINATOR_PORT, method="heartbeat", member=member, owned=owned)
        if response is None:
            continue
        generation, offsets = response
        owned = [partition for partition, _ in offsets]
        step("take_assignment", member=member, generation=generation, partitions=owned)
        for partition, offset in offsets:
            await asyncio.sleep(TICK_SECONDS)
            step("process", partition=partition, offset=offset)
            position = {"partition": partition, "offset": offset + 1}
            await call(COORDINATOR_PORT, method="commit", member=member, generation=generation, **position)
