"""Saves a failing run of the reference cluster, reads it again, and repeats it.

A file has two parts. The settings and the events repeat the run, but only on a cluster that has the same events, which
`cluster_version` says. The evidence (`saved_evidence`) is in the terms of the specs and of histories, and is judged
without any cluster. docs/reference-cluster.md lists the fields. Whoever edits a file is told the first wrong place.

Version 1 had the format name of counterexamples, and neither `cluster_version`, nor `origin`, nor evidence.

Left out: runs with clients that only fail to converge.
"""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path
from typing import Final, NamedTuple

from logproof.checkers.counterexample import file_format
from logproof.checkers.files.atomic_write import write_atomically
from logproof.checkers.files.json_input import Node
from logproof.checkers.simulation import judged_run
from logproof.checkers.simulation.clients.complaints import read_all
from logproof.checkers.simulation.clients.history import check_seen, events_of
from logproof.checkers.simulation.clients.runs import perform
from logproof.checkers.simulation.cluster.runs import Plan, Run
from logproof.checkers.simulation.cluster.stuck_runs import find_problem
from logproof.checkers.simulation.judged_run import Result, SystemRefuses
from logproof.checkers.simulation.quorum.runs import QuorumRun
from logproof.checkers.simulation.schedules.saved_evidence import trace_as_json
from logproof.checkers.simulation.schedules.saved_settings import read, read_cluster, read_quorum
from logproof.model.cluster.client_nodes import Clients
from logproof.model.cluster.cluster_with_clients import ClusterWithClients
from logproof.model.cluster.controllers.quorum import QUORUM
from logproof.model.events import Event

FORMAT: Final = "logproof-run"
VERSION: Final = 2
CLUSTER_VERSION: Final = 1
"""Raise it when saved settings or events would mean something else. Files of version 1 are of cluster version 1."""
KIND: Final = "cluster"
JUDGES: Final = ("spec", "quorum", "clients", "convergence")
FIELDS_OF_VERSION_1: Final = (
    "format", "version", "kind", "verdict", "judge", "property", "settings", "clients", "events",
)  # fmt: skip
FIELDS: Final = (*FIELDS_OF_VERSION_1, "cluster_version", "origin", "trace", "history")
IMPOSSIBLE: Final = "this event is impossible here"


class Origin(NamedTuple):
    """The options of `logproof simulate cluster` that gave the run before it was shrunk."""

    seed: int
    events: int
    mutant: str | None
    recipe: str | None


class SavedRun(NamedTuple):
    """A run that a judge refuses: the step that the spec does not allow, or the anomaly that a client sees.

    If the judge is "quorum", it is a run of the controllers without brokers.
    """

    plan: judged_run.Plan
    judge: str
    broken: str
    missing: tuple[int, ...] = ()
    """The nodes without which the cluster does not converge."""
    origin: Origin | None = None


class Header(NamedTuple):
    """What can be read of a file without knowing the cluster that wrote it."""

    judge: str
    broken: str
    origin: Origin | None
    cluster_version: int
    fields: dict[str, Node]


# ------------------------------------------------------------------------------------------------------------- writing


def save(run: SavedRun, path: Path) -> None:
    """Write the file completely or not at all. Raises UserError if it can't be written."""
    write_atomically(path, to_json(run).encode())


def to_json(run: SavedRun) -> str:
    """The text of the file. The run is repeated to collect its evidence."""
    plan, clients = run.plan, getattr(run.plan, "clients", None)
    content = {
        "format": FORMAT,
        "version": VERSION,
        "kind": KIND,
        "verdict": "violated",
        "judge": run.judge,
        "property": run.broken,
        "origin": run.origin and run.origin._asdict(),
        "cluster_version": CLUSTER_VERSION,
        "settings": asdict(plan.settings),
        "clients": clients and asdict(clients),
        "missing": run.missing,
        "events": list(plan.events),
        "trace": trace_as_json(judged_run.repeat(plan, lambda _: create(plan)).judges[0]),
        "history": history_of(plan) if run.judge == "clients" and isinstance(plan, Plan) else None,
    }
    return f"{lay_out(content)}\n"


def history_of(plan: Plan) -> list[object]:
    """What the clients of a run saw, as the lines of a history in JSON Lines. Times are in nanoseconds."""
    cluster = perform(plan)[0]
    return [
        {"process": event.process, "type": event.type, "f": event.function, "value": event.value, "time": now * 10**6}
        for now, event in events_of([*cluster.seen, read_all(cluster)])
    ]


def lay_out(value: object, indent: str = "") -> str:
    """JSON with a line for each item of a list, and for each field of an object that has a list. Tuples are not cut."""
    inner = f"{indent}  "
    if isinstance(value, list) and value:
        items = ",\n".join(f"{inner}{json.dumps(item)}" for item in value)
        return f"[\n{items}\n{indent}]"
    if isinstance(value, dict) and any(isinstance(field, list) for field in value.values()):
        items = ",\n".join(f"{inner}{json.dumps(name)}: {lay_out(field, inner)}" for name, field in value.items())
        return f"{{\n{items}\n{indent}}}"
    return json.dumps(value)


# ------------------------------------------------------------------------------------------------------------- reading


def read_header(node: Node) -> Header:
    """The header of a file of any version. Raises UserError, which shows the place, the value, and what is right."""
    found = node.mapping()
    is_first = "format" in found and found["format"].value == file_format.FORMAT
    if "version" in found and found["version"].integer() > VERSION:
        found["version"].refuse(f"a newer logproof has written this file; this one reads versions up to {VERSION}")
    found = node.fields(FIELDS_OF_VERSION_1 if is_first else FIELDS, ("missing",))
    right = (file_format.FORMAT, 1) if is_first else (FORMAT, VERSION)
    for name, value in zip(FIELDS, (*right, KIND, "violated"), strict=False):
        found[name].require(value)
    if found["judge"].value not in JUDGES:
        found["judge"].refuse('must be "spec", "quorum", "clients" or "convergence"')
    origin, cluster_version = (
        (None, 1) if is_first else (read_origin(found["origin"]), found["cluster_version"].integer())
    )
    return Header(found["judge"].text(), found["property"].text(), origin, cluster_version, found)


def read_origin(node: Node) -> Origin | None:
    """The options that gave a run, if the file knows them."""
    if node.value is None:
        return None
    found = node.fields(Origin._fields)
    mutant, recipe = (None if found[name].value is None else found[name].text() for name in ("mutant", "recipe"))
    seed = found["seed"].value  # seeds may have more than 64 bits
    return Origin(seed if type(seed) is int else found["seed"].integer(), found["events"].integer(), mutant, recipe)


def read_run(header: Header) -> SavedRun:
    """The run in a file whose cluster version is the present one. Raises UserError like `read_header`."""
    found = header.fields
    events = tuple(read_event(event) for event in found["events"].items())
    if header.judge == "quorum":
        return SavedRun(
            judged_run.Plan(read_quorum(found["settings"]), events), "quorum", header.broken, (), header.origin
        )
    settings = read_cluster(found["settings"])
    clients = None if found["clients"].value is None else read(found["clients"], Clients)
    if clients is None and header.judge == "clients":
        found["clients"].refuse("must be an object, since clients judge this run")
    missing = tuple(number.integer() for number in found["missing"].items()) if "missing" in found else ()
    return SavedRun(Plan(settings, events, clients), header.judge, header.broken, missing, header.origin)


def read_event(node: Node) -> Event:
    """An event: its name, and then numbers. After `QUORUM` comes the name that the event has for the quorum."""
    name, *rest = node.items() or [node]
    names = [name.text()]
    if names == [QUORUM] and rest:
        names.append(rest.pop(0).text())
    return *names, *(number.integer() for number in rest)


# ----------------------------------------------------------------------------------------------------------- replaying


def create(plan: judged_run.Plan) -> judged_run.JudgedRun:
    """The system that a plan is about, before its first event."""
    return Run(plan.settings, plan.clients) if isinstance(plan, Plan) else QuorumRun(plan.settings)


def anomalies_of(plan: Plan) -> str:
    """What clients see in a run that is not allowed."""
    return anomalies(perform(plan)[0])


def anomalies(cluster: ClusterWithClients) -> str:
    """What the clients of a cluster have seen that is not allowed."""
    return ", ".join(check_seen([*cluster.seen, read_all(cluster)], is_drained=False).forbidden)


def find_outcome(plan: Plan, saved: SavedRun) -> tuple[Plan, str]:
    """The possible events of a plan, and the anomalies that the clients see, or why the cluster does not converge."""
    if saved.judge == "convergence":
        return find_problem(plan, saved.missing)
    cluster, possible = perform(plan)
    return possible, anomalies(cluster)


def replay(saved: SavedRun, header: Header) -> Result | str:
    """Perform the events again. Returns what the spec says, or what clients see, or why it is stuck.

    Raises UserError at the first event that is impossible.
    """
    events = header.fields["events"].items()
    if saved.judge in ("clients", "convergence") and isinstance(saved.plan, Plan):
        possible, problem = find_outcome(saved.plan, saved)
        for place, event, done in zip(events, saved.plan.events, (*possible.events, None), strict=False):
            if event != done:
                place.refuse(IMPOSSIBLE)
        return problem
    run = create(saved.plan)
    for place, event in zip(events, saved.plan.events, strict=True):
        try:
            is_possible = all(part >= -1 for part in event if isinstance(part, int)) and run.perform(event)
        except SystemRefuses:
            break
        except (LookupError, TypeError, AssertionError):
            is_possible = False
        if not is_possible:
            place.refuse(IMPOSSIBLE)
    return run.result(run.judge())
