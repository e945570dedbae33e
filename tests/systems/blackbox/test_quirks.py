"""Brokers that lack a feature or do something unusual get their verdicts, and bugs that real clients meet are found."""

import re
import socket
from contextlib import contextmanager

import pytest

from logproof.systems.blackbox import suite
from logproof.systems.blackbox.expected import Entry, read_entry
from logproof.systems.blackbox.oracle import VISIBLE
from logproof.systems.blackbox.report import outdated, unexpected
from logproof.systems.blackbox.runner import Runner
from logproof.systems.blackbox.scripts import written_scripts
from logproof.systems.blackbox.steps import faults_of, parse_script, text_of
from logproof.systems.blackbox.targets import TargetOptions
from logproof.systems.kafka_client.raw_client import Client, Cluster, WrongApiVersions
from logproof.systems.wire.listeners import pass_through
from tests.systems.blackbox import served
from tests.systems.blackbox.test_wrong_responses import partitions_in, play


def on_request(api, change):
    async def intercept(call, serve):
        if call.api == api:
            change(call.body)
        return await serve()

    return intercept


def on_response(api, change):
    async def intercept(call, serve):
        response = await serve()
        if call.api == api:
            change(call.body, response)
        return response

    return intercept


def on_fetched(change):
    def change_each(request, response):
        for data in partitions_in(response, "responses"):
            data.update(change(request, data))

    return on_response("Fetch", change_each)


def refusing(api, code, is_hit=lambda _: True):
    async def intercept(call, serve):
        return {"error_code": code} if call.api == api and is_hit(call.body) else await serve()

    return intercept


@contextmanager
def running(folder, intercept, patience=None):
    cluster = served.served_cluster(folder)
    cluster._listeners.intercept = intercept
    try:
        with Runner(TargetOptions(bootstrap=cluster.bootstrap_servers).target(), patience) as runner:
            yield runner
    finally:
        cluster.close(keep=True)


@pytest.fixture
def verdicts_of(tmp_path, monkeypatch):
    """The verdicts if these pairs of a guarantee and a script were all written ones. Nothing is shrunk."""

    def run(intercept, *written):
        scripts = [(frozenset([name]), parse_script(text)) for name, text in written]
        monkeypatch.setattr(suite, "written_scripts", lambda: scripts)
        with running(tmp_path, intercept) as runner:
            return suite.verify(runner, dict(written), "quick", 0, print, expected=list(map(Entry, VISIBLE))).verdicts

    return run


# -- a script that can't run


@pytest.mark.parametrize(("code", "name"), [(35, "UNSUPPORTED_VERSION"), (42, "INVALID_REQUEST")])
def test_a_request_that_is_always_refused_costs_only_its_scripts(verdicts_of, code, name):
    scripts = ("GRP-2", "classic join"), ("GRP-2", "consumer join")
    (verdict,) = verdicts_of(refusing("ConsumerGroupHeartbeat", code), *scripts)
    assert verdict.status == "holds"
    assert "not tried: KIP-848" in verdict.reason
    assert f"not supported: ConsumerGroupHeartbeat 1 is refused with {name}" in verdict.reason


def test_a_request_that_fails_only_in_some_scripts_may_be_a_bug(verdicts_of):
    intercept = refusing("EndTxn", 42, lambda request: request["committed"])
    (verdict,) = verdicts_of(intercept, ("TXN-3", "txn send 0; txn abort"), ("TXN-3", "txn send 0; txn commit"))
    assert (verdict.status, verdict.is_skipped) == ("not checked", False)
    reason, request = verdict.reason.splitlines()
    assert reason == "1 of 2 scripts passed; `txn commit`: EndTxn is refused with INVALID_REQUEST"
    assert request.endswith("committed: True}")


def one_partition(request):
    request["topics"][0].update(assignments=[], num_partitions=1, replication_factor=3)


def no_assignments(request):
    if request["topics"][0]["assignments"]:
        one_partition(request)


@pytest.mark.parametrize("quirk", [one_partition, no_assignments])
def test_a_broker_with_its_own_layout_of_topics_gets_a_verdict(verdicts_of, quirk):
    (verdict,) = verdicts_of(on_request("CreateTopics", quirk), ("LOG-1", "plain both; plain send 1; reader read"))
    assert verdict.status == "holds"
    assert ("a second partition" in verdict.reason) == (quirk is one_partition)


def test_a_static_member_may_be_told_to_join_again_with_an_id(tmp_path):
    async def intercept(call, serve):
        if call.api == "JoinGroup" and call.body["group_instance_id"]:
            if not call.body["member_id"]:
                return {"error_code": 79, "member_id": "given"}
            if call.body["member_id"] == "given":
                call.body["member_id"] = ""
        return await serve()

    (played,) = play(tmp_path, intercept, [parse_script("classic-a join; static-b restart-in-join")])
    assert played.has_passed, played


@pytest.mark.parametrize("is_cleaned", [True, False])
def test_a_broker_may_refuse_the_settings_of_segments(tmp_path, is_cleaned):
    async def intercept(call, serve):
        if call.api == "CreateTopics":
            (topic,) = call.body["topics"]
            rolled = {"name": "segment.ms", "value": "3600000"}
            if rolled in topic["configs"]:
                return {"topics": [{"name": topic["name"], "error_code": 40}]}
            topic["configs"] = [*topic["configs"], rolled] if is_cleaned else []
        return await serve()

    script = parse_script("plain send 0; plain send 0; plain send 0; admin expire")
    with running(tmp_path, intercept) as runner:
        (played,) = runner.play([script], settle=None if is_cleaned else 0.2)
    assert played.has_passed == is_cleaned
    assert played.lacks.startswith("segment.ms in CreateTopics") != is_cleaned


def only_version(above_lowest):
    def narrow(_, response):
        for offer in response["api_keys"]:
            lowest = offer["min_version"] if offer["api_key"] else 3
            offer["min_version"] = offer["max_version"] = min(lowest + above_lowest, offer["max_version"])

    return on_response("ApiVersions", narrow)


@pytest.mark.parametrize("above_lowest", [1, 4, 99])
def test_a_broker_may_offer_a_single_version_of_each_request(tmp_path, above_lowest):
    text = "admin recreate; classic join; classic commit; classic leave; txn send 0; txn commit; reader read"
    (played,) = play(tmp_path, only_version(above_lowest), [parse_script(f"{text}; reader offsets")])
    assert played.has_passed, played


@pytest.mark.deep
@pytest.mark.parametrize("quirk", [on_request("CreateTopics", one_partition), only_version(1), only_version(99)])
def test_a_whole_run_on_a_small_broker_has_no_alarm_and_no_stuck_script(tmp_path, quirk):
    with running(tmp_path, quirk) as runner:
        verdicts = suite.verify(runner, VISIBLE, "quick", 0, print).verdicts
    assert [verdict.reason for verdict in verdicts if verdict.entries] == []
    assert sum(verdict.status == "holds" for verdict in verdicts) >= 17


@pytest.mark.parametrize(
    ("response", "message"),
    [
        (b"HTTP/1.1 400", "it begins with b'HTTP'"),
        (bytes.fromhex("00000007 00000007 0000 02"), "it ends too soon"),
        (bytes.fromhex("0000000a 00000007 002a 00000000"), "refused with INVALID_REQUEST"),
        (bytes.fromhex("0000000a 00000007 0000 00000000"), "no version of Metadata"),
    ],
)
def test_the_first_wrong_response_to_api_versions_is_told(response, message):
    ours, theirs = socket.socketpair()
    with ours, theirs:
        theirs.sendall(response)
        with pytest.raises(WrongApiVersions, match=message):
            Client(Cluster([("broker", 1)], lambda *_: ours, 5)).learn()


# -- no false alarms


def test_the_high_watermark_may_move_within_a_fetch(tmp_path):
    stale = [{"high_watermark": 0}]
    intercept = on_fetched(lambda *_: stale.pop() if stale else {})
    (played,) = play(tmp_path, intercept, [parse_script("plain send 0; reader read")])
    assert (played.has_passed, stale) == (True, [])


@pytest.mark.parametrize("step", ["retry 1", "skip 0"])
def test_a_producer_may_be_forgotten_with_its_records(tmp_path, step):
    script = parse_script(f"idempotent send 0; plain send 0; admin trim; idempotent {step}")
    (played,) = play(tmp_path, pass_through, [script])
    assert "a partition may forget" in played.skipped


def test_a_wrong_error_code_is_no_loss(tmp_path):
    target = served.ServedNodes(tmp_path)
    target.cluster._listeners.intercept = refusing("EndTxn", 3)
    with Runner(target, 2) as runner:
        (played,) = runner.play([parse_script("plain send 0; kill; txn send 0; txn commit")])
    assert played.violation is None
    assert "EndTxn gets UNKNOWN_TOPIC_OR_PARTITION" in played.stuck


# -- bugs


def without_metadata(request):
    for entry in partitions_in(request):
        entry["committed_metadata"] = ""


async def real_client_starts_late(call, serve):
    response = await serve()
    if call.api == "ListOffsets" and call.client_id == "rdkafka":
        for entry in partitions_in(response):
            entry["offset"] += 1
    return response


def empty_if(is_hit):
    return on_fetched(lambda request, _: {"records": b""} if is_hit(request) else {})


BUGS = {
    "limit": (empty_if(lambda request: request["max_bytes"] < 99), "plain send 0; reader reread", "fetch_stalls"),
    "wait": (empty_if(lambda request: request["max_wait"] > 99), "tail follow", "fetch_stalls"),
    "watermark": (
        on_fetched(lambda *_: {"high_watermark": 0}),
        "plain send 0; reader read",
        "read_beyond_high_watermark",
    ),
    "range": (on_fetched(lambda *_: {"error_code": 0}), "reader overshoot", "out_of_range_served"),
    "acks": (on_request("Produce", lambda request: request.update(acks=-1)), "busy no-acks", "responses_out_of_order"),
    "topics": (
        on_request("Produce", lambda request: request.update(topic_data=request["topic_data"][:1])),
        "busy topics",
        "lost_write",
    ),
    "ids": (
        on_response("InitProducerId", lambda _, response: response.update(producer_id=7)),
        "idempotent init; idempotent init",
        "producer_id_reused",
    ),
    "metadata": (on_request("OffsetCommit", without_metadata), "admin commit-both", "wrong_offset"),
    "start": (
        on_response("ListOffsets", lambda _, response: partitions_in(response)[0].update(offset=1)),
        "plain send 0; reader read",
        "wrong_lookup",
    ),
    "epoch": (
        on_response("OffsetForLeaderEpoch", lambda _, response: partitions_in(response)[0].update(end_offset=0)),
        "tail follow; tail follow",
        "wrong_lookup",
    ),
    "assignor": (
        on_response("JoinGroup", lambda _, response: response.update(protocol_name="range")),
        "classic join; classic switch",
        "subscription_ignored",
    ),
    "client": (real_client_starts_late, "librdkafka produce; librdkafka consume", "client_misreads"),
}


@pytest.mark.parametrize("name", BUGS)
@pytest.mark.one_by_default("acks")
def test_a_bug_that_real_clients_meet_is_found(tmp_path, name):
    intercept, text, rule = BUGS[name]
    (played,) = play(tmp_path, intercept, [parse_script(text)])
    assert played.violation.property == rule


def one_abort_by(key):
    def keep_last(_, data):
        kept = {key(entry): entry for entry in data.get("aborted_transactions") or ()}
        return {"aborted_transactions": list(kept.values())}

    return on_fetched(keep_last)


def offsets_kept_by(key):
    """A broker whose table of offsets lacks a part of its key."""
    offsets = {}

    async def intercept(call, serve):
        response = await serve()
        if call.api == "OffsetCommit":
            for entry in partitions_in(call.body):
                offsets[key(call.body), entry["partition_index"]] = entry["committed_offset"]
        if call.api == "OffsetFetch":
            (group,) = response["groups"]
            for entry in partitions_in(group):
                entry["committed_offset"] = offsets.get((key(group), entry["partition_index"]), -1)
        return response

    return intercept


def no_list(request, response):
    if request["groups"][0]["topics"] is None:
        response["groups"][0]["topics"] = []


def no_error(_, response):
    partitions_in(response)[0]["error_code"] = 0


BUGS_OF_WRITTEN_SCRIPTS = {
    "abort of a producer": (one_abort_by(lambda entry: entry["producer_id"]), "a abort.*a abort", "aborted_read"),
    "abort of a fetch": (one_abort_by(lambda _: 0), "b abort.*a abort", "aborted_read"),
    "group": (offsets_kept_by(lambda group: group["topics"][0]["name"]), "other-group", "wrong_offset"),
    "topic": (offsets_kept_by(lambda group: group["group_id"]), "other-topic", "wrong_offset"),
    "list": (on_response("OffsetFetch", no_list), "all-offsets", "wrong_offset"),
    "outsider": (on_response("OffsetCommit", no_error), "outside-commit", "outside_commit_accepted"),
    "unstable": (
        on_request("OffsetFetch", lambda request: request.update(require_stable=False)),
        "abandon-offsets",
        "unstable_offset_told",
    ),
}


@pytest.mark.parametrize("name", BUGS_OF_WRITTEN_SCRIPTS)
@pytest.mark.one_by_default("group")
def test_a_written_script_finds_the_bug_without_a_fault(tmp_path, name):
    intercept, pattern, rule = BUGS_OF_WRITTEN_SCRIPTS[name]
    calm = (script for _, script in written_scripts() if not faults_of(script))
    script = next(script for script in calm if re.search(pattern, text_of(script)))
    (played,) = play(tmp_path, intercept, [script])
    assert played.violation.property == rule


@pytest.mark.parametrize("start", ["", "admin newest;"])
def test_the_offsets_of_other_groups_and_topics_raise_no_alarm(tmp_path, start):
    text = "admin commit 1; admin commit-other-topic; admin commit-other-topic; admin commit-other-group"
    (played,) = play(tmp_path, pass_through, [parse_script(f"{start}{text}; reader all-offsets")])
    assert played.has_passed, played


@pytest.mark.parametrize(("kind", "rule"), [("plain", "nonmonotonic_send"), ("idempotent", "sequence_refused")])
def test_requests_in_flight_must_be_handled_in_order(tmp_path, monkeypatch, kind, rule):
    pipeline = Client.pipeline
    monkeypatch.setattr(Client, "pipeline", lambda self, route, requests: pipeline(self, route, requests[::-1])[::-1])
    (played,) = play(tmp_path, pass_through, [parse_script(f"busy {kind}")])
    assert played.violation.property == rule


@pytest.mark.deep
@pytest.mark.parametrize(
    ("timeout_ms", "text", "rule"),
    [
        (290_000, "classic-a join; classic-b join; classic-b crash", "never_expired"),
        (290_000, "classic join; classic respawn", "never_expired"),
        (500, "classic join; classic idle", "live_member_expired"),
    ],
)
def test_a_session_lasts_as_long_as_its_member_has_asked(tmp_path, monkeypatch, timeout_ms, text, rule):
    monkeypatch.setitem(served.SETTINGS, "group.min.session.timeout.ms", 1)
    timeouts = {"session_timeout": timeout_ms, "rebalance_timeout": timeout_ms}
    with running(tmp_path, on_request("JoinGroup", lambda request: request.update(timeouts)), 3) as runner:
        (played,) = runner.play([parse_script(text)])
    assert played.violation.property == rule


def offset_too_low(_, response):
    partitions_in(response, "responses", "partition_responses")[0]["base_offset"] = 0


def test_one_bug_is_reported_once_and_voids_nothing_else(verdicts_of):
    def skip_first_batch(request):
        requested = partitions_in(request)[0]
        requested["fetch_offset"] = max(requested["fetch_offset"], 2 * requested["partition"])

    shown = "plain send 1; plain send 1; reader read"
    verdicts = verdicts_of(
        on_request("Fetch", skip_first_batch),
        ("LOG-1", shown),
        ("LOG-7", f"plain batch; admin trim; {shown}"),
        ("LOG-7", "plain batch; admin trim"),
    )
    assert [verdict.status for verdict in verdicts] == ["violated", "holds"]
    assert verdicts[1].reason.endswith("1 script ended at the violation of LOG-1")


def test_an_expected_failure_hides_no_other_script_and_is_out_of_date_once_its_own_passes(verdicts_of):
    scripts = "plain send 0; plain send 0", "plain send 1; plain send 1", "plain batch"
    (verdict,) = verdicts_of(on_response("Produce", offset_too_low), *(("LOG-2", text) for text in scripts))
    known, new, fixed = (read_entry(f"LOG-2 nonmonotonic_send in {text}", "") for text in scripts)
    assert unexpected(verdict, [known, fixed]) == [new]
    assert outdated(verdict, [known, fixed]) == [f": `{fixed}` is out of date"]


def test_metadata_may_still_describe_a_deleted_topic(tmp_path):
    described = []

    def lag(_, response):
        described.extend(response["topics"])
        if len(described) < 6 and response["topics"]:
            response["topics"] = described[:1]

    (played,) = play(
        tmp_path, on_response("Metadata", lag), [parse_script("admin newest; admin recreate; plain send 0")]
    )
    assert played.has_passed, played
