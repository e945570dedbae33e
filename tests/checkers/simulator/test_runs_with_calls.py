"""Runs with the calls of producers and consumers can be saved, are judged, and hold under drawn faults."""

from contextlib import suppress

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.host.files.json_input import read_json
from logproof.checkers.simulator.saved.scripted_run import read_scripted_run
from logproof.checkers.simulator.scripted.calls.chosen_errors import ERRORS
from logproof.model.client import fetcher
from logproof.model.client.transactional_sender import TransactionalSender
from logproof.simulator import CloseConsumer, ElectLeader, Error, Kill, Leader, Pause, Topic, save_run, start_cluster
from tests.checkers.simulator.test_transactions import logproof
from tests.usual_settings import KIP_848


def start(seed=0, protocol="consumer", version=2):
    topics = Topic("orders", partitions=2), "audit", Topic("out", partitions=2)
    options = {"transactions": version, "transactional_producers": ("a", "a", "b"), "protocol": protocol, "seed": seed}
    settings = {"enable.auto.commit": False, "isolation.level": "read_committed"}
    return start_cluster(*topics, members=2, by_hand=True, consumer_settings=KIP_848 | settings, **options)


def test_a_saved_run_repeats_each_call(tmp_path):
    with start() as cluster:
        producer, member = cluster.transactional_producers[0], cluster.members[0]
        cluster.fail_next("Produce", Error.NOT_ENOUGH_REPLICAS)
        cluster.send(partition=1, wait=False)
        cluster.send(key=1, tombstone=True)
        cluster.pause(member)
        cluster.commit_on_revocation(member, {"orders-0": 0})
        cluster.init_transactions(producer)
        cluster.begin_transaction(producer)
        cluster.send_in_transaction(producer, 7)
        cluster.send_offsets_to_transaction(producer, member)
        cluster.commit_transaction(producer)
        assert cluster.read_output() == [7]
        cluster.subscribe(member, ["audit"])
    save_run(cluster, tmp_path / "run")

    assert read_scripted_run(read_json(tmp_path / "run.json")).plan == cluster.plan
    _, lines = logproof("replay", tmp_path / "run.json")
    assert lines[0].startswith("no verdict: the specs refuse none of the saved events")


def test_a_producer_that_aborts_in_place_of_a_commit_is_found(monkeypatch):
    end = TransactionalSender.end

    def abort_and_report_a_commit(sender, event):
        end(sender, type(event)(event.client, event.call, commits=False))

    monkeypatch.setattr(TransactionalSender, "end", abort_and_report_a_commit)
    cluster = start()
    producer = cluster.transactional_producers[0]
    cluster.init_transactions(producer)
    cluster.begin_transaction(producer)
    cluster.send_in_transaction(producer, 7)
    cluster.commit_transaction(producer)
    cluster.deployment.transactional_senders[0].transactions[0].is_committed = True
    cluster.heal()

    assert [one.property for one in cluster.violations] == ["lost_write", "producers_are_told_the_outcome"]


@pytest.mark.parametrize(
    ("is_hidden", "rule"), [(False, "only_committed_records_are_read"), (True, "no_record_is_skipped")]
)
def test_a_consumer_that_misjudges_transactions_is_found(monkeypatch, is_hidden, rule):
    monkeypatch.setattr(fetcher, "is_hidden", lambda header, _: header.is_control or is_hidden)
    cluster = start()
    producer = cluster.transactional_producers[0]
    cluster.init_transactions(producer)
    for end in cluster.abort_transaction, cluster.commit_transaction:
        cluster.begin_transaction(producer)
        cluster.send_in_transaction(producer, 7, "orders")
        end(producer)
    cluster.poll(cluster.consumers[0])

    assert cluster.violation.property == "take_batches"  # it counts only until a rule of Kafka has changed a decision
    assert rule in [violation.property for violation in cluster.find_in_histories(is_drained=True)]


def draw_steps(cluster, choices):
    def pick(items):
        return choices.pick(items, "argument")

    def transact():
        producer, member = pick(cluster.transactional_producers), pick(cluster.members)
        if pick((True, False)):
            cluster.init_transactions(producer)
        cluster.begin_transaction(producer)
        for _, message in cluster.poll(member):
            topic = pick(("out", "orders"))
            cluster.send_in_transaction(producer, message or 0, topic, partition=pick((0, 1)), wait=pick((True, False)))
        cluster.send_offsets_to_transaction(producer, member)
        pick(steps)()
        pick((cluster.commit_transaction, cluster.abort_transaction))(producer, wait=pick((True, False)))

    def fail():
        cluster.fail_next("Produce", pick(ERRORS["Produce"]), times=pick((1, 3)))
        cluster.send(2, wait=False)
        cluster.send(partition=1)

    steps = [
        lambda: cluster.send(2, key=pick((0, 1)), tombstone=pick((True, False)), wait=False),
        lambda: cluster.send(2, partition=pick((0, 1))),
        lambda: pick((cluster.pause, cluster.resume, cluster.poll))(pick((*cluster.consumers, *cluster.members))),
        lambda: cluster.commit_on_revocation(pick(cluster.members), pick((None, {"orders-0": 0}))),
        lambda: cluster.subscribe(pick(cluster.members), pick((["orders"], ["audit"], ["orders", "audit"]))),
        lambda: cluster.send(1, "audit"),
        lambda: cluster.apply(pick((Kill, Pause))(pick(cluster.members), duration_ms=400)),
        lambda: cluster.apply(CloseConsumer(pick(cluster.members))),
        lambda: cluster.apply(ElectLeader(Leader(pick(("orders", "out", "__transaction_state"))))),
        lambda: cluster.run_for(200),
        fail,
    ]
    return [pick((*steps, *[transact] * 4)) for _ in range(12)]


@pytest.mark.parametrize("seed", range(6))
def test_drawn_calls_hold(seed):
    with start(seed, ("eager", "cooperative", "consumer")[seed % 3], 1 + seed % 2) as cluster:
        for step in draw_steps(cluster, choices_from_seed(seed)):
            with suppress(ValueError):  # the step is not possible now
                step()
        cluster.forget_impossible_actions()
