"""`logproof simulate`: its subcommands and their arguments. What runs one of them is imported only then."""

from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Mapping
from functools import partial
from importlib import import_module
from typing import Final, NamedTuple

from logproof.checkers.host.files.outputs import RUN
from logproof.checkers.simulator.faults.recipes import FAULT_RECIPES
from logproof.checkers.simulator.options import EVENTS, SHRINK_BUDGET
from logproof.checkers.simulator.rebalances.questions import QUESTIONS
from logproof.cli.group_settings import possible_settings
from logproof.cli.help_text import Values
from logproof.cli.options import add_executor, add_flag, add_list, add_number, add_output, add_verbose
from logproof.cli.spec_arguments import add_subject

SYSTEMS: Final = {
    "cluster": "the reference cluster",
    "controllers": "the controller quorum",
    "groups": "a consumer group",
}
SIZES: Final[Mapping[str, tuple[int, int]]] = {
    "topics": (1, 20),
    "partitions": (1, 200),
    "groups": (0, 10),
    "brokers": (1, 7),
    "transactions": (0, 2),
    "share_groups": (0, 10),
}
"""What --set can name, with the smallest and the largest value."""
CLUSTER_ONLY_SIZES: Final = ("transactions", "share_groups")


def add_seeds(parser: ArgumentParser) -> None:
    parser.add_argument("--seed", type=int, default=0, metavar="N", help="the same seed gives the same run (0)")
    add_number(parser, "--seeds", default=1, text="run N seeds, from --seed on")
    add_number(parser, "--events", EVENTS, "the events of a run before its faults are healed")
    add_number(parser, "--jobs", default=1, text="how many processes run seeds")
    add_executor(parser, "seeds")


def add_bug(parser: ArgumentParser) -> None:
    parser.add_argument("--bug", metavar="NAME", help="inject a bug (see `logproof bugs`)")


def add_shrinking(parser: ArgumentParser) -> None:
    add_number(parser, "--max-shrink-events", SHRINK_BUDGET, "spend about N events on shrinking a failing run", least=0)


def add_failing_run(parser: ArgumentParser) -> None:
    add_bug(parser)
    add_shrinking(parser)
    add_output(parser, "--save", "save the failing run, for `logproof replay`", RUN)
    add_output(parser, "--html", "also write the failing run as an HTML page")
    add_verbose(parser, "show all its events, and the states of the spec")


def add_runs(system: str, parser: ArgumentParser) -> None:
    add_seeds(parser)
    add_flag(parser, "--keep-going", "run all seeds, and group those that fail")
    parser.add_argument("--property", metavar="NAME", help="go on after other violations, to find one of this property")
    parser.set_defaults(subject=system, set=[], recipe=None)
    if system != "controllers":
        add_list(parser, "--set", "NAME=N", "set a size that is otherwise random")
    if system == "cluster":
        parser.add_argument("--recipe", metavar="NAME", help="inject only one kind of fault (see `logproof recipes`)")
    add_failing_run(parser)


def add_fuzzer(parser: ArgumentParser) -> None:
    parser.add_argument("name", nargs="?", metavar="NAME", help="the fuzzer; without a name, they are listed")
    parser.add_argument("--seed", type=int, default=0, metavar="N", help="the same seed gives the same run (0)")
    add_number(parser, "--seeds", default=1, text="run N seeds, from --seed on")
    add_number(parser, "--jobs", default=1, text="how many processes run seeds")
    parser.add_argument("--property", metavar="NAME", help="go on after other violations, to find one of this property")
    add_bug(parser)
    add_shrinking(parser)
    add_output(parser, "--save", "save the failing run, for `logproof replay`", RUN)
    add_output(parser, "--html", "also write the failing run as an HTML page")


def add_rebalance(parser: ArgumentParser) -> None:
    parser.add_argument("--recipe", default="rebalance", metavar="NAME", help="what happens to the group (rebalance)")
    add_list(parser, "--set", "NAME=VALUE", "a setting of the group")
    add_output(parser, "--html", "also write it as an HTML page")


def add_walks(parser: ArgumentParser) -> None:
    add_subject(parser)
    parser.add_argument("--seed", type=int, default=0, metavar="N", help="the same seed gives the same walks (0)")
    add_number(parser, "--walks", default=10_000, text="how many walks")
    add_number(parser, "--max-steps", default=100, text="end a walk after N steps")


def add_bug_search(parser: ArgumentParser) -> None:
    text = "the system to inject bugs into; the runs of `cluster` have a fixed length, and are not shrunk"
    parser.add_argument("subject", choices=SYSTEMS, help=text)
    add_seeds(parser)
    add_shrinking(parser)


class Subcommand(NamedTuple):
    """The module that runs a subcommand, the function that adds its arguments, and its help."""

    module: str
    add_arguments: Callable[[ArgumentParser], None]
    help: str


SUBCOMMANDS: Final[Mapping[str, Subcommand]] = {
    **{
        name: Subcommand("runs", partial(add_runs, name), f"run {system} under random faults")
        for name, system in SYSTEMS.items()
    },
    "fuzzer": Subcommand("fuzzer", add_fuzzer, "run one of the fuzzers of `logproof verify`"),
    "rebalance": Subcommand(
        "group_recipes", add_rebalance, "show what a rebalance costs a consumer group, with each protocol"
    ),
    "spec": Subcommand("random_walks", add_walks, "take random walks through a spec that is too large to explore"),
    "counterexamples": Subcommand(
        "schedules", add_bug, "let clusters with injected bugs follow the counterexamples of the spec"
    ),
    "cover": Subcommand(
        "schedules", add_failing_run, "let the cluster take every step of a small state graph of the spec"
    ),
    "bugs": Subcommand("bugs", add_bug_search, "inject each bug in turn, and show which checker finds it"),
}


def add(parser: ArgumentParser) -> None:
    subcommands = parser.add_subparsers(dest="subcommand", required=True, metavar="SUBCOMMAND")
    for name, subcommand in SUBCOMMANDS.items():
        subcommand.add_arguments(subcommands.add_parser(name, help=subcommand.help, description=subcommand.help))


def values(subcommand: str) -> Values:
    sizes = [f"{name}={least}..{most}" for name, (least, most) in SIZES.items()]
    group_sizes = [size.replace("groups=0", "groups=1") for size in sizes if not size.startswith(CLUSTER_ONLY_SIZES)]
    settings = [f"{name}={value}" for name, value in possible_settings().items()]
    lists: dict[str, dict[str, list[str]]] = {
        "cluster": {"--set": sizes, "--recipe": list(FAULT_RECIPES)},
        "groups": {"--set": group_sizes},
        "rebalance": {"--set": settings, "--recipe": list(QUESTIONS)},
    }
    return {option: {"": " ".join(names)} for option, names in lists.get(subcommand, {}).items()}


def run(arguments: Namespace) -> int:
    module = SUBCOMMANDS[arguments.subcommand].module
    return int(import_module(f"{__name__}.{module}").run(arguments))
