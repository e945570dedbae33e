"""A seeded Kafka with its clients, which knows nothing of the checkers, and at most one injected defect.

Topic "plain" keeps everything. Topic "lossy" may be compacted, cut by retention, or created again. A pipeline may copy
"plain" to "out". The run is a list of notes, which `renderings` writes as a history or as the files of tools.
"""

from dataclasses import dataclass, field
from itertools import count
from random import Random  # noqa: TID251 - it is seeded

DEFECTS = ("hole", "overwrite", "reader_skips", "member_skips", "commit_ahead", "no_output", "two_outputs", "retry")


@dataclass(eq=False)
class Message:
    """An entry of a log. Its state is open, committed, aborted, marker or gone."""

    value: object
    key: str | None
    state: str
    partition: str = ""
    offset: int = -1


@dataclass(frozen=True)
class Note:
    """What a client records. `kind` is its role, and `group` its consumer group."""

    client: str
    kind: str
    type: str
    f: str
    data: object = None
    group: str | None = None


@dataclass
class Group:
    """A consumer group."""

    name: str
    committed: dict = field(default_factory=dict)
    owner: dict = field(default_factory=dict)
    target: dict = field(default_factory=dict)


class World:
    """One run. What it is like is drawn from the seed."""

    def __init__(self, seed, defect=None):
        self.random = random = Random(seed)  # noqa: S311 - no secret
        self.defect, self.injected = defect, None
        self.has_transactions, self.has_window = random.random() < 0.5, random.random() < 0.6
        self.removal = random.choice((None, "compaction", "retention", "recreation"))
        self.promise = random.choice((None, None, "at-least-once", "exactly-once"))
        if defect in ("no_output", "two_outputs"):
            self.promise = "exactly-once" if defect == "two_outputs" else self.promise or "at-least-once"
        self.has_ids = self.promise is not None or (defect == "retry" and self.has_window)
        self.has_equal_payloads = random.random() < 0.5 and defect != "retry"
        sizes = {"plain": random.randint(1, 2), "lossy": random.randint(1, 2), "out": 2 * bool(self.promise)}
        self.logs = {f"{topic}-{number}": [] for topic, size in sizes.items() for number in range(size)}
        self.inputs = [name for name in self.logs if not name.startswith("out")]
        self.starts = dict.fromkeys(self.logs, 0)
        self.notes, self.numbers, self.busy, self.lifetime, self.is_ending = [], count(1), 0, 0, False
        self.open_transactions, self.is_paused = 0, False
        self.groups = groups = [Group(name) for name in ("app", "audit")[: random.randint(1, 2)]]
        actors = [self.producer(f"p{number}", is_recorded=True) for number in range(random.randint(1, 2))]
        actors += [self.producer("stranger", is_recorded=False)] if self.has_window and random.random() < 0.5 else []
        self.sizes = {group.name: random.randint(1, 3) for group in groups}
        actors += [self.member(group, slot) for group in groups for slot in range(self.sizes[group.name])]
        actors += [self.reader("tail", self.logs), self.administrator(groups)]
        for _ in range(random.randint(150, 500)):
            next(random.choice(actors))
        self.is_ending = True
        while self.busy:
            next(random.choice(actors))
        last = self.reader("last", self.logs)
        for _ in range(4 * sum(map(len, self.logs.values())) + 4):
            next(last)

    def note(self, *fields):
        """Record something."""
        self.notes.append(Note(*fields))

    def injections(self, defect, message, client=None):
        """Whether the defect of this run strikes now."""
        is_plain = message.partition.startswith("plain") and message.state == "committed"
        if self.defect == defect and self.injected is None and is_plain and self.random.random() < 0.2:
            self.injected = (message, client)
        return (
            self.injected is not None
            and self.injected[0] is message
            and self.defect == defect
            and self.injected[1] == client
        )

    def append(self, partition, message):
        """Append a message to a log."""
        message.partition, message.offset = partition, len(self.logs[partition])
        self.logs[partition].append(message)
        return message

    def fetch(self, partition, position, most):
        """The committed messages from a position, up to the first open transaction."""
        found = []
        for message in self.logs[partition][max(position, self.starts[partition]) :]:
            if message.state == "open" or len(found) == most:
                break
            found += [message] if message.state == "committed" else []
        return found

    def new_message(self, state):
        """A message that is not sent yet."""
        number, key = next(self.numbers), self.random.choice("abc")
        payload = self.random.choice(("tick", "tock")) if self.has_equal_payloads else f"m{number}"
        return Message({"id": number, "text": payload} if self.has_ids else payload, key, state)

    # ----------------------------------------------------------------------------------------------------------- actors

    def producer(self, name, *, is_recorded):
        """Producers that follow each other: after an unknown outcome, a new one begins."""
        random, note = self.random, self.note if is_recorded else lambda *_: None
        for life in count():
            client, outcome = f"{name}.{life}", "ok"
            while outcome != "info":
                yield
                if self.is_ending or self.is_paused:
                    continue
                f = "txn" if self.has_transactions and random.random() < 0.5 else "send"
                sends = [(random.choice(self.inputs), self.new_message("open")) for _ in range(random.randint(1, 3))]
                outcome = random.choices(("ok", "fail", "info"), (8, 1, 1))[0]
                self.busy += 1
                note(client, "producer", "invoke", f, (sends, {}))
                yield from self.write(
                    sends, f, is_kept=outcome == "ok" or (outcome == "info" and random.random() < 0.5)
                )
                yield
                acknowledged = [(partition, Message(**vars(message))) for partition, message in sends]
                note(client, "producer", outcome, f, (acknowledged, {}))
                self.busy -= 1

    def write(self, sends, f, *, is_kept):
        """Append the messages of a send or a transaction, one at each step."""
        self.open_transactions += f == "txn"
        for partition, message in sends if is_kept or f == "txn" else ():
            yield
            self.append(partition, message)
            if f == "send":
                message.state = "committed"
                self.damage(message)
        if f == "txn":
            yield
            for _, message in sends:
                message.state = "committed" if is_kept else "aborted"
            for partition in dict.fromkeys(partition for partition, _ in sends):
                self.append(partition, Message(None, None, "marker"))
            self.open_transactions -= 1

    def damage(self, message):
        """The defects of the broker."""
        log = self.logs[message.partition]
        if self.injections("hole", message):
            log[message.offset] = Message(None, None, "gone")
        elif self.injections("overwrite", message):
            value = {"id": 0} if self.has_ids else "other"
            log[message.offset] = Message(value, "a", "committed", message.partition, message.offset)
        elif self.injections("retry", message):
            self.append(message.partition, Message(**vars(message)))

    def poll(self, who, positions, defect):
        """A poll, during which other things happen. Returns the messages."""
        self.busy += 1
        self.note(*who[:2], "invoke", "poll", None, who[2])
        yield
        if positions.get("lifetime", self.lifetime) != self.lifetime:
            positions.update({name: 0 for name in positions if name.startswith("lossy")})
        positions["lifetime"], found = self.lifetime, []
        for partition in [name for name in positions if name != "lifetime"]:
            messages = self.fetch(partition, positions[partition], self.random.randint(1, 4))
            positions[partition] = messages[-1].offset + 1 if messages else positions[partition]
            found += [each for each in messages if who[0] == "last" or not self.injections(defect, each, who[0])]
        yield
        self.note(*who[:2], "ok", "poll", found, who[2])
        self.busy -= 1
        return found

    def reader(self, name, partitions):
        """A consumer without a group that reads everything."""
        self.note(name, "reader", "invoke", "assign", list(partitions))
        self.note(name, "reader", "ok", "assign", list(partitions))
        positions = dict.fromkeys(partitions, 0)
        while True:
            yield
            if not (self.is_ending or self.is_paused) or name == "last":
                is_done = name == "last" and not any(self.fetch(each, positions[each], 1) for each in partitions)
                yield from () if is_done else self.poll((name, "reader", None), positions, "reader_skips")

    def member(self, group, slot):
        """The consumers that follow each other in one place of a group."""
        for life in count():
            who = (f"{group.name}{slot}.{life}", "member", group.name)
            for outcome in ("invoke", "ok"):
                self.note(*who[:2], outcome, "subscribe", self.inputs, group.name)
            positions = {}
            yield from self.live(group, slot, who, positions)
            for partition in [name for name, owner in group.owner.items() if owner == slot]:
                del group.owner[partition]

    def live(self, group, slot, who, positions):
        """A member until it crashes."""
        random, lifetime = self.random, self.lifetime
        while random.random() > 0.04 or self.is_ending:
            yield
            if self.is_ending or self.is_paused:
                continue
            self.rebalance(group, slot, who, positions, gives_up_all=lifetime != self.lifetime)
            lifetime = self.lifetime
            found = yield from self.poll(who, positions, "member_skips")
            offsets = {each.partition: positions[each.partition] for each in found}
            if random.random() < 0.03:
                return
            if self.promise and group.name == "app" and not (yield from self.process(group, who, found, offsets)):
                self.rebalance(group, slot, who, positions, gives_up_all=True)
            elif offsets and random.random() < 0.7 and (self.promise, group.name) != ("exactly-once", "app"):
                ahead = self.fetch(found[0].partition, offsets[found[0].partition], 1)
                is_ahead = bool(ahead) and not self.injected and self.injections("commit_ahead", ahead[0], who[0])
                offsets |= {ahead[0].partition: ahead[0].offset + 1} if is_ahead else {}
                if lifetime == self.lifetime:
                    self.note(*who[:2], "invoke", "commit", offsets, group.name)
                    group.committed |= offsets
                    self.note(*who[:2], "ok", "commit", offsets, group.name)
                if is_ahead:
                    return

    def rebalance(self, group, slot, who, positions, *, gives_up_all):
        """Give up the partitions that are meant for others, and take the free ones that are meant for this member."""
        own = [name for name, owner in group.owner.items() if owner == slot]
        revoked = [name for name in own if gives_up_all or group.target.get(name, 0) != slot]
        for partition in revoked:
            del group.owner[partition], positions[partition]
        assigned = [name for name in self.inputs if group.target.get(name, 0) == slot and name not in group.owner]
        for partition in assigned:
            group.owner[partition], positions[partition] = slot, group.committed.get(partition, 0)
        positions["lifetime"] = self.lifetime
        for f, partitions in (("revoked", revoked), ("assigned", assigned)):
            if partitions:
                self.note(*who[:2], "ok", f, partitions, group.name)

    def process(self, group, who, found, offsets):
        """Write the outputs of a poll. Returns False if its transaction was aborted."""
        inputs = [
            each for each in found if each.partition.startswith("plain") and not self.injections("no_output", each)
        ]
        inputs += [each for each in inputs if self.injections("two_outputs", each)]
        sends = [
            (f"out-{each.partition[-1]}", Message({"id": each.value["id"], "done": True}, None, "open"))
            for each in inputs
        ]
        f = "txn" if self.promise == "exactly-once" else "send"
        offsets = {name: at for name, at in offsets.items() if f == "txn" and name.startswith("plain")}
        if not sends and not offsets:
            return True
        is_kept = f == "send" or self.random.random() < 0.85
        self.busy += 1
        self.note(*who[:2], "invoke", f, (sends, offsets), group.name)
        yield from self.write(sends, f, is_kept=is_kept)
        group.committed |= offsets if is_kept else {}
        self.note(*who[:2], "ok" if is_kept else "fail", f, (sends, offsets), group.name)
        self.busy -= 1
        return is_kept

    def administrator(self, groups):
        """Moves partitions within groups, and removes messages as the run allows."""
        random = self.random
        while True:
            yield
            partition = random.choice([name for name in self.logs if name.startswith("lossy")])
            log = self.logs[partition]
            stable = next((each.offset for each in log if each.state == "open"), len(log))
            if self.is_ending:
                continue
            if random.random() < 0.3:
                group = random.choice(groups)
                group.target = {name: random.randrange(self.sizes[group.name]) for name in self.inputs}
            elif self.removal == "compaction":
                newest = {each.key: each for each in log[:stable] if each.state == "committed"}
                for each in log[:stable]:
                    each.state = "gone" if each.state == "committed" and newest[each.key] is not each else each.state
            elif self.removal == "retention" and random.random() < 0.4:
                start = {partition: random.randint(self.starts[partition], stable)}
                self.note("admin", "admin", "invoke", "delete_records", start)
                self.starts |= start
                self.note("admin", "admin", "ok", "delete_records", start)
            elif self.removal == "recreation" and random.random() < 0.2:
                yield from self.recreate(groups)

    def recreate(self, groups):
        """Operations may be under way, unless a window could hide the deletion from their completions."""
        self.is_paused = self.has_window
        while self.is_paused and self.busy:
            yield
        self.is_paused = False
        if self.open_transactions or self.is_ending:
            return
        for f in ("delete_topic", "create_topic"):
            self.note("admin", "admin", "invoke", f, "lossy")
            self.note("admin", "admin", "ok", f, "lossy")
        self.lifetime += 1
        for partition in [name for name in self.logs if name.startswith("lossy")]:
            self.logs[partition] = []
            for group in groups:
                group.committed.pop(partition, None)
