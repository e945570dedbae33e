"""Saves a failing run of the reference cluster, and reads it again.

A file has two parts. The settings and the events repeat the run, but only on a cluster that has the same events, which
`cluster_version` says. The `evidence` is in the terms of the specs and of histories, and is checked without any
cluster. docs/internals/reference-cluster.md lists the fields. An error names the first wrong place in a file.

Version 1 had the format name of counterexamples, and neither `cluster_version`, nor `origin`, nor evidence. Its runs,
and all of cluster version 1, are translated (`first_cluster`). Version 2 had no `violation`, and no events that settle.
Version 3 had no `checks`, and no requests of an outside client. Version 4 had only numbers as the keys of
applications. Version 5 did not say which logproof has written it.
"""

import json
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any, Final, Literal

import msgspec

from logproof.checkers.counterexample import file_format
from logproof.checkers.host.files.format_versions import WRITER, fitting_today, header, read_versioned
from logproof.checkers.host.files.json_input import Integer, JsonFile, Text, read_json
from logproof.checkers.host.files.outputs import RUN, write_output
from logproof.checkers.results.violation import CheckKind
from logproof.checkers.simulator.bugs import KNOWN_RUNS, OF_FUZZERS
from logproof.checkers.simulator.plan import Plan, Replay
from logproof.checkers.simulator.reproduce import HEALING_EVENTS, Failure, Phase, Search, checks_for
from logproof.checkers.simulator.saved import first_cluster
from logproof.checkers.simulator.saved.events import IMPOSSIBLE, read_steps, step_as_json
from logproof.checkers.simulator.saved.evidence import evidence_of
from logproof.checkers.simulator.saved.old_properties import RETIRED, SPLIT_OFF, current_property
from logproof.checkers.simulator.saved.settings import read_quorum, read_system
from logproof.checkers.simulator.scenario import ALL_CHECKS, BROKER_CHECKS, Scenario
from logproof.checkers.simulator.simulation import Simulation

FORMAT: Final = "logproof-run"
VERSION: Final = 7
CLUSTER_VERSION: Final = 2
"""Raise it when saved settings or events would mean something else. Files of version 1 are of cluster version 1."""
KIND: Final = "cluster"
ADDED_IN = {"cluster_version": 2, "origin": 2, "trace": 2, "history": 2, "violation": 3, "checks": 4, WRITER: 6}


class Origin(msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename={"bug": "mutant"}):
    """The options of `logproof simulate` that gave the run before it was shrunk."""

    seed: int
    events: Integer
    bug: Text | None
    recipe: Text | None
    subject: Text = "cluster"
    set: tuple[Text, ...] = ()


class StoredRun(msgspec.Struct, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The fields of a file. The settings, the events and the evidence are read when they are needed."""

    format: str
    version: int
    logproof: str = ""
    kind: Literal["cluster"]
    verdict: Literal["violated"]
    checker: Literal[CheckKind, "quorum"] = msgspec.field(name="judge")
    broken: Text = msgspec.field(name="property")
    violation: Any = None
    checks: Literal["all", "brokers"] = "all"
    origin: Origin | None = None
    cluster_version: int = 1
    settings: dict[str, Any]
    clients: Any = None
    missing: tuple[Integer, ...] = ()
    events: list[Any]
    trace: Any = None
    history: Any = None


class SavedRun(StoredRun, frozen=True):
    """What can be read of a file without knowing the cluster that wrote it."""

    file: JsonFile

    @fitting_today()
    def read_plan(self, *, requires_all_steps: bool = True) -> Plan:
        """The run, if its cluster version is the current one or the first. Raises DoesNotFit."""
        if self.cluster_version == 1:
            return first_cluster.translate(self.file, is_quorum=self.checker == "quorum")
        system = read_system(self.file) if "cluster" in self.settings else read_quorum(self.file, "settings")
        plan = Plan(system, read_steps(self.file))
        if not requires_all_steps:
            return plan
        replay = Replay(Simulation(Scenario(system, checks=())).state)
        for index, step in enumerate(plan.steps):
            if not replay.take(step):
                self.file.refuse(IMPOSSIBLE, "events", index)
            if (error := replay.run.scheduler.error) is not None:
                # The event may name something that doesn't exist. But a run may also end in an exception.
                if not isinstance(error, ValueError) and not self.ends_in_violation(plan, len(replay.steps)):
                    self.file.refuse(IMPOSSIBLE, "events", index)
                break
        return plan

    def ends_in_violation(self, plan: Plan, possible_steps: int) -> bool:
        """Whether all steps of a plan have been taken, and show the violation of the file."""
        return possible_steps == len(plan) and self.search.reproduce(plan) is not None

    @property
    def search(self) -> Search:
        """What to look for in its events. What a retired rule has found, any check may find now."""
        is_retired = self.broken in RETIRED
        name = "" if is_retired else self.broken
        if self.checks == "brokers":
            return Search(name, phases=(Phase.AT_AN_EVENT,), checks=BROKER_CHECKS)
        healing_events = HEALING_EVENTS if self.version < 3 else None
        checks = ALL_CHECKS if is_retired else checks_for(self.checker)
        return Search(name, self.missing, checks=checks, healing_events=healing_events)

    def replay(self) -> Failure | None:
        """Perform the events again, and if need be a time without faults. None if the property holds in them now."""
        plan = self.read_plan()
        failure = self.search.reproduce(plan)
        if failure is None and self.broken in SPLIT_OFF:
            return replace(self.search, name=SPLIT_OFF[self.broken]).reproduce(plan)
        return failure


def known_run(bug: str) -> SavedRun | None:
    """The run of a known bug, if one of a cluster is kept."""
    path = KNOWN_RUNS / f"{bug}.json"
    return read_run(read_json(path)) if path.exists() and bug not in OF_FUZZERS else None


# ------------------------------------------------------------------------------------------------------------- writing


def save(failure: Failure, path: Path, origin: Origin | None = None) -> None:
    """Write the file completely or not at all. Raises UserError if it can't be written."""
    write_output(path, RUN, to_json(failure, origin).encode())


def to_json(failure: Failure, origin: Origin | None = None) -> str:
    """The text of the file."""
    violation = failure.explain()
    content = header(FORMAT, VERSION) | {
        "kind": KIND,
        "verdict": "violated",
        "judge": violation.check,
        "property": violation.property,
        "violation": violation.as_json(),
        "checks": "brokers" if failure.simulation.scenario.checks == BROKER_CHECKS else "all",
        "origin": msgspec.to_builtins(origin),
        "cluster_version": CLUSTER_VERSION,
        "settings": asdict(failure.plan.system),
        "missing": violation.missing,
        "events": list(map(step_as_json, failure.plan.steps)),
        **evidence_of(failure),
    }
    return f"{lay_out(content)}\n"


def lay_out(value: object, indent: str = "") -> str:
    """JSON with a line for each item of a list, and for each field of an object that has a list. Tuples are not cut."""
    inner = f"{indent}  "
    if isinstance(value, list) and value:
        items = ",\n".join(f"{inner}{json.dumps(item)}" for item in value)
        return f"[\n{items}\n{indent}]"
    if isinstance(value, dict) and any(isinstance(field, list) for field in value.values()):
        items = ",\n".join(f"{inner}{json.dumps(name)}: {lay_out(field, inner)}" for name, field in value.items())
        return f"{{\n{items}\n{indent}}}"
    return json.dumps(value, default=lambda member: member.value)


# ------------------------------------------------------------------------------------------------------------- reading


def read_run(file: JsonFile) -> SavedRun:
    """A file of any version. Raises UserError, which shows the place, the value, and what is right."""
    stored = read_versioned(file, StoredRun, VERSION, ADDED_IN)
    format_name = file_format.FORMAT if stored.version == 1 else FORMAT
    if stored.format != format_name:
        file.refuse(f'must be "{format_name}"', "format")
    if stored.version < 3:
        broken = current_property(stored.broken, has_brokers="voters" not in stored.settings)
        stored = msgspec.structs.replace(stored, broken=broken)
    if not stored.broken:
        file.refuse("must name a property", "property")
    return SavedRun(file, **msgspec.structs.asdict(stored))
