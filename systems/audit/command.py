"""`logproof audit`: can the settings of a cluster lose messages, and are its disks intact? It only reads."""

from __future__ import annotations

import gc
import io
import os
import re
import sys
from argparse import ArgumentParser, Namespace
from codecs import BOM_UTF8
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from logproof.checkers.results.scope import NotExamined, Scope
from logproof.checkers.results.verdict import UserError
from logproof.cli.help_text import Values
from logproof.cli.options import add_command_config, add_flag, add_list, add_number, add_output, refuse_unknown
from logproof.cli.report import Report, emit, shows_text
from logproof.cli.terminal import print_command
from logproof.systems.audit.repository.paths import RENDERED, RENDERED_BYTES_MAX, is_repository
from logproof.systems.audit.settings.setups import HARMS
from logproof.systems.kafka_client.command_config import connection_settings
lazy from logproof.checkers.host.files.decompress import peek, read_chunks
lazy from logproof.checkers.host.files.properties import read_text
lazy from logproof.reports.paragraphs import text_width
lazy from logproof.reports.progress import byte_progress
lazy from logproof.systems.audit.disks import report as disk_audit
lazy from logproof.systems.audit.disks.audit import AuditOptions, audit_disks
lazy from logproof.systems.audit.repository.declarations import STANDARD_INPUT
lazy from logproof.systems.audit.repository.join import join, with_any_topic, with_only
lazy from logproof.systems.audit.repository.options import Exclusion, stored_options
lazy from logproof.systems.audit.repository.search import Repository
lazy from logproof.systems.audit.settings import fixes as settings_fixes
lazy from logproof.systems.audit.settings import report as settings_audit
lazy from logproof.systems.audit.settings.audit import audit_settings
lazy from logproof.systems.audit.settings.client_files import read_clients
lazy from logproof.systems.audit.settings.clients import Client, client_of
lazy from logproof.systems.audit.settings.cluster import ClusterFacts
lazy from logproof.systems.audit.settings.cluster_facts import read_cluster
lazy from logproof.systems.audit.settings.described_topics import BYTES_MAX, read_described
lazy from logproof.systems.kafka_client.library import Endpoint

TRANSACTION_MAX_TIMEOUT_MS = 900_000
DETECTION_BYTES = 1 << 16
DESCRIBED = re.compile(rb"PartitionCount:|CURRENT-OFFSET")
"""The output of kafka-topics or kafka-consumer-groups, which has a higher limit than rendered files."""
BLANK_YAML = re.compile(rb"(---|\.\.\.)?\s*(#.*\n?)?")
"""A line without content: the start or the end of a document, or a comment."""
LOSS = ("lost", "repeated")
FAIL_ON = {
    "loss": LOSS, "isolation": LOSS, "order": HARMS, "staleness": HARMS,
    "lost_write": ("lost",), "duplicate": ("repeated",), "nonmonotonic_send": ("reordered",),
    "int_nonmonotonic_send": ("reordered",), "lost-by-settings": ("lost-by-settings",),
}  # fmt: skip
"""The harms that each name of `check --fail-on` means. Only the last name is the audit's own."""


class AuditInput(NamedTuple):
    """A cluster, the clients that were found beside it, and what could and could not be read."""

    cluster: ClusterFacts
    clients: list[Client]
    scope: Scope


def add(parser: ArgumentParser) -> None:
    text = (
        "a repository or one of its files; the output of helm template, kustomize build, docker compose config, "
        "terraform show -json, kafka-topics --describe or kafka-consumer-groups, also as - for standard input; or a "
        "log directory, a partition or a folder with some"
    )
    parser.add_argument("directories", nargs="*", type=Path, metavar="PATH", help=text)
    add_output(parser, "--html", "also write an HTML report")
    settings = parser.add_argument_group("settings")
    settings.add_argument("--bootstrap", metavar="HOST:PORT", help="audit the settings of this running cluster")
    text = "the settings or the log of a client or a framework, or a library for its defaults (java)"
    settings.add_argument("--client", action="extend", nargs="+", default=[], metavar="[LIBRARY:]FILE", help=text)
    text = "what stands before the names of a producer's settings, for a program that is not known"
    settings.add_argument("--prefix", default="", metavar="TEXT", help=text)
    add_list(settings, "--exclude", "PATTERN", "leave out the files or folders of a repository with this name or path")
    text = "github also prints the lines to change as annotations for GitHub Actions (text)"
    parser.add_argument("--format", choices=("text", "json", "github"), default="text", help=text)
    add_flag(settings, "--annotations", "the same as --format github")
    add_command_config(settings)
    add_list(settings, "--topic", "NAME", "only this topic")
    text = "what makes the exit code 1, as for `logproof check`; lost-by-settings leaves out what needs an upgrade"
    settings.add_argument("--fail-on", action="append", metavar="LIST", help=f"{text}; repeatable (order)")
    disks = parser.add_argument_group("disks")
    add_list(disks, "--compacted", "TOPIC", "this topic is compacted, so gaps in it are expected")
    add_number(
        disks, "--transaction-max-timeout-ms", TRANSACTION_MAX_TIMEOUT_MS, "the brokers' transaction.max.timeout.ms"
    )


def values(_subcommand: str) -> Values:
    return {"--fail-on": {"": " ".join(FAIL_ON)}}


def run(arguments: Namespace) -> int:
    arguments.json |= arguments.format == "json"
    arguments.annotations |= arguments.format == "github"
    if arguments.annotations and not shows_text(arguments):
        raise UserError("--format github (or --annotations) and --json both write to standard output; choose one")
    rendered = {path: text for path in arguments.directories if (text := rendered_text(path))}
    repositories = [path for path in arguments.directories if path in rendered or is_repository(path)]
    if arguments.exclude and not repositories:
        raise UserError(f"--exclude {arguments.exclude[0]}: applies to a repository; name one, as in: logproof audit .")
    other_paths = [path for path in arguments.directories if path not in repositories]
    # A path that does not exist counts as a log directory, except for "-", the standard input.
    directories = [path for path in other_paths if path.is_dir() or not (path.exists() or str(path) == "-")]
    has_files = len(directories) < len(arguments.directories)
    is_about_disks = (
        directories or arguments.compacted or arguments.transaction_max_timeout_ms != TRANSACTION_MAX_TIMEOUT_MS
    )
    has_settings_options = arguments.client or arguments.command_config or arguments.topic or arguments.fail_on
    has_one_source = bool(arguments.bootstrap) != has_files  # a running cluster or files, but not both
    if has_one_source and not is_about_disks:
        return audit_cluster(arguments, repositories, rendered)
    is_about_settings = (
        has_settings_options or arguments.prefix or arguments.annotations or arguments.bootstrap or has_files
    )
    if directories and not is_about_settings:
        return audit_directories(arguments)
    raise UserError(
        "name the log directories of the brokers, as in: logproof audit /copies/broker-1 /copies/broker-2; or else a "
        "cluster, with the options for settings, as in: logproof audit --bootstrap localhost:9092 --client FILE; or "
        "else a repository, or a file with the output of kafka-topics --describe in the place of --bootstrap"
    )


def read_standard_input() -> bytes:
    """Read standard input, but not beyond its limit. Raises UserError."""
    bytes_max = RENDERED_BYTES_MAX
    data = sys.stdin.buffer.read(bytes_max + 1)
    if len(data) > bytes_max and DESCRIBED.search(data[:DETECTION_BYTES]):
        bytes_max = BYTES_MAX
        data += sys.stdin.buffer.read(bytes_max + 1 - len(data))
    if len(data) > bytes_max:
        raise UserError(f"standard input has more than the limit of {bytes_max >> 20} MiB")
    if not data.strip():
        raise UserError("standard input is empty; check whether the command before the pipe has failed")
    if all(map(BLANK_YAML.fullmatch, io.BytesIO(data.removeprefix(BOM_UTF8)))):
        raise UserError(
            "standard input has only empty YAML documents or comments; "
            "check whether the command before the pipe has rendered any resource"
        )
    return data


def rendered_text(path: Path) -> str:
    """The text of standard input or of a file, if a tool such as helm has printed it. Raises UserError."""
    if str(path) == "-":
        data = read_standard_input()
        sys.stdin = io.TextIOWrapper(io.BufferedReader(io.BytesIO(data)))  # so that it can be read again
    elif not path.is_file() or is_repository(path):
        return ""

    def rewind() -> None:
        if str(path) == "-":
            sys.stdin.buffer.seek(0)

    start, _ = peek(read_chunks(path), DETECTION_BYTES)
    rewind()
    if not RENDERED.match(start.decode(errors="replace")):
        return ""
    return read_text(path, RENDERED_BYTES_MAX).replace("\r\n", "\n")


def audit_cluster(arguments: Namespace, repositories: list[Path], rendered: dict[Path, str]) -> int:
    harms = failing_harms(arguments.fail_on, has_repositories=bool(repositories))
    cluster, clients, scope = read_input(arguments, repositories, rendered)
    result = audit_settings(cluster, clients, harms, scope)
    report = Report(
        verdict=result.verdict,
        lines=lambda: settings_audit.lines_of(result, text_width()),
        json=lambda: settings_audit.as_json(result),
        page=lambda: settings_audit.as_page(result),
    )
    code = emit(report, arguments)
    if arguments.annotations:
        for line in settings_fixes.annotations_of(result):
            print_command(line)
    return code


def failing_harms(fail_on: list[str] | None, *, has_repositories: bool) -> list[str]:
    """The harms that --fail-on names. Raises UserError."""
    if has_repositories and not fail_on:  # few files say whether their cluster has eligible leader replicas
        return ["lost-by-settings", "known-losses", "repeated", "reordered"]
    names = ",".join(fail_on or ["order"]).split(",")
    for name in names:
        refuse_unknown("--fail-on", name, FAIL_ON)
    return list(dict.fromkeys(harm for name in names for harm in FAIL_ON[name]))


def read_input(arguments: Namespace, repositories: list[Path], rendered: dict[Path, str]) -> AuditInput:
    """Read the cluster and all clients. If none of these is a producer, Java's defaults stand in."""
    exclusions, stored_clients = stored_options([path for path in repositories if path.is_dir()])
    exclusions += map(Exclusion, arguments.exclude)
    files = [read_clients(argument, arguments.prefix) for argument in dict.fromkeys(arguments.client + stored_clients)]
    clients = [client for file_clients, _ in files for client in file_clients]
    if repositories:
        cluster, repository_clients, cluster_scope = read_repositories(
            arguments, repositories, clients, exclusions, rendered
        )
        clients += repository_clients
    else:
        cluster = cluster_of(arguments, clients)
        undescribed = NotExamined(
            "topics that no file describes",
            "the tool prints only those that it may see",
            "the audit is of the topics that were given",
        )
        cluster_scope = Scope() if arguments.bootstrap else Scope(not_examined=(undescribed,))
    if not any(client.producer for client in clients):
        clients.append(client_of("the defaults of java", library=None, properties={}))
    return AuditInput(cluster, clients, sum((scope for _, scope in files), start=cluster_scope))


def read_repositories(
    arguments: Namespace, paths: list[Path], given: list[Client], exclusions: list[Exclusion], rendered: dict[Path, str]
) -> AuditInput:
    """The topics and further clients of repositories, together with what tools have printed."""
    texts = {STANDARD_INPUT if str(path) == "-" else str(path): text for path, text in rendered.items()}
    repository = Repository(
        [path for path in paths if path not in rendered], arguments.prefix, given, exclusions, texts
    )
    declared, scope = join(repository.declarations)
    printed = [path for path in arguments.directories if path not in paths]
    if printed or arguments.command_config:
        # All topics are read here. --topic selects some at the end.
        only_printed = Namespace(**vars(arguments) | {"directories": printed, "topic": []})
        described = cluster_of(only_printed, given)
        declared = replace(
            described,
            topics=[*described.topics, *declared.topics],
            notes=declared.notes,
            is_declared=not described.topics,
        )
    if not declared.topics and (repository.clients or given):
        declared = with_any_topic(declared)
    return AuditInput(with_only(declared, arguments.topic), repository.clients, scope + repository.scope)


def cluster_of(arguments: Namespace, clients: list[Client]) -> ClusterFacts:
    """Query the cluster, or read what a tool has printed of it."""
    if not arguments.bootstrap:
        if arguments.command_config:
            raise UserError("--command-config says how to connect, so it needs --bootstrap")
        return read_described(arguments.directories, arguments.topic)
    settings = connection_settings(arguments.command_config, (client.properties for client in clients))
    return read_cluster(Endpoint(arguments.bootstrap, settings), arguments.topic)


def audit_directories(arguments: Namespace) -> int:
    with quick_imports():
        _ = byte_progress, disk_audit, audit_disks  # the first use of a name imports its module
    with byte_progress() as progress:
        options = AuditOptions(arguments.compacted, arguments.transaction_max_timeout_ms, progress)
        result = audit_disks(arguments.directories, options)
    report = Report(
        verdict=result.verdict,
        lines=lambda: disk_audit.lines_of(result),
        json=lambda: disk_audit.as_json(result),
        page=lambda: disk_audit.as_page(result),
    )
    return emit(report, arguments)


@contextmanager
def quick_imports() -> Iterator[None]:
    """Imports take as long as reading a few GB. Garbage collection and BLAS's threads would add half to that."""
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.enable()
