"""`logproof audit`: are the disks of a cluster intact? It only reads."""

from __future__ import annotations

import json
from argparse import ArgumentParser, Namespace
from pathlib import Path

from logproof.checkers.files.atomic_write import refuse_unwritable, write_atomically
from logproof.checkers.verdict import EXIT_CODES, UserError


def add(parser: ArgumentParser) -> None:
    """Declare the arguments."""
    parser.add_argument(
        "directories", nargs="*", type=Path, metavar="DIRECTORY", help="a broker's log directory, or a partition in it"
    )
    parser.add_argument("--html", type=Path, metavar="FILE", help="also write a page")
    parser.add_argument("--json", action="store_true", help="print one JSON object")
    disks = parser.add_argument_group("disks")
    disks.add_argument(
        "--compacted", action="append", default=[], metavar="TOPIC", help="gaps in this topic are no fault; repeatable"
    )
    disks.add_argument(
        "--transaction-max-timeout-ms", type=int, default=900_000, metavar="N", help="the brokers' setting (900000)"
    )


def run(arguments: Namespace) -> int:
    """Returns 0 if all is well, 1 if something is damaged, and 2 if something could not be read or decided."""
    refuse_unwritable(arguments.html)
    if not arguments.directories:
        raise UserError(
            "name the log directories of the brokers, as in: logproof audit /copies/broker-1 /copies/broker-2"
        )
    return audit_directories(arguments)


def audit_directories(arguments: Namespace) -> int:
    """Audit disks."""
    from logproof.checkers.audit.disks.audit import AuditOptions, audit_disks  # noqa: PLC0415 - --help starts without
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
