"""What the brokers remember of a member or a group belongs to it alone, and only comes from requests that count."""

import asyncio
import runpy
import sys

import pytest

from logproof.model.protocol import OFFSETS_TOPIC, TRANSACTIONS_TOPIC, Error
from logproof.systems.wire.apis import patterns
from logproof.systems.wire.apis.call import Call
from logproof.systems.wire.apis.table import APIS
from logproof.systems.wire.codec import API_KEYS, decode_request, read_header
from logproof.systems.wire.control import Control
from tests.systems.wire.scripts import frame_of

UNCHANGED = dict.fromkeys(("subscribed_topic_names", "subscribed_topic_regex", "topic_partitions"))
JOINS = {"member_epoch": 0, "rebalance_timeout": 9000, "topic_partitions": []}
OF_TRANSACTIONS = "InitProducerId", "AddOffsetsToTxn"


def with_coordinator(script, settings=None):
    """Run a script, which can ask the coordinator in the highest version of an API, or in another one."""

    async def run():
        control = Control(settings=settings, is_checked=False)
        await control.start()
        for name in "ab":
            await control.create_topic(name)
        endpoints = control.new_endpoints()

        async def send_request(name, version=None, **fields):
            api = APIS[API_KEYS[name]]
            header = read_header(frame := frame_of(name, version or api.highest, fields)[4:])
            broker = control.leader(TRANSACTIONS_TOPIC if name in OF_TRANSACTIONS else OFFSETS_TOPIC, 0)
            return await api.handle(Call(endpoints, broker, name, header.version, *decode_request(header, frame)))

        result = await script(send_request)
        control.cluster.close()
        return result

    return asyncio.run(run())


def beat(send_request, group_id, **fields):
    return send_request("ConsumerGroupHeartbeat", **UNCHANGED | {"group_id": group_id, "member_id": "m"} | fields)


async def topics_after_a_heartbeat(send_request, group_id, joined):
    await beat(send_request, group_id, member_epoch=joined["member_epoch"])
    (member,) = (await send_request("ConsumerGroupDescribe", group_ids=[group_id]))["groups"][0]["members"]
    return member["subscribed_topic_names"], [it["name"] for it in member["target_assignment"]["topic_partitions"]]


def test_two_groups_may_have_one_member_id():
    async def script(send_request):
        joined = {it: await beat(send_request, it, **JOINS, subscribed_topic_names=[it]) for it in "ab"}
        return [await topics_after_a_heartbeat(send_request, *it) for it in joined.items()]

    assert with_coordinator(script) == [(["a"], ["a"]), (["b"], ["b"])]


def test_a_refused_heartbeat_changes_no_subscription():
    async def script(send_request):
        joined = await beat(send_request, "g", **JOINS, subscribed_topic_names=["a"])
        refused = await beat(send_request, "g", member_epoch=99, subscribed_topic_names=["b"])
        return refused["error_code"], await topics_after_a_heartbeat(send_request, "g", joined)

    assert with_coordinator(script) == (Error.FENCED_MEMBER_EPOCH, (["a"], ["a"]))


def test_a_member_that_has_left_comes_back_without_its_pattern():
    async def script(send_request):
        await beat(send_request, "g", **JOINS, subscribed_topic_regex="b")
        await beat(send_request, "g", member_epoch=-1)
        return await topics_after_a_heartbeat(
            send_request, "g", await beat(send_request, "g", **JOINS, subscribed_topic_names=["a"])
        )

    assert with_coordinator(script) == (["a"], ["a"])


def test_a_pattern_is_one_of_re2_and_a_member_keeps_its_rack():
    async def script(send_request):
        refused = await beat(send_request, "g", **JOINS, subscribed_topic_regex="(?=a)a")
        joined = await beat(send_request, "g", **JOINS, subscribed_topic_regex="[[:alpha:]]", rack_id="r1")
        _, topics = await topics_after_a_heartbeat(send_request, "g", joined)
        (member,) = (await send_request("ConsumerGroupDescribe", group_ids=["g"]))["groups"][0]["members"]
        return refused["error_code"].name, topics, member["rack_id"]

    assert with_coordinator(script) == ("invalid_regular_expression", ["a", "b"], "r1")


def test_without_re2_python_reads_a_pattern(monkeypatch):
    monkeypatch.setitem(sys.modules, "re2", None)
    matcher = runpy.run_path(patterns.__file__)["matcher"]  # in which `re2` is not yet loaded
    assert matcher("a|b+")("bb")


def test_a_group_does_not_inherit_the_protocol_of_a_deleted_one():
    async def life(send_request, protocol, members):
        fields = {"session_timeout": 9000, "rebalance_timeout": 9000, "protocols": [{"name": protocol}]}
        joins = (send_request("JoinGroup", 3, group_id="g", protocol_type=protocol, **fields) for _ in range(members))
        joined = await asyncio.gather(*joins)
        await send_request("LeaveGroup", group_id="g", members=[{"member_id": it["member_id"]} for it in joined])
        await send_request("DeleteGroups", groups_names=["g"])
        return [(it["generation_id"], it["protocol_name"]) for it in joined]

    async def script(send_request):
        lives = [await life(send_request, "old", 1), await life(send_request, "new", 2)]
        await send_request("OffsetCommit", 9, group_id="g", topics=[{"name": "a", "partitions": [{}]}])
        return lives, [it["protocol_type"] for it in (await send_request("ListGroups"))["groups"]]

    delay = {"group.initial.rebalance.delay.ms": 20}
    assert with_coordinator(script, delay) == ([[(1, "old")], [(1, "new")] * 2], [""])


@pytest.mark.parametrize(("assignor", "generation"), [("range", 1), ("cooperative-sticky", 2)])
def test_a_static_member_that_returns_with_another_assignor_begins_a_rebalance(assignor, generation):
    member = {"group_id": "g", "group_instance_id": "i", "session_timeout": 9000, "protocol_type": "consumer"}

    async def script(send_request):
        first = await send_request("JoinGroup", protocols=[{"name": "range"}, {"name": "cooperative-sticky"}], **member)
        await send_request("SyncGroup", 3, generation_id=1, member_id=first["member_id"], **member)
        return await send_request("JoinGroup", protocols=[{"name": assignor}], **member)

    joined = with_coordinator(script)
    assert (joined["generation_id"], joined["protocol_name"]) == (generation, assignor)


def test_old_clients_are_told_the_finalized_features_but_no_range_that_begins_at_0():
    response = with_coordinator(lambda send_request: send_request("ApiVersions", 3))
    assert response["supported_features"] == []
    assert "transaction.version" in [feature["name"] for feature in response["finalized_features"]]


@pytest.mark.parametrize(("generation", "error"), [(1, Error.NONE), (0, Error.ILLEGAL_GENERATION)])
def test_a_transaction_commits_an_offset_only_in_the_generation_of_its_member(generation, error):
    async def script(send_request):
        member = {"group_id": "g", "session_timeout": 9000, "rebalance_timeout": 9000, "protocol_type": "consumer"}
        joined = await send_request("JoinGroup", 3, protocols=[{"name": "range"}], **member)
        member["member_id"] = joined["member_id"]
        await send_request("SyncGroup", 3, generation_id=1, **member)
        producer = await send_request(
            "InitProducerId", transactional_id="t", transaction_timeout=9000, producer_id=-1, producer_epoch=-1
        )
        topics = [{"name": "a", "partitions": [{"committed_offset": 1}]}]
        fields = producer | member | {"transactional_id": "t", "generation_id_or_member_epoch": generation}
        await send_request("AddOffsetsToTxn", **fields)
        return await send_request("TxnOffsetCommit", 3, topics=topics, **fields)

    assert with_coordinator(script)["topics"][0]["partitions"][0]["error_code"] == error
