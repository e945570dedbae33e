"""Draws programs that act during a rebalance, during a fail-over, below the minimum ISR, or while a message is held.

Each makes a disturbance last, takes some steps in it, and ends it. The timeouts are either much longer than these
steps or over before them, so no step races with a timer or with the end of the disturbance.

    python -m tests.systems.apache_kafka.scenarios.disturbed_programs 0 120            # lists the differences
    python -m tests.systems.apache_kafka.scenarios.disturbed_programs 0 120 --record   # asks Kafka again first
"""

import random  # noqa: TID251 - each program has its seed
import sys
from pathlib import Path

from logproof import simulator
from logproof.simulator import Leader
from tests.systems.apache_kafka.scenarios.drawn_programs import COMMIT_MS, FOR_GOOD_MS, LONG_MS, Player, Programs
from tests.usual_settings import SAFE_BROKERS, SINGLE_RECORDS

STEP_MS = 70
"""Each member has sent a heartbeat by then."""
POLL_MS = 20
SLOW_POLL_MS = 100
"""Kafka's consumer of KIP-848 can take longer to fetch a partition that was paused."""
WINDOW_MS = 700
"""A disturbance that ends by itself lasts so long. The steps in it take less."""
PATIENT_MS = 2000
PROTOCOLS = "eager", "cooperative", "consumer"


# -------------------------------------------------------------------------------------------------------------- drawing


def draw_program(seed):
    chance = random.Random(seed)  # noqa: S311
    disturbance = DISTURBANCES[seed % len(DISTURBANCES)]
    own_setup, beginning, choices, end = disturbance(chance)
    setup = {"disturbance": disturbance.__name__, "partitions": 1, "members": 0, "late_members": 0, "consumers": 0}
    setup |= {"protocol": chance.choice(PROTOCOLS), "by_hand": True} | own_setup
    poll = [["poll"]] * setup["by_hand"]
    commit = [["commit"]] * (setup["by_hand"] and setup["members"] > 0)
    before = [["send_to_all", 2], *poll, *commit * chance.randrange(2), ["send_to_all", 1], *poll * chance.randrange(2)]
    during = [step for steps in chance.sample(choices, min(3, len(choices))) for step in steps]
    return {"setup": setup, "steps": [*before, *beginning, *during, *end, ["send_to_all", 1], *poll, *commit]}


def rebalance(chance):
    """It waits for a stalled member, or for a held message. The test calls the newcomer, and a member that can act."""
    protocol = chance.choice(PROTOCOLS)
    setup = {"protocol": protocol, "by_hand": chance.random() < 0.75, "late_members": 1, "members": 2}
    roles = ["newcomer", "first"]
    if protocol == "consumer":
        setup["partitions"] = 2
        beginning, end = [["stall_and_join", 0]], [["await_rebalance"]]
        roles.remove("first")
    elif chance.random() < 0.5:
        setup |= {"partitions": 2, "members": 3}
        beginning, end = [["stall_and_join", 1]], [["await_rebalance"]]
    else:
        message = chance.choice(("JoinGroup", "SyncGroup")), chance.choice(("request", "response"))
        beginning, end = [["join_and_hold", *message]], [["deliver"], ["await_rebalance"]]
    choices = [[["send_to_all", 1]], [["alter_offsets", chance.randrange(3)]], [["elect", 0, chance.choice((1, 2))]]]
    if setup["by_hand"]:
        choices += [[["commit_as", role, chance.randrange(4)]] for role in roles]
        choices += [[["send_to_all", 1], ["poll"]], [["delete_records", chance.randint(1, 2), 0]]]
    if beginning[0][0] == "stall_and_join":
        choices.append([["elect_coordinator"]])
    return setup, beginning, choices, end


def fail_over(chance):
    """The controller has yet to notice that a broker has failed. Broker 0 leads, and 1 or 0 is the coordinator."""
    members = chance.choice((0, 1, 1, 2))
    setup = {"members": members, "consumers": int(not members), "partitions": max(members, 1)}
    setup["by_hand"] = chance.random() < 0.7
    broker = chance.choice((0, 0, 1, 2))
    beginning = [["elect_coordinator"]] * (members > 0 and chance.random() < 0.6)
    beginning.append(["fail_unnoticed", chance.choice(("Kill", "Pause", "Isolate")), broker])
    choices = [[["send_open", chance.randint(1, 2)]]] * 2
    if setup["by_hand"]:
        choices += [[["poll"]], [["seek", 0, chance.randrange(3)]]]
    if setup["by_hand"] and members:
        choices.append([["commit_open", chance.randrange(4)]])
    return setup, beginning, choices, [["await_fail_over"], ["end_faults"]]


def below_min_isr(chance):
    """Followers stop in turn. With both, the coordinator's log is below its minimum, too."""
    members = chance.choice((0, 1, 1))
    min_isr = chance.choice((1, 2, 2, 3) if members else (2, 3))
    setup = {"members": members, "consumers": int(not members), "min_isr": min_isr}
    setup |= {"acks": chance.choice(("all", "all", 1)), "gives_up": chance.random() < 0.5}
    followers = chance.sample((1, 2), 1 if min_isr == 3 else 2)
    beginning = [["fail_broker", chance.choice(("Kill", "Stop")), broker] for broker in followers]
    send = ["send", chance.randint(1, 2), 0] if setup["gives_up"] else ["send_open", chance.randint(1, 2)]
    choices = [[send], [send, ["poll"]], [["delete_records", chance.randint(2, 4), 0]]]
    choices.append([["seek", 0, chance.randrange(3)], ["poll"]])
    if members:
        choices += [[["commit_as", "first", chance.randrange(4)]]] * 2
    if min_isr == 3:
        choices.append([["elect", 0, 3 - followers[0]]])
    return setup, beginning, choices, [["end_faults"]]


def held_message(chance):
    """A request or a response is held, or the news of an election."""
    api = chance.choice(("Produce", "Produce", "OffsetCommit", "OffsetCommit", "Fetch", "AlterPartition", "news"))
    kind = chance.choice(("request", "response"))
    elect = ["elect", 0, chance.choice((1, 2))]
    choices = [[["send_open", chance.randint(1, 2), 1]], [["send_open", 1, 1], ["poll"]], [["poll"]]]
    if api == "OffsetCommit":
        choices += [[["elect_coordinator"]], [["alter_offsets", 1]], [["commit_as", "other", chance.randrange(4)]]]
        choices += [[["kill_first"]], [["close_other"]]]
        setup = {"members": 2, "partitions": chance.choice((1, 2)), "producers": 2}
        return setup, [["hold_commit", kind, chance.randrange(4)]], choices, [["deliver"], ["end_faults"]]
    setup = {"consumers": 1, "producers": 2, "acks": chance.choice(("all", "all", 1))}
    if api == "news":
        return setup, [["elect_unnoticed", elect[2]]], choices, [["await_fail_over"]]
    choices += [[elect]] * 2 + [[["delete_records", chance.randint(2, 4), 0]]] * (api == "Produce")
    if api == "AlterPartition":
        setup["shrinks_isr"] = True
    return setup, [["hold", api, kind]], choices, [["deliver"], ["end_faults"]]


DISTURBANCES = rebalance, fail_over, below_min_isr, held_message


# -------------------------------------------------------------------------------------------------------------- playing


class DisturbedPlayer(Player):
    """Its timeouts fit the disturbance, and it looks only at what can answer meanwhile."""

    def __init__(self, setup, kafka):
        super().__init__(setup, kafka)
        self.roles = {}
        self.held = self.held_api = None
        self.is_disturbed = False
        self.stalled = None
        self.window_end_ms = 0

    def options_for(self, setup):
        options = super().options_for(setup)
        disturbance = options.pop("disturbance")
        brokers = options["broker_settings"] = dict(SAFE_BROKERS)
        producers = options["producer_settings"] = SINGLE_RECORDS | {"delivery.timeout.ms": 10 * PATIENT_MS}
        group = options.get("group_settings", {})
        group |= {"session.timeout.ms": PATIENT_MS, "max.poll.interval.ms": 2 * PATIENT_MS}
        if disturbance in ("rebalance", "held_message"):
            producers["request.timeout.ms"] = group["request.timeout.ms"] = PATIENT_MS
            options["consumer_settings"]["request.timeout.ms"] = PATIENT_MS
            producers["metadata.max.age.ms"] = 10 * PATIENT_MS
            brokers["replica.lag.time.max.ms"] = 200 if options.pop("shrinks_isr", False) else PATIENT_MS
        if disturbance == "fail_over":
            brokers |= {"broker.session.timeout.ms": WINDOW_MS, "replica.lag.time.max.ms": PATIENT_MS}
        if options.pop("gives_up", False):
            producers["delivery.timeout.ms"] = 400
        options["topic_settings"] = {"min.insync.replicas": options.pop("min_isr", 2)}
        return options

    def begin(self):
        """The roles stay, even if an eager member gives up its partitions."""
        self.is_disturbed = True
        self.window_end_ms = self.cluster.now + WINDOW_MS
        if self.members and not self.roles:
            self.roles = {"first": self.member(0), "newcomer": self.cluster.members[-1]}
            self.roles["other"] = next((one for one in self.members if one != self.roles["first"]), None)

    def end(self):
        self.is_disturbed = False
        self.stalled = None

    def await_window(self):
        assert self.cluster.now < self.window_end_ms - STEP_MS, "the steps have raced with the end of the disturbance"
        self.wait(self.window_end_ms - self.cluster.now)

    # -- disturbances

    def join(self):
        self.cluster.start_member(self.roles["newcomer"])
        self.members.append(self.roles["newcomer"])

    def stall_and_join(self, index):
        self.begin()
        self.stalled = self.member(index)
        self.cluster.apply(simulator.Stall(self.stalled, duration_ms=WINDOW_MS))
        self.join()
        self.wait(STEP_MS)

    def join_and_hold(self, api, kind):
        self.begin()
        self.join()
        self.hold_next(api, self.roles["first"], kind)

    def await_rebalance(self):
        """With KIP-848, either partition may have moved. After a restart, that does not matter."""
        if self.stalled is not None:
            self.await_window()
        self.end()
        self.cluster.wait_for_rebalance()
        if self.setup["protocol"] == "consumer" and self.setup["by_hand"]:
            self.restart_members()
            self.wait(COMMIT_MS)

    def fail_unnoticed(self, fault, broker):
        """The next step does not wait for the controller."""
        self.fail_broker(fault, broker)

    def elect_unnoticed(self, broker):
        self.begin()
        self.cluster.apply(simulator.ElectLeader(Leader("orders"), broker, unnoticed_ms=WINDOW_MS))

    def await_fail_over(self):
        self.await_window()
        self.end()

    def fail_broker(self, fault, broker):
        self.begin()
        super().fail_broker(fault, broker)

    def end_faults(self):
        self.end()
        self.cluster.end_faults()
        if self.killed:
            self.wait(PATIENT_MS)
        self.members += self.killed
        self.killed = []
        self.failed_brokers = set()

    def hold(self, api, kind):
        """The first producer sends a record, broker 2 fetches, or the leader asks to remove broker 2."""
        self.begin()
        if api == "AlterPartition":
            self.cluster.apply(simulator.Isolate(2, from_=0))
        if api != "Fetch":
            self.send_open(1)
        sender = {"Produce": self.cluster.producers[0], "Fetch": 2, "AlterPartition": 0}[api]
        self.hold_next(api, sender, kind)

    def hold_next(self, api, sender, kind):
        self.held = self.cluster.hold(api, sender, response=kind == "response")
        self.held_api = api

    def hold_commit(self, kind, offset):
        self.begin()
        self.commit_open(offset)
        self.hold_next("OffsetCommit", self.roles["first"], kind)

    def deliver(self):
        """The error that a producer or a member gets for a held write."""
        self.end()
        response = self.held.deliver()
        if response is None or self.held_api not in ("Produce", "OffsetCommit"):
            return None
        return (response.partitions[0] if self.held_api == "Produce" else response).error.name

    # -- calls

    def send_to_all(self, records):
        for index in range(self.setup["partitions"]):
            self.cluster.send(records, partition=index, producer=self.cluster.producers[0])

    def send_open(self, records, producer=0):
        self.cluster.send(records, partition=0, producer=self.cluster.producers[producer], wait=False)

    def poll(self):
        readers = (*self.responsive_members(), *self.cluster.consumers)
        within_ms = SLOW_POLL_MS if self.members and self.setup["protocol"] == "consumer" else POLL_MS
        return sorted(record for one in readers for record in self.cluster.poll(one, within_ms))

    def commit_as(self, role, offset):
        return self.cluster.commit(self.roles[role], {"orders-0": offset}).name

    def commit_open(self, offset):
        self.cluster.commit(self.roles["first"], {"orders-0": offset}, wait=False)

    def alter_offsets(self, offset):
        return self.cluster.alter_offsets({"orders-0": offset}).name

    def kill_first(self):
        self.killed.append(self.roles["first"])
        self.members.remove(self.roles["first"])
        self.cluster.apply(simulator.Kill(self.roles["first"]))

    def close_other(self):
        self.members.remove(self.roles["other"])
        self.cluster.apply(simulator.CloseConsumer(self.roles["other"], downtime_ms=FOR_GOOD_MS))

    # -- what a test sees

    def time_after(self, verb):
        if verb == "await_fail_over":
            return 2 * LONG_MS  # a Java client waits for up to a second of the test for a connection
        if verb in ("await_rebalance", "end_faults", "fail_broker"):
            return LONG_MS
        return STEP_MS if self.is_disturbed or (self.setup["by_hand"] and verb != "deliver") else COMMIT_MS

    def responsive_members(self):
        return [member for member in self.members if member != self.stalled]

    def look_at_partition(self, index):
        """A follower hears of a high watermark when its fetch ends, which can take longer than a step."""
        seen = super().look_at_partition(index)
        for broker, replica in (seen[f"replicas {index}"] or {}).items():
            if replica is not None and broker != seen[f"leader {index}"]:
                replica[1] = None
        return seen

    def look_at_coordinator(self):
        """A fetch of offsets waits until the coordinator's log is replicated."""
        is_waiting = self.is_disturbed and len(self.failed_brokers) > (self.setup["disturbance"] == "below_min_isr")
        return {} if is_waiting else super().look_at_coordinator()


DISTURBED = Programs(draw_program, DisturbedPlayer, Path(__file__).with_name("disturbed_programs.jsonl"))

if __name__ == "__main__":
    DISTURBED.main(*sys.argv[1:])
