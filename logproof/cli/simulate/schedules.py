"""`logproof simulate counterexamples` and `cover`: runs of the reference cluster whose events come from its spec.

A schedule is a counterexample of the spec from the gallery, or one of the walks that cover the spec's state graph.
"""

from argparse import Namespace
from collections.abc import Iterator
from dataclasses import dataclass, fields

from logproof.checkers.host.clock import now
from logproof.checkers.reference.replication.schedules.client_check import ClientProblem, problem_after
from logproof.checkers.reference.replication.schedules.counterexamples import Followed, follow
from logproof.checkers.reference.replication.schedules.state_cover import SMALL, explore_and_cover
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import UserError, VerdictName
from logproof.checkers.simulator.bugs import bug_names, bugs_of
from logproof.cli.injected_bugs import refuse_unknown_bug
from logproof.cli.report import Report, emit, print_text
from logproof.cli.simulate.run_report import report_violation
from logproof.model.cluster.switches import NO_BUGS, Switches
from logproof.reports.gallery.variants import current_names, entry_of
from logproof.reports.text_table import ruled_table
from logproof.specs.language.instance import at
from logproof.specs.replication.small import messages as protocol

WIDTH = 120


@dataclass(frozen=True, slots=True)
class CheckedSchedule:
    """A counterexample of the spec, and what the checkers say of clusters that follow it."""

    bug: str
    breaks: str
    steps: int
    refused_action: str
    with_bug: Followed
    without_bug: Followed
    problem: ClientProblem | None
    """What clients of the cluster with the bug see afterwards."""


def run(arguments: Namespace) -> int:
    refuse_unknown_bug(arguments.bug, bug_names("replication"))
    if arguments.subcommand == "cover":
        return run_cover(arguments, bugs_of(arguments.bug).cluster)
    return run_counterexamples(arguments)


def run_counterexamples(arguments: Namespace) -> int:
    """Let clusters follow the counterexamples of a bug, or of all bugs. Returns 0 if all find what they should."""
    rows = list(check_counterexamples(arguments.bug))
    if not rows:
        raise UserError(f"--bug {arguments.bug}: the spec has no counterexample of it; try `logproof simulate cluster`")
    report = Report(
        verdict="holds" if all(is_as_expected(row) for row in rows) else "violated",
        lines=lambda: table(rows),
        json=lambda: [as_json(row) for row in rows],
    )
    return emit(report, arguments)


def check_counterexamples(bug: str | None) -> Iterator[CheckedSchedule]:
    """The counterexamples in the gallery of bugs that the cluster can have."""
    cluster_bugs = {switch.name for switch in fields(Switches)}
    for entry in current_names(protocol.SPEC.name):
        name = entry.split("-")[1]
        if name not in cluster_bugs or bug not in (None, name):
            continue
        found = entry_of(entry)
        instance = found.instance
        trace = found.violated.trace
        with_bug = follow(instance, trace, Switches(**{name: True}))
        without_bug = follow(instance, trace, NO_BUGS)
        refused = trace.steps[with_bug.refused_step - 1].step.action
        problem = problem_after(with_bug.plan)
        yield CheckedSchedule(name, found.violated.broken, trace.depth, refused, with_bug, without_bug, problem)


def is_as_expected(row: CheckedSchedule) -> bool:
    """Whether the spec finds the bug at the step that it refuses, and finds nothing without the bug."""
    violation = row.with_bug.violation
    is_found = violation is not None and violation.event == row.with_bug.refused_step
    return is_found and row.without_bug.violation is None and problem_after(row.without_bug.plan) is None


def table(rows: list[CheckedSchedule]) -> Iterator[str]:
    yield "Clusters with a known bug follow a counterexample of the spec with the same bug."
    yield ""
    header = "bug", "property that breaks", "steps", "first wrong step", "late", "what clients see"
    yield from ruled_table([header, *map(cells_of, rows)], WIDTH)
    yield ""
    yield "first wrong step: the one that the spec without the bug refuses"
    yield "late: how many events later the spec finds the bug in the cluster"
    seen = {row.bug for row in rows if row.problem}
    for bug in dict.fromkeys(row.bug for row in rows if row.bug not in seen):
        yield f"gap: clients see nothing of {bug}"
    unexpected = [row for row in rows if not is_as_expected(row)]
    yield from (f"not as expected: {row.bug}, {row.breaks}" for row in unexpected)
    if not unexpected:
        yield "A cluster without the bug leaves each counterexample at the first wrong step. No check fails."


def cells_of(row: CheckedSchedule) -> tuple[str, ...]:
    violation = row.with_bug.violation
    refused = row.with_bug.refused_step
    problem = row.problem
    late = "not found" if violation is None else str(violation.event - refused)
    seen = f"{', '.join(problem.anomalies)}, if broker {problem.elected} is elected" if problem else "nothing"
    return row.bug, row.breaks, str(row.steps), f"{refused}: {row.refused_action}", late, seen


def as_json(row: CheckedSchedule) -> dict[str, object]:
    violation = row.with_bug.violation
    violation_without_bug = row.without_bug.violation
    problem = row.problem
    return {
        "mutant": row.bug,
        "breaks": row.breaks,
        "steps": row.steps,
        "refused_step": row.with_bug.refused_step,
        "found_at": violation and violation.event,
        "found_step": violation and violation.step,
        "clients": list(problem.anomalies) if problem else None,
        "found_without_bug": violation_without_bug and violation_without_bug.step,
    }


def run_cover(arguments: Namespace, switches: Switches) -> int:
    """Let clusters take every step of a small state graph. Returns 1 if one goes wrong."""
    started = now()
    cover = explore_and_cover(at(protocol.SPEC, **SMALL))
    result = cover.run(switches)
    violation = result.violation
    graph = f"{quantity(cover.graph.nodes, 'state')} and {quantity(cover.graph.edges, 'step')}"
    print_text(
        arguments,
        f"a state graph of {graph}, covered by {quantity(len(cover.schedules.ends), 'schedule')}",
        f"the cluster took {quantity(result.steps, 'step')} in {now() - started:.0f} s",
    )
    if violation is None:
        refused = quantity(result.refused, "event")
        print_text(arguments, f"it did the same as the spec in each, and refused {refused} as the spec does")
    else:
        assert result.plan is not None
        print_text(arguments, f"violated by a schedule of {quantity(len(result.plan), 'event')}")
        report_violation(result.plan, violation, arguments)
    verdict: VerdictName = "violated" if violation else "holds"
    figures = {"states": cover.graph.nodes, "edges": cover.graph.edges, "steps": result.steps}
    summary = {
        "step": violation and violation.step,
        "problem": violation and violation.found,
        "refused": result.refused,
    }
    return emit(Report(verdict=verdict, json=lambda: {"verdict": verdict, **figures, **summary}), arguments)
