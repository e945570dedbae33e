"""Saves the run of a test on `start_cluster`, whether it has passed or failed, and reads it again.

The file has the settings and all events, as that of a failing random run has, and the calls of the test. It has no
verdict: the assertions are in the test, and a replay lets the specs judge the events anew.

Version 1 had no `test`. Version 2 did not say which logproof has written it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Final, NamedTuple

from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.host.files.format_versions import WRITER, fitting_today, format_version, header
from logproof.checkers.host.files.json_input import Node
from logproof.checkers.simulator.plan import Plan, Replay
from logproof.checkers.simulator.saved.events import IMPOSSIBLE, read_step, step_as_json
from logproof.checkers.simulator.saved.file import CLUSTER_VERSION, lay_out
from logproof.checkers.simulator.saved.settings import read_system
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.checkers.simulator.story.last_changes import Moment

FORMAT: Final = "logproof-scripted-run"
VERSION: Final = 3
COMMON_FIELDS: Final = "format", "version", "cluster_version", "failure", "settings", "calls", "events"
FIELDS: Final = {1: COMMON_FIELDS, 2: (*COMMON_FIELDS, "test"), 3: (*COMMON_FIELDS, "test", WRITER)}
CALL_FIELDS: Final = "events_before", "at", "text"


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
        "calls": [dict(zip(CALL_FIELDS, call, strict=False)) for call in run.calls],
        "events": list(map(step_as_json, run.plan.steps)),
    }
    write_atomically(path, f"{lay_out(content)}\n".encode())


def read_scripted_run(node: Node) -> ScriptedRun:
    """Raises UserError, which names the first wrong place, such as an event that is not possible."""
    fields = node.fields(FIELDS[format_version(node, VERSION)])
    failure, test = (
        read_words(fields[name]) if name in fields and fields[name].value is not None else None
        for name in ("failure", "test")
    )
    calls = tuple(map(read_call, fields["calls"].items()))
    return ScriptedRun(read_plan(fields, has_failed=failure is not None), calls, failure, test)


@fitting_today()
def read_plan(fields: Mapping[str, Node], *, has_failed: bool) -> Plan:
    fields["cluster_version"].require(CLUSTER_VERSION)
    system = read_system(fields["settings"])
    event_nodes = fields["events"].items()
    steps = tuple(map(read_step, event_nodes))
    replay = Replay(Simulation(Scenario(system, checks=())).state)
    for event_node, step in zip(event_nodes, steps, strict=True):
        if not replay.take(step):
            event_node.refuse(IMPOSSIBLE)
    if not has_failed and replay.run.scheduler.error is not None:  # only a failed run can end in an exception
        event_nodes[-1].refuse(IMPOSSIBLE)
    return Plan(system, steps)


def read_call(node: Node) -> Moment:
    fields = node.fields(CALL_FIELDS, ())
    return Moment(fields["events_before"].integer(), fields["at"].integer(), read_words(fields["text"]))


def read_words(node: Node) -> str:
    """A test's own words may have any characters. Each output escapes those that it must."""
    if not isinstance(node.value, str):
        node.refuse("must be a string")
    return node.value
