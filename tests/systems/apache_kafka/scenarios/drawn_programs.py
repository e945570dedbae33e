"""Draws short programs of the calls of `start_cluster`, and plays them on the reference or on Apache Kafka.

No step races with another one: after each, the cluster becomes quiet, and the test looks at it. Assignors may give
a member any partition, so a program names a member by what it owns. The reference has Kafka's rules.
A program seeks, commits and deletes at random, so it may skip records.

    python -m tests.systems.apache_kafka.scenarios.drawn_programs 0 200            # lists the differences
    python -m tests.systems.apache_kafka.scenarios.drawn_programs 0 200 --record   # asks Kafka again first
"""

import json
import random  # noqa: TID251 - each program has its seed
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from logproof import simulator
from logproof.checkers.account.definition import KINDS
from logproof.simulator import Coordinator, Leader, Topic, start_cluster
from logproof.systems.apache_kafka.scenarios.settings import SCALE
from tests.usual_settings import ASSIGNS_AT_ONCE, EARLIEST

KAFKA = "4.4.0"
BROKERS = range(3)
FOR_GOOD_MS = 100_000
SHORT_MS = 80
"""Followers have heard of the high watermark by then."""
COMMIT_MS = 250
"""Applications that work by themselves have processed and committed all by then."""
LONG_MS = 750
"""Sessions have ended by then, clients have new metadata, and the group has had its rebalances."""
SHORT_STEPS = {"send", "poll", "seek", "commit", "commit_offset", "alter_topic", "delete_offsets"}
LONG_STEPS = {"delete_topic", "create_topic", "grow_topic", "fail_broker", "end_faults", "restart_members"}


# -------------------------------------------------------------------------------------------------------------- drawing


def draw_program(seed):
    chance = random.Random(seed)  # noqa: S311
    members = chance.choice((0, 1, 1, 2, 2))
    setup = {
        "partitions": chance.choice((1, 2)),
        "members": members,
        "late_members": chance.choice((0, 0, 1)) if members else 0,
        "consumers": chance.choice((0, 0, 1)) if members else 1,
        "protocol": chance.choice(("eager", "cooperative", "consumer")),
        "by_hand": chance.random() < 0.6,
    }
    steps = [["send", chance.randint(2, 4), 0]]
    while len(steps) < 7:
        steps += chance.choice(next_steps(chance, setup, [step[0] for step in steps]))
    return {"setup": setup, "steps": steps}


def next_steps(chance, setup, verbs):
    """The steps to choose from, after some. At most one broker fails, and a topic has at most two partitions."""
    index = chance.randrange(setup["partitions"])
    offset = chance.randrange(5)
    broker = chance.choice(BROKERS)
    send = ["send", chance.randint(1, 3), chance.randrange(2)]
    choices = [[send]] * 2 + [[["delete_records", offset, index]]] * 2
    choices += [
        [["elect", index, broker]],
        [["move_replicas", index, chance.sample(BROKERS, chance.randint(2, 3))]],
        [["delete_topic"], ["create_topic"], send],
        [[chance.choice(("alter_topic", "create_topic"))]],
    ]
    has_fault = verbs.count("fail_broker") > verbs.count("end_faults")
    choices.append([["end_faults"] if has_fault else ["fail_broker", chance.choice(("Kill", "Stop")), broker]])
    if setup["partitions"] == 1 and not setup["consumers"] and "grow_topic" not in verbs:
        choices.append([["grow_topic"], ["send", 2, 1]])
    if setup["by_hand"]:
        choices += [[["poll"]]] * 3 + [[["seek", index, offset], ["poll"]]]
    if setup["members"] and setup["by_hand"]:
        choices += [[["poll"], ["commit"]]] * 2
        choices += [[["commit_offset", role, index, offset]] for role in ("owner", "other")]
    if setup["members"]:
        choices += [
            [["leave", chance.choice(("close", "kill")), index]],
            [["restart_members"]],
            [["elect_coordinator"]],
        ]
        choices.append([chance.choice((["delete_offsets"], ["restart_members", "without offsets"]))])
    if setup["late_members"] and "start_member" not in verbs:
        choices += [[["start_member"]]] * 3
    return choices


# -------------------------------------------------------------------------------------------------------------- playing


class Player:
    """Has a method for each verb of a program, which returns what the test learns from it."""

    def __init__(self, setup, kafka):
        options = self.options_for(dict(setup))
        topic = Topic("orders", partitions=options.pop("partitions"), replicas=tuple(BROKERS))
        self.cluster = start_cluster(topic, kafka=kafka, corrected=False, allow=KINDS, **options)
        self.setup = setup
        self.kafka = kafka
        self.members = self.cluster.members[: setup["members"] - setup["late_members"]]
        """Those that run."""
        self.killed = []
        self.failed_brokers = set()

    def options_for(self, setup):
        settings = {"consumer_settings": EARLIEST | {"metadata.max.age.ms": 100}}
        if setup["members"]:
            settings["consumer_settings"]["enable.auto.commit"] = not setup["by_hand"]
            settings["group_settings"] = ASSIGNS_AT_ONCE | {"offsets.retention.check.interval.ms": 100}
        return setup | settings

    def member(self, index, *, owns=True):
        """The member that owns a partition, or one that does not. Raises ValueError if there is none."""
        fitting = [one for one in self.members if (f"orders-{index}" in self.cluster.owned_by(one)) == owns]
        if not fitting:
            raise ValueError("there is no such member")
        return fitting[0]

    def send(self, records, key):
        self.cluster.send(records, key=key)

    def poll(self):
        poll = self.cluster.poll
        group = [record for member in self.members for record in poll(member)]
        return [sorted(group), *(sorted(poll(consumer)) for consumer in self.cluster.consumers)]

    def seek(self, index, offset):
        self.cluster.seek(next(iter(self.cluster.consumers), None) or self.member(index), f"orders-{index}", offset)

    def commit(self):
        return [self.cluster.commit(one).name for one in self.members if self.cluster.owned_by(one)]

    def commit_offset(self, role, index, offset):
        return self.cluster.commit(self.member(index, owns=role == "owner"), {f"orders-{index}": offset}).name

    def start_member(self):
        """With a commit first, it does not matter which partition moves."""
        if self.setup["by_hand"]:
            self.commit()
        self.cluster.start_member(self.cluster.members[-1])
        self.members.append(self.cluster.members[-1])
        self.cluster.wait_for_rebalance()
        return self.sizes()

    def leave(self, how, index):
        member = self.member(index)
        self.members.remove(member)
        is_killed = how == "kill"
        self.killed += [member] * is_killed
        self.cluster.apply(
            simulator.Kill(member) if is_killed else simulator.CloseConsumer(member, downtime_ms=FOR_GOOD_MS)
        )
        self.cluster.wait_for_rebalance()
        return self.sizes()

    def restart_members(self, deletes_offsets=""):
        for member in self.members:
            self.cluster.apply(simulator.CloseConsumer(member, downtime_ms=400))
        self.cluster.run_for(COMMIT_MS)
        if deletes_offsets:
            self.delete_offsets()
        return self.cluster.fetch_offsets()

    def delete_offsets(self):
        self.cluster.apply(simulator.DeleteOffsets("g"))

    def delete_records(self, offset, index):
        self.cluster.delete_records(offset, index=index)

    def delete_topic(self):
        self.cluster.apply(simulator.DeleteTopic("orders"))

    def create_topic(self):
        self.cluster.apply(simulator.CreateTopic("orders"))

    def grow_topic(self):
        self.cluster.apply(simulator.GrowTopic("orders"))

    def alter_topic(self):
        self.cluster.apply(simulator.AlterTopic("orders"))

    def elect(self, index, broker):
        self.cluster.apply(simulator.ElectLeader(Leader("orders", index), broker))

    def elect_coordinator(self):
        others = [broker for broker in BROKERS if broker not in (self.cluster.coordinator, *self.failed_brokers)]
        self.cluster.apply(simulator.ElectLeader(Coordinator("g"), others[0]))

    def move_replicas(self, index, replicas):
        self.cluster.apply(simulator.MoveReplicas(Leader("orders", index), tuple(replicas)))

    def fail_broker(self, fault, broker):
        self.failed_brokers.add(broker)
        self.cluster.apply(getattr(simulator, fault)(broker))

    def end_faults(self):
        """Members that were killed come back, too."""
        if self.killed and self.setup["by_hand"]:
            self.commit()
        self.cluster.end_faults()
        self.members += self.killed
        self.killed = []
        self.failed_brokers = set()

    # -- what a test sees

    def responsive_members(self):
        return self.members

    def sizes(self):
        return sorted(len(self.cluster.owned_by(member)) for member in self.members)

    def look(self):
        cluster = self.cluster
        seen = {"stored": cluster.messages.stored, "acknowledged": sorted(cluster.acknowledged_offsets.items())}
        for index in range(2):
            seen |= self.look_at_partition(index)
        for consumer in cluster.consumers:
            seen |= {"consumed": sorted(cluster.polled_by(consumer)), "consumer at": cluster.positions(consumer)}
        return seen | (self.look_at_members() | self.look_at_coordinator() if cluster.members else {})

    def look_at_members(self):
        cluster = self.cluster
        return {
            "owned": sorted(name for member in self.members for name in cluster.owned_by(member)),
            "sizes": self.sizes(),
            "members at": {
                name: at for one in self.responsive_members() for name, at in cluster.positions(one).items()
            },
            "polled": sorted(record for member in cluster.members for record in cluster.polled_by(member)),
        }

    def look_at_coordinator(self):
        group = self.cluster.group()
        return {"members": 0 if group is None else len(group.member_ids), "committed": self.cluster.fetch_offsets()}

    def look_at_partition(self, index):
        try:
            state = self.cluster.partition(index=index)
        except ValueError:
            return dict.fromkeys((f"leader {index}", f"epoch {index}", f"isr {index}", f"replicas {index}"))
        replicas = {}
        for broker in BROKERS:
            with suppress(ValueError):  # the broker has no replica
                view = self.cluster.replica(broker, index=index)
                replicas[broker] = (
                    None if broker in self.failed_brokers else [view.log_start_offset, view.high_watermark, view.log]
                )
        seen = {"leader": state.leader, "epoch": state.leader_epoch, "isr": sorted(state.isr), "replicas": replicas}
        return {f"{name} {index}": value for name, value in seen.items()}

    def wait(self, duration_ms):
        """On Kafka, `run_for` stops after each ms for the story of the run, which takes most of its time."""
        if self.kafka is None:
            self.cluster.run_for(duration_ms)
        else:
            self.cluster.kafka_run.cluster.wait(lambda: False, duration_ms * SCALE, duration_ms * SCALE)

    def take(self, verb, *arguments):
        try:
            result = getattr(self, verb)(*arguments)
        except TimeoutError:
            result = "TimeoutError"
        except ValueError:
            result = "ValueError"
            if self.kafka is None:
                self.cluster.forget_impossible_actions()
        self.wait(self.time_after(verb))
        return {"result": result} | self.look()

    def time_after(self, verb):
        if verb in LONG_STEPS:
            return LONG_MS
        return SHORT_MS if self.setup["by_hand"] and verb in SHORT_STEPS else COMMIT_MS

    def play(self, steps):
        """For each step, what has changed for the test. The last entry has a violation that no finding explains."""
        answers = []
        before = {}
        for step in steps:
            seen = json.loads(json.dumps(self.take(*step)))
            answers.append({name: value for name, value in seen.items() if before.get(name) != value})
            before |= seen
        cluster = self.cluster
        cluster.heal()
        found = [one.violation for one in cluster.symptoms if not one.finding] if self.kafka else [cluster.violation]
        return [*answers, {"violation": next((str(one) for one in found if one), None)}]


# ------------------------------------------------------------------------------------------------------------ comparing


def differences(of_reference, of_kafka):
    """For each step, all that a test sees differently after it: the name, the reference's value, and Kafka's."""
    reference = {}
    kafka = {}
    for own, other in zip(of_reference, of_kafka, strict=True):
        reference |= own
        kafka |= other
        names = sorted(reference.keys() | kafka.keys())
        yield [(name, reference.get(name), kafka.get(name)) for name in names if reference.get(name) != kafka.get(name)]


class Programs(NamedTuple):
    """A family of programs, with Kafka's answers."""

    draw: Callable
    player: type
    answers: Path
    """A line for each seed: its program, and for each step what Kafka has shown that it had not shown before."""

    def play(self, program, kafka=None):
        return self.player(program["setup"], kafka).play(program["steps"])

    def read_answers(self):
        lines = self.answers.read_text(encoding="utf-8").splitlines() if self.answers.exists() else ()
        return {entry["seed"]: entry for entry in map(json.loads, lines)}

    def record(self, seed):
        program = self.draw(seed)
        entry = {"seed": seed, **program, "kafka": self.play(program, KAFKA)}
        entries = self.read_answers() | {seed: entry}
        lines = (json.dumps(entries[number], separators=(",", ":")) for number in sorted(entries))
        self.answers.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")

    def main(self, first, end, *flags):
        count = 0
        for seed in range(int(first), int(end)):
            if "--record" in flags:
                self.record(seed)
            entry = self.read_answers()[seed]
            found = zip([*entry["steps"], ["heal"]], differences(self.play(entry), entry["kafka"]), strict=True)
            for number, (step, different) in enumerate(found):
                if different:
                    count += 1
                    print(seed, entry["setup"], entry["steps"][:number], step, *different, sep="\n    ", flush=True)
                    break
        print(count, "programs differ")


QUIET = Programs(draw_program, Player, Path(__file__).with_name("drawn_programs.jsonl"))

if __name__ == "__main__":
    QUIET.main(*sys.argv[1:])
