"""A bad frame closes its own connection and disturbs nothing else, and the spec checks what real clients cause."""

import asyncio
import json
import resource
import signal
import socket
import subprocess
import sys
from contextlib import suppress

import numpy as np
import pytest

from logproof.cli.main import main
from logproof.model.log.records.record import Record
from logproof.systems.wire.apis.table import APIS
from logproof.systems.wire.codec import Header, decode_response, encode_request
from logproof.systems.wire.control import Control, until
from logproof.systems.wire.listeners import Listeners
from logproof.systems.wire.recording import Recording
from tests.command_line import heed_ctrl_c
from tests.systems.wire.scripts import Client, batch, frame_of

PARTITION = {"records": batch(), "partition_max_bytes": 99, "committed_metadata": ""}
TOPIC = {"name": "t", "topic": "t", "partitions": [PARTITION], "partition_data": [PARTITION], "num_partitions": 1}
TOPIC |= {"partition_indexes": [0], "topic_name": "__cluster_metadata"}
FIELDS = {
    "acks": 1,
    "group_id": "g",
    "session_timeout": 9000,
    "protocol_type": "consumer",
    "protocols": [{"name": "range"}],
    "topics": [TOPIC],
    "topic_data": [TOPIC],
    "resources": [{"resource_type": 2, "resource_name": "t", "configs": [{"name": "segment.ms", "value": "1"}]}],
    "members": [{}],
    "transactional_ids": ["x"],
    "transactional_id": "x",
    "transaction_timeout": 1,
    "subscribed_topic_names": ["t"],
    **{name: ["g"] for name in ("groups_names", "group_ids", "coordinator_keys")},
}
OF_INDEXES = {"topics": [{"topic": "t", "partitions": [0]}]}


async def responses_to(frames):
    """The beginning of the response to each frame, each on a connection of its own, and the warnings."""
    control, problems, responses = Control(), [], []
    listeners = Listeners(control.new_endpoints(), Recording(lambda _: None).intercept, problems.append)
    await control.start()
    await control.create_topic("t")
    await control.create_topic("calm")
    await listeners.open()
    for frame in frames:
        reader, writer = await asyncio.open_connection(*listeners.endpoints.addresses[control.leader("calm", 0)])
        writer.write(frame)
        writer.write_eof()
        with suppress(OSError, TimeoutError):
            responses.append(await asyncio.wait_for(reader.read(), 0.3))
        writer.close()
    assert await control.write("calm", 0, batch()) == 0
    await listeners.close()
    control.cluster.close()
    return responses, problems


@pytest.mark.parametrize(
    ("frame", "problem"),
    [
        (b"GET / HTTP/1.1\r\n", "begins with b'GET ', which claims 1,195,725,856 bytes"),
        (b"\xff\xff\xff\xff", "the limit is 104,857,600"),
        (b"\x16\x03\x01\x02", "speaks TLS"),
        (bytes(4), "too short"),
        (b"\0\0\0\x08\0\x63" + bytes(6), "API with key 99"),
        (b"\0\0\0\x08" + bytes(8), "Produce has versions 3 to 13, not 0"),
        (b"\0\0\0\x0e\0\3\0\1\0\0\0\0\0\0\x7f\xff\xff\xff", "of MetadataRequest claims 2,147,483,647 elements"),
    ],
)
def test_a_malformed_frame_closes_its_connection(frame, problem):
    responses, (reported,) = asyncio.run(responses_to([frame]))
    assert not any(responses)
    assert problem in reported


def test_a_newer_api_versions_request_is_refused_in_version_0():
    responses, _ = asyncio.run(responses_to([b"\0\0\0\x08\0\x12\0\x09\0\0\0\x07"]))
    assert responses == [bytes.fromhex("00000010 00000007 0023 00000001 0012 0000 0004")]


@pytest.mark.parametrize("rounds", [1, pytest.param(40, marks=pytest.mark.deep)])
def test_no_damaged_request_causes_an_internal_error(rounds):
    random, frames = np.random.default_rng(rounds), []
    for api in APIS.values():
        for version in range(api.lowest, api.highest + 1) if rounds > 1 else (api.lowest, api.highest):
            frame = frame_of(api.name, version, FIELDS | (OF_INDEXES if api.name == "DescribeLogDirs" else {}))
            for _ in range(rounds):
                damaged = bytearray(frame)
                for at in random.integers(12, len(frame), random.integers(1, 3)):
                    damaged[at] = random.choice([0, 1, 2, 127, 128, 255, random.integers(256)])
                frames.append(bytes(damaged))
            frames.append(frame)
    responses, problems = asyncio.run(responses_to(frames))
    assert problems
    assert any(responses)


def test_the_spec_refuses_a_broker_that_commits_too_early():
    async def write():
        control = Control()
        await control.create_topic("t")
        for broker in set(control.cluster.brokers) - {control.leader("t", 0)}:
            control.cluster.cut.add(broker)
        control.cluster.model.partitions[0].replicas[control.leader("t", 0)].high_watermark = 1
        with suppress(TimeoutError):
            await asyncio.wait_for(control.write("t", 0, batch()), 0.01)
        control.cluster.close()

    with pytest.raises(AssertionError, match="has broken its spec: t-0"):
        asyncio.run(write())


@pytest.mark.parametrize(
    "number", [signal.SIGTERM, *(pytest.param(it, marks=pytest.mark.deep) for it in (signal.SIGINT, signal.SIGHUP))]
)
def test_serve_keeps_a_history_until_it_is_stopped(tmp_path, capsys, number):
    out = tmp_path / "history.jsonl"
    command = [sys.executable, "-m", "logproof.cli.program", "serve", "--port", "0", "--topic", "t:2"]
    options = {"stdout": subprocess.PIPE, "text": True, "preexec_fn": heed_ctrl_c}
    with subprocess.Popen([*command, "--out", out], **options) as server:  # noqa: S603
        try:
            client = Client(server.stdout.readline().strip().partition("=")[2], "t")
            assert client.servers.startswith("127.0.0.1:")
            assert client.send([b"a"], partition=1) == [0]
            assert client.read(1)[0].value() == b"a"
        finally:
            server.send_signal(number)
        reported = server.stdout.read()
        assert ("4 events are in" in reported, "holds: the specs allow" in reported, "Examined: " in reported) == (
            True,
        ) * 3
    assert server.returncode == 128 + number
    assert main(["check", str(out), "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["verdict"] == "holds"


def test_a_history_that_is_not_whole_does_not_get_its_name(tmp_path):
    command = [sys.executable, "-m", "logproof.cli.program", "serve", "--port", "0", "--out", tmp_path / "h.jsonl"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as server:  # noqa: S603
        try:
            client = Client(server.stdout.readline().strip().partition("=")[2], "t")
            client.create()
            resource.prlimit(server.pid, resource.RLIMIT_FSIZE, (500, 500))
            with pytest.raises(ConnectionError):
                client.produce(batch(50))
            printed, reported = server.communicate(timeout=60)
        finally:
            server.kill()
    assert (server.returncode, printed, "the recording ends after event" in reported) == (2, "", True)
    assert [path.name for path in tmp_path.iterdir()] == ["h.jsonl.partial"]


def test_unfinished_frames_share_one_limit():
    async def run():
        control, problems = Control(1, {"queued.max.request.bytes": 300_000}, is_checked=False), []
        listeners = Listeners(control.new_endpoints(), warn=problems.append)
        await listeners.open()
        frame = frame_of("Produce", 8, {"acks": 1, "topic_data": [{"partition_data": [{"records": bytes(250_000)}]}]})
        streams = [await asyncio.open_connection(*listeners.endpoints.addresses[0]) for _ in range(2)]
        for _, writer in streams:
            writer.write(frame[:-1])
        await until(lambda: problems, "a warning")
        for _, writer in streams:
            writer.write(frame[-1:] + frame)
        responses = await asyncio.gather(*(reader.readexactly(80) for reader, _ in streams), return_exceptions=True)
        for _, writer in streams:
            writer.close()
        await listeners.close()
        return sorted(isinstance(it, bytes) for it in responses), problems

    served, (reported,) = asyncio.run(run())
    assert (served, "exceed queued.max.request.bytes" in reported) == ([False, True], True)


def test_one_consumer_is_one_group_in_the_history_that_is_kept():
    events = []
    recording = Recording(events.append)
    for key, offset in (("t-0", 0), ("t-1", 0), ("t-0", 1), ("t-0", 0)):
        recording.poll("reader", key, offset, [Record(offset, 0, None, b"a")])
    assert {event.fields["group"] for event in events} == {"client reader"}
    assert [event.process for event in events[::2]] == [0, 1, 0, 2]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--topic", "t:x"], "as in orders:3"),
        (["--topic", "a b"], "letters, digits"),
        (["--port", "70000"], "port 70000: must be 1 to 65533"),
        (["--host", "::"], "--advertise"),
        (["--advertise", "127.0.0.1:1234"], "without a port"),
        (["--tls", "same", "--out", "./same"], "each needs a file of its own"),
        (["--set", "num.partitions"], "must be NAME=VALUE"),
        (["--user", "alice="], "needs a name and a password"),
    ],
)
def test_serve_refuses_bad_arguments(arguments, message, capsys):
    assert main(["serve", *arguments]) == 2
    assert message in capsys.readouterr().err


def test_an_array_that_is_null_against_the_protocol_is_malformed():
    frame = frame_of("ListOffsets", 1, {"topics": [{"name": "t", "partitions": []}]})
    _, problems = asyncio.run(responses_to([frame[:-4] + b"\xff" * 4]))
    assert "partitions of ListOffsetsTopic is null" in problems[0]


def test_no_connection_leaks_that_comes_while_the_listeners_close():
    async def close_after(turns):
        control = Control()
        listeners = Listeners(control.new_endpoints())
        await listeners.open()
        with socket.create_connection(listeners.endpoints.addresses[0], timeout=5) as client:
            for _ in range(turns):
                await asyncio.sleep(0)
            await listeners.close()
            await asyncio.sleep(0)
            with suppress(ConnectionResetError):
                assert client.recv(1) == b""
        control.cluster.close()

    for turns in range(5):
        asyncio.run(close_after(turns))


def test_writes_that_arrive_together_get_responses_in_order_up_to_a_bad_one():
    async def run():
        control, problems = Control(), []
        listeners = Listeners(control.new_endpoints(), warn=problems.append)
        await control.start()
        await control.create_topic("t")
        await listeners.open()
        reader, writer = await asyncio.open_connection(*listeners.endpoints.addresses[control.leader("t", 0)])
        frames = [
            encode_request(
                Header(0, 9, n),
                "",
                {"acks": acks, "timeout": 9000, "transactional_id": None, "topic_data": [TOPIC | {"name": name}]},
            )
            for n, (acks, name) in enumerate([(-1, "t")] * 20 + [(1, "t"), (-1, "u"), (0, "t"), (-1, "t")])
        ]
        writer.write(b"".join((*frames, (20).to_bytes(4), frames[0][4:24], frames[0])))
        data, found = await reader.read(), []
        while data:
            frame, data = data[4 : 4 + int.from_bytes(data[:4])], data[4 + int.from_bytes(data[:4]) :]
            (result,) = decode_response(Header(0, 9, 0), frame)["responses"][0]["partition_responses"]
            found.append((int.from_bytes(frame[:4]), result["base_offset"]))
        writer.close()
        await listeners.close()
        control.cluster.close()
        return found, len(control.read("t", 0)), len(problems)

    assert asyncio.run(run()) == ([*enumerate([*range(21), -1]), (23, 22)], 23, 1)
