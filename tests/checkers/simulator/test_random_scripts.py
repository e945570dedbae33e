"""Whatever arguments and calls a test has, the reference is never violated, and no error is an internal one."""

import random  # noqa: TID251 - each script has its seed
from contextlib import suppress

import pytest

from logproof.checkers.account.definition import KINDS
from logproof.checkers.host.files.json_input import read_json
from logproof.checkers.simulator.saved.scripted_run import read_scripted_run, save_scripted_run
from logproof.checkers.simulator.scripted.packets import ALL_APIS
from logproof.simulator import (
    AbortTransaction,
    ActiveController,
    AlterTopic,
    CleanLog,
    CloseConsumer,
    Coordinator,
    CreateTopic,
    DeleteOffsets,
    DeleteTopic,
    DeliverLate,
    ElectLeader,
    FailDisk,
    GrowTopic,
    Isolate,
    JumpClock,
    Kill,
    Leader,
    MoveReplicas,
    Network,
    Pause,
    Reassign,
    Resign,
    RestartInTurn,
    ShutDown,
    SplitNetwork,
    Stall,
    Stop,
    TakeOver,
    TakeSnapshot,
    Topic,
    explain,
    start_cluster,
)

SETTINGS = {
    "broker_settings": {
        "replica.lag.time.max.ms": (30_000, 40),
        "replica.fetch.wait.max.ms": (500, 5),
        "replica.fetch.backoff.ms": (1_000, 1),
        "broker.heartbeat.interval.ms": (2_000, 20),
        "broker.session.timeout.ms": (9_000, 100),
        "log.retention.check.interval.ms": (300_000, 50),
    },
    "topic_settings": {
        "min.insync.replicas": (1,),
        "retention.ms": (604_800_000, 100, -1),
        "cleanup.policy": ("delete", "compact"),
        "unclean.leader.election.enable": (False, "true"),
    },
    "producer_settings": {
        "acks": ("all", "1", 0),
        "linger.ms": (5, 100),
        "batch.size": (16_384, 0),
        "request.timeout.ms": (30_000, 50),
        "delivery.timeout.ms": (120_000,),
        "retries": (2_147_483_647, 0, 1),
        "retry.backoff.ms": (100, 1),
        "max.in.flight.requests.per.connection": (5, 1),
        "metadata.max.age.ms": (300_000,),
    },
    "consumer_settings": {
        "auto.offset.reset": ("latest", "earliest", "none"),
        "fetch.max.wait.ms": (500, 10),
        "request.timeout.ms": (30_000, 100),
        "isolation.level": ("read_uncommitted", "read_committed"),
        "metadata.max.age.ms": (300_000, 50),
    },
    "group_settings": {
        "session.timeout.ms": (45_000, 6_000, 100),
        "heartbeat.interval.ms": (3_000, 5_000, 20),
        "max.poll.interval.ms": (300_000, 100),
        "max.poll.records": (500, 1),
        "enable.auto.commit": (True, False, "false"),
        "auto.commit.interval.ms": (5_000, 10),
        "group.initial.rebalance.delay.ms": (3_000, 0),
        "group.max.size": (2_147_483_647, 1),
        "offsets.retention.minutes": (10_080,),
    },
}
"""The first value of each is Apache Kafka's default."""
REFUSALS = (
    "is not possible", "does not run", "does not read", "has no position", "has no group", "add by_hand",
    "has no leader", "there is no partition", "can't arrive", "no late member",
    "must be above", "it must be at least", "an idempotent producer needs", "transactions need",
)  # fmt: skip
"""What a test may hear that does not look before it acts."""


def draw_arguments(chance):
    brokers = chance.choice((1, 2, 3, 3, 3, 4))
    members = chance.choice((0, 1, 2, 2, 3))
    replicas = min(brokers, 3)
    topic = Topic("orders", chance.choice((1, 2, 3)), replicas, chance.randint(1, (replicas + 1) // 2))
    arguments = {
        "seed": chance.randrange(100),
        "brokers": brokers,
        "controllers": chance.choice((1, 1, 1, 3)),
        "producers": chance.choice((1, 1, 2)),
        "acks": chance.choice(("all", "all", "all", 1, 0)),
        "consumers": chance.choice((0, 1)),
        "members": members,
        "protocol": chance.choice(("eager", "cooperative", "consumer")),
        "disks": chance.random() < 0.1,
        "transactions": chance.choice((1, 2, *[None] * 18)),
        "share_members": int(chance.random() < 0.1),
        "late_members": chance.choice((0, 0, chance.randint(0, members))),
        "by_hand": chance.random() < 0.5,
        "instance_ids": chance.choice(((), (), range(members), [chance.randrange(2) for _ in range(members)])),
    }
    share = chance.choice((0, 0.1, 0.1, 0.3, 1))
    for argument, settings in SETTINGS.items():
        drawn = {name: values[0] if share == 1 else chance.choice(values) for name, values in settings.items()}
        if members or argument != "group_settings":
            arguments[argument] = {name: value for name, value in drawn.items() if chance.random() < share}
    if arguments["broker_settings"]:
        arguments["broker_settings"] |= {"default.replication.factor": replicas, "auto.create.topics.enable": False}
    if members:  # with Kafka's ten minutes, healing spends its whole budget after a topic was deleted
        arguments["group_settings"]["offsets.retention.check.interval.ms"] = 500
    return (topic, *chance.choice(((), (), ("audit",)))), arguments


def draw_rare_action(chance, cluster, broker):
    actions = [
        Kill(broker, 100, loses=chance.choice(("unflushed", "disk"))),
        JumpClock(broker, chance.choice((-300, 300))),
        FailDisk(broker),
        Network(latency_ms=8, slow=0.02, lost=0.02, repeated=0.02),
        SplitNetwork(duration_ms=300),
        Pause(ActiveController(), 300),
        Reassign(Leader("orders")),
        MoveReplicas(Leader("orders")),
        RestartInTurn(),
        CleanLog("orders"),
        GrowTopic("orders"),
        DeleteTopic("orders"),
        CreateTopic("orders"),
        AlterTopic("orders"),
        DeliverLate(),
        AbortTransaction(),
        TakeOver(),
        Resign(ActiveController()),
        TakeSnapshot(ActiveController()),
    ]
    return chance.choice([*actions, DeleteOffsets("g")] if cluster.members else actions)


def draw_call(chance, cluster, held):
    broker = chance.randrange(len(cluster.cluster.brokers))
    duration = chance.choice((None, 30, 500))
    partition = chance.choice(list(cluster.state.log_tracker.keys.values()))
    api = chance.choice(
        (chance.choice(ALL_APIS), "Fetch", "Produce", "OffsetCommit", "BrokerHeartbeat", "MetadataRecords")
    )
    sender = chance.choice((None, None, broker))
    calls = [
        *[lambda: cluster.send(chance.randint(1, 3), key=chance.choice((None, 0, 1)), wait=chance.random() < 0.7)] * 4,
        *[lambda: cluster.run_for(chance.choice((1, 30, 400)))] * 3,
        lambda: cluster.apply(chance.choice((Kill, Stop, Pause, Isolate))(broker, duration)),
        lambda: cluster.apply(chance.choice((ElectLeader(Leader("orders")), ShutDown(broker)))),
        *[lambda: held.append(cluster.hold(api, sender, 120, response=chance.random() < 0.3))] * 2,
        lambda: held and held.pop().deliver(),
        lambda: cluster.delete_records(chance.randrange(3)),
        lambda: (cluster.partition(), cluster.messages, cluster.acknowledged_offsets, cluster.revocations),
        cluster.end_faults,
        *[lambda: cluster.apply(draw_rare_action(chance, cluster, broker))] * 2,
    ]
    for consumer in chance.sample(
        cluster.consumers + cluster.members, k=int(bool(cluster.consumers + cluster.members))
    ):
        calls += [
            *[lambda one=consumer: cluster.poll(one)] * 3,
            *[lambda one=consumer: cluster.seek(one, partition, chance.randrange(5))] * 2,
            lambda one=consumer: (cluster.polled_by(one), cluster.positions(one)),
        ]
    if cluster.members:
        member = chance.choice(cluster.members)
        calls += [
            *[lambda: cluster.commit(member, wait=chance.random() < 0.7)] * 2,
            lambda: cluster.commit(member, {partition: chance.randrange(5)}),
            lambda: cluster.apply(chance.choice((Kill, Pause))(member, duration)),
            lambda: cluster.apply(chance.choice((CloseConsumer(member), Stall(member, 700)))),
            lambda: cluster.apply(ElectLeader(Coordinator("g"))),
            lambda: cluster.start_member(member),
            lambda: (cluster.group(), cluster.owned_by(member), cluster.fetch_offsets()),
            cluster.wait_for_rebalance,
        ]
    return chance.choice(calls)


def attempt(call):
    try:
        return call()
    except ValueError as error:
        if not any(words in str(error) for words in REFUSALS):
            raise
        return None


def run_script(seed, folder):
    chance = random.Random(seed)  # noqa: S311
    topics, arguments = draw_arguments(chance)
    print(topics, arguments)
    cluster = attempt(lambda: start_cluster(*topics, **arguments, allow=KINDS))
    if cluster is None:
        return
    cluster.wait_ms = 1000
    held = []
    for _ in range(chance.randint(4, 16)):
        with suppress(TimeoutError):
            attempt(draw_call(chance, cluster, held))
    cluster.heal()
    assert cluster.verdict != "violated", explain(cluster, shrink_budget=0)
    save_scripted_run(cluster.scripted_run, folder / "run.json")
    assert read_scripted_run(read_json(folder / "run.json")).plan == cluster.plan


@pytest.mark.parametrize(
    "seed",
    [
        *range(5),
        *(pytest.param(seed, marks=pytest.mark.deep) for seed in range(5, 400)),
    ],
)
def test_a_random_script_is_never_violated(seed, tmp_path):
    run_script(seed, tmp_path)


WRONG_VALUES = "x", 1.5, -1, [None], {"x": 1}, object()
ARGUMENTS = (
    "seed", "brokers", "controllers", "producers", "acks", "consumers", "members", "protocol", "transactions", "bug",
    "share_members", "instance_ids", "late_members", *SETTINGS,
)  # fmt: skip


@pytest.mark.parametrize("name", ARGUMENTS)
def test_a_wrong_argument_of_the_start_is_named(name):
    for value in WRONG_VALUES:
        if (name, value) != ("seed", -1):
            with pytest.raises(ValueError, match=name):
                start_cluster("orders", **{"members": 1, name: value})


@pytest.mark.parametrize("argument", SETTINGS)
def test_a_wrong_value_of_a_setting_is_named(argument):
    for name in SETTINGS[argument]:
        negative = () if name == "retries" else (-2,)  # release 0.9 took any number of retries
        for value in ("x", 1.5, *negative, [None], object()):
            with pytest.raises(ValueError, match=f"{argument}: {name}="):
                start_cluster("orders", members=1, **{argument: {name: value}})


CALLS = {
    "send": (1, "orders"),
    "apply": (Pause(1),),
    "run_for": (1,),
    "run_until": (lambda: True, 1),
    "start_member": (202,),
    "poll": (201, 1),
    "seek": (201, "orders-0", 0),
    "commit": (202, {"orders-0": 0}),
    "delete_records": (0, "orders", 0),
    "hold": ("Fetch", 1, 100),
    "watch": (lambda: 0,),
    "partition": ("orders", 0),
    "replica": (0, "orders", 0),
    "owned_by": (202,),
    "polled_by": (201, "orders-0"),
    "positions": (201,),
}


@pytest.mark.parametrize("method", CALLS)
def test_a_wrong_argument_of_a_call_is_refused(method):
    cluster = start_cluster("orders", members=1, by_hand=True)
    for place in range(len(CALLS[method])):
        for value in ("x", float("nan"), [None], {"x": 1}, object()):
            arguments = list(CALLS[method])
            arguments[place] = value
            with pytest.raises(ValueError, match=r"must be|there is no"):
                getattr(cluster, method)(*arguments)


@pytest.mark.parametrize("topic", [5, "", Topic("t", partitions="2"), Topic("t", partitions=0), "orders"])
def test_a_wrong_topic_is_refused(topic):
    with pytest.raises(ValueError, match=r"(?i)topic"):
        start_cluster("orders", topic)
