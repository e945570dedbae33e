"""Saves a failing run of the reference cluster, and reads it again.

A file has two parts. The settings and the events repeat the run, but only on a cluster that has the same events, which
`cluster_version` says. The `evidence` is in the terms of the specs and of histories, and is checked without any
cluster. docs/internals/reference-cluster.md lists the fields. An error names the first wrong place in a file.

Version 1 had the format name of counterexamples, and neither `cluster_version`, nor `origin`, nor evidence. Its runs,
and all of cluster version 1, are translated (`first_cluster`). Version 2 had no `violation`, and no events that settle.
Version 3 had no `checks`, and no requests of an outside client. Version 4 had only numbers as the keys of
applications. Version 5 did not say which logproof has written it.
"""

from __future__ import annotations

import json
from dataclasses import asdict, replace
from pathlib import Path
from typing import Final, NamedTuple, get_args

from logproof.checkers.counterexample import file_format
from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.host.files.format_versions import WRITER, fitting_today, format_version, header
from logproof.checkers.host.files.json_input import Node, read_json
from logproof.checkers.results.violation import CheckKind
from logproof.checkers.simulator.bugs import KNOWN_RUNS, OF_FUZZERS
from logproof.checkers.simulator.plan import Plan, Replay
from logproof.checkers.simulator.reproduce import HEALING_EVENTS, Failure, Phase, Search, checks_for
from logproof.checkers.simulator.saved import first_cluster
from logproof.checkers.simulator.saved.events import IMPOSSIBLE, read_step, step_as_json
from logproof.checkers.simulator.saved.evidence import evidence_of
from logproof.checkers.simulator.saved.old_properties import RETIRED, SPLIT_OFF, current_property
from logproof.checkers.simulator.saved.settings import read_quorum, read_system
from logproof.checkers.simulator.scenario import ALL_CHECKS, BROKER_CHECKS, Scenario
from logproof.checkers.simulator.simulation import Simulation

FORMAT: Final = "logproof-run"
VERSION: Final = 6
CLUSTER_VERSION: Final = 2
"""Raise it when saved settings or events would mean something else. Files of version 1 are of cluster version 1."""
KIND: Final = "cluster"
CHECKER_KINDS: Final = (*get_args(CheckKind), "quorum")
COMMON_FIELDS: Final = "format", "version", "kind", "verdict", "judge", "property", "settings", "events"
FIELDS: Final = {
    1: (*COMMON_FIELDS, "clients"),
    2: (*COMMON_FIELDS, "cluster_version", "origin", "trace", "history"),
    3: (*COMMON_FIELDS, "cluster_version", "origin", "trace", "history", "violation"),
    4: (*COMMON_FIELDS, "cluster_version", "origin", "trace", "history", "violation", "checks"),
    5: (*COMMON_FIELDS, "cluster_version", "origin", "trace", "history", "violation", "checks"),
    6: (*COMMON_FIELDS, "cluster_version", "origin", "trace", "history", "violation", "checks", WRITER),
}
"""The fields that a file of each version must have."""


class Origin(NamedTuple):
    """The options of `logproof simulate` that gave the run before it was shrunk."""

    seed: int
    events: int
    bug: str | None
    recipe: str | None
    subject: str = "cluster"
    set: tuple[str, ...] = ()


REQUIRED_ORIGIN_KEYS: Final = "seed", "events", "mutant", "recipe"
OPTIONAL_ORIGIN_KEYS: Final = "subject", "set"
ORIGIN_KEYS: Final = *REQUIRED_ORIGIN_KEYS, *OPTIONAL_ORIGIN_KEYS
"""The keys under which a file has the fields of `Origin`."""


class SavedRun(NamedTuple):
    """What can be read of a file without knowing the cluster that wrote it."""

    checker: str
    broken: str
    """The name of the property."""
    missing: tuple[int, ...]
    origin: Origin | None
    cluster_version: int
    fields: dict[str, Node]

    @fitting_today()
    def read_plan(self, *, requires_all_steps: bool = True) -> Plan:
        """The run, if its cluster version is the current one or the first. Raises DoesNotFit."""
        fields = self.fields
        settings = self.fields["settings"]
        if self.cluster_version == 1:
            return first_cluster.translate(fields, is_quorum=self.checker == "quorum")
        system = read_system(settings) if "cluster" in settings.mapping() else read_quorum(settings)
        plan = Plan(system, tuple(map(read_step, fields["events"].items())))
        if not requires_all_steps:
            return plan
        replay = Replay(Simulation(Scenario(system, checks=())).state)
        for event_node, step in zip(fields["events"].items(), plan.steps, strict=True):
            if not replay.take(step):
                event_node.refuse(IMPOSSIBLE)
            if (error := replay.run.scheduler.error) is not None:
                # The event may name something that doesn't exist. But a run may also end in an exception.
                if not isinstance(error, ValueError) and not self.ends_in_violation(plan, len(replay.steps)):
                    event_node.refuse(IMPOSSIBLE)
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
        if "checks" in self.fields and self.fields["checks"].value == "brokers":
            return Search(name, phases=(Phase.AT_AN_EVENT,), checks=BROKER_CHECKS)
        healing_events = HEALING_EVENTS if self.fields["version"].integer() < 3 else None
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
    write_atomically(path, to_json(failure, origin).encode())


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
        "origin": None if origin is None else dict(zip(ORIGIN_KEYS, origin, strict=True)),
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


def read_run(node: Node) -> SavedRun:
    """A file of any version. Raises UserError, which shows the place, the value, and what is right."""
    version = format_version(node, VERSION)
    is_version_1 = version == 1
    optional_fields = ("missing",) if is_version_1 else ("missing", "clients")
    fields = node.fields(FIELDS[version], optional_fields)
    fields["format"].require(file_format.FORMAT if is_version_1 else FORMAT)
    fields["kind"].require(KIND)
    fields["verdict"].require("violated")
    if fields["judge"].value not in CHECKER_KINDS:
        fields["judge"].refuse(f"must be one of {', '.join(CHECKER_KINDS)}")
    cluster_version = 1 if is_version_1 else fields["cluster_version"].integer()
    broken = fields["property"].text()
    if "checks" in fields and fields["checks"].value not in ("all", "brokers"):
        fields["checks"].refuse('must be "all" or "brokers"')
    if version < 3:
        has_brokers = not (isinstance(fields["settings"].value, dict) and "voters" in fields["settings"].value)
        broken = current_property(broken, has_brokers=has_brokers)
    if not broken:
        fields["property"].refuse("must name a property")
    missing = tuple(number.integer() for number in fields["missing"].items()) if "missing" in fields else ()
    origin = None if is_version_1 else read_origin(fields["origin"])
    return SavedRun(fields["judge"].text(), broken, missing, origin, cluster_version, fields)


def read_origin(node: Node) -> Origin | None:
    """The options that gave a run, if the file knows them."""
    if node.value is None:
        return None
    fields = node.fields(REQUIRED_ORIGIN_KEYS, OPTIONAL_ORIGIN_KEYS)
    bug, recipe = (None if fields[name].value is None else fields[name].text() for name in ("mutant", "recipe"))
    seed = fields["seed"].value  # seeds may have more than 64 bits
    subject = fields["subject"].text() if "subject" in fields else "cluster"
    sizes = tuple(text.text() for text in fields["set"].items()) if "set" in fields else ()
    if type(seed) is not int:
        seed = fields["seed"].integer()
    return Origin(seed, fields["events"].integer(), bug, recipe, subject, sizes)
