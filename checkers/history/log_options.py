"""The options that `logproof check`, `check_history` and the fixture `history` have in common."""

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TypedDict

from logproof.checkers.history.check_history import CheckOptions
from logproof.checkers.history.check_recordings import Request
from logproof.checkers.history.events.completeness import MISSING_KINDS, parse_kinds
from logproof.checkers.history.findings.failure_rule import parse_failure_rule
from logproof.checkers.history.logs.settings import Isolation, Settings
from logproof.checkers.history.reading.time_order import ORDERS, OrderBy
from logproof.checkers.results.verdict import UserError


class LogOptions(TypedDict, total=False):
    """What a recording does not say itself, and what fails. Each is the option of `logproof check` of this name."""

    partial: bool | None
    compacted: str | Sequence[str]
    retention: str | Sequence[str]
    recreated: str | Sequence[str]
    id: str | None
    pipeline: str | Sequence[str]
    promise: str
    isolation: Isolation | None
    ends_early: bool
    complete: str | Sequence[str]
    missing: str | Sequence[str]
    order_by: OrderBy | None
    ignore: str | Sequence[str]
    fail_on: str | Sequence[str] | None


def as_tuple(names: str | Sequence[str]) -> tuple[str, ...]:
    return (names,) if isinstance(names, str) else tuple(names)


def request_of(options: CheckOptions, log: LogOptions) -> Request:
    """The request with the options for logs. Raises TypeError for an unknown one, and UserError for a wrong value."""
    for name in log:
        if name not in LogOptions.__annotations__:
            raise TypeError(f"unknown option {name!r}; choose from {', '.join(LogOptions.__annotations__)}")
    if log.get("isolation") not in (None, "read_committed", "read_uncommitted"):
        raise UserError(f"unknown isolation {log['isolation']!r}; choose from read_committed, read_uncommitted")
    if log.get("order_by") not in (None, *ORDERS):
        raise UserError(f"unknown order_by {log['order_by']!r}; choose from {', '.join(ORDERS)}")
    settings = replace(
        options.settings,
        drained=not log.get("ends_early"),
        compacted=as_tuple(log.get("compacted", ())),
        retention=as_tuple(log.get("retention", ())),
        recreated=as_tuple(log.get("recreated", ())),
        id=log.get("id"),
        pipelines=as_tuple(log.get("pipeline", ())),
        promise=log.get("promise", Settings().promise),
        complete=parse_kinds(as_tuple(log.get("complete", ())), "--complete"),
        missing=parse_kinds(as_tuple(log.get("missing", ())), "--missing", MISSING_KINDS),
    )
    if both := sorted(settings.complete & settings.missing):
        raise UserError(f"--missing {both[0]} contradicts --complete {both[0]}; give one of them")
    rule = parse_failure_rule(",".join(as_tuple(names))) if (names := log.get("fail_on")) else options.rule
    if "inconsistent" in rule.names and options.level is None:
        raise UserError("--fail-on inconsistent needs --level, which says what to check")
    options = replace(options, settings=settings, rule=rule, ignored=as_tuple(log.get("ignore", ())))
    return Request(options, log.get("partial"), log.get("isolation"), log.get("order_by"))


def command_words(log: LogOptions) -> Iterator[str]:
    """Yield the options as the words of a command line, quoted for a shell."""
    for name, value in log.items():
        option = f"--{name.replace('_', '-')}"
        if value is True:
            yield option
        elif isinstance(value, str | list | tuple):
            yield from (f"{option} {shlex.quote(item)}" for item in as_tuple(value))
