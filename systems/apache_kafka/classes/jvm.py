"""Compiles a driver against a build of Apache Kafka, and exchanges lines of JSON with the JVM that runs it."""

import os
import re
import select
import subprocess
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import Final, Self

import msgspec

from logproof.checkers.host.cache_folder import cache_folder
from logproof.checkers.host.cache_key import digest_of
from logproof.checkers.host.masking import without_secrets
from logproof.checkers.results.verdict import UserError
from logproof.systems.apache_kafka.classes.adapter import adapt
from logproof.systems.apache_kafka.classes.build import KafkaBuild
from logproof.systems.jvm.compiler import build_folder, options_for_jars, run_compiler
from logproof.systems.kafka_install import java

SOURCES: Final = Path(__file__).with_name("java")
SHARED_SOURCES: Final = tuple(SOURCES / f"{name}.java" for name in ("Driver", "Repeatable", "Wire"))
JVM_OPTIONS: Final = (
    "-Xmx512m",
    "-XX:+UseSerialGC",
    "-Xmn16m",
    "-XX:TieredStopAtLevel=1",
    "-XX:-UsePerfData",
    "-XX:+ExitOnOutOfMemoryError",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
    "-Dlog4j2.level=OFF",
)
COMPARISON_OPTIONS: Final = "-Dlogproof.compared=true", "-XX:+UnlockExperimentalVMOptions", "-XX:hashCode=2"
"""With the last one, the order of a hash table does not depend on how many objects the JVM has hashed before."""
MEMORY: Final = Path("/dev/shm")  # noqa: S108 - only as the parent of a private temporary folder
RESPONSE_SECONDS: Final = 120
"""How long one event may take. Most take less than a millisecond."""
READ_BYTES: Final = 1 << 16
FAILURE_PREFIX: Final = b"!"
"""Begins the response of a driver that can't do its own work. An exception of Kafka's code is a normal response."""


class DriverError(UserError):
    """A driver does not fit the classes of a build, or its JVM has ended. There is no verdict."""


def compile_driver(sources: Sequence[Path], build: KafkaBuild) -> Path:
    """The folder with the classes of a driver that exchanges JSON. Raises DriverError."""
    return compile_sources((*sources, *SHARED_SOURCES), build)


def compile_sources(sources: Sequence[Path], build: KafkaBuild) -> Path:
    """The folder with the classes of some sources. It is kept until a source or a jar changes. Raises DriverError."""
    texts = {source.name: adapt(source.read_text(encoding="utf-8"), build.replacements) for source in sources}
    statuses = {jar: jar.stat() for jar in build.jars}
    versions = [repr((str(jar), status.st_size, status.st_mtime_ns)) for jar, status in statuses.items()]
    folder = cache_folder() / "kafka-drivers" / f"{sources[0].stem}-{digest_of([*texts.values(), *versions])}"
    if folder.is_dir():
        return folder
    with build_folder(folder) as partial:
        for name, text in texts.items():
            (partial / name).write_text(text, encoding="utf-8")
        failure = f"the driver does not fit the classes of {build}"
        try:
            run_compiler(java(), [partial / name for name in texts], partial, options_for_jars(build.jars), failure)
        except UserError as error:
            raise DriverError(str(error)) from error
    return folder


def main_class(source: Path) -> str:
    package = re.search(r"^package ([\w.]+);", source.read_text(encoding="utf-8"), re.MULTILINE)
    assert package is not None, f"{source} declares no package"
    return f"{package[1]}.{source.stem}"


class Jvm:
    """A JVM that runs one driver. Use it in a `with` statement. It also ends by itself if this process is killed.

    It has a temporary folder for logs, which is in memory where the system offers that.
    """

    def __init__(self, build: KafkaBuild, *sources: Path) -> None:
        """The first source has the main class."""
        self.build = build
        self.sources = sources
        self.encode = msgspec.json.Encoder().encode

    def __enter__(self) -> Self:
        """Start the JVM. Raises UserError if there is no Java, or if the driver does not compile."""
        class_path = os.pathsep.join(map(str, (compile_driver(self.sources, self.build), *self.build.jars)))
        with ExitStack() as stack:
            parent = MEMORY if MEMORY.is_dir() else None
            folder = stack.enter_context(TemporaryDirectory(prefix="logproof-kafka-", dir=parent))
            self.errors = stack.enter_context(TemporaryFile())
            options = [*JVM_OPTIONS, f"-Dlogproof.folder={folder}"]
            if self.build.recorder is not None:
                options += COMPARISON_OPTIONS
            command = [java(), *options, "-cp", class_path, main_class(self.sources[0])]
            self.process = subprocess.Popen(  # noqa: S603 - fixed
                command, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.errors
            )
            self.cleanup = stack.pop_all()
        assert self.process.stdin is not None
        assert self.process.stdout is not None
        self.input = self.process.stdin.fileno()
        self.output = self.process.stdout.fileno()
        self.waiting = select.poll()
        self.waiting.register(self.output, select.POLLIN)
        return self

    def __exit__(self, *_exception: object) -> None:
        with self.cleanup:
            self.process.kill()
            self.process.communicate()

    def exchange(self, event: object) -> bytes:
        """Send an event as JSON, and return the JSON of the response. Raises DriverError."""
        line = self.encode(event)
        recorder = self.build.recorder
        if recorder is None:
            response = self.exchange_line(line)
        else:
            line = recorder.with_seed(line)
            response, _, observations = self.exchange_line(line).partition(b"\t")
            recorder.note(self.sources, line, observations)
        if response.startswith(FAILURE_PREFIX):
            cause = response.removeprefix(FAILURE_PREFIX).decode(errors="replace").strip()
            raise DriverError(f"the driver does not fit the classes of {self.build}: {cause}")
        return response

    def exchange_line(self, line: bytes) -> bytes:
        unsent = line + b"\n"
        try:
            while unsent:
                unsent = unsent[os.write(self.input, unsent) :]
        except BrokenPipeError:
            raise DriverError(self.describe_end()) from None
        return self.read_line()

    def read_line(self) -> bytes:
        line = b""
        while not line.endswith(b"\n"):
            if not self.waiting.poll(1000 * RESPONSE_SECONDS):
                self.process.kill()
                raise DriverError(f"the JVM with {self.build} has not responded for {RESPONSE_SECONDS} s")
            part = os.read(self.output, READ_BYTES)
            if not part:
                raise DriverError(self.describe_end())
            line += part
        return line

    def describe_end(self) -> str:
        """How the JVM has ended, with its last message."""
        code = self.process.wait()
        how = f"was killed by signal {-code}" if code < 0 else f"has ended with exit code {code}"
        self.errors.seek(0)
        lines = without_secrets(self.errors.read().decode(errors="replace")).splitlines()
        messages = [line for line in lines if line.strip() and not line.startswith(("\t", "SLF4J"))]
        return ": ".join((f"the JVM with {self.build} {how}", *messages[-1:]))
