"""`logproof audit`: can the settings of a cluster lose messages, and are its disks intact? It only reads."""

from __future__ import annotations

import gc
import json
import os
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from logproof.checkers.audit.settings.risks import HARMS
from logproof.checkers.conclusion import NotExamined, Scope
from logproof.checkers.files.atomic_write import refuse_unwritable, write_atomically
from logproof.checkers.verdict import EXIT_CODES, UserError
from logproof.cli.connection import add_command_config, connection_settings

if TYPE_CHECKING:
    from logproof.checkers.audit.settings.clients import Client
    from logproof.checkers.audit.settings.cluster import ClusterFacts

TIMEOUT_MS = 900_000


def add(parser: ArgumentParser) -> None:
    parser.add_argument(
        "directories",
        nargs="*",
        type=Path,
        metavar="PATH",
        help="a log directory, a partition or a folder with some; or a file with the output of kafka-topics --describe",
    )
    parser.add_argument("--html", type=Path, metavar="FILE", help="also write a page")
    parser.add_argument("--json", action="store_true", help="print one JSON object")
    settings = parser.add_argument_group("settings")
    settings.add_argument("--bootstrap", metavar="HOST:PORT", help="audit the settings of this running cluster")
    settings.add_argument(
        "--client", action="extend", nargs="+", default=[], metavar="[LIBRARY:]FILE",
        help="the file of a client, Spring Boot, Quarkus, Connect or Streams, or a library for its defaults (java)",
    )  # fmt: skip
    add_command_config(settings)
    settings.add_argument("--topic", action="append", default=[], metavar="NAME", help="only this topic; repeatable")
    settings.add_argument(
        "--fail-on",
        metavar="HARMS",
        help=f"what makes the exit code 1 ({','.join(HARMS)}); lost-by-settings leaves out what only KIP-966 prevents",
    )
    disks = parser.add_argument_group("disks")
    disks.add_argument(
        "--compacted", action="append", default=[], metavar="TOPIC", help="gaps in this topic are no fault; repeatable"
    )
    disks.add_argument(
        "--transaction-max-timeout-ms", type=int, default=TIMEOUT_MS, metavar="N", help="the brokers' setting (900000)"
    )


def run(arguments: Namespace) -> int:
    """Returns 0 if all is well, 1 if something is wrong, and 2 if something could not be read or decided."""
    refuse_unwritable(arguments.html)
    directories = [path for path in arguments.directories if path.is_dir() or not (path.exists() or str(path) == "-")]
    has_files = len(directories) < len(arguments.directories)
    of_disks = directories or arguments.compacted or arguments.transaction_max_timeout_ms != TIMEOUT_MS
    of_settings = arguments.client or arguments.command_config or arguments.topic or arguments.fail_on
    if bool(arguments.bootstrap) != has_files and not of_disks:
        return audit_cluster(arguments)
    if directories and not (of_settings or arguments.bootstrap or has_files):
        return audit_directories(arguments)
    raise UserError(
        "name the log directories of the brokers, as in: logproof audit /copies/broker-1 /copies/broker-2; or else a "
        "cluster, with the options for settings, as in: logproof audit --bootstrap localhost:9092 --client FILE; or "
        "else a file with the output of kafka-topics --describe in the place of --bootstrap"
    )


def audit_cluster(arguments: Namespace) -> int:
    from logproof.checkers.audit.settings.audit import FAIL_ON, audit_settings  # noqa: PLC0415 - --help starts without
    from logproof.checkers.audit.settings.client_files import read_clients  # noqa: PLC0415
    from logproof.checkers.audit.settings.clients import client_of  # noqa: PLC0415
    from logproof.reports import settings_audit  # noqa: PLC0415
    from logproof.reports.paragraphs import text_width  # noqa: PLC0415

    asked = HARMS if arguments.fail_on is None else arguments.fail_on.split(",")
    if not set(asked) <= set(FAIL_ON):
        raise UserError(f"--fail-on {arguments.fail_on}: choose from {', '.join(FAIL_ON)}, with commas between them")
    files = [read_clients(argument) for argument in arguments.client]
    clients = [client for own, _ in files for client in own]
    cluster = cluster_of(arguments, clients)
    if not any(client.producer for client in clients):
        clients.append(client_of("the defaults of java", None, {}))
    why = "the tool prints only those that it may see", "the audit is of the topics that were given"
    others = Scope((), (NotExamined("topics that no file describes", *why),) * (not arguments.bootstrap))
    result = audit_settings(cluster, clients, asked, sum((scope for _, scope in files), others))
    lines = (
        [json.dumps(settings_audit.as_json(result))]
        if arguments.json
        else settings_audit.lines_of(result, text_width())
    )
    print("\n".join(lines))
    if arguments.html is not None:
        write_atomically(arguments.html, settings_audit.as_page(result).encode())
    return EXIT_CODES[result.verdict]


def cluster_of(arguments: Namespace, clients: list[Client]) -> ClusterFacts:
    """Ask the cluster, or read what a tool has printed of it."""
    if not arguments.bootstrap:
        if arguments.command_config:
            raise UserError("--command-config says how to connect, so it needs --bootstrap")
        from logproof.checkers.audit.settings.described_topics import read_described  # noqa: PLC0415

        return read_described(arguments.directories, arguments.topic)
    from logproof.systems.brokers.cluster_facts import read_cluster  # noqa: PLC0415 - it needs an extra
    from logproof.systems.kafka_client.library import Endpoint  # noqa: PLC0415

    settings = connection_settings(arguments.command_config, (client.properties for client in clients))
    return read_cluster(Endpoint(arguments.bootstrap, settings), arguments.topic)


def audit_directories(arguments: Namespace) -> int:
    with quick_imports():
        from logproof.checkers.audit.disks.audit import AuditOptions, audit_disks  # noqa: PLC0415 - few need them
        from logproof.reports import disk_audit  # noqa: PLC0415
        from logproof.reports.progress import byte_progress  # noqa: PLC0415

    if arguments.transaction_max_timeout_ms < 1:
        raise UserError(f"--transaction-max-timeout-ms {arguments.transaction_max_timeout_ms}: must be 1 or more")
    with byte_progress() as progress:
        options = AuditOptions(arguments.compacted, arguments.transaction_max_timeout_ms, progress)
        result = audit_disks(arguments.directories, options)
    print(json.dumps(disk_audit.as_json(result)) if arguments.json else "\n".join(disk_audit.lines_of(result)))
    if arguments.html is not None:
        write_atomically(arguments.html, disk_audit.as_page(result).encode())
    return EXIT_CODES[result.verdict]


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
