"""`logproof simulate`: random walks through a spec, or random runs of a reference system."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from importlib import import_module

from logproof.cli.simulate import arguments as simulated
from logproof.cli.simulate import random_walks
from logproof.cli.simulate.used_options import RUNS, refuse_unused


def add(parser: ArgumentParser) -> None:
    random_walks.add(parser)
    simulated.add_cluster(parser)


def run(arguments: Namespace) -> int:
    """Run the system that is named in place of a spec, or else walk through the spec.

    What runs systems is imported only then.
    """
    refuse_unused(arguments, add)
    if arguments.subject not in RUNS:
        return random_walks.run(arguments)
    code: int = import_module(f"{__name__}.runs").run(arguments)
    return code
