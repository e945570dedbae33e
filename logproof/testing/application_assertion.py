"""`assert_app_holds`: the search of `logproof app` as an assertion of a test."""

from __future__ import annotations

import asyncio
import json
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from shlex import split
from typing import TYPE_CHECKING

from logproof.checkers.verdict import UserError
from logproof.systems.applications.application import Application, Task, default_values, messages_of

if TYPE_CHECKING:
    from logproof.systems.applications.search import Search


def assert_app_holds(  # noqa: PLR0913 - those of the command
    command: str | Sequence[str | os.PathLike[str]],
    *,
    input: str,  # noqa: A002 - as in --input
    output: str | Sequence[str] = (),
    promise: str | Sequence[str] = "at-least-once",
    records: Iterable[object] | None = None,
    id: str | None = None,  # noqa: A002 - as in --id
    key: str | None = None,
    effects: Callable[[Path], Iterable[object]] | None = None,
    env: Mapping[str, str] | None = None,
    jobs: int | None = None,
    patience: float = 15.0,
    thorough: bool = False,
) -> Search:
    """Assert that no fault makes an application break its promise. Raises AssertionError also if there is no verdict.

    The arguments are the options of `logproof app`. Records that are no text are written as JSON. `effects` reads what
    the application has written elsewhere than to a topic. It gets the directory of a trial, which the application finds
    in LOGPROOF_DIRECTORY or as {directory}, and returns the payloads or their ids. It is called again and again, from
    the start on, and in several threads.
    """
    from logproof.reports.application_search import lines_of  # noqa: PLC0415 - they need the extra `wire`
    from logproof.systems.applications.search import SearchOptions, search_application  # noqa: PLC0415

    __tracebackhide__ = True
    values = default_values()
    if records is not None:
        texts = (
            it.decode() if isinstance(it, bytes) else it if isinstance(it, str) else json.dumps(it) for it in records
        )
        if not (values := [(f"records[{number}]", text) for number, text in enumerate(texts)]):
            raise UserError("assert_app_holds: records is empty; give six to ten payloads")
    outputs, promises = ((it,) if isinstance(it, str) else tuple(dict.fromkeys(it)) for it in (output, promise))
    task = Task(input, outputs, promises, messages_of(values, id, key), id)
    words = tuple(split(command) if isinstance(command, str) else (os.fspath(word) for word in command))
    options = SearchOptions(is_thorough=thorough)
    options = options if jobs is None else replace(options, jobs=jobs)
    arguments = Application(words, effects, env or {}, patience), task, options
    if is_on_event_loop():
        with ThreadPoolExecutor(1) as thread:
            search = thread.submit(search_application, *arguments).result()
    else:
        search = search_application(*arguments)
    if search.verdict != "holds":
        raise AssertionError("\n".join(lines_of(search)))
    return search


def is_on_event_loop() -> bool:
    """Whether the caller is a coroutine. The search has an event loop of its own."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True
