"""Compares the installed logproof with the lists of a release. README.md says what they hold."""

from __future__ import annotations

import argparse
import enum
import inspect
import json
import multiprocessing
import os
import re
import runpy
import shlex
import shutil
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, redirect_stderr, redirect_stdout, suppress
from importlib import metadata
from io import StringIO
from multiprocessing.connection import Connection
from pathlib import Path
from pkgutil import resolve_name
from typing import Any, NamedTuple
from unittest import mock

HERE = Path(__file__).resolve().parent
RUN_SECONDS_MAX = 300
Results = Iterator[tuple[str, str | None]]
"""Each promise, and how it is broken. None means that it is kept."""


# --------------------------------------------------------------------------------------------------- importable names


def describe_name(name: str) -> list[str] | None:
    """The parameters of "module:name" or "module:Class.member"; None for a value. Raises an error if it is gone."""
    owner, _, member = name.rpartition(".")
    if ":" in owner and member in fields_of(resolve_name(owner)):
        return None
    found = resolve_name(name)
    if not (inspect.isclass(found) or inspect.isroutine(found)) or isinstance(found, enum.EnumMeta):
        return None
    if getattr(found, "_is_protocol", False):
        return None
    try:
        parameters = inspect.signature(found).parameters.values()
    except ValueError:
        return None
    words: list[str] = []
    for one in parameters:
        if one.kind is one.KEYWORD_ONLY and not any(word.startswith("*") for word in words):
            words.append("*")
        mark = {one.VAR_POSITIONAL: "*", one.VAR_KEYWORD: "**", one.POSITIONAL_ONLY: "/"}.get(one.kind, "")
        words.append(f"{mark}{one.name}{'' if one.default is one.empty else '='}")
    return words


def fields_of(owner: type) -> set[str]:
    """The attributes that a class declares for its instances."""
    return {name for base in inspect.getmro(owner) for name in inspect.get_annotations(base)}


def split_parameters(words: list[str]) -> tuple[list[str], set[str], set[str], set[str]]:
    """The parameters that can be given by position, all with names, the required ones, and "*" and "**" if taken."""
    end = next((place for place, word in enumerate(words) if word.startswith("*")), len(words))
    named = [word for word in words if not word.startswith("*")]
    stars = {"*" * word.count("*") for word in words if word.startswith("*") and word != "*"}
    required = {word for word in named if not word.endswith("=")}
    return [word.rstrip("=") for word in words[:end]], {word.rstrip("=") for word in named}, required, stars


def accepts_old_calls(old: list[str], new: list[str]) -> bool:
    """Whether every call that fitted the old parameters fits the new ones."""
    old_places, old_names, old_required, old_stars = split_parameters(old)
    places, names, required, stars = split_parameters(new)
    same_places = (places if "*" in old_stars else places[: len(old_places)]) == old_places
    return same_places and old_names <= names and required <= old_required and old_stars <= stars


def check_names(names: dict[str, list[str] | None]) -> Results:
    """Each name can be imported, and called as before."""
    for name, old in names.items():
        try:
            new = describe_name(name)
        except (ImportError, AttributeError) as error:
            yield name, f"{type(error).__name__}: {error}"
            continue
        is_kept = old is None or (new is not None and accepts_old_calls(old, new))
        yield name, None if is_kept else f"took ({', '.join(old)}), and now takes ({', '.join(new or ())})"


# ------------------------------------------------------------------------------------------------- commands and flags


class ParserFound(BaseException):
    """Ends the program as soon as it has made its parser."""


def program() -> metadata.EntryPoint:
    """What the command `logproof` calls."""
    return metadata.distribution("logproof").entry_points.select(group="console_scripts")["logproof"]


def subcommands(parser: argparse.ArgumentParser) -> dict[str, argparse.ArgumentParser]:
    """The commands below a parser."""
    return next((dict(a.choices) for a in parser._actions if isinstance(a, argparse._SubParsersAction)), {})


def find_parser(command: str) -> argparse.ArgumentParser:
    """The parser of a command such as "logproof model cap". Unlike --help, it also knows hidden aliases."""

    def stop(parser: argparse.ArgumentParser, *_: object, **__: object) -> None:
        raise ParserFound(parser)

    words = command.split()
    with mock.patch.object(argparse.ArgumentParser, "parse_known_args", stop), mock.patch("sys.argv", [*words, "-h"]):
        try:
            program().load()()
        except ParserFound as found:
            parser = found.args[0]
            for word in words[1:]:
                parser = subcommands(parser)[word]
            return parser
    raise LookupError("the program does not start")


def describe_flags(parser: argparse.ArgumentParser) -> dict[str, dict[str, Any]]:
    """The flags and arguments of a command: how many values each takes, which ones, and whether it is required."""
    flags, arguments = {}, 0
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            continue
        arguments += not action.option_strings
        flag: dict[str, Any] = {"values": "1" if action.nargs is None else str(action.nargs)}
        if action.choices:
            flag["choices"] = [str(choice) for choice in action.choices]
        if action.required and action.nargs != "*":
            flag["required"] = True
        flags |= dict.fromkeys(action.option_strings or [f"(argument {arguments})"], flag)
    return flags


def compare_flag(old: dict[str, Any], new: dict[str, Any] | None) -> str | None:
    """Why an old use of a flag is refused now."""
    if new is None:
        return "is gone"
    if new["values"] not in (old["values"], *{"0": "?*", "1": "?*+"}.get(old["values"], "*")):
        return f"took {old['values']} values, and now takes {new['values']}"
    lost = [choice for choice in old.get("choices", ()) if choice not in new.get("choices", [choice])]
    return f"no longer accepts {', '.join(lost)}" if lost else None


def check_commands(commands: dict[str, dict[str, Any]]) -> Results:
    """Each command has its old flags, and requires no others."""
    for command, old in commands.items():
        try:
            new = describe_flags(find_parser(command))
            more = [name for name in new if new[name].get("required") and not old.get(name, {}).get("required")]
            yield command, f"now requires {', '.join(more)}" if more else None
        except (LookupError, SystemExit) as error:
            new = {}
            yield command, f"is gone ({type(error).__name__}: {error})"
        for name, flag in old.items():
            yield f"{command} {name}", compare_flag(flag, new.get(name))


# ------------------------------------------------------------------------ stored files, programs, and what is printed


def serve(connection: Connection, folder: Path) -> None:
    """Run command lines that begin with `logproof` or `python`, and answer with the exit code and the output."""
    os.chdir(folder)
    path = os.pathsep.join([str(Path(sys.executable).parent), *os.get_exec_path()])  # for what the runs start
    os.environ.update(COLUMNS="400", PATH=path)
    while True:
        first, *rest = sys.argv = shlex.split(connection.recv())
        with redirect_stdout(StringIO()) as out, redirect_stderr(StringIO()) as err:
            try:
                if first == "logproof":
                    sys.exit(program().load()())
                is_module = rest[0] == "-m"
                sys.argv = rest[is_module:]
                (runpy.run_module if is_module else runpy.run_path)(sys.argv[0], run_name="__main__")
                code = 0
            except SystemExit as end:
                code = int(end.code or 0)
            except Exception as error:  # noqa: BLE001 - whatever an old program raises is a break
                code = -1
                err.write(f"{type(error).__name__}: {error}")
        connection.send((code, out.getvalue(), err.getvalue()))


class Done(NamedTuple):
    """How a command line has ended."""

    returncode: int
    stdout: str
    stderr: str


class Runner:
    """Runs command lines in one process, which saves the imports. If it hangs or dies, the next line gets a new one."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.process = folder, None

    def execute(self, line: str) -> Done:
        """Run a command line."""
        if self.process is None:
            self.connection, other = multiprocessing.Pipe()
            self.process = multiprocessing.get_context("spawn").Process(target=serve, args=(other, self.folder))
            self.process.start()
            other.close()
        self.connection.send(line)
        with suppress(EOFError):
            if self.connection.poll(RUN_SECONDS_MAX):
                return Done(*self.connection.recv())
        self.close()
        return Done(-1, "", f"it has crashed, or was not done within {RUN_SECONDS_MAX} s")

    def close(self) -> None:
        """End the process."""
        if self.process is not None:
            self.process.kill()
            self.process.join()
            self.process = None


def parse_output(text: str) -> Any:
    """What --json has printed, or None."""
    try:
        return json.loads(text)
    except ValueError:
        return None


def top_keys(output: Any) -> dict[str, list[str]]:
    """The keys of an object, or as "[].key" those of a list of objects, each with its types other than null."""
    types = {bool: "boolean", int: "number", float: "number", str: "string", list: "array", dict: "object"}
    prefix, objects = ("[].", output) if isinstance(output, list) else ("", [output])
    found: dict[str, set[str]] = {}
    for one in objects:
        for key, value in one.items() if isinstance(one, dict) else ():
            found.setdefault(prefix + key, set()).update(() if value is None else [types[type(value)]])
    return {key: sorted(kinds) for key, kinds in found.items()}


def listed_names(output: Any) -> list[str]:
    """The names in a listing. For a spec, also those of its bounds, properties and variants."""
    names = []
    lists = output.values() if isinstance(output, dict) else [output]
    for one in (one for part in lists if isinstance(part, list) for one in part):
        for name in [one[key] for key in ("name", "id") if isinstance(one, dict) and key in one]:
            names.append(name)
            names += [f"{name} {part} {n}" for part in ("bounds", "properties", "variants") for n in one.get(part, ())]
    return names


def check_run(run: dict[str, Any], runner: Runner) -> Results:
    """A command line ends as before, and prints at least what it printed."""
    line = run["run"]
    done = runner.execute(line)
    said, output = done.stdout + done.stderr, parse_output(done.stdout)
    is_kept = done.returncode == run["exit"]
    last = " / ".join((done.stderr or done.stdout).strip().splitlines()[-3:])[-400:]
    yield line, None if is_kept else f"exit code {done.returncode} (it was {run['exit']}): {last}"
    keys, names, words = top_keys(output), set(listed_names(output)), set(re.findall(r"[\w-]+", said))
    for key, kinds in run.get("keys", {}).items():
        has_type = not kinds or not keys.get(key) or set(kinds) & set(keys[key])
        problem = None if has_type else f"was {' or '.join(kinds)}, and is {' or '.join(keys[key])}"
        yield f"{line}: key {key}", problem if key in keys else "is gone"
    for key, old in run.get("values", {}).items():
        new = output.get(key) if isinstance(output, dict) else None
        yield f"{line}: value of {key}", None if new == old else f"was {old!r}, and is {new!r}"
    for name in run.get("names", ()):
        yield f"{line}: {name}", None if name in names else "is no longer listed"
    for word in run.get("words", ()):
        yield f"{line}: {word}", None if word in words else "is no longer named"


def check_runs(release: Path, folder: Path, is_wanted: Callable[[str], bool]) -> Results:
    """The wanted command lines of a release, in a copy of its files in a new folder."""
    shutil.copytree(release / "files", folder)
    with closing(Runner(folder)) as runner:
        for run in json.loads((release / "runs.json").read_bytes()):
            if is_wanted(run["run"]):
                yield from check_run(run, runner)
