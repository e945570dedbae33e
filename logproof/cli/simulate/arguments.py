"""The arguments of `logproof simulate` for runs of the reference cluster and of its controllers.

This module imports nothing that runs them, so that walks through a spec start without.
"""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from logproof.checkers.simulator.bugs import bug_names
from logproof.checkers.simulator.fault_recipes import FAULT_RECIPES
from logproof.checkers.simulator.options import EVENTS, SHRINK_BUDGET
from logproof.checkers.verdict import UserError

GROUP_MUTANTS = bug_names("groups")
CONTROLLER_MUTANTS = bug_names("controllers")
MUTANTS = bug_names("replication", "cluster", "controllers", "transactions", "share_groups")
ALL = "all"
"""In place of a bug: compare what the judges find of each bug of the replication."""


def add_cluster(parser: ArgumentParser) -> None:
    """Declare the arguments of runs of the cluster."""
    group = parser.add_argument_group("the reference cluster (logproof simulate cluster, controllers or groups)")
    group.add_argument("--seeds", type=int, default=1, metavar="N", help="run N seeds, from --seed on (1)")
    group.add_argument("--keep-going", action="store_true", help="run all seeds, and group those that go wrong")
    group.add_argument(
        "--recipe", metavar="NAME",
        help="answer a question about consumer groups, such as member-pauses (see `logproof recipes`); or, instead "
        f"of the faults that each seed draws, have one kind: {', '.join(FAULT_RECIPES)}",
    )  # fmt: skip
    group.add_argument("--html", type=Path, metavar="FILE", help="also draw a failing run or a recipe as a page")
    group.add_argument("--workers", type=int, default=1, metavar="N", help="share the seeds out to N processes (1)")
    group.add_argument("--executor", metavar="dask://HOST:PORT", help="share the seeds out to a Dask cluster")
    group.add_argument("--events", type=int, default=EVENTS, metavar="N", help=f"events of a run ({EVENTS})")
    group.add_argument(
        "--shrink-budget", type=int, default=SHRINK_BUDGET, metavar="N",
        help=f"perform about N events to shrink a failing run; 0 leaves it as it is ({SHRINK_BUDGET})",
    )  # fmt: skip
    group.add_argument(
        "--mutant", metavar="NAME",
        help=f"give the cluster a known bug, or compare the judges with {ALL}: {', '.join(MUTANTS)}; "
        f"those of `groups`: {', '.join(GROUP_MUTANTS)}",
    )  # fmt: skip
    group.add_argument(
        "--schedule", choices=("random", "counterexample", "cover"), default="random",
        help="where the events come from: random, counterexamples of the spec, or a cover of its state graph (random)",
    )  # fmt: skip


def refuse_below_one(arguments: Namespace, *names: str) -> None:
    for name in names:
        if getattr(arguments, name) < 1:
            raise UserError(f"--{name} {getattr(arguments, name)}: must be at least 1")
