"""The Java client, kcat and FastStream use the reference cluster. Each is skipped if it is not installed."""

import asyncio
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from logproof import assert_app_holds
from logproof.model.log.records.batch import read_header
from logproof.systems.kafka_install import compile_java, installed_jars, java
from logproof.systems.wire.control import Control
from logproof.systems.wire.listeners import Listeners

pytestmark = pytest.mark.real


def serve(*commands, version=1):
    """The cluster after some commands have run on it, and what the last one has printed."""

    async def run():
        control = Control(version)
        listeners = Listeners(control.new_endpoints(), warn=pytest.fail)
        await control.start()
        await control.create_topic("in")
        await control.write("in", 0, control.batch_of([(None, b"a"), (None, b"b")]))
        await listeners.open()
        for command in commands:
            words = [str(word).replace("SERVERS", listeners.bootstrap_servers) for word in command]
            process = await asyncio.create_subprocess_exec("timeout", "90", *words, stdout=asyncio.subprocess.PIPE)
            printed, _ = await process.communicate()
            assert process.returncode == 0
        await listeners.close()
        control.cluster.close()
        return control, printed

    return asyncio.run(run())


@pytest.mark.parametrize(("protocol", "version"), [("classic", 1), ("consumer", 2)])
def test_the_java_client_copies_in_transactions(tmp_path, protocol, version):
    compile_java(Path(__file__).with_name("Copy.java"), installed_jars(), tmp_path)
    control, _ = serve(
        [java(), "-cp", f"{installed_jars()}/*:{tmp_path}", "Copy", "SERVERS", protocol], version=version
    )
    assert [record.value for record in control.read("out", 0)] == [b"a", b"b"]
    assert control.committed("java", "in") == {0: 2}
    log = control.cluster.model.partitions[control.partition("out", 0)].replicas[0].log
    assert read_header(log.batches[-2].data).producer_epoch == (3 if version == 2 else 0)


@pytest.mark.kafka_cluster(users={"alice": "secret"}, tls=True)
def test_the_java_client_administers_after_a_login(kafka_cluster):
    command = [java(), "-cp", f"{installed_jars()}/*", Path(__file__).with_name("Administer.java")]
    printed = subprocess.check_output([*command, kafka_cluster.bootstrap_servers, kafka_cluster.ca_file], timeout=200)  # noqa: S603
    assert printed == b"[3, 0, Ongoing, [t-0], 70, 3, 1, {}, {}, 3]\n"


def test_kcat_writes_and_reads_in_a_group(tmp_path):
    kcat = [shutil.which("kcat") or pytest.skip("kcat is not on the PATH"), "-b", "SERVERS"]
    (tmp_path / "c").write_text("c")
    _, printed = serve([*kcat, "-P", "-t", "in", tmp_path / "c"], [*kcat, "-G", "g", "-o", "beginning", "-e", "in"])
    assert printed == b"a\nb\nc\n"


def test_faststream_loses_a_message_unless_it_commits_after_processing():
    pytest.importorskip("faststream")
    worker = [sys.executable, Path(__file__).parents[1] / "applications/workers/with_faststream.py"]
    with pytest.raises(AssertionError, match=r"violated: .* lost"):
        assert_app_holds(worker, input="in", output="out")
    assert_app_holds([*worker, "fixed"], input="in", output="out")
