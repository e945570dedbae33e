"""Saves a failing run of the reference cluster, reads it again, and repeats it.

A file has two parts. The settings and the events repeat the run, but only on a cluster that has the same events, which
`cluster_version` says. The evidence (`saved_evidence`) is in the terms of the specs and of histories, and is judged
without any cluster. docs/reference-cluster.md lists the fields. Whoever edits a file is told the first wrong place.

Runs of the first cluster, which had one partition, are translated (`first_cluster`).
Version 1 had the format name of counterexamples, and neither `cluster_version`, nor `origin`, nor evidence.
"""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path
from typing import Final, NamedTuple

from logproof.checkers.counterexample import file_format
from logproof.checkers.files.atomic_write import write_atomically
from logproof.checkers.files.json_input import Node
from logproof.checkers.refinement.spec_judge import Wrong
from logproof.checkers.runs.cluster import ClusterRun
from logproof.checkers.runs.judged_run import IN_THE_END, Plan, Result, SystemRefuses
from logproof.checkers.runs.judges.client_history import events_of
from logproof.checkers.runs.saved import first_cluster
from logproof.checkers.runs.saved.saved_events import IMPOSSIBLE, event_as_json, read_event
from logproof.checkers.runs.saved.saved_evidence import trace_as_json
from logproof.checkers.runs.saved.saved_settings import read_quorum, read_system
from logproof.checkers.runs.shrinking import create, outcome_of, repeat, seen_at_once

FORMAT: Final = "logproof-run"
VERSION: Final = 2
CLUSTER_VERSION: Final = 2
"""Raise it when saved settings or events would mean something else. Files of version 1 are of cluster version 1."""
KIND: Final = "cluster"
JUDGES: Final = ("spec", "quorum", "clients", "convergence", "time", "rule", "journal")
FIELDS_OF_VERSION_1: Final = (
    "format", "version", "kind", "verdict", "judge", "property", "settings", "clients", "events",
)  # fmt: skip
FIELDS: Final = (
    *(name for name in FIELDS_OF_VERSION_1 if name != "clients"),
    "cluster_version",
    "origin",
    "trace",
    "history",
)


class Origin(NamedTuple):
    """The options of `logproof simulate` that gave the run before it was shrunk."""

    seed: int
    events: int
    mutant: str | None
    recipe: str | None
    subject: str = "cluster"
    set: tuple[str, ...] = ()


class SavedRun(NamedTuple):
    """A run that a judge refuses: the step that the spec does not allow, or the anomaly that a client sees."""

    plan: Plan
    judge: str
    broken: str
    missing: tuple[int, ...] = ()
    """The nodes without which the cluster does not converge."""
    origin: Origin | None = None


def saved_run_of(small: Result, origin: Origin | None = None) -> SavedRun:
    """A wrong run as it is saved."""
    wrong = small.wrong
    assert wrong is not None
    is_quorum = wrong.judge == "spec" and repeat(small.plan).refusing_judge().system == "quorum"
    return SavedRun(
        small.plan, "quorum" if is_quorum else wrong.judge, wrong.step or wrong.problem, wrong.missing, origin
    )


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


def to_json(run: SavedRun, *, has_evidence: bool = True) -> str:
    """The text of the file. The run is repeated to collect its evidence."""
    plan, again = run.plan, repeat(run.plan)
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
        "missing": run.missing,
        "events": [event_as_json(*event) for event in plan.events],
        "trace": trace_as_json(again.refusing_judge()) if has_evidence else None,
        "history": history_of(again)
        if has_evidence and run.judge == "clients" and isinstance(again, ClusterRun)
        else None,
    }
    return f"{lay_out(content)}\n"


def history_of(run: ClusterRun) -> list[object]:
    """What producers and consumers without a group saw, as the lines of a history. Times are in nanoseconds."""
    keys = {p: key for p, key in run.watchers.keys.items() if p in run.watchers.exact}
    return [
        {"process": event.process, "type": event.type, "f": event.function, "value": event.value, "time": now * 10**6}
        for now, event in events_of([*run.system.seen, *run.read_all()], keys)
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
    return json.dumps(value, default=lambda member: member.value)


# ------------------------------------------------------------------------------------------------------------- reading


def read_header(node: Node) -> Header:
    """The header of a file of any version. Raises UserError, which shows the place, the value, and what is right."""
    found = node.mapping()
    is_first = "format" in found and found["format"].value == file_format.FORMAT
    if "version" in found and found["version"].integer() > VERSION:
        found["version"].refuse(f"a newer logproof has written this file; this one reads versions up to {VERSION}")
    found = node.fields(
        FIELDS_OF_VERSION_1 if is_first else FIELDS, ("missing",) if is_first else ("missing", "clients")
    )
    right = (file_format.FORMAT, 1) if is_first else (FORMAT, VERSION)
    for name, value in zip(FIELDS, (*right, KIND, "violated"), strict=False):
        found[name].require(value)
    if found["judge"].value not in JUDGES:
        found["judge"].refuse(f"must be one of {', '.join(JUDGES)}")
    origin, cluster_version = (
        (None, 1) if is_first else (read_origin(found["origin"]), found["cluster_version"].integer())
    )
    return Header(found["judge"].text(), found["property"].text(), origin, cluster_version, found)


def read_origin(node: Node) -> Origin | None:
    """The options that gave a run, if the file knows them."""
    if node.value is None:
        return None
    found = node.fields(Origin._fields[:4], Origin._fields[4:])
    mutant, recipe = (None if found[name].value is None else found[name].text() for name in ("mutant", "recipe"))
    seed = found["seed"].value  # seeds may have more than 64 bits
    subject = found["subject"].text() if "subject" in found else "cluster"
    sizes = tuple(text.text() for text in found["set"].items()) if "set" in found else ()
    return Origin(
        seed if type(seed) is int else found["seed"].integer(),
        found["events"].integer(),
        mutant,
        recipe,
        subject,
        sizes,
    )


def read_run(header: Header) -> SavedRun:
    """The run in a file whose cluster version is the present one or the first. Raises UserError like `read_header`."""
    found, settings = header.fields, header.fields["settings"]
    missing = tuple(number.integer() for number in found["missing"].items()) if "missing" in found else ()
    if header.cluster_version == 1:
        plan = first_cluster.translate(found, is_quorum=header.judge == "quorum")
    else:
        system = read_system(settings) if "cluster" in settings.mapping() else read_quorum(settings)
        plan = Plan(system, tuple(map(read_event, found["events"].items())))
        run = create(system, has_specs=False)
        for place, (event, now) in zip(found["events"].items(), plan.events, strict=True):
            try:
                is_possible = run.refusal is not None or run.perform(event, now)
            except SystemRefuses:
                break
            except (LookupError, TypeError, AttributeError, AssertionError):
                is_possible = False
            if not is_possible:
                place.refuse(IMPOSSIBLE)
    return SavedRun(plan, header.judge, header.broken, missing, header.origin)


def replay(saved: SavedRun) -> Wrong | None:
    """Perform the events again, and if need be a time without faults. Returns what the judge of the run finds."""
    if saved.judge not in IN_THE_END:
        return repeat(saved.plan).judge()
    at_once = seen_at_once(saved.plan)[1] if saved.judge == "clients" else None
    if at_once is not None and at_once.problem == saved.broken:
        return at_once
    return outcome_of(saved.plan, saved.missing)[1] or at_once
