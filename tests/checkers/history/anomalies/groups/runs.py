"""Generates the run of a consumer group, with one planted fault or none. `forms` records a run in many ways.

The member `a` begins with all three partitions. `c` takes the last one for a while, and then closes, crashes or is
expelled. `b` takes `MOVED`, and `a` keeps `KEPT`. A round lasts a minute: the producer writes to each partition, and
each member polls, processes and commits. In the end the members close, and another group reads everything.

This module imports nothing of logproof, so its runs can be given to any release.
"""

from dataclasses import dataclass, field
from random import Random  # noqa: TID251 - always with a seed

TOPIC = "orders"
KEYS = KEPT, MOVED, LENT = tuple(f"{TOPIC}-{partition}" for partition in range(3))
ROUND_MS = 60_000
LAST_ROUNDS = 9
FAULTS = {
    "commit_goes_back": "the owner commits an offset below its last commit",
    "next_owner_commits_back": "the next owner's first commit is below that of the former owner",
    "former_owner_commits": "minutes after a handover, the former owner commits its old position",
    "expelled_member_commits": "the coordinator accepts the commit of a member that it has expelled",
    "commit_of_foreign_partition": "a member commits a partition that it never had",
    "commit_beyond_end": "the last commit is beyond the end of the log",
    "commits_stop": "a member goes on reading a partition, and no longer commits it",
    "first_record_unprocessed": "the application drops the first record of a partition",
    "record_unprocessed": "the application drops a later record",
    "partition_stalls": "the owner gets no more records of one of its partitions",
    "member_stalls": "a member's polls return nothing any more",
    "partition_never_served": "the group never gets a record of one partition",
    "partition_without_owner": "a partition is revoked, and given to nobody",
    "poll_of_foreign_partition": "a member reads a partition that it never had",
    "poll_after_revocation": "the former owner goes on reading",
    "early_handover": "the next owner gets a partition that has not been revoked, and both read it",
    "reset_to_the_end": "the next owner gets no record, and commits the end of the log",
    "next_owner_skips": "the next owner begins beyond the committed offset",
    "owner_skips_after_rebalance": "a member gets its partition back in the next generation, and begins too late",
    "poll_below_seek": "a member seeks to the offset before its position, and gets earlier records",
    "next_owner_starts_over": "the next owner begins at offset 0",
    "owner_skips": "the owner misses records between two polls",
    "owner_goes_back": "the owner gets records again",
}
HABITS = {
    "seeks_back": "a member seeks to offset 0, reads again, and commits lower offsets",
    "pauses_for_good": "a member pauses a partition, and never resumes it",
}
"""What looks like a fault, and is legal because it is recorded."""


@dataclass(frozen=True)
class Step:
    """Something that a client does. `value` has a list of keys, or an offset or a list of offsets for each key."""

    ms: int
    client: str
    action: str
    value: object = None
    generation: int | None = None
    succeeds: bool | None = True
    """None if it has timed out."""


@dataclass
class Run:
    """`planted` is one of `FAULTS` or `HABITS`, or None."""

    seed: int
    planted: str | None = None
    steps: list = field(default_factory=list)


class Group:
    """Plays a run."""

    def __init__(self, run):
        self.run = run
        self.chance = Random(run.seed)  # noqa: S311 - a seeded test
        self.is_eager = self.chance.random() < 0.5 and run.planted != "early_handover"
        self.ms = 0
        self.generation = 0
        self.generations = {}
        self.positions = {}
        """For each member, its position in each partition that it reads."""
        self.ends = dict.fromkeys(KEYS, 0)
        self.committed = {}
        self.unserved = set()
        self.uncommitted = set()
        self.dropped = None

    def add(self, client, action, value=None, *, succeeds=True):
        self.ms += 10
        self.run.steps.append(Step(self.ms, client, action, value, self.generations.get(client), succeeds))

    def has(self, name):
        return self.run.planted == name

    def send(self, keys=KEYS):
        for key in keys:
            for _ in range(self.chance.randint(2, 3)):
                self.add("producer", "send", {key: self.ends[key]})
                self.ends[key] += 1

    def poll(self, member, limit=None):
        positions = self.positions[member]
        served = (key for key in positions if key not in self.unserved and positions[key] < self.ends[key])
        records = {key: [*range(positions[key], self.ends[key])][:limit] for key in served}
        self.add(member, "poll", records)
        for key, offsets in records.items():
            positions[key] = offsets[-1] + 1
            for offset in offsets:
                if (key, offset) != self.dropped:
                    self.add(member, "processed", {key: offset})
        return {key: positions[key] for key in records if key not in self.uncommitted}

    def commit(self, member, offsets):
        if offsets:
            self.add(member, "commit", offsets)
            self.committed |= offsets

    def rounds(self, count):
        for _ in range(count):
            self.ms += ROUND_MS
            self.send()
            for member in self.positions:
                self.commit(member, self.poll(member))

    def join(self, member):
        self.add(member, "subscribe", [TOPIC])
        self.positions[member] = {}

    def revoke(self, member, keys, action="revoked"):
        if keys:
            self.add(member, action, [*keys])
        for key in [*keys]:
            del self.positions[member][key]

    def assign(self, member, keys):
        self.generations[member] = self.generation
        self.add(member, "assigned", [*keys])
        self.positions[member] |= {key: self.committed.get(key, 0) for key in keys}

    def rebalance(self, **targets):
        for member, keys in targets.items():
            self.revoke(member, [key for key in self.positions[member] if self.is_eager or key not in keys])
        self.generation += 1
        for member, keys in targets.items():
            self.assign(member, [key for key in keys if key not in self.positions[member]])

    def close(self, member):
        self.revoke(member, self.positions[member])
        self.add(member, "close")
        del self.positions[member]

    def play(self):
        if self.has("partition_never_served"):
            self.unserved.add(MOVED)
        if self.has("first_record_unprocessed") or self.has("record_unprocessed"):
            self.dropped = KEPT, 0 if self.has("first_record_unprocessed") else self.chance.randint(1, 6)
        self.join("a")
        self.rebalance(a=KEYS)
        self.rounds(self.chance.randint(2, 3))
        self.lend()
        self.hand_over()
        self.end()
        for member in [*self.positions]:
            self.close(member)
        self.add("archive", "poll", {key: [*range(end)] for key, end in self.ends.items()})
        self.add("admin", "end_offset", dict(self.ends))

    def lend(self):
        """`c` has a partition for a while. If it does not leave in order, `a` reads some records again."""
        self.join("c")
        self.rebalance(a=(KEPT, MOVED), c=(LENT,))
        self.rounds(1)
        departure = self.chance.choice(("close", "crash", "expulsion"))
        if self.has("expelled_member_commits"):
            departure = "expulsion"
        self.send([LENT])
        if departure == "close":
            self.close("c")
        elif departure == "crash":
            self.poll("c")
            self.add("c", "crash")
            del self.positions["c"]
        self.rebalance(a=KEYS)
        if departure == "expulsion":
            self.add("c", "commit", self.poll("c"), succeeds=self.has("expelled_member_commits"))
            self.revoke("c", [LENT], "lost")
            self.close("c")
        self.rounds(1)

    def hand_over(self):
        self.join("b")
        if self.has("early_handover"):
            self.generation += 1
            self.assign("b", [MOVED])
            self.send()
            offsets = {member: self.poll(member) for member in "ba"}
            self.commit("a", offsets["a"])
            self.revoke("a", [MOVED])
            self.assign("a", [])
            self.commit("b", offsets["b"])
            return
        self.rebalance(a=(KEPT, LENT), b=() if self.has("partition_without_owner") else (MOVED,))
        if self.has("next_owner_starts_over"):
            self.positions["b"][MOVED] = 0
        elif self.has("next_owner_skips"):
            self.send()
            self.positions["b"][MOVED] += 1
        elif self.has("next_owner_commits_back"):
            self.ms += 3 * ROUND_MS
            self.send()
            self.poll("b")
            self.commit("b", {MOVED: 1})

    def end(self):
        if self.has("reset_to_the_end"):
            self.send([MOVED])
            self.add("b", "poll", {})
            self.commit("b", {MOVED: self.ends[MOVED]})
            return
        handed_over_at = self.committed.get(MOVED)
        self.rounds(1)
        self.plant_fault()
        self.plant_wrong_position()
        self.plant_habit()
        self.rounds(LAST_ROUNDS)
        if self.has("former_owner_commits"):
            self.commit("a", {MOVED: handed_over_at})
        elif self.has("commit_of_foreign_partition"):
            self.commit("b", {KEPT: self.ends[KEPT]})
        elif self.has("commit_beyond_end"):
            self.commit("b", {MOVED: self.ends[MOVED] + 3})

    def plant_fault(self):
        match self.run.planted:
            case "commit_goes_back":
                self.poll("a")
                self.commit("a", {KEPT: 1})
            case "commits_stop":
                self.uncommitted.add(KEPT)
            case "partition_stalls":
                self.unserved.add(KEPT)
            case "member_stalls":
                self.unserved.add(MOVED)
            case "poll_of_foreign_partition":
                self.add("b", "poll", {KEPT: [self.ends[KEPT] - 1]})
            case "poll_after_revocation":
                self.add("a", "poll", {MOVED: [self.ends[MOVED] - 1]})
            case "owner_skips":
                self.send()
                self.positions["a"][KEPT] += 1

    def plant_wrong_position(self):
        match self.run.planted:
            case "owner_skips_after_rebalance":
                self.revoke("a", [KEPT, LENT])
                self.rebalance(a=(KEPT, LENT), b=(MOVED,))
                self.send()
                self.positions["a"][KEPT] += 1
            case "poll_below_seek":
                self.add("a", "seek", {KEPT: self.positions["a"][KEPT] - 1})
                self.positions["a"][KEPT] -= 3
            case "owner_goes_back":
                self.positions["a"][KEPT] -= 2

    def plant_habit(self):
        match self.run.planted:
            case "seeks_back":
                self.add("a", "seek", {KEPT: 0})
                self.positions["a"][KEPT] = 0
                self.commit("a", self.poll("a", limit=1))
            case "pauses_for_good":
                self.add("a", "pause", [KEPT])
                self.unserved.add(KEPT)


def generate(seed, planted=None):
    """The run of a seed."""
    run = Run(seed, planted)
    Group(run).play()
    return run
