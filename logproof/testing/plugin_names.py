"""The options, markers and fixtures of the pytest plugin give way to those of a project that have the same name.

pytest loads the plugin in every project where logproof is installed, and does not start if two options have one name.
So only names such as `--logproof-save-runs` are always there. `--save-runs` is added if the command line has it and
the project does not.
"""

from argparse import SUPPRESS
from collections.abc import Callable, Mapping, Sequence
from copy import copy
from inspect import iscoroutinefunction
from pathlib import Path
from types import LazyImportType, ModuleType
from typing import Any, Final, NamedTuple

import pytest

HELP: Final = "--help", "-h"
FIXTURES: Final[tuple[str, ...]] = (
    "history",
    "trace",
    "nodes",
    "processes",
    "kafka_cluster",
    "shared_kafka_cluster",
    "crashing_disk",
)
MARKERS: Final = (
    "interleave(seeds, delay, may_raise, kill_before_step): runs an async test under many seeds, in virtual time",
    "kafka_cluster(settings, users, tls): configures the fixture kafka_cluster",
    "processes(seeds): runs a test with the fixture processes once for each seed",
)


class Option(NamedTuple):
    """An option with one value. Its name has no dashes in front."""

    name: str
    convert: Callable[[str], object]
    metavar: str
    help: str


OPTIONS: Final = (
    Option("interleave-seeds", int, "N", "how many seeds each test with @pytest.mark.interleave gets"),
    Option("interleave-seed", int, "N", "only this seed, or the first of --interleave-seeds"),
    Option("interleave-replay", str, "FILE", "first repeat the run that a failed test has saved"),
    Option("processes-seeds", int, "N", "how many seeds each test with the fixture `processes` gets"),
    Option("processes-seed", int, "N", "only this seed, or the first of --processes-seeds"),
    Option("save-runs", Path, "DIRECTORY", "save and draw the run of each test on start_cluster, also if it passes"),
    Option("kafka", str, "VERSION", "run the tests on start_cluster on this version of Apache Kafka, or on a build"),
)


def attribute_of(name: str) -> str:
    """Where `config.option` has the value of an option such as "save-runs"."""
    return f"logproof_{name.replace('-', '_')}"


def option_of(config: pytest.Config, name: str) -> Any:
    """The value of one of the plugin's options, under its short or its long name. None if it is not given."""
    return config.getoption(attribute_of(name), None)


def add_option(parser: pytest.Parser, option: Option, flag: str, text: str) -> None:
    group = parser.getgroup(
        "logproof", "logproof (if your project has an option of the same name, use --logproof-NAME)"
    )
    group.addoption(flag, dest=attribute_of(option.name), type=option.convert, metavar=option.metavar, help=text)


def add_long_options(parser: pytest.Parser) -> None:
    for option in OPTIONS:
        add_option(parser, option, f"--logproof-{option.name}", SUPPRESS)


def add_short_options(parser: pytest.Parser, arguments: Sequence[str]) -> bool:
    """Add those that the arguments need, and that nobody else has added. Returns whether there were any."""
    flags = {argument.partition("=")[0] for argument in arguments}
    wanted = [option for option in OPTIONS if flags.intersection((f"--{option.name}", *HELP))]
    free = [option for option in wanted if is_free(f"--{option.name}", parser, arguments)]
    for option in free:
        add_option(parser, option, f"--{option.name}", option.help)
    return bool(free)


def is_free(flag: str, parser: pytest.Parser, arguments: Sequence[str]) -> bool:
    probe = f"{flag}=0"
    try:
        _, unknown = parser.parse_known_and_unknown_args([probe, *(one for one in arguments if one not in HELP)])
    except pytest.UsageError:  # the project's option refuses this value, or pytest is about to refuse the arguments
        return False
    return probe in unknown


def load_missed_conftests(config: pytest.Config, parser: pytest.Parser, arguments: Sequence[str]) -> None:
    """Pytest has taken the `runs` of `--save-runs runs` for a folder of tests, and has looked for conftest.py there."""
    paths = parser.parse_known_args([one for one in arguments if one not in HELP], copy(config.option)).file_or_dir
    if paths != config.known_args_namespace.file_or_dir:
        config.known_args_namespace.file_or_dir = paths
        config.pytest_load_initial_conftests(config)


def is_interleaved(item: pytest.Function) -> bool:
    """Whether a test has logproof's marker `interleave`.

    A project may declare a marker of that name for its own purposes, or only to list ours. So with such a declaration,
    the marker is ours only on an async test, and with arguments that ours takes.
    """
    mark = item.get_closest_marker("interleave")
    if mark is None:
        return False
    declared = (line.partition(":")[0].partition("(")[0].strip() for line in item.config.getini("markers"))
    is_only_ours = list(declared).count("interleave") == 1
    has_our_arguments = mark.kwargs.keys() <= {"seeds", "delay", "may_raise", "kill_before_step"} and all(
        type(one) in (int, float) for one in mark.args
    )
    return is_only_ours or (iscoroutinefunction(item.obj) and has_our_arguments)


def let_other_fixtures_win(session: pytest.Session) -> None:
    """Of the plugins' fixtures with one name, pytest takes the last. So register again each that ours would hide."""
    holder = ModuleType("fixtures of earlier plugins")
    for name in FIXTURES:
        *earlier, last = session._fixturemanager.getfixturedefs(name, session) or (None,)
        if earlier and last is not None and last.func.__module__.startswith("logproof."):
            hidden: Any = earlier[-1]
            declare = pytest.fixture(name=name, scope=hidden.scope, params=hidden.params, ids=hidden.ids)
            setattr(holder, name, declare(hidden.func))
    session.config.pluginmanager.register(holder)


def without_lazy_names(namespace: Mapping[str, object]) -> Callable[[], list[str]]:
    """The `__dir__` of a plugin. pytest reads each name in `dir(plugin)`, which would load all its lazy imports."""
    return lambda: [name for name, value in namespace.items() if not isinstance(value, LazyImportType)]
