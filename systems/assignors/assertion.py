"""`assert_assignor_holds`: the search of `logproof assignor` as an assertion of a test."""

import os
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from logproof.checkers.assignors.promises import parse_promises
from logproof.checkers.assignors.result import AssignorResult
from logproof.checkers.assignors.search import check_assignor, check_groups
from logproof.checkers.host.awaiting import is_loop_running
from logproof.checkers.host.masking import COMMAND
from logproof.systems.assignors.assumptions import assuming, parse_assumptions
from logproof.systems.assignors.consumer_command import Consumer
from logproof.systems.assignors.plain_group import from_plain
from logproof.systems.assignors.report import AssignorReport
from logproof.systems.assignors.subjects import effort_for, open_subject


def assert_assignor_holds(  # noqa: PLR0913 - those of the command
    assignor: object,
    *,
    promise: str | Sequence[str] = (),
    group: Mapping[str, object] | None = None,
    seed: int = 0,
    deep: bool = False,
    patience: float | None = None,
    max_seconds: float | None = None,
    env: Mapping[str, str] | None = None,
    port: int = 0,
    topics: Sequence[str] = (),
    assume: str | Sequence[str] = (),
) -> AssignorResult:
    """Assert that an assignor keeps its promises. Raises AssertionError also if there is no verdict.

    `assignor` is a function, a class of kafka-python or aiokafka, a name such as "mine.py:assign", or the command of a
    consumer as a list. With `group`, as a refutation prints it, only that group is checked. The other arguments are the
    options of `logproof assignor`.
    """
    __tracebackhide__ = True
    promises = parse_promises(promise)
    assumptions = parse_assumptions(assume)
    target = assignor
    if isinstance(assignor, list | tuple):
        target = Consumer(tuple(map(os.fspath, assignor)), env or {}, port, tuple(topics))
    effort = effort_for(target, seed, max_seconds, deep=deep)
    groups = [] if group is None else [from_plain(group, "group")]

    def check() -> AssignorResult:
        with open_subject(target, patience, deep=deep) as opened:
            subject = assuming(opened, assumptions)
            return check_groups(subject, promises, groups) if groups else check_assignor(subject, promises, effort)

    if is_loop_running():  # the check may start a loop of its own, and a thread can run only one
        with ThreadPoolExecutor(1) as thread:
            result = thread.submit(check).result()
    else:
        result = check()
    if result.verdict != "holds":
        raise AssertionError(str(AssignorReport(result, arguments_for(target))))
    return result


def arguments_for(target: object) -> str:
    """The source code of the arguments that name an assignor in a test. A report has no command and no variables."""
    if isinstance(target, Consumer):
        options = {"env": target.environment and "ENV", "port": target.port, "topics": list(target.topics)}
        return ", ".join([COMMAND, *(f"{name}={value}" for name, value in options.items() if value)])
    if isinstance(target, str):
        return repr(target)
    name = getattr(target, "__name__", "")
    return name if name.isidentifier() else "assignor"
