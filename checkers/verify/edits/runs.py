"""Runs fuzzers on a rewritten model, in a process of its own. Such runs are never evidence."""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import redirect_stdout
from itertools import count
from typing import Final, NamedTuple

import msgspec

from logproof.checkers.host.time_limit import TimeIsUp, time_limit
from logproof.checkers.search.seeds import run_seed
from logproof.checkers.search.table import Entry
from logproof.checkers.search.turns import Candidate, Turns
from logproof.checkers.verify.edits.edit import Span
from logproof.checkers.verify.edits.probes import Probe
from logproof.checkers.verify.edits.rewriting import RewrittenModel
lazy from logproof.checkers.reference.fuzzers import FUZZERS

SECONDS_OF_A_RUN_MAX: Final = 60
DOES_NOT_END: Final = f"does not end within {SECONDS_OF_A_RUN_MAX} s"
"""Such a run ends its search, since the next fuzzer would take as long."""
FAILURES_MAX: Final = 4
"""Each is of another fuzzer."""
WORTH_OF_A_CALL: Final = 0.1
"""For the share of a fuzzer: a run that only calls a changed function, beside one that reaches a new statement."""


class Failure(NamedTuple):
    """A run that has violated a property, has raised an error, or has not ended."""

    fuzzer: str
    seed: int
    problem: str


class Task(msgspec.Struct, frozen=True):
    """A version of the model, and the runs to take with it."""

    sources: dict[str, bytes]
    """The files to rewrite, and those that differ from the files on the disk."""
    constants: list[tuple[Span, int]] = []
    """If they are given, the runs are of the small scale. Otherwise they end when all probes are reached."""
    probes: list[Probe] = []
    shares: dict[str, float] = {}
    """The fuzzers, each with the expected share of its runs that reach the edit."""
    budget: int = 0
    repeated: list[Failure] = []
    """Runs to take in place of a search."""


class Findings(msgspec.Struct):
    """What the runs of a task have shown."""

    reached: set[int] = set()
    """The indexes of the probes."""
    failures: list[Failure] = []
    shares: dict[str, float] = {}
    """Those of the task, corrected by its runs."""
    error: str = ""
    """Why the process has ended early."""


def run_in_new_process(task: Task, seconds_max: float | None) -> Findings:
    """Do a task. The process is no copy of another one, since it must import the model anew."""
    try:
        process = subprocess.run(  # noqa: S603 - it is this Python with this module
            [sys.executable, "-P", "-m", __name__],
            input=msgspec.msgpack.encode(task),
            capture_output=True,
            check=False,
            timeout=seconds_max,
            env=os.environ | {"PYTHONPATH": os.pathsep.join(map(os.path.abspath, sys.path))},
        )
    except subprocess.TimeoutExpired:
        return Findings(error="the time of --max-seconds is up")
    if process.returncode != 0:
        last_line = process.stderr.decode(errors="replace").strip().rpartition("\n")[2]
        return Findings(error=last_line or f"the process has ended with exit code {process.returncode}")
    return msgspec.msgpack.decode(process.stdout, type=Findings)


# ------------------------------------------------------------------------------------------------- in the new process


def run_task(task: Task) -> Findings:
    model = RewrittenModel(task.sources, task.probes, dict(task.constants))
    model.install()
    if task.repeated:
        return Findings(failures=[new for old in task.repeated for new in failures_of(FUZZERS[old.fuzzer], old.seed)])
    step = 2 if task.constants else 1  # even seeds have the small scale
    candidates = [Candidate(FUZZERS[name], count(0, step), share) for name, share in task.shares.items()]
    return search(task, candidates, model.reached)


def search(task: Task, candidates: list[Candidate], reached: set[int]) -> Findings:
    """Take runs, mostly of the fuzzers that reach the new statements. The model adds its probes to `reached`."""
    findings = Findings(reached=set(reached))  # what has run during the imports
    turns = Turns(list(candidates), task.budget)
    worths = dict(task.shares)
    for candidate, seed in turns:
        reached.clear()
        if failures := list(failures_of(candidate.entry, seed)):
            findings.failures += failures
            turns.candidates.remove(candidate)
        findings.reached |= reached
        has_reached_statement = any(not task.probes[index].is_function for index in reached)
        worths[candidate.entry.name] += 1 if has_reached_statement else WORTH_OF_A_CALL * bool(reached)
        candidate.share = worths[candidate.entry.name] / (candidate.runs + 1)
        is_done = not task.constants and len(findings.reached) == len(task.probes)
        has_hung = any(failure.problem == DOES_NOT_END for failure in failures)
        if is_done or has_hung or len(findings.failures) == FAILURES_MAX:
            break
    findings.shares = {candidate.entry.name: candidate.share for candidate in candidates}
    return findings


def failures_of(entry: Entry, seed: int) -> Iterator[Failure]:
    """The failure of a run, if it has one."""
    try:
        with time_limit(SECONDS_OF_A_RUN_MAX):
            violation = run_seed(entry.with_bug(), seed)[0].violation
        problem = "" if violation is None else f"violates {violation}"
    except TimeIsUp:
        problem = DOES_NOT_END
    except Exception as error:  # noqa: BLE001 - a check may be unable to read what a wrong model has done
        problem = f"raises {error!r}"
    if problem:
        yield Failure(entry.name, seed, problem.partition("\n")[0])


def main() -> None:
    task = msgspec.msgpack.decode(sys.stdin.buffer.read(), type=Task)
    with redirect_stdout(sys.stderr):  # the edit may print
        findings = run_task(task)
    sys.stdout.buffer.write(msgspec.msgpack.encode(findings))


if __name__ == "__main__":
    main()
