"""Saves the run of a test on `start_cluster`, whether it has passed or failed, and reads it again.

The file has the settings and all events, as that of a failing random run has, and the calls of the test. It has no
verdict: the assertions are in the test, and a replay lets the specs judge the events anew.

Version 1 had no `test`. Version 2 did not say which logproof has written it.
"""

from dataclasses import asdict
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec

from logproof.checkers.host.files.format_versions import WRITER, fitting_today, header, read_versioned
from logproof.checkers.host.files.json_input import Integer, JsonFile
from logproof.checkers.host.files.outputs import SCRIPTED_RUN, write_output
from logproof.checkers.simulator.plan import Plan, Replay
from logproof.checkers.simulator.saved.events import IMPOSSIBLE, read_steps, step_as_json
from logproof.checkers.simulator.saved.file import CLUSTER_VERSION, lay_out
from logproof.checkers.simulator.saved.settings import read_system
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.checkers.simulator.story.last_changes import Moment

FORMAT: Final = "logproof-scripted-run"
VERSION: Final = 4


class StoredCall(msgspec.Struct, forbid_unknown_fields=True):
    """A call of the test."""

    events_before: Integer
    at: Integer
    text: str


class StoredScriptedRun(msgspec.Struct, forbid_unknown_fields=True):
    """The fields of a file. A test's own words may have any characters; each output escapes those that it must."""

    format: str
    version: int
    cluster_version: int
    failure: str | None
    settings: Any
    calls: list[StoredCall]
    events: Any
    test: str | None = None
    logproof: str = ""


class ScriptedRun(NamedTuple):
    """All that has happened in the cluster of a test."""

    plan: Plan
    calls: tuple[Moment, ...]
    failure: str | None = None
    """The first line of the error that has ended the test, if one has."""
    test: str | None = None
    """Its name in pytest."""


def save_scripted_run(run: ScriptedRun, path: Path) -> None:
    """Write the file completely or not at all. Raises UserError if it can't be written."""
    content = header(FORMAT, VERSION) | {
        "cluster_version": CLUSTER_VERSION,
        "test": run.test,
        "failure": run.failure,
        "settings": asdict(run.plan.system),
        "calls": [dict(zip(StoredCall.__struct_fields__, call, strict=False)) for call in run.calls],
        "events": list(map(step_as_json, run.plan.steps)),
    }
    write_output(path, SCRIPTED_RUN, f"{lay_out(content)}\n".encode())


def read_scripted_run(file: JsonFile) -> ScriptedRun:
    """Raises UserError, which names the first wrong place, such as an event that is not possible."""
    stored = read_versioned(file, StoredScriptedRun, VERSION, added={"test": 2, WRITER: 3})
    calls = tuple(Moment(call.events_before, call.at, call.text) for call in stored.calls)
    return ScriptedRun(read_plan(file, stored), calls, stored.failure, stored.test)


@fitting_today()
def read_plan(file: JsonFile, stored: StoredScriptedRun) -> Plan:
    if stored.cluster_version != CLUSTER_VERSION:
        file.refuse(f"must be {CLUSTER_VERSION}", "cluster_version")
    system = read_system(file)
    steps = read_steps(file)
    replay = Replay(Simulation(Scenario(system, checks=())).state)
    for index, step in enumerate(steps):
        if not replay.take(step):
            file.refuse(IMPOSSIBLE, "events", index)
    if stored.failure is None and replay.run.scheduler.error is not None:  # only a failed run can end in an exception
        file.refuse(IMPOSSIBLE, "events", len(steps) - 1)
    return Plan(system, steps)
