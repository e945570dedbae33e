"""`logproof bugs`: lists the known bugs of Kafka, and the command that demonstrates each."""

from __future__ import annotations

import json
from argparse import ArgumentParser, Namespace
from dataclasses import asdict
from difflib import get_close_matches
from typing import Any

from logproof.checkers.evidence.model_checking import ExpectedViolation, options_for
from logproof.checkers.verdict import UserError
from logproof.specs.catalogue import find_spec
from logproof.specs.known_bug import KnownBug
from logproof.specs.known_bugs import KNOWN_BUGS
from logproof.specs.language.instance import variants

SEEDS = 100
"""So many random runs of a simulated system are tried at most. They end at the first that shows the bug."""


def add(parser: ArgumentParser) -> None:
    parser.add_argument("id", nargs="?", help="the id of a bug, such as R05; without it, all are listed")
    parser.add_argument("--json", action="store_true", help="print JSON")


def run(arguments: Namespace) -> int:
    if arguments.id is None:
        if arguments.json:
            print(json.dumps([as_json(bug) for bug in KNOWN_BUGS]))
            return 0
        for bug in KNOWN_BUGS:
            shown_by = (
                ", ".join(f"{subject} {name}" for subject, name in (*bug.demonstrated_by, *bug.simulated_by))
                or "no command yet"
            )
            print(f"{bug.id}  {bug.title}\n     shown by: {shown_by}")
        return 0
    bug = find_bug(arguments.id)
    print(json.dumps(as_json(bug)) if arguments.json else explain(bug))
    return 0


def find_bug(bug_id: str) -> KnownBug:
    """Find a bug by its id, ignoring case. Raises UserError, with similar ids, if there is none."""
    bugs = {bug.id: bug for bug in KNOWN_BUGS}
    wanted = bug_id.upper()
    if wanted not in bugs:
        near = ", ".join(get_close_matches(wanted, bugs, cutoff=0.5))
        hint = f"did you mean {near}?" if near else "`logproof bugs` lists all ids"
        raise UserError(f"there is no known bug {bug_id!r}; {hint}")
    return bugs[wanted]


def explain(bug: KnownBug) -> str:
    """What goes wrong, where this is described, and the commands that demonstrate it."""
    sources = [f"Sources: {', '.join(bug.sources)}"] if bug.sources else []
    commands = [f"  {command}" for command in commands_for(bug)]
    shown = (
        ["To see it, run:", *commands] if commands else [f"No command shows it yet. {bug.reason_not_shown}".rstrip()]
    )
    return "\n".join([f"{bug.id}: {bug.title}", "", bug.description, *sources, "", *shown])


def commands_for(bug: KnownBug) -> list[str]:
    explored = [command_for(spec, variant) for spec, variant in bug.demonstrated_by]
    simulated = [f"logproof simulate {system} --mutant {name} --seeds {SEEDS}" for system, name in bug.simulated_by]
    return explored + simulated


def command_for(spec_name: str, variant_name: str) -> str:
    """The command that explores a broken version of a spec and finds its first expected counterexample."""
    spec = find_spec(spec_name)
    expect = variants(spec)[variant_name].expects[0]
    ablations = {ablation.name for ablation in spec.ablations}
    option = "--ablate" if variant_name in ablations else "--variant"
    options = options_for(ExpectedViolation(spec_name, variant_name, expect))
    return f"logproof explore {spec_name} {option} {variant_name}{options}"


def as_json(bug: KnownBug) -> dict[str, Any]:
    return {**asdict(bug), "commands": commands_for(bug)}
