"""`logproof bugs`: the known bugs of Kafka and those that can be injected, with the commands that show them."""

import re
from argparse import ArgumentParser, Namespace
from dataclasses import asdict
from typing import Any

from logproof.checkers.results.verdict import UserError
from logproof.checkers.verify.model_checking import ExpectedViolation, options_for
from logproof.cli.injected_bugs import injected_bugs
from logproof.cli.report import Report, emit
from logproof.specs.catalogue import find_spec
from logproof.specs.catalogue.known_bug import KnownBug
from logproof.specs.catalogue.known_bugs import KNOWN_BUGS
from logproof.specs.language.instance import variants
from logproof.specs.language.nearest_names import hint_for
lazy from logproof.checkers.verify import catalogue

SOURCE_ID = re.compile(r"[A-Z]+-[0-9]+")
"""A source that can be asked for, such as KIP-279."""
SEEDS = 1000
"""How many random runs of a simulated system are tried at most. They end at the first that shows the bug."""


def add(parser: ArgumentParser) -> None:
    parser.add_argument(
        "id",
        nargs="?",
        metavar="BUG",
        help="an id such as R05, a source such as KIP-279, or an injected bug (default: all)",
    )


def run(arguments: Namespace) -> int:
    return emit(report_of(arguments.id), arguments)


def report_of(wanted: str | None) -> Report:
    """All bugs, those of a source, or a single one. Raises UserError."""
    bugs = {bug.id: bug for bug in (*KNOWN_BUGS, *injected_bugs())}
    if wanted is None:
        return Report(lines=lambda: map(summary, bugs.values()), json=lambda: list(map(as_json, bugs.values())))
    matching = [bug for bug in bugs.values() if wanted.upper() in bug.sources]
    if not matching and wanted not in bugs:
        matching = [bug for bug in bugs.values() if wanted in variants_that_show(bug)]
    if matching:
        return Report(lines=lambda: ["\n\n".join(map(explain, matching))], json=lambda: list(map(as_json, matching)))
    # Ids such as R05 may be typed in lower case. A name with an underscore is that of an injected bug.
    name = wanted if wanted in bugs or "_" in wanted else wanted.upper()
    if name not in bugs and "_" in name and (report := report_of_control(name)):
        return report
    if name not in bugs:
        sources = sorted({source for bug in bugs.values() for source in bug.sources if SOURCE_ID.fullmatch(source)})
        hint = hint_for(name, [*bugs, *sources], "there is no such bug; `logproof bugs` lists them")
        raise UserError(f"bugs {name}: {hint}")
    return Report(lines=lambda: [explain(bugs[name])], json=lambda: as_json(bugs[name]))


def report_of_control(name: str) -> Report | None:
    """A control that is built into its check, so that no option injects it. None if there is no such control."""
    pieces = (
        piece
        for check in catalogue.all_checks()
        for piece in check.evidence
        if name in piece.catches and piece.kind in "SM"
    )
    if (piece := next(pieces, None)) is None:
        return None
    title = f"A control of {piece.clause}, which {piece.subject}.{piece.property} must catch."
    command = f"logproof verify {piece.guarantee}"
    fields = {**asdict(KnownBug(name, title, title, sources=())), "commands": [command]}
    return Report(lines=lambda: [f"{name}: {title}", "", "To see it, run:", f"  {command}"], json=lambda: fields)


def variants_that_show(bug: KnownBug) -> list[str]:
    """The names that `explore --bug` has for a bug."""
    return [variant for _spec, variant in bug.demonstrated_by]


def summary(bug: KnownBug) -> str:
    explored = [f"explore {spec} --bug {name}" for spec, name in bug.demonstrated_by]
    simulated = [f"simulate {system} --bug {name}" for system, name in bug.simulated_by]
    shown_by = ", ".join(explored + simulated)
    return f"{bug.id}  {bug.title}\n     shown by: {shown_by or 'no command yet'}"


def explain(bug: KnownBug) -> str:
    """What goes wrong, where this is described, and the commands that demonstrate it."""
    sources = [f"Sources: {', '.join(bug.sources)}"] if bug.sources else []
    commands = [f"  {command}" for command in commands_for(bug)]
    shown = (
        ["To see it, run:", *commands] if commands else [f"No command shows it yet. {bug.reason_not_shown}".rstrip()]
    )
    lines = [f"{bug.id}: {bug.title}"]
    if bug.description != bug.title:
        lines += ["", bug.description]
    return "\n".join([*lines, *sources, "", *shown])


def commands_for(bug: KnownBug) -> list[str]:
    explored = [command_for(spec, variant) for spec, variant in bug.demonstrated_by]
    simulated = [f"logproof simulate {system} --bug {name} --seeds {SEEDS}" for system, name in bug.simulated_by]
    return explored + simulated


def command_for(spec_name: str, variant_name: str) -> str:
    """The command that explores a broken version of a spec and finds its first expected counterexample."""
    expect = variants(find_spec(spec_name))[variant_name].expects[0]
    options = options_for(ExpectedViolation(spec_name, variant_name, expect))
    return f"logproof explore {spec_name} --bug {variant_name}{options}"


def as_json(bug: KnownBug) -> dict[str, Any]:
    return {**asdict(bug), "commands": commands_for(bug)}
