"""`logproof serve`: the reference cluster for real clients, until Ctrl-C."""

from __future__ import annotations

import asyncio
import re
import signal
import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Iterable, Mapping
from functools import partial
from pathlib import Path

from logproof.checkers.conclusion import Conclusion, Examined, NotExamined, Scope
from logproof.checkers.files.atomic_write import refuse_unwritable, write_atomically
from logproof.checkers.verdict import UserError

LOOK_SECONDS = 0.5


def add(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--port", type=int, default=9092, help="that of broker 0; the others take the next two (9092; 0: any)"
    )
    parser.add_argument(
        "--topic", action="append", default=[], metavar="NAME[:PARTITIONS]", help="create this topic; repeatable"
    )
    parser.add_argument("--host", default="127.0.0.1", help="where to listen (127.0.0.1)")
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
    parser.add_argument(
        "--set",
        action="append",
        default=[],
        metavar="NAME=VALUE",
        help="a setting of the brokers, such as num.partitions=4; repeatable",
    )
    parser.add_argument(
        "--user",
        action="append",
        default=[],
        metavar="NAME=PASSWORD",
        help="require a login by SASL, with PLAIN or SCRAM; repeatable",
    )
    parser.add_argument(
        "--tls", type=Path, metavar="FILE", help="require TLS, and write the certificate to trust to this file"
    )
    parser.add_argument("--out", type=Path, metavar="FILE", help="keep the history, for `logproof check`")


def topic_in(text: str) -> tuple[str, int]:
    """The name and the number of partitions, which is -1 for the default."""
    found = re.fullmatch(r"([^:]*)(?::(\d{1,9}))?", text, re.ASCII)
    if found is None:
        raise UserError(f"--topic {text}: must be a name, or a name and a number of partitions, as in orders:3")
    return found[1], int(found[2] or -1)


def pairs_in(option: str, texts: Iterable[str]) -> dict[str, str]:
    """The value of each name."""
    for text in texts:
        if "=" not in text:
            raise UserError(f"{option} {text}: must be a name, an equals sign and a value")
    return dict(text.split("=", 1) for text in texts)


def run(arguments: Namespace) -> int:
    """Serve. Only an error or a signal ends it."""
    refuse_unwritable(arguments.tls)
    refuse_unwritable(arguments.out)
    if arguments.host in ("0.0.0.0", "::", "") and arguments.advertise is None:  # noqa: S104 - it is refused
        raise UserError(f"--host {arguments.host}: clients can't connect to that; name this machine with --advertise")
    return 128 + asyncio.run(serve(arguments, [topic_in(text) for text in arguments.topic]))


def tell_steps(steps: Mapping[str, int], unjudged: Iterable[str]) -> list[str]:
    """The verdict on the cluster's own steps, with its account. A violation has ended the program before."""
    examined = tuple(Examined(count, "step", f"of {kind}") for kind, count in steps.items())
    clients = NotExamined("what the clients did", "serve does not check it", "the verdict is about the cluster")
    scope = Scope(examined, (*(NotExamined("the rest of the steps", reason) for reason in unjudged), clients))
    verdict = Conclusion(scope, is_violated=False).verdict
    return [f"{verdict}: the specs allow all steps that they have judged", *scope.lines()]


def next_signal() -> asyncio.Future[int]:
    """The number of the next SIGINT, SIGTERM or SIGHUP that is not ignored. The one after it ends the program."""
    loop = asyncio.get_running_loop()
    numbers = [it for it in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP) if signal.getsignal(it) != signal.SIG_IGN]
    future: asyncio.Future[int] = loop.create_future()

    def take(number: int) -> None:
        for other in numbers:
            loop.remove_signal_handler(other)
        future.set_result(number)

    for number in numbers:
        loop.add_signal_handler(number, take, number)
    return future


async def serve(arguments: Namespace, topics: list[tuple[str, int]]) -> int:
    """Serve until a signal comes. Returns its number."""
    from logproof.checkers.history.formats.json_lines_writer import Recorder  # noqa: PLC0415 - --help starts without
    from logproof.systems.wire.control import Control  # noqa: PLC0415
    from logproof.systems.wire.listeners import Listeners, pass_through  # noqa: PLC0415
    from logproof.systems.wire.recording import Recording  # noqa: PLC0415

    control = Control(arguments.transaction_version, pairs_in("--set", arguments.set))
    tell = partial(print, file=sys.stderr)
    cluster, listeners = control.cluster, Listeners(control.new_site(), complain=tell)
    cluster.warn = lambda text: tell(f"warning: {text}")
    listeners.require_login(pairs_in("--user", arguments.user))
    authority = arguments.tls and listeners.require_tls(arguments.advertise or arguments.host)
    await control.start()
    for name, partitions in topics:
        await control.create_topic(name, partitions)
    await listeners.open(arguments.host, arguments.port, arguments.advertise)
    if authority:
        write_atomically(arguments.tls, authority)
    recorder = None if arguments.out is None else Recorder(arguments.out)
    listeners.intercept = pass_through if recorder is None else Recording(recorder.record).intercept
    stop = next_signal()
    print(f"three brokers serve until Ctrl-C: bootstrap.servers={listeners.bootstrap_servers}", flush=True)
    while not (stop.done() or cluster.judges.wrong or isinstance(cluster.failure, UserError)):
        await asyncio.wait((stop,), timeout=LOOK_SECONDS)
    await listeners.close()
    if recorder is not None and cluster.failure is not None:
        recorder.close()
        tell(recorder.partial_notice or "nothing was recorded")
    elif recorder is not None:
        recorder.finish()
        print(f"{len(recorder):,} events are in {arguments.out}" if len(recorder) else "nothing was recorded")
    cluster.close()
    print("\n".join(tell_steps(cluster.judges.steps, cluster.judges.unjudged)))
    return stop.result()
