"""Reproduces a finding on an unmodified cluster: plays its story in several rounds, and checks the history of each.

The history of the clients is checked as by `logproof check`. What no client sees, such as the metadata of a broker, is
recorded as a register. A round has no verdict if something did not happen that the story needs.
"""

from __future__ import annotations

import tempfile
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from logproof.checkers.history.check_history import CheckOptions, CheckResult, check_history
from logproof.checkers.history.detect import read_history
from logproof.checkers.history.formats.json_lines_writer import Recorder
from logproof.checkers.history.history import History
from logproof.checkers.history.settings import settings_of
from logproof.checkers.results.verdict import UserError
from logproof.systems.brokers.kafka_cluster import KafkaCluster
from logproof.systems.findings import (
    deaf_broker,
    delayed_marker,
    fenced_successor,
    forgotten_offsets,
    forgotten_share_state,
    hidden_abort,
    orphaned_remote_data,
    replaced_coordinator,
    returning_leader,
    returning_share_leader,
    reused_topic_name,
    rewound_offsets,
    share_group_start,
    skipped_marker,
    unloadable_offsets,
)
from logproof.systems.findings.clients import overlooked_truncation, overtaken_batches, suspended_producer
from logproof.systems.findings.groups import (
    abandoned_partition,
    early_upgrade,
    expired_offsets,
    forgotten_owner,
    missed_high_watermark,
    missed_marker,
    missed_upgrade,
    outdated_offsets,
    overlooked_rebalance,
    paused_coordinator,
)
from logproof.systems.findings.stage import Case, NoVerdict, Reproduction, Stage
from logproof.systems.system import OutcomeUnknown, Refused

REPRODUCTIONS: Mapping[str, Reproduction] = {
    "returning-leader": returning_leader.REPRODUCTION,
    "suspended-producer": suspended_producer.REPRODUCTION,
    "replaced-coordinator": replaced_coordinator.REPRODUCTION,
    "delayed-marker": delayed_marker.REPRODUCTION,
    "skipped-marker": skipped_marker.REPRODUCTION,
    "hidden-abort": hidden_abort.REPRODUCTION,
    "forgotten-offsets": forgotten_offsets.REPRODUCTION,
    "unloadable-offsets": unloadable_offsets.REPRODUCTION,
    "rewound-offsets": rewound_offsets.REPRODUCTION,
    "reused-topic-name": reused_topic_name.REPRODUCTION,
    "deaf-broker": deaf_broker.REPRODUCTION,
    "forgotten-share-state": forgotten_share_state.REPRODUCTION,
    "returning-share-leader": returning_share_leader.REPRODUCTION,
    "share-group-start": share_group_start.REPRODUCTION,
    "orphaned-remote-data": orphaned_remote_data.REPRODUCTION,
    "overlooked-truncation": overlooked_truncation.REPRODUCTION,
    "overtaken-batches": overtaken_batches.REPRODUCTION,
    "forgotten-owner": forgotten_owner.REPRODUCTION,
    "expired-offsets": expired_offsets.REPRODUCTION,
    "abandoned-partition": abandoned_partition.REPRODUCTION,
    "missed-upgrade": missed_upgrade.REPRODUCTION,
    "early-upgrade": early_upgrade.REPRODUCTION,
    "overlooked-rebalance": overlooked_rebalance.REPRODUCTION,
    "missed-marker": missed_marker.REPRODUCTION,
    "outdated-offsets": outdated_offsets.REPRODUCTION,
    "missed-high-watermark": missed_high_watermark.REPRODUCTION,
    "paused-coordinator": paused_coordinator.REPRODUCTION,
    "fenced-successor": fenced_successor.REPRODUCTION,
}
"""By the names of `specs.findings`."""


@dataclass(frozen=True, slots=True)
class Round:
    """The result of a round. Without a verdict, `history` and `result` are None, and `problem` has the reason."""

    history: History | None = None
    result: CheckResult | None = None
    was_seen: bool = False
    """Whether the history has an anomaly that the finding causes."""
    is_clean: bool = False
    """Whether the history has no fault, except for those that a remedy is known to leave."""
    problem: str | None = None


@dataclass(frozen=True, slots=True)
class Request:
    """The requested version of Apache Kafka, number of rounds and case, and the file for the histories."""

    version: str
    rounds: int
    case: Case = "bug"
    out: Path | None = None


def reproduce(reproduction: Reproduction, request: Request, report: Callable[[str], None]) -> Iterator[Round]:
    """Play the rounds on one cluster, and yield their results.

    Raises UserError if the cluster can't be started or prepared.
    """
    cluster = KafkaCluster(
        request.version,
        reproduction.settings,
        with_proxies=reproduction.needs_proxies,
        plugin=reproduction.plugin,
    )
    with tempfile.TemporaryDirectory() as folder, cluster:
        try:
            reproduction.prepare(cluster)
        except (Refused, OSError) as error:
            raise UserError(f"Apache Kafka {request.version} could not be prepared: {error}") from error
        for number in range(1, request.rounds + 1):
            path = Path(folder) / "history.jsonl" if request.out is None else history_path(request, number)
            with Recorder(path) as recorder:
                stage = Stage(cluster, f"t{number}", recorder, report, request.case)
                problem = play(reproduction, stage)
            yield Round(problem=problem) if problem else check_round(reproduction, path, request.case)


def history_path(request: Request, number: int) -> Path:
    """The file for the history of a round. If there are several rounds, its name has the number of the round."""
    assert request.out is not None
    name = request.out.name
    stem, dot, rest = name.partition(".")
    return request.out if request.rounds == 1 else request.out.with_name(f"{stem}-{number}{dot}{rest}")


def play(reproduction: Reproduction, stage: Stage) -> str | None:
    """Play one round, and bring all brokers up again. Returns None, or the reason why the round has no verdict."""
    problem = None
    try:
        reproduction.play(stage)
    except (NoVerdict, Refused, OutcomeUnknown, OSError) as error:
        problem = f"{type(error).__name__}: {error}"
    stage.cluster.wait_until_up()
    stage.close()
    return problem


def check_round(reproduction: Reproduction, path: Path, case: Case = "bug") -> Round:
    """Check the history of a round."""
    history = read_history(path)
    result = check_history(history, CheckOptions(reproduction.model, settings_of(history)))
    found = set(result.forbidden)
    if case == "remedy" and reproduction.remedy_leaves:
        if result.verdict == "holds":
            return Round(problem="the bug was not triggered, so the remedy had nothing to avert")
        harm = found.difference(reproduction.remedy_leaves)
        return Round(
            history, result, was_seen=not harm.isdisjoint(reproduction.anomalies), is_clean=bool(found) and not harm
        )
    if reproduction.anomalies:
        was_seen = not found.isdisjoint(reproduction.anomalies)
    else:
        was_seen = any(each.verdict == "violated" for each in result.linearizabilities)
    return Round(history, result, was_seen, is_clean=result.verdict == "holds")
