"""A deletion, a retention or a compaction excuses the records that it may remove, and nothing else of a history."""

import pytest

from logproof import check_history
from logproof.checkers.account.allowed import Policy
from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.reference.transactions.checks.transactions import Transactions
from logproof.model.client.applications import Polled
from logproof.simulator import Isolate, Kill, Pause, Topic, start_cluster
from tests.command_line import logproof
from tests.usual_settings import SAFE_BROKERS

REMOVALS = {
    "deletion": {},
    "retention": {"retention.ms": 50},
    "compaction": {"cleanup.policy": "compact"},
}
OFTEN = {"log.retention.check.interval.ms": 30}


def read_and_remove(removal, **options):
    """The clients get six records, of which the first ones are then gone."""
    cluster = start_cluster("orders", topic_settings=REMOVALS[removal], broker_settings=SAFE_BROKERS | OFTEN, **options)
    for _ in range(3):
        cluster.send(2, key=0)
        cluster.run_for(40)
    if removal == "deletion":
        cluster.delete_records(2)
    cluster.run_for(200)
    assert 0 not in cluster.messages.stored
    return cluster


def change_poll(cluster, index, change):
    seen = cluster.deployment.seen
    position = [position for position, item in enumerate(seen) if isinstance(item, Polled)][index]
    seen[position] = seen[position]._replace(records=change(seen[position].records))


@pytest.mark.parametrize("removal", REMOVALS)
def test_a_record_that_a_consumer_gets_twice_is_found(removal):
    cluster = read_and_remove(removal)
    change_poll(cluster, -1, lambda records: records + records[-1:])
    cluster.heal()
    assert cluster.violation.property == "int_nonmonotonic_poll"


def test_a_record_that_was_skipped_before_its_deletion_is_found():
    cluster = read_and_remove("deletion")
    seen = cluster.deployment.seen
    for position, item in enumerate(seen):
        if isinstance(item, Polled):
            seen[position] = item._replace(records=tuple(one for one in item.records if one.offset != 1))
    cluster.heal()
    assert cluster.verdict == "violated"


@pytest.mark.parametrize("removal", REMOVALS)
def test_the_histories_that_a_test_gets_say_what_was_removed(removal):
    with read_and_remove(removal, members=1) as cluster:
        pass
    result = check_history(cluster.group_history())
    assert (check_history(cluster.history).verdict, result.forbidden) == ("holds", ())
    recorded = {event.function for _, event in cluster.state.group_histories["g"].recorder.events()}
    assert recorded >= {"send", "poll", "commit", "compact" if removal == "compaction" else "delete_records"}


@pytest.mark.parametrize("removal", REMOVALS)
def test_the_history_of_transactions_is_judged(removal):
    with read_and_remove(removal, transactions=2, allow=["missed_by_group"] * (removal == "retention")) as cluster:
        pass
    (recorder,) = cluster.check(Transactions).recorders()
    assert "txn" in {event.function for _, event in recorder.events()}


def test_a_member_that_a_new_leader_resets_to_a_removed_offset_raises_no_alarm():
    assert logproof("simulate", "fuzzer", "aimed-faults", "--seed", 13)[0] == 0


@pytest.mark.deep
def test_a_member_that_goes_from_a_removed_offset_to_the_latest_one_raises_no_alarm():
    assert logproof("simulate", "fuzzer", "one-aimed-fault", "--seed", 72, "--max-shrink-events", 0)[0] == 0


def play_drawn_removals(seed):
    choices = choices_from_seed(seed)
    clients = choices.pick(({}, {"members": 2, "late_members": 1}, {"members": 1}, {"transactions": 2}), "clients")
    options = {
        "topic_settings": choices.pick(list(REMOVALS.values()), "removal"),
        "consumer_settings": {"auto.offset.reset": choices.pick(("earliest", "earliest", "latest"), "reset")},
        "protocol": choices.pick(("consumer", "eager"), "protocol"),
    }
    topic = Topic("orders", partitions=choices.between(1, 2, "partitions"), replication_factor=3)
    with start_cluster(topic, seed=seed, broker_settings=SAFE_BROKERS | OFTEN, **clients, **options) as cluster:
        cluster._allow(Policy.BY_SETTINGS)
        readers = [*cluster.consumers, *cluster.members[:1], *cluster.processors[:1]]
        for _ in range(4):
            ms = choices.pick((20, 150, 400), "duration")
            faults = [Pause(node, ms) for node in readers] + [Isolate(0, ms), Kill(1, ms)]
            fault = choices.pick(faults, "fault")
            if cluster.scheduler.is_running(fault.target):
                cluster.apply(fault)
            cluster.send(choices.between(1, 3, "records"), key=choices.between(0, 1, "key"))
            if choices.flag("deletes") and cluster.partition().leader is not None:
                cluster.delete_records(cluster.replica(cluster.partition().leader).high_watermark)
            cluster.run_for(choices.pick((5, 60, 300), "pause"))


@pytest.mark.parametrize("seeds", [(0, 1, 2, 39, 101), pytest.param(range(3, 200), marks=pytest.mark.deep)])
def test_slow_readers_of_a_shrinking_log_raise_no_alarm(seeds):
    """With seed 39, all records go before the group polls. With 101, a consumer jumps to the end of the log."""
    for seed in seeds:
        play_drawn_removals(seed)
