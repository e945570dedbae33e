"""Groups failing runs of the cluster, so that a bug that many seeds find is read once."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from logproof.checkers.quantity import quantity
from logproof.checkers.runs.judged_run import Result


class Bucket(NamedTuple):
    """What failing runs have in common: who found them, what is broken, and the kind of event that broke it."""

    judge: str
    broken: str
    event: str


def bucket_of(result: Result) -> Bucket | None:
    """The bucket of a run; None if nothing is wrong with it."""
    wrong = result.wrong
    if wrong is None:
        return None
    if not wrong.step:
        return Bucket(wrong.judge, wrong.problem, "")
    return Bucket(wrong.judge, wrong.step.partition("(")[0], result.plan.events[-1][0].method)


def fill_buckets(found: Iterable[tuple[int, Bucket | None]]) -> Mapping[Bucket, list[int]]:
    """The seeds of each bucket. The largest bucket comes first."""
    buckets: dict[Bucket, list[int]] = {}
    for seed, bucket in found:
        if bucket is not None:
            buckets.setdefault(bucket, []).append(seed)
    return dict(sorted(buckets.items(), key=lambda item: -len(item[1])))


def describe(buckets: Mapping[Bucket, list[int]]) -> Iterator[str]:
    """A line for each bucket."""
    for (judge, broken, event), seeds in buckets.items():
        during = f" during {event}" if event else ""
        yield f"{quantity(len(seeds), 'run')}: {judge}: {broken}{during}; the first one has seed {seeds[0]}"
