"""Brokers that are wrong only for some requests: one of the written scripts of a guarantee must show each."""

import pytest

from logproof.systems.blackbox.runner import Runner
from logproof.systems.blackbox.scripts import written_scripts
from logproof.systems.blackbox.steps import faults_of, needs_cluster, parse_script
from logproof.systems.blackbox.targets import TargetOptions
from logproof.systems.wire.apis.call import Disconnect
from tests.systems.blackbox.served import served_cluster


def partitions_in(fields, topics="topics", partitions="partitions"):
    return [it for topic in fields[topics] for it in topic[partitions]]


async def second_partition_is_dropped(call, serve):
    dropped = call.body["topic_data"][0]["partition_data"][1:] if call.api == "Produce" else []
    if not dropped:
        return await serve()
    del call.body["topic_data"][0]["partition_data"][1:]
    parts = (response := await serve())["responses"][0]["partition_responses"]
    response["responses"][0]["partition_responses"] = [*parts, parts[0] | {"index": dropped[0]["index"]}]
    return response


def without_aborted_list(is_hit):
    async def intercept(call, serve):
        response = await serve()
        for it in partitions_in(response, "responses") if call.api == "Fetch" and is_hit(call) else ():
            it["aborted_transactions"] = []
        return response

    return intercept


async def newest_is_last(call, serve):
    is_hit = call.api == "ListOffsets" and partitions_in(call.body)[0]["timestamp"] == -3
    response = await serve()
    for it in partitions_in(response) if is_hit else ():
        it["offset"] += 1
    return response


async def end_ignores_transactions(call, serve):
    call.body |= {"isolation_level": 0} if call.api == "ListOffsets" else {}
    return await serve()


async def offsets_only_grow(call, serve):
    for it in partitions_in(call.body) if call.api == "OffsetCommit" else ():
        it["committed_offset"] = max(it["committed_offset"], 20 * (it["partition_index"] == 0))
    return await serve()


def play(tmp_path, intercept, scripts):
    cluster = served_cluster(tmp_path)
    cluster._listeners.intercept = intercept
    try:
        with Runner(TargetOptions(bootstrap=cluster.bootstrap_servers).target()) as runner:
            return runner.play(scripts, settle=1)
    finally:
        cluster.close(keep=True)


@pytest.mark.parametrize(
    ("guarantee", "intercept", "rule"),
    [
        ("LOG-1", second_partition_is_dropped, "lost_write"),
        ("TXN-3", without_aborted_list(lambda call: call.version == 5), "aborted_read"),
        ("TXN-3", without_aborted_list(lambda call: call.version > 12), "aborted_read"),
        (
            "TXN-3",
            without_aborted_list(lambda it: partitions_in(it.body)[0]["partition_max_bytes"] < 99),
            "aborted_read",
        ),
        ("TXN-3", without_aborted_list(lambda call: len(partitions_in(call.body)) > 1), "phantom_read"),
        ("LOG-5", newest_is_last, "wrong_lookup"),
        ("LOG-5", end_ignores_transactions, "wrong_lookup"),
        ("OFF-1", offsets_only_grow, "wrong_offset"),
    ],
)
@pytest.mark.one_by_default("LOG-5-newest")
def test_a_written_script_shows_it(tmp_path, guarantee, intercept, rule):
    own = [it for names, it in written_scripts() if guarantee in names and not (faults_of(it) or needs_cluster(it))]
    own = [script for script in own if script[0].kind not in ("tail", "librdkafka")]  # they wait
    assert rule in {it.violation.property for it in play(tmp_path, intercept, own) if it.violation}


@pytest.mark.parametrize(
    ("api", "is_carried_out", "text"),
    [
        ("DeleteTopics", True, "admin commit 0; admin recreate; reader offsets"),
        ("JoinGroup", False, "classic-a join; static-b restart-in-join"),
    ],
)
def test_a_connection_that_closes_once_costs_no_verdict(tmp_path, api, is_carried_out, text):
    hit = []

    async def intercept(call, serve):
        if hit or call.api != api or not call.body.get("group_instance_id", True):
            return await serve()
        hit.append(is_carried_out and await serve())
        raise Disconnect

    (played,) = play(tmp_path, intercept, [parse_script(text)])
    assert (len(hit), played.violation, played.stuck, played.skipped) == (1, None, "", "")


def test_the_verdict_says_if_the_partitions_could_not_get_one_leader(tmp_path):
    async def intercept(call, serve):
        for topic in call.body["topics"] if call.api == "CreateTopics" else ():
            topic |= {"assignments": [], "num_partitions": 2, "replication_factor": 3}
        return await serve()

    (played,) = play(tmp_path, intercept, [parse_script("idempotent both; reader read")])
    assert (played.violation, played.skipped, played.untried) == (None, "", {"requests for several partitions"})
