"""`logproof replay` of a saved run: repeats it on the reference cluster, or judges the evidence in the file."""

from __future__ import annotations

import sys
from argparse import Namespace
from collections.abc import Callable

from logproof.checkers.files.atomic_write import refuse_unwritable
from logproof.checkers.files.json_input import Node
from logproof.checkers.quantity import quantity
from logproof.checkers.runs.saved import saved_run
from logproof.checkers.runs.saved.saved_evidence import judge_history, judge_trace
from logproof.checkers.runs.saved.saved_run import CLUSTER_VERSION, Header
from logproof.checkers.runs.shrinking import repeat as repeat_plan
from logproof.checkers.verdict import UserError, Violated
from logproof.specs.language.instance import Instance

Show = Callable[[Instance, Violated], None]


def replay_run(node: Node, arguments: Namespace, show: Show) -> int:
    """Returns 1 if the run still goes wrong in the same way, and otherwise 2."""
    header = saved_run.read_header(node)
    is_other = header.cluster_version not in (1, CLUSTER_VERSION)
    if not (is_other or arguments.evidence):
        return repeat(header, arguments, show)
    if arguments.save is not None:
        raise UserError(f"--save {arguments.save}: only a run that is repeated on the cluster can be saved again")
    if "trace" not in header.fields or header.fields["trace"].value is None:
        raise UserError(f"{node.file}: this run has no evidence; `replay {node.file} --save NEW` adds it")
    if is_other:
        versions = f"version {header.cluster_version} of the cluster, and this is version {CLUSTER_VERSION}"
        print(f"{node.file}: the events are for {versions}; only the evidence is judged", file=sys.stderr)
    return judge_evidence(header, show)


def repeat(header: Header, arguments: Namespace, show: Show) -> int:
    """Perform the events again."""
    refuse_unwritable(arguments.save)
    saved = saved_run.read_run(header)
    wrong = saved_run.replay(saved)
    seen = "" if wrong is None else wrong.step or wrong.problem
    if wrong is None or seen != saved.broken:
        return report_stale(header, seen)
    print(f"violated: {saved.broken}, after {quantity(len(saved.plan), 'event')}")
    if not wrong.step:
        print("\n".join(str(event) for event, _ in saved.plan.events))
    else:
        instance, trace = repeat_plan(saved.plan).explain()
        show(instance, Violated(wrong.step, trace, wrong.problem))
    if arguments.save is not None:
        saved_run.save(saved, arguments.save)
    return 1


def judge_evidence(header: Header, show: Show) -> int:
    """Judge the history if the clients found the violation, and otherwise the trace."""
    if header.judge == "clients":
        history = header.fields["history"]
        if (seen := judge_history(history)) != header.broken:
            return report_stale(header, seen)
        print(f"violated: {header.broken}, in the saved history of {quantity(len(history.items()), 'event')}")
        return 1
    judged = judge_trace(header.fields["trace"])
    if header.judge not in ("spec", "quorum") and not judged.problem:
        print(f"unknown: a trace can't show this ({header.broken}); these were its steps:")
        print("\n".join(str(entry.step) for entry in judged.trace.steps))
        return 2
    if (seen := judged.problem and judged.violated.broken) != header.broken or not seen:
        return report_stale(header, seen)
    print(f"violated: {header.broken}, after {quantity(judged.trace.depth, 'step')} of the saved trace")
    show(judged.instance, judged.violated)
    return 1


def report_stale(header: Header, seen: str) -> int:
    """Say what the judge finds instead of what the file claims. Returns 2."""
    file = header.fields["judge"].file
    print(f"{file}: no longer applies: the {header.judge} finds {seen or 'nothing wrong'}, not {header.broken}")
    return 2
