"""The guard of all outputs outside the caches: logproof replaces only its own file of the same format.

A forgotten name makes an input the output, as in `logproof check --html *.jsonl`. Each kind is known by how its files
begin. `tests/cli/test_outputs.py` compares these patterns with what each command writes.

If the user has named an output, another file of that name is an error. If logproof has chosen the name, as for the
files in `logproof-scripts/`, it takes the next one that is free.
"""

import os
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from itertools import count
from pathlib import Path
from typing import Final, NamedTuple

from logproof.checkers.host.files.atomic_write import (
    explained_errors,
    is_replaceable,
    refuse_unwritable,
    write_atomically,
)
from logproof.checkers.results.verdict import UserError

START_BYTES: Final = 4096
STDOUT_FILENO: Final = 1


class Output(NamedTuple):
    """A kind of file that logproof writes."""

    noun: str
    start: bytes
    """A regular expression that matches the beginning of each such file."""

    def has_written(self, path: Path) -> bool:
        """Whether logproof has written a regular file as such an output. Raises OSError."""
        with path.open("rb") as file:
            return re.match(self.start, file.read(START_BYTES), re.DOTALL) is not None

    def may_replace(self, path: Path) -> bool:
        """Whether nothing but an earlier output of this kind is lost if a path is written. Raises OSError."""
        has_content = is_replaceable(path) and path.exists() and path.stat().st_size > 0
        return not has_content or self.has_written(path)


def saved_json(name: str, stamped_since: int, following: str = "") -> str:
    """The pattern for the first fields of a saved file, each on a line of its own.

    Users write some of these formats themselves, but without the field `logproof`, which a format has from the version
    `stamped_since` on. `following` is a pattern for the next field.
    """
    version = rf'(\d+,\n +"logproof": "[^"\n]+"|[0-{stamped_since - 1}])'
    return rf'\{{\n +"(format|kind)": "{name}",\n +"version": {version},\n +{following}'


def saved_output(noun: str, *patterns: str) -> Output:
    return Output(noun, "|".join(patterns).encode())


PAGE: Final = Output(
    "page",
    rb'<!DOCTYPE html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n'
    rb'<meta http-equiv="Content-Security-Policy" content="default-src &#39;none&#39;'
    rb"|<!doctype html>\n<title>logproof</title>",
)
PICTURE: Final = Output(
    "picture", rb'<svg xmlns="[^"]*" (class="picture" )?viewBox="[^"]*" width="\d+" height="\d+" role="img">\n<title>'
)
PLOT: Final = Output("plot", rb"\x89PNG.*Software\0logproof|<\?xml.*<dc:title>logproof</dc:title>")
JUNIT: Final = Output("JUnit report", rb'<\?xml[^>]*>\s*<testsuites name="logproof verify"')
ITF: Final = Output("ITF trace", rb'\{\n "#meta": \{\n  "format": "ITF",\n[^\n]*\n  "description": "[^\n]*: breaks ')
GRAPH: Final = Output("state graph", rb'digraph states \{\n0 \[label=|<\?xml[^>]*>\n<graphml .*attr\.name="words"')
COUNTEREXAMPLE: Final = saved_output("counterexample", saved_json("logproof-counterexample", 2, '"kind": "spec"'))
RUN: Final = saved_output(
    "saved run",
    saved_json("logproof-run", 6),
    saved_json("logproof-choices", 3, '"fuzzer": "(?!app"|interleave"|kafka-)'),
    saved_json("logproof-counterexample", 2, '"kind": "cluster"'),
)
SCRIPTED_RUN: Final = saved_output("run of a test", saved_json("logproof-scripted-run", 3))
SCENARIO: Final = saved_output(
    "scenario", saved_json("logproof-scenario", 9), saved_json("logproof-choices", 3, '"fuzzer": "app"')
)
REFUTATION: Final = saved_output("refutation of an assignor", saved_json("assignor", 2))
BROKER_SCRIPT: Final = saved_output("script for a broker", saved_json("broker", 3, '"guarantee": '))
KAFKA_RUN: Final = saved_output(
    "run of Apache Kafka",
    saved_json("logproof-servers", 3, r'"kafka": "[^\n]*,\n +"property": "'),
    saved_json("logproof-choices", 3, '"fuzzer": "kafka-'),
)
EVENT_LOG: Final = Output("event log", rb"(?=[ \d,.]{9}) *[\d,]+\.\d ms  \S")
SHARD: Final = Output("result of a shard", rb'\{"kind":"shard","version":\d+,"code":"')
CORES: Final = Output("table of cores", rb'\{\n("[0-9a-f]{5,}": \["\d+[ "]|"unproved": \["|\n\}\n\Z)')
HISTORY: Final = Output("history", rb'\{"index":0,"time":\d+,"process":[^,]+,"type":"[a-z]+","f":"')
TRACE: Final = Output("trace", rb'\{"action":"[^"]*","parameters":\{')
TEST_AUTHORITY: Final = "|".join(map("\n?".join, ("dHJ1c3RtZ", "RydXN0bW", "0cnVzdG1l")))
"""The issuer "trustme" in Base64, at each of its three alignments, and with a line break anywhere."""
CERTIFICATE: Final = Output(
    "certificate", rf"-----BEGIN CERTIFICATE-----[^-]*({TEST_AUTHORITY})[^-]*-----END CERTIFICATE-----\n\Z".encode()
)


def check_output(path: Path | None, kind: Output) -> None:
    """Raise UserError if an output could not be written, or would replace another file. Call this before the work."""
    if path is None:
        return
    refuse_unwritable(path)
    refuse_other_file(path, kind)


def refuse_other_file(path: Path, kind: Output) -> None:
    with explained_errors(path):
        if not kind.may_replace(path):
            raise UserError(
                f"{path}: is no {kind.noun} that logproof has written, so it is not replaced; "
                "name another file, or delete this one"
            )


def write_output(path: Path, kind: Output, data: bytes) -> None:
    """Write an output completely or not at all. Raises UserError, also if another file has got its name meanwhile."""
    refuse_other_file(path, kind)
    write_atomically(path, data)


def numbered_names(path: Path) -> Iterator[Path]:
    """`run.json`, `run-2.json`, `run-3.json`, and so on."""
    yield path
    yield from (path.with_stem(f"{path.stem}-{number}") for number in count(2))


def free_name(path: Path, kind: Output) -> Path:
    """The path for an output whose name the user has not chosen: this one, unless another file has it."""

    def is_free(name: Path) -> bool:
        try:
            return not os.path.lexists(name) or (name.is_file() and kind.may_replace(name))
        except OSError:
            return False

    return next(filter(is_free, numbered_names(path)))


def refuse_shared_files(outputs: Mapping[str, Path | None]) -> None:
    """Raise UserError if two options name one file, or if an option names the file that standard output goes to."""
    options_by_file: dict[Path, str] = {}
    for option, path in outputs.items():
        with suppress(OSError, ValueError):  # the option's own check reports a bad name
            if path is None or not is_replaceable(path):
                continue
            other = options_by_file.setdefault(path.resolve(), option)
            if other != option:
                raise UserError(f"{other} and {option} both name {path}: each needs a file of its own")
            if os.path.samestat(path.stat(), os.fstat(STDOUT_FILENO)):
                raise UserError(f"{option} {path}: standard output goes to that file; each needs a file of its own")
