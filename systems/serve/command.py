"""`logproof serve`: the reference cluster for real clients, until Ctrl-C."""

import asyncio
import gc
import re
import signal
import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Iterable, Mapping
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from logproof.checkers.host.files.outputs import CERTIFICATE, write_output
from logproof.checkers.results.scope import Conclusion, Examined, NotExamined, Scope
from logproof.checkers.results.verdict import UserError
from logproof.cli.options import (
    add_list,
    add_output,
    parse_settings,
)
from logproof.cli.report import Report, emit, text_aside
from logproof.model.client.partitioner import partition_of
from logproof.systems.applications.payloads import Encoder
from logproof.systems.applications.records import read_encoded
from logproof.systems.schema_registry.avro import read_schemas
from logproof.systems.schema_registry.registry import SchemaRegistry
from logproof.systems.wire.topic_option import topic_in
lazy from logproof.checkers.history.formats.json_lines_writer import Recorder
lazy from logproof.model.log.records.batch import Batch, encode
lazy from logproof.model.log.records.record import Record
lazy from logproof.systems.applications.application import Message
lazy from logproof.systems.schema_registry.server import serve_registry
lazy from logproof.systems.wire.control import Control
lazy from logproof.systems.wire.listeners import Listeners, pass_through
lazy from logproof.systems.wire.recording import Recording

FAILURE_CHECK_SECONDS = 0.5
REGISTRY_PORT = 8081


def add(parser: ArgumentParser) -> None:
    add = parser.add_argument
    add("--port", type=int, default=9092, metavar="N", help="the first of three ports; 0 takes any free ones (9092)")
    add("--host", default="127.0.0.1", help="where to listen (127.0.0.1)")
    add("--advertise", metavar="HOST", help="the advertised host name, if it differs from --host")
    add_list(parser, "--topic", "NAME[:PARTITIONS]", "create this topic")
    add_list(parser, "--set", "NAME=VALUE", "a setting of the brokers, such as num.partitions=4")
    add("--transaction-version", type=int, choices=(1, 2), default=1, help="2 is KIP-890, for Java's client (1)")
    add_list(parser, "--user", "NAME=PASSWORD", "require a login by SASL, with PLAIN or SCRAM")
    add("--registry-port", type=int, metavar="N", help="serve a schema registry on this port (8081 with --schema)")
    add("--schema", action="append", metavar="TOPIC=FILE", help="register this Avro schema; repeatable")
    add("--records", action="append", metavar="TOPIC=FILE", help="write these records at the start; repeatable")
    add_output(parser, "--tls", "require TLS, and write the certificate to trust to this file")
    add_output(parser, "--out", "keep the history, for `logproof check`")


def run(arguments: Namespace) -> int:
    """Serve. Only an error or a signal ends it."""
    if arguments.host in ("0.0.0.0", "::", "") and arguments.advertise is None:  # noqa: S104 - it is refused
        raise UserError(f"--host {arguments.host}: clients can't connect to that; name this machine with --advertise")
    # A bad name has a port (one colon, unlike an IPv6 address), is blank, or has a space or a slash.
    if arguments.advertise and re.fullmatch(r"[^:]*:[^:]*|\s*|.*[\s/].*", arguments.advertise):
        raise UserError(f"--advertise {arguments.advertise}: must be a name or an address, without a port")
    topics = [topic_in(text) for text in arguments.topic]
    registry = SchemaRegistry()
    messages = first_messages(arguments, registry)
    port = arguments.registry_port
    if port is None and arguments.schema:
        port = REGISTRY_PORT if arguments.port else 0
    with ExitStack() as stack:
        url = None
        if port is not None:
            url = stack.enter_context(serve_registry(registry, port, arguments.host, arguments.advertise))
        signal_number = asyncio.run(serve(arguments, topics, messages, url))
        return 128 + signal_number  # as shells report it


def first_messages(arguments: Namespace, registry: SchemaRegistry) -> list[Message]:
    """Register the schemas of --schema, and encode the records of --records. Raises UserError."""
    encoder = Encoder(read_schemas(arguments.schema or (), topics=()), registry)
    messages: list[Message] = []
    for option in arguments.records or ():
        topic, _, path = option.partition("=")
        if not topic or not path:
            raise UserError(f"--records {option}: must name a topic and a file, as in orders=orders.jsonl")
        messages += read_encoded(Path(path), topic, encoder)
    return messages


async def write_messages(control: Control, messages: Iterable[Message], recording: Recording | None) -> None:
    """Write the first messages. Those without a key go to the partitions in turn. Raises UserError."""
    for number, (topic, key, value, headers) in enumerate(messages):
        if topic not in control.cluster.model.metadata.topics:
            await control.create_topic(topic)
        ids = control.partitions(topic)
        index = number % len(ids) if key is None else partition_of(key, len(ids))
        record = Record(offset=0, timestamp=control.cluster.now, key=key, value=value, headers=headers)
        batch = encode(Batch(base_offset=0, records=[record]))
        offset = await control.write(topic, index, batch)
        if recording is not None:
            sends = recording.send(recording.key_of(topic, ids[0], index), batch)
            recording.complete(sends, offset, is_acknowledged=True)


def describe_addresses(servers: str, registry_url: str | None) -> Report:
    fields = {"bootstrap_servers": servers}
    lines = [f"three brokers serve until Ctrl-C: bootstrap.servers={servers}"]
    if registry_url is not None:
        fields["schema_registry_url"] = registry_url
        lines.append(f"schema.registry.url={registry_url}")
    return Report(lines=lambda: lines, json=lambda: fields)


def describe_steps(steps: Mapping[str, int], unchecked: Iterable[str]) -> Report:
    """The verdict on the cluster's own steps, with its account. A violation has ended the program before."""
    examined = tuple(Examined(count, "step", f"of {kind}") for kind, count in steps.items())
    clients = NotExamined("what the clients did", "serve does not check it", "the verdict is about the cluster")
    scope = Scope(examined, (*(NotExamined("the rest of the steps", reason) for reason in unchecked), clients))
    verdict = Conclusion(scope, is_violated=False).verdict
    return Report(
        verdict=verdict,
        lines=lambda: [f"{verdict}: the specs allow all steps that they have checked", *scope.lines()],
        json=lambda: {"verdict": verdict, **scope.as_json()},
    )


def next_signal() -> asyncio.Future[int]:
    """The number of the next SIGINT, SIGTERM or SIGHUP that is not ignored. The one after it ends the program."""
    loop = asyncio.get_running_loop()
    ending = signal.SIGINT, signal.SIGTERM, signal.SIGHUP
    numbers = [number for number in ending if signal.getsignal(number) != signal.SIG_IGN]
    future: asyncio.Future[int] = loop.create_future()

    def on_signal(number: int) -> None:
        for other in numbers:
            loop.remove_signal_handler(other)
        future.set_result(number)

    for number in numbers:
        loop.add_signal_handler(number, on_signal, number)
    return future


async def serve(
    arguments: Namespace, topics: list[tuple[str, int]], messages: list[Message], registry_url: str | None
) -> int:
    """Serve until a signal comes. Returns its number."""
    control = Control(arguments.transaction_version, parse_settings("--set", arguments.set))
    report = partial(print, file=sys.stderr)
    cluster = control.cluster
    listeners = Listeners(control.new_endpoints(), warn=report)
    cluster.warn = lambda text: report(f"warning: {text}")
    listeners.require_login(parse_settings("--user", arguments.user))
    ca_certificate = arguments.tls and listeners.require_tls(arguments.advertise or arguments.host)

    await control.start()
    for name, partitions in topics:
        await control.create_topic(name, partitions)
    await listeners.open(arguments.host, arguments.port, arguments.advertise)
    if ca_certificate:
        write_output(arguments.tls, CERTIFICATE, ca_certificate)
    recorder = None if arguments.out is None else Recorder(arguments.out)
    recording = None if recorder is None else Recording(recorder.record)
    listeners.intercept = pass_through if recording is None else recording.intercept
    await write_messages(control, messages, recording)

    gc.freeze()  # the modules stay anyway
    gc.set_threshold(10_000)  # far below what `program.main` has set for the imports
    stop = next_signal()
    emit(describe_addresses(listeners.bootstrap_servers, registry_url), arguments)
    while not (stop.done() or cluster.checkers.wrong or isinstance(cluster.failure, UserError)):
        await asyncio.wait((stop,), timeout=FAILURE_CHECK_SECONDS)

    await listeners.close()
    if recorder is not None and cluster.failure is not None:
        recorder.close()
        report(recorder.partial_notice or "nothing was recorded")
    elif recorder is not None:
        recorder.finish()
        with text_aside(arguments):
            print(f"{len(recorder):,} events are in {arguments.out}" if len(recorder) else "nothing was recorded")
    cluster.close()
    emit(describe_steps(cluster.checkers.steps, cluster.checkers.unchecked), arguments)
    return stop.result()
