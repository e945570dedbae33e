"""`logproof prove SPEC --steps N`: search all traces of up to N steps with Z3, and try to prove longer ones.

The verdict is "violated" with a shortest counterexample, "holds" if k-induction proves the properties for traces of any
length, and "unknown" if no trace of up to N steps breaks them but longer ones might.
"""

from __future__ import annotations

import json
from argparse import ArgumentParser, Namespace
from pathlib import Path
from typing import Any

from logproof.checkers.clock import now
from logproof.checkers.counterexample.file_format import from_violation, save
from logproof.checkers.files.atomic_write import refuse_unwritable
from logproof.checkers.prove.induction.bounded import BoundedResult, SafetyProperties, k_induction
from logproof.checkers.quantity import quantity
from logproof.checkers.verdict import EXIT_CODES, Holds, UserError, Violated
from logproof.cli.explore import INTERRUPTED, draw_violation, json_head, require_positive, title
from logproof.cli.interruption import on_interrupt
from logproof.cli.spec_arguments import add_version, instance_of
from logproof.specs.language.instance import FIXED, Instance
from logproof.specs.renamed_properties import current_property


def add(parser: ArgumentParser) -> None:
    group = parser.add_argument_group(
        "all traces of a spec up to a length",
        "With --steps, NAME is a spec (see `logproof list`) or path/to/own_spec.py:SPEC. The verdict is `holds` if "
        "k-induction proves the properties for traces of any length, and `unknown` if it does not, but no trace of up "
        "to N steps breaks them.",
    )
    group.add_argument("--steps", type=int, metavar="N", help="search all traces of up to N steps with Z3")
    add_version(group)
    group.add_argument(
        "--invariant", "--property", action="append", default=[], dest="properties", metavar="NAME",
        help="check only this invariant or step property; repeatable",
    )  # fmt: skip
    group.add_argument(
        "--save", type=Path, metavar="FILE", help="save the counterexample to FILE for `logproof replay`"
    )
    group.add_argument("--full", action="store_true", help="draw whole states, not only what changes")


def refuse_options_without_steps(arguments: Namespace) -> None:
    """Raise UserError for an option that needs --steps."""
    given = {
        "--variant": arguments.variant != FIXED,
        "--ablate": arguments.ablate,
        "--set": arguments.set,
        "--property": arguments.properties,
        "--save": arguments.save,
        "--full": arguments.full,
    }
    for option, is_given in given.items():
        if is_given:
            raise UserError(f"{option} can be used only with --steps")


def run(arguments: Namespace) -> int:
    """Search all traces. Returns 0 if the properties hold, 1 if one is violated, and 2 if this is unknown."""
    if len(arguments.names) != 1:
        raise UserError(f"--steps needs one spec, not {len(arguments.names)}: logproof prove SPEC --steps N")
    if arguments.deep:
        raise UserError("--deep can't be used with --steps")
    refuse_unwritable(arguments.save)
    arguments.subject = arguments.names[0]
    steps_max = require_positive("--steps", arguments.steps)
    instance = instance_of(arguments)
    properties = select_properties(instance, arguments.properties)
    started, searched = now(), [-1]

    def describe(result: BoundedResult) -> str:
        seconds = now() - started
        if arguments.json:
            return json.dumps(as_json(arguments, instance, result) | {"seconds": round(seconds, 6)})
        return as_text(arguments, instance, result, seconds)

    on_interrupt(lambda: describe(BoundedResult(INTERRUPTED, searched[-1], None, 0)))
    result = k_induction(instance, properties, steps_max, progress=searched.append)
    if isinstance(result.verdict, Violated) and arguments.save is not None:
        save(from_violation(instance, result.verdict, arguments.subject), arguments.save)
    print(describe(result))
    return EXIT_CODES[result.verdict.verdict]


def select_properties(instance: Instance, names: list[str]) -> SafetyProperties:
    """The invariants and step properties that are named; all of them without names. Raises UserError."""
    spec = instance.spec
    known = [p.__name__ for p in (*spec.invariants, *spec.step_properties)]
    names = [current_property(name, known) for name in names]
    for name in names:
        if name not in known:
            raise UserError(f"{spec.name} has no invariant or step property {name!r}; it has {', '.join(known)}")
    wanted = names or known
    return SafetyProperties(
        tuple(p for p in spec.invariants if p.__name__ in wanted),
        tuple(p for p in spec.step_properties if p.__name__ in wanted),
    )


def as_text(arguments: Namespace, instance: Instance, result: BoundedResult, seconds: float) -> str:
    """The result for people, with the counterexample if there is one."""
    lines = title(instance)
    if isinstance(result.verdict, Violated):
        steps = quantity(result.verdict.trace.depth, "step")
        lines.append(f"violated: {result.verdict.broken}, by a counterexample of {steps}")
    elif isinstance(result.verdict, Holds):
        lines.append(f"holds after any number of steps, by induction over {quantity(result.k or 0, 'state')} in a row")
    else:
        lines.append(f"unknown: {result.verdict.reason}")
    searched = f"all traces of up to {quantity(result.steps, 'step')}" if result.steps >= 0 else "no trace"
    lines.append(f"searched {searched} in {seconds:.2f} s")
    if isinstance(result.verdict, Violated):
        lines += draw_violation(arguments, instance, result.verdict)
    return "\n".join(lines)


def as_json(arguments: Namespace, instance: Instance, result: BoundedResult) -> dict[str, Any]:
    violated = isinstance(result.verdict, Violated)
    return json_head(instance, result.verdict) | {
        "steps": result.steps,
        "k": result.k,
        "paths": result.paths,
        "saved": str(arguments.save) if violated and arguments.save is not None else None,
    }
