"""The audit hook can't be removed, so it still runs while Python ends."""

import subprocess
import sys

PROGRAM = """
import sys
from logproof.systems.event_loop import escapes

class LateEvents:
    def __del__(self, audit=sys.audit):
        audit("socket.connect")
        audit("import", "confluent_kafka")

escapes.install_audit_hook()
sys.kept_module = escapes  # Python sets the globals of a module to None if it outlives sys.modules
escapes.late_events = LateEvents()  # the last global to go
"""


def test_the_hook_is_silent_when_its_module_is_cleared():
    done = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=True)  # noqa: S603
    assert done.stderr == ""
