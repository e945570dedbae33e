"""Draws programs of calls by hand. Each with an odd seed has one mistake that loses, skips or duplicates a record.

A program keeps its own list of what it has processed, which does not rest on the account of records.

    python -m tests.checkers.account.drawn_mistakes 0 40   # asks Apache Kafka again, and stores its verdicts
"""

import json
import random  # noqa: TID251 - each program has its seed
import sys
from collections import Counter
from pathlib import Path

from logproof.simulator import CloseConsumer, ElectLeader, Error, Isolate, Kill, Leader, Topic, start_cluster

KAFKA = "4.4.0"
VERDICTS = Path(__file__).with_suffix(".json")
ANOMALIES = {
    "commit_too_high": "missed_by_group",
    "commit_first_and_die": "commit_before_processing",
    "lose_with_acks_1": "lost_write",
    "retry_without_idempotence": "duplicate",
    "abort_and_go_on": "commit_before_processing",
    "commit_beyond_the_end": "commit_beyond_end",
    "seek_too_far": "missed_by_group",
    "seek_too_far_without_group": "passed_over",
    "reset_to_latest": "missed_by_group",
    "stay_away_until_retention": "missed_by_group",
}
"""The anomaly of each mistake."""
RETENTION_MS = 3000


class Program:
    """One cluster, and the steps on it."""

    def __init__(self, seed, kafka=None, allow=()):
        self.chance = chance = random.Random(seed)  # noqa: S311
        self.mistake = mistake = list(ANOMALIES)[seed // 2 % len(ANOMALIES)] if seed % 2 else None
        self.marks = chance.random() < 0.5 or mistake == "commit_first_and_die"
        self.reset = "latest" if chance.random() < 0.3 or mistake == "reset_to_latest" else "earliest"
        self.partitions = chance.choice((1, 1, 2))
        self.has_transactions = chance.random() < 0.3 or mistake == "abort_and_go_on"
        self.has_transactions &= mistake != "retry_without_idempotence"
        consumer = {"enable.auto.commit": False, "max.poll.records": chance.randint(1, 3)}
        self.cluster = start_cluster(
            Topic("t", partitions=self.partitions),
            seed=seed,
            members=chance.choice((1, 1, 2)),
            consumers=int(mistake == "seek_too_far_without_group"),
            by_hand=True,
            protocol=chance.choice(("eager", "cooperative", "consumer")),
            acks=1 if mistake == "lose_with_acks_1" else "all",
            producer_settings={"enable.idempotence": False} if mistake == "retry_without_idempotence" else None,
            topic_settings={"retention.ms": RETENTION_MS} if mistake == "stay_away_until_retention" else None,
            consumer_settings=consumer | {"auto.offset.reset": self.reset, "isolation.level": "read_committed"},
            transactional_producers=("a",) if self.has_transactions else (),
            corrected=False,
            kafka=kafka,
            allow=allow,
        )
        self.processed = set()
        self.excused = set()
        self.has_other_harm = False

    def play(self):
        """Returns whether the program's own list has a record that is missed, or another harm."""
        cluster = self.cluster
        self.drain()
        cluster.send(self.partitions)
        self.drain()  # now each partition has a committed offset
        legal = ["batch", "die_before_commit", "seek_back", "restart", "elect"]
        legal += ["abort_a_send", "abort_and_seek_back"] * self.has_transactions
        removing = ["delete_old"]
        if not cluster.consumers:
            removing += ["let_operator_skip", *["delete_unread"] * (self.reset == "earliest")]
        steps = self.chance.choices(legal + removing, k=self.chance.randint(1 if self.mistake else 2, 3))
        if self.mistake:  # an operator who passed over the same records later would excuse it
            is_last = self.mistake == "commit_beyond_the_end"
            steps += self.mistake, *self.chance.choices(legal, k=0 if is_last else self.chance.randint(0, 2))
        for step in steps:
            getattr(self, step)()
            self.drain()
        return bool(set(cluster.messages.acknowledged) - self.processed - self.excused) or self.has_other_harm

    def verdict(self):
        """Heal the run. Returns the property that is violated, or else the verdict."""
        self.cluster.heal()
        assert self.cluster.verdict in ("holds", "violated", "unknown")
        violation = self.cluster.violation
        return str(self.cluster.verdict) if violation is None else violation.property

    # -- parts of steps

    @property
    def owner(self):
        return next(one for one in self.cluster.members if "t-0" in self.cluster.owned_by(one))

    def take(self, member):
        return [message for _, message in self.cluster.poll(member, 30, processed=not self.marks)]

    def process(self, member, messages):
        if self.marks:
            self.cluster.mark_processed(member, *messages)
        self.processed.update(messages)

    def commit(self, member, offsets=None):
        assert any(self.cluster.commit(member, offsets) is Error.NONE or self.cluster.run_for(50) for _ in range(5))

    def drain(self):
        for member in self.cluster.members:
            empty_polls = 0
            while self.cluster.owned_by(member) and empty_polls < 2:
                if messages := self.take(member):
                    self.process(member, messages)
                    self.commit(member)
                else:
                    empty_polls += 1
        for consumer in self.cluster.consumers:
            while self.cluster.poll(consumer, 60):
                pass

    def backlog(self):
        """Send five messages to t-0, and poll the first ones."""
        self.cluster.send(5, partition=0)
        return self.owner, next(filter(None, (self.take(self.owner) for _ in range(10))))

    def kill(self, member):
        self.cluster.apply(Kill(member, duration_ms=50))
        self.cluster.run_for(100)
        self.cluster.wait_for_rebalance()

    def close_members(self, downtime_ms):
        self.cluster.apply(CloseConsumer(tuple(self.cluster.members), downtime_ms=downtime_ms))
        self.cluster.run_until(lambda: not self.cluster.group().member_ids)

    def await_members(self, downtime_ms):
        self.cluster.run_for(downtime_ms + 50)
        self.cluster.wait_for_rebalance()

    def send_and_excuse(self):
        """Send three messages to t-0, and return the offset of the third. All earlier ones may be passed over."""
        self.cluster.send(3, partition=0)
        self.cluster.run_for(20)  # with acks=1, the followers need that
        *excused, third = self.cluster.messages.sent
        self.excused.update(excused)
        return self.cluster.acknowledged_offsets[third]

    def abort(self, message, topic, member=None):
        (producer,) = self.cluster.transactional_producers
        self.cluster.init_transactions(producer)
        self.cluster.begin_transaction(producer)
        self.cluster.send_in_transaction(producer, message, topic)
        if member is not None:
            self.cluster.send_offsets_to_transaction(producer, member)
        self.cluster.abort_transaction(producer)

    # -- right steps

    def batch(self):
        self.cluster.send(self.chance.randint(1, 4))

    def die_before_commit(self):
        member, messages = self.backlog()
        self.process(member, messages[: self.chance.randint(0, len(messages))] if self.marks else messages)
        self.kill(member)

    def seek_back(self):
        member, messages = self.backlog()
        self.process(member, messages)
        self.cluster.seek(member, "t-0", self.cluster.acknowledged_offsets[messages[-1]])

    def restart(self):
        self.batch()
        self.kill(self.chance.choice(self.cluster.members))

    def elect(self):
        self.batch()
        self.cluster.run_for(20)  # with acks=1, the followers need that
        self.cluster.apply(ElectLeader(Leader("t")))
        self.cluster.run_for(100)

    def delete_old(self):
        self.cluster.delete_records(self.cluster.fetch_offsets()["t-0"])
        self.cluster.run_for(30)

    def delete_unread(self):
        self.cluster.delete_records(self.send_and_excuse())
        self.cluster.run_for(100)

    def let_operator_skip(self):
        self.close_members(400)
        assert self.cluster.alter_offsets({"t-0": self.send_and_excuse()}) is Error.NONE
        self.await_members(400)

    def abort_a_send(self):
        self.abort(900, "t")
        self.cluster.send(1, partition=0)

    def abort_and_seek_back(self):
        member, messages = self.backlog()
        self.abort(messages[0], "out", member)
        self.cluster.seek(member, "t-0", self.cluster.acknowledged_offsets[messages[0]])

    # -- mistakes

    def commit_too_high(self):
        member, messages = self.backlog()
        self.process(member, messages)
        self.commit(member, {"t-0": self.cluster.positions(member)["t-0"] + 1})
        self.kill(member)

    def commit_first_and_die(self):
        member, _ = self.backlog()
        self.commit(member)
        self.kill(member)

    def lose_with_acks_1(self):
        cluster = self.cluster
        partition = cluster.partition()
        cluster.apply(Isolate(partition.leader, from_=tuple(partition.isr - {partition.leader})))
        cluster.send(2, partition=0)
        cluster.apply(ElectLeader(Leader("t")))
        cluster.run_for(50)
        cluster.end_faults()
        cluster.run_for(300)

    def retry_without_idempotence(self):
        self.cluster.send(partition=0)  # now the producer knows the leader
        self.cluster.send(partition=0, wait=False)
        self.cluster.hold("Produce", self.cluster.producers[0], response=True)
        self.cluster.run_until(lambda: not self.cluster.pending_sends(self.cluster.producers[0]))
        self.has_other_harm = Counter(self.cluster.messages.stored)[self.cluster.messages.sent[-1]] > 1

    def abort_and_go_on(self):
        member, messages = self.backlog()
        self.abort(messages[0], "out", member)

    def commit_beyond_the_end(self):
        self.commit(self.owner, {"t-0": self.cluster.positions(self.owner)["t-0"] + 5})
        self.has_other_harm = True

    def seek_too_far(self):
        member, messages = self.backlog()
        self.process(member, messages)
        self.cluster.seek(member, "t-0", self.cluster.positions(member)["t-0"] + 1)

    def seek_too_far_without_group(self):
        (consumer,) = self.cluster.consumers
        self.cluster.send(3, partition=0)
        self.cluster.seek(consumer, "t-0", self.cluster.acknowledged_offsets[self.cluster.messages.sent[-1]])
        self.has_other_harm = True

    def reset_to_latest(self):
        self.close_members(400)
        self.cluster.delete_records(self.send_and_excuse())
        self.await_members(400)

    def stay_away_until_retention(self):
        self.close_members(2 * RETENTION_MS)
        self.cluster.send(2, partition=0)
        self.await_members(2 * RETENTION_MS)


def verdicts_of(seed, kafka=None):
    """The verdict of a program, and for a wrong one also that with the `allow` that accepts its mistake."""
    program = Program(seed, kafka)
    assert program.play() == bool(program.mistake), "the program's own list contradicts its label"
    verdicts = [program.verdict()]
    if program.mistake:
        allowing = Program(seed, kafka, allow=[ANOMALIES[program.mistake]])
        allowing.play()
        verdicts.append(allowing.verdict())
    return verdicts


def expected_verdicts(seed):
    return [list(ANOMALIES.values())[seed // 2 % len(ANOMALIES)], "holds"] if seed % 2 else ["holds"]


def read_verdicts():
    return {int(seed): verdicts for seed, verdicts in json.loads(VERDICTS.read_text(encoding="utf-8")).items()}


if __name__ == "__main__":
    lines = [f'"{seed}": {json.dumps(verdicts_of(seed, KAFKA))}' for seed in range(*map(int, sys.argv[1:]))]
    VERDICTS.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")
