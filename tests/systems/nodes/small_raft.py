"""Raft for the fixture `nodes`, with bugs that need certain situations. Each request has a connection of its own."""

import asyncio
import json
import random  # noqa: TID251 - a user's program
from contextlib import suppress

NODES = range(3)
TICK_SECONDS = 0.1


async def call(number, *request):
    with suppress(OSError, ValueError):
        async with asyncio.timeout(2 * TICK_SECONDS):
            reader, writer = await asyncio.open_connection("127.0.0.1", 7000 + number)
            try:
                writer.write(json.dumps(request).encode() + b"\n")
                return json.loads(await reader.readline())
            finally:
                writer.close()
    return None


async def serve(number, respond):
    async def handle(reader, writer):
        with suppress(OSError, ValueError):
            writer.write(json.dumps(respond(*json.loads(await reader.readline()))).encode() + b"\n")
        writer.close()

    await asyncio.start_server(handle, "127.0.0.1", 7000 + number)


class Replica:
    """The object outlives crashes, as a disk would. `run` resets what a process forgets. An entry is just its term."""

    def __init__(self, number, trace, bug):
        self.number = number
        self.trace = trace
        self.bug = bug
        self.others = [other for other in NODES if other != number]
        self.term = 0
        self.voted_for = None
        self.log = []

    def step(self, action, **parameters):
        self.trace.step(action, replica=self.number, **parameters)

    async def run(self, _node):
        self.is_leader = False
        if self.bug == "forgets its vote":
            self.voted_for = None
        self.step("restart", end_offset=len(self.log))
        await serve(self.number, self.respond)
        while True:
            self.has_heard = False
            await asyncio.sleep(random.uniform(4, 7) * TICK_SECONDS)  # noqa: S311 - the run has a seed
            if not self.has_heard and await self.ask("pre_vote", self.term + 1, self.rank):
                await self.campaign()

    @property
    def rank(self):
        last_term = self.log[-1] if self.log else 0
        return [0 if self.bug == "votes by length" else last_term, 0 if self.bug == "votes by term" else len(self.log)]

    async def ask(self, *request):
        """Whether one of the others agrees, which makes a majority."""
        responses = list(filter(None, await asyncio.gather(*(call(other, *request) for other in self.others))))
        if not any(agrees for _, agrees in responses):
            self.see_term(max((term for term, _ in responses), default=0))
            return False
        return True

    def see_term(self, term):
        if term > self.term:
            self.term = term
            self.voted_for = None
            if self.is_leader:
                self.step("step_down")
            self.is_leader = False

    async def campaign(self):
        term = self.term + 1
        self.see_term(term)
        self.voted_for = self.number
        if await self.ask("vote", term, self.rank, self.number) and self.term == term:
            self.is_leader = True
            self.step("become_leader", epoch=term)
        while self.is_leader:
            self.append(term)
            if await self.ask("copy", term, self.log) and self.is_leader:
                self.step("advance_high_watermark", high_watermark=len(self.log))
            await asyncio.sleep(TICK_SECONDS)

    def append(self, term):
        self.step("append", record=f"{len(self.log)}@{term}", epoch=term)
        self.log.append(term)

    def respond(self, method, term, *arguments):
        if term < self.term:
            return self.term, False
        if method == "pre_vote":
            return self.term, arguments[0] >= self.rank and not self.is_leader
        self.see_term(term)
        return self.term, self.vote(*arguments) if method == "vote" else self.copy(*arguments)

    def vote(self, rank, candidate):
        if self.voted_for is None and rank >= self.rank:
            self.voted_for = candidate
            self.has_heard = True
        return self.voted_for == candidate

    def copy(self, log):
        self.has_heard = True
        conflicts = [offset for offset, (own, new) in enumerate(zip(self.log, log, strict=False)) if own != new]
        if conflicts:
            del self.log[conflicts[0] :]
            self.step("truncate", end_offset=len(self.log))
        for term in log[len(self.log) :]:
            self.append(term)
        return True
