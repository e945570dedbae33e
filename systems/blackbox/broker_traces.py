"""`logproof verify --start --spec`: the check of the steps that the brokers have logged while the scripts ran."""

import os
import shlex
import shutil
from collections.abc import Sequence
from itertools import filterfalse
from pathlib import Path
from typing import NamedTuple

from logproof.checkers.host.files.atomic_write import explained_errors
from logproof.checkers.host.files.outputs import numbered_names
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import UserError
from logproof.systems.blackbox.expected import NOT_CHECKED, TRACE, Entry, Expected
from logproof.systems.blackbox.suite import Verdict
from logproof.systems.faults.node_traces import NodeTrace
from logproof.systems.traces.api import trace_instances
from logproof.systems.traces.check import check_logged
from logproof.systems.traces.reading.files import read_files
from logproof.systems.traces.report import trace_lines
from logproof.systems.traces.results import TraceOptions, TraceResult


class CheckedTraces(NamedTuple):
    """A verdict, and the command that checks the saved traces again; none if they hold."""

    verdict: Verdict
    command: str = ""


class TraceCheck:
    """What the user has asked for. It is made before the brokers start, so that a wrong name costs no run."""

    def __init__(self, specs: Sequence[str], expected: Expected, folder: Path) -> None:
        """Traces that don't hold are saved in `folder`. Raises UserError for an unknown spec."""
        self._specs = specs
        self._instances = trace_instances(specs)
        self._accepted = [
            entry.detail for entry in expected if entry.guarantee == TRACE and entry.detail != NOT_CHECKED
        ]
        self._folder = next(filterfalse(os.path.lexists, numbered_names(folder)))
        """A new folder, since nothing tells the copy of a node's trace from a file of the user's."""

    def run(self, traces: Sequence[NodeTrace]) -> CheckedTraces:
        """Check the traces of nodes that have ended. One that can't be read costs only this verdict."""
        files = [trace.path for trace in traces]
        try:
            for trace in traces:
                trace.require_whole()
            options = TraceOptions(expected_failures=self._accepted)
            verdict = verdict_on(check_logged(read_files(files, self._instances), self._instances, options))
        except UserError as error:
            verdict = Verdict(TRACE, NOT_CHECKED, str(error))
        if verdict.status == "holds":
            return CheckedTraces(verdict)
        command = self._save(files)
        reason = verdict.reason.replace(str(files[0].parent), str(self._folder))
        reason += f"\nThe whole trace: {command}"
        return CheckedTraces(Verdict(TRACE, verdict.status, reason, entries=verdict.entries), command)

    def _save(self, files: Sequence[Path]) -> str:
        """Returns the command that checks the copies, or why there is none."""
        try:
            with explained_errors(self._folder):
                self._folder.mkdir(parents=True, exist_ok=True)
                copies = [str(shutil.copy(file, self._folder)) for file in files]
        except UserError as error:
            return f"# {error}"
        options = [word for spec in self._specs for word in ("--spec", spec)]
        if self._accepted:
            options += ["--expected-failures", ",".join(self._accepted)]
        return shlex.join(["logproof", "check", *copies, *options])


def verdict_on(result: TraceResult) -> Verdict:
    if result.verdict == "holds":
        summary = "; ".join(f"{one.spec} allows {quantity(one.steps, 'step')}" for one in result.specs)
        return Verdict(TRACE, "holds", "\n".join([summary, *trace_lines(result)]))
    failed = [one for one in result.specs if one.verdict == result.verdict]
    details = list(trace_lines(TraceResult(tuple(one for one in result.specs if one.verdict != "holds"))))
    if result.verdict != "violated":
        return Verdict(TRACE, NOT_CHECKED, "\n".join([f"no verdict of {failed[0].spec}", *details]))
    rules = dict.fromkeys(mismatch.rule for one in failed for mismatch in one.violations)
    summary = ", ".join(filter(None, rules)) or f"{failed[0].spec} does not allow a step"
    entries = tuple(Entry(TRACE, rule) for rule in rules if rule)
    return Verdict(TRACE, "violated", "\n".join([summary, *details]), entries=entries)
