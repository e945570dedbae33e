"""What a scenario asks of Kafka is translated, or skips the test. None of this needs Java."""

import json
import subprocess
import sys
from zipfile import ZipFile

import pytest

from logproof.checkers.simulator.scripted.not_on_kafka import NotOnKafka
from logproof.checkers.simulator.scripted.surroundings import ON_START, OTHER_SYSTEM, setting
from logproof.simulator import HoldThread, Topic, start_cluster
from logproof.systems.apache_kafka.scenarios.layout import Layout
from logproof.systems.apache_kafka.scenarios.protocol import Codec, first_error


def layout_of(*topics, release=(4, 4), **options):
    with setting(OTHER_SYSTEM, lambda setup: Layout(setup, release)), setting(ON_START, None):
        return start_cluster(*topics, **options)


def test_nodes_and_replicas_are_those_of_the_reference():
    topic = Topic("orders", partitions=2)
    layout = layout_of(topic, members=2, controllers=3)
    reference = start_cluster(topic, members=2, controllers=3)
    assert list(layout.script.nodes.values()) == [0, 1, 2, 100, 101, 102]
    assert [layout.producers, layout.consumers, layout.members] == [[200], [201], reference.members]
    leaders = [reference.partition(index=index).leader for index in range(2)]
    assert [replicas[0] for replicas in layout.placement["orders"]] == leaders


def test_processors_share_their_transactional_id_and_have_a_reader():
    layout = layout_of(consumers=0, transactions=1)
    _, reader, *processors = layout.script.programs
    assert layout.processors == start_cluster(consumers=0, transactions=1).processors == [202, 203]
    assert [program.settings["transactional.id"] for program in processors] == ["a", "a"]
    assert [reader.settings[name] for name in ("workload.partitions", "isolation.level")] == ["out-0", "read_committed"]
    assert layout.script.transaction_version == 1


def test_times_are_scaled_and_counts_are_not():
    settings = {"session.timeout.ms": 700, "max.poll.records": 7}
    member = layout_of(members=1, protocol="eager", consumer_settings=settings).script.programs[-1]
    assert [member.settings[name] for name in settings] == [7000, 7]
    assert layout_of(members=1, consumer_settings=settings).script.settings["group.consumer.session.timeout.ms"] == 7000


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"acks": 0}, "acks=0"),
        ({"transactions": 2, "members": 1}, "either members or transactions"),
        ({"transactions": 2, "protocol": "eager", "release": (3, 9)}, "transactions=2 needs release 4.0"),
        ({"transactions": 2, "bug": "any_epoch_fences"}, "an injected bug"),
        ({"topic_settings": {"unclean.leader.election.enable": True}, "release": (3, 8)}, "before release 3.9"),
        ({"share_members": 1}, "share group"),
        ({"bug": "high_watermark_is_furthest"}, "an injected bug"),
        ({"bug": "unfenced_commit", "members": 1}, "an injected bug"),
        ({"bug": "position_not_validated"}, "an injected bug"),
        ({"broker_settings": {"fetch_size": 1}}, "no setting for fetch_size"),
        ({"members": 1, "group_settings": {"offsets_retention_ms": 500}}, "whole minutes"),
        ({"members": 1, "release": (3, 9)}, "needs release 4.0"),
    ],
)
def test_an_argument_that_kafka_lacks_is_never_ignored(options, reason):
    with pytest.raises(NotOnKafka, match=reason):
        layout_of(**options)


def test_the_reference_refuses_to_hold_a_thread():
    with pytest.raises(ValueError, match="the reference cluster has no threads"):
        start_cluster().apply(HoldThread(0, "metadata-loader"))


@pytest.mark.parametrize(
    ("version", "frame"),
    [(0, "0009 0000 00000000 0000  0001 67  00000001 0019"), (1, "0009 0001 00000000 0000 00  02 67  02 0019 00  00")],
)
def test_a_message_is_written_and_read_by_its_schema(version, frame, tmp_path):
    error = {"name": "ErrorCode", "type": "int16", "versions": "0+"}
    header = [
        {"name": "RequestApiKey", "type": "int16", "versions": "0+"},
        {"name": "RequestApiVersion", "type": "int16", "versions": "0+"},
        {"name": "CorrelationId", "type": "int32", "versions": "0+"},
        {"name": "ClientId", "type": "string", "versions": "1+", "flexibleVersions": "none"},
    ]
    fields = [
        {"name": "GroupId", "type": "string", "versions": "0+"},
        {"name": "Parts", "type": "[]Part", "versions": "0+", "fields": [error]},
        {"name": "Tagged", "type": "int32", "versions": "1+", "taggedVersions": "1+"},
    ]
    with ZipFile(tmp_path / "clients.jar", "w") as jar:
        for name, flexible, declared in ("RequestHeader", "2+", header), ("OwnRequest", "1+", fields):
            schema = {"name": name, "apiKey": 9, "type": "request", "flexibleVersions": flexible, "fields": declared}
            jar.writestr(f"common/message/{name}.json", "// a licence\n" + json.dumps(schema))
    codec = Codec(tmp_path / "clients.jar", "OwnRequest", version)
    body = {"GroupId": "g", "Parts": [{"ErrorCode": 25}]}
    assert codec.write_request(body)[4:] == bytes.fromhex(frame)
    assert codec.read(bytes.fromhex(frame)) == body | {"ClientId": ""}
    assert first_error(body) == 25


def test_the_schemas_of_a_jar_need_no_kio():
    program = "import sys; sys.modules['kio'] = None; import logproof.systems.apache_kafka.scenarios.protocol"
    subprocess.run([sys.executable, "-c", program], check=True)  # noqa: S603 - fixed


def run_pytest(folder, *arguments):
    command = [sys.executable, "-m", "pytest", *arguments]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)  # noqa: S603 - fixed


def test_the_option_refuses_what_is_no_build(tmp_path):
    result = run_pytest(tmp_path, "--kafka", "newest")
    assert result.returncode == pytest.ExitCode.USAGE_ERROR
    assert "--kafka newest: 'newest' is neither a version of Apache Kafka" in result.stderr


@pytest.mark.parametrize(("action", "values"), [("", ["mine"]), ("action='store_const', const='mine'", [])])
def test_a_project_keeps_its_own_option_of_that_name(action, values, tmp_path):
    (tmp_path / "conftest.py").write_text(f"def pytest_addoption(parser):\n    parser.addoption('--kafka', {action})\n")
    (tmp_path / "test_own.py").write_text("def test_own(request):\n    assert request.config.option.kafka == 'mine'\n")
    assert run_pytest(tmp_path, "--kafka", *values).returncode == pytest.ExitCode.OK
