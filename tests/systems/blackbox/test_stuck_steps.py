"""A step that is stuck shows its request, and a real client that crashes or hangs costs only its own script."""

import os
import re
from socket import create_connection

import pytest

from logproof.systems.blackbox import real_client
from logproof.systems.blackbox.report import verdict_lines
from logproof.systems.blackbox.steps import parse_script
from logproof.systems.kafka_client.client_process import decode, encode
from logproof.systems.kafka_client.librdkafka import Delivery, LibraryError, Outgoing
from logproof.systems.wire.apis.call import Disconnect
from logproof.systems.wire.listeners import pass_through
from tests.systems.blackbox.test_quirks import on_fetched, refusing, running, verdicts_of

__all__ = ["verdicts_of"]


def closing_at(api, is_hit):
    async def intercept(call, serve):
        if call.api == api and is_hit(call.body):
            raise Disconnect
        return await serve()

    return intercept


STUCK = {
    "closed": (
        closing_at("Fetch", lambda request: request["max_bytes"] == 1),
        "plain send 0; reader reread",
        r"`reader reread`: Fetch \d+ \{.* max_bytes: 1,.* partition_max_bytes: 1\b",
    ),
    "refused": (
        refusing("InitProducerId", 42, lambda request: request["transactional_id"]),
        "txn init",
        r"`txn init`: InitProducerId \d+ \{transactional_id: 'logproof-.*transaction_timeout: \d+",
    ),
    "retried": (on_fetched(lambda *_: {"error_code": 6}), "plain send 0; reader read", r"`reader read`: Fetch \d+ \{"),
    "in flight": (
        closing_at("Produce", lambda request: request["acks"] == 0),
        "busy no-acks",
        r"`busy no-acks`: \w+ \d+ \{",
    ),
}


@pytest.mark.parametrize("name", STUCK)
def test_a_stuck_step_shows_its_request(tmp_path, name):
    intercept, text, request = STUCK[name]
    with running(tmp_path, intercept, patience=6) as runner:
        (played,) = runner.play([parse_script(text)])
    _, shown = played.problem.splitlines()
    assert re.match(f"the last request of {request}", shown)


def test_the_request_follows_the_table_of_verdicts(verdicts_of):
    intercept = on_fetched(lambda request, _: {"error_code": 42} if request["max_bytes"] == 1 else {})
    row, request = verdict_lines(verdicts_of(intercept, ("LOG-8", "plain send 0; reader reread")), ())
    assert row.endswith("`reader reread`: Fetch is refused with INVALID_REQUEST")
    assert "partition_max_bytes: 1" in request


FAILURES = {
    "os.kill(os.getpid(), signal.SIGSEGV)": "librdkafka has crashed in create, with SIGSEGV",
    "print('assert failed'); os._exit(3)": "librdkafka has crashed in create, with the exit code 3 (assert failed)",
    "raise SystemError('no result')": "librdkafka raises SystemError: no result in create",
    "ctypes.PyDLL(None).sleep(600)": "librdkafka does not return from create in 1 s",
}
BROKEN_LIBRARY = """
import ctypes, os, resource, signal, confluent_kafka
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
def create(config):
    {failure}
confluent_kafka.Consumer = create
"""


@pytest.mark.parametrize("failure", FAILURES)
def test_a_failure_of_the_library_costs_only_its_script(tmp_path, monkeypatch, failure):
    pytest.importorskip("confluent_kafka")
    (tmp_path / "sitecustomize.py").write_text(BROKEN_LIBRARY.format(failure=failure))
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    hangs = "sleep" in failure
    if hangs:
        monkeypatch.setattr(real_client, "START_SECONDS", 1 - 4 * 15)  # a call gets four times the patience more
    scripts = "plain send 0; librdkafka consume", "plain send 0; reader read" if hangs else "librdkafka produce"
    with running(tmp_path, pass_through, patience=15) as runner:
        failed, other = runner.play(list(map(parse_script, scripts)))
    assert (failed.problem, other.has_passed) == (f"`librdkafka consume`: {FAILURES[failure]}", True)


def test_values_reach_the_child_with_their_types():
    record = Outgoing(("t", 1), b"\n\xff", None, 5, [("name", b"")])
    value = {("t", 0): [record, "bytes", ["dict"]]}
    assert repr(decode(encode(value))) == repr(value)
    delivery = decode(encode(Delivery(error=LibraryError("NAME", "text", is_retriable=True))))
    assert vars(delivery.error) == {"name": "NAME", "text": "text", "is_retriable": True}


def test_a_former_member_that_is_stuck_leaves_no_connection_open(tmp_path, monkeypatch):
    has_left, connections = [], []

    async def load_after_leaving(call, serve):
        if call.api == "LeaveGroup":
            has_left.append(True)
        return {"error_code": 14} if has_left and call.api == "Heartbeat" else await serve()

    def connect(*arguments, **options):
        connections.append(create_connection(*arguments, **options))
        return connections[-1]

    monkeypatch.setattr("socket.create_connection", connect)
    with running(tmp_path, load_after_leaving, patience=6) as runner:
        (played,) = runner.play([parse_script("classic-a join; classic-a leave")])
    assert "`classic-a leave`: Heartbeat gets COORDINATOR_LOAD_IN_PROGRESS" in played.stuck
    assert connections
    assert [] == [connection for connection in connections if connection.fileno() >= 0]
