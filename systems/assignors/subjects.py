"""Turns what a user names into a subject, and leaves no process behind."""

import asyncio
from collections.abc import Iterator
from contextlib import closing, contextmanager
from math import inf
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from logproof.checkers.assignors.search import DEEP_FACTOR, Effort
from logproof.checkers.assignors.subject import Subject
from logproof.checkers.host.masking import program_name
from logproof.checkers.results.verdict import UserError
from logproof.systems.assignors.consumer_command import Consumer
from logproof.systems.assignors.python_process import PythonProcess
lazy from logproof.systems.assignors.consumer import ConsumerProcess

PYTHON_PATIENCE: Final = 1.0
CONSUMER_PATIENCE: Final = 5.0
CONSUMER_SECONDS: Final = 35.0
SECONDS_MAX: Final = 36_000


def require_seconds(name: str, seconds: float | None) -> None:
    """Raise UserError for a time that is out of range."""
    if seconds is not None and not 0 < seconds <= SECONDS_MAX:
        raise UserError(f"{name} is {seconds:g}; it must be more than 0 and at most {SECONDS_MAX:,} seconds")


def effort_for(target: object, seed: int, max_seconds: float | None, *, deep: bool) -> Effort:
    """How far to search. Unless the user sets a time limit, only a consumer has one. Raises UserError."""
    require_seconds("the time limit", max_seconds)
    usual = CONSUMER_SECONDS if isinstance(target, Consumer) else inf
    if deep:
        usual *= DEEP_FACTOR
    return Effort(seed, deep, max_seconds or usual)


@contextmanager
def open_subject(target: object, patience: float | None = None, *, deep: bool = False) -> Iterator[Subject]:
    """Start a `Consumer`, or a process for a function, a class or the name of one. Raises UserError."""
    require_seconds("the patience", patience)
    with TemporaryDirectory(prefix="logproof-") as folder:
        if isinstance(target, Consumer):
            with open_consumer(target, Path(folder), patience or CONSUMER_PATIENCE) as subject:
                yield subject
        else:
            name = target if isinstance(target, str) else getattr(target, "__name__", type(target).__name__)
            with closing(PythonProcess(target, Path(folder), patience or PYTHON_PATIENCE, deep=deep)) as process:
                yield Subject(name, process.assign, process.start(), process.prove, process.close)


@contextmanager
def open_consumer(consumer: Consumer, folder: Path, patience: float) -> Iterator[Subject]:
    """Start a consumer as a subject. The brokers run only while the search waits for an assignment."""

    async def create() -> ConsumerProcess:  # it must be created on the running loop
        return ConsumerProcess(consumer, folder, patience)

    with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
        run = runner.get_loop().run_until_complete
        process = run(create())
        try:
            yield Subject(
                program_name(consumer.command), lambda group: run(process.assign(group)), run(process.start())
            )
        finally:
            run(process.close())
