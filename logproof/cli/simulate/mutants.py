"""`--mutant all` for groups and controllers: which judge finds each known bug, and after how many random runs.

The first run that shows a bug is shrunk, and the table has the number of events that suffice.
"""

from __future__ import annotations

import ast
import json
import re
from argparse import Namespace
from collections.abc import Sequence
from functools import cache, partial
from inspect import getsource
from itertools import pairwise
from typing import NamedTuple

from logproof.checkers.quantity import quantity
from logproof.checkers.simulator.bugs import NO_BUGS, PARTS, PROFILES, bug_names, bugs_of
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import simulate
from logproof.checkers.simulator.shrink import shrink
from logproof.cli.simulate.shared_seeds import share_out
from logproof.reports.text_table import Row, lines_of

JUDGES = {
    "spec": "the spec",
    "journal": "the spec",
    "clients": "clients",
    "convergence": "it never recovers",
    "time": "a time limit",
    "rule": "a rule",
    "service": "a rule",
}
HEADINGS = ("bug", "published as", "found by", "runs", "events", "what is wrong")
WIDTHS = max(map(len, PARTS)), 22, max(map(len, JUDGES.values())), 4, 6, 40
"""The widths of the columns. The table is printed line by line, so they don't depend on what is found."""
PUBLISHED = re.compile(r"\(([^()]*)\)\.$")
"""Where the description of a bug names its source."""


class Found(NamedTuple):
    """How a known bug was found."""

    mutant: str
    published_as: str
    judge: str
    runs: int
    """How many runs it took, the last of which shows the bug."""
    events: int
    """How many events suffice."""
    problem: str


def run(arguments: Namespace) -> int:
    """Print a row for each bug as soon as it is found. Returns 1 if some bug is not found."""
    look = partial(
        find,
        seeds=range(arguments.seed, arguments.seed + arguments.seeds),
        events=arguments.events,
        budget=arguments.shrink_budget,
    )
    mutants = bug_names(arguments.subject)
    known, missed = list[Found](), list[str]()
    if not arguments.json:
        print(*lines_for(), sep="\n", flush=True)
    for mutant, found in zip(mutants, share_out(look, mutants, arguments), strict=True):
        if found is None:
            missed.append(mutant)
        else:
            known.append(found)
            if not arguments.json:
                print(*lines_for(*found), sep="\n", flush=True)
    if arguments.json:
        print(json.dumps({"found": [result._asdict() for result in known], "missed": missed}))
    elif missed:
        print(f"nothing is wrong in {quantity(arguments.seeds, 'run')} with {', '.join(missed)}")
    return 1 if missed else 0


def lines_for(*cells: object) -> list[str]:
    """The header of the table, or without it the lines of a row."""
    rows = [Row(HEADINGS), *([Row(tuple(map(str, cells)))] if cells else [])]
    return lines_of(rows, WIDTHS, [str] * len(HEADINGS))[2 if cells else 0 :]


def find(mutant: str, seeds: Sequence[int], events: int, budget: int) -> Found | None:
    """Run a system with a known bug until a judge finds something. None if all runs are right."""
    for number, seed in enumerate(seeds, 1):
        result = simulate(seed, RunOptions(PROFILES[mutant], bugs_of(mutant), events)).result
        if (violation := result.violation) is not None and result.plan is not None:
            small = shrink(result.plan, violation, budget)
            published, count = sources(PARTS[mutant]).get(mutant, ""), len(result.plan if small is None else small.plan)
            return Found(mutant, published, JUDGES[violation.check], number, count, violation.property)
    return None


@cache
def sources(part: str) -> dict[str, str]:
    """The issue, KIP or release in which each bug was seen, if its description names one."""
    (switches,) = ast.parse(getsource(type(getattr(NO_BUGS, part)))).body
    assert isinstance(switches, ast.ClassDef)
    found = dict[str, str]()
    for switch, text in pairwise(switches.body):
        if isinstance(switch, ast.AnnAssign) and isinstance(text, ast.Expr):
            source = PUBLISHED.search(str(ast.literal_eval(text.value)))
            found[ast.unparse(switch.target)] = source[1] if source else ""
    return found
