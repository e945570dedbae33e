"""Five ways to find one bug. Each test fails until `BATCH = 1` fixes `replicated_log.py`."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory

import logproof
from hypothesis import settings
import replicated_log
from replicated_log import ReplicatedLog
from replicated_log_spec import SPEC


def test_the_design():
    """Search all states of the rule that the code follows."""
    logproof.assert_holds(SPEC, ablations=["batches"] if replicated_log.BATCH > 1 else [])


def test_what_clients_see(history, tmp_path):
    """Record what clients send and read, and look for messages that are gone."""
    log = ReplicatedLog(tmp_path)

    def send(record):
        with history.call("send", "log", record) as call:
            call.ok(log.append(record))

    with ThreadPoolExecutor(2) as clients:
        list(clients.map(send, range(5)))
    log.fail_over(1)
    send(5)
    with history.call("poll", client="reader") as call:
        call.ok({"log": list(enumerate(log.read()))})
    history.assert_no("lost_write", "unseen")


class LogAdapter:
    """How the log does each action of the spec, and how its state is read."""

    def __init__(self):
        self.folder = TemporaryDirectory()
        self.log = ReplicatedLog(Path(self.folder.name))

    def append(self):
        self.log.append("record")

    def fail_over(self, replica):
        self.log.fail_over(replica)

    def state(self):
        return {"leader": self.log.leader, "acknowledged": len(self.log.read())}

    def teardown(self):
        self.folder.cleanup()


def test_short_programs():
    """Try all programs of up to three steps."""
    logproof.assert_in_step(SPEC, LogAdapter, length=3)


TestLongPrograms = logproof.state_machine(SPEC, LogAdapter).TestCase  # Hypothesis generates and shrinks them
TestLongPrograms.settings = settings(TestLongPrograms.settings, max_examples=200)


def test_crashes(crashing_disk):
    """Let power fail at every moment, and open what is left."""

    def program():
        log = ReplicatedLog(crashing_disk.folder)
        for record in ("a", "b"):
            log.append(record)
            crashing_disk.acknowledge(record)

    def check(acknowledged):
        assert ReplicatedLog(crashing_disk.folder).read()[: len(acknowledged)] == acknowledged

    crashing_disk.assert_survives(program, check)
