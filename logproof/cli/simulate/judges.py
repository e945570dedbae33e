"""`logproof simulate cluster --mutant all`: which judge finds which bug of the reference cluster.

Where random runs show clients nothing, a counterexample of the spec may.
"""

from __future__ import annotations

import json
from argparse import Namespace
from collections.abc import Iterator, Sequence

from logproof.checkers.quantity import quantity
from logproof.checkers.simulator.bugs import bug_names
from logproof.checkers.simulator.scenarios.schedules.judges import compare_judges
from logproof.cli.simulate.schedules import WIDTH, judge_counterexamples
from logproof.model.cluster.switches import Switches
from logproof.reports.text_table import Row, lines_of, widths_of

NOTHING = "nothing"


def run(arguments: Namespace) -> int:
    """Print the table. Returns 1 if some bug is found by neither judge."""
    seeds = range(arguments.seed, arguments.seed + arguments.seeds)
    rows = [judge_mutant(mutant, seeds) for mutant in bug_names("replication")]
    if arguments.json:
        print(json.dumps([dict(zip(("mutant", "spec", "clients"), row, strict=True)) for row in rows]))
    else:
        print("\n".join(table(rows, len(seeds))))
    return 1 if any(row[1:] == (NOTHING, NOTHING) for row in rows) else 0


def judge_mutant(mutant: str, seeds: Sequence[int]) -> tuple[str, str, str]:
    """A bug, and what each judge finds of it."""
    found = compare_judges(Switches(**{mutant: True}), seeds)
    spec, clients = (f"{said} (seed {seed})" if said else NOTHING for seed, said in (found.spec, found.clients))
    if clients == NOTHING:
        complaints = [row.complaint for row in judge_counterexamples(mutant) if row.complaint]
        clients = f"{', '.join(complaints[0].anomalies)} (counterexample)" if complaints else NOTHING
    return mutant, spec, clients


def table(rows: Sequence[tuple[str, str, str]], seeds: int) -> Iterator[str]:
    cells = [Row(("bug", "the spec refuses", "clients see")), *map(Row, rows)]
    yield from lines_of(cells, widths_of(cells, WIDTH), [str] * 3)
    yield ""
    for number, judge in ((1, "the spec refuses"), (2, "clients see")):
        missed = [row[0] for row in rows if row[number] == NOTHING]
        if missed:
            yield f"{judge} nothing in {quantity(seeds, 'run')} with {', '.join(missed)}"
