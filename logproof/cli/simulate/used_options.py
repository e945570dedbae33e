"""Which options of `logproof simulate` have an effect on what. Any other one is refused.

Otherwise, somebody who asks for a known bug or for another size would take the verdict for an answer.
"""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Mapping
from difflib import get_close_matches
from typing import Final

from logproof.checkers.simulator.fault_recipes import FAULT_RECIPES
from logproof.checkers.verdict import UserError

SPECS, RECIPES = "specs", "recipes about consumer groups"
RUNS: Final[Mapping[str, str]] = {
    "cluster": "runs of the cluster",
    "controllers": "runs of the controllers",
    "groups": "runs of groups",
}
OF_RUNS: Final = frozenset(
    {"seed", "seeds", "events", "workers", "executor", "mutant", "keep_going", "save", "full", "html", "shrink_budget"}
)
USED: Final[Mapping[str, frozenset[str]]] = {
    SPECS: frozenset({"variant", "ablate", "set", "properties", "refine", "seed", "walks", "depth", "save", "full"}),
    RUNS["cluster"]: OF_RUNS | {"set", "recipe", "schedule"},
    RUNS["controllers"]: OF_RUNS,
    RUNS["groups"]: OF_RUNS | {"set"},
    RECIPES: frozenset({"set", "html"}),
}  # fmt: skip
"""The options of each kind of subject. All have --json, too."""
FLAGS: Final[Mapping[str, str]] = {"properties": "--invariant"}
"""The options whose values have other names."""


def refuse_unused(arguments: Namespace, add: Callable[[ArgumentParser], None]) -> None:
    """Raise UserError if an option would have no effect. `add` declares all options."""
    if arguments.subject not in RUNS and (near := get_close_matches(arguments.subject, RUNS, 1, 0.8)):
        raise UserError(f"{arguments.subject}: did you mean {near[0]}?")
    parser, kind, used = ArgumentParser(), RUNS.get(arguments.subject, SPECS), {"subject", "json"}
    add(parser)
    if arguments.subject == "cluster" and arguments.recipe not in {None, *FAULT_RECIPES}:
        from logproof.checkers.simulator.scenarios.questions import QUESTIONS  # noqa: PLC0415 - specs start without

        if arguments.recipe in QUESTIONS:
            kind, used = RECIPES, {*used, "recipe"}
    for name, default in vars(parser.parse_args([arguments.subject])).items():
        if name in used | USED[kind] or getattr(arguments, name) == default:
            continue
        *others, last = [other for other, options in USED.items() if name in options]
        owners = f"{', '.join(others)} and {last}" if others else last
        raise UserError(f"{FLAGS.get(name, '--' + name.replace('_', '-'))}: only {owners} have this option")
