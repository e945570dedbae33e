"""Checks that other processes can run."""

from __future__ import annotations

import os
import signal
from functools import partial
from pathlib import Path

from logproof.checkers.verify.check import CheckOutcome, GuaranteeCheck
from logproof.model.client.metadata import ClientMetadata
from logproof.model.protocol import Error, HeartbeatResponse


def hold(summary: str) -> CheckOutcome:
    """A check that passes."""
    return CheckOutcome("holds", summary, figures={"bounds": {"replicas": 3}})


def append_line(path: Path) -> CheckOutcome:
    """A check that leaves a trace each time it is run."""
    with path.open("a", encoding="utf-8") as file:
        file.write("run\n")
    return hold("once more")


def fail(text: str) -> CheckOutcome:
    """A check that has found something."""
    return CheckOutcome("violated", "", text)


def call_a_renamed_method() -> CheckOutcome:
    return hold(ClientMetadata().renamed())


def read_a_renamed_field_by_its_name() -> CheckOutcome:
    names = ("former_field",)
    return hold(*(getattr(ClientMetadata(), name) for name in names))


def mistake_a_response() -> CheckOutcome:
    return hold(HeartbeatResponse(Error.NONE).offsets)


def die() -> CheckOutcome:
    """A check whose process is killed, as if memory had run out."""
    os.kill(os.getpid(), signal.SIGKILL)
    return hold("never")


def sleep_for_ever() -> CheckOutcome:
    """A check that does not end."""
    signal.pause()
    return hold("never")


def check(name: str, group: str, function: object, *arguments: object) -> GuaranteeCheck:
    """A check without evidence."""
    assert callable(function)
    return GuaranteeCheck(name, group, "", (), partial(function, *arguments))
