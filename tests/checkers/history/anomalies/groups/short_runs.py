"""Generates short runs of a group on one partition, in which one step may go wrong. `forms` records them.

Nothing here says whether a run is correct: a wrong step may be harmless, or leave no trace in some form of recording.
"""

from random import Random  # noqa: TID251 - always with a seed

from tests.checkers.history.anomalies.groups.correct_group import ADMINISTRATOR
from tests.checkers.history.anomalies.groups.runs import KEPT as KEY
from tests.checkers.history.anomalies.groups.runs import TOPIC, Run, Step

RECORDS = 14
WRONG_STEPS = ("commit_low", "commit_high", "lose_commit", "start_low", "start_high", "go_back", "former_owner_commits")


class Group:
    """Plays a run."""

    def __init__(self, seed, long_wait_ms):
        self.waits_ms = (10,) * 9 + (long_wait_ms,)
        self.run = Run(seed)
        self.chance = Random(seed)  # noqa: S311 - a seeded test
        self.ms = 0
        self.generations = {}
        self.positions = {}
        self.owner = None
        self.former_owner = None
        self.stored = [0]
        self.closed = set()
        self.timed_out = None

    def add(self, client, action, value=None, *, succeeds=True):
        self.ms += self.chance.choice(self.waits_ms)
        self.run.steps.append(Step(self.ms, client, action, value, self.generations.get(client), succeeds))

    def poll(self):
        position = self.positions[self.owner]
        offsets = [*range(position, min(position + self.chance.randint(1, 2), RECORDS))]
        self.add(self.owner, "poll", {KEY: offsets} if offsets else {})
        self.positions[self.owner] += len(offsets)

    def commit(self, offset=None):
        offset = self.positions[self.owner] if offset is None else offset
        self.add(self.owner, "commit", {KEY: offset})
        self.stored.append(offset)

    def read(self):
        self.poll()
        self.commit()

    def time_out(self):
        self.timed_out = self.positions[self.owner]
        self.add(self.owner, "commit", {KEY: self.timed_out}, succeeds=None)

    def arrive_late(self):
        if self.timed_out is not None:
            self.stored.append(self.timed_out)
            self.timed_out = None

    def fetch(self):
        if len(self.stored) > 1:
            self.add("watcher", "fetch", {KEY: self.stored[-1]})

    def seek(self):
        self.positions[self.owner] = self.chance.randint(0, self.positions[self.owner])
        self.add(self.owner, "seek", {KEY: self.positions[self.owner]})

    def hand_over(self, shift=0):
        former, self.owner = self.owner, self.chance.choice("ab")
        is_expelled = former not in (None, self.owner) and self.chance.random() < 0.2
        if former is not None and not is_expelled:
            self.add(former, "revoked", [KEY])
        if self.owner not in self.generations or self.owner in self.closed:
            self.closed.discard(self.owner)
            self.add(self.owner, "subscribe", [TOPIC])
        self.generations[self.owner] = max(self.generations.values(), default=0) + 1
        self.add(self.owner, "assigned", [KEY])
        if is_expelled:
            self.add(former, "commit", {KEY: self.positions[former]}, succeeds=False)
            self.add(former, "lost", [KEY])
        if former != self.owner:
            self.former_owner = former
        if former != self.owner or self.chance.random() < 0.5:
            self.positions[self.owner] = min(max(self.stored[-1] + shift, 0), RECORDS)
        self.poll()

    def commit_low(self):
        self.commit(self.chance.randint(0, self.stored[-1]))

    def commit_high(self):
        self.commit(self.positions[self.owner] + self.chance.randint(1, 2))

    def lose_commit(self):
        self.stored.append(self.stored[-2:][0])
        self.chance.choice((self.fetch, self.hand_over))()

    def start_low(self):
        self.hand_over(-self.chance.randint(1, 3))

    def start_high(self):
        self.hand_over(self.chance.randint(1, 2))

    def go_back(self):
        self.positions[self.owner] = max(self.positions[self.owner] - self.chance.randint(1, 3), 0)
        self.read()

    def reset(self):
        self.stored.append(self.chance.randint(0, max(self.stored[-1] - 1, 0)))
        self.add(ADMINISTRATOR, "reset", {KEY: self.stored[-1]})

    def reset_empty_group(self):
        self.add(self.owner, "revoked", [KEY])
        for member in self.generations:
            self.add(member, "close")
        self.reset()
        self.owner = self.former_owner = None
        self.closed = set(self.generations)
        self.hand_over()

    def reset_busy_group(self):
        if self.stored[-1]:
            self.reset()

    def poll_while_paused(self):
        self.add(self.owner, "pause", [KEY])
        self.poll()
        self.add(self.owner, "resume", [KEY])

    def former_owner_commits(self):
        if self.former_owner not in (None, self.owner):
            self.add(self.former_owner, "commit", {KEY: self.positions[self.former_owner]})
            self.stored.append(self.positions[self.former_owner])


LEGAL_STEPS = {
    "read": 8,
    "poll": 2,
    "commit": 1,
    "hand_over": 4,
    "fetch": 3,
    "time_out": 1,
    "arrive_late": 1,
    "seek": 1,
}


def generate(seed, wrong_step=None, *, left_out=(), long_wait_ms=200_000):
    """The run of a seed. `left_out` names legal steps that it does not take."""
    group = Group(seed, long_wait_ms)
    for offset in range(RECORDS):
        group.add("producer", "send", {KEY: offset})
    weights = {name: weight for name, weight in LEGAL_STEPS.items() if name not in left_out}
    names = group.chance.choices([*weights], [*weights.values()], k=group.chance.randint(3, 7))
    if wrong_step:
        names.insert(group.chance.randint(1, len(names)), wrong_step)
    for name in ("hand_over", "commit", *names):
        getattr(group, name)()
    group.add(group.owner, "revoked", [KEY])
    for member in group.generations:
        group.add(member, "close")
    group.add("archive", "poll", {KEY: [*range(RECORDS)]})
    group.add("admin", "end_offset", {KEY: RECORDS})
    return group.run
