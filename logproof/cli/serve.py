"""`logproof serve`: the reference cluster for real clients, until Ctrl-C."""

from __future__ import annotations

import asyncio
import re
import signal
import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Iterable, Mapping
from pathlib import Path
from threading import Event

from logproof.checkers.conclusion import Conclusion, Examined, NotExamined, Scope
from logproof.checkers.files.atomic_write import refuse_unwritable
from logproof.checkers.verdict import UserError
from logproof.cli.interruption import REPORT_SECONDS_MAX, on_interrupt


def add(parser: ArgumentParser) -> None:
    """Declare the arguments."""
    parser.add_argument(
        "--port", type=int, default=9092, help="that of broker 0; the others take the next two (9092; 0: any)"
    )
    parser.add_argument(
        "--topic", action="append", default=[], metavar="NAME[:PARTITIONS]", help="create this topic; repeatable"
    )
    parser.add_argument("--host", default="127.0.0.1", help="where to listen (127.0.0.1); there is no authentication")
    parser.add_argument(
        "--advertise", metavar="HOST", help="the name that clients are told, if it is not that of --host"
    )
    parser.add_argument(
        "--transaction-version",
        type=int,
        choices=(1, 2),
        default=1,
        help="2 is KIP-890, which only Java's client has (1)",
    )
    parser.add_argument("--out", type=Path, metavar="FILE", help="keep the history, for `logproof check`")


def topic_in(text: str) -> tuple[str, int]:
    """The name and the number of partitions."""
    found = re.fullmatch(r"([^:]*)(?::(\d{1,9}))?", text, re.ASCII)
    if found is None:
        raise UserError(f"--topic {text}: must be a name, or a name and a number of partitions, as in orders:3")
    return found[1], int(found[2] or 1)


def run(arguments: Namespace) -> int:
    """Serve. Only an error or Ctrl-C ends it."""
    refuse_unwritable(arguments.out)
    if arguments.host in ("0.0.0.0", "::", "") and arguments.advertise is None:  # noqa: S104 - it is refused
        raise UserError(f"--host {arguments.host}: clients can't connect to that; name this machine with --advertise")
    asyncio.run(serve(arguments, [topic_in(text) for text in arguments.topic]))
    return 128 + signal.SIGINT


def tell_steps(steps: Mapping[str, int], unjudged: Iterable[str]) -> list[str]:
    """The verdict on the cluster's own steps, with its account. A violation has ended the program before."""
    examined = tuple(Examined(count, "step", f"of {kind}") for kind, count in steps.items())
    clients = NotExamined("what the clients did", "serve does not check it", "the verdict is about the cluster")
    scope = Scope(examined, (*(NotExamined("the rest of the steps", reason) for reason in unjudged), clients))
    verdict = Conclusion(scope, is_violated=False).verdict
    return [f"{verdict}: the specs allow all steps that they have judged", *scope.lines()]


async def serve(arguments: Namespace, topics: list[tuple[str, int]]) -> None:
    """Serve until Ctrl-C."""
    from logproof.checkers.history.formats.json_lines_writer import Recorder  # noqa: PLC0415 - --help starts without
    from logproof.systems.wire.control import Control  # noqa: PLC0415
    from logproof.systems.wire.listeners import Listeners, pass_through  # noqa: PLC0415
    from logproof.systems.wire.recording import Recording  # noqa: PLC0415

    control, stop, has_stopped, lines = Control(arguments.transaction_version), asyncio.Event(), Event(), list[str]()
    cluster, listeners = (
        control.cluster,
        Listeners(control.new_site(), complain=lambda text: print(text, file=sys.stderr)),
    )
    await control.start()
    for name, partitions in topics:
        await control.create_topic(name, partitions)
    await listeners.open(arguments.host, arguments.port, arguments.advertise)
    recorder = None if arguments.out is None else Recorder(arguments.out)
    listeners.intercept = pass_through if recorder is None else Recording(recorder.record).intercept

    def report() -> str:
        cluster.loop.call_soon_threadsafe(stop.set)
        has_stopped.wait(REPORT_SECONDS_MAX)
        return "\n".join(lines)

    on_interrupt(report)
    print(f"three brokers serve until Ctrl-C: bootstrap.servers={listeners.bootstrap_servers}", flush=True)
    while not (stop.is_set() or cluster.judges.wrong or isinstance(cluster.failure, UserError)):
        await asyncio.sleep(0.1)
    await listeners.close()
    if recorder is not None:
        recorder.finish()
        lines.append(f"{len(recorder):,} events are in {arguments.out}" if len(recorder) else "nothing was recorded")
    cluster.close()
    lines += tell_steps(cluster.judges.steps, cluster.judges.unjudged)
    has_stopped.set()
    await asyncio.sleep(2 * REPORT_SECONDS_MAX)  # the main thread prints the report, and ends the program
